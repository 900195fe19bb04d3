# shellcheck shell=bash
# The output of the testbed: one line per step with the seconds since the start, the progress of long steps, and the end of the log if a
# step fails.

LOGS=$CACHE/logs
mkdir -p "$LOGS"

say() {
    printf '[%4ds] %s\n' "$SECONDS" "$*"
}

fail() {
    printf '[%4ds] %s\n' "$SECONDS" "$*" >&2
    exit 1
}

# How often a long step reports, in seconds.
PROGRESS_INTERVAL=30

# report_progress WHAT LOG prints the last line of the log at every interval, until its input ends.
report_progress() {
    local began=$SECONDS line
    until read -r -t "$PROGRESS_INTERVAL" || (($? <= 128)); do
        # A progress bar ends its lines with a carriage return.
        line=$(tail -c 2000 "$2" | tr '\r' '\n' | sed -E 's/\x1b\[[0-9;]*[A-Za-z]//g; s/\[[=> ]+\] //; s/^ +| +$//g; /^$/d' | tail -n 1)
        say "$1, $((SECONDS - began)) s so far${line:+: ${line:0:100}}"
    done
}

# step WHAT COMMAND… runs a shell function or a program with its output in a log file.
# It is not part of a condition, because `set -e` would be ignored inside it.
step() {
    local what=$1 log status progress began=$SECONDS
    shift
    log=$LOGS/$(tr -cs '[:alnum:].\n' - <<<"$what").log
    say "$what …"
    exec {progress}> >(report_progress "$what" "$log")
    set +e
    attended "$@" >"$log" 2>&1 {progress}>&-
    status=$?
    set -e
    exec {progress}>&-
    if ((status != 0)); then
        tail -n 40 "$log" >&2
        fail "$what failed after $((SECONDS - began)) s; full log: $log"
    fi
    if ((SECONDS - began > 2)); then
        say "$what: $((SECONDS - began)) s"
    fi
}
