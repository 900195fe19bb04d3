# shellcheck shell=bash
# Whatever takes long to build is built only once. An artifact is a folder named after a hash of its inputs;
# it appears under its final name only when it is complete, so an interrupted run leaves nothing half-made.

CACHE=${MESOSCLOUD_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/mesoscloud}
# `clean` deletes the whole folder, so it has a mark.
CACHE_MARK=$CACHE/.mesoscloud-testbed
# Whether the folder has anything but artifacts. Release 0.1.0 left no mark, but locks with these names.
has_other_things() {
    [[ ! -e $CACHE_MARK && ! -e $CACHE/locks/up && ! -e $CACHE/locks/etcd && ! -e $CACHE/locks/helm ]] &&
        [[ -n $(find "$CACHE" -mindepth 1 -maxdepth 1 -regextype posix-extended ! -regex '.*-[0-9a-f]{12}' -print -quit 2>/dev/null) ]]
}
if has_other_things; then
    echo "$CACHE contains files that are not the testbed's: set MESOSCLOUD_CACHE to a dedicated directory" >&2
    exit 1
fi
mkdir -p "$CACHE/locks"
touch "$CACHE_MARK"

# key TEXT… is a short hash of all inputs of an artifact.
key() {
    printf '%s\0' "$@" | sha256sum | cut -c 1-12
}

# key_of_folder PATH is the same for a folder's files, with their names and modes.
key_of_folder() {
    tar --sort=name --owner=0 --group=0 --numeric-owner --mtime=@0 -C "$1" -cf - . | sha256sum | cut -c 1-12
}

# made NAME is where the artifact of that name is; there is only ever one.
made() {
    echo "$CACHE/$1"-????????????
}

# offer PROGRAM adds it to our PATH, and to everyone's if nothing there has its name.
offer() {
    local name=${1##*/}
    mkdir -p "$CACHE/bin"
    ln -sfn "$1" "$CACHE/bin/$name"
    if [[ ! -e /usr/local/bin/$name && -w /usr/local/bin ]] && ! PATH=${PATH#"$CACHE/bin:"} command -v "$name" >/dev/null; then
        ln -sfn "$CACHE/bin/$name" "/usr/local/bin/$name"
    fi
}

# locked NAME COMMAND… lets only one run at a time build NAME; a second one waits and then finds it finished.
locked() {
    local name=$1
    shift
    local lock
    exec {lock}>"$CACHE/locks/${name//\//-}"
    flock "$lock"
    "$@"
    exec {lock}>&-
}

# artifact NAME KEY MAKE [ARGUMENT…] makes $CACHE/NAME-KEY by calling `MAKE FOLDER ARGUMENT…`, unless it is there.
artifact() {
    [[ -d $CACHE/$1-$2 ]] || locked "$1" make_artifact "$@"
}

make_artifact() {
    local name=$1 path=$CACHE/$1-$2 make=$3 part=$CACHE/$1.part
    [[ ! -d $path ]] || return 0
    rm -rf "$part"
    mkdir -p "$part"
    step "$name" "$make" "$part" "${@:4}"
    rm -rf "$CACHE/$name"-????????????
    mv -T "$part" "$path"
}
