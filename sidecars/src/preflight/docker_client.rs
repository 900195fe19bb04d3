//! Chooses the Docker client and the version of Docker's API that Mesos uses.

use std::path::PathBuf;

use mesoscloud_common::cloud::preflight_failure::PreflightFailure;
use mesoscloud_common::cloud::reason::DOCKER_CLIENT_NEEDED;
use mesoscloud_common::cloud::version::Version;

/// The newest API that is known to work with Mesos. Newer versions remove more and more old fields.
const NEWEST_FOR_MESOS: Version = Version(1, 44);

/// A Docker client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Client {
    pub path: PathBuf,
    /// The client's version, such as `26.1.5+dfsg1`.
    pub version: String,
    /// The newest API that it supports.
    pub api: Version,
}

/// Chooses the newest client that shares an API version with Mesos and with an engine that supports `oldest`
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
    let clients = [additional, own].into_iter().flatten();
    let usable = clients.filter(|client| common(client) >= oldest);
    // An older client lacks options that apps may have in their `parameters`.
    usable
        .max_by_key(|client| client.api)
        .map(|client| (client.clone(), common(&client)))
        .ok_or(failure)
}

#[cfg(test)]
mod tests {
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
    fn the_newer_client_is_preferred() {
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
            (
                ("1.24", "1.45"),
                own("1.29"),
                additional.clone(),
                Ok(("additional", "1.44")),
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
}
