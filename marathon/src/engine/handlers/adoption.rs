//! Where Marathon's records and Mesos disagree about volumes, as they do after a restore: volumes without a record, and records without
//! their volumes. Nothing here destroys data.

use std::collections::BTreeSet;
use std::time::Duration;

use mesoscloud_marathon_api::app::App;

use super::candidate::{Candidate, Index};
use super::reserved_offers::{Reserved, give_back, volumes_in};
use crate::engine::state::State;
use crate::engine::tasks::instance::InstanceKey;
use crate::engine::tasks::reservation::{Reservation, Stage};
use crate::engine::tasks::volume::VolumeId;
use crate::mesos::Resource;

/// How long an agent must be offered without a volume that no task uses, until it is certain that it does not have it.
const ABSENCE_TIME: Duration = Duration::from_secs(30);

/// Whether these are the volumes that an app's definition asks for.
fn fit(volumes: &[VolumeId], app: &App) -> bool {
    let paths: BTreeSet<&str> = volumes.iter().map(VolumeId::container_path).collect();
    paths == app.persistent_volumes().map(|(path, _)| path).collect()
}

impl State {
    /// Keeps the volumes that this framework has once made for an app, if they are those of its definition, or if the app does not exist
    /// yet. Any others are left alone: another Marathon can have the same role, and an app with the same id.
    pub(super) fn adopt(&mut self, key: &InstanceKey, resources: &[Resource], role: &str) {
        let volumes = volumes_in(resources);
        if volumes.is_empty() {
            return;
        }
        let is_expected = self.reservations.get(key).is_some();
        let is_own = is_expected
            || resources
                .iter()
                .all(|it| it.framework() == self.framework.as_deref());
        let names = volumes
            .iter()
            .map(|id| id.0.as_str())
            .collect::<Vec<_>>()
            .join(", ");
        let app = self.apps.get(&key.app);
        if !is_own || app.is_some_and(|app| !fit(&volumes, app)) || self.set_aside_because(&key.app).is_some()
        {
            if self.unknown_reservations.insert(key.clone()) {
                tracing::warn!(
                    "ignoring the volumes {names} of the role {role}: Marathon has no record of them"
                );
            }
            return;
        }
        if app.is_some() {
            tracing::info!(
                "the app {} adopts the volumes {names}, of which Marathon had no record",
                key.app
            );
        } else {
            tracing::warn!(
                "ignoring the volumes {names} of the role {role} until the app {} is created",
                key.app
            );
        }
        if !is_expected {
            self.add_reservation(Reservation::adopted(key.clone(), role, self.now));
        }
        self.update_reservation(key, |it| it.volumes = volumes);
    }

    /// A new app does not get the volumes that were kept for its id if its definition asks for others.
    pub(super) fn disown_other_volumes(&mut self, app: &App) {
        let adopted = self
            .reservations
            .of(&app.id)
            .filter(|it| it.is_adopted && it.stage == Stage::Held);
        let others = adopted.filter(|it| !fit(&it.volumes, app));
        for key in others.map(|it| it.key.clone()).collect::<Vec<_>>() {
            self.forget_reservation(&key);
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
            self.update_reservation(&key, |it| (it.is_unused, it.absent_since) = (false, None));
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

    /// Whether the agent of a reservation has shown that it does not have its volumes.
    pub(super) fn is_absent(&self, reservation: &Reservation) -> bool {
        reservation
            .absent_since
            .is_some_and(|since| self.now.since(since) >= ABSENCE_TIME)
    }

    /// The spare volumes of an app that were found without a record. They are newer than the backup that was restored.
    pub(super) fn adopted_spare<'a>(&'a self, app: &'a str) -> Option<&'a Reservation> {
        self.stopped_instances(app)
            .find(|it| it.is_adopted && !it.is_active())
    }

    /// Stops waiting for volumes that their own agent does not have, if no task has used them, or if the app has gone on with others. An
    /// app whose data are gone keeps waiting, because only its owner can decide that it starts empty. Returns whether it has given up any.
    pub(super) fn give_up_absent_volumes(
        &mut self,
        app: &App,
        candidates: &mut [Candidate],
        reserved: &[Reserved],
        index: &Index,
    ) -> bool {
        // A task that is not known yet could be using them.
        let is_informed = self.reconciled_at.is_some() && self.new_agents_since.is_none();
        let is_informed = is_informed && self.unknown_tasks.stopping(app, self.now).next().is_none();
        let awaited = self.stopped_instances(&app.id).filter(|it| it.is_active());
        let mut has_given_up = false;
        for reservation in awaited.cloned().collect::<Vec<_>>() {
            let Some(offer) = index.of_agent(&reservation.role, &reservation.slave) else {
                continue;
            };
            let resources = reserved[offer]
                .get(&reservation.key)
                .map_or(&[][..], Vec::as_slice);
            if !volumes_in(resources).is_empty() {
                continue;
            }
            if !self.is_absent(&reservation) || !is_informed {
                candidates[offer].is_needed_again = true;
                if let Some(it) = self.reservations.get_mut(&reservation.key) {
                    it.absent_since.get_or_insert(self.now);
                }
            } else if reservation.is_unused
                || reservation.is_adopted
                || !reservation.has_data()
                || self.adopted_spare(&app.id).is_some()
            {
                tracing::warn!(
                    "giving up the volumes of the task {}, which {} does not have",
                    reservation.task,
                    reservation.host
                );
                give_back(&mut candidates[offer], resources);
                self.forget_reservation(&reservation.key);
                self.wants_offers.insert(app.id.clone());
                has_given_up = true;
            }
        }
        has_given_up
    }
}
