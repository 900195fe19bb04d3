//! What a path below `/v2/apps` refers to. The id of an app can contain the words of the routes, such as `tasks`, so this depends on
//! which apps exist.

use mesoscloud_marathon_api::id;

/// What is addressed of an app.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Resource<'a> {
    App,
    Tasks,
    Task(&'a str),
    Versions,
    Version(&'a str),
    Restart,
}

/// The absolute id of the app, and what is addressed of it. An app that exists is preferred. At most one does, because no app is inside
/// of another.
pub fn resolve<'a>(method: &str, path: &[&'a str], exists: impl Fn(&str) -> bool) -> (String, Resource<'a>) {
    let of_app = match path {
        [app @ .., "tasks"] => Some((app, Resource::Tasks)),
        [app @ .., "versions"] => Some((app, Resource::Versions)),
        [app @ .., "restart"] => Some((app, Resource::Restart)),
        _ => None,
    };
    let item = match path {
        [app @ .., "tasks", task] => Some((app, Resource::Task(task))),
        [app @ .., "versions", version] => Some((app, Resource::Version(version))),
        _ => None,
    };
    let absolute = |segments: &[&str]| id::resolve("/", &segments.join("/"));
    let whole = (absolute(path), Resource::App);
    let parts = [of_app, item].into_iter().flatten();
    let parts = parts.map(|(app, resource)| (absolute(app), resource));
    let mut parts = parts.filter(|(app, _)| app != "/");
    if let Some(found) = parts.clone().find(|(app, _)| exists(app)) {
        found
    } else if exists(&whole.0) || matches!(method, "PUT" | "PATCH") {
        whole
    } else {
        parts.next().unwrap_or(whole)
    }
}

/// The group in an id that ends in `*`, which stands for all apps in it.
pub fn wildcard(id: &str) -> Option<&str> {
    id.ends_with("/*").then(|| id::parent(id))
}

#[cfg(test)]
mod tests {
    use super::Resource::{App, Restart, Task, Tasks, Version, Versions};
    use super::*;

    #[test]
    fn everything_of_every_stored_app_can_be_addressed() {
        let words = ["a", "tasks", "versions", "restart"];
        let mut ids: Vec<Vec<&str>> = words.map(|word| vec![word]).into();
        for index in 0..20 {
            ids.extend(words.map(|word| [ids[index].as_slice(), &[word]].concat()));
        }
        for names in ids {
            let id = format!("/{}", names.join("/"));
            for (method, rest, resource) in [
                ("GET", [].as_slice(), App),
                ("PUT", &[], App),
                ("DELETE", &[], App),
                ("GET", &["tasks"], Tasks),
                ("DELETE", &["tasks", "t"], Task("t")),
                ("GET", &["versions"], Versions),
                ("GET", &["versions", "v"], Version("v")),
                ("POST", &["restart"], Restart),
            ] {
                // As segments, and with encoded slashes.
                for app in [names.as_slice(), &[id.as_str()]] {
                    let found = resolve(method, &[app, rest].concat(), |other| other == id);
                    assert_eq!(found, (id.clone(), resource), "{method} {app:?} {rest:?}");
                }
            }
        }
    }

    #[test]
    fn without_an_app_the_method_decides() {
        for (method, path, id, resource) in [
            ("GET", "a/tasks", "/a", Tasks),
            ("GET", "g/*/tasks", "/g/*", Tasks),
            ("GET", "tasks", "/tasks", App),
            ("POST", "a/restart", "/a", Restart),
            ("DELETE", "a/tasks/b", "/a", Task("b")),
            ("PUT", "a/tasks/b", "/a/tasks/b", App),
        ] {
            let segments: Vec<&str> = path.split('/').collect();
            assert_eq!(resolve(method, &segments, |_| false), (id.to_owned(), resource));
        }
        assert_eq!(["/*", "/g/*", "/g*"].map(wildcard), [Some("/"), Some("/g"), None]);
    }
}
