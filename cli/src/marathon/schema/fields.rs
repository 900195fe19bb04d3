//! Removes the fields that a target does not have. A target lists those that it has, so a new field is never passed over in silence.

use std::collections::BTreeMap;

use mesoscloud_marathon_api::schema::Kind;
use serde_json::Value;

/// The names of fields, separated by spaces, by the path of their object. An object that is not listed can have any fields.
pub struct Fields(pub &'static [(&'static str, &'static str)]);

impl Fields {
    /// Whether the field at this path is among them.
    pub fn has(&self, path: &[&str]) -> bool {
        let Some((name, object)) = path.split_last() else {
            return true;
        };
        let object = object.join(".");
        let listed = self.0.iter().find(|(path, _)| *path == object);
        listed.is_none_or(|(_, names)| names.split_whitespace().any(|listed| listed == *name))
    }
}

/// Whether a value of this kind can have a field at this path.
pub fn has(kind: &Kind, path: &[&str]) -> bool {
    match (kind, path) {
        (_, []) => true,
        (Kind::List(kind) | Kind::StringOr(_, kind), _) => has(kind, path),
        (Kind::Map(kind), [_, rest @ ..]) => has(kind, rest),
        (Kind::Object(_, known), [name, rest @ ..]) => {
            known.iter().any(|(known, kind)| known == name && has(kind, rest))
        }
        _ => false,
    }
}

/// Removes, at every depth, the fields that are not kept. Returns their paths, each with its first value.
pub fn take(app: &mut Value, is_kept: impl Fn(&[&str]) -> bool) -> BTreeMap<String, Value> {
    let mut taken = BTreeMap::new();
    take_below(&[], app, &is_kept, &mut taken);
    taken
}

fn take_below(
    path: &[&str],
    value: &mut Value,
    is_kept: &impl Fn(&[&str]) -> bool,
    taken: &mut BTreeMap<String, Value>,
) {
    match value {
        Value::Array(items) => {
            for item in items {
                take_below(path, item, is_kept, taken);
            }
        }
        Value::Object(fields) => fields.retain(|name, value| {
            let path = [path, &[name]].concat();
            let stays = is_kept(&path);
            if stays {
                take_below(&path, value, is_kept, taken);
            } else if !value.is_null() {
                taken.entry(path.join(".")).or_insert_with(|| value.take());
            }
            stays
        }),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use mesoscloud_marathon_api::schema::APP;
    use serde_json::json;

    use super::*;

    #[test]
    fn other_fields_are_taken_at_every_depth() {
        const LISTED: Fields = Fields(&[
            ("", "labels container"),
            ("container", "volumes"),
            ("container.volumes", "mode"),
        ]);
        let volumes = json!([{"mode": "RO", "size": 1}, {"size": 2}]);
        let app = json!({"a.b": 1, "colour": null, "labels": {"a.b": "c"}, "container": {"volumes": volumes, "image": "x"}});
        let checks: [fn(&[&str]) -> bool; 2] = [|path| LISTED.has(path), |path| has(APP.kind(), path)];
        for is_kept in checks {
            let mut app = app.clone();
            let taken = take(&mut app, is_kept);
            assert_eq!(
                json!(taken),
                json!({"a.b": 1, "container.image": "x", "container.volumes.size": 1})
            );
            assert_eq!(
                app,
                json!({"labels": {"a.b": "c"}, "container": {"volumes": [{"mode": "RO"}, {}]}})
            );
        }
    }
}
