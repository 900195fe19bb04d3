//! Lets the Docker containers of tasks see their persistent volumes.
//!
//! Mesos mounts a volume into the task's sandbox, and gives Docker the sandbox's path (`docker.cpp`). That mount only exists in the slave's
//! container, so Docker would find an empty directory there, and the task's data would be lost with its sandbox. The volume's own path in
//! the work directory is the same for both.

use std::path::Path;

/// The lines of the wrapper script that put the paths of persistent volumes into `docker -H SOCKET run`. A volume's directory is named
/// `app#path#uuid`.
pub fn script(work_dir: &Path) -> String {
    let work_dir = work_dir.display();
    format!(
        r#"if [ "$1 $3" = "-H run" ]; then
    socket=$2
    shift 3
    for volume in "{work_dir}"/volumes/roles/*/*#*#*; do
        name=${{volume#*#}}
        name=${{name%#*}}
        mounted=
        for argument; do
            mount=${{argument#--volume=}}
            case $mount in "{work_dir}"/*:*)
                if [ "${{mount%%:*}}/$name" -ef "$volume" ]; then
                    mounted=${{mount%%:*}}/$name
                    sandbox=${{mount#*:}}
                fi ;;
            esac
        done
        [ -n "$mounted" ] || continue
        for argument; do
            shift
            case ${{argument#--volume=}} in "$mounted"[:/]*)
                argument=${{argument%%"$mounted"*}}$volume${{argument#*"$mounted"}} ;;
            esac
            set -- "$@" "$argument"
        done
        set -- "--volume=$volume:${{sandbox%%:*}}/$name" "$@"
    done
    set -- -H "$socket" run "$@"
fi
"#
    )
}

#[cfg(test)]
mod tests {
    use std::fs::create_dir_all;
    use std::os::unix::fs::symlink;
    use std::process::Command;

    use super::*;

    #[test]
    fn docker_gets_the_volumes_that_are_in_the_sandbox_by_their_own_paths() {
        let directory = tempfile::tempdir().unwrap();
        let work = directory.path();
        for path in [
            "volumes/roles/r/db#my data#1",
            "volumes/roles/r/db#my data#2",
            "run",
            "other",
        ] {
            create_dir_all(work.join(path)).unwrap();
        }
        // For the script, a link is as good as a mount.
        symlink(
            work.join("volumes/roles/r/db#my data#2"),
            work.join("run/my data"),
        )
        .unwrap();
        for (arguments, expected) in [
            (
                "run|-v|W/run/my data:/db:rw|-v|W/run:/box|image|a  b",
                "run|--volume=V:/box/my data|-v|V:/db:rw|-v|W/run:/box|image|a  b",
            ),
            (
                "run|--volume=W/run:/box:rw|--volume=W/run/my data/log:/log|--volume=W/run/my data2:/2",
                "run|--volume=V:/box/my data|--volume=W/run:/box:rw|--volume=V/log:/log|--volume=W/run/my data2:/2",
            ),
            ("run|-v|W/other:/box|image", "run|-v|W/other:/box|image"),
            ("stop|W/run:/box", "stop|W/run:/box"),
        ] {
            let [arguments, expected] = [arguments, expected].map(|text| {
                let text = text.replace('V', "W/volumes/roles/r/db#my data#2");
                format!("-H|x|{}", text.replace('W', work.to_str().unwrap()))
            });
            let script = script(work) + r#"IFS='|'; printf %s "$*""#;
            let output = Command::new("sh")
                .args(["-c", &script, "docker"])
                .args(arguments.split('|'))
                .output();
            assert_eq!(String::from_utf8(output.unwrap().stdout).unwrap(), expected);
        }
    }
}
