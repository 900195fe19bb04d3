# shellcheck shell=bash
# The programs of this repository. cargo itself detects what has changed.
#
# Each has two builds: `dev` uses the same profile as the tests, so that everything is compiled only once, and `release` is the
# published one.

need_cargo() {
    local flaw
    flaw=$(rust_flaw)
    [[ -z $flaw ]] || fail "$flaw"
    need cc:gcc jq:jq
}

# rustup installs the version in rust-toolchain.toml.
rust_flaw() {
    local wanted version
    wanted=$(sed -n 's/^rust-version = "\(.*\)"/\1/p' "$REPOSITORY/Cargo.toml")
    if ! command -v cargo >/dev/null; then
        echo "cargo is missing: install Rust $wanted or newer"
    elif ! command -v rustup >/dev/null; then
        version=$(cargo --version | cut -d ' ' -f 2)
        is_at_least "$version" "$wanted" || echo "this is Rust $version, but $wanted or newer is needed"
    fi
}

# built PROFILE PROGRAM is where cargo puts a program; the environment can say where that is.
built() {
    local target
    target=$(cd "$REPOSITORY" && cargo metadata --format-version 1 --no-deps | jq -r .target_directory)
    echo "$target/${1/#dev/debug}/$2"
}

# What Mesos' image has inside beside Mesos itself.
testbed_programs() {
    need_cargo
    step "build testbed programs ($1)" cargo_with_progress build --profile "$1" --workspace --bin mesos-executors
}

# The operator's image contains only these programs, which are therefore linked statically; only the last build step differs.
operator_programs() {
    local program
    need_cargo
    link_statically "$1" mesoscloud-operator --bin mesoscloud-operator
    OPERATOR_PROGRAMS=("$(built "$1" mesoscloud-operator)")
    for program in mesoscloud-marathon kubectl-mesos; do
        link_statically "$1" mesoscloud-static --example "$program"
        OPERATOR_PROGRAMS+=("$(built "$1" "examples/$program")")
    done
}

# link_statically PROFILE PACKAGE --bin|--example PROGRAM
link_statically() {
    step "build $4 ($1)" cargo_with_progress rustc --profile "$1" -p "$2" "$3" "$4" -- -C target-feature=+crt-static
}

# Without a terminal, cargo would not count the crates that are left.
cargo_with_progress() {
    CARGO_TERM_PROGRESS_WHEN=always CARGO_TERM_PROGRESS_WIDTH=100 in_repository cargo "$@"
}

in_repository() {
    cd "$REPOSITORY"
    "$@"
}
