# shellcheck shell=bash disable=SC2164 # the scripts have `set -e`
# Kubernetes in every supported version, and the add-ons of a cluster: CoreDNS, the NetworkPolicy engine and the volume provisioner.
#
# The newest version is compiled together with the add-ons. The others come from conda-forge if micromamba is installed.

KUBERNETES_PROGRAMS=(kubeadm kubelet kubectl kube-apiserver kube-controller-manager kube-scheduler kube-proxy coredns)
# shellcheck disable=SC2153 # versions.env has it
OLDEST_KUBERNETES=${KUBERNETES_VERSIONS[0]}
NEWEST_KUBERNETES=${KUBERNETES_VERSIONS[-1]}

# minor v1.30.3 prints 1.30.
minor() {
    local version=${1#v}
    echo "${version%.*}"
}

# choose_kubernetes [MINOR] sets KUBERNETES_VERSION. By default, that is the newest version that does not have to be compiled first.
choose_kubernetes() {
    local wanted=${1:-}
    if [[ -z $wanted ]]; then
        KUBERNETES_VERSION=$NEWEST_KUBERNETES
        is_newest_compiled || ! has_micromamba || KUBERNETES_VERSION=${KUBERNETES_VERSIONS[-2]}
        return 0
    fi
    for KUBERNETES_VERSION in "${KUBERNETES_VERSIONS[@]}"; do
        [[ $(minor "$KUBERNETES_VERSION") != "$wanted" ]] || return 0
    done
    fail "MESOSCLOUD_KUBERNETES is \"$wanted\": it can be $(minor "$OLDEST_KUBERNETES") to $(minor "$NEWEST_KUBERNETES")"
}

is_newest_compiled() {
    [[ -d $CACHE/kubernetes-$(KUBERNETES_VERSION=$NEWEST_KUBERNETES kubernetes_key) ]]
}

is_from_conda() {
    [[ $KUBERNETES_VERSION != "$NEWEST_KUBERNETES" ]] && has_micromamba
}

# kubernetes_programs sets KUBERNETES to a directory with all programs of the chosen version.
kubernetes_programs() {
    local name
    name=kubernetes-$(minor "$KUBERNETES_VERSION")
    if is_from_conda; then
        conda_artifact "$name" kubernetes-{server,node,client}="${KUBERNETES_VERSION#v}"
    elif [[ $KUBERNETES_VERSION == "$NEWEST_KUBERNETES" ]]; then
        name=kubernetes
        is_newest_compiled || need_go
        is_newest_compiled || build_quickly artifact "$name" "$(kubernetes_key)" make_kubernetes
    else
        need_go
        build_quickly artifact "$name" "$(key "$KUBERNETES_VERSION" "$(declare -f make_older_kubernetes)")" make_older_kubernetes
    fi
    KUBERNETES=$(made "$name")
}

# control_plane_programs sets KUBERNETES too, but the directory may have only the programs that run without a cluster.
control_plane_programs() {
    local name published
    name=control-plane-$(minor "$KUBERNETES_VERSION")
    published=$(key "$KUBERNETES_VERSION" "$(declare -f copy_control_plane)")
    KUBERNETES=$CACHE/$name-$published
    [[ ! -d $KUBERNETES ]] || return 0
    # A registry is only worth asking if the programs would have to be compiled.
    if has_to_be_compiled; then
        decide_source
        if [[ $SOURCE == registry ]]; then
            artifact "$name" "$published" copy_control_plane
            return
        fi
    fi
    kubernetes_programs
}

has_to_be_compiled() {
    if [[ $KUBERNETES_VERSION == "$NEWEST_KUBERNETES" ]]; then
        ! is_newest_compiled
    else
        ! has_micromamba && [[ ! -d $(made "kubernetes-$(minor "$KUBERNETES_VERSION")") ]]
    fi
}

copy_control_plane() {
    local program container
    for program in kube-apiserver kube-controller-manager; do
        container=$(docker create "registry.k8s.io/$program:$KUBERNETES_VERSION" "$program")
        docker cp "$container:/usr/local/bin/$program" "$1"
        docker rm "$container"
    done
}

# addon_programs sets ADDONS to a directory with the add-ons. conda-forge lacks them.
# shellcheck disable=SC2034 # for the caller
addon_programs() {
    if is_newest_compiled; then
        ADDONS=$(made kubernetes)
    else
        build_quickly artifact addons "$(key "$COREDNS_VERSION" "$LOCAL_PATH_PROVISIONER_VERSION" "$NETWORK_POLICIES_VERSION" \
            "$(cat "$TESTBED/kubernetes/coredns.go")" "$(declare -f make_addons go_build)")" make_addons
        ADDONS=$(made addons)
    fi
}

# One module, so that Kubernetes' client libraries are compiled once for all three. Without the line `go`, it would read thousands of
# modules that none of them needs.
make_addons() {
    # They are idle most of the time, so only the standard library is optimised, which saves a sixth of the time.
    local part flags=("-gcflags=all=-dwarf=false -l -c=1 -N" "-gcflags=std=-dwarf=false -l -c=1")
    part=$(realpath "$1")
    mkdir -p "$part/source/coredns"
    cd "$part/source"
    cp "$TESTBED/kubernetes/coredns.go" coredns
    echo 'package main; import "github.com/coredns/coredns/coremain"; func main() { coremain.Run() }' >coredns/main.go
    cat >go.mod <<END
module mesoscloud.io/testbed/addons
go 1.25.0
require github.com/coredns/coredns $COREDNS_VERSION
require github.com/rancher/local-path-provisioner $LOCAL_PATH_PROVISIONER_VERSION
require sigs.k8s.io/kube-network-policies $NETWORK_POLICIES_VERSION
END
    go_build "" "$part/" "${flags[@]}" ./coredns sigs.k8s.io/kube-network-policies/cmd
    # Separately, because it imports a library under a name that differs only in case.
    go_build "" "$part/" "${flags[@]}" github.com/rancher/local-path-provisioner
    cd "$part"
    mv cmd kube-network-policies
    rm -rf source
}

# Kubernetes' own commands, each by itself: kubernetes/main.go only fits the newest version.
make_older_kubernetes() {
    local part stamp="-X k8s.io/component-base/version.git" minor
    part=$(realpath "$1")
    minor=$(minor "$KUBERNETES_VERSION")
    mkdir "$part/source"
    cd "$part/source"
    # The add-ons would ask for newer libraries.
    kubernetes_module | sed '\|^require k8s.io/kubernetes |b; /^require /d' >modules
    mv modules go.mod
    go_build "${stamp}Major=1 ${stamp}Minor=${minor#1.} ${stamp}Version=$KUBERNETES_VERSION ${stamp}Commit=$KUBERNETES_VERSION" \
        "$part/" k8s.io/kubernetes/cmd/kube{adm,let,ctl,-apiserver,-controller-manager,-scheduler,-proxy}
    cd "$part"
    rm -rf source
}

kubernetes_key() {
    key "$KUBERNETES_VERSION" "$COREDNS_VERSION" "$LOCAL_PATH_PROVISIONER_VERSION" "$NETWORK_POLICIES_VERSION" \
        "$(key_of_folder "$TESTBED/kubernetes")" "$(declare -f make_kubernetes kubernetes_module go_build)"
}

make_kubernetes() {
    local part minor=${KUBERNETES_VERSION#v1.} package stamp=""
    part=$(realpath "$1")
    minor=${minor%%.*}
    cp -r "$TESTBED/kubernetes" "$part/source"
    cd "$part/source"
    # Go reads a go.mod that is there, also one that is still empty.
    kubernetes_module >modules
    mv modules go.mod
    # kubeadm refuses to work with half a version, so all of it is stamped, in both places that have one.
    for package in k8s.io/component-base/version k8s.io/client-go/pkg/version; do
        stamp+=" -X $package.gitMajor=1 -X $package.gitMinor=$minor -X $package.gitVersion=$KUBERNETES_VERSION"
        stamp+=" -X $package.gitCommit=$KUBERNETES_VERSION -X $package.gitTreeState=archive"
        stamp+=" -X $package.buildDate=$(go list -mod=mod -m -f '{{.Time.Format "2006-01-02T15:04:05Z"}}' k8s.io/kubernetes)"
    done
    go_build "$stamp" "$part/" . sigs.k8s.io/kube-network-policies/cmd
    # By itself, because it calls a library by a name in which only the capitals differ.
    go_build "" "$part/" github.com/rancher/local-path-provisioner
    cd "$part"
    mv cmd kube-network-policies
    printf '%s\n' "${KUBERNETES_PROGRAMS[@]}" | xargs -n 1 ln -s kubernetes
    rm -rf source
}

# The modules that these programs are built of. What they have in common is compiled once, in the newest version that one of
# them asks for; Go compares each with its public database of checksums.
kubernetes_module() {
    local upstream
    upstream=$(go mod download -json "k8s.io/kubernetes@$KUBERNETES_VERSION" | jq -r .GoMod)
    cat <<END
module mesoscloud.io/testbed/kubernetes
require k8s.io/kubernetes $KUBERNETES_VERSION
require github.com/coredns/coredns $COREDNS_VERSION
require github.com/rancher/local-path-provisioner $LOCAL_PATH_PROVISIONER_VERSION
require sigs.k8s.io/kube-network-policies $NETWORK_POLICIES_VERSION
END
    # Kubernetes' commands run with the behaviour of the Go release they were published with. In its repository parts of it are
    # folders; everywhere else they are modules of the same release (v1.35.4 → v0.35.4).
    go mod edit -json "$upstream" | jq -r --arg version "v0.${KUBERNETES_VERSION#v1.}" '
        "go \(.Go)", (.GoDebug[]? | "godebug \(.Key)=\(.Value)"),
        (.Replace[] | select(.New.Path | startswith("./staging/")) | "replace \(.Old.Path) => \(.Old.Path) \($version)")'
}
