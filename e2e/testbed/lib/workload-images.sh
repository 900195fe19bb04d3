# shellcheck shell=bash
# The images of a cloud. In the cluster, images that replace published ones have the published names; images that only the testbed
# builds are called localhost/…, so that no registry can have them. All contain the real programs. Marathon is in the operator's image.

ZOOKEEPER_IMAGE=testbed/zookeeper:$ZOOKEEPER_VERSION
ZOOKEEPER_OLD_IMAGE=localhost/zookeeper:$ZOOKEEPER_OLD_VERSION
MESOS_IMAGE=localhost/mesos:$MESOS_VERSION
MESOS_OLD_IMAGE=localhost/mesos:$MESOS_OLD_VERSION
MESOS_PUBLISHED_IMAGE=localhost/mesos:$MESOS_PUBLISHED_VERSION
HAPROXY_IMAGE=testbed/haproxy:$HAPROXY_VERSION
DOCKER_CLIENT_IMAGE=testbed/docker:$DOCKER_CLIENT_VERSION-cli
DOCKER_ENGINE_IMAGE=testbed/docker:$DOCKER_CLIENT_VERSION-dind
# These run on the machine's Docker, not in the cluster: the app of manifests/app.yaml, and the one of the tests.
APP_IMAGE=busybox:1.35
BUSYBOX_IMAGE=testbed/$APP_IMAGE
TESTAPP_IMAGE=mesoscloud/testapp:1

PUBLISHED_IMAGES=("$ZOOKEEPER_IMAGE" "$HAPROXY_IMAGE")
# These contain programs of this repository.
BUILT_IMAGES=("$MESOS_IMAGE")
# The sample does not need these. The old Mesos has no Docker client, so the operator brings one.
FURTHER_PUBLISHED_IMAGES=("$DOCKER_CLIENT_IMAGE" "$DOCKER_ENGINE_IMAGE")
FURTHER_BUILT_IMAGES=("$MESOS_OLD_IMAGE" "$ZOOKEEPER_OLD_IMAGE")

published_images() {
    local base
    base_image
    base=$(image_key testbed/base:1)
    zookeeper_image "$ZOOKEEPER_IMAGE" "$ZOOKEEPER_VERSION"
    image "$HAPROXY_IMAGE" "$(image_inputs haproxy "$base" "$HAPROXY_VERSION")" fill_haproxy --build-arg "VERSION=$HAPROXY_VERSION"
    image "$BUSYBOX_IMAGE" "$(image_inputs busybox "$base")" fill_busybox
    testapp_image "$BUSYBOX_IMAGE"
}

# zookeeper_image REFERENCE VERSION
zookeeper_image() {
    need mvn:maven
    base_image
    image testbed/jre:1 "$(image_inputs jre "$(image_key testbed/base:1)")" fill_jre
    image "$1" "$(image_inputs zookeeper "$(image_key testbed/jre:1)" "$2")" fill_zookeeper "$2" --build-arg "VERSION=$2"
}

# testapp_image BASE
testapp_image() {
    image "$TESTAPP_IMAGE" "$(image_inputs testapp "$1")" fill_testapp --build-arg "BASE=$1"
}

# mesos_image VERSION EXECUTORS [PACKAGE…] makes the image of masters and agents, with the programs that agents start.
mesos_image() {
    local mesos
    mesos_programs "$1"
    base_image
    mesos=$(made "mesos-$1")
    image "localhost/mesos:$1" "$(image_inputs mesos "$mesos" "$(image_key testbed/base:1)" "$(sha256sum <"$2")" "${@:3}")" \
        fill_mesos "$mesos" "${@:2}" --build-arg "VERSION=$1"
}

further_published_images() {
    static_docker_program
    image "$DOCKER_CLIENT_IMAGE" "$(image_inputs docker-cli "$(made static-docker)")" fill_docker_cli \
        --build-arg "VERSION=$DOCKER_CLIENT_VERSION"
    image "$DOCKER_ENGINE_IMAGE" "$(image_inputs docker-dind "$(made static-docker)" "$(image_key testbed/base:1)")" \
        fill_docker_dind --build-arg "VERSION=$DOCKER_CLIENT_VERSION"
}

fill_jre() {
    cp -r "$TESTBED/images/jre/." "$1"
    layer "$1/layer" openjdk-21-jre-headless
}

fill_zookeeper() {
    cp -r "$TESTBED/images/zookeeper/." "$1"
    mvn -B -q -f "$1/maven/${2%.*}.xml" "-Dzookeeper.version=$2" dependency:copy-dependencies \
        "-DoutputDirectory=$1/lib" -DincludeScope=runtime
    ls "$1/lib"
}

fill_haproxy() {
    cp -r "$TESTBED/images/haproxy/." "$1"
    layer "$1/layer" haproxy
}

fill_busybox() {
    cp -r "$TESTBED/images/busybox/." "$1"
    unpack "$1/layer" busybox-static
    cp "$1/layer/usr/bin/busybox" "$1"
}

fill_testapp() {
    cp -r "$TESTBED/images/testapp/." "$1"
}

# fill_mesos FOLDER MESOS EXECUTORS [PACKAGE…]
fill_mesos() {
    local name
    cp -r "$TESTBED/images/mesos/." "$2/." "$1"
    strip -o "$1/mesos/mesos-executors" "$3"
    for name in mesos-executor mesos-docker-executor mesos-fetcher; do
        ln -s mesos-executors "$1/mesos/$name"
    done
    layer "$1/layer" libstdc++6 libsasl2-2 libevent-core-2.1-7t64 libevent-pthreads-2.1-7t64 unzip bzip2 xz-utils "${@:4}"
}

fill_docker_cli() {
    cp -r "$TESTBED/images/docker-cli/." "$(made static-docker)/docker" "$1"
}

fill_docker_dind() {
    cp -r "$TESTBED/images/docker-dind/." "$(made static-docker)/docker" "$1"
    layer "$1/layer" docker.io iptables
}
