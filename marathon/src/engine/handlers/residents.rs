//! The life cycle of reservations. [`super::reserved_offers`] has what happens to them in offers.
//!
//! Mesos does not report whether it has reserved or destroyed something, and an agent can be away for any time. So a reservation is stored
//! before it is asked for, and only [`State::release`] ever leads to the destruction of a volume: for the deletion of its app and for the
//! wipe of its task. No timeout does, and neither does the absence of a record, which a restore can cause.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::definition::KillSelection;
use mesoscloud_marathon_api::time::Timestamp;

use crate::engine::effects::Key;
use crate::engine::scheduling::spread::Spread;
use crate::engine::state::State;
use crate::engine::tasks::reservation::{InstanceKey, Reservation, Stage};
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

    fn forget_reservation(&mut self, key: &InstanceKey) {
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

    /// Suspends the reservations for which an app has no instances, and resumes suspended ones before new ones are made.
    pub(super) fn review_reservations(&mut self, id: &str, missing_tasks: usize) {
        let Some(app) = self.apps.get(id).filter(|app| app.is_resident()).cloned() else {
            return;
        };
        // Those that scaling down would keep for the longest come first.
        let rank = |it: &Reservation| {
            let created_at = it.created_at.since(Timestamp::EPOCH).as_millis().cast_signed();
            let sign = if app.kill_selection == KillSelection::YoungestFirst {
                1
            } else {
                -1
            };
            (Reverse(it.suspended_at), !it.has_data(), sign * created_at)
        };
        let mut usable: Vec<&Reservation> = self.reservations.of(id).filter(|it| it.is_usable()).collect();
        usable.sort_by_key(|it| rank(it));
        let (active, suspended): (Vec<&Reservation>, Vec<_>) =
            usable.into_iter().partition(|it| it.is_active());

        let surplus = active
            .len()
            .saturating_sub(usize::try_from(app.instances).unwrap_or(0));
        let is_ending = |it: &&Reservation| {
            self.tasks
                .get(&it.task)
                .is_none_or(|task| task.killed_at.is_some())
        };
        let surplus = active.into_iter().rev().filter(is_ending).take(surplus);
        let mut changes: Vec<_> = surplus.map(|it| (it.key.clone(), Some(self.now))).collect();

        let mut spread = self.resident_spread(&app);
        // Data stay where they are, whatever the constraints say now. A reservation without any is no better than a new one.
        let resumed = suspended.into_iter().filter(|it| {
            let is_allowed = it.has_data() || spread.allows(&it.attributes);
            is_allowed.then(|| spread.add(&it.attributes)).is_some()
        });
        let resumed = resumed.take(self.missing_instances(&app, missing_tasks));
        changes.extend(resumed.map(|it| (it.key.clone(), None)));
        for (key, suspended_at) in changes {
            self.update_reservation(&key, |it| it.suspended_at = suspended_at);
            self.wants_offers.insert(key.app);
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

    /// After a restore, a task that is not known can be one with volumes. Its app waits for them to be offered, rather than begin with
    /// empty ones.
    pub(super) fn note_unknown_task(&mut self, id: &str) {
        let Some(key) = InstanceKey::of(id) else {
            return;
        };
        if let Some(known) = self.reservations.get(&key) {
            if !known.volumes.is_empty() && !known.has_data() {
                self.confirm(&key);
                self.update_reservation(&key, |it| id.clone_into(&mut it.task));
            }
        } else if let Some(app) = self.apps.get(&key.app).filter(|app| app.is_resident()) {
            let mut reservation = Reservation::adopted(key, &app.role, self.now);
            id.clone_into(&mut reservation.task);
            self.add_reservation(reservation);
        }
    }

    /// Whether an unknown task may still occupy volumes that this app would adopt.
    pub(super) fn awaits_unknown_volumes(&self, app: &App) -> bool {
        let mut stopping = self.unknown_tasks.stopping(app, self.now);
        app.is_resident()
            && stopping.any(|key| self.reservations.get(key).is_none_or(|it| it.volumes.is_empty()))
    }

    /// Has the volumes of a task destroyed, and its resources given back.
    pub(super) fn release_task(&mut self, task: &str) {
        if let Some(key) = self.reservation_of(task).map(|it| it.key.clone()) {
            self.release(&key);
        }
    }

    /// Does the same for a deleted app. Adopted volumes that it has never used stay, because its owner may not know of them.
    pub(super) fn release_app(&mut self, app: &str) {
        let kept = self
            .reservations
            .of(app)
            .filter(|it| !matches!(it.stage, Stage::Released(_)));
        for reservation in kept.cloned().collect::<Vec<_>>() {
            if reservation.is_adopted {
                self.forget_reservation(&reservation.key);
            } else {
                self.kill_task(&reservation.task);
                self.release(&reservation.key);
            }
        }
    }

    fn release(&mut self, key: &InstanceKey) {
        let until = self.now + RELEASE_TIMEOUT;
        self.update_reservation(key, |it| it.stage = Stage::Released(until));
        self.wants_all_offers = true;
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
