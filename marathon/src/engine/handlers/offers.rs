//! What becomes of Mesos' offers.

use std::collections::BTreeMap;
use std::sync::Arc;

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::shared::Shared;
use mesoscloud_marathon_api::time::Timestamp;

use super::announce::Condition;
use super::candidate::{Candidate, Index};
use super::reserved_offers::{Reserved, reserved_in};
use crate::engine::effects::Key;
use crate::engine::scheduling::matcher::{Demand, Share, Supply};
use crate::engine::scheduling::plan::is_outdated;
use crate::engine::scheduling::queue::{MAX_REFUSED, Reason, Reasons};
use crate::engine::scheduling::spread::Spread;
use crate::engine::scheduling::task_info::{Launch, task_info};
use crate::engine::state::State;
use crate::engine::tasks::health::Health;
use crate::engine::tasks::place;
use crate::engine::tasks::ports;
use crate::engine::tasks::readiness;
use crate::engine::tasks::task::Task;
use crate::engine::tasks::volume::VolumeId;
use crate::mesos::{Call, Filters, Id, Offer, Operations};

/// How many tasks one offer gets at most. What is left of it is offered again at once.
const TASKS_PER_OFFER: usize = 100;
/// How many bytes of launches can wait to be stored and sent. Further offers are given back, and come again at once.
const LAUNCH_BUDGET_BYTES: usize = 8 << 20;
/// For how many seconds an agent is not offered again, unless there are new tasks.
const DECLINE_SECONDS: u32 = 120;
/// For how many seconds an agent is not offered again if a decision waits for its next offer.
const RETRY_SECONDS: u32 = 10;

/// An app that needs tasks.
struct Seeker<'a> {
    app: &'a App,
    missing: usize,
    demand: Demand<'a>,
    spread: Spread<'a>,
    /// The offers that it may still use, by their indexes, and why it has not used each the last time.
    open: Vec<(usize, Reasons)>,
}

impl State {
    /// Accepts offers for the tasks that fit, and declines the others. In each turn, an app gets one task on each agent, so that its
    /// tasks are spread and no app takes everything.
    pub(in crate::engine) fn use_offers(&mut self, offers: Vec<Offer>) {
        self.look_for_moved_volumes(&offers);
        let mut candidates: Vec<Candidate> = offers.into_iter().map(|offer| self.candidate(offer)).collect();
        let reserved: Vec<Reserved> = candidates.iter().map(|it| reserved_in(&it.offer)).collect();
        for (candidate, reserved) in candidates.iter().zip(&reserved) {
            self.note_reservations(candidate, reserved);
        }
        // Otherwise, tasks could be launched that are no longer missing.
        self.settle();
        for (candidate, reserved) in candidates.iter_mut().zip(&reserved) {
            self.use_reservations(candidate, reserved);
        }
        let waiting: Vec<Shared<App>> = self
            .short
            .keys()
            .filter_map(|id| self.launchable(id).cloned())
            .collect();
        let mut index = Index::of(&candidates);
        // Most apps are done after their first turn, and need not be kept.
        let mut seekers = Vec::new();
        for app in &waiting {
            // Its spare volumes get their turn before new ones are made.
            if app.is_resident() && self.give_up_absent_volumes(app, &mut candidates, &reserved, &index) {
                continue;
            }
            let missing = self.missing_instances(app, self.tasks_to_launch(&app.id));
            if missing == 0 {
                self.decline_for_volumes(app, index.of_role(&app.role), &candidates, &reserved);
            } else if !app.is_resident() || self.can_reserve(app) {
                seekers.extend(self.take_first_turn(app, missing, &mut candidates, &mut index));
            }
        }
        while !seekers.is_empty() {
            seekers.retain_mut(|seeker| {
                let offers = std::mem::take(&mut seeker.open).into_iter();
                self.take_turn(
                    seeker,
                    offers.map(|(index, reasons)| (index, Some(reasons))),
                    &mut candidates,
                )
            });
        }
        self.respond(candidates);
        self.settle();
        self.review_roles();
    }

    fn respond(&mut self, candidates: Vec<Candidate>) {
        let mut unused = BTreeMap::<u32, Vec<Id>>::new();
        for Candidate {
            offer,
            operations,
            is_needed_again,
            is_in_maintenance,
            ..
        } in candidates
        {
            if operations.is_empty() {
                // Mesos does not tell when a maintenance ends, or is cancelled.
                let is_needed_again = is_needed_again || is_in_maintenance && !self.short.is_empty();
                let seconds = match (self.can_launch(), is_needed_again) {
                    (false, _) => 0,
                    (true, true) => RETRY_SECONDS,
                    (true, false) => DECLINE_SECONDS,
                };
                unused.entry(seconds).or_default().push(offer.id.clone());
            } else {
                self.effects.accepted_offers += 1;
                self.effects
                    .calls
                    .push(Call::accept(offer.id.clone(), operations));
            }
        }
        for (refuse_seconds, offers) in unused {
            self.effects.declined_offers += offers.len();
            self.effects
                .calls
                .push(Call::decline(offers, Filters { refuse_seconds }));
        }
    }

    fn candidate(&mut self, offer: Offer) -> Candidate {
        if self.agents.insert(offer.agent_id.value.clone()) {
            self.new_agents_since.get_or_insert(self.now);
        }
        let now = self.now.since(Timestamp::EPOCH);
        let regions = offer.fault_domain().zip(self.home_region.as_deref());
        Candidate {
            place: place::of_offer(&offer).into(),
            supply: Supply::of(&offer),
            is_in_maintenance: offer.is_in_maintenance(now, self.policy().draining_time),
            is_remote: regions.is_some_and(|((region, _), home)| region != home),
            is_needed_again: false,
            operations: Operations::default(),
            offer: Arc::new(offer),
        }
    }

    /// Where an app's tasks are for its constraints. Those that are being replaced do not count: otherwise an app with
    /// a task on each agent that it may use could never be changed (`ResourceMatcher.scala`).
    pub(super) fn spread<'a>(&self, app: &'a App) -> Spread<'a> {
        if app.is_resident() {
            return self.resident_spread(app);
        }
        let mut spread = Spread::new(app);
        if app.constraints.is_empty() {
            return spread;
        }
        let replaces = self.replaces(&app.id);
        for task in self.tasks.of(&app.id).filter(|task| !task.is_inactive) {
            match (is_outdated(app, task), task.killed_at) {
                (true, _) if replaces => {}
                (false, None) => spread.add(&task.attributes),
                _ => spread.occupy(&task.attributes),
            }
        }
        spread
    }

    /// The definition of an app that is missing tasks, unless no task may be launched now.
    pub(super) fn launchable(&self, id: &str) -> Option<&Shared<App>> {
        let is_due = self.tasks_to_launch(id) > 0 && !self.backoff.delays(id, self.now);
        self.present(id)
            .filter(|app| is_due && self.secrets_of(app).is_ok())
    }

    /// Whether one more instance can get resources of an offer.
    pub(super) fn has_room(&self, candidate: &Candidate) -> bool {
        self.can_launch() && candidate.operations.instances() < TASKS_PER_OFFER
    }

    fn can_launch(&self) -> bool {
        self.effects.launch_bytes < LAUNCH_BUDGET_BYTES
    }

    /// Returns the app's seeker if it should have another turn.
    fn take_first_turn<'a>(
        &mut self,
        app: &'a App,
        missing: usize,
        candidates: &mut [Candidate],
        index: &mut Index,
    ) -> Option<Seeker<'a>> {
        let mut seeker = Seeker {
            app,
            missing,
            demand: Demand::of_instance(app, self.policy()),
            spread: self.spread(app),
            open: Vec::new(),
        };
        let may_fit = index.may_fit(&app.role, &seeker.demand, candidates);
        // If none fits, it only looks at as many as the queue shows.
        let offers = index
            .of_role(&app.role)
            .iter()
            .take(if may_fit { usize::MAX } else { MAX_REFUSED });
        let goes_on = self.take_turn(&mut seeker, offers.map(|index| (*index, None)), candidates);
        if may_fit {
            index.note_result(&app.role, seeker.missing < missing);
        }
        if seeker.missing == missing && self.can_launch() {
            self.make_room(app, candidates, index);
        }
        goes_on.then_some(seeker)
    }

    /// Launches one task of an app on each of these offers that it fits. Each comes with the outcome of the last turn, if there was one.
    /// Returns whether the app should have another turn.
    fn take_turn(
        &mut self,
        seeker: &mut Seeker<'_>,
        offers: impl Iterator<Item = (usize, Option<Reasons>)>,
        candidates: &mut [Candidate],
    ) -> bool {
        let (missing, mut open, mut closed) = (seeker.missing, Vec::new(), Vec::new());
        for (index, before) in offers {
            let candidate = &mut candidates[index];
            if before.is_none() && (seeker.missing == 0 || !self.can_launch()) {
                break;
            }
            if seeker.missing == 0 || !self.has_room(candidate) {
                closed.extend(before.map(|reasons| (index, reasons)));
                continue;
            }
            let reasons = mismatch(seeker, candidate);
            if reasons.is_empty() {
                self.place(seeker, candidate);
            }
            // An offer only shrinks. Only a constraint can allow later what it does not allow now.
            if reasons.is_empty()
                || reasons.contains(Reason::UnfulfilledConstraint) && seeker.spread.can_relent()
            {
                open.push((index, reasons));
            } else {
                closed.push((index, reasons));
            }
        }
        let goes_on = (1..missing).contains(&seeker.missing);
        if goes_on {
            seeker.open = open;
        } else {
            closed.append(&mut open);
        }
        let outcomes = closed
            .into_iter()
            .map(|(index, reasons)| (&candidates[index].offer, reasons));
        self.queue.record(&seeker.app.id, outcomes, self.now);
        goes_on
    }

    /// Gives an app a new instance on an offer that it fits.
    fn place(&mut self, seeker: &mut Seeker<'_>, candidate: &mut Candidate) {
        let app = seeker.app;
        if app.is_resident() {
            self.reserve(app, &seeker.demand, candidate);
        } else {
            let share = candidate.supply.take(&seeker.demand, &mut self.random);
            let id = self.scheduled.get_mut(&app.id).and_then(Vec::pop);
            let id = id.filter(|id| !self.unknown_tasks.has_instance_of(id));
            let id = id.unwrap_or_else(|| self.new_instance(app));
            self.launch(app, id, Vec::new(), share, candidate);
        }
        seeker.missing -= 1;
        seeker.spread.add(&candidate.place);
        if seeker.spread.can_relent() {
            self.wants_offers.insert(app.id.clone());
        }
    }

    /// Launches a task of an app that is [`Self::launchable`].
    pub(super) fn launch(
        &mut self,
        app: &App,
        id: String,
        volumes: Vec<VolumeId>,
        share: Share,
        candidate: &mut Candidate,
    ) {
        let Ok(secrets) = self.secrets_of(app) else {
            return;
        };
        let task = Task {
            volumes,
            endpoints: ports::endpoints(app, &share.ports),
            ports: share.ports,
            checks: app.health_checks.clone(),
            grace_period_seconds: app.task_kill_grace_period_seconds,
            health: vec![Health::pending(); app.health_checks.len()],
            readiness: readiness::checked_port(app).map(|_| Box::default()),
            staged_at: self.now,
            ..candidate.task(app, id)
        };
        let launch = Launch {
            resources: share.resources,
            secrets,
            is_role_enforced: self.is_role_enforced(&app.id),
            bridge: &self.rules.policy.bridge_name,
        };
        let info = task_info(app, &task, launch);
        self.effects.launch_bytes += serde_json::to_vec(&info).map_or(0, |text| text.len());
        candidate.operations.launch.push(info);
        self.backoff.note_launch(&app.id);
        self.effects.announce(&task, Condition::Provisioned);
        self.effects.changed.insert(Key::Tasks(app.id.clone()));
        self.touched.insert(app.id.clone());
        self.tasks.insert(task);
    }
}

/// Why the next task of an app does not fit an offer.
fn mismatch(seeker: &Seeker<'_>, candidate: &Candidate) -> Reasons {
    if !candidate.supply.has_role(&seeker.demand) {
        Reason::UnfulfilledRole.into()
    } else if let Some(reason) = candidate.rejects(seeker.app, &seeker.spread) {
        reason.into()
    } else {
        candidate.supply.lacks(&seeker.demand)
    }
}
