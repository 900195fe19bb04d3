//! The shapes of apps and groups (`app.raml`, `group.raml` and the types that they use).

use super::kind::Kind::{
    self, Bool, Enum, Id, Integer, List, Map, NonEmpty, Number, Object, String, StringOr,
};

const AMOUNT: Kind = Number(0.0, f64::MAX);
const FRACTION: Kind = Number(0.0, 1.0);
const INT32: Kind = Integer(i32::MAX as u64);
const INT64: Kind = Integer(i64::MAX as u64);
const PORT: Kind = Integer(u16::MAX as u64);
const PROTOCOL: Kind = Enum(&["tcp", "udp", "udp,tcp", "tcp,udp"]);
const LABELS: Kind = Map(&String);
const LIMIT: Kind = StringOr(&Enum(&["unlimited"]), &AMOUNT);

const CONSTRAINTS: Kind = List(&List(&String));
const SECRET_REF: Kind = Object(&["secret"], &[("secret", NonEmpty)]);

const HEALTH_CHECK: Kind = Object(
    &[],
    &[
        (
            "protocol",
            Enum(&[
                "HTTP",
                "HTTPS",
                "TCP",
                "COMMAND",
                "MESOS_TCP",
                "MESOS_HTTP",
                "MESOS_HTTPS",
            ]),
        ),
        ("command", Object(&["value"], &[("value", String)])),
        ("path", String),
        ("port", PORT),
        ("portIndex", PORT),
        ("gracePeriodSeconds", INT32),
        ("intervalSeconds", INT32),
        ("timeoutSeconds", INT32),
        ("delaySeconds", INT32),
        ("maxConsecutiveFailures", INT32),
        ("ignoreHttp1xx", Bool),
        ("ipProtocol", Enum(&["IPv4", "IPv6"])),
    ],
);

const READINESS_CHECK: Kind = Object(
    &[],
    &[
        ("name", NonEmpty),
        ("protocol", Enum(&["HTTP", "HTTPS"])),
        ("path", NonEmpty),
        ("portName", NonEmpty),
        ("intervalSeconds", INT32),
        ("timeoutSeconds", INT32),
        ("httpStatusCodesForReady", List(&Integer(999))),
        ("preserveLastResponse", Bool),
    ],
);

const NETWORK: Kind = Object(
    &[],
    &[
        ("mode", Enum(&["host", "container", "container/bridge"])),
        ("name", NonEmpty),
        ("labels", LABELS),
    ],
);

const DISCOVERY_PORT: Kind = Object(
    &["name"],
    &[
        ("number", PORT),
        ("name", String),
        ("protocol", PROTOCOL),
        ("labels", LABELS),
    ],
);

const IP_ADDRESS: Kind = Object(
    &[],
    &[
        ("networkName", NonEmpty),
        ("labels", LABELS),
        ("discovery", Object(&[], &[("ports", List(&DISCOVERY_PORT))])),
    ],
);

const PORT_DEFINITION: Kind = Object(
    &[],
    &[
        ("port", PORT),
        ("protocol", PROTOCOL),
        ("name", String),
        ("labels", LABELS),
    ],
);

const PORT_MAPPING: Kind = Object(
    &[],
    &[
        ("containerPort", PORT),
        ("hostPort", PORT),
        ("servicePort", PORT),
        ("protocol", PROTOCOL),
        ("name", String),
        ("labels", LABELS),
        ("networkNames", List(&String)),
    ],
);

const PARAMETER: Kind = Object(&["key", "value"], &[("key", NonEmpty), ("value", String)]);

const DOCKER: Kind = Object(
    &["image"],
    &[
        ("image", NonEmpty),
        ("network", Enum(&["BRIDGE", "HOST", "NONE", "USER"])),
        ("portMappings", List(&PORT_MAPPING)),
        ("privileged", Bool),
        ("forcePullImage", Bool),
        ("parameters", List(&PARAMETER)),
        ("pullConfig", SECRET_REF),
    ],
);

const PERSISTENT_VOLUME: Kind = Object(
    &["size"],
    &[
        ("type", Enum(&["root", "path", "mount"])),
        ("size", INT32),
        ("maxSize", INT32),
        ("constraints", CONSTRAINTS),
    ],
);

const VOLUME: Kind = Object(
    &["containerPath"],
    &[
        ("containerPath", NonEmpty),
        ("hostPath", NonEmpty),
        ("persistent", PERSISTENT_VOLUME),
        ("secret", NonEmpty),
        ("mode", Enum(&["RO", "RW"])),
    ],
);

const CONTAINER: Kind = Object(
    &[],
    &[
        ("type", Enum(&["DOCKER", "MESOS"])),
        ("docker", DOCKER),
        ("portMappings", List(&PORT_MAPPING)),
        ("volumes", List(&VOLUME)),
    ],
);

const FETCH: Kind = Object(
    &["uri"],
    &[
        ("uri", NonEmpty),
        ("extract", Bool),
        ("executable", Bool),
        ("cache", Bool),
        ("destPath", String),
    ],
);

const UPGRADE_STRATEGY: Kind = Object(
    &[],
    &[
        ("minimumHealthCapacity", FRACTION),
        ("maximumOverCapacity", FRACTION),
    ],
);

const UNREACHABLE_STRATEGY: Kind = StringOr(
    &Enum(&["disabled"]),
    &Object(
        &[],
        &[("inactiveAfterSeconds", INT64), ("expungeAfterSeconds", INT64)],
    ),
);

pub(super) static APP: Kind = Object(
    &[],
    &[
        ("id", Id),
        ("cmd", NonEmpty),
        ("args", List(&String)),
        ("user", String),
        ("env", Map(&StringOr(&String, &SECRET_REF))),
        ("secrets", Map(&Object(&["source"], &[("source", NonEmpty)]))),
        ("labels", LABELS),
        ("instances", INT32),
        ("cpus", AMOUNT),
        ("mem", AMOUNT),
        ("disk", AMOUNT),
        ("gpus", INT32),
        ("resourceLimits", Object(&[], &[("cpus", LIMIT), ("mem", LIMIT)])),
        ("executor", String),
        ("constraints", CONSTRAINTS),
        ("uris", List(&NonEmpty)),
        ("fetch", List(&FETCH)),
        ("ports", List(&PORT)),
        ("portDefinitions", List(&PORT_DEFINITION)),
        ("requirePorts", Bool),
        ("networks", List(&NETWORK)),
        ("ipAddress", IP_ADDRESS),
        ("container", CONTAINER),
        ("healthChecks", List(&HEALTH_CHECK)),
        ("readinessChecks", List(&READINESS_CHECK)),
        ("dependencies", List(&Id)),
        ("backoffSeconds", INT32),
        ("backoffFactor", Number(1.0, f64::MAX)),
        ("maxLaunchDelaySeconds", INT32),
        ("upgradeStrategy", UPGRADE_STRATEGY),
        ("unreachableStrategy", UNREACHABLE_STRATEGY),
        ("killSelection", Enum(&["YOUNGEST_FIRST", "OLDEST_FIRST"])),
        ("taskKillGracePeriodSeconds", INT32),
        ("tty", Bool),
        ("acceptedResourceRoles", List(&String)),
        ("role", NonEmpty),
        ("version", String),
    ],
);

pub(super) static APPS: Kind = List(&APP);

pub(super) static GROUP: Kind = Object(
    &[],
    &[
        ("id", Id),
        ("apps", List(&APP)),
        ("groups", List(&GROUP)),
        ("dependencies", List(&Id)),
        ("scaleBy", AMOUNT),
        ("version", String),
        ("enforceRole", Bool),
    ],
);
