# shellcheck shell=bash
# The kind cluster. It is created again unless it exists, is complete and has the current configuration.

CLUSTER=mesoscloud
NODE=$CLUSTER-control-plane
CONTEXT=kind-$CLUSTER
WORK=/var/lib/mesoscloud
CLUSTER_MADE_FROM=$CACHE/cluster.key
# Its minor version of Kubernetes, which it keeps; empty if kind has chosen that.
CLUSTER_VERSION=$CACHE/cluster.version
# The node mounts this copy, so that it also starts when the checkout it was created from has moved.
AUDIT_POLICY=$CACHE/mesoscloud-audit-policy.yaml

# cluster_up CONFIG [IMAGE] makes sure that there is a complete cluster with these.
cluster_up() {
    local config=$1 image=${2:-} key pods services
    key=$(key "$(cat "$config" "$AUDIT_POLICY")" "$image")
    if has_node; then
        # Docker may not have run when the machine was checked.
        owns_node || fail "$(cluster_flaw)"
        if [[ $(cat "$CLUSTER_MADE_FROM" 2>/dev/null) != "$(docker inspect -f '{{.Id}}' "$NODE") $key" ]]; then
            say "cluster $CLUSTER is incomplete, or was created from other inputs"
            delete_cluster
        elif ! wake_node; then
            say "the API server of cluster $CLUSTER does not respond"
            delete_cluster
        fi
    fi
    if ! has_node; then
        step "create cluster $CLUSTER" create_cluster "$config" ${image:+--image "$image"}
        echo "$(docker inspect -f '{{.Id}}' "$NODE") $key" >"$CLUSTER_MADE_FROM"
    fi
    pods=$(jq -r '.plugins[].ipam.ranges[]?[].subnet' "$TESTBED/images/node/10-ptp.conflist")
    services=$(docker exec "$NODE" \
        sed -n 's/.*--service-cluster-ip-range=//p' /etc/kubernetes/manifests/kube-apiserver.yaml)
    keep_in "$NODE" "$pods" "$services"
}

has_node() {
    docker inspect "$NODE" &>/dev/null
}

# Whether this testbed created the existing node, from whichever checkout: it mounts the audit policy in our cache. Docker Desktop puts
# another folder before the path.
owns_node() {
    local policy
    policy=$(realpath -ms "$AUDIT_POLICY")
    [[ $(mounts)$'\n' == *"$policy"$'\n'* ]]
}

mounts() {
    docker inspect -f '{{range .Mounts}}{{println .Source}}{{end}}' "$NODE"
}

# keep_in NODE PODS SERVICES, where the last two are networks. Packets for a deleted pod, or for a Service while kube-proxy rewrites
# its rules, end at the node, as in other networks, and do not leave the machine, because somebody outside might answer. Each existing
# pod has its own route; packets for an existing Service have another destination at this point.
keep_in() {
    local node=$1 pods=$2 services=$3 chain
    docker exec "$node" ip route replace blackhole "$pods"
    for chain in FORWARD OUTPUT; do
        docker exec "$node" sh -ec 'iptables -C "$@" 2>/dev/null || iptables -A "$@"' - \
            "$chain" -o eth0 -d "$services" -j DROP
    done
}

# wake_node starts the node if it does not run, and fails unless its API server answers.
wake_node() {
    local deadline
    if [[ $(docker inspect -f '{{.State.Running}}' "$NODE") != true ]]; then
        say "start the node of cluster $CLUSTER"
        docker start "$NODE" >/dev/null
    elif ! docker exec "$NODE" curl -sSf -m 20 --unix-socket /var/run/docker.sock http://docker/_ping &>/dev/null; then
        # Docker creates a new socket at each start; the node gets it when it starts.
        say "Docker was restarted under cluster $CLUSTER: restart its node"
        docker restart "$NODE" >/dev/null
    fi
    for ((deadline = SECONDS + 120; SECONDS < deadline; )); do
        ! api_ready || return 0
        sleep 1
    done
    return 1
}

api_ready() {
    docker exec "$NODE" timeout 30 kubectl --kubeconfig /etc/kubernetes/admin.conf get --raw /readyz
} &>/dev/null

create_cluster() {
    local config=$1
    shift
    # The node would inherit this shell's proxy settings, which it cannot use.
    unset http_proxy https_proxy HTTP_PROXY HTTPS_PROXY
    # Paths in the configuration are relative to the repository.
    cd "$REPOSITORY"
    # context_up takes care of the user's own kubeconfig.
    kind create cluster --config "$config" --kubeconfig "$CACHE/kubeconfig" --wait 3m --retain "$@" || {
        docker exec "$NODE" journalctl -n 60 --no-pager -u kubelet -u containerd
        return 1
    }
    # On a single node a second one protects nothing, and the tests' clouds need the processor time that both would reserve.
    docker exec -e KUBECONFIG=/etc/kubernetes/admin.conf "$NODE" sh -ec '
        kubectl -n kube-system set resources deployment coredns --requests cpu=0
        kubectl -n kube-system scale deployment coredns --replicas 1'
}

# Deletes the cluster and what its clouds have on the machine: their tasks and the slaves' work. The node is deleted last, because only it
# knows what belongs to them: so an interrupted run can be repeated.
delete_cluster() {
    local image folders folder
    image=$(docker inspect -f '{{.Config.Image}}' "$NODE")
    mapfile -t folders < <(cloud_folders)
    rm -f "$CLUSTER_MADE_FROM"
    [[ $(docker inspect -f '{{.State.Running}}' "$NODE") != true ]] || docker kill "$NODE" >/dev/null
    docker ps -aq --filter 'name=^/?mesoscloud-registry$' --filter "label=$KEY_LABEL" | xargs -r docker rm -fv >/dev/null
    for folder in "${folders[@]}"; do
        tasks_in "$folder" | xargs -r docker rm -fv >/dev/null
        # They belong to root, and Docker can act as root without sudo.
        # shellcheck disable=SC2016 # expanded in there
        docker run --rm --volume "$WORK:$WORK" --entrypoint sh "$image" -ec \
            'rm -rf "$1" && rmdir --ignore-fail-on-non-empty "${1%/*}"' - "$folder" || say "could not remove everything from $folder"
    done
    step "delete cluster $CLUSTER" kind delete cluster --name "$CLUSTER"
}

# The folders of this cluster's clouds. Their slaves' pods mount them, so the cluster's database names them, whether its node
# runs or not. Clouds of other clusters have their folders beside them.
cloud_folders() {
    [[ -d $WORK ]] || return 0
    docker cp "$NODE:/var/lib/etcd/member/snap/db" - |
        grep -aoFf <(find "$WORK" -mindepth 2 -maxdepth 2 -type d -printf '%p/\n') | sort -u | sed 's|/$||'
}

# The containers of tasks whose sandboxes are in a folder, recognised by the names that Mesos gives them.
tasks_in() {
    docker ps -aq --filter 'name=^/?mesos-' | xargs -r docker inspect -f '{{.Id}}{{range .Mounts}} {{.Source}}{{end}}' |
        awk -v folder="$1/" 'index($0, " " folder) { print $1 }'
}

# The configuration for this machine, from the one at the top of the repository.
cluster_config() {
    cp "$TESTBED/audit-policy.yaml" "$AUDIT_POLICY"
    # Also publishes the slaves' pages at the address that tasks and slaves use, which exists because the network was created here.
    sed -e "/hostPort: 505[12]/ { p; s/127.0.0.1/$(gateway "$NETWORK")/ }" \
        -e "/extraMounts:/ a \\  - {hostPath: $AUDIT_POLICY, containerPath: /etc/kubernetes/audit-policy.yaml}" \
        "$REPOSITORY/kind-config.yaml"
    # Logs the operator's requests to the API server, which tests count. Once for Kubernetes up to 1.35, and once for later versions.
    local volumes='
    extraVolumes:
    - {name: audit-policy, hostPath: /etc/kubernetes/audit-policy.yaml, mountPath: /etc/kubernetes/audit-policy.yaml, readOnly: true, pathType: File}
    - {name: audit-log, hostPath: /var/log/kubernetes, mountPath: /var/log/kubernetes, pathType: DirectoryOrCreate}'
    cat <<END
- |
  apiVersion: kubeadm.k8s.io/v1beta3
  kind: ClusterConfiguration
  apiServer:
    extraArgs:
      audit-policy-file: /etc/kubernetes/audit-policy.yaml
      audit-log-path: /var/log/kubernetes/audit.log$volumes
- |
  apiVersion: kubeadm.k8s.io/v1beta4
  kind: ClusterConfiguration
  apiServer:
    extraArgs:
    - {name: runtime-config, value: ""}
    - {name: audit-policy-file, value: /etc/kubernetes/audit-policy.yaml}
    - {name: audit-log-path, value: /var/log/kubernetes/audit.log}$volumes
END
}

# load IMAGE… copies images from the machine's Docker to the cluster if it does not have them.
# The node itself keeps the record, so that the record is deleted with the node.
load() {
    local image record missing=()
    # If several lines have the same name, the last one counts: a name may have moved to another image and back.
    record=$(docker exec "$NODE" cat /kind/loaded 2>/dev/null | awk '{ last[$1] = $0 } END { for (name in last) print last[name] }' || true)
    for image in "$@"; do
        grep -qxF "$(identity "$image")" <<<"$record" || missing+=("$image")
    done
    ((${#missing[@]} == 0)) || step "load ${#missing[@]} of the images into the cluster" load_missing "${missing[@]}"
}

load_missing() {
    local image
    kind load docker-image --name "$CLUSTER" "$@"
    publish docker "$NODE" "$@"
    for image in "$@"; do
        identity "$image"
    done | docker exec -i "$NODE" sh -c 'cat >>/kind/loaded'
}

identity() {
    docker image inspect -f "$1 {{.Id}}" "$1"
}

# Adds a context for the cluster. The current context stays current, if there is one.
context_up() {
    local current
    [[ $(timeout 20 kubectl --context "$CONTEXT" get --raw /readyz 2>/dev/null) != ok ]] || return 0
    current=$(kubectl config current-context 2>/dev/null || true)
    kind export kubeconfig -q --name "$CLUSTER"
    [[ -z $current ]] || kubectl config use-context "$current" >/dev/null
}

# Users of the cluster need kubectl; the node has the right version.
kubectl_up() {
    command -v kubectl >/dev/null && return
    docker cp -qL "$NODE:/usr/bin/kubectl" "$CACHE/kubectl"
    offer "$CACHE/kubectl"
}
