//! The promise of progress: while all messages arrive, a missing task that fits is launched within a bound, or the queue says why not.

use mesoscloud_marathon_api::app::App;

use super::world::World;

/// After a change of leader, the first reconciliation alone takes 15 seconds.
const MAX_UNEXPLAINED_SECONDS: usize = 25;

fn instances(app: &App) -> usize {
    app.instances.try_into().unwrap()
}

impl World {
    /// Notes that a user may want fewer tasks now.
    pub(super) fn note_definitions(&mut self) {
        self.progress.achieved.retain(|id, achieved| {
            let app = self.marathon.apps.get(id);
            app.map(|app| *achieved = instances(app).min(*achieved)).is_some()
        });
    }

    /// Called after each second in which all messages have arrived.
    pub(super) fn watch_progress(&mut self) {
        let before = std::mem::take(&mut self.progress.unexplained);
        for (id, app) in &self.marathon.apps {
            let (alive, launches) = (self.mesos.alive_of(id).len(), self.mesos.launches_of(id));
            let deployment = self.marathon.deployments.of(id);
            if deployment.is_none() && alive >= instances(app) {
                self.progress.achieved.insert(id.clone(), instances(app));
            }
            let waits_for_turn = deployment.is_some_and(|it| it.holds(id));
            let expected = if waits_for_turn {
                self.progress.achieved.get(id).copied().unwrap_or_default()
            } else {
                instances(app)
            };
            if alive >= expected || self.is_wait_explained(id) {
                continue;
            }
            let waited = before.get(id).filter(|(_, earlier)| *earlier == launches);
            let seconds = waited.map_or(0, |(seconds, _)| seconds + 1);
            assert!(
                seconds < MAX_UNEXPLAINED_SECONDS,
                "{id} {} has {alive} of {expected} tasks, and the queue does not say why",
                if waits_for_turn {
                    "waits for a dependency,".to_owned()
                } else {
                    format!("in one of {} roles", self.marathon.roles().len())
                }
            );
            self.progress.unexplained.insert(id.clone(), (seconds, launches));
        }
    }

    /// Whether the queue has the app with a reason. That offers did not fit only counts if it can be true.
    fn is_wait_explained(&self, id: &str) -> bool {
        let marathon = &self.marathon;
        let Some(app) = marathon.present(id).filter(|_| marathon.missing_tasks(id) > 0) else {
            return false;
        };
        let has_declined = || marathon.queue.to_json(id, true)["lastUnusedOffers"][0].is_object();
        let surely_fits = app.constraints.is_empty() && self.mesos.has_room_for(app.cpus);
        marathon.backoff.delays(id, marathon.now)
            || marathon.waiting_reason(id).is_some()
            || !surely_fits && has_declined()
    }
}
