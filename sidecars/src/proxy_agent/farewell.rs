//! Ends the requests that a former leader has not answered.
//!
//! One that hangs, or whose node is lost, never answers them, and their clients would wait for hours. Once another server gets the new
//! requests, clients can repeat the old ones.

use std::time::Duration;

use super::leader::Situation;

/// How long requests may continue with a former leader. A Marathon that has lost its leadership, but lives, answers within seconds.
const PATIENCE: Duration = Duration::from_secs(10);

/// Remembers when the last leader took over.
#[derive(Debug, Default)]
pub struct Farewell {
    /// The last server that got all requests, and when those of the others end, unless that is done.
    successor: Option<(String, Option<Duration>)>,
    /// The server that was last reported as elected.
    elected: Option<String>,
}

impl Farewell {
    /// The servers whose requests have to end, `now` after the agent's start. Each new leader causes that until it is [`done`](Self::done).
    pub fn due<'a>(&mut self, situation: &'a Situation, now: Duration) -> Vec<&'a String> {
        // HAProxy can switch to a newly elected server at any moment, so the timeout starts again.
        if self.elected != situation.leader {
            self.elected.clone_from(&situation.leader);
            self.successor = None;
        }
        let mut up = situation.up();
        let (Some(server), None) = (up.next(), up.next()) else {
            return Vec::new();
        };
        let known = self.successor.take().filter(|(known, _)| known == server);
        let (_, end) = known.unwrap_or_else(|| (server.clone(), Some(now + PATIENCE)));
        let is_due = end.is_some_and(|end| now >= end);
        self.successor = Some((server.clone(), end));
        let others = situation.servers.keys();
        others.filter(|other| is_due && *other != server).collect()
    }

    /// Notes that the requests of all former leaders were ended.
    pub fn done(&mut self) {
        self.successor = self.successor.take().map(|(server, _)| (server, None));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_to_former_leaders_end_once_after_each_change() {
        let mut farewell = Farewell::default();
        // Seconds, the servers that get requests, and those whose requests end.
        for (now, up, expected) in [
            (0, "a", ""),
            (9, "a", ""),
            // A predecessor of `a` may have hung before the agent started.
            (10, "a", "b c"),
            // HAProxy did not answer the agent.
            (11, "a", "b c"),
            (12, "a", ""),
            // `a` is only missed for a moment.
            (20, "", ""),
            (21, "a", ""),
            (40, "a", ""),
            (50, "", ""),
            (54, "b", ""),
            (60, "a b", ""),
            (63, "b", ""),
            (64, "b", "a c"),
            (65, "b", ""),
        ] {
            let servers = ["a", "b", "c"].map(|server| (server.to_owned(), up.contains(server)));
            let situation = Situation {
                leader: None,
                servers: servers.into(),
            };
            let due = farewell.due(&situation, Duration::from_secs(now));
            let due: Vec<_> = due.into_iter().map(String::as_str).collect();
            assert_eq!(due.join(" "), expected, "{now}");
            if !due.is_empty() && now > 10 {
                farewell.done();
            }
        }
    }

    #[test]
    fn an_election_just_before_the_timeout_spares_the_new_leader() {
        let mut farewell = Farewell::default();
        // Seconds, the elected server, the server that HAProxy last reported as up, and the servers whose requests end.
        for (now, elected, up, expected) in [
            (0, "a", "a", ""),
            // HAProxy may already be sending requests to `b`.
            (10, "b", "a", ""),
            (11, "b", "b", ""),
            (21, "b", "b", "a c"),
            // The agent has lost ZooKeeper, and `b` hangs.
            (30, "b", "c", ""),
            (40, "b", "c", "a b"),
        ] {
            let situation = Situation {
                leader: Some(elected.to_owned()),
                servers: ["a", "b", "c"]
                    .map(|server| (server.to_owned(), server == up))
                    .into(),
            };
            let due = farewell.due(&situation, Duration::from_secs(now));
            let due: Vec<_> = due.into_iter().map(String::as_str).collect();
            assert_eq!(due.join(" "), expected, "{now}");
        }
    }
}
