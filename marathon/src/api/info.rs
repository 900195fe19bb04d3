//! `/v2/info`.

use serde_json::{Value, json};

use crate::leader::leadership::Leader;
use crate::settings::{Settings, without_login};

/// The version of the original whose API this is. Clients decide by it.
const VERSION: &str = "1.11.24";

pub async fn info_json(leader: &Leader) -> Value {
    let framework = leader.state.lock().await.framework.clone();
    describe(&leader.settings, framework.as_deref())
}

/// Flags that do not exist here are shown with their defaults. Those that the original does not show are left out.
pub fn describe(settings: &Settings, framework: Option<&str>) -> Value {
    let (policy, origins) = (settings.policy(), settings.allowed_origins().collect::<Vec<_>>());
    json!({
        "name": "marathon",
        "version": VERSION,
        // A field of our own would end clients that know all fields, such as PyPI's `marathon`.
        "buildref": concat!("MesosCloud ", env!("CARGO_PKG_VERSION")),
        "elected": true,
        "leader": settings.host_port(),
        "frameworkId": framework,
        "marathon_config": {
            "access_control_allow_origin": (!origins.is_empty()).then_some(origins),
            "checkpoint": true,
            "decline_offer_duration": 120_000,
            "default_network_name": null,
            "env_vars_prefix": null,
            "executor": "//cmd",
            "failover_timeout": settings.failover_timeout.round(),
            "features": settings.effective_features(),
            "framework_name": settings.framework_name,
            "ha": true,
            "hostname": settings.hostname,
            "launch_token": 100,
            "launch_token_refresh_interval": 30_000,
            "leader_proxy_connection_timeout_ms": settings.proxy_connect_timeout.as_millis(),
            "leader_proxy_read_timeout_ms": settings.proxy_read_timeout.as_millis(),
            "local_port_max": policy.service_ports.end,
            "local_port_min": policy.service_ports.start,
            "maintenance_mode": true,
            "master": without_login(&settings.master),
            "max_instances_per_offer": 5,
            "mesos_bridge_name": policy.bridge_name,
            "mesos_heartbeat_failure_threshold": 5,
            "mesos_heartbeat_interval": 15_000,
            "mesos_leader_ui_url": settings.mesos_leader_ui_url,
            "mesos_role": settings.mesos_role,
            "mesos_user": settings.mesos_user,
            "min_revive_offers_interval": settings.revive_interval.as_millis(),
            "new_group_enforce_role": if policy.new_groups_enforce_role { "Top" } else { "Off" },
            "offer_matching_timeout": 3000,
            "on_elected_prepare_timeout": 180_000,
            "reconciliation_initial_delay": 15_000,
            "reconciliation_interval": 600_000,
            "scale_apps_initial_delay": 15_000,
            "scale_apps_interval": 300_000,
            "store_cache": true,
            "task_launch_confirm_timeout": 300_000,
            "task_launch_timeout": settings.task_launch_timeout.as_millis(),
            "task_lost_expunge_initial_delay": 300_000,
            "task_lost_expunge_interval": 30_000,
            "task_reservation_timeout": 20_000,
            "webui_url": null,
        },
        "zookeeper_config": {
            "zk": without_login(&settings.zk),
            "zk_compression": true,
            "zk_compression_threshold": 65_536,
            "zk_connection_timeout": 10_000,
            "zk_max_node_size": 1_024_000,
            "zk_max_versions": 50,
            "zk_session_timeout": settings.zk_session_timeout.as_millis(),
            "zk_timeout": 10_000,
        },
        "http_config": {"http_port": settings.http_port, "https_port": settings.https_port},
    })
}
