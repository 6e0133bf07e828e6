#!/usr/bin/env bash
# Triggers each replica alert in alerts.yml by injecting faults into four local replicas under load, monitored by
# Prometheus. pbft doctor must also report each fault. The durations in the rules are shortened to seconds.
#
#   bash tools/trials/monitoring/try-alerts.sh                all steps: healthy stalls away damages odd lies differ
#   bash tools/trials/monitoring/try-alerts.sh odd lies       only these
#
# Requires pbft (or PBFT=/path/to/pbft), prometheus, promtool and curl. The clock fault needs a C compiler (cc), and
# the disk fault needs user namespaces (unshare -Urm). Without them, the script skips those alerts and reports it.
# Exit code: 0 if every alert fired and none fired without a cause, 1 otherwise, 2 if a requirement is missing.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/trial.sh"
port=${PBFT_TRIAL_PORT:-17600}                    # the next eight ports are also used
needs "Put them on the PATH; Debian's package prometheus has both prometheus and promtool." prometheus promtool curl

all=(healthy stalls away damages odd lies differ)
[ $# -gt 0 ] || set -- "${all[@]}"
for step in "$@"; do
    [[ " ${all[*]} " == *" $step "* ]] || { echo "there is no step $step; there are: ${all[*]}" >&2; exit 2; }
done

dir=$(mktemp -d "${TMPDIR:-/tmp}/pbft-alerts.XXXXXX")
declare -A running=()
failed=()

end() {
    trap - EXIT INT TERM
    exec 2>/dev/null                              # hide the shell's messages about killed processes
    for pid in "${running[@]}"; do kill -KILL "$pid" 2>/dev/null || :; done
    wait 2>/dev/null || :
    rm -rf "$dir"
}
trap end EXIT
trap 'exit 130' INT TERM

quick_starts

# start I [OPTION...]
start() {
    local id=$1
    shift
    "$pbft" replica --dir "$dir/c" --id "$id" --admin "127.0.0.1:$((port + 4 + id))" "$@" 2>>"$dir/replica-$id.log" &
    running[$id]=$!
}

# again I [OPTION...]: stops replica I gracefully and restarts it with the options
again() {
    kill "${running[$1]}"
    wait "${running[$1]}" 2>/dev/null || :
    start "$@"
    ready "$1"
}

# Starts the load generator if it is not running, and waits until it produces load.
load() {
    local until=$((SECONDS + patience))
    until [ $SECONDS -ge $until ] || { kill -0 "${running[load]:-none}" 2>/dev/null && grep -qs measured "$dir/load.log"; }; do
        if ! kill -0 "${running[load]:-none}" 2>/dev/null; then
            "$pbft" bench --dir "$dir/c" --rate 20 --warm-up 0 --seconds 3600 >"$dir/load.log" 2>&1 &
            running[load]=$!
        fi
        sleep 0.2
    done
}

# kill_replica I
kill_replica() {
    kill -KILL "${running[$1]}"
    wait "${running[$1]}" 2>/dev/null || :
}

ready() {
    local until=$((SECONDS + patience)) id
    for id in "$@"; do
        until curl -sf -m 2 "http://127.0.0.1:$((port + 4 + id))/health/ready" >/dev/null; do
            if [ $SECONDS -ge $until ]; then
                echo "replica $id does not get ready; the end of its log:" >&2
                tail -n 5 "$dir/replica-$id.log" >&2
                exit 1
            fi
            sleep 0.2
        done
    done
}

firing() {
    curl -sf "http://127.0.0.1:$((port + 8))/api/v1/query" --data-urlencode \
        'query=count by (alertname) (ALERTS{alertstate="firing"})' | grep -o '"alertname":"[A-Za-z]*"' | cut -d'"' -f4 || :
}

# expect ALERT...: waits for each alert to fire.
expect() {
    local until=$((SECONDS + patience)) alert
    for alert in "$@"; do
        until firing | grep -qx "$alert"; do
            if [ $SECONDS -ge $until ]; then
                failed+=("$alert")
                echo "  $alert did NOT fire"
                continue 2
            fi
            sleep 0.5
        done
        echo "  $alert fires"
    done
}

# names SENTENCE...: waits until a single run of pbft doctor reports all the sentences.
names() {
    local until=$((SECONDS + patience)) said missing
    until said=$("$pbft" doctor --dir "$dir/c" || :) && missing=$(lacks "$@") && [ -z "$missing" ]; do
        if [ $SECONDS -ge $until ]; then
            failed+=("pbft doctor: $missing")
            printf '  pbft doctor does NOT say\n%s\nbut:\n%s\n' "$missing" "$said"
            return
        fi
    done
    printf '  pbft doctor: %s\n' "$@"
}

# Prints the ID of the first responding replica that reports being the primary.
primary() {
    local id
    for id in 0 1 2 3; do
        if curl -sf -m 1 "http://127.0.0.1:$((port + 4 + id))/metrics" | grep -q '^pbft_primary.* 1'; then
            echo "$id"
            return
        fi
    done
}

# replace_primary: pauses the primary until a view change replaces it.
replace_primary() {
    local old until=$((SECONDS + patience))
    old=$(primary)
    [ -n "$old" ] || return 0
    kill -STOP "${running[$old]}"
    until [ -n "$(primary)" ] || [ $SECONDS -ge $until ]; do load; sleep 0.2; done
    kill -CONT "${running[$old]}"
    ready "$old"
}

healthy() {
    echo "a healthy cluster"
    sleep 40
    if [ -n "$(firing)" ]; then
        echo "  fires without a cause: $(firing | tr '\n' ' ')"
        failed+=("a healthy cluster")
    else
        echo "  no alert"
    fi
}

stalls() {
    echo "the primary stalls repeatedly"
    load
    for _ in 1 2 3 4 5 6 7; do replace_primary; done
    expect PbftViewsChange
    names "The primary has changed repeatedly."
}

away() {
    echo "one replica is killed"
    kill_replica 3
    expect PbftReplicaDown PbftNoneToSpare
    names "Replica 3 is unreachable." "The loss of one more replica would stop the cluster."
    echo "another one is killed"
    kill_replica 2
    expect PbftDoesNotServe PbftReplicaNotReady
    names "The cluster has no quorum and cannot accept writes."
    start 2
    start 3
    ready 0 1 2 3
}

damages() {
    echo "a disk damages a value"
    again 2 --scrub-hours 0.001
    load
    canary=$(printf 'canary%.0s' {1..100})
    "$pbft" put --dir "$dir/c" canary "$canary" >/dev/null
    state=$dir/c/replica-2/state/data.mdb
    until=$((SECONDS + patience))
    until [ -n "$(grep -obUa "$canary" "$state")" ] || [ $SECONDS -ge $until ]; do sleep 1; done
    for at in $(grep -obUa "$canary" "$state" | cut -d: -f1); do
        printf X | dd of="$state" bs=1 seek="$at" conv=notrunc status=none
    done
    expect PbftDiskDamaged
    names "Replica 2 has a disk that corrupts data."
}

odd() {
    echo "one comes back with another cluster.json, a wrong clock and a small disk"
    kill_replica 3
    mkdir "$dir/odd"
    sed 's/"pipelineDepth" : [0-9]*/"pipelineDepth" : 7/' "$dir/c/cluster.json" >"$dir/odd/cluster.json"
    alerts=(PbftConfigurationsDiffer)
    sentences=("Replica 3 runs with a different cluster.json.")
    clock=(env)
    if cc -shared -fPIC -O2 -o "$dir/ahead.so" -x c - 2>/dev/null <<'END'
#define _GNU_SOURCE
#include <dlfcn.h>
#include <time.h>
int clock_gettime(clockid_t clock, struct timespec *now) {
    static int (*real)(clockid_t, struct timespec *);
    if (!real) real = (int (*)(clockid_t, struct timespec *))dlsym(RTLD_NEXT, "clock_gettime");
    int failed = real(clock, now);
    now->tv_sec += clock == CLOCK_REALTIME ? 8 : 0;
    return failed;
}
END
    then
        clock=(env LD_PRELOAD="$dir/ahead.so")
        alerts+=(PbftClockOff)
        sentences+=("Replica 3 has a skewed clock.")
    fi
    if unshare -Urm true 2>/dev/null; then
        # The mount is private to this process and disappears when it exits.
        small=(unshare -Urm bash -c 'mkdir "$0/replica-3" && mount -t tmpfs -o size=600m,mode=700 tmpfs "$0/replica-3" &&
            cp -a "$0/../c/replica-3/." "$0/replica-3" && exec "$@"' "$dir/odd")
        alerts+=(PbftDiskFull)
        sentences+=("Replica 3 is low on disk space and will halt if the disk fills up.")
    else
        cp -a "$dir/c/replica-3" "$dir/odd"
        "$pbft" confirm-move --accept-risks "$dir/odd/replica-3" >/dev/null 2>&1
        small=(env)
    fi
    [ ${#alerts[@]} -eq 3 ] || echo "  left out, since a C compiler or the right to mount is missing: all but ${alerts[*]}"
    "${small[@]}" "${clock[@]}" "$pbft" replica --dir "$dir/odd" --id 3 --admin "127.0.0.1:$((port + 7))" 2>>"$dir/replica-3.log" &
    running[3]=$!
    ready 3
    expect "${alerts[@]}"
    names "${sentences[@]}"
    kill_replica 3

    echo "its disk is lost"
    rm -rf "$dir/odd" "$dir/c/replica-3/journal"
    names "Replicas [3] have lost journal entries and cannot start normally."
    start 3 --rejoin
    ready 3
}

lies() {
    echo "a primary equivocates"
    again 1 --byzantine equivocate --i-know-this-is-a-test
    load
    for _ in 1 2 3 4; do [ "$(primary)" = 1 ] || replace_primary; done
    expect PbftReplicaLies
    names "Replica 1 signed conflicting messages."
}

differ() {
    echo "two of four replicas run another version of the application"
    cat >"$dir/Other.java" <<'END'
import io.pbft.checkpoint.*;
import io.pbft.crypto.Bytes;
import io.pbft.replica.*;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.*;
import io.pbft.replica.service.Services;
import io.pbft.zookeeper.tree.*;
import java.net.InetSocketAddress;
import java.nio.file.Path;

/** Returns correct results but writes an extra key. */
class Other implements StateMachine {
    private final KvStateMachine right = new KvStateMachine();

    public Bytes apply(Operation operation, State state) {
        state.put(Bytes.utf8("extra"), Bytes.utf8("of another version"));
        return right.apply(operation, state);
    }

    public Bytes query(Operation operation, StateView state) {
        return right.query(operation, state);
    }

    public static void main(String[] words) throws Exception {
        ReplicaServer.fromDirectory(
                Path.of(words[0]),
                Integer.parseInt(words[1]),
                Services.of(new Other()).with(TreeRequest.SERVICE, new TreeMachine()),
                ServerOptions.DEFAULT.withAdmin(new InetSocketAddress("127.0.0.1", Integer.parseInt(words[2]))));
        Thread.currentThread().join();
    }
}
END
    local home jar id
    home=$(dirname "$(readlink -f "$pbft")")
    jar=$home/pbft-cli/target/launcher/pbft.jar
    [ -f "$jar" ] || jar=$home/../lib/pbft.jar
    for id in 2 3; do
        kill_replica $id
        java -XX:TieredStopAtLevel=1 -cp "$jar" "$dir/Other.java" "$dir/c" $id $((port + 4 + id)) >>"$dir/replica-$id.log" 2>&1 &
        running[$id]=$!
        ready $id
    done
    load
    expect PbftStatesDiffer
    names "The replicas have different states, so the cluster has stalled or soon will."
}

promtool check rules "$checkout/docs/monitoring/alerts.yml" >/dev/null
sed -E 's/^( *for:).*/\1 10s/; s/\[2m\]/[30s]/g' "$checkout/docs/monitoring/alerts.yml" >"$dir/alerts.yml"
cat >"$dir/prometheus.yml" <<END
global: {scrape_interval: 5s, evaluation_interval: 1s}
rule_files: [alerts.yml]
scrape_configs:
  - job_name: pbft
    static_configs:
      - targets: ['127.0.0.1:$((port + 4))', '127.0.0.1:$((port + 5))', '127.0.0.1:$((port + 6))', '127.0.0.1:$((port + 7))']
END
promtool check config "$dir/prometheus.yml" >/dev/null

"$pbft" init --accept-risks --dir "$dir/c" --base-port "$port" >/dev/null
for id in 0 1 2 3; do start $id; done
ready 0 1 2 3
prometheus --config.file="$dir/prometheus.yml" --storage.tsdb.path="$dir/data" \
    --web.listen-address="127.0.0.1:$((port + 8))" 2>"$dir/prometheus.log" &
running[prometheus]=$!
until curl -sf "http://127.0.0.1:$((port + 8))/-/ready" >/dev/null; do
    kill -0 "${running[prometheus]}" || { tail -n 3 "$dir/prometheus.log" >&2; exit 1; }
    sleep 0.2
done

for step in "${all[@]}"; do
    if [[ " $* " == *" $step "* ]]; then "$step"; fi
done
if [ ${#failed[@]} -gt 0 ]; then
    echo "failed checks: ${failed[*]}"
    exit 1
fi
