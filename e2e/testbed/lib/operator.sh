# shellcheck shell=bash
# The operator, with Marathon in its image: built, loaded and installed if that changes anything. With them comes `kubectl mesos`.

# operator_up PROFILE
operator_up() {
    local tag
    operator_programs "$1"
    offer_plugin "$(built "$1" examples/kubectl-mesos)"
    tag=$(key "$(cat "${OPERATOR_PROGRAMS[@]}" | sha256sum)" "$(key_of_folder "$TESTBED/images/operator")")
    # The tag depends on the content: only a changed program causes a rollout.
    image "mesoscloud-operator:$tag" "$tag" fill_operator "${OPERATOR_PROGRAMS[@]}"
    load "mesoscloud-operator:$tag"
    kubectl kustomize "$REPOSITORY/manifests/operator" |
        sed "s/ image: mesoscloud-operator:.*/ image: mesoscloud-operator:$tag/" >"$CACHE/operator.yaml"
    step "install operator $tag" install_operator "mesoscloud-operator:$tag"
}

# offer_plugin PROGRAM makes `kubectl mesos` a command of this machine. It is a copy: cargo also builds the program for tests, linked to the
# libraries of the toolbox.
offer_plugin() {
    artifact kubectl-mesos "$(key "$(sha256sum <"$1")")" copy_plugin "$1"
    offer "$(made kubectl-mesos)/kubectl-mesos"
}

copy_plugin() {
    strip -o "$1/kubectl-mesos" "$2"
}

# fill_operator FOLDER PROGRAM…
fill_operator() {
    local program
    cp -r "$TESTBED/images/operator/." "$1"
    for program in "${@:2}"; do
        strip -o "$1/${program##*/}" "$program"
    done
}

# install_operator IMAGE
install_operator() {
    local kubectl=(kubectl --context "$CONTEXT")
    "${kubectl[@]}" apply --server-side --force-conflicts -f "$CACHE/operator.yaml"
    "${kubectl[@]}" wait --for=condition=Established --timeout=60s crd/mesosclouds.mesoscloud.io
    "${kubectl[@]}" -n mesoscloud-system rollout status --timeout=120s deployment/mesoscloud-operator || {
        "${kubectl[@]}" -n mesoscloud-system describe pods
        "${kubectl[@]}" -n mesoscloud-system logs deployment/mesoscloud-operator --tail 20
        return 1
    }
    # After building an operator one wants the pods that it makes.
    if "${kubectl[@]}" -n mesoscloud get mesoscloud cloud >/dev/null 2>&1; then
        "${kubectl[@]}" -n mesoscloud annotate --overwrite mesoscloud cloud \
            "mesoscloud.io/update=$1" "mesoscloud.io/update-slaves=$1"
    fi
}
