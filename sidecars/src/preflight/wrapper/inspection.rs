//! The responses to `docker inspect`.

use serde_json::{Value, json};

use crate::preflight::engine::objects::Container;

/// The response about an image that exists. Mesos requires the first two fields, which engines that keep their images in containerd do not
/// return, and ClusterD the others. Both ignore the values.
pub const IMAGE: &str = r#"[{"ContainerConfig": {"Entrypoint": null, "Env": null}, "Config": {"Entrypoint": null, "Env": null}}]"#;

/// The response about a container. The executor copies it into the task's status, which the master publishes. So it has neither the
/// container's variables nor its command, nor the output of its Docker health check.
pub fn public(container: &Container) -> Value {
    json!([{
        "Id": container.id,
        "Name": container.name,
        "State": container.state,
        "HostConfig": container.host_config,
        "NetworkSettings": container.network_settings,
    }])
}
