//! What the body of a request to `/v2/groups` changes (`GroupApiService.scala`, `GroupConversion.scala`).

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::error::ValidationError;
use mesoscloud_marathon_api::id;
use mesoscloud_marathon_api::validate::check_scaling;
use serde_json::Value;

use super::draft::Draft;
use super::tree::ROOT;

/// How many dependencies a group can have. They are stored again with every change in it.
const MAX_DEPENDENCIES: usize = 1000;

/// Definitions by their absolute ids, each with its index in the request.
type Children<'a> = BTreeMap<String, (usize, &'a Value)>;

impl Draft<'_> {
    /// Creates or changes a group. `update` has the form of `schema::GROUP`. Its `apps` and `groups` replace all that were there, and
    /// nothing outside the group is changed.
    pub fn update_group(&mut self, id: &str, update: &Value) -> Result<(), ValidationError> {
        if !update["version"].is_null() {
            let error = "can only be set on the top group of the request";
            return Err(ValidationError::invalid("/version", error));
        }
        self.put_group(id)?;
        if let Some(is_enforced) = update["enforceRole"].as_bool() {
            if is_enforced && (id == ROOT || id::parent(id) != ROOT) {
                let error =
                    format!("enforceRole can only be set for top-level groups, and {id} is not top-level");
                return Err(ValidationError::invalid("/enforceRole", &error));
            }
            self.enforce_role(id, is_enforced);
        }
        if let Some(factor) = update["scaleBy"].as_f64() {
            check_alone(update, "scaleBy")?;
            return self.scale_group(id, factor);
        }
        if let Some(dependencies) = update["dependencies"].as_array() {
            self.update_dependencies(id, dependencies)?;
        }
        if let Some(apps) = read_children(id, update, "apps")? {
            for gone in left_out(self.apps.below(id), id, &apps) {
                self.remove_app(&gone);
            }
            for (app, (index, definition)) in apps {
                self.update_app(&app, definition)
                    .map_err(|error| error.within(&format!("/apps({index})")))?;
            }
        }
        if let Some(groups) = read_children(id, update, "groups")? {
            for gone in left_out(self.groups.below(id), id, &groups) {
                self.remove_group(&gone);
            }
            for (group, (index, update)) in groups {
                self.update_group(&group, update)
                    .map_err(|error| error.within(&format!("/groups({index})")))?;
            }
        }
        Ok(())
    }

    fn update_dependencies(&mut self, id: &str, paths: &[Value]) -> Result<(), ValidationError> {
        let mut seen = BTreeSet::new();
        let absolute = paths
            .iter()
            .filter_map(Value::as_str)
            .map(|path| id::resolve(id, path));
        let dependencies: Vec<String> = absolute.filter(|named| seen.insert(named.clone())).collect();
        let stored = self.groups.get(id).map_or(0, |group| group.dependencies.len());
        if dependencies.len() > MAX_DEPENDENCIES.max(stored) {
            let error = format!("a group can have at most {MAX_DEPENDENCIES} dependencies");
            return Err(ValidationError::invalid("/dependencies", &error));
        }
        self.set_dependencies(id, dependencies);
        Ok(())
    }

    fn update_app(&mut self, id: &str, definition: &Value) -> Result<(), ValidationError> {
        // In a group, dependencies are relative to it.
        let mut definition = Cow::Borrowed(definition);
        if let Some(paths) = definition["dependencies"].as_array() {
            let paths = paths.iter().filter_map(Value::as_str);
            let absolute = paths.map(|path| id::resolve(id::parent(id), path)).collect();
            definition.to_mut()["dependencies"] = absolute;
        }
        let app = App::replace(self.app(id), Some(id), &definition)?;
        let stored = |group: &str| self.groups.get(group).map(|group| group.enforce_role);
        let is_role_enforced = self.policy.is_role_enforced(id, stored);
        let has_role = !definition["role"].is_null();
        self.put_app(self.policy.admit(app, self.app(id), has_role, is_role_enforced)?)
    }

    fn scale_group(&mut self, id: &str, factor: f64) -> Result<(), ValidationError> {
        for id in self.apps.below(id).map(str::to_owned).collect::<Vec<_>>() {
            let Some(present) = self.app(&id) else { continue };
            let instances = (f64::from(present.instances) * factor).ceil();
            if instances > f64::from(i32::MAX) {
                let error = format!("would give {id} more than {} instances", i32::MAX);
                return Err(ValidationError::invalid("/scaleBy", &error));
            }
            #[allow(clippy::cast_possible_truncation)] // It is a whole number, and not too large.
            let instances = instances as i32;
            check_scaling(present, instances).map_err(|error| error.within(&format!("/scaleBy({id})")))?;
            self.scale_app(&id, |_| instances);
        }
        Ok(())
    }
}

/// Rejects an update that has this field and also asks for another change. An `id` only says which group is meant.
pub fn check_alone(update: &Value, field: &str) -> Result<(), ValidationError> {
    let changes = ["apps", "groups", "dependencies", "scaleBy", "version"];
    if changes
        .iter()
        .any(|other| *other != field && !update[other].is_null())
    {
        let error = "not allowed in conjunction with other properties.";
        return Err(ValidationError::invalid(&format!("/{field}"), error));
    }
    Ok(())
}

/// The `apps` or the `groups` of an update, which must be directly in the group. Of several with one id the last one counts, as in the
/// original.
fn read_children<'a>(
    group: &str,
    update: &'a Value,
    field: &str,
) -> Result<Option<Children<'a>>, ValidationError> {
    let Some(definitions) = update[field].as_array() else {
        return Ok(None);
    };
    let mut children = Children::new();
    for (index, definition) in definitions.iter().enumerate() {
        let place = || format!("/{field}({index})");
        let id = id::read_id(group, definition).map_err(|error| error.within(&place()))?;
        if id == ROOT || id::parent(&id) != group {
            let error = format!("Identifier is not child of '{group}'");
            return Err(ValidationError::invalid("/id", &error).within(&place()));
        }
        children.insert(id, (index, definition));
    }
    Ok(Some(children))
}

/// Those of the `ids` that are directly in the group, but not among its new children.
fn left_out<'a>(ids: impl Iterator<Item = &'a str>, group: &str, children: &Children<'_>) -> Vec<String> {
    let ids = ids.filter(|id| id::parent(id) == group && !children.contains_key(*id));
    ids.map(str::to_owned).collect()
}
