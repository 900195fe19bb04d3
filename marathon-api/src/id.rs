//! The ids of apps and groups, which are paths (`PathId.scala`), and the ids of tasks (`Task.scala`).

use serde_json::Value;

use crate::error::{ValidationError, undefined};
use crate::limits::MAX_ID_BYTES;

/// The last segments of the API's routes. An id that ends with one of them could not be addressed.
const RESERVED: [&str; 3] = ["restart", "tasks", "versions"];

/// Whether the text has the form of an absolute or relative id: each part between slashes is a name, `..` or empty.
pub fn is_well_formed(text: &str) -> bool {
    let mut names = text.split('/');
    names.all(|name| matches!(name, "" | "..") || is_name(name, b"-."))
}

/// Whether the text consists of lower-case letters and digits, with any of the `separators` between them.
pub(crate) fn is_name(text: &str, separators: &[u8]) -> bool {
    let is_alphanumeric = |byte: &u8| byte.is_ascii_lowercase() || byte.is_ascii_digit();
    let bytes = text.as_bytes();
    bytes.first().is_some_and(is_alphanumeric)
        && bytes.last().is_some_and(is_alphanumeric)
        && bytes
            .iter()
            .all(|byte| is_alphanumeric(byte) || separators.contains(byte))
}

/// Whether any version of Marathon can have an app with this absolute id. Only then may it become part of a URL or of a configuration.
pub fn is_app_id(id: &str) -> bool {
    let is_segment = |segment: &str| {
        let is_allowed = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || "-.".contains(c);
        segment.starts_with(|c: char| c.is_ascii_alphanumeric()) && segment.chars().all(is_allowed)
    };
    id.len() <= 1024
        && id
            .strip_prefix('/')
            .is_some_and(|path| path.split('/').all(is_segment))
}

/// Rejects an absolute id that no new app or group can have. Records and tasks are named after it.
pub fn check_new(id: &str) -> Result<(), ValidationError> {
    problem(id).map_or(Ok(()), |error| Err(ValidationError::invalid("/id", &error)))
}

/// Why no new app or group can have this absolute id.
pub(crate) fn problem(id: &str) -> Option<String> {
    let mut names = id.split('/').filter(|name| !name.is_empty());
    let is_host_name = |name: &str| name.split('.').all(|label| is_name(label, b"-"));
    if id.len() > MAX_ID_BYTES {
        Some(format!(
            "has {} bytes, but at most {MAX_ID_BYTES} are allowed",
            id.len()
        ))
    } else if !names.clone().all(is_host_name) {
        let error = "names can only have lower-case letters, digits, hyphens and dots, and each part between dots must begin and end with a letter or a digit";
        Some(error.to_owned())
    } else if names.next_back().is_some_and(|last| RESERVED.contains(&last)) {
        let reserved = RESERVED.join(", ");
        Some(format!(
            "must not end with any of the following reserved keywords: {reserved}, ., .."
        ))
    } else {
        None
    }
}

/// The absolute form of `path`. A relative one starts at `base`, which is absolute.
pub fn resolve(base: &str, path: &str) -> String {
    let start = if path.starts_with('/') { "" } else { base };
    let mut parts: Vec<&str> = Vec::new();
    for part in start.split('/').chain(path.split('/')) {
        match part {
            "" | "." => {}
            ".." => drop(parts.pop()),
            part => parts.push(part),
        }
    }
    format!("/{}", parts.join("/"))
}

/// The id that a definition in the group `base` has.
pub fn read_id(base: &str, definition: &Value) -> Result<String, ValidationError> {
    let id = definition["id"].as_str();
    let id = id.ok_or_else(|| ValidationError::invalid_json("/id", &undefined("id", definition)))?;
    Ok(resolve(base, id))
}

/// The group in which an app or a group is. The root is in itself.
pub fn parent(id: &str) -> &str {
    match id.rsplit_once('/') {
        Some(("", _)) | None => "/",
        Some((parent, _)) => parent,
    }
}

/// The top-level group around an app, if it is in one.
pub fn top_level_group(id: &str) -> Option<&str> {
    let (name, _) = id.strip_prefix('/')?.split_once('/')?;
    Some(&id[..=name.len()])
}

/// Whether `id` is inside the group `group`, at any depth.
pub fn is_below(id: &str, group: &str) -> bool {
    let rest = id.strip_prefix(group.trim_end_matches('/'));
    id != group && rest.is_some_and(|rest| rest.starts_with('/'))
}

/// An id as part of another name, such as a task's: `shop_web` for `/shop/web`. Ids contain no `_`.
pub fn flatten(id: &str) -> String {
    id.trim_start_matches('/').replace('/', "_")
}

/// The absolute id that [`flatten`] has turned into this name.
pub fn unflatten(name: &str) -> String {
    format!("/{}", name.replace('_', "/"))
}

/// The id of the app to which a task with this id belongs.
pub fn app_of(id: &str) -> Option<String> {
    let (prefix, _) = instance_of(id).rsplit_once(['.', '_'])?;
    Some(unflatten(prefix))
}

/// A task's id without the container's name and the number of the attempt. Tasks that were taken over can have the ids of any
/// version of the original, and these parts are optional there.
pub fn instance_of(id: &str) -> &str {
    let is_number = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    let id = id
        .rsplit_once('.')
        .filter(|(_, attempt)| is_number(attempt))
        .map_or(id, |(rest, _)| rest);
    let containers = ["._app", ".$anon"];
    containers
        .into_iter()
        .find_map(|name| id.strip_suffix(name))
        .unwrap_or(id)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_id_is_made_of_host_names_and_can_be_addressed() {
        for valid in ["/", "/a", "/shop/web.v2", "/a--b", "/tasks/worker", "/my-tasks"] {
            assert_eq!(problem(valid), None, "{valid}");
        }
        for invalid in [
            "/A",
            "/a_b",
            "/a-",
            "/a..b",
            "/a-.b",
            "/a/tasks",
            "/restart",
            "/a/versions",
        ] {
            assert!(check_new(invalid).is_err(), "{invalid}");
        }
    }

    #[test]
    fn ids_of_every_version_name_their_app_and_their_instance() {
        let uuid = "759afd71-015b-11f2-a5ab-da8c1767507f";
        for app in ["/web", "/shop/web", "/a.b/1.2", "/a.instance-b", "/7"] {
            let prefix = app[1..].replace('/', "_");
            for (kind, rest) in [
                ("_", ""),
                (".", ""),
                (".", ".3"),
                (".marathon-", ".$anon"),
                (".marathon-", ".$anon.2"),
                (".marathon-", "._app.1"),
                (".instance-", "._app.12"),
            ] {
                let instance = format!("{prefix}{kind}{uuid}");
                let id = format!("{instance}{rest}");
                assert_eq!(app_of(&id).as_deref(), Some(app), "{id}");
                assert_eq!(instance_of(&id), instance);
            }
        }
    }
}
