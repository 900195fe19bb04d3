//! The settings. They have the original's names, as flags (`--http_port 8080`) and as variables (`MARATHON_HTTP_PORT=8080`), so that
//! a Marathon's configuration keeps working.

mod original;
mod placement;
mod sources;

use std::collections::BTreeMap;
use std::net::Ipv6Addr;
use std::ops::RangeInclusive;
use std::os::unix::fs::MetadataExt as _;
use std::path::PathBuf;
use std::time::Duration;

use clap::builder::TypedValueParser;
use clap::{ArgAction, CommandFactory as _, Parser};
use mesoscloud_marathon_api::app::ANY_ROLE;
use mesoscloud_marathon_api::validate::Policy;

use self::original::Verdict;
use self::placement::Placement;
use self::sources::{PREFIX, from_command_line, from_environment, split_list};

const TASK_KILLING: &str = "task_killing";
const SECRETS: &str = "secrets";
/// Mesos counts nanoseconds in 63 bits, and refuses a framework with a longer timeout.
const MAX_FAILOVER_SECONDS: f64 = 9_223_372_036.0;
/// ZooKeeper counts milliseconds in 31 bits.
const MAX_SESSION_MILLIS: u64 = (1 << 31) - 1;

/// Runs apps on Apache Mesos, with the REST API of Marathon 1.11. Each flag can also be set as an environment variable, such as
/// MARATHON_HTTP_PORT for --http_port.
#[derive(Debug, Parser)]
#[command(
    name = "mesoscloud-marathon",
    version,
    after_help = "To take over from the original Marathon, see `mesoscloud-marathon takeover --help`.",
    args_override_self = true,
    rename_all = "snake_case"
)]
pub struct Settings {
    /// Where the Mesos masters elect their leader: zk://host:port,…/path
    #[arg(long)]
    pub master: String,
    /// Where the Marathons elect their leader and store their state: zk://host:port,…/path, or zk://user:password@host:port,…/path
    #[arg(long, default_value = "zk://localhost:2181/marathon")]
    pub zk: String,
    /// The name or address at which other Marathons and the masters reach this one [default: the machine's name]
    #[arg(long, default_value_t = own_hostname(), hide_default_value = true)]
    pub hostname: String,
    /// The address to listen on for HTTP
    #[arg(long, default_value = "0.0.0.0")]
    pub http_address: String,
    #[arg(long, default_value_t = 8080, value_parser = clap::value_parser!(u16).range(1..))]
    pub http_port: u16,
    /// An additional port that serves only /metrics, for a Prometheus that must not reach the API
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..))]
    pub metrics_port: Option<u16>,
    /// The address to listen on for HTTPS
    #[arg(long, default_value = "0.0.0.0")]
    pub https_address: String,
    #[arg(long, default_value_t = 8443)]
    pub https_port: u16,
    /// The certificate chain for HTTPS, as a PEM file. It is reloaded when it changes
    #[arg(long, requires = "ssl_key_path")]
    pub ssl_certificate_path: Option<PathBuf>,
    /// The certificate's private key, as a PEM file
    #[arg(long, requires = "ssl_certificate_path")]
    pub ssl_key_path: Option<PathBuf>,
    /// Credentials that clients must send, as user:password. Only /ping and /metrics respond without them
    #[arg(long, env = "MESOSPHERE_HTTP_CREDENTIALS", hide_env_values = true)]
    pub http_credentials: Option<String>,
    /// The DNS names by which clients may address Marathon, such as marathon.example.com,*.example.org. This protects a Marathon without
    /// a password from DNS rebinding. IP addresses, names without a dot, and those below .local, .localhost, .internal and .svc are
    /// always allowed [default: all names]
    #[arg(long, value_delimiter = ',')]
    pub http_allowed_hosts: Vec<String>,
    /// The origins whose web pages may use the API, such as https://dashboard.example.com,http://localhost:8888. With *, the pages of
    /// every site may
    #[arg(long, default_value = "", hide_default_value = true)]
    access_control_allow_origin: String,
    /// The name with which Marathon registers as a framework
    #[arg(long, default_value = "marathon")]
    pub framework_name: String,
    /// The ZooKeeper session timeout, after which an unresponsive leader is replaced, in milliseconds. The servers may impose a shorter one
    #[arg(long, default_value = "10000", value_parser = millis(0..=MAX_SESSION_MILLIS))]
    pub zk_session_timeout: Duration,
    /// How long a standby waits for a connection to the leader, in milliseconds
    #[arg(long = "leader_proxy_connection_timeout", default_value = "5000", value_parser = millis(1..=u64::MAX))]
    pub proxy_connect_timeout: Duration,
    /// How long a standby waits for the leader's response, in milliseconds
    #[arg(long = "leader_proxy_read_timeout", default_value = "10000", value_parser = millis(1..=u64::MAX))]
    pub proxy_read_timeout: Duration,
    /// The user that tasks run as [default: the user that runs Marathon, or root if that user has no name]
    #[arg(long, default_value_t = own_user(), hide_default_value = true)]
    pub mesos_user: String,
    /// The default role of apps. Persistent volumes need a role other than *, which requires Mesos 1.3 or newer
    #[arg(long, default_value = ANY_ROLE, value_parser = role)]
    pub mesos_role: String,
    #[command(flatten)]
    placement: Placement,
    /// The directory with a file for each secret that apps can use
    #[arg(long)]
    pub secrets_directory: Option<PathBuf>,
    /// Whether agents lose their disks when they are replaced. If so, new apps cannot have persistent volumes
    #[arg(long, num_args = 0..=1, default_value_t = false, default_missing_value = "true", action = ArgAction::Set)]
    ephemeral_agents: bool,
    /// Whether tasks with a pullConfig wait instead of being launched. The master's endpoints would show that secret
    #[arg(long, num_args = 0..=1, default_value_t = false, default_missing_value = "true", action = ArgAction::Set)]
    pub withhold_pull_configs: bool,
    /// The principal with which Marathon authenticates to the masters
    #[arg(long = "mesos_authentication_principal")]
    pub mesos_principal: Option<String>,
    /// The principal's secret
    #[arg(long = "mesos_authentication_secret")]
    mesos_secret: Option<String>,
    /// The file with the principal's secret
    #[arg(long = "mesos_authentication_secret_file", conflicts_with = "mesos_secret")]
    mesos_secret_file: Option<String>,
    /// The URL of Marathon's web UI, for links from Mesos' web UI [default: this Marathon's address]
    #[arg(long)]
    webui_url: Option<String>,
    /// The URL of Mesos' web UI, which clients find in /v2/info
    #[arg(long)]
    pub mesos_leader_ui_url: Option<String>,
    /// How long Mesos keeps the tasks running while no Marathon is connected, in seconds
    #[arg(long, default_value_t = 604_800.0, value_parser = failover_seconds)]
    pub failover_timeout: f64,
    /// How long a task may take to start running before it is killed, in milliseconds
    #[arg(long, default_value = "300000", value_parser = millis(1..=u64::MAX))]
    pub task_launch_timeout: Duration,
    /// The minimum time between two requests to Mesos to revive offers, in milliseconds
    #[arg(long = "min_revive_offers_interval", default_value = "1000", value_parser = millis(0..=u64::MAX))]
    pub revive_interval: Duration,
    /// Features to enable. With task_killing, each kill is published as the status TASK_KILLING. With secrets, apps can refer to secrets
    /// even without --secrets_directory, and wait for them. The original Marathon's other features have no effect
    #[arg(long, num_args = 0..=1, default_value = "", default_missing_value = "", hide_default_value = true)]
    enable_features: String,
    /// The flags of the original that were given but are not read, with their values.
    #[arg(skip)]
    unused: BTreeMap<String, String>,
    /// Why values were ignored.
    #[arg(skip)]
    invalid: Vec<String>,
}

/// Whether browsers can send this as the origin of a page.
fn can_match(origin: &str) -> bool {
    match origin.split_once("://") {
        Some(("http", host)) if host.ends_with(":80") => false,
        Some(("https", host)) if host.ends_with(":443") => false,
        Some((_, host)) => !host.is_empty() && !host.contains(['/', '*']),
        None => matches!(origin, "*" | "null"),
    }
}

fn millis(range: RangeInclusive<u64>) -> impl TypedValueParser<Value = Duration> {
    clap::value_parser!(u64).range(range).map(Duration::from_millis)
}

/// JSON has no infinity, so Mesos would get none and take 0, which ends all tasks when Marathon stops.
fn failover_seconds(text: &str) -> Result<f64, String> {
    let seconds = text.parse().ok();
    seconds
        .filter(|seconds| (0.0..=MAX_FAILOVER_SECONDS).contains(seconds))
        .ok_or_else(|| format!("it must be a number from 0 to {MAX_FAILOVER_SECONDS}"))
}

/// A master would refuse the framework with any other role (`roles.cpp`).
fn role(text: &str) -> Result<String, &'static str> {
    let is_name = |name: &str| {
        !matches!(name, "" | "." | ".." | ANY_ROLE)
            && !name.starts_with('-')
            && !name.contains(|it: char| it.is_whitespace() || it.is_control() || it == '\\')
    };
    let is_valid = text == ANY_ROLE || text.split('/').all(is_name);
    is_valid
        .then(|| text.to_owned())
        .ok_or("it is not a valid role name")
}

/// An address without the password that it may contain, for people to see.
pub fn without_login(url: &str) -> String {
    match url.rsplit_once('@') {
        Some((_, rest)) => format!("zk://{rest}"),
        None => url.to_owned(),
    }
}

impl Settings {
    /// Reads the settings. Those of the command line override the variables.
    pub fn read(
        variables: impl Iterator<Item = (String, String)>,
        arguments: impl Iterator<Item = String>,
    ) -> Result<Self, String> {
        let command = Self::command();
        let is_known = |name: &str| {
            let mut known = command.get_arguments().filter_map(clap::Arg::get_long);
            known.any(|known| known == name) || matches!(name, "help" | "version")
        };
        let mut accepted = vec![command.get_name().to_owned()];
        let (mut unused, mut invalid) = (BTreeMap::new(), Vec::new());
        let given = from_environment(variables)
            .into_iter()
            .chain(from_command_line(arguments)?);
        for (name, value) in given {
            if is_known(&name) {
                let flag = value.map_or_else(|| format!("--{name}"), |value| format!("--{name}={value}"));
                let alone = || Self::parse_flags([command.get_name(), "--master=", &flag].map(str::to_owned));
                match original::tolerates_any_value(&name).then(alone) {
                    Some(Err(error)) => invalid.push(format!("--{name} is ignored: {error}")),
                    _ => accepted.push(flag),
                }
                continue;
            }
            match original::verdict(&name) {
                Some(Verdict::Rejected(advice)) => {
                    return Err(format!("--{name} is not supported: {advice}"));
                }
                Some(_) => unused.insert(name, value.unwrap_or_default()),
                None => {
                    let variable = format!("{PREFIX}{}", name.to_uppercase());
                    return Err(format!(
                        "there is no setting --{name} ({variable}); --help lists all settings"
                    ));
                }
            };
        }
        let mut settings = Self::parse_flags(accepted)?;
        invalid.extend(settings.placement.drop_contradictions(&settings.mesos_role));
        (settings.unused, settings.invalid) = (unused, invalid);
        let login = settings.http_credentials.as_ref();
        if login.is_some_and(|login| !login.contains(':')) {
            return Err("--http_credentials must have the form user:password".to_owned());
        }
        if settings.ssl_certificate_path.is_some() && settings.https_port == 0 {
            return Err("--https_port must be from 1 to 65535".to_owned());
        }
        Ok(settings)
    }

    fn parse_flags(flags: impl IntoIterator<Item = String>) -> Result<Self, String> {
        Self::try_parse_from(flags).map_err(|error| {
            if !error.use_stderr() {
                // The help or the version.
                error.exit();
            }
            // Only what is wrong, without the advice after it.
            let text = error.to_string();
            let wrong = text.split("\n\n").next().unwrap_or_default();
            wrong.trim_start_matches("error: ").to_owned()
        })
    }

    /// For each setting that this Marathon does not obey, what happens instead. Harmless flags are not among them.
    pub fn ignored(&self) -> Vec<String> {
        let flags = self.unused.iter().filter_map(|(name, value)| {
            let effect = original::lost_effect(name, value, self.task_launch_timeout)?;
            Some(format!("--{name} is ignored: {effect}"))
        });
        let features = self.features().filter_map(|name| {
            let effect = original::lost_feature(name)?;
            Some(format!("{name} in --enable_features is ignored: {effect}"))
        });
        let invalid = self.invalid.iter().cloned();
        invalid.chain(flags).chain(features).collect()
    }

    /// Logs the settings that are not obeyed, or not needed.
    pub fn log_unused(&self) {
        for warning in self.ignored() {
            tracing::warn!("{warning}");
        }
        for (name, value) in &self.unused {
            if original::lost_effect(name, value, self.task_launch_timeout).is_none() {
                tracing::info!("--{name} is not needed in this Marathon");
            }
        }
        for name in self.features() {
            if ![TASK_KILLING, SECRETS].contains(&name) && original::lost_feature(name).is_none() {
                tracing::info!("the feature {name} has no effect in this Marathon");
            }
        }
        for origin in self.allowed_origins().filter(|origin| !can_match(origin)) {
            tracing::warn!(
                "{origin} in --access_control_allow_origin matches no web page: an origin has the form https://host or \
                 https://host:port, without a path and without the default port"
            );
        }
        if self.allowed_origins().any(|origin| origin == "*") {
            tracing::warn!("--access_control_allow_origin lets the web pages of every site use the API");
        }
    }

    /// The origins whose web pages may use the API. `*` means all.
    pub fn allowed_origins(&self) -> impl Iterator<Item = &str> {
        split_list(&self.access_control_allow_origin)
    }

    /// The secret that Marathon shows the master. Nothing is cut off from the file's content.
    pub fn mesos_secret(&self) -> Result<Option<String>, String> {
        let Some(path) = &self.mesos_secret_file else {
            return Ok(self.mesos_secret.clone());
        };
        let secret = std::fs::read_to_string(path);
        secret.map(Some).map_err(|error| {
            format!("cannot read the file of --mesos_authentication_secret_file, {path}: {error}")
        })
    }

    fn features(&self) -> impl Iterator<Item = &str> {
        split_list(&self.enable_features)
    }

    pub fn has_task_killing(&self) -> bool {
        self.features().any(|name| name == TASK_KILLING)
    }

    fn has_secrets(&self) -> bool {
        self.secrets_directory.is_some() || self.features().any(|name| name == SECRETS)
    }

    /// The features that are enabled, and have an effect.
    pub fn effective_features(&self) -> Vec<&'static str> {
        let features = [
            self.has_secrets().then_some(SECRETS),
            self.has_task_killing().then_some(TASK_KILLING),
        ];
        features.into_iter().flatten().collect()
    }

    /// What apps are allowed.
    pub fn policy(&self) -> Policy {
        Policy {
            default_role: self.mesos_role.clone(),
            has_secrets: self.has_secrets(),
            has_ephemeral_agents: self.ephemeral_agents,
            ..self.placement.policy()
        }
    }

    /// Where people find the web page.
    pub fn webui_url(&self) -> String {
        let own = || format!("http://{}", self.host_port());
        self.webui_url.clone().unwrap_or_else(own)
    }

    /// `hostname:port`, which is also the data of the election node.
    pub fn host_port(&self) -> String {
        match self.hostname.parse::<Ipv6Addr>() {
            Ok(address) => format!("[{address}]:{}", self.http_port),
            Err(_) => format!("{}:{}", self.hostname, self.http_port),
        }
    }
}

fn own_hostname() -> String {
    let name = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    match name.trim() {
        "" => "localhost".to_owned(),
        name => name.to_owned(),
    }
}

fn own_user() -> String {
    let own = std::fs::metadata("/proc/self").map(|own| own.uid().to_string());
    let users = std::fs::read_to_string("/etc/passwd").unwrap_or_default();
    let mut users = users.lines().map(|line| line.split(':').collect::<Vec<_>>());
    let named = users.find(|user| user.get(2).copied() == own.as_deref().ok());
    named.map_or("root", |user| user[0]).to_owned()
}

#[cfg(test)]
mod tests;
