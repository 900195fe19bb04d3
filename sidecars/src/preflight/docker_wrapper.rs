//! The wrapper script that Mesos uses as `docker`.
//!
//! Mesos cannot use current versions of Docker directly: it starts executors without PATH and DOCKER_API_VERSION, cannot parse versions
//! such as `26.1.5+dfsg1`, and requires a `ContainerConfig` for each image, which engines that keep their images in containerd do not
//! return.

use std::path::{Path, PathBuf};

use mesoscloud_common::cloud::preflight_failure::PreflightFailure;
use mesoscloud_common::cloud::reason::DOCKER_CLIENT_NEEDED;
use mesoscloud_common::cloud::version::Version;

use super::docker_volumes;

/// The newest API that is known to work with Mesos. Newer versions remove more and more old fields.
const NEWEST_FOR_MESOS: Version = Version(1, 44);

/// The answer to Mesos about an existing image. Mesos reads only these fields, and ignores their values.
const IMAGE: &str = r#"[{"ContainerConfig": {"Entrypoint": null, "Env": null} }]"#;

/// A Docker client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Client {
    pub path: PathBuf,
    /// The client's version, such as `26.1.5+dfsg1`.
    pub version: String,
    /// The newest API that it supports.
    pub api: Version,
}

/// Chooses the first client that shares an API version with Mesos and with an engine that supports `oldest`
/// to `newest`. Returns it with the newest such version. `own` is the client in the slave's image,
/// `additional` is the one from `spec.slaves.dockerClient.image`, which is only installed if it is needed.
pub fn choose(
    (oldest, newest): (Version, Version),
    own: Option<Client>,
    additional: Option<Client>,
) -> Result<(Client, Version), PreflightFailure> {
    let common = |client: &Client| newest.min(client.api).min(NEWEST_FOR_MESOS);
    let speaks = |client: &Option<Client>| match client {
        Some(client) => format!("speaks up to {}", client.api),
        None => "is missing".to_owned(),
    };
    let parties = format!(
        "the engine speaks API {oldest} to {newest}, Mesos up to {NEWEST_FOR_MESOS}, \
         the Docker client of the slave's image {}",
        speaks(&own)
    );
    let failure = if additional.is_some() || oldest > NEWEST_FOR_MESOS {
        PreflightFailure::new(
            "DockerApiMismatch",
            format!(
                "{parties}, that of spec.slaves.dockerClient.image {}",
                speaks(&additional)
            ),
            "use a client that the engine accepts, or an engine that still speaks 1.44",
        )
    } else {
        PreflightFailure::new(
            DOCKER_CLIENT_NEEDED,
            parties,
            "wait until that of spec.slaves.dockerClient.image is installed",
        )
    };
    let mut clients = [own, additional].into_iter().flatten();
    let usable = clients.find(|client| common(client) >= oldest);
    usable
        .map(|client| (client.clone(), common(&client)))
        .ok_or(failure)
}

/// The wrapper script for a client, which only needs a shell. An app can have its own credentials in its HOME, as usual with Mesos. For
/// other apps, the command `renew_credentials` writes credentials into the folder. `dns` are options for each container without DNS
/// settings of its own. `work_dir` is the slave's.
pub fn wrapper(
    client: &Client,
    api: Version,
    renew_credentials: Option<(&str, &Path)>,
    dns: &[String],
    work_dir: &Path,
) -> String {
    // Mesos expects three numbers and a comma, without the suffixes of distributions.
    let plain = |c: char| c.is_ascii_digit() || c == '.';
    let end = client.version.find(|c| !plain(c)).unwrap_or(client.version.len());
    format!(
        r#"#!/bin/sh
# Written by mesoscloud-operator preflight: what Mesos needs to use this Docker.
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
DOCKER_API_VERSION={api}
export PATH DOCKER_API_VERSION
{credentials}{dns}{volumes}case "$# $*" in
"1 --version" | "3 -H "*" --version")
    echo "Docker version {version}, build unknown"
    ;;
"4 -H "*" inspect "*:*)
    # Mesos names an image with its tag; no container has a colon in its name.
    exec "{path}" -H "$2" inspect --type=image --format '{IMAGE}' "$4"
    ;;
*)
    exec "{path}" "$@"
    ;;
esac
"#,
        version = &client.version[..end],
        path = client.path.display(),
        dns = add_to_run(dns),
        volumes = docker_volumes::script(work_dir),
        credentials = renew_credentials.map_or_else(String::new, |(renew, folder)| {
            let folder = folder.display();
            format!(
                r#"if [ ! -e "$HOME/.docker/config.json" ]; then
    export DOCKER_CONFIG="{folder}"
    case " $* " in *" pull "*) {renew} "$DOCKER_CONFIG" ;; esac
fi
"#
            )
        })
    )
}

/// The lines of the script that add these DNS options to `docker -H SOCKET run`. Docker refuses them for a container that joins the network
/// of another.
fn add_to_run(options: &[String]) -> String {
    if options.is_empty() {
        return String::new();
    }
    let options = options.join(" ");
    format!(
        r#"has_own_dns() {{
    for argument; do
        case $argument in --dns | --dns=* | container:* | --net=container:* | --network=container:*) return 0 ;; esac
    done
    return 1
}}
if [ "$1 $3" = "-H run" ] && ! has_own_dns "$@"; then
    socket=$2
    shift 3
    set -- -H "$socket" run {options} "$@"
fi
"#
    )
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;
    use std::process::Command;

    use super::*;

    fn api(text: &str) -> Version {
        Version::parse(text).unwrap()
    }

    fn client(name: &str, version: &str, newest: &str) -> Client {
        Client {
            path: name.into(),
            version: version.to_owned(),
            api: api(newest),
        }
    }

    #[test]
    fn the_image_s_own_client_is_preferred() {
        let own = |newest| Some(client("own", "1.11.2", newest));
        let additional = Some(client("additional", "28.5.2", "1.51"));
        for (engine, own, additional, expected) in [
            (("1.24", "1.45"), own("1.51"), None, Ok(("own", "1.44"))),
            (
                ("1.12", "1.24"),
                own("1.51"),
                additional.clone(),
                Ok(("own", "1.24")),
            ),
            (("1.24", "1.41"), own("1.40"), None, Ok(("own", "1.40"))),
            (("1.24", "1.45"), own("1.23"), None, Err(DOCKER_CLIENT_NEEDED)),
            (("1.44", "1.52"), None, None, Err(DOCKER_CLIENT_NEEDED)),
            (
                ("1.44", "1.52"),
                own("1.23"),
                additional.clone(),
                Ok(("additional", "1.44")),
            ),
            (("1.44", "1.52"), None, own("1.40"), Err("DockerApiMismatch")),
            // No client would help.
            (("1.46", "1.52"), None, None, Err("DockerApiMismatch")),
        ] {
            let chosen = choose((api(engine.0), api(engine.1)), own, additional);
            let chosen = chosen.map(|(client, api)| (client.path.display().to_string(), api.to_string()));
            let expected = expected
                .map(|(name, api)| (name.to_owned(), api.to_owned()))
                .map_err(str::to_owned);
            assert_eq!(chosen.map_err(|failure| failure.reason), expected, "{engine:?}");
        }
    }

    #[test]
    fn the_wrapper_prints_a_version_that_mesos_can_parse_and_passes_everything_else_on() {
        let dir = tempfile::tempdir().unwrap();
        let executable = |name: &str, text: &str| {
            let path = dir.path().join(name);
            std::fs::write(&path, text).unwrap();
            std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755)).unwrap();
            path.to_str().unwrap().to_owned()
        };
        let docker = executable(
            "docker",
            "#!/bin/sh\necho \"$DOCKER_API_VERSION $DOCKER_CONFIG $# $*\"\n",
        );
        let client = client(&docker, "26.1.5+dfsg1", "1.45");
        let renew = Some(("echo renew", Path::new("/c")));
        let wrapper = executable(
            "wrapper",
            &wrapper(&client, api("1.44"), renew, &["--dns=1".to_owned()], dir.path()),
        );
        let run = |args: &[&str]| {
            let output = Command::new(&wrapper).args(args).env_clear().output().unwrap();
            String::from_utf8(output.stdout).unwrap()
        };
        let version = "Docker version 26.1.5, build unknown\n";
        assert_eq!(run(&["--version"]), version);
        assert_eq!(run(&["-H", "unix:///x", "--version"]), version);
        let task = ["-H", "x", "run", "a b", "--version"];
        assert_eq!(run(&task), "1.44 /c 6 -H x run --dns=1 a b --version\n");
        for own in ["--dns=2", "--network=container:a"] {
            assert_eq!(
                run(&["-H", "x", "run", own]),
                format!("1.44 /c 4 -H x run {own}\n")
            );
        }
        let container = ["-H", "x", "inspect", "mesos-1"];
        assert_eq!(run(&container), "1.44 /c 4 -H x inspect mesos-1\n");
        let image = ["-H", "x", "inspect", "registry:5000/app:1"];
        assert_eq!(
            run(&image),
            format!("1.44 /c 7 -H x inspect --type=image --format {IMAGE} registry:5000/app:1\n")
        );
        let pull = ["-H", "x", "pull", "app:1"];
        assert_eq!(run(&pull), "renew /c\n1.44 /c 4 -H x pull app:1\n");
    }
}
