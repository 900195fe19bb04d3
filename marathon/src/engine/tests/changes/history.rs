//! Earlier versions of groups are exact, or not available.

use std::collections::BTreeMap;
use std::time::Duration;

use mesoscloud_marathon_api::stored::record::decode;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::{Value, json};

use super::{Marathon, app, app_with};
use crate::engine::apps::history::MAX_VERSIONS;
use crate::engine::apps::tree::{Tree, is_within};

const GROUPS: [&str; 5] = ["/", "/a", "/a/b", "/a/b/c", "/a-b"];

impl Marathon {
    fn tree(&self) -> Tree {
        Tree {
            groups: self.state.groups.clone(),
            apps: self.state.apps.clone(),
        }
    }

    fn is_available(&self, group: &str, version: &str) -> bool {
        self.state.group_in_version(group, version).is_ok()
    }

    fn wait_days(&mut self, days: u64) {
        self.state.now = self.state.now + Duration::from_secs(days * 24 * 3600);
        self.state.tick();
        self.store();
    }

    fn stores(&self, text: &str) -> bool {
        let mut records = self.records.values().map(|it| decode::<Value>(it).unwrap());
        records.any(|record| record.to_string().contains(text))
    }
}

fn with_password(id: &str, password: &str) -> Value {
    app_with(id, json!({"env": {"PASSWORD": password}}))
}

fn part(tree: &Tree, group: &str) -> Tree {
    let mut part = tree.clone();
    part.groups.retain(|id, _| is_within(id, group));
    part.apps.retain(|id, _| is_within(id, group));
    part
}

/// What a rollback restores: everything but the versions.
fn definitions(mut tree: Tree) -> Tree {
    for group in tree.groups.values_mut() {
        group.version.clear();
    }
    for app in tree.apps.values_mut() {
        app.version.clear();
        app.version_info = mesoscloud_marathon_api::definition::VersionInfo::default();
    }
    tree
}

fn random_update(random: &mut StdRng) -> Value {
    let mut apps = Vec::new();
    for id in ["x", "y"] {
        let fields =
            json!({"cmd": random.random_range(0..2).to_string(), "instances": random.random_range(0..2)});
        apps.extend(random.random_bool(0.7).then(|| app_with(id, fields)));
    }
    match random.random_range(0..6) {
        0 => json!({"dependencies": [format!("/d{}", random.random_range(0..2))]}),
        1 => json!({"scaleBy": 2}),
        2 => json!({}),
        _ => json!({"apps": apps}),
    }
}

#[test]
fn every_listed_version_is_available_and_exact_whatever_has_happened_since() {
    for seed in 0..8 {
        let mut random = StdRng::seed_from_u64(seed);
        let mut marathon = Marathon::with(&json!({}));
        let mut trees = vec![(marathon.state.version().to_owned(), marathon.tree())];
        for _ in 0..100 {
            let group = *GROUPS.choose(&mut random).unwrap();
            let (version, tree) = trees.choose(&mut random).unwrap();
            let earlier = marathon.state.group_in_version(group, version);
            match (random.random_range(0..12), earlier) {
                (0, _) => drop(marathon.change(|draft| _ = draft.remove_group(group)).unwrap()),
                (1..=3, Ok(earlier)) => {
                    assert_eq!(earlier, part(tree, group), "seed {seed}");
                    marathon
                        .change(|draft| draft.restore_group(group, earlier))
                        .unwrap();
                    let restored = definitions(part(&marathon.tree(), group));
                    assert_eq!(restored, definitions(part(tree, group)), "seed {seed}");
                }
                _ => drop(marathon.put(group, &random_update(&mut random)).unwrap()),
            }
            marathon.store();
            if random.random_bool(0.05) {
                marathon.elect();
            }
            trees.push((marathon.state.version().to_owned(), marathon.tree()));
        }
        let trees: BTreeMap<String, Tree> = trees.into_iter().collect();
        let mut listed = Vec::new();
        for group in GROUPS {
            for version in marathon.state.history.versions(group) {
                let found = marathon.state.group_in_version(group, version).unwrap();
                assert_eq!(found, part(&trees[version], group), "seed {seed}");
                listed.push(format!("history/{version}"));
            }
        }
        let mut stored = marathon
            .records
            .keys()
            .filter(|name| name.starts_with("history/"));
        assert!(stored.all(|name| listed.contains(name)), "seed {seed}");
    }
}

#[test]
fn a_busy_group_does_not_push_out_the_versions_of_a_quiet_one() {
    let mut marathon = Marathon::with(&json!({"groups": [{"id": "quiet", "apps": [app("a")]}]}));
    let first = marathon.state.version().to_owned();
    marathon.put("/quiet", &json!({"apps": []})).unwrap();
    for index in 0..MAX_VERSIONS {
        marathon
            .put("/busy", &json!({"apps": [app(&format!("a{index}"))]}))
            .unwrap();
    }
    assert!(marathon.is_available("/quiet", &first));
    assert!(!marathon.is_available("/", &first));
}

#[test]
fn a_deleted_group_can_be_brought_back() {
    let mut marathon = Marathon::with(&json!({"groups": [{"id": "g", "apps": [app("a")]}]}));
    let first = marathon.state.version().to_owned();
    let deletion = marathon
        .change(|draft| assert!(draft.remove_group("/g")))
        .unwrap();
    assert!(!marathon.is_available("/g", &deletion.version));
    let earlier = marathon.state.group_in_version("/g", &first).unwrap();
    marathon
        .change(|draft| draft.restore_group("/g", earlier))
        .unwrap();
    assert!(marathon.state.apps.contains_key("/g/a"));
}

#[test]
fn the_definitions_of_a_deleted_app_expire_a_week_after_its_deletion() {
    for is_created_again in [false, true] {
        let mut marathon = Marathon::with(&json!({"groups": [{"id": "shop"}]}));
        let mut versions = vec![marathon.state.version().to_owned()];
        for password in ["first", "second"] {
            let shop = json!({"id": "shop", "apps": [with_password("db", &format!("deleted-{password}"))]});
            let other = json!({"id": "other", "apps": [with_password("db", password)]});
            let change = marathon.put("/", &json!({"groups": [shop, other]}));
            versions.push(change.unwrap().version);
        }
        marathon.wait_days(30);
        versions.push(marathon.put("/shop", &json!({"apps": []})).unwrap().version);
        if is_created_again {
            marathon.put("/shop", &json!({"apps": [app("db")]})).unwrap();
        }
        let available = |marathon: &Marathon, group| -> Vec<bool> {
            let versions = versions.iter();
            versions.map(|it| marathon.is_available(group, it)).collect()
        };

        marathon.wait_days(6);
        assert_eq!(available(&marathon, "/shop"), [true; 4]);
        assert!(marathon.stores("deleted-first") && marathon.stores("deleted-second"));

        marathon.wait_days(1);
        assert!(!marathon.stores("deleted-"));
        for _ in 0..2 {
            assert_eq!(available(&marathon, "/shop"), [true, false, false, true]);
            assert_eq!(available(&marathon, "/"), [true, false, false, true]);
            assert_eq!(available(&marathon, "/other"), [false, true, true, true]);
            marathon.elect();
        }
    }
}

#[test]
fn the_definitions_of_a_deleted_app_expire_even_if_its_deletion_is_forgotten() {
    let mut marathon = Marathon::with(&json!({}));
    for password in ["deleted-first", "second"] {
        let shop = json!({"id": "shop", "apps": [with_password("db", password)]});
        let quiet = json!({"id": "quiet", "apps": [app_with("a", json!({"mem": password.len()}))]});
        marathon.put("/", &json!({"groups": [shop, quiet]})).unwrap();
    }
    marathon.put("/shop", &json!({"apps": []})).unwrap();
    for index in 0..=MAX_VERSIONS {
        let apps = [with_password("db", &index.to_string())];
        marathon.put("/shop", &json!({"apps": apps})).unwrap();
    }
    marathon.store();
    assert!(marathon.stores("deleted-"));
    marathon.wait_days(8);
    assert!(!marathon.stores("deleted-"));
    for group in ["/shop", "/quiet"] {
        let mut versions = marathon.state.history.versions(group).iter();
        assert!(versions.all(|version| marathon.is_available(group, version)));
    }
}

#[test]
fn the_oldest_changes_go_when_all_are_too_large() {
    let mut marathon = Marathon::with(&json!({}));
    let versions = (0..20).map(|index| {
        let command = format!("{index}{}", "x".repeat(500_000));
        let update = json!({"apps": [app_with("a", json!({"cmd": command}))]});
        marathon.put("/", &update).unwrap().version
    });
    let versions: Vec<String> = versions.collect();
    let available = versions.iter().map(|version| marathon.is_available("/", version));
    assert!(available.eq((0..20).map(|index| index >= 4)));
}

#[test]
fn no_version_is_available_from_before_a_change_that_left_no_record() {
    let mut marathon = Marathon::with(&json!({"groups": [{"id": "g", "apps": [app("a")]}]}));
    let first = marathon.state.version().to_owned();
    // An older release deletes the app. It lists that only for the root.
    let group = marathon.records["groups/_g"].clone();
    let deletion = marathon.put("/g", &json!({"apps": []})).unwrap().version;
    marathon.store();
    marathon.records.insert("groups/_g".to_owned(), group);
    marathon.records.remove(&format!("history/{deletion}"));
    marathon.elect();
    assert!(!marathon.is_available("/g", &first));
    let later = marathon.put("/g", &json!({"apps": [app("b")]})).unwrap().version;
    assert!(!marathon.is_available("/g", &first));
    assert!(marathon.is_available("/g", &later));
}

#[test]
fn no_version_is_available_of_which_a_part_is_unreadable() {
    let tree = json!({"groups": [{"id": "g", "apps": [app("a")]}, {"id": "h"}]});
    let mut marathon = Marathon::with(&tree);
    let first = marathon.state.version().to_owned();
    marathon
        .state
        .mark_unreadable("apps/_g_a", "it is damaged".to_owned());
    marathon.state.complete_restore();
    assert!(!marathon.is_available("/g", &first));
    assert!(marathon.is_available("/h", &first));
    // The app counts as new here, so undoing this change would delete it.
    marathon.put("/", &tree).unwrap();
    marathon.store();
    marathon.elect();
    assert!(!marathon.is_available("/g", &first));
}
