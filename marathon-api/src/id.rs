//! The ids of apps and groups, which are paths (`PathId.scala`).

use serde_json::Value;

use super::error::ValidationError;
use super::schema;

/// The longest id of a new app or group. Mesos names folders after tasks, and such a name can have 255 bytes. The id of a task has
/// up to 65 more than that of its app.
const MAX_LENGTH: usize = 190;

/// Refuses an absolute id that no new app or group can have. Records and tasks are named after it.
pub fn check_new(id: &str) -> Result<(), ValidationError> {
    if !schema::is_id(id) {
        let error = "names can only have lower-case letters, digits, hyphens and dots, and begin and end with a letter or a digit";
        return Err(ValidationError::invalid("/id", error));
    }
    if id.len() > MAX_LENGTH {
        let error = format!("has {} bytes, and {MAX_LENGTH} are allowed", id.len());
        return Err(ValidationError::invalid("/id", &error));
    }
    Ok(())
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
    let id = id.ok_or_else(|| ValidationError::invalid_json("/id", &schema::missing("id", definition)))?;
    Ok(resolve(base, id))
}

/// The group in which an app or a group is. The root is in itself.
pub fn parent(id: &str) -> &str {
    match id.rsplit_once('/') {
        Some(("", _)) | None => "/",
        Some((parent, _)) => parent,
    }
}

/// Whether `id` is inside the group `group`, at any depth.
pub fn is_below(id: &str, group: &str) -> bool {
    let rest = id.strip_prefix(group.trim_end_matches('/'));
    id != group && rest.is_some_and(|rest| rest.starts_with('/'))
}
