//! What becomes of Mesos' offers.

use std::collections::BTreeMap;
use std::sync::Arc;

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::shared::Shared;
use serde_json::{Value, json};

use super::effects::Key;
use super::matcher::{Offer, Place};
use super::queue::Reason;
use super::state::State;
use super::task::Task;
use super::task_info::task_info;

/// How many tasks one offer gets at most. What is left of it is offered again at once.
const TASKS_PER_OFFER: usize = 100;
/// For how many seconds an agent is not offered again, unless there are new tasks.
const DECLINE_DURATION: u32 = 120;

/// An offer with the tasks that it gets.
struct Candidate<'a> {
    offered: &'a Value,
    offer: Offer,
    launched: Vec<Value>,
    /// Why the last task of each app did not fit. There is no reason if it did.
    outcomes: BTreeMap<String, Vec<Reason>>,
}

impl State {
    /// Accepts offers for the tasks that fit, and declines the others. In each round, an offer gets one task of each app, so that an
    /// app's tasks are spread over the agents.
    pub(super) fn answer_offers(&mut self, offers: &[Value]) {
        for offered in offers {
            let agent = offered["agent_id"]["value"].as_str().unwrap_or_default();
            if self.agents.insert(agent.to_owned()) {
                self.new_agents_since.get_or_insert(self.now);
            }
        }
        let short = self.short.iter();
        let ready = short.filter(|(id, _)| !self.backoff.delays(id, self.now));
        let ready = ready.filter_map(|(id, missing)| Some((self.present(id)?.clone(), *missing)));
        let mut ready: Vec<(Shared<App>, usize)> = ready.collect();
        let mut candidates: Vec<Candidate<'_>> = offers
            .iter()
            .map(|offered| Candidate {
                offered,
                offer: Offer::read(offered),
                launched: Vec::new(),
                outcomes: BTreeMap::new(),
            })
            .collect();
        let mut is_over = false;
        while !is_over && !ready.is_empty() {
            is_over = true;
            for candidate in &mut candidates {
                for (app, missing) in &mut ready {
                    if *missing > 0
                        && candidate.launched.len() < TASKS_PER_OFFER
                        && self.launch(app, candidate)
                    {
                        *missing -= 1;
                        is_over = false;
                    }
                }
                ready.retain(|(_, missing)| *missing > 0);
            }
        }
        for candidate in &mut candidates {
            let offer = Arc::new(candidate.offered.clone());
            for (app, reasons) in std::mem::take(&mut candidate.outcomes) {
                self.queue.record(&app, &offer, reasons, self.now);
            }
        }
        let (used, unused): (Vec<_>, Vec<_>) = candidates.into_iter().partition(|it| !it.launched.is_empty());
        for candidate in used {
            self.effects.accepted_offers += 1;
            self.effects.call(&json!({"type": "ACCEPT", "accept": {
                "offer_ids": [candidate.offered["id"]],
                "operations": [{"type": "LAUNCH", "launch": {"task_infos": candidate.launched}}],
                "filters": {"refuse_seconds": 0},
            }}));
        }
        if !unused.is_empty() {
            let ids: Vec<&Value> = unused.iter().map(|candidate| &candidate.offered["id"]).collect();
            self.effects.declined_offers += ids.len();
            self.effects.call(&json!({"type": "DECLINE", "decline": {
                "offer_ids": ids, "filters": {"refuse_seconds": DECLINE_DURATION},
            }}));
        }
    }

    /// Launches one task of an app if it fits what is left of the offer.
    fn launch(&mut self, app: &App, candidate: &mut Candidate<'_>) -> bool {
        // An offer only shrinks. Only constraints may allow later what they have refused, because other tasks are placed meanwhile.
        let is_final = |reasons: &Vec<Reason>| !matches!(reasons[..], [] | [Reason::UnfulfilledConstraint]);
        if candidate.outcomes.get(&app.id).is_some_and(is_final) {
            return false;
        }
        let placed: Vec<&Place> = if app.constraints.is_empty() {
            Vec::new()
        } else {
            let others = self.active_tasks_of(&app.id).into_iter();
            others.map(|task| &*task.attributes).collect()
        };
        let taken = candidate.offer.take(app, &placed);
        let reasons = taken.as_ref().err().cloned().unwrap_or_default();
        candidate.outcomes.insert(app.id.clone(), reasons);
        let Ok(ports) = taken else {
            return false;
        };
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let vacant = self.vacant.get_mut(&app.id).and_then(Vec::pop);
        let is_new = vacant.is_none();
        let task = Task {
            id: vacant.unwrap_or_else(|| Task::new_id(app, &mut self.random)),
            app: app.id.clone(),
            version: app.version.clone(),
            slave: text(&candidate.offered["agent_id"]["value"]),
            host: text(&candidate.offered["hostname"]),
            attributes: candidate.offer.place.clone(),
            ports,
            ip_addresses: Vec::new(),
            state: "TASK_STAGING".to_owned(),
            checks: app.health_checks.clone(),
            staged_at: self.now,
            started_at: None,
            killed_at: None,
            unreachable_since: None,
            is_inactive: false,
            health: Vec::new(),
        };
        candidate.launched.push(task_info(app, &task));
        if is_new {
            self.publish_instance(&task, "Scheduled");
        }
        self.publish_instance(&task, "Provisioned");
        self.effects.changed.insert(Key::Tasks(app.id.clone()));
        self.touched.insert(app.id.clone());
        self.tasks.insert(task);
        if !app.constraints.is_empty() {
            // They may now allow what they refused.
            self.asked_for.remove(&app.id);
        }
        true
    }
}
