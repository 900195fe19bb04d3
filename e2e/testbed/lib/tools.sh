# shellcheck shell=bash
# The linters and the test runner: from conda-forge if micromamba is installed, or else from the registry of their language.
# Each function `use_…` installs one in the cache, and puts it on the PATH of the calling script.

use_actionlint() {
    if has_micromamba; then
        conda_artifact actionlint "actionlint=$ACTIONLINT_VERSION"
    else
        go_program actionlint "github.com/rhysd/actionlint/cmd/actionlint@v$ACTIONLINT_VERSION"
    fi
    PATH=$(made actionlint):$PATH
}

use_shellcheck() {
    if has_micromamba; then
        conda_artifact shellcheck "shellcheck=$SHELLCHECK_VERSION"
        PATH=$(made shellcheck):$PATH
    else
        need shellcheck:shellcheck
    fi
}

# use_cargo_tool NAME VERSION
use_cargo_tool() {
    if has_micromamba; then
        conda_artifact "$1" "$1=$2"
    else
        artifact "$1" "$(key "$2" "$(declare -f make_cargo_tool)")" make_cargo_tool "$1@$2"
    fi
    PATH=$(made "$1"):$PATH
}

# These tools wait for other programs, so optimising them would take more time than it saves.
make_cargo_tool() {
    cargo_with_progress install --locked --debug --root "$1" "$2"
    mv "$1"/bin/* "$1"
}

use_eslint() {
    need npm:npm
    artifact eslint "$(key "${ESLINT_PACKAGES[@]}" "$(declare -f make_eslint)")" make_eslint
    PATH=$(made eslint)/node_modules/.bin:$PATH
    # Where its configuration finds the other packages.
    NODE_PATH=$(made eslint)/node_modules
    export NODE_PATH
}

make_eslint() {
    npm install --prefix "$1" --no-audit --no-fund --ignore-scripts "${ESLINT_PACKAGES[@]}"
}

use_ruff() {
    need pip3:python3-pip
    artifact ruff "$(key "$RUFF_VERSION" "$(declare -f make_ruff)")" make_ruff
    PATH=$(made ruff)/bin:$PATH
}

make_ruff() {
    python3 -m pip install --disable-pip-version-check --target "$1" "ruff==$RUFF_VERSION"
}
