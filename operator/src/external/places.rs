//! The addresses of ZooKeeper's names.
//!
//! A DNS server can return a part of them, and another part each time, as Consul does. If only the last answer counted, the proxy in front
//! would be configured anew with each one, and sessions would be opened anew.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio::time::Instant;

use mesoscloud_common::reach::Destination;

/// How long a name keeps an address that is missing in the answers.
const KEPT: Duration = Duration::from_secs(3600);

/// The addresses of one name, and when each was last in an answer.
#[derive(Debug, Default)]
pub struct Places(BTreeMap<Destination, Instant>);

impl Places {
    /// The addresses that count so far.
    pub fn known(&self) -> Vec<Destination> {
        self.0.keys().copied().collect()
    }

    /// Adds the addresses of an answer at once. Returns all that count: a missing one counts for a while if it is `serving`.
    pub fn update(
        &mut self,
        answer: &[Destination],
        now: Instant,
        serving: &BTreeSet<Destination>,
    ) -> Vec<Destination> {
        self.0.extend(answer.iter().map(|place| (*place, now)));
        self.0.retain(|place, seen| {
            *seen == now || now.duration_since(*seen) < KEPT && serving.contains(place)
        });
        self.known()
    }
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use super::*;
    use mesoscloud_common::reach::{Cluster, admit};

    #[test]
    fn an_address_stays_until_it_is_missing_for_an_hour_or_does_not_serve() {
        let networks = "10.1.0.0/16".parse().unwrap();
        let place = |last: &str| {
            let address = SocketAddr::from(([10, 1, 0, last.parse().unwrap()], 2181));
            admit(address, &networks, &Cluster::default()).unwrap()
        };
        let begun = Instant::now();
        let mut places = Places::default();
        // The second, the answer, the addresses that serve, and those that count.
        let table = [
            (0, "1 2 3", "", "1 2 3"),
            (20, "2 3 4", "1 2 3", "1 2 3 4"),
            (40, "1 4 5", "1 2 3 4", "1 2 3 4 5"),
            (60, "1 2 3", "1 2 3 4 5", "1 2 3 4 5"),
            (80, "3 4 5", "1 2 3 4 5", "1 2 3 4 5"),
            // One that does not serve stays for as long as the name has it.
            (100, "1 2 4", "2 3 4 5", "1 2 3 4 5"),
            (120, "2 3 4", "2 3 4 5", "2 3 4 5"),
            (3679, "2 3 4", "2 3 4 5", "2 3 4 5"),
            (3680, "2 3 4", "2 3 4 5", "2 3 4"),
        ];
        for (second, answer, serving, expected) in table {
            let places_of = |words: &str| words.split_whitespace().map(place).collect::<Vec<_>>();
            let serving = places_of(serving).into_iter().collect();
            let now = begun + Duration::from_secs(second);
            let counting = places.update(&places_of(answer), now, &serving);
            assert_eq!(counting, places_of(expected), "{second}");
        }
    }
}
