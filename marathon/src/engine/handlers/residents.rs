//! The life cycle of reservations. [`super::reserved_offers`] has what happens to them in offers.
//!
//! Mesos does not report whether it has reserved or destroyed something, and an agent can be away for any time. So a reservation is stored
//! before it is asked for, and only [`State::release`] ever leads to the destruction of a volume: for the deletion of its app, for the
//! wipe of its task, and for a spare that this leader has made and never used. No timeout does, and neither does the absence of a record,
//! which a restore can cause.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::time::Timestamp;

use crate::engine::effects::Key;
use crate::engine::scheduling::spread::Spread;
use crate::engine::scheduling::victims;
use crate::engine::state::State;
use crate::engine::tasks::instance::InstanceKey;
use crate::engine::tasks::kill::KillReason;
use crate::engine::tasks::reservation::{Reservation, Stage};
use crate::engine::tasks::task::{Task, TaskView};
use crate::mesos::TaskState;

/// If no offer shows a new reservation in this time, another one is made.
const RESERVATION_TIMEOUT: Duration = Duration::from_secs(20);
/// How long an overdue reservation is remembered, and a released one after it was last offered.
pub(super) const AFTERMATH: Duration = Duration::from_secs(3600);
/// How long a released reservation is remembered if its agent does not offer it.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(30 * 24 * 3600);
/// How long a master has to make offers before anything is forgotten. A declined agent is offered again after two minutes.
const OFFER_ROUND: Duration = Duration::from_secs(300);
/// How many overdue reservations of an app are remembered.
const MAX_OVERDUE: usize = 100;

impl State {
    /// The tasks of an app as the API shows them. Instances with volumes remain when their tasks have ended.
    pub fn task_views<'a>(&'a self, app: &'a str) -> impl Iterator<Item = TaskView<'a>> {
        let stopped = self.stopped_instances(app).map(Reservation::view);
        self.tasks.of(app).map(Task::view).chain(stopped)
    }

    /// The reservations of an app that exist, and have no task.
    pub fn stopped_instances<'a>(&'a self, app: &'a str) -> impl Iterator<Item = &'a Reservation> {
        let reservations = self.reservations.of(app);
        reservations.filter(|it| it.stage == Stage::Held && self.is_idle(it))
    }

    /// The reservation whose latest task has this id.
    pub fn reservation_of(&self, task: &str) -> Option<&Reservation> {
        let reservation = self.reservations.get(&InstanceKey::of(task)?);
        reservation.filter(|it| it.task == task && it.stage == Stage::Held)
    }

    pub(super) fn is_idle(&self, reservation: &Reservation) -> bool {
        self.tasks.get(&reservation.task).is_none()
    }

    /// Changes a reservation, and has it stored and its app looked at.
    pub(super) fn update_reservation(&mut self, key: &InstanceKey, update: impl FnOnce(&mut Reservation)) {
        if let Some(reservation) = self.reservations.get_mut(key) {
            update(reservation);
            self.note_change(key);
        }
    }

    pub(super) fn add_reservation(&mut self, reservation: Reservation) {
        self.note_change(&reservation.key);
        self.reservations.insert(reservation);
    }

    pub(super) fn forget_reservation(&mut self, key: &InstanceKey) {
        self.reservations.remove(key);
        self.note_change(key);
    }

    fn note_change(&mut self, key: &InstanceKey) {
        self.effects.changed.insert(Key::Tasks(key.app.clone()));
        self.touched.insert(key.app.clone());
    }

    /// How many instances an app has, and how many of them have no task.
    fn count_instances(&self, app: &str) -> (usize, usize) {
        let active = self.reservations.of(app).filter(|it| it.is_active());
        active.fold((0, 0), |(all, idle), it| {
            (all + 1, idle + usize::from(self.is_idle(it)))
        })
    }

    /// How many of the tasks that an app is missing need a new instance. One with volumes is never replaced, only started again.
    pub(super) fn missing_instances(&self, app: &App, missing_tasks: usize) -> usize {
        if !app.is_resident() {
            return missing_tasks;
        }
        let (active, idle) = self.count_instances(&app.id);
        let room = usize::try_from(app.instances).unwrap_or(0).saturating_sub(active);
        missing_tasks.saturating_sub(idle).min(room)
    }

    /// Where the instances of a resident app are for its constraints.
    pub(super) fn resident_spread<'a>(&self, app: &'a App) -> Spread<'a> {
        let mut spread = Spread::new(app);
        let active = self.reservations.of(&app.id).filter(|it| it.is_active());
        active.for_each(|it| spread.add(&it.attributes));
        spread
    }

    /// Suspends the reservations for which an app has no instances, and kills their tasks. Until its turn in a deployment, tasks keep running.
    pub(super) fn suspend_surplus(&mut self, id: &str) {
        let Some(app) = self.apps.get(id).filter(|app| app.is_resident()) else {
            return;
        };
        let spared = |it: &Reservation| self.tasks.get(&it.task).filter(|task| task.killed_at.is_none());
        let active = self.reservations.of(id).filter(|it| it.is_active());
        let active: Vec<_> = active.map(|it| (it, spared(it).map(Task::fitness))).collect();
        let count = active
            .len()
            .saturating_sub(usize::try_from(app.instances).unwrap_or(0));
        if count == 0 {
            return;
        }
        let has_turn = self.held_by(id).is_none() && !self.is_paused(id);
        let surplus = victims::choose_instances(app, active, count).into_iter();
        let surplus = surplus.filter(|it| has_turn || spared(it).is_none());
        let (keys, tasks): (Vec<_>, Vec<_>) = surplus.map(|it| (it.key.clone(), it.task.clone())).unzip();
        let now = self.now;
        for key in keys {
            self.update_reservation(&key, |it| it.suspended_at = Some(now));
        }
        self.kill_known(&tasks, KillReason::ScaleDown);
    }

    /// Resumes suspended reservations before new ones are made, and gives back those that are neither needed nor have data.
    pub(super) fn review_spares(&mut self, id: &str, missing_tasks: usize) {
        let Some(app) = self.apps.get(id).filter(|app| app.is_resident()).cloned() else {
            return;
        };
        let spares = self
            .reservations
            .of(id)
            .filter(|it| it.is_usable() && !it.is_active());
        let mut spares: Vec<&Reservation> = spares.collect();
        // The reverse of the order in which scaling down suspends them.
        spares.sort_by_key(|it| {
            Reverse((
                it.suspended_at,
                it.has_data(),
                victims::seniority(&app, it.created_at),
            ))
        });
        let mut spread = self.resident_spread(&app);
        // Data stay where they are, whatever the constraints say now. A reservation without any is no better than a new one.
        let resumed = spares.into_iter().filter(|it| {
            let is_allowed = it.has_data() || spread.allows(&it.attributes);
            is_allowed.then(|| spread.add(&it.attributes)).is_some()
        });
        let resumed = resumed.take(self.missing_instances(&app, missing_tasks));
        let now = self.now;
        for key in resumed.map(|it| it.key.clone()).collect::<Vec<_>>() {
            self.update_reservation(&key, |it| {
                it.suspended_at = None;
                // The instance's data begin now, so it must not count as older than the others.
                if it.stage == Stage::Held && (!it.has_data() || it.is_adopted) {
                    it.created_at = now;
                }
            });
            self.wants_offers.insert(key.app);
        }
        // Until then, one that has come late may still be the first that can be used.
        let is_complete = self.missing_instances(&app, missing_tasks) == 0
            && self
                .reservations
                .of(id)
                .all(|it| !it.is_active() || it.stage == Stage::Held);
        let is_needless = |it: &&Reservation| {
            is_complete
                && it.is_made_here
                && !it.has_data()
                && !it.is_active()
                && !matches!(it.stage, Stage::Released(_))
        };
        let needless = self.reservations.of(id).filter(is_needless);
        for key in needless.map(|it| it.key.clone()).collect::<Vec<_>>() {
            self.release(&key);
        }
    }

    /// Has this task's instance be the one that its app does without when it is scaled down.
    pub fn suspend_instance(&mut self, task: &str) {
        if let Some(key) = self
            .reservation_of(task)
            .filter(|it| it.is_active())
            .map(|it| it.key.clone())
        {
            let now = self.now;
            self.update_reservation(&key, |it| it.suspended_at = Some(now));
        }
    }

    /// Notes that a task may have written to its volumes.
    pub(super) fn note_start(&mut self, task: &Task) {
        if !task.volumes.is_empty()
            && let Some(key) = self
                .reservation_of(&task.id)
                .filter(|it| it.is_unused)
                .map(|it| it.key.clone())
        {
            self.update_reservation(&key, |it| it.is_unused = false);
        }
    }

    pub(super) fn note_end(&mut self, task: &Task, state: TaskState) {
        if !task.volumes.is_empty()
            && let Some(key) = self.reservation_of(&task.id).map(|it| it.key.clone())
        {
            self.update_reservation(&key, |it| it.state = state);
        }
    }

    /// Notes that a reservation exists. If another one has taken its place, it is the last that its app resumes.
    pub(super) fn confirm(&mut self, key: &InstanceKey) {
        match self.reservations.get(key).map(|it| it.stage) {
            Some(Stage::Requested) => self.update_reservation(key, |it| it.stage = Stage::Held),
            Some(Stage::Overdue(_)) => self.update_reservation(key, |it| {
                (it.stage, it.suspended_at) = (Stage::Held, Some(Timestamp::EPOCH));
            }),
            _ => {}
        }
    }

    /// Has the volumes of a task destroyed, and its resources given back.
    pub(super) fn release_task(&mut self, task: &str) {
        if let Some(key) = self.reservation_of(task).map(|it| it.key.clone()) {
            self.release(&key);
        }
    }

    /// Has the volumes of a deleted app destroyed. Adopted volumes that it has never used stay, because its owner may not know of them.
    pub(super) fn release_app(&mut self, app: &str) {
        let kept = self
            .reservations
            .of(app)
            .filter(|it| !matches!(it.stage, Stage::Released(_)));
        for reservation in kept.cloned().collect::<Vec<_>>() {
            if !reservation.is_adopted {
                self.kill_known(&[&reservation.task], KillReason::AppDeleted);
                self.release(&reservation.key);
            } else if reservation.stage == Stage::Held {
                self.update_reservation(&reservation.key, |it| it.suspended_at = Some(Timestamp::EPOCH));
            } else {
                self.forget_reservation(&reservation.key);
            }
        }
    }

    fn release(&mut self, key: &InstanceKey) {
        let until = self.now + RELEASE_TIMEOUT;
        self.update_reservation(key, |it| it.stage = Stage::Released(until));
        if let Some(role) = self.reservations.get(key).map(|it| it.role.clone()) {
            self.revive(&role);
        }
    }

    /// Stops waiting for reservations that have not appeared, and forgets those of which nothing more is expected.
    pub(super) fn expire_reservations(&mut self, registered_at: Timestamp) {
        self.unknown_tasks.expire(self.now);
        let (now, mut overdue) = (self.now, BTreeMap::<&str, usize>::new());
        let (mut late, mut forgotten) = (Vec::new(), Vec::new());
        for it in self.reservations.values() {
            match it.stage {
                Stage::Requested if now.since(it.created_at.max(registered_at)) >= RESERVATION_TIMEOUT => {
                    let count = overdue.entry(&it.key.app).or_insert_with(|| {
                        let others = self.reservations.of(&it.key.app);
                        others.filter(|it| matches!(it.stage, Stage::Overdue(_))).count()
                    });
                    *count += 1;
                    let list = if *count > MAX_OVERDUE {
                        &mut forgotten
                    } else {
                        &mut late
                    };
                    list.push(it.key.clone());
                }
                Stage::Overdue(until) | Stage::Released(until)
                    if now >= until && now.since(registered_at) >= OFFER_ROUND =>
                {
                    forgotten.push(it.key.clone());
                }
                _ => {}
            }
        }
        for key in &late {
            self.update_reservation(key, |it| it.stage = Stage::Overdue(now + AFTERMATH));
        }
        for key in &forgotten {
            self.forget_reservation(key);
        }
        self.wants_offers
            .extend(late.into_iter().chain(forgotten).map(|key| key.app));
    }
}
