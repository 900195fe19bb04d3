//! The fields of an app in Marathon 1.1 (Formats.scala). Any other is left out with a comment, so a new field needs no entry.

use crate::marathon::schema::fields::Fields;

pub const FIELDS: Fields = Fields(&[
    ("", "id cmd args user env labels instances cpus mem disk acceptedResourceRoles constraints dependencies executor storeUrls uris
         fetch ipAddress requirePorts ports portDefinitions container healthChecks readinessChecks upgradeStrategy residency
         backoffSeconds backoffFactor maxLaunchDelaySeconds"),
    ("fetch", "uri extract executable cache"),
    ("ipAddress", "groups labels discovery"),
    ("ipAddress.discovery", "ports"),
    ("ipAddress.discovery.ports", "number protocol name labels"),
    ("portDefinitions", "port protocol name labels"),
    ("container", "type docker volumes"),
    ("container.docker", "image network portMappings privileged forcePullImage parameters"),
    ("container.docker.portMappings", "containerPort hostPort servicePort protocol name labels"),
    ("container.docker.parameters", "key value"),
    ("container.volumes", "containerPath hostPath mode persistent external"),
    ("container.volumes.persistent", "size"),
    ("container.volumes.external", "name provider options"),
    ("healthChecks", "protocol path port portIndex command gracePeriodSeconds intervalSeconds timeoutSeconds
         maxConsecutiveFailures ignoreHttp1xx"),
    ("healthChecks.command", "value"),
    ("readinessChecks", "name protocol path portName intervalSeconds timeoutSeconds httpStatusCodesForReady preserveLastResponse"),
    ("upgradeStrategy", "minimumHealthCapacity maximumOverCapacity"),
    ("residency", "relaunchEscalationTimeoutSeconds taskLostBehavior"),
]);
