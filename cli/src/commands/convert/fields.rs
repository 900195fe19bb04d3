//! The fields of an app that `convert` takes care of: it converts them, or explains them in a comment. Of any other, it only says that it
//! is left out.

use crate::marathon::schema::fields::Fields;

const PORT_MAPPING: &str = "containerPort hostPort servicePort protocol name labels";

// `maxLaunchDelaySeconds` is listed although nothing reads it: Kubernetes restarts a container after five minutes at the latest.
pub const HANDLED: Fields = Fields(&[
    ("", "id cmd args user env secrets labels instances cpus mem disk gpus resourceLimits acceptedResourceRoles constraints
         dependencies uris fetch networks ipAddress requirePorts ports portDefinitions container healthChecks readinessChecks
         upgradeStrategy residency taskKillGracePeriodSeconds unreachableStrategy maxLaunchDelaySeconds"),
    ("networks", "mode name"),
    ("ipAddress", "networkName discovery"),
    ("ipAddress.discovery", "ports"),
    ("ipAddress.discovery.ports", "number protocol name labels"),
    ("portDefinitions", "port protocol name labels"),
    ("container", "type docker portMappings volumes"),
    ("container.portMappings", PORT_MAPPING),
    ("container.docker", "image network portMappings privileged forcePullImage parameters credential pullConfig"),
    ("container.docker.portMappings", PORT_MAPPING),
    ("container.docker.parameters", "key value"),
    ("container.volumes", "containerPath hostPath mode secret persistent external"),
    ("container.volumes.persistent", "size"),
    ("container.volumes.external", "name provider size options shared"),
    ("healthChecks", "protocol path port portIndex command gracePeriodSeconds intervalSeconds timeoutSeconds
         maxConsecutiveFailures ignoreHttp1xx delaySeconds ipProtocol"),
    ("healthChecks.command", "value"),
    ("upgradeStrategy", "minimumHealthCapacity maximumOverCapacity"),
]);
