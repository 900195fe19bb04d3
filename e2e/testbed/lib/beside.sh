# shellcheck shell=bash
# Work in the background of a script. It ends with the script, and the script ends as soon as some of it fails.
#
# Each job leaves its exit status in a file. Bash forgets how a job ended as soon as another child is given its number,
# and a machine with 32768 numbers gives them all out while Kubernetes is compiled.

BESIDE=()
trap end_beside EXIT

# Each in a process group of its own, so that it can be ended with all that it started.
beside() {
    local status
    status=$(mktemp -t mesoscloud-beside.XXXXXX)
    # What failed has said why.
    trap 'exit 1' USR1
    set -m
    {
        # shellcheck disable=SC2064 # this very file, whatever a function that fails calls its own variables
        trap "leave_status 1 '$status'" EXIT
        "$@"
        # Only now: after a signal, the trap would see the status 0 of the last command that ended.
        trap - EXIT
        leave_status 0 "$status"
    } &
    set +m
    BESIDE+=("$! $status")
}

leave_status() {
    echo "$1" >"$2"
    (($1 == 0)) || kill -USR1 $$ 2>/dev/null
}

# attended COMMAND… runs it in the foreground. Bash sees to signals only while it waits, so it waits for a child; that one
# has a process group of its own too, unless it belongs to a job's.
attended() {
    [[ $BASHPID != "$$" ]] || set -m
    {
        set -e
        "$@"
    } </dev/null &
    set +m
    wait $!
}

# when_idle COMMAND… only takes processor time that nothing else needs. Linux divides that time among sessions first, so `nice` alone
# is not enough.
when_idle() {
    setsid sh -c '[ ! -w /proc/self/autogroup ] || echo 19 >/proc/self/autogroup; exec nice -n 19 "$@"' - "$@" &
    # shellcheck disable=SC2064 # this very session
    trap "kill -- -$!" TERM
    wait $!
}

# wait_beside [JOB…] waits for these entries of BESIDE, or else for all.
wait_beside() {
    local job status
    for job in "${@:-${BESIDE[@]}}"; do
        status=${job#* }
        [[ -s $status ]] || wait "${job% *}" || true
        # One that was killed has left nothing.
        status=$(cat "$status")
        [[ $status == 0 ]] || return "${status:-1}"
    done
    (($# > 0)) || end_beside
}

# Whatever still runs is ended; the number of what has ended may be somebody else's by now.
end_beside() {
    local job
    # The jobs that are ended here must not interrupt this.
    trap : USR1
    # What is attended, too, is a job of this shell.
    for job in $(jobs -pr); do
        kill -- "-$job" 2>/dev/null || true
    done
    for job in "${BESIDE[@]}"; do
        [[ -s ${job#* } ]] || kill -- "-${job% *}" 2>/dev/null || true
        rm -f "${job#* }"
    done
    BESIDE=()
}
