//! Which JSON the API accepts. Everything that is wrong with a definition is found at once, and has the original's words.

use serde_json::Value;

use super::error::{ValidationError, Violation};

/// What a value must be.
#[derive(Debug)]
pub enum Kind {
    /// Anything, because something else reads it.
    Any,
    Text,
    /// Text with at least one character.
    Filled,
    /// One of these words.
    Word(&'static [&'static str]),
    /// The id of an app or a group.
    Id,
    Flag,
    /// A number with a minimum and a maximum.
    Number(f64, f64),
    /// A number without a fraction, from 0 to this one.
    Whole(u64),
    List(&'static Kind),
    /// An object with any names.
    Map(&'static Kind),
    /// Text, or an object that refers to a secret.
    Variable,
    /// An object: the names that it must have, and what it can have. Others are ignored.
    Object(&'static [&'static str], &'static [(&'static str, Kind)]),
}

const ANY_NUMBER: Kind = Kind::Number(0.0, f64::MAX);
const WHOLE: Kind = Kind::Whole(2_147_483_647);
const PORT: Kind = Kind::Whole(65_535);
const SHARE: Kind = Kind::Number(0.0, 1.0);
const PROTOCOL: Kind = Kind::Word(&["tcp", "udp", "udp,tcp", "tcp,udp"]);

const HEALTH_CHECK: Kind = Kind::Object(
    &[],
    &[
        (
            "protocol",
            Kind::Word(&[
                "HTTP",
                "HTTPS",
                "TCP",
                "COMMAND",
                "MESOS_TCP",
                "MESOS_HTTP",
                "MESOS_HTTPS",
            ]),
        ),
        ("command", Kind::Object(&["value"], &[("value", Kind::Text)])),
        ("path", Kind::Text),
        ("port", PORT),
        ("portIndex", PORT),
        ("gracePeriodSeconds", WHOLE),
        ("intervalSeconds", WHOLE),
        ("timeoutSeconds", WHOLE),
        ("delaySeconds", WHOLE),
        ("maxConsecutiveFailures", WHOLE),
        ("ignoreHttp1xx", Kind::Flag),
        ("ipProtocol", Kind::Word(&["IPv4", "IPv6"])),
    ],
);

const READINESS_CHECK: Kind = Kind::Object(
    &[],
    &[
        ("name", Kind::Filled),
        ("protocol", Kind::Word(&["HTTP", "HTTPS"])),
        ("path", Kind::Filled),
        ("portName", Kind::Filled),
        ("intervalSeconds", WHOLE),
        ("timeoutSeconds", WHOLE),
        ("httpStatusCodesForReady", Kind::List(&Kind::Whole(999))),
        ("preserveLastResponse", Kind::Flag),
    ],
);

const PORT_DEFINITION: Kind = Kind::Object(
    &[],
    &[
        ("port", PORT),
        ("protocol", PROTOCOL),
        ("name", Kind::Text),
        ("labels", Kind::Map(&Kind::Text)),
    ],
);

const PORT_MAPPINGS: Kind = Kind::List(&Kind::Object(
    &[],
    &[
        ("containerPort", PORT),
        ("hostPort", PORT),
        ("servicePort", PORT),
        ("protocol", PROTOCOL),
        ("name", Kind::Text),
        ("labels", Kind::Map(&Kind::Text)),
        ("networkNames", Kind::List(&Kind::Text)),
    ],
));

const CONTAINER: Kind = Kind::Object(
    &[],
    &[
        ("type", Kind::Word(&["DOCKER", "MESOS"])),
        (
            "docker",
            Kind::Object(
                &["image"],
                &[
                    ("image", Kind::Filled),
                    ("network", Kind::Word(&["BRIDGE", "HOST", "NONE", "USER"])),
                    ("portMappings", PORT_MAPPINGS),
                    ("privileged", Kind::Flag),
                    ("forcePullImage", Kind::Flag),
                    (
                        "parameters",
                        Kind::List(&Kind::Object(
                            &["key", "value"],
                            &[("key", Kind::Filled), ("value", Kind::Text)],
                        )),
                    ),
                ],
            ),
        ),
        ("portMappings", PORT_MAPPINGS),
        (
            "volumes",
            Kind::List(&Kind::Object(
                &["containerPath", "mode"],
                &[
                    ("containerPath", Kind::Filled),
                    ("hostPath", Kind::Filled),
                    ("mode", Kind::Word(&["RO", "RW"])),
                ],
            )),
        ),
    ],
);

/// An app, or an update of one.
pub static APP: Kind = Kind::Object(
    &[],
    &[
        ("id", Kind::Id),
        ("cmd", Kind::Filled),
        ("args", Kind::List(&Kind::Text)),
        ("user", Kind::Text),
        ("env", Kind::Map(&Kind::Variable)),
        ("labels", Kind::Map(&Kind::Text)),
        ("instances", WHOLE),
        ("cpus", ANY_NUMBER),
        ("mem", ANY_NUMBER),
        ("disk", ANY_NUMBER),
        ("gpus", WHOLE),
        (
            "resourceLimits",
            Kind::Object(&[], &[("cpus", Kind::Any), ("mem", Kind::Any)]),
        ),
        ("executor", Kind::Text),
        ("constraints", Kind::List(&Kind::List(&Kind::Text))),
        ("uris", Kind::List(&Kind::Filled)),
        (
            "fetch",
            Kind::List(&Kind::Object(
                &["uri"],
                &[
                    ("uri", Kind::Filled),
                    ("extract", Kind::Flag),
                    ("executable", Kind::Flag),
                    ("cache", Kind::Flag),
                    ("destPath", Kind::Text),
                ],
            )),
        ),
        ("ports", Kind::List(&PORT)),
        ("portDefinitions", Kind::List(&PORT_DEFINITION)),
        ("requirePorts", Kind::Flag),
        (
            "networks",
            Kind::List(&Kind::Object(
                &[],
                &[
                    ("mode", Kind::Word(&["host", "container", "container/bridge"])),
                    ("name", Kind::Filled),
                    ("labels", Kind::Map(&Kind::Text)),
                ],
            )),
        ),
        (
            "ipAddress",
            Kind::Object(
                &[],
                &[("networkName", Kind::Filled), ("labels", Kind::Map(&Kind::Text))],
            ),
        ),
        ("container", CONTAINER),
        ("healthChecks", Kind::List(&HEALTH_CHECK)),
        ("readinessChecks", Kind::List(&READINESS_CHECK)),
        ("dependencies", Kind::List(&Kind::Id)),
        ("backoffSeconds", WHOLE),
        ("backoffFactor", Kind::Number(1.0, f64::MAX)),
        ("maxLaunchDelaySeconds", WHOLE),
        (
            "upgradeStrategy",
            Kind::Object(
                &[],
                &[("minimumHealthCapacity", SHARE), ("maximumOverCapacity", SHARE)],
            ),
        ),
        ("killSelection", Kind::Word(&["YOUNGEST_FIRST", "OLDEST_FIRST"])),
        ("taskKillGracePeriodSeconds", WHOLE),
        ("tty", Kind::Flag),
        ("acceptedResourceRoles", Kind::List(&Kind::Text)),
        ("role", Kind::Filled),
        ("version", Kind::Text),
    ],
);

/// An update of a group.
pub static GROUP: Kind = Kind::Object(
    &[],
    &[
        ("id", Kind::Id),
        ("apps", Kind::List(&APP)),
        ("groups", Kind::List(&GROUP)),
        ("dependencies", Kind::List(&Kind::Id)),
        ("scaleBy", ANY_NUMBER),
        ("version", Kind::Text),
        ("enforceRole", Kind::Flag),
    ],
);

impl Kind {
    /// Refuses a body that is not of this kind. Values that are null count as left out.
    pub fn check(&self, body: &Value) -> Result<(), ValidationError> {
        if !body.is_object() {
            return Err(ValidationError::invalid_json(
                "/id",
                &format!("{body} is not an object"),
            ));
        }
        let mut found = Vec::new();
        self.find_errors(body, "", &mut found);
        ValidationError::unless_readable(&found)
    }

    fn find_errors(&self, value: &Value, path: &str, found: &mut Vec<Violation>) {
        let error = match (self, value) {
            (Self::Filled | Self::Id, Value::String(text)) if text.is_empty() => "error.minLength",
            (Self::Id, Value::String(text)) if !is_id(text) => "error.pattern",
            (Self::Any, _)
            | (Self::Flag, Value::Bool(_))
            | (Self::Text | Self::Filled | Self::Id | Self::Variable, Value::String(_))
            | (Self::Variable, Value::Object(_)) => return,
            (Self::Word(words), Value::String(word)) if words.contains(&word.as_str()) => return,
            (Self::Word(words), Value::String(_)) => {
                let error = format!("must be one of {}", words.join(", "));
                return found.push(Violation::new(path, error));
            }
            (Self::Number(least, most), Value::Number(number)) => match number.as_f64() {
                Some(number) if number < *least => "error.min",
                Some(number) if number > *most => "error.max",
                _ => return,
            },
            (Self::Whole(most), Value::Number(number)) => match (number.as_u64(), number.as_i64()) {
                (Some(number), _) if number > *most => "error.max",
                (Some(_), _) => return,
                (None, Some(_)) => "error.min",
                (None, None) => "error.expected.int",
            },
            (Self::List(kind), Value::Array(values)) => {
                for (index, value) in values.iter().enumerate() {
                    kind.find_errors(value, &format!("{path}({index})"), found);
                }
                return;
            }
            (Self::Map(kind), Value::Object(fields)) => {
                for (name, value) in fields {
                    kind.find_errors(value, &format!("{path}/{name}"), found);
                }
                return;
            }
            (Self::Object(required, known), Value::Object(fields)) => {
                for name in required.iter().filter(|name| !fields.contains_key(**name)) {
                    found.push(Violation::new(format!("{path}/{name}"), missing(name, value)));
                }
                for (name, kind) in *known {
                    if let Some(value) = fields.get(*name) {
                        kind.find_errors(value, &format!("{path}/{name}"), found);
                    }
                }
                return;
            }
            (Self::Text | Self::Filled | Self::Id | Self::Word(_), _) => "error.expected.jsstring",
            (Self::Flag, _) => "error.expected.jsboolean",
            (Self::Number(..) | Self::Whole(_), _) => "error.expected.jsnumber",
            (Self::List(_), _) => "error.expected.jsarray",
            (Self::Map(_) | Self::Variable | Self::Object(..), _) => "error.expected.jsobject",
        };
        found.push(Violation::new(path, error));
    }
}

/// What is wrong with an object that lacks a field.
pub fn missing(field: &str, object: &Value) -> String {
    format!("'{field}' is undefined on object: {object}")
}

/// Whether each part between slashes is a name, or `..`.
pub fn is_id(text: &str) -> bool {
    let is_edge = |letter: u8| letter.is_ascii_lowercase() || letter.is_ascii_digit();
    let is_name = |name: &str| {
        let letters = name.as_bytes();
        letters
            .iter()
            .all(|letter| is_edge(*letter) || matches!(letter, b'-' | b'.'))
            && letters.first().is_none_or(|first| is_edge(*first))
            && letters.last().is_none_or(|last| is_edge(*last))
    };
    text.split('/').all(|name| name == ".." || is_name(name))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn everything_that_is_wrong_is_found_at_once() {
        let many = json!({"instances": "2", "cpus": -1, "upgradeStrategy": {"minimumHealthCapacity": 1.5},
            "container": {"volumes": [{"containerPath": "/a"}]}, "unknown": 1});
        for (body, expected) in [
            (
                json!({"id": "/shop/web.v2", "env": {"A": {"secret": "s"}}}),
                vec![],
            ),
            (
                many,
                vec![
                    ("/instances", "error.expected.jsnumber"),
                    ("/cpus", "error.min"),
                    (
                        "/container/volumes(0)/mode",
                        "'mode' is undefined on object: {\"containerPath\":\"/a\"}",
                    ),
                    ("/upgradeStrategy/minimumHealthCapacity", "error.max"),
                ],
            ),
            (json!({"id": "/Web"}), vec![("/id", "error.pattern")]),
            (json!({"id": "a-/b"}), vec![("/id", "error.pattern")]),
            (
                json!({"ports": [1, 70_000], "instances": 1.5}),
                vec![("/instances", "error.expected.int"), ("/ports(1)", "error.max")],
            ),
        ] {
            let refusal = APP.check(&body).err().map(|refusal| json!(refusal.violations));
            let expected = expected.into_iter();
            let expected: Vec<Value> = expected
                .map(|(path, error)| json!({"path": path, "errors": [error]}))
                .collect();
            assert_eq!(refusal.unwrap_or_else(|| json!([])), json!(expected), "{body}");
        }
    }
}
