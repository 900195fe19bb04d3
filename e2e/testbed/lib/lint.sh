# shellcheck shell=bash
# What the linters check.

lint_rust() {
    cargo fmt --check
    cargo clippy --workspace --all-targets -- -D warnings
    # "All targets" are without the test programs that run only when they are named.
    cargo clippy --workspace --test '*' -- -D warnings
}

# files_to_lint shell|javascript|python prints the files of that language below the current directory, even those that are not committed
# yet, except for those in the list `unlinted`.
files_to_lint() {
    local file
    git -c core.quotePath=false ls-files --cached --others --exclude-standard | while IFS= read -r file; do
        [[ ! -f $file || $(language_of "$file") != "$1" ]] || grep -qxF -- "$file" "$TESTBED/unlinted" || echo "./$file"
    done
}

language_of() {
    local first=""
    case $1 in
    *.sh | *.bash) echo shell ;;
    *.js | *.cjs | *.mjs) echo javascript ;;
    *.py) echo python ;;
    *)
        read -r -n 80 first <"$1" || true
        [[ ! $first =~ ^#!.*[/\ ](ba|da)?sh([[:space:]]|$) ]] || echo shell
        [[ ! $first =~ ^#!.*[/\ ]python ]] || echo python
        ;;
    esac
}
