//! What happens to reservations in offers: they are made, recognised, used for tasks, and given back (`InstanceOpFactoryImpl.scala`).
//! They are recognised by the instance in their label, because an agent and a framework can both get a new id.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::definition::Absence;
use rand::RngExt as _;

use super::announce::Condition;
use super::candidate::Candidate;
use super::residents::AFTERMATH;
use crate::engine::scheduling::matcher::Demand;
use crate::engine::scheduling::queue::{MAX_REFUSED, Reason, Reasons};
use crate::engine::state::State;
use crate::engine::tasks::instance::InstanceKey;
use crate::engine::tasks::reservation::{Reservation, Stage};
use crate::engine::tasks::task::Task;
use crate::engine::tasks::volume::VolumeId;
use crate::mesos::{Call, Offer, Owner, Portion, Resource, TaskState};

/// How long the master has to name the tasks that are not known, before a new reservation is made.
const RECONCILIATION_TIME: Duration = Duration::from_secs(2);

/// The resources of an offer that a Marathon has reserved, by their instances.
pub(super) type Reserved = BTreeMap<InstanceKey, Vec<Resource>>;

pub(super) fn reserved_in(offer: &Offer) -> Reserved {
    let mut reserved = Reserved::new();
    for resource in &offer.resources {
        if let Some(key) = resource.instance().and_then(InstanceKey::of) {
            reserved.entry(key).or_default().push(resource.clone());
        }
    }
    reserved
}

pub(super) fn volumes_in(resources: &[Resource]) -> Vec<VolumeId> {
    let ids = resources.iter().filter_map(Resource::persistence_id);
    ids.map(|id| VolumeId(id.to_owned())).collect()
}

fn has_all_volumes(reservation: &Reservation, resources: &[Resource]) -> bool {
    let offered = volumes_in(resources);
    !reservation.volumes.is_empty() && reservation.volumes.iter().all(|id| offered.contains(id))
}

impl State {
    /// Learns from an offer which reservations exist, and where.
    pub(super) fn note_reservations(&mut self, candidate: &Candidate, reserved: &Reserved) {
        for (key, resources) in reserved {
            if self.reservations.get(key).is_none_or(|it| it.volumes.is_empty()) {
                self.adopt(key, resources, candidate.offer.role());
            }
            let known = self.reservations.get(key);
            let Some(known) = known.filter(|it| has_all_volumes(it, resources)) else {
                continue;
            };
            let (agent, host) = (&candidate.offer.agent_id.value, &candidate.offer.hostname);
            let has_moved = known.slave != *agent || known.attributes != candidate.place;
            // Its volumes would not be free if it still ran. Mesos never says so of a task whose agent has come back with a new id.
            let gone = self.tasks.get(&known.task);
            if let Some(task) = gone.filter(|task| task.unreachable_since.is_some() || task.slave != *agent) {
                self.apply_absence(task.clone(), Absence::Expunged);
            }
            if has_moved {
                self.update_reservation(key, |it| {
                    (it.slave, it.host, it.attributes) =
                        (agent.clone(), host.clone(), candidate.place.clone());
                });
            }
            if let Some(it) = self.reservations.get_mut(key) {
                (it.absent_since, it.is_in_maintenance) = (None, candidate.is_in_maintenance);
            }
            self.confirm(key);
        }
    }

    /// An agent that is new can be one that has come back with another id. Only the roles of its volumes are offered them.
    pub(super) fn look_for_moved_volumes(&mut self, offers: &[Offer]) {
        let mut agents = offers.iter().map(|offer| &offer.agent_id.value);
        if self.accepted_roles.len() > 1
            && agents.any(|agent| !self.agents.contains(agent) && !self.tasks.has_agent(agent))
        {
            let roles: BTreeSet<String> = self.reservations.values().map(|it| it.role.clone()).collect();
            for role in roles {
                self.look_at_offers(&role);
            }
        }
    }

    /// Starts the tasks of the instances whose volumes are offered, and gives back what has been released.
    pub(super) fn use_reservations(&mut self, candidate: &mut Candidate, reserved: &Reserved) {
        for (key, resources) in reserved {
            let Some(reservation) = self.reservations.get(key) else {
                continue;
            };
            match reservation.stage {
                Stage::Released(_) => {
                    give_back(candidate, resources);
                    let until = self.now + AFTERMATH;
                    self.update_reservation(key, |it| it.stage = Stage::Released(until));
                }
                // Mesos has made the reservation, but not the volumes.
                Stage::Overdue(_) if !reservation.has_data() && volumes_in(resources).is_empty() => {
                    give_back(candidate, resources);
                }
                Stage::Held
                    if reservation.is_active()
                        && self.is_idle(reservation)
                        && has_all_volumes(reservation, resources) =>
                {
                    self.relaunch(&reservation.clone(), resources, candidate);
                }
                _ => {}
            }
        }
    }

    /// Constraints are not looked at, because the instance cannot go anywhere else.
    fn relaunch(&mut self, reservation: &Reservation, resources: &[Resource], candidate: &mut Candidate) {
        let id = &reservation.key.app;
        let Some(app) = self.launchable(id).filter(|_| self.has_room(candidate)).cloned() else {
            return;
        };
        let share = if candidate.is_in_maintenance {
            Err(Reason::AgentMaintenance.into())
        } else {
            candidate
                .supply
                .take_reserved(&Demand::of(&app, &self.rules.policy), resources, &mut self.random)
        };
        let reasons = share.as_ref().err().copied().unwrap_or_default();
        self.queue
            .record(id, [(&candidate.offer, reasons)].into_iter(), self.now);
        let Ok(share) = share else {
            return;
        };
        let task = reservation.next_task_id(self.unknown_tasks.last_attempt(&reservation.key), self.now);
        self.update_reservation(&reservation.key, |it| {
            (it.task, it.state, it.is_adopted) = (task.clone(), TaskState::Unknown, false);
        });
        self.short.entry(id.clone()).and_modify(|missing| *missing -= 1);
        self.launch(&app, task, reservation.volumes.clone(), share, candidate);
    }

    /// Notes in the queue that offers are of no use to an app which only waits for the volumes that it has.
    pub(super) fn decline_for_volumes(
        &mut self,
        app: &App,
        offers: &[usize],
        candidates: &[Candidate],
        reserved: &[Reserved],
    ) {
        let useless = offers
            .iter()
            .filter(|index| reserved[**index].keys().all(|key| key.app != app.id));
        let reasons = Reasons::from(Reason::NoCorrespondingReservationFound);
        let outcomes = useless
            .take(MAX_REFUSED)
            .map(|index| (&candidates[*index].offer, reasons));
        self.queue.record(&app.id, outcomes, self.now);
    }

    /// Whether the master has had the time to name unknown tasks, and to offer their volumes. Otherwise the app tries again.
    pub(super) fn can_reserve(&mut self, app: &App) -> bool {
        match self.reconciled_at {
            Some(at) if self.now.since(at) >= RECONCILIATION_TIME && !self.awaits_unknown_volumes(app) => {
                return true;
            }
            Some(_) => {}
            // Not for the known tasks: it would report those as lost whose launches have not been sent yet.
            None => {
                self.reconciled_at = Some(self.now);
                self.effects.calls.push(Call::reconcile(Vec::new()));
            }
        }
        self.wants_offers.insert(app.id.clone());
        false
    }

    /// Reserves what a new instance needs, and creates its volumes. Its first task is launched when an offer shows them.
    pub(super) fn reserve(&mut self, app: &App, demand: &Demand<'_>, candidate: &mut Candidate) {
        let announced = self.scheduled.get_mut(&app.id).and_then(Vec::pop);
        // One that follows a task is left from an earlier app with this id.
        let id = announced.filter(|id| id.ends_with("._app.1"));
        let id = id.unwrap_or_else(|| self.new_instance(app));
        let volume = |(path, _)| {
            let uuid = uuid::Builder::from_random_bytes(self.random.random()).into_uuid();
            VolumeId::new(app, path, uuid)
        };
        let task = Task {
            volumes: app.persistent_volumes().map(volume).collect(),
            ..candidate.task(app, id)
        };
        let (Some(mut reservation), Some(framework)) = (Reservation::of(&task, self.now), &self.framework)
        else {
            return;
        };
        (reservation.stage, reservation.task) = (Stage::Requested, reservation.key.task_id(0));
        (reservation.is_unused, reservation.is_made_here) = (true, true);
        let owner = Owner::instance(
            &app.role,
            self.rules.principal.clone(),
            framework,
            task.instance_id(),
        );
        let space = candidate.supply.take_volumes(demand, &owner);
        let mut resources = candidate.supply.take(demand, &mut self.random).resources;
        for resource in &mut resources {
            resource.owner = owner.clone();
        }
        resources.extend(space.iter().cloned());
        let volumes = space.into_iter().zip(&task.volumes);
        let volumes = volumes.map(|(space, id)| space.with_volume(&id.0, id.container_path()));
        candidate.operations.reserve.push((resources, volumes.collect()));
        self.effects.announce(&task, Condition::Scheduled);
        self.add_reservation(reservation);
    }
}

/// Destroys the volumes among the resources, and ends the reservation of all.
pub(super) fn give_back(candidate: &mut Candidate, resources: &[Resource]) {
    let operations = &mut candidate.operations;
    let volumes = resources.iter().filter(|it| it.persistence_id().is_some());
    operations.destroy.extend(volumes.filter_map(Portion::whole));
    let portions = resources.iter().filter_map(Portion::whole);
    operations.unreserve.extend(portions.map(Portion::without_volume));
}
