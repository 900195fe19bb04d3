//! The shapes of what only the original Marathon has, and `convert` reads nevertheless (`pod.raml`, `volumes.raml`).

use mesoscloud_marathon_api::schema::Kind::{
    self, Bool, Enum, Integer, List, Map, Number, Object, String, StringOr,
};

const AMOUNT: Kind = Number(0.0, f64::MAX);
const FRACTION: Kind = Number(0.0, 1.0);
const COUNT: Kind = Integer(i32::MAX as u64);
const PORT: Kind = Integer(u16::MAX as u64);
const LABELS: Kind = Map(&String);
const SECRET: Kind = Object(&["secret"], &[("secret", String)]);
const ENVIRONMENT: Kind = Map(&StringOr(&String, &SECRET));
const COMMAND: Kind = Object(&[], &[("shell", String), ("argv", List(&String))]);
const RESOURCES: Kind = Object(
    &[],
    &[
        ("cpus", AMOUNT),
        ("mem", AMOUNT),
        ("disk", AMOUNT),
        ("gpus", COUNT),
    ],
);
const LIMIT: Kind = StringOr(&Enum(&["unlimited"]), &AMOUNT);

const EXTERNAL: Kind = Object(
    &[],
    &[
        ("name", String),
        ("provider", String),
        ("size", COUNT),
        ("options", LABELS),
    ],
);
const APP_CONTAINER: Kind = Object(&[], &[("volumes", List(&Object(&[], &[("external", EXTERNAL)])))]);
const RESIDENCY: Kind = Object(
    &[],
    &[
        ("relaunchEscalationTimeoutSeconds", COUNT),
        (
            "taskLostBehavior",
            Enum(&["WAIT_FOREVER", "RELAUNCH_AFTER_TIMEOUT"]),
        ),
    ],
);

/// The fields of an app that `marathon-api` does not read.
pub static UNSUPPORTED: Kind = Object(
    &[],
    &[
        ("storeUrls", List(&String)),
        ("container", APP_CONTAINER),
        ("residency", RESIDENCY),
    ],
);

const IMAGE: Kind = Object(
    &[],
    &[
        ("kind", Enum(&["DOCKER", "APPC"])),
        ("id", String),
        ("forcePull", Bool),
        ("pullConfig", SECRET),
        ("labels", LABELS),
    ],
);

const ENDPOINT: Kind = Object(
    &[],
    &[
        ("name", String),
        ("containerPort", PORT),
        ("hostPort", PORT),
        ("protocol", List(&String)),
        ("labels", LABELS),
    ],
);

const MOUNT: Kind = Object(
    &[],
    &[("name", String), ("mountPath", String), ("readOnly", Bool)],
);

const ARTIFACT: Kind = Object(
    &[],
    &[
        ("uri", String),
        ("extract", Bool),
        ("executable", Bool),
        ("cache", Bool),
        ("destPath", String),
    ],
);

const HTTP_CHECK: Kind = Object(
    &[],
    &[
        ("endpoint", String),
        ("path", String),
        ("scheme", Enum(&["HTTP", "HTTPS"])),
    ],
);

const HEALTH_CHECK: Kind = Object(
    &[],
    &[
        ("http", HTTP_CHECK),
        ("tcp", Object(&[], &[("endpoint", String)])),
        ("exec", Object(&[], &[("command", COMMAND)])),
        ("gracePeriodSeconds", COUNT),
        ("intervalSeconds", COUNT),
        ("timeoutSeconds", COUNT),
        ("maxConsecutiveFailures", COUNT),
        ("delaySeconds", COUNT),
    ],
);

const CONTAINER: Kind = Object(
    &[],
    &[
        ("name", String),
        ("user", String),
        ("environment", ENVIRONMENT),
        ("labels", LABELS),
        (
            "exec",
            Object(&[], &[("command", COMMAND), ("overrideEntrypoint", Bool)]),
        ),
        ("image", IMAGE),
        ("resources", RESOURCES),
        ("resourceLimits", Object(&[], &[("cpus", LIMIT), ("mem", LIMIT)])),
        ("endpoints", List(&ENDPOINT)),
        ("volumeMounts", List(&MOUNT)),
        ("artifacts", List(&ARTIFACT)),
        ("healthCheck", HEALTH_CHECK),
        ("lifecycle", Object(&[], &[("killGracePeriodSeconds", AMOUNT)])),
    ],
);

const VOLUME: Kind = Object(
    &[],
    &[
        ("name", String),
        ("host", String),
        ("secret", String),
        ("persistent", Object(&[], &[("size", COUNT)])),
    ],
);

const NETWORK: Kind = Object(
    &[],
    &[
        ("mode", Enum(&["host", "container", "container/bridge"])),
        ("name", String),
    ],
);

const CONSTRAINT: Kind = Object(
    &[],
    &[("fieldName", String), ("operator", String), ("value", String)],
);

const PLACEMENT: Kind = Object(
    &[],
    &[
        ("constraints", List(&CONSTRAINT)),
        ("acceptedResourceRoles", List(&String)),
    ],
);

const UPGRADE: Kind = Object(
    &[],
    &[
        ("minimumHealthCapacity", FRACTION),
        ("maximumOverCapacity", FRACTION),
    ],
);

const UNREACHABLE: Kind = StringOr(
    &Enum(&["disabled"]),
    &Object(
        &[],
        &[("inactiveAfterSeconds", COUNT), ("expungeAfterSeconds", COUNT)],
    ),
);

const SCHEDULING: Kind = Object(
    &[],
    &[
        ("placement", PLACEMENT),
        ("upgrade", UPGRADE),
        ("unreachableStrategy", UNREACHABLE),
    ],
);

/// The fields of a pod, without those that have no equivalent in Kubernetes.
pub static POD: Kind = Object(
    &[],
    &[
        ("id", String),
        ("user", String),
        ("environment", ENVIRONMENT),
        ("secrets", Map(&Object(&[], &[("source", String)]))),
        ("labels", LABELS),
        ("version", String),
        ("containers", List(&CONTAINER)),
        ("volumes", List(&VOLUME)),
        ("networks", List(&NETWORK)),
        (
            "scaling",
            Object(&[], &[("kind", Enum(&["fixed"])), ("instances", COUNT)]),
        ),
        ("scheduling", SCHEDULING),
        ("executorResources", RESOURCES),
    ],
);
