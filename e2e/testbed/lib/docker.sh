# shellcheck shell=bash
# The Docker engine: the one that answers, or otherwise Debian's, unpacked into the cache and started from there. Its data are
# there too; the data of an installed engine that does not run are not touched.

export DOCKER_BUILDKIT=0 # The classic builder needs nothing beside the engine.
# kind-config.yaml mounts it in the node.
DOCKER_SOCKET=/var/run/docker.sock
DOCKERD_PID=$CACHE/dockerd.pid
DOCKERD_SETTINGS=$CACHE/dockerd.json
DOCKERD_DATA=$CACHE/docker-data
DOCKERD_STATE=$CACHE/docker-state
# Other kind clusters share the network `kind`.
NETWORK=mesoscloud
export KIND_EXPERIMENTAL_DOCKER_NETWORK=$NETWORK

docker_answers() {
    timeout 20 docker version --format '{{.Server.Version}}' &>/dev/null
}

docker_up() {
    command -v docker >/dev/null || docker_client
    docker_answers || locked docker start_docker
    # Docker chooses a subnet that this machine has no route to.
    docker network inspect "$NETWORK" &>/dev/null ||
        docker network create --label "$KEY_LABEL=$NETWORK" "$NETWORK" >/dev/null
}

# remove_network keeps a network that somebody else created or still uses.
remove_network() {
    docker network ls -q --filter "name=^$NETWORK\$" --filter "label=$KEY_LABEL" | xargs -r docker network rm >/dev/null ||
        say "the Docker network $NETWORK is still in use, and stays"
}

# gateway NETWORK is the address at which the containers of a Docker network see the machine.
gateway() {
    docker network inspect -f '{{(index .IPAM.Config 0).Gateway}}' "$1"
}

docker_client() {
    artifact docker-cli "$(key "$DEBIAN_SUITE" "$(declare -f make_docker_cli)")" make_docker_cli
    offer "$(made docker-cli)/usr/bin/docker"
}

make_docker_cli() {
    unpack "$1" docker-cli
}

start_docker() {
    ! docker_answers || return 0
    [[ $(id -u) == 0 ]] || fail "no Docker engine responds, and only root can start one: start yours"
    need iptables:iptables ip:iproute2
    # A running engine needs the folder it was started from, so this check comes only now.
    end_docker
    artifact docker-engine "$(key "$DEBIAN_SUITE" "$(declare -f make_engine)")" make_engine
    forget_dead "$DOCKERD_PID" dockerd
    forget_dead "$DOCKERD_STATE/containerd/containerd.pid" containerd
    step "start dockerd" launch_docker "$(made docker-engine)"
}

# The suite's engine runs --privileged also where CAP_SYS_RESOURCE is missing (Debian 12's does not),
# and on an older libc. Its runc does not, so that one is the machine's own.
make_engine() {
    unpack "$1" docker.io containerd tini
    local debs=$1.debs
    mkdir -p "$debs"
    (cd "$debs" && { apt-get download runc || { apt-get update && apt-get download runc; }; })
    unpack_debs "$1" "$debs"/*.deb
    rm -rf "$debs"
}

# A pid file left by a killed daemon stops the next one when the number belongs to some other process by now.
forget_dead() {
    local file=$1 program=$2
    [[ $(cat "/proc/$(cat "$file" 2>/dev/null)/comm" 2>/dev/null) == "$program" ]] || rm -f "$file"
}

launch_docker() {
    local engine=$1 i
    # Several kubelets' worth of programs watch files in one kernel.
    (($(cat /proc/sys/fs/inotify/max_user_instances) >= 512)) || echo 512 >/proc/sys/fs/inotify/max_user_instances || true
    (($(cat /proc/sys/fs/inotify/max_user_watches) >= 524288)) || echo 524288 >/proc/sys/fs/inotify/max_user_watches || true
    [[ -e $DOCKERD_SETTINGS ]] || echo '{}' >"$DOCKERD_SETTINGS"
    PATH=$engine/usr/sbin:$engine/usr/bin:$PATH:/usr/sbin:/sbin \
        detached "$engine/usr/sbin/dockerd" --config-file "$DOCKERD_SETTINGS" --pidfile "$DOCKERD_PID" \
        --data-root "$DOCKERD_DATA" --exec-root "$DOCKERD_STATE" >"$LOGS/dockerd.log" 2>&1
    for ((i = 0; i < 120; i++)); do
        ! docker_answers || return 0
        sleep 0.5
    done
    cat "$LOGS/dockerd.log"
    return 1
}

# Starts a program that outlives this run: in a separate session, without our open files, which hold locks.
detached() {
    (
        local fd
        for fd in /proc/self/fd/*; do
            fd=${fd##*/}
            ((fd <= 2)) || exec {fd}>&-
        done
        exec setsid "$@"
    ) &
}

# Ends the dockerd that we started, and no other: the process must still be the program from our cache.
# A zombie no longer has a command line.
end_docker() {
    local pid i
    pid=$(cat "$DOCKERD_PID" 2>/dev/null) || return 0
    if is_our_dockerd "$pid"; then
        say "stop dockerd (pid $pid)"
        kill "$pid"
        for ((i = 0; i < 60; i++)); do
            is_our_dockerd "$pid" || break
            sleep 0.5
        done
        ! is_our_dockerd "$pid" || kill -9 "$pid"
        unmount_state
    fi
    rm -f "$DOCKERD_PID"
}

# An engine leaves network namespaces mounted in its folder, which would prevent its deletion.
unmount_state() {
    awk -v state="$DOCKERD_STATE/" 'index($2, state) == 1 { print $2 }' /proc/mounts | xargs -r umount
}

# owns_docker succeeds if the engine that answers is ours, with all its images and containers.
owns_docker() {
    [[ $(docker info -f '{{.DockerRootDir}}') == "$DOCKERD_DATA" ]]
}

is_our_dockerd() {
    tr '\0' ' ' <"/proc/$1/cmdline" | grep -q "^$CACHE/docker-engine-.*/dockerd "
} 2>/dev/null
