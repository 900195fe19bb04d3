//! What becomes of the original's flags, from 0.8 to 1.11, that this Marathon does not read.

use std::time::Duration;

/// Flags of the original that would do harm if they were ignored, and what to do instead.
const REJECTED: &[(&str, &str)] = &[
    (
        "default_network_name",
        "a container network without a name is rejected; name the network in the apps' definitions",
    ),
    (
        "disable_http",
        "standbys reach the leader by HTTP; limit who can reach that port",
    ),
    ("env_vars_prefix", "tasks get their variables without a prefix"),
    ("plugin_conf", "there are no plug-ins"),
    ("plugin_dir", "there are no plug-ins"),
    (
        "ssl_keystore_password",
        "use --ssl_certificate_path and --ssl_key_path, which are PEM files",
    ),
    (
        "ssl_keystore_path",
        "use --ssl_certificate_path and --ssl_key_path, which are PEM files",
    ),
];

/// Flags with which the original does something else for its apps, clients or monitoring, and what this Marathon does. It starts with
/// them, but warns, and they block a takeover.
const IGNORED: &[(&str, &str)] = &[
    (
        "artifact_store",
        "there is no /v2/artifacts, and the storeUrls of apps are not fetched",
    ),
    ("assets_path", "/ui/ serves only this Marathon's own web page"),
    (
        "deprecated_features",
        "the API behaves like that of 1.11 without them; for example, tasks are not listed as plain text, and invalid \
         acceptedResourceRoles are rejected",
    ),
    (
        "disable_checkpoint",
        "Mesos is asked to checkpoint tasks, so that they survive a restart of their agent",
    ),
    (
        "disable_maintenance_mode",
        "no task is launched on an agent during its maintenance window",
    ),
    (
        "event_subscriber http_endpoints",
        "no events are sent to callback URLs; subscribers have to read /v2/events",
    ),
    ("executor", "all tasks run with Mesos' own executors"),
    ("gpu_scheduling_behavior", NO_GPUS),
    (
        "http_realm",
        "clients are asked for the password of the realm Marathon",
    ),
    (
        "launch_token_refresh_interval launch_tokens max_tasks_per_offer_cycle",
        "tasks are launched as fast as offers arrive",
    ),
    (
        "logstash sentry use_syslog",
        "the log is written only to standard error",
    ),
    ("max_apps", "the number of apps is not limited"),
    (
        "max_concurrent_marathon_health_checks",
        "256 checks run at a time, and further checks wait",
    ),
    (
        "max_instances_per_offer max_tasks_per_offer",
        "up to 100 tasks are launched with one offer, so only constraints are certain to spread an app over agents",
    ),
    (
        "max_running_deployments",
        "the number of concurrent deployments is not limited",
    ),
    (
        "metrics_datadog metrics_statsd reporter_datadog reporter_graphite",
        "no metrics are sent; they have to be scraped from /metrics",
    ),
    (
        "metrics_name_prefix metrics_prometheus",
        "the metrics for Prometheus have other names than the original's, so dashboards and alerts have to be adapted",
    ),
    (
        "task_launch_confirm_timeout",
        "a task that has not started is killed after --task_launch_timeout, whether or not Mesos has confirmed its launch",
    ),
    (
        "task_lost_expunge_gc task_lost_expunge_initial_delay task_lost_expunge_interval",
        "an unreachable task is replaced as soon as its app's unreachableStrategy allows",
    ),
    (
        "zk_hosts zk_state",
        "only --zk determines where the state is stored",
    ),
    (
        "zk_max_node_size",
        "the definition of an app can have at most 512 KiB",
    ),
    (
        "zk_max_versions",
        "25 versions of each app and group are kept for rollbacks",
    ),
];

const NO_GPUS: &str =
    "apps cannot use GPUs, and by default Mesos offers this Marathon no agent that has GPUs";

/// Flags that ask for what this Marathon does anyway, that tune the original's internals or its log, or that only configure one of the
/// [`IGNORED`] flags. So do all other flags whose names begin with `metrics`.
const HARMLESS: &str = "
    backup_location checkpoint decline_offer_duration deployment_manager_request_timeout disable_ha disable_http_compression
    disable_internal_version_caching disable_mesos_authentication disable_mesos_offer_constraints disable_metrics
    disable_metrics_datadog disable_metrics_histogram_reservoir_reset_periodically disable_metrics_prometheus
    disable_metrics_statsd disable_revive_offers_for_new_apps disable_store_cache disable_suppress_offers disable_tracing
    disable_zk_compression event_stream_max_outstanding_messages graceful_shutdown_timeout group_manager_request_timeout
    group_versions_cache_size ha http_compression http_event_callback_slow_consumer_timeout http_event_request_timeout
    http_max_concurrent_requests internal_store_backend internal_version_caching kill_chunk_size kill_retry_timeout
    killbatchduration killsperbatch launch_queue_request_timeout leader_election_backend leader_proxy_max_open_connections
    leader_proxy_ssl_ignore_hostname logging_level maintenance_mode marathon_store_timeout max_queued_root_group_updates
    mesos_authentication mesos_heartbeat_failure_threshold mesos_heartbeat_interval mesos_offer_constraints
    min_mesos_offer_constraints_update_interval no_logger offer_matching_timeout on_elected_prepare_timeout
    reconciliation_initial_delay reconciliation_interval revive_offers_for_new_apps revive_offers_repetitions
    save_tasks_to_launch_timeout scale_apps_initial_delay scale_apps_interval sentry_tags storage_compaction_interval
    storage_compaction_scan_batch_size store_cache suppress_offers task_reservation_timeout task_update_request_timeout tracing
    zk_compression zk_compression_threshold zk_connection_timeout zk_max_concurrency zk_timeout";

/// Flags that this Marathon reads, but with which earlier releases started whatever their values were.
const ONCE_IGNORED: &str = "
    access_control_allow_origin default_accepted_resource_roles draining_seconds local_port_max local_port_min mesos_bridge_name
    mesos_leader_ui_url new_group_enforce_role";

/// How this Marathon treats a flag of the original that it does not read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    Harmless,
    /// This happens instead of what the flag asks for.
    Ignored(&'static str),
    /// Marathon does not start, and gives this advice.
    Rejected(&'static str),
}

fn lists(names: &str, name: &str) -> bool {
    names.split_whitespace().any(|listed| listed == name)
}

/// `None` if the original has no such flag.
pub fn verdict(name: &str) -> Option<Verdict> {
    let find = |table: &[(&str, &'static str)]| {
        let row = table.iter().find(|(names, _)| lists(names, name));
        row.map(|(_, text)| *text)
    };
    let is_harmless = name.starts_with("metrics") || lists(HARMLESS, name);
    let (rejected, ignored) = (find(REJECTED), find(IGNORED));
    (rejected.map(Verdict::Rejected))
        .or(ignored.map(Verdict::Ignored))
        .or(is_harmless.then_some(Verdict::Harmless))
}

/// Whether an invalid value of this flag is only ignored, so that a Marathon that ran with it still starts.
pub fn tolerates_any_value(name: &str) -> bool {
    lists(ONCE_IGNORED, name)
}

/// What happens instead of what a flag asks for. `None` if it is harmless, at least with this value.
pub fn lost_effect(name: &str, value: &str, launch_timeout: Duration) -> Option<&'static str> {
    let number = value.parse::<u128>().ok();
    let is_satisfied = match name {
        "deprecated_features" => value.is_empty(),
        "executor" => value == "//cmd",
        "gpu_scheduling_behavior" => value == "restricted",
        "http_realm" => value == "Marathon",
        "max_concurrent_marathon_health_checks" => number == Some(256),
        "max_instances_per_offer" | "max_tasks_per_offer" => number == Some(100),
        "task_launch_confirm_timeout" => number == Some(launch_timeout.as_millis()),
        "zk_max_versions" => number.is_some_and(|versions| versions <= 25),
        _ => false,
    };
    match verdict(name)? {
        Verdict::Ignored(effect) if !is_satisfied => Some(effect),
        _ => None,
    }
}

/// What happens instead of what an item of `--enable_features` asks for.
pub fn lost_feature(name: &str) -> Option<&'static str> {
    match name {
        "external_volumes" => Some("apps with external volumes are rejected"),
        "gpu_resources" => Some(NO_GPUS),
        _ => None,
    }
}
