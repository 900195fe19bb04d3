//! What an original says of itself in `/v2/info`: its version, its framework and its settings.

use serde::Deserialize;

use super::obstacle::Obstacle;
use crate::error::excerpt;

/// The oldest and the newest version that can be taken over, as major and minor number.
const VERSIONS: std::ops::RangeInclusive<(u32, u32)> = (1, 1)..=(1, 11);
/// Mesos ends all tasks if no Marathon is registered for the failover timeout, so a shorter one leaves no time for a second attempt.
const MIN_FAILOVER_SECONDS: f64 = 600.0;

/// The version, the framework and the settings of an original.
#[derive(Debug, Clone, Default)]
pub struct Info {
    /// The major and the minor number of its version.
    pub version: (u32, u32),
    /// The id of its framework.
    pub framework: String,
    /// Its `--mesos_role`, unless that is `*`.
    pub role: Option<String>,
}

#[derive(Deserialize)]
pub(super) struct Response {
    version: String,
    #[serde(default)]
    buildref: String,
    #[serde(rename = "frameworkId")]
    framework_id: Option<String>,
    marathon_config: Config,
}

#[derive(Deserialize)]
struct Config {
    failover_timeout: Option<f64>,
    executor: Option<String>,
    env_vars_prefix: Option<String>,
    default_network_name: Option<String>,
    mesos_role: Option<String>,
}

impl Info {
    /// Reads the response, and adds the obstacles in it to those that were `found`.
    pub(super) fn read(info: Response, found: &mut Vec<Obstacle>) -> Self {
        let mut read = Self::default();
        let config = info.marathon_config;
        let mut numbers = info.version.split(['.', '-']).map(|number| number.parse().ok());
        let mut number = || numbers.next().flatten().unwrap_or_default();
        read.version = (number(), number());
        read.role = config.mesos_role.filter(|role| role != "*");
        if info.buildref.starts_with("MesosCloud") {
            found.push(Obstacle::lasting(
                "the leading Marathon is already MesosCloud's, so there is nothing to take over",
            ));
        }
        if !VERSIONS.contains(&read.version) {
            found.push(Obstacle::lasting(format!(
                "the original Marathon has version {}, but only 1.1 to 1.11 can be taken over; change to one of those versions first",
                excerpt(&info.version)
            )));
        }
        match info.framework_id {
            Some(framework) => read.framework = framework,
            None => found.push(Obstacle::transient(
                "the original has not registered with Mesos yet; wait until it has",
            )),
        }
        if let Some(seconds) = config
            .failover_timeout
            .filter(|seconds| *seconds < MIN_FAILOVER_SECONDS)
        {
            found.push(Obstacle::lasting(format!(
                "Mesos would kill all tasks {seconds} seconds after the original has stopped; restart it with a --failover_timeout of at \
                 least {MIN_FAILOVER_SECONDS}"
            )));
        }
        for (flag, value) in [
            ("executor", config.executor.filter(|executor| executor != "//cmd")),
            ("env_vars_prefix", config.env_vars_prefix),
            ("default_network_name", config.default_network_name),
        ] {
            if value.is_some_and(|value| !value.is_empty()) {
                found.push(Obstacle::lasting(format!(
                    "the original runs with --{flag}, which MesosCloud's Marathon does not support; make the apps independent of it, \
                     and restart the original without it"
                )));
            }
        }
        read
    }
}
