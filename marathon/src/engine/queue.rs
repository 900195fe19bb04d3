//! What apps wait for: how the offers of agents did not fit them (`/v2/queue`).

use std::collections::BTreeMap;
use std::sync::Arc;

use mesoscloud_marathon_api::time::Timestamp;
use serde_json::{Value, json};

/// Of how many agents the last offer is remembered for each app. There may be thousands of both.
const MAX_REFUSED: usize = 100;

/// Why an offer is not used, in the order in which that is decided. The names are the original's.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reason {
    UnfulfilledConstraint,
    AgentMaintenance,
    InsufficientCpus,
    InsufficientMemory,
    InsufficientDisk,
    InsufficientPorts,
}

/// All reasons of the original. Those without one here never occur, because there is only the role `*`, nothing is reserved,
/// and nothing is scarce.
const REASONS: [(&str, Option<Reason>); 10] = [
    ("UnfulfilledRole", None),
    ("UnfulfilledConstraint", Some(Reason::UnfulfilledConstraint)),
    ("NoCorrespondingReservationFound", None),
    ("AgentMaintenance", Some(Reason::AgentMaintenance)),
    ("InsufficientCpus", Some(Reason::InsufficientCpus)),
    ("InsufficientMemory", Some(Reason::InsufficientMemory)),
    ("InsufficientDisk", Some(Reason::InsufficientDisk)),
    ("InsufficientGpus", None),
    ("InsufficientPorts", Some(Reason::InsufficientPorts)),
    ("DeclinedScarceResources", None),
];

/// How many offers came as far as each reason, and how many went no further.
type Summary = [(usize, usize); REASONS.len()];

/// The offers for one app since it began to wait.
#[derive(Debug)]
struct Attempt {
    since: Timestamp,
    processed: usize,
    unused: usize,
    last_used: Option<Timestamp>,
    last_unused: Option<Timestamp>,
    summary: Summary,
    /// The last offer of each agent, if it did not fit, for the first [`MAX_REFUSED`]. All apps for which it was looked at share it.
    refused: BTreeMap<String, (Arc<Value>, Vec<Reason>, Timestamp)>,
}

/// The apps that wait for offers.
#[derive(Debug, Default)]
pub struct Queue(BTreeMap<String, Attempt>);

impl Queue {
    /// An app needs more tasks.
    pub fn begin(&mut self, app: &str, now: Timestamp) {
        self.0.entry(app.to_owned()).or_insert_with(|| Attempt::new(now));
    }

    /// An app has all its tasks, or was deleted.
    pub fn end(&mut self, app: &str) {
        self.0.remove(app);
    }

    /// Remembers what became of an offer: it was used if there is no reason against it.
    pub fn record(&mut self, app: &str, offer: &Arc<Value>, reasons: Vec<Reason>, now: Timestamp) {
        let Some(attempt) = self.0.get_mut(app) else {
            return;
        };
        attempt.processed += 1;
        add(&mut attempt.summary, &reasons);
        let agent = offer["agent_id"]["value"].as_str().unwrap_or_default();
        if reasons.is_empty() {
            attempt.last_used = Some(now);
            attempt.refused.remove(agent);
        } else {
            attempt.unused += 1;
            attempt.last_unused = Some(now);
            if attempt.refused.len() < MAX_REFUSED || attempt.refused.contains_key(agent) {
                let refused = (Arc::clone(offer), reasons, now);
                attempt.refused.insert(agent.to_owned(), refused);
            }
        }
    }

    /// What an app's entry in `/v2/queue` says of offers.
    pub fn to_json(&self, app: &str, has_offers: bool) -> Value {
        let attempt = self.0.get(app);
        attempt.map_or_else(|| json!({}), |attempt| attempt.to_json(has_offers))
    }
}

impl Attempt {
    fn new(since: Timestamp) -> Self {
        Self {
            since,
            processed: 0,
            unused: 0,
            last_used: None,
            last_unused: None,
            summary: Summary::default(),
            refused: BTreeMap::new(),
        }
    }

    fn to_json(&self, has_offers: bool) -> Value {
        let mut last = Summary::default();
        for (_, reasons, _) in self.refused.values() {
            add(&mut last, reasons);
        }
        let mut summary = json!({
            "processedOffersCount": self.processed,
            "unusedOffersCount": self.unused,
            "rejectSummaryLastOffers": summary_json(&last),
            "rejectSummaryLaunchAttempt": summary_json(&self.summary),
        });
        for (name, time) in [
            ("lastUsedOfferAt", self.last_used),
            ("lastUnusedOfferAt", self.last_unused),
        ] {
            if let Some(time) = time {
                summary[name] = json!(time);
            }
        }
        let mut shown = json!({"since": self.since, "processedOffersSummary": summary});
        if has_offers {
            let offers = self.refused.values().map(|(offer, reasons, at)| {
                let names = REASONS
                    .iter()
                    .filter(|(_, reason)| reason.is_some_and(|it| reasons.contains(&it)));
                let names: Vec<&str> = names.map(|(name, _)| *name).collect();
                json!({"offer": offer_json(offer), "reason": names, "timestamp": at})
            });
            shown["lastUnusedOffers"] = offers.collect();
        }
        shown
    }
}

fn add(summary: &mut Summary, reasons: &[Reason]) {
    for ((processed, declined), (_, reason)) in summary.iter_mut().zip(REASONS) {
        *processed += 1;
        if reason.is_some_and(|reason| reasons.contains(&reason)) {
            *declined += 1;
            break;
        }
    }
}

fn summary_json(summary: &Summary) -> Value {
    let counts = summary.iter().zip(REASONS);
    let counts = counts.map(|((processed, declined), (reason, _))| {
        json!({"reason": reason, "declined": declined, "processed": processed})
    });
    counts.collect()
}

/// An offer in the words of Marathon's API.
fn offer_json(offer: &Value) -> Value {
    let values = |list: &Value| -> Value {
        let values = list.as_array().into_iter().flatten().map(|value| {
            let mut shown = json!({"name": value["name"]});
            for (name, place) in [
                ("role", "/role"),
                ("scalar", "/scalar/value"),
                ("text", "/text/value"),
                ("ranges", "/ranges/range"),
                ("set", "/set/item"),
            ] {
                if let Some(value) = value.pointer(place) {
                    shown[name] = value.clone();
                }
            }
            shown
        });
        values.collect()
    };
    json!({
        "id": offer["id"]["value"], "hostname": offer["hostname"], "agentId": offer["agent_id"]["value"],
        "resources": values(&offer["resources"]), "attributes": values(&offer["attributes"]),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_queue_tells_how_far_offers_came() {
        let offer = |agent: &str| Arc::new(json!({"agent_id": {"value": agent}}));
        let (mut queue, now) = (Queue::default(), Timestamp::EPOCH);
        queue.begin("/a", now);
        let reasons = vec![Reason::InsufficientCpus, Reason::InsufficientMemory];
        queue.record("/a", &offer("S0"), reasons, now);
        queue.record("/a", &offer("S1"), vec![Reason::InsufficientMemory], now);
        queue.record("/a", &offer("S0"), Vec::new(), now);
        let shown = queue.to_json("/a", true);
        for (summary, reason, processed, declined) in [
            ("rejectSummaryLaunchAttempt", 4, 3, 1),
            ("rejectSummaryLaunchAttempt", 5, 2, 1),
            ("rejectSummaryLastOffers", 4, 1, 0),
            ("rejectSummaryLastOffers", 5, 1, 1),
            ("rejectSummaryLastOffers", 6, 0, 0),
        ] {
            let found = &shown["processedOffersSummary"][summary][reason];
            assert_eq!(
                (&found["processed"], &found["declined"]),
                (&json!(processed), &json!(declined)),
                "{summary} {found}"
            );
        }
        assert_eq!(
            shown["lastUnusedOffers"][0]["reason"],
            json!(["InsufficientMemory"])
        );
        queue.end("/a");
        assert_eq!(queue.to_json("/a", true), json!({}));
    }

    #[test]
    fn only_so_many_offers_are_remembered() {
        let (mut queue, now) = (Queue::default(), Timestamp::EPOCH);
        queue.begin("/a", now);
        for agent in 0..1000 {
            let offer = Arc::new(json!({"agent_id": {"value": agent.to_string()}}));
            queue.record("/a", &offer, vec![Reason::InsufficientCpus], now);
        }
        let shown = queue.to_json("/a", true);
        assert_eq!(shown["processedOffersSummary"]["unusedOffersCount"], 1000);
        assert_eq!(shown["lastUnusedOffers"].as_array().map(Vec::len), Some(100));
    }
}
