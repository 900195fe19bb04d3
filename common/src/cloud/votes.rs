//! What the guard of a master reports about the replicas of the masters' log.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::message::Message;

/// Path on which a guard reports the state of its neighbour's replica, in one word.
pub const REPLICA_PATH: &str = "/replica";
/// The word for a replica that votes.
pub const VOTING: &str = "voting";
/// Path on which a guard reports [`Votes`], as JSON.
pub const VOTES_PATH: &str = "/votes";

/// Whether the next leader could recover the registry now.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Votes {
    /// Replicas that vote.
    pub voting: usize,
    /// The quorum that the next leader needs; [`Self::UNKNOWN`] if a voting master does not report its setting.
    pub quorum: usize,
}

impl Message for Votes {
    const VERSION: u32 = 1;
}

impl Votes {
    /// A quorum that can never be reached.
    pub const UNKNOWN: usize = usize::MAX;

    /// Whether there are enough.
    pub fn suffice(self) -> bool {
        self.quorum > 0 && self.voting >= self.quorum
    }
}

impl fmt::Display for Votes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self { voting: 0, .. } => f.write_str("no replica is voting"),
            Self {
                voting,
                quorum: Self::UNKNOWN,
            } => write!(
                f,
                "voting replicas: {voting}, one of which does not report the quorum"
            ),
            Self { voting, quorum } => write!(f, "voting replicas: {voting}, quorum: {quorum}"),
        }
    }
}
