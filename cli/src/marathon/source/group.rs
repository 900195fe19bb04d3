//! Finds the apps in a value: a single app, a list, nested groups, or an answer of Marathon's API.

use std::collections::{BTreeMap, BTreeSet};

use mesoscloud_marathon_api::id::{parent, resolve};
use serde_json::{Value, json};

use crate::marathon::apps::App;
use crate::marathon::schema;
use crate::output::json::items;

/// The content of a file.
#[derive(Debug, Default)]
pub struct Found {
    /// Apps and pods, in the format of Marathon's API, with absolute ids. The dependencies of apps in groups are absolute too.
    pub apps: Vec<Value>,
    /// MarathonApps, as they are written.
    pub manifests: Vec<Value>,
    /// Everything else, with the reason why it is not an app.
    pub others: Vec<String>,
}

/// What a group passes on to its apps.
#[derive(Default)]
struct Group {
    id: String,
    /// Dependencies of all apps in the group.
    dependencies: Vec<Value>,
}

/// What an object is.
#[derive(Debug, PartialEq)]
enum Kind {
    Group,
    AppOrPod,
    MarathonApp,
    Other(&'static str),
}

/// Decides what an object is. An app without an id is a mistake, unless it has fields that no app has: then it belongs to another program.
fn kind(object: &Value) -> Result<Kind, &'static str> {
    let has = |fields: &[&str]| fields.iter().any(|field| !object[*field].is_null());
    let has_id = object["id"].as_str().is_some_and(|id| !id.is_empty());
    let is_manifest = object["kind"]
        .as_str()
        .is_some_and(|kind| kind.eq_ignore_ascii_case("MarathonApp"));
    let mut fields = object.as_object().into_iter().flatten();
    Ok(if has(&["apiVersion"]) && is_manifest {
        Kind::MarathonApp
    } else if has(&["apiVersion"]) {
        Kind::Other("this is a Kubernetes object")
    } else if object["apps"].is_array() || object["groups"].is_array() {
        Kind::Group
    } else if has(&["schedule", "parents"]) && has(&["name"]) {
        Kind::Other("this is a Chronos job")
    } else if has_id && (schema::is_pod(object) || has(&["cmd", "args", "container"])) {
        Kind::AppOrPod
    } else if has_id {
        Kind::Other("it has no cmd, args or container, so it is neither an app nor a group")
    } else if has(&["cmd", "args", "container"]) && fields.all(|(name, _)| schema::is_field_of_app(name)) {
        return Err("an app has no id: add one, such as /shop/web");
    } else {
        Kind::Other("this is neither a Marathon app nor a group")
    })
}

/// Finds the apps and pods in a value. Each needs an id, and fields that can be read.
pub fn apps(value: Value) -> Result<Found, String> {
    let mut found = Found::default();
    add(value, &Group::default(), &mut found)?;
    Ok(found)
}

fn add(mut value: Value, group: &Group, found: &mut Found) -> Result<(), String> {
    if let Value::Array(items) = value {
        return items.into_iter().try_for_each(|item| add(item, group, found));
    }
    // Marathon's answer to a request for a single app.
    if value["app"].is_object() {
        return add(value["app"].take(), group, found);
    }
    // The output of `kubectl get -o yaml`.
    if value["kind"].as_str().is_some_and(|kind| kind.ends_with("List")) && value["items"].is_array() {
        return add(value["items"].take(), group, found);
    }
    let id = value["id"].as_str();
    let path = resolve(&group.id, id.unwrap_or_default());
    match kind(&value)? {
        Kind::Group => {
            let mut inner = Group {
                dependencies: group.dependencies.clone(),
                id: path,
            };
            inner.dependencies.extend(absolute(&value, &inner.id));
            let parts = ["apps", "pods", "groups"].map(|part| value[part].take());
            let mut parts = parts.into_iter().filter(Value::is_array);
            parts.try_for_each(|part| add(part, &inner, found))
        }
        Kind::AppOrPod => {
            schema::read(&mut value).map_err(|error| format!("{path}: {error}"))?;
            if !group.id.is_empty() && !schema::is_pod(&value) {
                let dependencies = absolute(&value, &group.id);
                let all: Vec<_> = group.dependencies.iter().cloned().chain(dependencies).collect();
                if !all.is_empty() {
                    value["dependencies"] = json!(all);
                }
            }
            value["id"] = json!(path);
            found.apps.push(value);
            Ok(())
        }
        Kind::MarathonApp => {
            found.manifests.push(value);
            Ok(())
        }
        Kind::Other(reason) => {
            let start = id.map(|_| format!("{path}: ")).unwrap_or_default();
            found.others.push(format!("{start}{reason}"));
            Ok(())
        }
    }
}

/// The dependencies of an app or a group, relative to `base`, as absolute paths.
fn absolute(object: &Value, base: &str) -> Vec<Value> {
    let dependencies = items(&object["dependencies"]).filter_map(Value::as_str);
    dependencies.map(|path| json!(resolve(base, path))).collect()
}

/// Adds to the apps of a Marathon what only its answer to `GET /v2/groups` has: its pods, and the dependencies of the apps' groups.
pub fn complete(apps: &mut Vec<App>, groups: Value) -> Result<(), String> {
    let found = self::apps(groups)?;
    let (pods, found): (Vec<_>, Vec<_>) = found.apps.into_iter().partition(schema::is_pod);
    let needs = |app: Value| Some((app["id"].as_str()?.to_owned(), app.get("dependencies")?.clone()));
    let mut needs: BTreeMap<_, _> = found.into_iter().filter_map(needs).collect();
    for app in apps.iter_mut() {
        if let Some(dependencies) = needs.remove(app.id()) {
            app.shown["dependencies"] = dependencies;
        }
    }
    apps.extend(pods.into_iter().map(App::from));
    Ok(())
}

/// Makes the dependencies of apps without a group absolute. Marathon 1.1 resolves them relative to the app, newer versions relative to its
/// group, so this uses whichever path exists.
pub fn settle(apps: &mut [App]) {
    let id = |app: &App| app.id().to_owned();
    let ids: BTreeSet<_> = apps.iter().map(id).collect();
    let exists = |path: &String| {
        let inside = format!("{path}/");
        let next = ids.range(inside.clone()..).next();
        ids.contains(path) || next.is_some_and(|id| id.starts_with(&inside))
    };
    for app in apps {
        let id = id(app);
        let dependencies = app.shown.get_mut("dependencies").and_then(Value::as_array_mut);
        for dependency in dependencies.into_iter().flatten() {
            if let Some(path) = dependency.as_str() {
                let paths = [id.as_str(), parent(&id)].map(|base| resolve(base, path));
                *dependency = json!(paths.iter().find(|path| exists(path)).unwrap_or(&paths[0]));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each app's id, followed by its dependencies.
    fn read(value: Value) -> Vec<String> {
        let mut apps: Vec<_> = apps(value).unwrap().apps.into_iter().map(App::from).collect();
        settle(&mut apps);
        let read = |app: &Value| {
            let paths = [vec![app["id"].clone()], absolute(app, "")].concat();
            let paths: Vec<_> = paths.iter().filter_map(Value::as_str).collect();
            paths.join(" ")
        };
        apps.iter().map(|app| read(&app.shown)).collect()
    }

    #[test]
    fn apps_of_every_form_have_absolute_paths() {
        let app =
            |id: &str, dependencies: &[&str]| json!({"id": id, "cmd": "x", "dependencies": dependencies});
        let group = json!({"id": "farm", "dependencies": ["/sun"], "apps": [app("cow", &["field"])], "groups": [
            {"id": "field", "dependencies": ["../rain"], "apps": [app("grass", &["/sun", "./seed"]), app("seed", &[])], "groups": []},
        ]});
        let in_group = [
            "/farm/cow /sun /farm/field",
            "/farm/field/grass /sun /farm/rain /sun /farm/field/seed",
            "/farm/field/seed /sun /farm/rain",
        ];
        let list = json!([app("cow", &["hay"]), app("/hay", &["../rain", "/sun"])]);
        let table = [
            (app("cow", &[]), &["/cow"][..]),
            (list, &["/cow /hay", "/hay /rain /sun"]),
            (json!({"apps": [app("/a/cow", &["/a"])]}), &["/a/cow /a"]),
            (json!({"app": app("/cow", &[])}), &["/cow"]),
            (group, &in_group),
        ];
        for (value, expected) in table {
            assert_eq!(read(value.clone()), expected, "{value}");
        }
    }

    #[test]
    fn groups_complete_the_apps_of_a_marathon() {
        let app = json!({"id": "/farm/cow", "cmd": "x", "dependencies": ["/hay"]});
        let groups = json!({"id": "/", "apps": [], "groups": [
            {"id": "/farm", "dependencies": ["/sun"], "apps": [app], "pods": [{"id": "/farm/pen", "containers": []}]},
        ]});
        let mut apps = vec![App::from(app)];
        complete(&mut apps, groups).unwrap();
        assert_eq!(apps[0].shown["dependencies"], json!(["/sun", "/hay"]));
        assert_eq!((apps.len(), apps[1].id()), (2, "/farm/pen"));
    }

    #[test]
    fn everything_that_is_no_app_is_named() {
        let chronos = json!({"schedule": "R//P1D", "name": "x", "command": "x", "cpus": "0.1", "container": {"image": "x"}});
        let table = [
            (json!({"id": "a", "instances": 2}), "/a: it has no cmd"),
            (json!({"name": "x", "version": "1"}), "this is neither"),
            (
                json!({"apiVersion": "v1", "kind": "Pod", "args": []}),
                "this is a Kubernetes object",
            ),
            (json!({"image": "web:1", "args": ["x"]}), "this is neither"),
            (chronos, "this is a Chronos job"),
            (json!("hello"), "this is neither"),
        ];
        for (value, expected) in table {
            let found = apps(value.clone()).unwrap();
            assert!(
                found.apps.is_empty() && found.others.len() == 1,
                "{value}: {found:?}"
            );
            assert!(found.others[0].starts_with(expected), "{found:?}");
        }
        for (value, expected) in [
            (json!({"cmd": "x", "env": {}}), "an app has no id"),
            (
                json!({"id": "g", "apps": [{"id": "a", "cmd": "x", "mem": "much"}]}),
                "/g/a: mem is \"much\"",
            ),
        ] {
            assert!(apps(value).unwrap_err().starts_with(expected));
        }
    }
}
