//! Reads apps and pods as people write them. The fields of an app, and what they contain, are those of `marathon-api`.

pub mod fields;
pub mod notation;
mod others;

use mesoscloud_marathon_api::constraint::Constraint;
use mesoscloud_marathon_api::schema::APP;
use serde::Deserialize as _;
use serde_json::{Value, json};

use self::fields::has;
pub use self::others::POD;
use self::others::UNSUPPORTED;

/// Whether a value is a pod rather than an app: several containers that run side by side.
pub fn is_pod(value: &Value) -> bool {
    value["containers"].is_array()
}

/// Whether apps have this field.
pub fn is_field_of_app(name: &str) -> bool {
    has(APP.kind(), &[name]) || has(&UNSUPPORTED, &[name])
}

/// Gives every field of an app or pod the type and the spelling that it has in Marathon. The message names a field that cannot be read.
pub fn read(app: &mut Value) -> Result<(), String> {
    if is_pod(app) {
        return notation::read("", &POD, app);
    }
    notation::read("", APP.kind(), app)?;
    notation::read("", &UNSUPPORTED, app)?;
    let constraints = app.get_mut("constraints").and_then(Value::as_array_mut);
    for (index, words) in constraints.into_iter().flatten().enumerate() {
        let constraint = Constraint::deserialize(&*words);
        *words = json!(constraint.map_err(|error| format!("constraints[{index}] is {words}: {error}"))?);
    }
    Ok(())
}

/// The apps and pods of the snapshots, each time with one value replaced by another, as far as [`read`] accepts that.
#[cfg(test)]
pub fn malformed() -> Vec<Value> {
    fn pointers(value: &Value, pointer: &str, found: &mut Vec<String>) {
        let fields = value.as_object().into_iter().flatten();
        let items = value.as_array().into_iter().flatten().enumerate();
        let fields = fields.map(|(name, value)| (name.replace('/', "~1"), value));
        for (name, value) in fields.chain(items.map(|(index, value)| (index.to_string(), value))) {
            found.push(format!("{pointer}/{name}"));
            pointers(value, &format!("{pointer}/{name}"), found);
        }
    }
    let parse = |text| serde_json::from_str::<Value>(text).unwrap();
    let mut all = Vec::new();
    for app in [
        parse(include_str!("../../../tests/commands/snapshots/newer.json")),
        parse(include_str!("../../../tests/commands/snapshots/pod.json")),
        parse(include_str!("../../../tests/commands/snapshots/host.json"))[1].take(),
        parse(include_str!("../../../tests/commands/snapshots/shop.json"))["apps"][0].take(),
    ] {
        let mut found = Vec::new();
        pointers(&app, "", &mut found);
        for pointer in found {
            for value in [json!(null), json!(5), json!("x"), json!([5]), json!({"a": 5})] {
                let mut app = app.clone();
                *app.pointer_mut(&pointer).unwrap() = value;
                all.extend(read(&mut app).is_ok().then_some(app));
            }
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_has_one_meaning_in_every_notation() {
        let container =
            |port: Value| json!({"container": {"docker": {"portMappings": [{"containerPort": port}]}}});
        let table = [
            (json!({"instances": 3.0}), json!({"instances": 3})),
            (json!({"instances": " +3 "}), json!({"instances": 3})),
            (json!({"mem": "1_024"}), json!({"mem": 1024})),
            (
                json!({"mem": "1e3", "cpus": ".5"}),
                json!({"mem": 1000, "cpus": 0.5}),
            ),
            (container(json!("8080.0")), container(json!(8080))),
            (
                json!({"env": {"A": 1, "B": true, "C": "1.10"}}),
                json!({"env": {"A": "1", "B": "true", "C": "1.10"}}),
            ),
            (
                json!({"env": {"A": {"secret": "s"}}, "mem": null}),
                json!({"env": {"A": {"secret": "s"}}, "mem": null}),
            ),
            (
                json!({"requirePorts": "Yes", "constraints": [["a", "GROUP_BY", 2]]}),
                json!({"requirePorts": true, "constraints": [["a", "GROUP_BY", "2"]]}),
            ),
            (
                json!({"networks": [{"mode": "HOST"}], "healthChecks": [{"protocol": " mesos_http"}], "constraints": [["a", "unique"]]}),
                json!({"networks": [{"mode": "host"}], "healthChecks": [{"protocol": "MESOS_HTTP"}], "constraints": [["a", "UNIQUE"]]}),
            ),
            (
                json!({"resourceLimits": {"cpus": "Unlimited", "mem": "64.0"}, "portDefinitions": [{"protocol": "UDP, TCP"}]}),
                json!({"resourceLimits": {"cpus": "unlimited", "mem": 64}, "portDefinitions": [{"protocol": "udp,tcp"}]}),
            ),
            (
                json!({"container": {"volumes": [{"mode": "ro", "external": {"size": "5"}}]}}),
                json!({"container": {"volumes": [{"mode": "RO", "external": {"size": 5}}]}}),
            ),
            (json!({"colour": {"red": 1.5}}), json!({"colour": {"red": 1.5}})),
            (
                json!({"containers": [{"resources": {"mem": "32.0"}}]}),
                json!({"containers": [{"resources": {"mem": 32}}]}),
            ),
        ];
        for (mut app, expected) in table {
            assert_eq!(read(&mut app), Ok(()));
            assert_eq!(app, expected);
        }
    }

    #[test]
    fn what_cannot_be_read_is_refused_with_the_name_of_the_field() {
        let table = [
            (
                json!({"instances": 2.5}),
                "instances is 2.5: write a whole number",
            ),
            (json!({"instances": -1}), "instances is -1: write a whole number"),
            (
                json!({"cpus": "$CPUS"}),
                "cpus is \"$CPUS\": write a number such as 0.5",
            ),
            (
                json!({"mem": "1,024"}),
                "mem is \"1,024\": write a number such as 0.5",
            ),
            (
                json!({"ports": ["0123"]}),
                "ports[0] is \"0123\": write a whole number",
            ),
            (
                json!({"healthChecks": [{}, {"port": "http"}]}),
                "healthChecks[1].port is \"http\": write a whole number",
            ),
            (
                json!({"requirePorts": 2}),
                "requirePorts is 2: write true or false",
            ),
            (
                json!({"env": {"PASSWORD": ["sesame"]}}),
                "env.PASSWORD must be a string",
            ),
            (
                json!({"healthChecks": {"port": 1}}),
                "healthChecks must be a list",
            ),
            (
                json!({"ports": [65536]}),
                "ports[0] is 65536: write at most 65535",
            ),
            (json!({"args": ["a", null]}), "args[1] is null: remove it"),
            (
                json!({"upgradeStrategy": {"minimumHealthCapacity": 50}}),
                "upgradeStrategy.minimumHealthCapacity is 50: write at most 1",
            ),
            (
                json!({"container": {"volumes": [{"mode": "readonly"}]}}),
                "container.volumes[0].mode is \"readonly\": write RO or RW",
            ),
            (
                json!({"constraints": [["rack"]]}),
                "constraints[0] is [\"rack\"]: Each constraint must have either 2 or 3 fields",
            ),
            (json!({"container": "web:1"}), "container must be an object"),
        ];
        for (mut app, expected) in table {
            assert_eq!(read(&mut app), Err(expected.to_owned()));
        }
    }
}
