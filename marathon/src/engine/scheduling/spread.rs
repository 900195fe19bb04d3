//! Where an app's tasks are, and where its constraints allow one more (`Constraints.scala`).

use std::collections::BTreeMap;

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::constraint::{Constraint, Operator};

use crate::engine::tasks::place::{Place, number_text};

/// For each constraint of an app, how many of its tasks have each value of the field.
pub struct Spread<'a> {
    instances: usize,
    constraints: Vec<(&'a Constraint, BTreeMap<String, usize>)>,
}

impl<'a> Spread<'a> {
    /// The spread of an app without tasks.
    pub fn new(app: &'a App) -> Self {
        Self {
            instances: usize::try_from(app.instances).unwrap_or(0),
            constraints: app
                .constraints
                .iter()
                .map(|constraint| (constraint, BTreeMap::new()))
                .collect(),
        }
    }

    /// Counts a task.
    pub fn add(&mut self, place: &Place) {
        self.count(place, |operator| {
            !matches!(operator, Operator::Like | Operator::Unlike | Operator::Is)
        });
    }

    /// Counts a task that only takes up room: it is about to end, or was placed by other constraints. It does not attract further tasks,
    /// and is not balanced against them.
    pub fn occupy(&mut self, place: &Place) {
        self.count(place, |operator| {
            matches!(operator, Operator::Unique | Operator::MaxPer)
        });
    }

    fn count(&mut self, place: &Place, applies: impl Fn(Operator) -> bool) {
        for (constraint, counts) in &mut self.constraints {
            if let Some(value) = place
                .get(&constraint.field)
                .filter(|_| applies(constraint.operator))
            {
                *counts.entry(value.clone()).or_default() += 1;
            }
        }
    }

    /// Whether all constraints allow one more task at this place.
    pub fn allows(&self, place: &Place) -> bool {
        self.violated(place).next().is_none()
    }

    /// The constraints that one more task at this place would violate.
    pub fn violated(&self, place: &Place) -> impl Iterator<Item = &'a Constraint> {
        let constraints = self.constraints.iter();
        let violated =
            constraints.filter(|(constraint, counts)| !allows(constraint, counts, place, self.instances));
        violated.map(|(constraint, _)| *constraint)
    }

    /// Whether a place that is not allowed now can be when tasks are placed elsewhere.
    pub fn can_relent(&self) -> bool {
        self.constraints
            .iter()
            .any(|(constraint, _)| constraint.operator == Operator::GroupBy)
    }
}

fn allows(
    constraint: &Constraint,
    counts: &BTreeMap<String, usize>,
    place: &Place,
    instances: usize,
) -> bool {
    let Some(here) = place.get(&constraint.field) else {
        return constraint.operator == Operator::Unlike;
    };
    let count = counts.get(here).copied().unwrap_or(0);
    match (constraint.operator, constraint.value()) {
        (Operator::Unique, _) => count == 0,
        (Operator::MaxPer, _) => constraint.number().is_some_and(|most| count < most),
        (Operator::Is, value) => {
            let value = value.unwrap_or_default();
            here == value || value.parse().is_ok_and(|number| *here == number_text(number))
        }
        (Operator::Cluster, Some(value)) => here == value,
        (Operator::Cluster, None) => counts.is_empty() || count > 0,
        (Operator::Like, _) => constraint.matches(here),
        (Operator::Unlike, _) => !constraint.matches(here),
        (Operator::GroupBy, _) => {
            let is_smallest = || counts.values().all(|other| count <= *other);
            let groups = constraint.number().unwrap_or(0);
            count == 0
                || is_smallest() && (counts.len() >= groups || leaves_share(count, counts, instances, groups))
        }
    }
}

/// Whether a group with `count` tasks can have one more while other `groups` have not appeared yet, and still leave them their share.
fn leaves_share(count: usize, counts: &BTreeMap<String, usize>, instances: usize, groups: usize) -> bool {
    let (share, remainder) = (instances / groups, instances % groups);
    count < share || count == share && counts.values().filter(|other| **other > share).count() < remainder
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn constraints_apply_to_hostnames_and_attributes() {
        let place = |name: char| -> Place {
            let mut place = json!({"hostname": name});
            if name != 'a' {
                place["rack"] = json!(if name == 'b' { "r1" } else { "r2" });
                place["size"] = json!("1.5");
            }
            serde_json::from_value(place).unwrap()
        };
        // The constraint of an app with four instances, where its tasks are, and where one more is allowed.
        for (constraint, placed, expected) in [
            ("hostname UNIQUE", "b", "ac"),
            ("hostname MAX_PER 2", "aba", "bc"),
            ("rack MAX_PER 2", "", "bc"),
            ("hostname IS a", "a", "a"),
            ("size IS 1.50", "", "bc"),
            ("hostname CLUSTER a", "", "a"),
            ("rack CLUSTER r2", "b", "c"),
            ("rack CLUSTER", "", "bc"),
            ("rack CLUSTER", "b", "b"),
            ("rack LIKE r[12]", "", "bc"),
            ("rack LIKE r", "", ""),
            ("rack UNLIKE r1", "", "ac"),
            ("hostname GROUP_BY", "abb", "ac"),
            ("rack GROUP_BY 2", "bb", "c"),
            ("rack GROUP_BY 2", "bcb", "c"),
            // A third rack has its share kept free.
            ("rack GROUP_BY 3", "bc", "bc"),
            ("rack GROUP_BY 3", "bcb", ""),
        ] {
            let words: Vec<String> = constraint.split(' ').map(str::to_owned).collect();
            let app = App {
                instances: 4,
                constraints: vec![words.try_into().unwrap()],
                ..App::default()
            };
            let mut spread = Spread::new(&app);
            placed.chars().for_each(|name| spread.add(&place(name)));
            let allowed: String = "abc"
                .chars()
                .filter(|name| spread.allows(&place(*name)))
                .collect();
            assert_eq!(allowed, expected, "{constraint} with tasks on {placed}");
        }
    }
}
