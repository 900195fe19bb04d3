//! The two ways back: undoing a deployment that has not ended, and returning a group to an earlier version.

use std::collections::BTreeSet;

use axum::http::StatusCode;
use mesoscloud_marathon_api::app::App;

use super::operations::unknown_deployment;
use crate::engine::apps::deployment::Deployment;
use crate::engine::apps::draft::Draft;
use crate::engine::apps::history::{DELETED_APP_DAYS, MAX_BYTES, MAX_CHANGES, MAX_VERSIONS};
use crate::engine::apps::tree::{Group, ROOT, Tree, below, is_within};
use crate::engine::effects::Key;
use crate::engine::state::State;
use crate::engine::tasks::task::Fitness;
use crate::error::ApiError;

impl State {
    /// Undoes a deployment by another one.
    pub fn roll_back(&mut self, id: &str) -> Result<Deployment, ApiError> {
        let undone = self.deployments.with_id(id);
        let Deployment { original, target, .. } = undone.ok_or_else(|| unknown_deployment(id))?;
        let (original, target) = (original.clone(), target.clone());
        let rollback = self.change(ROOT, true, |draft| {
            draft.revert(&original, &target);
            Ok(())
        })?;
        for (id, restored) in &original.apps {
            if let Some(undone) = target.apps.get(id) {
                self.keep_untouched_tasks(restored, undone, &rollback.version);
            }
        }
        Ok(rollback)
    }

    /// The tasks that an undone deployment has not replaced yet already run the restored configuration. They get its new version, so
    /// that whoever compares a task's version with its app's, here or in a client, finds them up to date.
    fn keep_untouched_tasks(&mut self, restored: &App, undone: &App, version: &str) {
        let restored_from = &restored.version_info.last_config_change_at;
        let undone_from = &undone.version_info.last_config_change_at;
        if restored_from == undone_from {
            return;
        }
        let tasks = self.tasks.of(&restored.id);
        let untouched = tasks.filter(|task| (restored_from..undone_from).contains(&&task.version));
        // The rollback would wait for those that do not serve, so it replaces them. It leaves one that has served to its health checks, if
        // these can kill it: the failure may be brief.
        let untouched = untouched.filter(|task| match task.fitness() {
            Fitness::Failing(_) => task.checks.iter().all(|check| check.max_consecutive_failures > 0),
            fitness => !fitness.is_down(),
        });
        for id in untouched.map(|task| task.id.clone()).collect::<Vec<_>>() {
            if let Some(task) = self.tasks.get_mut(&id) {
                version.clone_into(&mut task.version);
                self.effects.changed.insert(Key::Tasks(restored.id.clone()));
            }
        }
    }

    /// Removes the definitions of apps that were deleted long ago from the groups' versions.
    pub(super) fn expire_history(&mut self) {
        let changes = self.history.expire(&self.apps, self.now);
        self.effects.changed.extend(changes.into_iter().map(Key::History));
    }

    /// A group with everything in it, as it was in this version.
    pub fn group_in_version(&self, id: &str, version: &str) -> Result<Tree, ApiError> {
        for key in self.unreadable.keys() {
            if let Key::App(part) | Key::Tasks(part) | Key::Group(part) = key
                && is_within(part, id)
            {
                let message =
                    format!("Group '{id}' has no earlier versions while a record of '{part}' cannot be read");
                return Err(ApiError::new(StatusCode::NOT_FOUND, message).with_details());
            }
        }
        let groups = self.groups.get_key_value(id).into_iter();
        let groups = groups.chain(below(&self.groups, id));
        let apps = below(&self.apps, id);
        let present = Tree {
            groups: groups.map(|(id, group)| (id.clone(), group.clone())).collect(),
            apps: apps.map(|(id, app)| (id.clone(), app.clone())).collect(),
        };
        let message = match self.history.rewind(id, version, present) {
            Some(tree) if tree.groups.contains_key(id) => return Ok(tree),
            Some(_) => format!("Group '{id}' does not exist in version {version}"),
            None => format!(
                "Group '{id}' is not available in version {version}. Marathon keeps the last {MAX_VERSIONS} versions of a group, at most \
                 {MAX_CHANGES} changes or {} MiB in all, none with an app that was deleted more than {DELETED_APP_DAYS} days ago, and \
                 none from a release that did not support group rollbacks",
                MAX_BYTES >> 20
            ),
        };
        Err(ApiError::new(StatusCode::NOT_FOUND, message).with_details())
    }
}

impl Draft<'_> {
    /// Replaces a group with everything in it by what [`State::group_in_version`] has returned for it.
    pub fn restore_group(&mut self, id: &str, earlier: Tree) {
        self.remove_group(id);
        for (id, group) in earlier.groups {
            self.set_dependencies(&id, group.dependencies);
            self.enforce_role(&id, group.enforce_role);
        }
        for app in earlier.apps.into_values() {
            self.restore_app(app);
        }
    }

    /// Undoes what a deployment changed from `original` to `target`, and nothing else (`DeploymentPlanReverter.scala`). Its apps are
    /// locked, but its groups may have been changed since.
    fn revert(&mut self, original: &Tree, target: &Tree) {
        for id in target.apps.keys() {
            self.remove_app(id);
        }
        for (id, old) in &original.apps {
            self.restore_app(old.clone());
            // A restart is undone too: its tasks may have fetched another image.
            let configured_at = &old.version_info.last_config_change_at;
            if (target.apps.get(id))
                .is_some_and(|new| new.version_info.last_config_change_at != *configured_at)
            {
                self.restart_app(id);
            }
        }
        for (id, old) in &original.groups {
            match target.groups.get(id) {
                Some(new) if !self.has_group(id) || new.dependencies == old.dependencies => {}
                new => self.revert_dependencies(id, Some(old), new),
            }
            if (target.groups.get(id)).is_none_or(|new| new.enforce_role != old.enforce_role) {
                self.enforce_role(id, old.enforce_role);
            }
        }
        // Inner groups come first, so that those around them are empty then.
        for (id, new) in target.groups.iter().rev() {
            if original.groups.contains_key(id) || !self.has_group(id) {
                continue;
            }
            self.revert_dependencies(id, None, Some(new));
            let is_empty = self.apps.below(id).chain(self.groups.below(id)).next().is_none();
            if is_empty && dependencies(self.groups.get(id)).is_empty() {
                self.remove_group(id);
            }
        }
    }

    /// Takes away the dependencies that a group got between `old` and `new`, and gives back those that it lost.
    fn revert_dependencies(&mut self, id: &str, old: Option<&Group>, new: Option<&Group>) {
        let lists = [old, new, self.groups.get(id)].map(dependencies);
        let [in_old, in_new, in_present] = lists.map(BTreeSet::from_iter);
        let restored = lists[0]
            .iter()
            .filter(|id| in_present.contains(id) || !in_new.contains(id));
        let later = lists[2]
            .iter()
            .filter(|id| !in_old.contains(id) && !in_new.contains(id));
        let reverted = restored.chain(later).cloned().collect();
        self.set_dependencies(id, reverted);
    }
}

fn dependencies(group: Option<&Group>) -> &[String] {
    group.map_or(&[], |group| &group.dependencies)
}
