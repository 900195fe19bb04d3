//! What an original says of itself in `/v2/info`: its version, its framework and its settings.

use serde::Deserialize;
use serde::de::IgnoredAny;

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
    /// The other settings that its successor needs, too.
    pub settings: ShownSettings,
}

/// Settings of an original that apps or clients depend on. Each is `None` if the original does not show it.
#[derive(Debug, Clone, Default, Deserialize)]
pub struct ShownSettings {
    /// The origins whose web pages can use the API.
    pub access_control_allow_origin: Option<Vec<String>>,
    /// How long tasks keep running without a Marathon, in seconds.
    pub failover_timeout: Option<f64>,
    /// The items of `--enable_features`.
    pub features: Option<Vec<String>>,
    /// The name of the framework.
    pub framework_name: Option<String>,
    /// The lowest service port that is assigned.
    pub local_port_min: Option<u32>,
    /// The end of the range of service ports.
    pub local_port_max: Option<u32>,
    /// The CNI network for `container/bridge`.
    pub mesos_bridge_name: Option<String>,
    /// The user that tasks run as.
    pub mesos_user: Option<String>,
    /// `Top` or `Off`.
    pub new_group_enforce_role: Option<String>,
    /// How long a task may take to start, in milliseconds.
    pub task_launch_timeout: Option<u64>,
}

#[derive(Deserialize)]
pub(super) struct Response {
    version: String,
    #[serde(default)]
    buildref: String,
    #[serde(rename = "frameworkId")]
    framework_id: Option<String>,
    marathon_config: Config,
    /// Only before 1.5.
    event_subscriber: Option<IgnoredAny>,
}

#[derive(Deserialize)]
struct Config {
    #[serde(flatten)]
    shown: ShownSettings,
    maintenance_mode: Option<bool>,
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
            .shown
            .failover_timeout
            .filter(|seconds| *seconds < MIN_FAILOVER_SECONDS)
        {
            found.push(Obstacle::lasting(format!(
                "Mesos would kill all tasks {seconds} seconds after the original has stopped; restart it with a --failover_timeout of at \
                 least {MIN_FAILOVER_SECONDS}"
            )));
        }
        let is_set = |value: Option<String>| value.is_some_and(|value| !value.is_empty());
        for (flag, is_given, effect) in [
            (
                "executor",
                is_set(config.executor.filter(|executor| executor != "//cmd")),
                "tasks would run with Mesos' own executors",
            ),
            (
                "env_vars_prefix",
                is_set(config.env_vars_prefix),
                "tasks would get their variables without the prefix",
            ),
            (
                "default_network_name",
                is_set(config.default_network_name),
                "a container network without a name would be rejected",
            ),
            (
                "event_subscriber",
                info.event_subscriber.is_some(),
                "no events would be sent to callback URLs",
            ),
            (
                "disable_maintenance_mode",
                config.maintenance_mode == Some(false),
                "no task would be launched on an agent during its maintenance window",
            ),
        ] {
            if is_given {
                found.push(Obstacle::lasting(format!(
                    "the original runs with --{flag}, which MesosCloud's Marathon does not support, so {effect}; make the apps and \
                     clients independent of it, and restart the original without it"
                )));
            }
        }
        read.settings = config.shown;
        read
    }
}
