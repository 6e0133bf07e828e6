# Shared setup, sourced by try-alerts.sh and try-doctor.sh. Locates pbft and checks for required tools.
checkout=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
patience=${PBFT_TRIAL_SECONDS:-180}               # the timeout of each wait

pbft=${PBFT:-}
for found in "$checkout/pbft" "$(command -v pbft || true)"; do
    [ -n "$pbft" ] || [ ! -x "$found" ] || pbft=$found
done

# needs HINT TOOL...: if pbft or a tool is missing, prints the missing names and the hint, then exits.
needs() {
    local hint=$1 missing=() tool
    shift
    [ -n "$pbft" ] || missing+=(pbft)
    for tool in "$@"; do command -v "$tool" >/dev/null || missing+=("$tool"); done
    if [ ${#missing[@]} -gt 0 ]; then
        echo "not found: ${missing[*]}. $hint" >&2
        exit 2
    fi
}

# Tunes the JVM for fast startup rather than throughput.
quick_starts() {
    export PBFT_NO_BUILD=1 PBFT_TIMEOUT=$patience
    export PBFT_JAVA_OPTS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC ${PBFT_JAVA_OPTS:-}"
}

# lacks SENTENCE...: prints the sentences that are missing from $said, the output of pbft doctor.
lacks() {
    local sentence
    for sentence in "$@"; do
        grep -qF "$sentence" <<<"$said" || echo "$sentence"
    done
}
