# shellcheck shell=bash disable=SC2164 # the scripts have `set -e`
# Ready-made programs from conda-forge, on machines that have micromamba. The testbed never installs micromamba itself.

has_micromamba() {
    command -v micromamba >/dev/null
}

# conda_artifact NAME PACKAGE=VERSION… makes the artifact NAME, which has the programs of these packages.
conda_artifact() {
    artifact "$1" "$(key "${@:2}" "$(declare -f install_conda_packages)")" install_conda_packages "${@:2}"
}

# Downloads are kept in the testbed's cache, so that `clean` deletes them too.
install_conda_packages() {
    local directory=$1
    shift
    CONDA_PKGS_DIRS=$CACHE/conda locked micromamba \
        micromamba create --yes --prefix "$directory/environment" --override-channels --channel conda-forge "$@"
    cd "$directory"
    ln -s environment/bin/* .
}
