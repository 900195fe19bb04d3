# shellcheck shell=bash
# Where images come from: a container registry, or package registries.

# decide_source sets SOURCE. An existing cluster keeps its source.
decide_source() {
    local refusals
    SOURCE=${MESOSCLOUD_SOURCE:-auto}
    case $SOURCE in
    auto)
        if [[ -s $CACHE/source ]]; then
            SOURCE=$(cat "$CACHE/source")
            return
        fi
        SOURCE=packages
        refusals=$(registry_refusals "${PUBLISHED_IMAGES[@]}")
        if [[ -z $refusals ]]; then
            SOURCE=registry
            say "a container registry has the images: the cluster pulls them"
        else
            say "$refusals"
            say "building all images from packages"
        fi
        ;;
    registry | packages) ;;
    *) fail "MESOSCLOUD_SOURCE is \"$SOURCE\": it can be auto, registry or packages" ;;
    esac
}

# registry_refusals IMAGE… prints the registry's errors for those images that it refuses, or that no registry answers.
registry_refusals() {
    local image words
    command -v docker >/dev/null || { echo "cannot query a container registry without Docker" && return; }
    for image in "$@"; do
        image=${image#testbed/}
        ! words=$(timeout 15 docker manifest inspect "$image" 2>&1 >/dev/null) || continue
        # Errors of Go's HTTP client begin like this if there was no answer. A late answer counts as none.
        if [[ -z $words || $words == *'Get "http'* ]]; then
            echo "no container registry responds: ${words:-it took longer than 15 s}"
            return
        fi
        echo "the container registry does not serve $image: $words"
    done
}

# marathon_of_the_sample prints the line of the sample that says which Marathon runs. A cloud that exists keeps its own.
marathon_of_the_sample() {
    local own="implementation: MesosCloud"
    kubectl --context "$CONTEXT" -n mesoscloud get mesoscloud cloud -o json 2>/dev/null |
        jq -r --arg own "$own" '.spec.marathon | if .implementation == "MesosCloud" then $own else "image: \(.image)" end' ||
        echo "${MESOSCLOUD_MARATHON:+image: }${MESOSCLOUD_MARATHON:-$own}"
}

# tell_images IMAGE… says for each image what it really is.
tell_images() {
    local image what
    for image in "$@"; do
        what=$(docker image inspect -f '{{index .Config.Labels "io.mesoscloud.testbed"}}' "$image")
        say "  ${image#testbed/}: ${what:-as published}"
    done
}
