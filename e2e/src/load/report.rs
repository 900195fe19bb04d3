//! The results of a load's requests.

use std::collections::BTreeMap;
use std::fmt;
use std::time::{Duration, Instant};

use super::target::{Leader, Outcome};
use crate::{Context as _, Result};

/// One request.
#[derive(Clone, Debug)]
pub struct Sample {
    /// When it was sent, since the load began.
    pub sent: Duration,
    /// When it was answered or had failed, since the load began.
    pub ended: Duration,
    /// Whether it was sent on the connection that is reused.
    pub reused_connection: bool,
    /// Who answered it.
    pub outcome: Outcome,
}

impl Sample {
    /// The leader who answered, if one did.
    pub fn leader(&self) -> Option<&Leader> {
        match &self.outcome {
            Outcome::Leader(leader) => Some(leader),
            _ => None,
        }
    }

    /// Whether nobody answered.
    pub fn is_unanswered(&self) -> bool {
        matches!(self.outcome, Outcome::Unavailable | Outcome::Broken(_))
    }
}

/// All requests of a load.
#[derive(Clone, Debug)]
pub struct Report {
    /// When the load began.
    pub began: Instant,
    /// Every request, in the order in which they ended.
    pub samples: Vec<Sample>,
}

impl Report {
    /// The requests that a leader answered.
    fn answered(&self) -> impl DoubleEndedIterator<Item = (&Sample, &Leader)> {
        self.samples.iter().filter_map(|s| Some((s, s.leader()?)))
    }

    /// The requests that were not answered by a leader.
    pub fn wrong_answers(&self) -> Vec<&Sample> {
        self.samples
            .iter()
            .filter(|s| matches!(s.outcome, Outcome::Wrong(_)))
            .collect()
    }

    /// Panics if a request was not answered by a leader.
    #[track_caller]
    pub fn assert_no_wrong_answers(&self) {
        let wrong = self.wrong_answers();
        assert!(wrong.is_empty(), "answered by others than the leader: {wrong:#?}");
    }

    /// How many requests nobody answered.
    pub fn unanswered(&self) -> usize {
        self.samples.iter().filter(|s| s.is_unanswered()).count()
    }

    /// Requests that nobody answered although they ended before `from` or were sent after `to`.
    pub fn unanswered_outside(&self, from: Duration, to: Duration) -> Vec<&Sample> {
        let unanswered = self.samples.iter().filter(|s| s.is_unanswered());
        unanswered.filter(|s| s.ended < from || s.sent > to).collect()
    }

    /// When another leader than `old` answered for the first time.
    pub fn new_leader_answered_at(&self, old: &Leader) -> Option<Duration> {
        let mut answers = self.answered().filter(|(_, leader)| leader.pid != old.pid);
        answers.next().map(|(sample, _)| sample.ended)
    }

    /// The leader who answered last.
    pub fn last_leader(&self) -> Option<Leader> {
        self.answered().next_back().map(|(_, leader)| leader.clone())
    }

    /// When `leader` answered for the first time.
    pub fn first_answered_at(&self, leader: &Leader) -> Option<Duration> {
        let mut answers = self.answered().filter(|(_, l)| *l == leader);
        answers.next().map(|(sample, _)| sample.ended)
    }

    /// When the last request was sent that `leader` answered. At that time it was alive.
    pub fn last_seen_alive_at(&self, leader: &Leader) -> Option<Duration> {
        let answers = self.answered().filter(|(_, l)| *l == leader);
        answers.map(|(sample, _)| sample.sent).max()
    }

    /// The time from the last request that `old` answered to the first answer of another leader.
    pub fn failover_time(&self, old: &Leader) -> Result<Duration> {
        let died = self
            .last_seen_alive_at(old)
            .context("the old leader never answered")?;
        let replaced = self
            .new_leader_answered_at(old)
            .context("no new leader answered")?;
        Ok(replaced.saturating_sub(died))
    }

    /// The longest time between two answers of a leader.
    pub fn longest_pause(&self) -> Duration {
        let mut times: Vec<_> = self.answered().map(|(sample, _)| sample.ended).collect();
        times.sort();
        let pauses = times.windows(2).map(|pair| pair[1].saturating_sub(pair[0]));
        pauses.max().unwrap_or_default()
    }

    /// How often the leader changed, by the answers in the order in which they came.
    pub fn leader_changes(&self) -> usize {
        let mut answers: Vec<_> = self.answered().collect();
        answers.sort_by_key(|(sample, _)| sample.ended);
        answers.dedup_by_key(|(_, leader)| *leader);
        answers.len().saturating_sub(1)
    }

    /// The longest time that a leader took to answer.
    pub fn slowest_answer(&self) -> Duration {
        let times = self
            .answered()
            .map(|(sample, _)| sample.ended.saturating_sub(sample.sent));
        times.max().unwrap_or_default()
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
        for sample in &self.samples {
            let key = match &sample.outcome {
                Outcome::Leader(leader) => &leader.name,
                Outcome::Unavailable => "503",
                Outcome::Broken(_) => "no answer",
                Outcome::Wrong(_) => "wrong",
            };
            *counts.entry(key).or_default() += 1;
        }
        write!(
            f,
            "{} requests {counts:?}, slowest answer {:.3?}",
            self.samples.len(),
            self.slowest_answer()
        )
    }
}
