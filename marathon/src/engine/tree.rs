//! The tree of groups with its apps, and its changes.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::definition::{self, VersionInfo};
use mesoscloud_marathon_api::error::ValidationError;
use mesoscloud_marathon_api::id;
use mesoscloud_marathon_api::shared::Shared;
use mesoscloud_marathon_api::support::check_support;
use mesoscloud_marathon_api::time::Timestamp;
use mesoscloud_marathon_api::validate::check_app;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// A group without what is in it.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Group {
    /// Absolute ids of the apps and groups that are deployed before this group.
    dependencies: Vec<String>,
    /// The time of the last change in it.
    pub version: String,
}

/// All groups and apps, by their ids. One of the groups is the root, `/`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct RootGroup {
    pub groups: BTreeMap<String, Group>,
    pub apps: BTreeMap<String, Shared<App>>,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct GroupUpdate {
    pub dependencies: Option<Vec<String>>,
    pub apps: Option<Vec<Value>>,
    pub groups: Option<Vec<Value>>,
    pub scale_by: Option<f64>,
}

impl RootGroup {
    /// The root alone.
    pub fn empty() -> Self {
        let mut root = Self::default();
        root.group("/").version = Timestamp::now().to_string();
        root
    }

    /// A group as the API shows it, with the apps that `show` does not leave out, and with the groups in it if `is_deep`.
    pub fn to_json(&self, id: &str, is_deep: bool, show: &dyn Fn(&App) -> Option<Value>) -> Option<Value> {
        let group = self.groups.get(id)?;
        let apps = self.apps.values().filter(|app| id::parent(&app.id) == id);
        let groups = self.groups.keys().filter(|inner| is_deep && is_child(inner, id));
        let mut shown = json!({
            "id": id,
            "dependencies": group.dependencies,
            "version": group.version,
            "apps": apps.filter_map(|app| show(app)).collect::<Vec<_>>(),
            "groups": groups.filter_map(|inner| self.to_json(inner, is_deep, show)).collect::<Vec<_>>(),
            "pods": [],
        });
        if is_child(id, "/") {
            shown["enforceRole"] = json!(false);
        }
        Some(shown)
    }

    /// A group, which is created with those around it if it is missing.
    fn group(&mut self, id: &str) -> &mut Group {
        if id != "/" {
            self.group(id::parent(id));
        }
        self.groups.entry(id.to_owned()).or_default()
    }

    /// Adds an app, or changes the one with this id.
    pub fn put_app(&mut self, app: App) -> Result<(), ValidationError> {
        if !self.apps.contains_key(&app.id) {
            id::check_new(&app.id)?;
        }
        self.group(id::parent(&app.id));
        self.apps.insert(app.id.clone(), app.into());
        Ok(())
    }

    /// Removes a group with everything in it. The root itself stays.
    pub fn remove_group(&mut self, id: &str) {
        let is_inside = |inner: &str| inner == id || id::is_below(inner, id);
        self.apps.retain(|app, _| !is_inside(app));
        self.groups.retain(|group, _| group == "/" || !is_inside(group));
    }

    /// Changes a group as a request says. Its `apps` and `groups` take the place of all that were there.
    pub fn update_group(&mut self, id: &str, update: &Value) -> Result<(), ValidationError> {
        if !self.groups.contains_key(id) {
            id::check_new(id)?;
        }
        check_support(update)?;
        let update: GroupUpdate = definition::read(update.clone())?;
        if let Some(factor) = update.scale_by {
            for app in self.apps.values_mut().filter(|app| id::is_below(&app.id, id)) {
                #[allow(clippy::cast_possible_truncation)] // Nobody has so many instances.
                let instances = (f64::from(app.instances) * factor).ceil() as i32;
                app.instances = instances.max(0);
            }
            return Ok(());
        }
        let group = self.group(id);
        if let Some(dependencies) = update.dependencies {
            let absolute = dependencies.iter().map(|path| id::resolve(id, path));
            group.dependencies = absolute.collect();
        }
        if let Some(apps) = update.apps {
            let mut gone: BTreeSet<String> = self.apps.keys().cloned().collect();
            gone.retain(|app| id::parent(app) == id);
            for (index, definition) in apps.iter().enumerate() {
                let put = read_app(id, definition, &self.apps).and_then(|app| {
                    gone.remove(&app.id);
                    self.put_app(app)
                });
                put.map_err(|refusal| refusal.within(&format!("/apps({index})")))?;
            }
            self.apps.retain(|app, _| !gone.contains(app));
        }
        if let Some(groups) = update.groups {
            let mut gone: BTreeSet<String> = self.groups.keys().cloned().collect();
            gone.retain(|inner| is_child(inner, id));
            for (index, update) in groups.iter().enumerate() {
                let updated = id::read_id(id, update)
                    .and_then(|inner| self.update_group(&inner, update).map(|()| gone.remove(&inner)));
                updated.map_err(|refusal| refusal.within(&format!("/groups({index})")))?;
            }
            for inner in gone {
                self.remove_group(&inner);
            }
        }
        Ok(())
    }

    /// Undoes what a deployment changed from `original` to `target`, and nothing else (`DeploymentPlanReverter.scala`).
    pub fn revert(&mut self, original: &Self, target: &Self) {
        for (id, old) in &original.groups {
            if target.groups.get(id) != Some(old) {
                self.group(id).dependencies.clone_from(&old.dependencies);
            }
        }
        for (id, old) in &original.apps {
            if target.apps.get(id) != Some(old) {
                self.apps.insert(id.clone(), old.clone());
                self.group(id::parent(id));
            }
        }
        self.apps
            .retain(|id, _| original.apps.contains_key(id) || !target.apps.contains_key(id));
        // Inner groups first, so that the ones around them are empty then.
        for id in target.groups.keys().rev() {
            let mut others = self.apps.keys().chain(self.groups.keys());
            if !original.groups.contains_key(id) && !others.any(|inner| id::is_below(inner, id)) {
                self.groups.remove(id);
            }
        }
    }

    /// Assigns service ports, and gives everything that differs from `original` the new version
    /// (`GroupVersioningUtil.scala`).
    pub fn complete(&mut self, original: &Self, version: &str) {
        let present = original.apps.values().chain(self.apps.values());
        let mut taken: BTreeSet<u16> = present.flat_map(|app| app.service_ports()).collect();
        for (id, app) in &mut self.apps {
            let old = original.apps.get(id);
            if old.is_some_and(|old| old.is(app)) {
                continue;
            }
            app.assign_service_ports(
                &mut taken,
                &old.map(|old| old.service_ports()).unwrap_or_default(),
            );
            match old.filter(|old| app.runs_like(old)) {
                Some(old) if app.instances == old.instances => {
                    app.clone_from(old);
                    continue;
                }
                Some(_) => version.clone_into(&mut app.version_info.last_scaling_at),
                None => {
                    app.version_info = VersionInfo {
                        last_scaling_at: version.to_owned(),
                        last_config_change_at: version.to_owned(),
                    }
                }
            }
            version.clone_into(&mut app.version);
        }
        let mut changed = BTreeSet::from(["/"]);
        for app in self.apps.values().filter(|app| app.version == version) {
            let mut group = id::parent(&app.id);
            while changed.insert(group) {
                group = id::parent(group);
            }
        }
        for (id, group) in &mut self.groups {
            if group.version.is_empty() || changed.contains(id.as_str()) {
                version.clone_into(&mut group.version);
            }
        }
    }

    /// The apps in the order of their dependencies: those of each list only need apps of the lists before it.
    pub fn in_order(&self) -> Result<Vec<Vec<&App>>, ValidationError> {
        // Every change asks for the order, and usually nothing depends on anything.
        let of_apps = self.apps.values().map(|app| &app.dependencies);
        let of_groups = self.groups.values().map(|group| &group.dependencies);
        if of_apps.chain(of_groups).all(Vec::is_empty) {
            return Ok(vec![self.apps.values().map(|app| &**app).collect()]);
        }
        let mut order = Vec::new();
        let mut missing: BTreeSet<&str> = self.apps.keys().map(String::as_str).collect();
        while !missing.is_empty() {
            let is_next = |id: &&str| !self.needs_any(id, &missing);
            let (next, rest): (BTreeSet<&str>, _) = missing.iter().copied().partition(is_next);
            if next.is_empty() {
                let error = "Dependency graph has cyclic dependencies.";
                return Err(ValidationError::invalid("/", error));
            }
            missing = rest;
            order.push(next.into_iter().map(|id| &*self.apps[id]).collect());
        }
        Ok(order)
    }

    /// Whether an app depends on one of the others, itself or through one of the groups around it.
    fn needs_any(&self, id: &str, others: &BTreeSet<&str>) -> bool {
        let mut named: Vec<&String> = self.apps[id].dependencies.iter().collect();
        let mut group = id::parent(id);
        loop {
            let dependencies = self.groups.get(group).map(|group| &group.dependencies);
            named.extend(dependencies.into_iter().flatten());
            if group == "/" {
                break;
            }
            group = id::parent(group);
        }
        named.into_iter().any(|named| {
            let inside = format!("{}/", named.trim_end_matches('/'));
            let mut next = others.range::<str, _>((Bound::Excluded(inside.as_str()), Bound::Unbounded));
            others.contains(named.as_str()) || next.next().is_some_and(|id| id.starts_with(&inside))
        })
    }
}

fn is_child(id: &str, group: &str) -> bool {
    id != "/" && id::parent(id) == group
}

/// Reads an app of a group. Ids in it are relative to the group. It is the next version of the one that was there `before`.
fn read_app(
    group: &str,
    definition: &Value,
    before: &BTreeMap<String, Shared<App>>,
) -> Result<App, ValidationError> {
    let id = id::read_id(group, definition)?;
    let mut definition = definition.clone();
    let dependencies = definition.get_mut("dependencies").and_then(Value::as_array_mut);
    for dependency in dependencies.into_iter().flatten() {
        if let Some(path) = dependency.as_str() {
            *dependency = json!(id::resolve(group, path));
        }
    }
    let mut app = App::read(None, Some(&id), &definition)?;
    check_app(&app)?;
    if let Some(before) = before.get(&id) {
        app.version_info.clone_from(&before.version_info);
    }
    Ok(app)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn apps_wait_for_what_they_and_their_groups_depend_on() {
        let app =
            |id: &str, dependencies: &[&str]| json!({"id": id, "cmd": "x", "dependencies": dependencies});
        let shop = json!({"groups": [
            {"id": "db", "apps": [app("a", &[]), app("b", &["a"])]},
            {"id": "web", "dependencies": ["/db"], "apps": [app("c", &["/nothing"])]},
        ]});
        let mut root = RootGroup::empty();
        root.update_group("/", &shop).unwrap();
        let order = root.in_order().unwrap();
        let ids = order
            .iter()
            .map(|apps| apps.iter().map(|app| app.id.as_str()).collect::<Vec<_>>());
        assert_eq!(ids.collect::<Vec<_>>(), [["/db/a"], ["/db/b"], ["/web/c"]]);
    }

    #[test]
    fn new_ids_are_checked_wherever_they_come_from() {
        let long = "a/".repeat(100_000);
        let app = |id: &str| json!({"apps": [{"id": id, "cmd": "x"}]});
        for (id, update, expected) in [
            ("/web~1", json!({}), Some("/id")),
            ("/shop_web", json!({}), Some("/id")),
            ("/shop/web", json!({}), None),
            (format!("/{long}b").as_str(), json!({}), Some("/id")),
            ("/", json!({"groups": [{"id": long}]}), Some("/groups(0)/id")),
            ("/", app(&long), Some("/apps(0)/id")),
            ("/shop", app(&"a".repeat(184)), None),
            ("/shop", app(&"a".repeat(185)), Some("/apps(0)/id")),
        ] {
            let mut root = RootGroup::empty();
            let refusal = root.update_group(id, &update).err();
            let path = refusal.map(|refusal| json!(refusal.violations[0].path));
            let id = &id[..id.len().min(20)];
            assert_eq!(path, expected.map(|path| json!(path)), "{id}");
        }
    }

    #[test]
    fn what_was_stored_with_a_long_id_can_be_changed() {
        let (mut root, id) = (RootGroup::empty(), format!("/{}", "a".repeat(250)));
        let app = App::read(None, Some(&id), &json!({"cmd": "x"})).unwrap();
        root.apps.insert(id.clone(), app.into());
        let update = json!({"apps": [{"id": id, "cmd": "y"}]});
        root.update_group("/", &update).unwrap();
        assert_eq!(root.apps[&id].cmd.as_deref(), Some("y"));
    }
}
