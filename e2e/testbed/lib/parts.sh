# shellcheck shell=bash
# The parts of `make test` and `make soak`: how they are chosen, run and timed.

# The test programs that check the repository. Like unit tests, they need nothing but Rust.
REPOSITORY_CHECKS=(layers contract generated manual)
# shellcheck disable=SC2034 # the scripts use it
UNIT_TESTS=(--lib --bins "${REPOSITORY_CHECKS[@]/#/--test=}")

# choose_parts PART… sets CHOSEN to those of PARTS that are named, or else to all.
choose_parts() {
    local part
    for part in "$@"; do
        is_among "$part" "${PARTS[@]}" || fail "there is no part \"$part\": PART can be ${PARTS[*]}"
    done
    CHOSEN=("$@")
    (($# > 0)) || CHOSEN=("${PARTS[@]}")
}

# is_among WORD WORD…
is_among() {
    local word
    for word in "${@:2}"; do
        [[ $word != "$1" ]] || return 0
    done
    return 1
}

# is_chosen PART… succeeds if one of them is.
is_chosen() {
    local part
    for part in "$@"; do
        ! is_among "$part" "${CHOSEN[@]}" || return 0
    done
    return 1
}

# start_report prints, when the script ends, the duration of everything that was timed and of each end-to-end test.
start_report() {
    REPORT=$(mktemp -t mesoscloud-parts.XXXXXX)
    E2E_SECONDS=$REPOSITORY/target/e2e/seconds
    mkdir -p "${E2E_SECONDS%/*}"
    rm -f "$E2E_SECONDS"
    trap print_report EXIT
}

# timed WHAT COMMAND… adds the duration of a command to the report. One that fails or is cancelled is "not passed".
timed() {
    local what=$1 began=$SECONDS
    shift
    echo "--- $what"
    printf '%s\t%s\n' "$what" "not passed" >>"$REPORT"
    "$@"
    printf '%s\t%6d s\n' "$what" $((SECONDS - began)) >>"$REPORT"
}

print_report() {
    end_beside
    echo
    awk -F '\t' '!($1 in result) { order[++count] = $1 } { result[$1] = $2 }
        END { for (i = 1; i <= count; i++) print result[order[i]] "  " order[i] }' "$REPORT"
    rm -f "$REPORT"
    if [[ -e $E2E_SECONDS ]]; then
        echo "of the end-to-end tests:"
        sort -rn "$E2E_SECONDS"
    fi
    echo "$SECONDS s in total"
}

# Always for the whole workspace: with the name of a package, cargo would compile some dependencies again.
# shellcheck disable=SC2034 # the scripts use it
NEXTEST=(cargo nextest run --workspace)

# in_one_process PROGRAM [ARGUMENT…] runs a test program whose tests share their servers, which nextest's process per test rules out.
# The test harness names every test that runs for more than a minute, so the output shows which one has hung.
in_one_process() {
    local status=0
    timeout --verbose 25m cargo test --workspace --test "$1" -- "${@:2}" &
    # It has its own process group, so that the limit ends the servers too.
    # shellcheck disable=SC2064 # this very process
    trap "kill $!" TERM
    wait $! || status=$?
    trap - TERM
    return "$status"
}

# api_server_tests MINOR [ARGUMENT…] runs the tests of the operator and of its installation against that Kubernetes, or the default
# one if MINOR is empty. The arguments are for the operator's tests.
api_server_tests() {
    export MESOSCLOUD_KUBERNETES=$1
    choose_kubernetes "$1"
    say "the API server of Kubernetes $KUBERNETES_VERSION"
    "$TESTBED/apiserver" build
    "$TESTBED/helm" version
    "${NEXTEST[@]}" --test install
    in_one_process apiserver --test-threads=4 "${@:2}"
}
