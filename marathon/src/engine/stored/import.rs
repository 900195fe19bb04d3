//! The first records of a state that was taken over from the original.

use std::collections::BTreeSet;

use super::downgrade::DowngradeGuard;
use super::records::Change;
use crate::engine::effects::Key;
use crate::engine::scheduling::plan::is_outdated;
use crate::engine::state::State;

impl State {
    /// All records of a state whose framework, groups, apps, tasks and deployments have just been filled in.
    pub fn into_imported_records(mut self) -> Vec<Change> {
        let mut keys = vec![Key::Framework];
        for (id, group) in &self.groups {
            self.history
                .restore_versions(id.clone(), vec![group.version.clone()]);
            keys.push(Key::Group(id.clone()));
        }
        for (id, app) in &self.apps {
            // Its upgrade was cancelled, and the original would not have replaced these tasks either.
            let is_upgraded = self.deployments.of(id).is_some_and(|it| it.restarts(id));
            if !is_upgraded && self.tasks.of(id).any(|task| is_outdated(app, task)) {
                self.halted.insert(id.clone());
            }
            keys.extend([Key::App(id.clone()), Key::Tasks(id.clone())]);
        }
        let deployments = self.deployments.iter();
        keys.extend(deployments.map(|it| Key::Deployment(it.version.clone())));
        let mut records = self.records(&keys);
        records.extend(DowngradeGuard::new(&self).update(&self, &BTreeSet::new()));
        records
    }
}
