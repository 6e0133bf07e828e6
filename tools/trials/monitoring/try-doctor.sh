#!/usr/bin/env bash
# Tests pbft doctor against process, network, disk and clock faults, with four replicas in separate network namespaces.
#
#   bash tools/trials/monitoring/try-doctor.sh
#
# Requires Linux with user namespaces (unshare -Urmn), ip, a C compiler, and pbft (or PBFT=/path/to/pbft). Use -v for full
# output. Exit code: 0 if doctor reported every fault and no false ones, 1 otherwise, 2 if a requirement is missing.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/trial.sh"
needs "Debian's packages util-linux, iproute2 and gcc have the tools." unshare nsenter ip cc
if [ -z "${PBFT_TRIAL_INSIDE:-}" ]; then
    unshare -Urmn true || { echo "this user may not make namespaces here" >&2; exit 2; }
    # Private namespaces hide the networks and mounts, and end all child processes on exit.
    exec env PBFT_TRIAL_INSIDE=1 unshare -Urmnpf --mount-proc --kill-child bash "$0" "$@"
fi

dir=$(mktemp -d "${TMPDIR:-/tmp}/pbft-doctor.XXXXXX")
trap 'umount -l "$dir/c/replica-3" 2>/dev/null || :; rm -rf "$dir"' EXIT
trap 'exit 130' INT TERM
declare -A host=() running=()
failed=0
quick_starts

# start I [OPTION...]: starts replica I in its network namespace, using the cluster directory $in
start() {
    local id=$1
    shift
    nsenter -t "${host[$id]}" -n "${with[@]}" "$pbft" replica --dir "$dir/${in:-c}" --id "$id" "$@" 2>>"$dir/replica-$id.log" &
    running[$id]=$!
}

stop() {
    kill "${running[$1]}"
    wait "${running[$1]}" 2>/dev/null || :
}

# between add/del I J...: blocks (add) or restores (del) the traffic between I and each J.
between() {
    local change=$1 one=$2 other
    shift 2
    for other in "$@"; do
        ip rule "$change" from "10.77.$one.2" to "10.77.$other.2" blackhole
        ip rule "$change" from "10.77.$other.2" to "10.77.$one.2" blackhole
    done
}

# says [SENTENCE...]: waits until one run of doctor reports all the sentences (default: that it found no problem).
says() {
    local until=$((SECONDS + patience)) said missing
    [ $# -gt 0 ] || set -- "The checks found no problem."
    until said=$("${with[@]}" "$pbft" doctor --dir "$dir/c" 2>&1 || :) && missing=$(lacks "$@") && [ -z "$missing" ]; do
        if [ $SECONDS -ge $until ]; then
            failed=1
            printf '  it does NOT say\n%s\nbut:\n%s\n' "$missing" "$said"
            return
        fi
    done
    printf '  %s\n' "$@"
    [ "$verbose" != -v ] || sed 's/^/    | /' <<<"$said"
}

verbose=${1:-}
with=()
ip link set lo up
echo 1 >/proc/sys/net/ipv4/ip_forward
for id in 0 1 2 3; do
    unshare -n sleep infinity &
    host[$id]=$!
    until [ "$(readlink "/proc/${host[$id]}/ns/net")" != "$(readlink /proc/self/ns/net)" ]; do sleep 0.1; done
    ip link add "to$id" type veth peer name eth0 netns "${host[$id]}"
    ip addr add "10.77.$id.1/24" dev "to$id"
    ip link set "to$id" up
    nsenter -t "${host[$id]}" -n bash -c "ip link set lo up; ip addr add 10.77.$id.2/24 dev eth0; ip link set eth0 up
        ip route add default via 10.77.$id.1"
done
cc -shared -fPIC -O2 -o "$dir/ahead.so" -x c - <<'END'
#define _GNU_SOURCE
#include <dlfcn.h>
#include <time.h>
int clock_gettime(clockid_t clock, struct timespec *now) {
    static int (*real)(clockid_t, struct timespec *);
    if (!real) real = (int (*)(clockid_t, struct timespec *))dlsym(RTLD_NEXT, "clock_gettime");
    int failed = real(clock, now);
    now->tv_sec += clock == CLOCK_REALTIME ? 30 : 0;
    return failed;
}
END

addresses=(--replica 10.77.0.2:7000 --replica 10.77.1.2:7000 --replica 10.77.2.2:7000 --replica 10.77.3.2:7000)
"$pbft" init --accept-risks --dir "$dir/c" "${addresses[@]}" >/dev/null
for id in 0 1 2 3; do start $id; done
"$pbft" bench --dir "$dir/c" --rate 20 --warm-up 0 --seconds 3600 >"$dir/load.log" 2>&1 &
echo "nothing is wrong"
says

echo "a replica is paused"
kill -STOP "${running[3]}"
says "Replica 3 is unreachable." "the replica is paused, or starved"
kill -CONT "${running[3]}"
says

echo "one replica is cut off from the others"
between add 3 0 1 2
says "Replica 3 is not connected to replicas [0, 1, 2]."
between del 3 0 1 2
says

echo "the network falls into two halves"
between add 0 2 3
between add 1 2 3
says "The cluster has no quorum and cannot accept writes." "Replica 0 is not connected to replicas [2, 3]."
between del 0 2 3
between del 1 2 3
says

echo "this machine has a wrong clock"
with=(env LD_PRELOAD="$dir/ahead.so")
says "This machine has a skewed clock."
echo "a replica has one"
stop 3
start 3
with=()
says "Replica 3 has a skewed clock."
stop 3

echo "another cluster's replica has its address"
"$pbft" init --accept-risks --dir "$dir/other" "${addresses[@]}" >/dev/null
in=other start 3
says "Replica 3 is unreachable." "the process there has a key that does not match cluster.json"
stop 3
echo "another program has it"
in=other start 3 --listen 0.0.0.0:7001 --admin 10.77.3.2:7000
says "Replica 3 is unreachable." "or another program listens there"
stop 3
echo "its folder has the key of another replica"
cp -p "$dir/c/replica-3/key.pem" "$dir/key.pem"
cp -p "$dir/other/replica-3/key.pem" "$dir/c/replica-3/key.pem"
start 3
wait "${running[3]}" || :
says "The data directory of replica 3 cannot be checked." "this is not the private key of replica 3"
cp -p "$dir/key.pem" "$dir/c/replica-3/key.pem"

echo "a disk is full"
cp -a "$dir/c/replica-3" "$dir/whole"
mount -t tmpfs -o "size=$(($(du -sm "$dir/whole" | cut -f1) + 20))m,mode=700" tmpfs "$dir/c/replica-3"
cp -a "$dir/whole/." "$dir/c/replica-3"
start 3
says "can lose 1 more of its replicas" "Replica 3 is low on disk space and will halt if the disk fills up."
head -c 1G /dev/zero >"$dir/c/replica-3/somebody-elses" 2>/dev/null || :
wait "${running[3]}" || :
grep -o "replica 3 halted[^:]*" "$dir/replica-3.log" | tail -n 1 || :
says "Replica 3 is unreachable." "Replica 3 is low on disk space and will halt if the disk fills up."
rm "$dir/c/replica-3/somebody-elses"
start 3
says "can lose 1 more of its replicas" "Replica 3 is low on disk space and will halt if the disk fills up."
stop 3
cp -a "$dir/c/replica-3" "$dir/moved"
umount "$dir/c/replica-3"
rm -r "$dir/c/replica-3"
mv "$dir/moved" "$dir/c/replica-3"
"$pbft" confirm-move --accept-risks "$dir/c/replica-3" >/dev/null 2>&1

echo "a primary says nothing: it is replaced"
for id in 0 1 2; do stop $id; done
start 0 --byzantine silent --i-know-this-is-a-test
for id in 1 2 3; do start $id; done
sleep 20
says

exit $failed
