//! An upgrade in a full cluster. Old tasks that have never served give up their room, one at a time, and only if a new task then fits.

use std::collections::BTreeMap;
use std::time::Duration;

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::time::Timestamp;

use super::candidate::{Candidate, Index};
use crate::engine::scheduling::matcher::{Demand, Supply};
use crate::engine::scheduling::plan::is_outdated;
use crate::engine::state::State;
use crate::engine::tasks::kill::KillReason;
use crate::engine::tasks::task::{Fitness, Task};
use crate::mesos::TaskRef;

/// How long a task has for its first check before it can lose its room.
const START_TIME: Duration = Duration::from_secs(30);
/// How long an upgrade waits for an offer that fits, before it makes room without one.
const OFFER_TIME: Duration = Duration::from_secs(30);

/// The useless tasks on one agent, and what each of them occupies.
struct Room<'a>(Vec<(&'a Task, Demand<'a>)>);

impl Room<'_> {
    fn fits(&self, demand: &Demand<'_>, offered: Option<&Supply>) -> bool {
        let freed = self
            .0
            .iter()
            .map(|(task, demand)| (demand, task.ports.as_slice()));
        demand.fits_in_place_of(freed, offered)
    }

    fn victim(&self, now: Timestamp) -> Option<TaskRef> {
        let mut tasks = self.0.iter().map(|(task, _)| *task);
        tasks
            .find(|task| now.since(task.staged_at) >= START_TIME)
            .map(Task::reference)
    }
}

impl State {
    /// Called for an app whose next task has fitted none of the offers.
    pub(super) fn make_room(&mut self, app: &App, candidates: &mut [Candidate], index: &Index) {
        let rooms = self.rooms(app);
        if rooms.is_empty() {
            return;
        }
        let (demand, spread, mut victim) = (Demand::of(app, self.policy()), self.spread(app), None);
        for (agent, room) in rooms {
            if let Some(candidate) = index
                .of_agent(&app.role, agent)
                .map(|index| &mut candidates[index])
                && candidate.rejects(app, &spread).is_none()
                && room.fits(&demand, Some(&candidate.supply))
            {
                candidate.is_needed_again = true;
                victim = victim.or_else(|| room.victim(self.now));
            }
        }
        self.kill_for_room(app, victim);
    }

    /// Mesos does not offer an agent that has neither CPUs nor memory left.
    pub(super) fn make_room_without_offers(&mut self, registered_at: Timestamp) {
        let has_waited = |id: &&String| {
            let since = self.queue.since(id);
            since.is_some_and(|since| self.now.since(since.max(registered_at)) >= OFFER_TIME)
        };
        let upgraded = self
            .deployments
            .iter()
            .flat_map(|it| it.open.keys().filter(|id| it.restarts(id)));
        let apps = upgraded.filter(has_waited).filter_map(|id| self.launchable(id));
        for app in apps
            .filter(|app| self.obstacle(app).is_none())
            .cloned()
            .collect::<Vec<_>>()
        {
            let rooms = self.rooms(&app);
            if rooms.is_empty() {
                continue;
            }
            let (demand, spread) = (Demand::of(&app, self.policy()), self.spread(&app));
            let victim = rooms
                .into_values()
                .filter(|room| spread.allows(&room.0[0].0.attributes) && room.fits(&demand, None))
                .find_map(|room| room.victim(self.now));
            self.kill_for_room(&app, victim);
        }
    }

    /// The outdated tasks of an app that serve nobody, and whose resources its next task could use, by their agents.
    fn rooms<'a>(&'a self, app: &'a App) -> BTreeMap<&'a str, Room<'a>> {
        let mut rooms = BTreeMap::new();
        if app.is_resident() || !self.replaces(&app.id) {
            return rooms;
        }
        for task in self
            .tasks
            .of(&app.id)
            .filter(|task| is_outdated(app, task) && task.has_never_served())
        {
            let old = self.definition_of(task).filter(|old| old.role == app.role);
            let old = old.map(|old| Demand::of(old, self.policy()));
            if let Some(old) = old.filter(|old| Demand::of(app, self.policy()).accepts_those_of(old)) {
                let room = rooms.entry(task.slave.as_str()).or_insert(Room(Vec::new()));
                room.0.push((task, old));
            }
        }
        rooms
    }

    /// The last kill must have made a difference before the next one.
    fn kill_for_room(&mut self, app: &App, victim: Option<TaskRef>) {
        let is_pending = |task: &Task| {
            task.killed_at.is_some() || !is_outdated(app, task) && task.fitness() != Fitness::Ready
        };
        if let Some(victim) = victim
            && !self.active_tasks_of(&app.id).into_iter().any(is_pending)
        {
            self.kill(&[victim], KillReason::MakeRoom, "");
        }
    }
}
