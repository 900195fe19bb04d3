//! What apps wait for: how the offers of agents did not fit them (`/v2/queue`).

use std::collections::BTreeMap;
use std::sync::Arc;

use mesoscloud_marathon_api::time::Timestamp;
use serde::Serialize;
use serde_json::{Value, json};

use crate::mesos::{Offer, Range};

/// Of how many agents the last offer is remembered for each app. There may be thousands of both.
pub const MAX_REFUSED: usize = 100;

/// Why an offer is not used, in the order in which that is decided. The names are the original's.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reason {
    UnfulfilledRole,
    UnfulfilledConstraint,
    NoCorrespondingReservationFound,
    AgentMaintenance,
    InsufficientCpus,
    InsufficientMemory,
    InsufficientDisk,
    InsufficientPorts,
}

/// A set of reasons. There is one for each waiting app and each offer, so it is small.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Reasons(u8);

impl Reasons {
    pub fn insert(&mut self, reason: Reason) {
        self.0 |= 1 << reason as u8;
    }

    pub fn contains(self, reason: Reason) -> bool {
        self.0 & 1 << reason as u8 != 0
    }

    pub fn is_empty(self) -> bool {
        self.0 == 0
    }
}

impl From<Reason> for Reasons {
    fn from(reason: Reason) -> Self {
        Self(1 << reason as u8)
    }
}

/// All reasons of the original. Those without one here never occur, because no app uses GPUs.
const REASONS: [(&str, Option<Reason>); 10] = [
    ("UnfulfilledRole", Some(Reason::UnfulfilledRole)),
    ("UnfulfilledConstraint", Some(Reason::UnfulfilledConstraint)),
    (
        "NoCorrespondingReservationFound",
        Some(Reason::NoCorrespondingReservationFound),
    ),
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
    /// The last offer of each agent, if it did not fit, for the first [`MAX_REFUSED`], in the order of their ids.
    /// All apps for which it was looked at share it.
    refused: Vec<(Arc<Offer>, Reasons, Timestamp)>,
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

    /// Since when an app has needed more tasks.
    pub fn since(&self, app: &str) -> Option<Timestamp> {
        self.0.get(app).map(|attempt| attempt.since)
    }

    /// Remembers what became of offers: one was used if there is no reason against it.
    pub fn record<'a>(
        &mut self,
        app: &str,
        outcomes: impl Iterator<Item = (&'a Arc<Offer>, Reasons)>,
        now: Timestamp,
    ) {
        if let Some(attempt) = self.0.get_mut(app) {
            outcomes.for_each(|(offer, reasons)| attempt.record(offer, reasons, now));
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
            refused: Vec::new(),
        }
    }

    fn record(&mut self, offer: &Arc<Offer>, reasons: Reasons, now: Timestamp) {
        self.processed += 1;
        add(&mut self.summary, reasons);
        let known = self
            .refused
            .binary_search_by(|(other, ..)| other.agent_id.value.cmp(&offer.agent_id.value));
        if reasons.is_empty() {
            self.last_used = Some(now);
            if let Ok(index) = known {
                self.refused.remove(index);
            }
            return;
        }
        self.unused += 1;
        self.last_unused = Some(now);
        match known {
            Ok(index) => self.refused[index] = (Arc::clone(offer), reasons, now),
            Err(index) if self.refused.len() < MAX_REFUSED => {
                self.refused.insert(index, (Arc::clone(offer), reasons, now));
            }
            Err(_) => {}
        }
    }

    fn to_json(&self, has_offers: bool) -> Value {
        let mut last = Summary::default();
        for (_, reasons, _) in &self.refused {
            add(&mut last, *reasons);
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
            let offers = self.refused.iter().map(|(offer, reasons, at)| {
                let mut reasons = *reasons;
                if reasons.contains(Reason::AgentMaintenance) {
                    // The original counts maintenance as a constraint, too.
                    reasons.insert(Reason::UnfulfilledConstraint);
                }
                let names = REASONS
                    .iter()
                    .filter(|(_, reason)| reason.is_some_and(|it| reasons.contains(it)));
                let names: Vec<&str> = names.map(|(name, _)| *name).collect();
                json!({"offer": offer_json(offer), "reason": names, "timestamp": at})
            });
            shown["lastUnusedOffers"] = offers.collect();
        }
        shown
    }
}

fn add(summary: &mut Summary, reasons: Reasons) {
    for ((processed, declined), (_, reason)) in summary.iter_mut().zip(REASONS) {
        *processed += 1;
        if reason.is_some_and(|reason| reasons.contains(reason)) {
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
fn offer_json(offer: &Offer) -> Value {
    let resources = offer.resources.iter().map(|it| OfferValue {
        name: &it.name,
        role: it.role.as_deref(),
        text: None,
        scalar: it.scalar.map(|scalar| scalar.value),
        ranges: it.ranges.as_ref().map(|ranges| ranges.range.as_slice()),
        set: it.set.as_ref().map(|set| set.item.as_slice()),
    });
    let attributes = offer.attributes.iter().map(|it| OfferValue {
        name: &it.name,
        role: None,
        text: it.text.as_ref().map(|text| text.value.as_str()),
        scalar: it.scalar.map(|scalar| scalar.value),
        ranges: it.ranges.as_ref().map(|ranges| ranges.range.as_slice()),
        set: it.set.as_ref().map(|set| set.item.as_slice()),
    });
    json!({
        "id": offer.id.value, "hostname": offer.hostname, "agentId": offer.agent_id.value,
        "resources": resources.collect::<Vec<_>>(), "attributes": attributes.collect::<Vec<_>>(),
    })
}

/// A resource or an attribute in the words of Marathon's API.
#[derive(Serialize)]
struct OfferValue<'a> {
    name: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    role: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    text: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    scalar: Option<f64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    ranges: Option<&'a [Range]>,
    #[serde(skip_serializing_if = "Option::is_none")]
    set: Option<&'a [String]>,
}

#[cfg(test)]
mod tests {
    use super::*;

    impl FromIterator<Reason> for Reasons {
        fn from_iter<T: IntoIterator<Item = Reason>>(reasons: T) -> Self {
            let mut all = Self::default();
            reasons.into_iter().for_each(|reason| all.insert(reason));
            all
        }
    }

    fn record(queue: &mut Queue, agent: &str, reasons: &[Reason]) {
        let offer = json!({"id": {"value": "O"}, "agent_id": {"value": agent}, "hostname": "h"});
        let offer = Arc::new(serde_json::from_value(offer).unwrap());
        queue.record(
            "/a",
            [(&offer, reasons.iter().copied().collect())].into_iter(),
            Timestamp::EPOCH,
        );
    }

    #[test]
    fn the_queue_tells_how_far_offers_came() {
        let (mut queue, now) = (Queue::default(), Timestamp::EPOCH);
        queue.begin("/a", now);
        record(
            &mut queue,
            "S0",
            &[Reason::InsufficientCpus, Reason::InsufficientMemory],
        );
        record(&mut queue, "S1", &[Reason::InsufficientMemory]);
        record(&mut queue, "S0", &[]);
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
            record(&mut queue, &agent.to_string(), &[Reason::InsufficientCpus]);
        }
        let shown = queue.to_json("/a", true);
        assert_eq!(shown["processedOffersSummary"]["unusedOffersCount"], 1000);
        assert_eq!(shown["lastUnusedOffers"].as_array().map(Vec::len), Some(100));
    }
}
