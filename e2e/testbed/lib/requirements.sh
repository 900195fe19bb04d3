# shellcheck shell=bash
# What the machine must have. Everything that it lacks is listed at once, before anything is created: each function whose name
# ends in `flaw` prints a line if something is wrong, and nothing otherwise.

# check_machine registry|packages|toolbox: where images come from, or that the tools are still to come from a registry too.
check_machine() {
    local flaws
    ! can_install || need ss:iproute2
    flaws=$(
        processor_flaw
        docker_flaw
        socket_flaw
        cluster_flaw
        [[ $1 == toolbox ]] || rust_flaw
        case $1 in
        registry)
            # Go builds a suitable kind.
            [[ -z $(kind_flaw) || -z $(go_flaw) ]] || kind_flaw
            packages_flaw "${TOOLS[@]}"
            ;;
        packages)
            go_flaw
            debian_flaw
            packages_flaw "${TOOLS[@]}" "${MAKING_TOOLS[@]}"
            ;;
        esac
        port_flaws
        disk_flaws
    )
    [[ -z $flaws ]] || fail "this machine is not ready:"$'\n'"  - ${flaws//$'\n'/$'\n'  - }"
}

TOOLS=(cc:gcc jq:jq ss:iproute2)
MAKING_TOOLS=(mvn:maven mmdebstrap:mmdebstrap)

# is_at_least VERSION WANTED
is_at_least() {
    [[ $(printf '%s\n' "$1" "$2" | sort -V | head -1) == "$2" ]]
}

can_install() {
    [[ $(id -u) == 0 ]] && command -v apt-get >/dev/null
}

packages_flaw() {
    local missing
    missing=$(missing_packages "$@")
    [[ -z $missing ]] || can_install || echo "these packages are missing: ${missing//$'\n'/ }"
}

# Without a running Docker the testbed starts one, if the user has permission to.
docker_flaw() {
    local words
    if ! command -v docker >/dev/null; then
        can_install || echo "Docker is missing: install it and start it"
    elif ! words=$(timeout 20 docker version 2>&1 >/dev/null); then
        if [[ $words == *"permission denied"* ]]; then
            echo "Docker runs, but $(id -un) may not use it: sudo usermod -aG docker $(id -un), then log in again"
        elif ! can_install; then
            echo "no Docker engine responds: start yours"
        fi
    fi
}

processor_flaw() {
    [[ $(uname -m) == x86_64 ]] ||
        echo "this is an $(uname -m) machine, but Apache Mesos, which the sample runs, is packaged for x86_64 only"
}

# Docker Desktop's socket can be elsewhere.
socket_flaw() {
    ! docker_answers || [[ -e $DOCKER_SOCKET ]] ||
        echo "Docker does not respond at $DOCKER_SOCKET, where slaves look for it: allow the default socket in its settings"
}

cluster_flaw() {
    local cache
    ! has_node || owns_node || {
        cache=$(mounts | sed -n 's|/mesoscloud-audit-policy.yaml$||p')
        echo "somebody else made the existing kind cluster $CLUSTER${cache:+, with MESOSCLOUD_CACHE=$cache}." \
            "If nobody needs it: kind delete cluster --name $CLUSTER"
    }
}

# The first kind that creates a cluster with Kubernetes 1.30 by default, which the operator needs.
kind_flaw() {
    local version
    if ! command -v kind >/dev/null; then
        echo "kind is missing: install 0.23 or newer"
    else
        version=$(kind version | grep -o 'v[0-9.]*' | head -1)
        is_at_least "$version" v0.23 || echo "this is kind $version, but 0.23 or newer is needed"
    fi
}

debian_flaw() {
    if ! command -v apt-get >/dev/null; then
        echo "this is not a Debian machine: images can only be built on Debian, or pulled from a container registry"
        return
    fi
    [[ -e $KEYRING ]] || echo "Debian's keys are missing: install debian-archive-keyring"
    [[ -n ${MESOSCLOUD_DEBIAN_MIRROR:-} ]] || grep -qx ID=debian /etc/os-release ||
        echo "this is not a Debian machine: set MESOSCLOUD_DEBIAN_MIRROR to a Debian mirror"
}

# Those that kind-config.yaml publishes, unless our cluster has them already.
port_flaws() {
    local port users
    [[ $(docker inspect -f '{{.State.Running}}' "$NODE" 2>/dev/null) != true ]] || return 0
    sed -n 's/.*hostPort: \([0-9]*\).*/\1/p' "$REPOSITORY/kind-config.yaml" | while read -r port; do
        users=$(PATH=$PATH:/usr/sbin:/sbin ss -Hltnp "sport = :$port and ( src 0.0.0.0 or src 127.0.0.1 or src [::] )")
        # Only root can see which process it is.
        [[ -z $users ]] || echo "port $port is in use$(sed -n '1s/.*(("\([^"]*\)",pid=\([0-9]*\).*/ by \1, process \2/p' <<<"$users")"
    done
}

# In GB: the space that Docker's images and the builds take after a first run. Later runs need little more.
disk_flaws() {
    local docker
    [[ ! -e $CACHE/operator.yaml ]] || return 0
    docker=$(docker info -f '{{.DockerRootDir}}' 2>/dev/null || true)
    # A container cannot see that folder, but its own files are on the same disk.
    [[ -z $docker || -e $docker ]] || docker=/
    {
        echo 6 "$(free_space "${docker:-$CACHE}")"
        echo 9 "$(free_space "$CACHE")"
    } | awk '
        { needed[$3] += $1; free[$3] = $2 }
        END { for (disk in free) if (free[disk] < needed[disk])
            print "about " needed[disk] " GB are needed on the disk at " disk ", and " free[disk] " GB are free" }'
}

# free_space FOLDER prints GB and where the disk is mounted.
free_space() {
    df -BG --output=avail,target "$1" | sed '1d; s/G//'
}
