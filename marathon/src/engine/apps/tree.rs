//! The tree of groups and apps. Both are kept in maps by their absolute ids, in which the contents of a group are adjacent.

use std::collections::BTreeMap;
use std::iter::successors;
use std::ops::Bound;

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::id;
use mesoscloud_marathon_api::shared::Shared;
use mesoscloud_marathon_api::time::Timestamp;
use serde::{Deserialize, Serialize};

pub const ROOT: &str = "/";

/// A group without its contents.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Group {
    /// Absolute ids of the apps and groups that are deployed before this group.
    pub dependencies: Vec<String>,
    /// The time of the last change in it, at any depth.
    pub version: String,
    /// Whether new apps in this top-level group must have the role with its name.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub enforce_role: bool,
}

/// A part of the tree: some groups and apps, by their ids.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Tree {
    pub groups: BTreeMap<String, Group>,
    pub apps: BTreeMap<String, Shared<App>>,
}

/// The groups of a Marathon that has never been changed.
pub fn only_root() -> BTreeMap<String, Group> {
    let root = Group {
        version: Timestamp::EPOCH.to_string(),
        ..Group::default()
    };
    BTreeMap::from([(ROOT.to_owned(), root)])
}

/// What is inside a group at any depth, in the order of the ids. The rest of the map is not looked at.
pub fn below<'a, T>(
    map: &'a BTreeMap<String, T>,
    group: &str,
) -> impl Iterator<Item = (&'a String, &'a T)> + use<'a, T> {
    let path = group.trim_end_matches('/');
    // `0` is the character after `/`.
    let (start, end) = (format!("{path}/"), format!("{path}0"));
    map.range((Bound::Excluded(start), Bound::Excluded(end)))
}

/// What is directly in a group.
pub fn children<'a, T>(
    map: &'a BTreeMap<String, T>,
    group: &'a str,
) -> impl Iterator<Item = (&'a String, &'a T)> {
    below(map, group).filter(move |(inner, _)| id::parent(inner) == group)
}

/// An id, and then those of the groups around it, up to the root.
pub fn path_to_root(id: &str) -> impl Iterator<Item = &str> {
    successors(Some(id), |id| (*id != ROOT).then(|| id::parent(id)))
}

/// Whether an id is that of the group or of something in it.
pub fn is_within(id: &str, group: &str) -> bool {
    id == group || id::is_below(id, group)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_group_does_not_contain_what_only_begins_like_it() {
        let ids = ["/", "/a", "/a-b", "/a.b/c", "/a/b", "/a/b/c", "/a0", "/ab/c"];
        let map = BTreeMap::from(ids.map(|id| (id.to_owned(), id)));
        for group in ids {
            let found: Vec<&str> = below(&map, group).map(|(_, id)| *id).collect();
            let expected: Vec<&str> = ids.into_iter().filter(|id| id::is_below(id, group)).collect();
            assert_eq!(found, expected, "{group}");
        }
        let found: Vec<&String> = children(&map, "/a").map(|(id, _)| id).collect();
        assert_eq!(found, ["/a/b"]);
    }
}
