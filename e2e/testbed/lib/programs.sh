# shellcheck shell=bash
# Programs that a cluster or a test needs: kind, Helm and Docker's client, from conda-forge or compiled with Go, and Debian's etcd.

need_go() {
    local flaw
    flaw=$(go_flaw)
    [[ -z $flaw ]] || fail "$flaw"
    need jq:jq
}

go_flaw() {
    local version
    if ! command -v go >/dev/null; then
        echo "Go is missing: install 1.26 or newer (Debian 12's golang is too old)"
    else
        version=$(go env GOVERSION)
        is_at_least "$version" go1.26 || echo "this is $version, but Go 1.26 or newer is needed"
    fi
}

# build_quickly COMMAND… has the Go compiler collect its garbage only when memory runs short, and leave out debug
# information, which no program here has in the end, and inlining, which takes a fifth of the time. Each compiler uses one
# processor, and one more of them runs than there are processors: a twelfth less than threads that wait for each other.
build_quickly() {
    # shellcheck disable=SC2329 # COMMAND calls it
    go() { go_with_progress "$@"; }
    GOGC=off GOMEMLIMIT=2GiB GOMAXPROCS=1 \
        GOFLAGS="$(go env GOFLAGS) -p=$(($(nproc) + 1)) '-gcflags=all=-dwarf=false -l -c=1'" "$@"
    unset -f go
}

# go_with_progress ARGUMENT… runs Go. A build, which is otherwise silent, prints "12/345: PACKAGE" for each package that it compiles.
go_with_progress() {
    local plan total
    if [[ $1 != build && $1 != install ]]; then
        command go "$@"
        return
    fi
    echo "downloading modules"
    plan=$(command go "$1" -n "${@:2}" 2>&1) || { echo "$plan" && return 1; }
    total=$(grep -c '/compile ' <<<"$plan" || true)
    command go "$1" -v "${@:2}" 2>&1 | count_packages "$total"
}

count_packages() {
    local line count=0
    while IFS= read -r line; do
        # Errors have spaces, import paths do not.
        [[ $line == *" "* ]] || line="$((++count))/$1: $line"
        echo "$line"
    done
}

# go_build STAMP OUTPUT PACKAGE…
go_build() {
    CGO_ENABLED=0 go build -mod=mod -trimpath -ldflags "-s -w $1" -o "${@:2}"
}

kind_program() {
    if has_micromamba; then
        conda_artifact kind "kubernetes-kind=$CONDA_KIND_VERSION"
    else
        go_program kind "sigs.k8s.io/kind@$KIND_VERSION"
    fi
    offer "$(made kind)/kind"
}

# helm_program VERSION
helm_program() {
    if has_micromamba; then
        conda_artifact "helm-$1" "kubernetes-helm=$1"
    else
        go_program "helm-$1" "helm.sh/helm/v${1%%.*}/cmd/helm@v$1"
    fi
}

# go_program NAME PACKAGE@VERSION makes the artifact NAME, which has the program of that package.
go_program() {
    need_go
    build_quickly artifact "$1" "$(key "$2" "$(declare -f make_go_program)")" make_go_program "$2"
}

make_go_program() {
    GOBIN=$(realpath "$1") CGO_ENABLED=0 go install -trimpath -ldflags "-s -w" "$2"
}

# Docker's client as its own image has it: linked statically, so that it runs in whatever image it is copied to.
static_docker_program() {
    build_quickly artifact static-docker "$(key "$DOCKER_CLIENT_VERSION" "$(declare -f make_static_docker)")" make_static_docker
}

make_static_docker() {
    local part
    part=$(realpath "$1")
    # Its module is older than modules: what it needs stands in files of another name.
    cp -r --no-preserve=mode "$(module_folder "github.com/docker/cli@v$DOCKER_CLIENT_VERSION+incompatible")" "$part/source"
    cd "$part/source"
    rm -r vendor
    mv vendor.mod go.mod
    mv vendor.sum go.sum
    go_build "-X github.com/docker/cli/cli/version.Version=$DOCKER_CLIENT_VERSION" "$part/docker" ./cmd/docker
    cd "$part"
    rm -rf source
}

etcd_program() {
    artifact etcd "$(key "$DEBIAN_SUITE" "$ETCD_VERSION" "$(declare -f make_etcd)")" make_etcd
}

make_etcd() {
    unpack "$1" "etcd-server=$ETCD_VERSION"
}

promtool_program() {
    artifact promtool "$(key "$DEBIAN_SUITE" "$(declare -f make_promtool)")" make_promtool
}

make_promtool() {
    unpack "$1" promtool
}

# The folder of a module in the Go tool's own cache.
module_folder() {
    go mod download -json "$1" | jq -r .Dir
}
