//! Which versions of apps are kept.

use std::collections::{BTreeMap, BTreeSet, HashMap};

/// How many versions are kept of each app.
const MAX_VERSIONS: usize = 25;
/// How many bytes the earlier versions of all apps can take together. ZooKeeper keeps them in memory, and the masters need it too.
const BUDGET: usize = 32 << 20;
/// About what ZooKeeper needs for a node besides its content, in bytes.
const NODE_OVERHEAD: usize = 400;

/// An app's id, and one of its versions.
pub type Version = (String, String);

/// The versions that are stored.
#[derive(Debug, Default)]
pub struct Retention {
    /// The size of each version, by app.
    apps: HashMap<String, BTreeMap<String, usize>>,
    /// The apps that have earlier versions, by the bytes that these take.
    by_size: BTreeSet<(usize, String)>,
    total: usize,
}

impl Retention {
    /// Notes a version, and returns those that must be removed. The newest one of each app always stays. When the budget is exceeded, the
    /// app that takes the most loses its oldest one, so that a large app that changes often does not push out the history of the others.
    pub fn add(&mut self, (app, version): Version, size: usize) -> Vec<Version> {
        let mut surplus = self.update(&app, |versions| {
            versions.insert(version, size + NODE_OVERHEAD);
            versions.len().saturating_sub(MAX_VERSIONS)
        });
        while self.total > BUDGET
            && let Some((_, largest)) = self.by_size.last().cloned()
        {
            surplus.extend(self.update(&largest, |_| 1));
        }
        surplus
    }

    /// Returns the versions of a deleted app up to `last`, which must be removed. Newer ones belong to an app that was created again.
    pub fn remove(&mut self, app: &str, last: &str) -> Vec<Version> {
        self.update(app, |versions| {
            versions.keys().filter(|version| version.as_str() <= last).count()
        })
    }

    /// Changes the versions of an app, and takes out as many of the oldest as `change` returns.
    fn update(
        &mut self,
        app: &str,
        change: impl FnOnce(&mut BTreeMap<String, usize>) -> usize,
    ) -> Vec<Version> {
        let earlier = |versions: &BTreeMap<String, usize>| versions.values().rev().skip(1).sum::<usize>();
        let mut versions = self.apps.remove(app).unwrap_or_default();
        let before = earlier(&versions);
        let count = change(&mut versions);
        let oldest = std::iter::from_fn(|| versions.pop_first()).take(count);
        let removed = oldest.map(|(version, _)| (app.to_owned(), version)).collect();
        let after = earlier(&versions);
        self.total = self.total - before + after;
        self.by_size.remove(&(before, app.to_owned()));
        if after > 0 {
            self.by_size.insert((after, app.to_owned()));
        }
        if !versions.is_empty() {
            self.apps.insert(app.to_owned(), versions);
        }
        removed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn version(app: &str, number: usize) -> Version {
        (app.to_owned(), format!("{number:03}"))
    }

    #[test]
    fn an_app_keeps_its_newest_versions_until_it_is_deleted() {
        let mut retention = Retention::default();
        // ZooKeeper lists them in any order.
        let numbers = (0..27).rev().chain([26, 27]);
        let removed: Vec<_> = numbers
            .flat_map(|n| retention.add(version("/a", n), 10))
            .collect();
        assert_eq!(removed, [1, 0, 2].map(|n| version("/a", n)));
        assert_eq!(retention.remove("/a", "026").len(), 24);
        assert_eq!(retention.remove("/a", "999"), [version("/a", 27)]);
        assert!(retention.apps.is_empty() && retention.by_size.is_empty() && retention.total == 0);
    }

    #[test]
    fn the_largest_histories_give_way_to_the_budget() {
        let (mut retention, size) = (Retention::default(), 500_000);
        for number in 0..25 {
            assert_eq!(retention.add(version("/small", number), 1000), []);
        }
        let mut stored = 0;
        for app in (0..100).map(|number| format!("/large-{number}")) {
            for number in 0..25 {
                let removed = retention.add(version(&app, number), size);
                assert!(removed.iter().all(|(app, _)| app != "/small"));
                stored = stored + 1 - removed.len();
            }
            assert!(retention.apps[&app].contains_key("024"));
        }
        assert_eq!(retention.apps.len(), 101);
        assert_eq!(stored, 100 + (BUDGET - 24 * 1400) / (size + NODE_OVERHEAD));
    }
}
