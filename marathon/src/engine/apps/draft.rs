//! A change of groups and apps while it is being made. It costs as much as it touches, however large the tree is.

use std::collections::{BTreeMap, BTreeSet};

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::definition::VersionInfo;
use mesoscloud_marathon_api::error::ValidationError;
use mesoscloud_marathon_api::id;
use mesoscloud_marathon_api::shared::Shared;
use mesoscloud_marathon_api::validate::{Policy, check_resident_update};

use super::overlay::Overlay;
use super::service_ports::ServicePorts;
use super::size::json_size;
use super::tree::{Group, ROOT, Tree, path_to_root};

/// How many apps one request can define, and how many groups it can create.
pub const MAX_PER_REQUEST: usize = 10_000;
/// How many names a new id can have. `/v2/groups` nests two levels of JSON for each, and common parsers read 128.
const MAX_DEPTH: usize = 50;
/// The largest definition of an app. Mesos and ZooKeeper accept messages up to 1 MB.
const MAX_DEFINITION: usize = 512 * 1024;

/// The tree as it will be if the change is accepted. Versions and service ports are assigned at the end, by [`Self::complete`].
#[derive(Debug)]
pub struct Draft<'a> {
    pub(in crate::engine) groups: Overlay<'a, Group>,
    pub(in crate::engine) apps: Overlay<'a, Shared<App>>,
    pub(in crate::engine) policy: &'a Policy,
    /// Apps whose tasks are replaced even if their configuration stays the same.
    restarted: BTreeSet<String>,
    defined_apps: usize,
    created_groups: usize,
}

impl<'a> Draft<'a> {
    pub(in crate::engine) fn new(
        groups: &'a BTreeMap<String, Group>,
        apps: &'a BTreeMap<String, Shared<App>>,
        policy: &'a Policy,
    ) -> Self {
        Self {
            groups: Overlay::new(groups),
            apps: Overlay::new(apps),
            policy,
            restarted: BTreeSet::new(),
            defined_apps: 0,
            created_groups: 0,
        }
    }

    pub fn app(&self, id: &str) -> Option<&App> {
        self.apps.get(id).map(|app| &**app)
    }

    pub fn has_group(&self, id: &str) -> bool {
        self.groups.get(id).is_some()
    }

    /// Adds an app, or replaces the one with its id. Its `version` and `version_info` are ignored.
    pub fn put_app(&mut self, app: App) -> Result<(), ValidationError> {
        if self.app(&app.id).is_none() {
            check_new_id(&app.id)?;
        }
        self.defined_apps += 1;
        check_count(self.defined_apps, "define", "apps")?;
        self.restore_app(app.into());
        check_count(self.created_groups, "create", "groups")
    }

    /// Adds a group, unless it exists.
    pub(in crate::engine) fn put_group(&mut self, id: &str) -> Result<(), ValidationError> {
        if !self.has_group(id) {
            check_new_id(id)?;
        }
        self.create_groups(id);
        check_count(self.created_groups, "create", "groups")
    }

    /// Changes the number of an app's instances. Returns whether there is such an app.
    pub fn scale_app(&mut self, id: &str, scale: impl FnOnce(i32) -> i32) -> bool {
        let app = self.apps.get_mut(id);
        app.map(|app| app.instances = scale(app.instances).max(0))
            .is_some()
    }

    /// Has all tasks of an app replaced. Returns whether there is such an app.
    pub fn restart_app(&mut self, id: &str) -> bool {
        self.restarted.insert(id.to_owned());
        self.apps.get_mut(id).is_some()
    }

    /// Returns whether there was such an app.
    pub fn remove_app(&mut self, id: &str) -> bool {
        self.apps.remove(id)
    }

    /// Removes a group with everything in it, and returns whether there was one. The root is only emptied.
    pub fn remove_group(&mut self, id: &str) -> bool {
        for app in self.apps.below(id).map(str::to_owned).collect::<Vec<_>>() {
            self.apps.remove(&app);
        }
        for group in self.groups.below(id).map(str::to_owned).collect::<Vec<_>>() {
            self.groups.remove(&group);
        }
        if id == ROOT {
            self.set_dependencies(id, Vec::new());
            return true;
        }
        self.groups.remove(id)
    }

    /// Puts back an app that was accepted before, so no rule is applied to it again.
    pub(in crate::engine) fn restore_app(&mut self, app: Shared<App>) {
        let id = app.id.clone();
        self.create_groups(id::parent(&id));
        self.apps.insert(&id, app);
    }

    /// Sets the dependencies of a group, which is created if it is missing.
    pub(in crate::engine) fn set_dependencies(&mut self, id: &str, dependencies: Vec<String>) {
        self.create_groups(id);
        if let Some(group) = self.groups.get_mut(id) {
            group.dependencies = dependencies;
        }
    }

    /// Sets whether a top-level group enforces its role. The apps that it has keep theirs.
    pub fn enforce_role(&mut self, id: &str, is_enforced: bool) {
        if let Some(group) = self.groups.get_mut(id) {
            group.enforce_role = is_enforced;
        }
    }

    /// Creates a group and those around it, as far as they are missing.
    fn create_groups(&mut self, id: &str) {
        for group in path_to_root(id) {
            if self.has_group(group) {
                break;
            }
            let is_top_level = group != ROOT && id::parent(group) == ROOT;
            let new = Group {
                enforce_role: is_top_level && self.policy.new_groups_enforce_role,
                ..Group::default()
            };
            self.groups.insert(group, new);
            self.created_groups += 1;
        }
    }

    /// Forgets what turned out to be no change, assigns service ports, and gives the rest the new version
    /// (`GroupVersioningUtil.scala`). `unfinished` gets the apps that change, and returns those that their deployments still work on.
    pub(in crate::engine) fn complete(
        &mut self,
        version: &str,
        ports: &ServicePorts,
        unfinished: impl FnOnce(&[&str]) -> BTreeSet<String>,
    ) -> Result<(), ValidationError> {
        self.resolve_shared_ids()?;
        let mut configured = Vec::new();
        for (old, app) in self.apps.changes_mut() {
            let is_restarted = self.restarted.contains(&app.id);
            let is_same = old.is_some_and(|old| adopt(app, old, ports));
            if !is_same || is_restarted {
                version.clone_into(&mut app.version);
                app.version_info = VersionInfo {
                    last_scaling_at: version.to_owned(),
                    last_config_change_at: version.to_owned(),
                };
            } else if old.is_some_and(|old| old.instances != app.instances) {
                version.clone_into(&mut app.version);
                version.clone_into(&mut app.version_info.last_scaling_at);
            }
            if !is_same {
                configured.push(&mut **app);
            }
        }
        ports.assign(&mut configured)?;
        configured.into_iter().try_for_each(|app| check_size(app))?;
        self.continue_unfinished(version, unfinished);
        self.apps.discard_unchanged(|old, new| old.version == new.version);
        for (id, old, new) in self.apps.changes() {
            if let (Some(old), Some(new)) = (old, new) {
                check_resident_update(old, new).map_err(|error| error.within(&format!("/app({id})")))?;
            }
        }
        self.groups.discard_unchanged(|old, new| {
            old.dependencies == new.dependencies && old.enforce_role == new.enforce_role
        });
        self.renew_groups(version);
        Ok(())
    }

    /// A change that ends a deployment goes on with the apps that it sends again unchanged. Otherwise they would keep their old tasks for
    /// good, although the client has asked twice for their new definitions.
    fn continue_unfinished(&mut self, version: &str, unfinished: impl FnOnce(&[&str]) -> BTreeSet<String>) {
        let changes = self.apps.changes();
        let changed = changes.filter(|(_, _, new)| new.is_none_or(|new| new.version == version));
        let unfinished = unfinished(&changed.map(|(id, ..)| id).collect::<Vec<_>>());
        for (_, app) in self.apps.changes_mut() {
            if unfinished.contains(&app.id) {
                version.clone_into(&mut app.version);
                version.clone_into(&mut app.version_info.last_scaling_at);
            }
        }
    }

    /// An app and a group cannot have the same id. A new app takes the place of a group without apps, such as the one that a deleted
    /// app leaves behind (`RootGroup.scala`).
    fn resolve_shared_ids(&mut self) -> Result<(), ValidationError> {
        let apps = self.apps.changes().map(|(id, ..)| id);
        let ids = apps.chain(self.groups.changes().map(|(id, ..)| id));
        let shared = ids.filter(|id| self.app(id).is_some() && self.has_group(id));
        for id in shared.map(str::to_owned).collect::<Vec<_>>() {
            if self.groups.is_changed(&id) || self.apps.below(&id).next().is_some() {
                let error = "Groups and Applications may not have the same identifier.";
                return Err(ValidationError::invalid("/", error));
            }
            self.remove_group(&id);
        }
        Ok(())
    }

    /// Gives the version to the root and to every group in which something changes.
    fn renew_groups(&mut self, version: &str) {
        let apps = self.apps.changes().map(|(id, ..)| id::parent(id));
        let changed = apps.chain(self.groups.changes().map(|(id, ..)| id));
        let mut renewed = BTreeSet::from([ROOT]);
        for id in changed {
            for group in path_to_root(id) {
                if !renewed.insert(group) {
                    break;
                }
            }
        }
        for id in renewed.into_iter().map(str::to_owned).collect::<Vec<_>>() {
            if let Some(group) = self.groups.get_mut(&id) {
                version.clone_into(&mut group.version);
            }
        }
    }

    /// The groups and apps that change, as they are before and after.
    pub(in crate::engine) fn into_difference(self) -> (Tree, Tree) {
        let (groups, apps) = (self.groups.into_difference(), self.apps.into_difference());
        let tree = |groups, apps| Tree { groups, apps };
        (tree(groups.0, apps.0), tree(groups.1, apps.1))
    }
}

/// Gives an app what Marathon has assigned to its `old` definition. Returns whether both then have the same configuration.
fn adopt(app: &mut App, old: &App, ports: &ServicePorts) -> bool {
    app.version.clone_from(&old.version);
    app.version_info.clone_from(&old.version_info);
    app.runs_like(old) || {
        ports.reuse_assigned(app, old);
        app.runs_like(old)
    }
}

fn check_new_id(id: &str) -> Result<(), ValidationError> {
    id::check_new(id)?;
    let depth = id.matches('/').count();
    if depth > MAX_DEPTH {
        let error = format!("is {depth} levels deep, but at most {MAX_DEPTH} are allowed");
        return Err(ValidationError::invalid("/id", &error));
    }
    Ok(())
}

fn check_size(app: &App) -> Result<(), ValidationError> {
    if json_size(app, MAX_DEFINITION) > MAX_DEFINITION {
        let (id, size) = (&app.id, json_size(app, usize::MAX));
        let error =
            format!("the definition of {id} has {size} bytes, but at most {MAX_DEFINITION} are allowed");
        return Err(ValidationError::invalid("/", &error));
    }
    Ok(())
}

fn check_count(count: usize, verb: &str, things: &str) -> Result<(), ValidationError> {
    if count > MAX_PER_REQUEST {
        let error = format!("one request can {verb} at most {MAX_PER_REQUEST} {things}");
        return Err(ValidationError::invalid("/", &error));
    }
    Ok(())
}
