# shellcheck shell=bash
# A kind node image without a registry: Debian with kind's own files, Kubernetes and the images that kubeadm wants.

NODE_PACKAGES=systemd,dbus,containerd,runc,containernetworking-plugins,conntrack,iptables,nftables,iproute2,ethtool,\
util-linux,mount,kmod,pigz,ca-certificates,curl,jq,procps,socat,hostname,libc-bin

# What the node's images have inside beside Kubernetes.
node_bases() {
    rootfs_image node-rootfs minbase "$NODE_PACKAGES"
    base_image
    image testbed/kubernetes-base:1 "$(image_inputs kubernetes-base "$ETCD_VERSION" "$(image_key testbed/base:1)")" fill_kubernetes_base
}

fill_kubernetes_base() {
    cp -r "$TESTBED/images/kubernetes-base/." "$1"
    layer "$1/layer" "etcd-server=$ETCD_VERSION" iptables nftables conntrack kmod
}

# node_image sets NODE_IMAGE, made of the programs in KUBERNETES and ADDONS. Its tag is the hash of all inputs.
node_image() {
    local files list names pause KUBERNETES_IMAGE=testbed/kubernetes:$KUBERNETES_VERSION
    need cc:gcc
    files=$(module_folder "sigs.k8s.io/kind@$KIND_VERSION")/images/base/files
    # The names under which kubeadm looks for its images. All but one are the same image.
    list=$("$KUBERNETES/kubeadm" config images list --kubernetes-version "$KUBERNETES_VERSION" 2>/dev/null)
    [[ $KUBERNETES_VERSION != "$NEWEST_KUBERNETES" ]] || grep -q "/coredns:$COREDNS_VERSION\$" <<<"$list" ||
        fail "Kubernetes $KUBERNETES_VERSION wants another CoreDNS than versions.env names: $list"
    pause=$(grep /pause: <<<"$list")
    mapfile -t names < <(grep -v /pause: <<<"$list")

    node_bases
    image "$KUBERNETES_IMAGE" "$(image_inputs kubernetes "${KUBERNETES##*/}" "${ADDONS##*/}" "$(image_key testbed/kubernetes-base:1)")" fill_kubernetes
    printf 'testbed/%s\n' "${names[@]}" | xargs -n 1 docker tag "$KUBERNETES_IMAGE"
    image "testbed/$pause" "$(image_inputs pause "$NEWEST_KUBERNETES")" fill_pause
    image testbed/node-bare:1 "$(image_inputs node "$(image_key testbed/node-rootfs:1)" "$KIND_VERSION" "${KUBERNETES##*/}")" \
        fill_node "$files" "$pause"

    names=("${names[@]/#/testbed/}" "testbed/$pause" "$KUBERNETES_IMAGE")
    NODE_IMAGE=testbed/node:$(key "$(docker image inspect -f '{{.Id}}' testbed/node-bare:1 "${names[@]}")" "$(declare -f preload publish)")
    docker image inspect "$NODE_IMAGE" &>/dev/null || locked node-image make_node_image "$NODE_IMAGE" "${names[@]}"
}

# make_node_image REFERENCE IMAGE…
make_node_image() {
    docker image inspect "$1" &>/dev/null || step "image $1" preload "$@"
    # Removes earlier images, unless a cluster still uses them.
    docker images --format '{{.Repository}}:{{.Tag}}' testbed/node | grep -vxF "$1" | xargs -r docker rmi &>/dev/null || true
}

fill_kubernetes() {
    cp -r "$TESTBED/images/kubernetes/." "$1"
    copy_programs "$1/programs" "$KUBERNETES"/kube-{apiserver,controller-manager,scheduler,proxy} \
        "$ADDONS"/{coredns,kube-network-policies,local-path-provisioner}
}

# copy_programs DIRECTORY PROGRAM… copies each file once, even if several programs are links to it.
copy_programs() {
    local directory=$1 program file
    shift
    mkdir "$directory"
    for program in "$@"; do
        file=$(realpath "$program")
        [[ -e $directory/${file##*/} ]] || cp "$file" "$directory"
        [[ -e $directory/${program##*/} ]] || ln -s "${file##*/}" "$directory/${program##*/}"
    done
}

# The real one: its source comes with Kubernetes' module.
fill_pause() {
    cp -r "$TESTBED/images/pause/." "$1"
    cc -Os -static -s -o "$1/pause" "$(module_folder "k8s.io/kubernetes@$NEWEST_KUBERNETES")/build/pause/linux/pause.c"
}

# fill_node FOLDER KIND_FILES PAUSE_IMAGE
fill_node() {
    local context=$1
    cp -r "$TESTBED/images/node/." "$context"
    copy_programs "$context/programs" "$KUBERNETES"/{kubeadm,kubelet,kubectl}
    # The module cache is read-only and has no executable files.
    cp -r --no-preserve=mode "$2" "$context/kind-files"
    chmod +x "$context"/kind-files/usr/local/bin/* "$context"/kind-files/kind/bin/*
    # restrict_oom_score_adj: where CAP_SYS_RESOURCE is missing, no pod ever starts otherwise.
    # The hook that base_runtime_spec brings is for machines with a product name in their firmware.
    sed -i -e '/base_runtime_spec/d' -e 's/restrict_oom_score_adj = .*/restrict_oom_score_adj = true/' \
        -e "s|sandbox_image = .*|sandbox_image = \"$3\"|" "$context/kind-files/etc/containerd/config.toml"
    # kind's images of today look there for mirrors; the configuration in its module is older.
    printf '\n[plugins."io.containerd.grpc.v1.cri".registry]\n  config_path = "/etc/containerd/certs.d"\n' \
        >>"$context/kind-files/etc/containerd/config.toml"
    # The provisioner's own manifest, made the default class of the name that kind gives it.
    sed -e "s#image: \(rancher/.*\|busybox\)#image: $KUBERNETES_IMAGE#" \
        -e 's|/opt/local-path|/var/local-path|' \
        -e 's|^  name: local-path$|  name: standard\n  annotations: {storageclass.kubernetes.io/is-default-class: "true"}|' \
        "$(module_folder "github.com/rancher/local-path-provisioner@$LOCAL_PATH_PROVISIONER_VERSION")/deploy/local-path-storage.yaml" \
        >"$context/default-storage.yaml"
    sed -i "s|image: KUBERNETES|image: $KUBERNETES_IMAGE|" "$context/default-cni.yaml"
    echo -n "$KUBERNETES_VERSION" >"$context/version"
}

# preload REFERENCE IMAGE… imports images into the containerd of a running node, and keeps the result under this name.
# Unpacking is left to the cluster: overlay snapshots cannot be committed inside Docker's own overlay.
preload() {
    local reference=$1 node
    shift
    node=$(docker run -d --security-opt seccomp=unconfined --entrypoint sleep testbed/node-bare:1 infinity)
    # shellcheck disable=SC2064 # this very container
    trap "docker rm -f $node >/dev/null" EXIT
    docker exec -d "$node" containerd
    docker exec "$node" sh -c 'for i in $(seq 60); do ctr version >/dev/null 2>&1 && exit; sleep 0.5; done; exit 1'
    docker save "$@" |
        docker exec -i "$node" ctr -n k8s.io images import --all-platforms --no-unpack --digests -
    publish docker "$node" "$@"
    docker exec "$node" ctr -n k8s.io images list -q
    docker exec "$node" pkill containerd
    docker exec "$node" sh -c 'while pgrep containerd >/dev/null; do sleep 0.2; done'
    docker commit --change 'ENTRYPOINT ["/usr/local/bin/entrypoint", "/sbin/init"]' --change 'CMD []' "$node" "$reference"
}
