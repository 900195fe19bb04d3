//! The way back to real originals. The recordings with both Marathons' nodes have the records of release 36158ed2.

use std::collections::BTreeSet;

use mesoscloud_marathon_api::stored::original::{MIGRATION_MARK, STORAGE_VERSION};
use mesoscloud_marathon_api::takeover::{Outcome, Report, Responses};

use super::recording::{BEFORE_TAKEOVER, Recording};
use super::{NOW, revert};
use crate::engine::Key;
use crate::takeover::changes::own_state;
use crate::takeover::nodes::Nodes;
use crate::takeover::revert::{self as command, Revert};

const TO_1_6: &str = "1.6.549-before-way-back";

fn unconfirmed(nodes: &Nodes) -> Report {
    *command::revert(nodes, Revert::default(), NOW).unwrap_err().report
}

/// The ids of the tasks that `revert` kills itself.
fn kills(nodes: &Nodes) -> BTreeSet<String> {
    let tasks = revert(nodes)
        .unwrap()
        .kills
        .into_iter()
        .flat_map(|kills| kills.tasks);
    tasks.map(|task| task.id).collect()
}

#[test]
fn the_tasks_that_1_6_left_running_are_killed() {
    let after = Recording::load("1.6.549-after-way-back");
    let known = after.api[Responses::GROUPS].to_string();
    let ids = after.mesos["tasks"]
        .as_array()
        .unwrap()
        .iter()
        .map(|task| task["id"].as_str().unwrap().to_owned());
    let left: BTreeSet<String> = ids.filter(|id| !known.contains(id)).collect();
    assert_eq!(left.len(), 6);
    assert_eq!(kills(&Recording::load(TO_1_6).nodes()), left);
}

#[test]
fn only_tasks_with_its_own_next_ids_are_killed_for_1_11() {
    let nodes = Recording::load("1.11.24-before-way-back").nodes();
    let killed = kills(&nodes);
    let (of_original, own): (BTreeSet<_>, BTreeSet<_>) = unconfirmed(&nodes)
        .restarts
        .into_iter()
        .partition(|id| id.contains("-11f2-"));
    assert!(!own.is_empty() && of_original.iter().any(|id| id.starts_with("slow-db.")));
    assert_eq!(killed, of_original);
}

#[test]
fn a_task_that_could_outlive_the_way_back_to_1_6_blocks_it() {
    let nodes = Recording::load(TO_1_6).nodes();
    let (mut state, key) = (own_state(&nodes).0, Key::Tasks("/m16-cmd".to_owned()));
    let id = state.tasks_of("/m16-cmd")[0].id.clone();
    state.tasks.get_mut(&id).unwrap().unreachable_since = Some(NOW);
    let (name, record) = state.records([&key]).remove(0);
    for (record, expected) in [
        (record.unwrap(), "is unreachable"),
        (b"damaged".to_vec(), "cannot be read"),
    ] {
        let mut nodes = nodes.clone();
        nodes.set(&format!("mesoscloud/{name}"), &record);
        let report = nodes.run(revert);
        assert!(
            report.needs_user() && report.to_string().contains(expected),
            "{report}"
        );
        assert!(nodes.admits_own());
    }
}

#[test]
fn the_apps_that_keep_no_task_are_named() {
    let report = unconfirmed(&Recording::load(TO_1_6).nodes());
    assert_eq!(
        report.outages,
        [
            "/m16-cmd",
            "/m16-crash",
            "/m16-db2",
            "/m16-susp",
            "/m16/data/db",
            "/m16/front/web"
        ]
    );
    let report = unconfirmed(&Recording::load("1.11.24-before-way-back").nodes());
    let is_down = |id: &str| report.outages.iter().any(|app| app == id);
    assert!(
        is_down("/slow-stop") && is_down("/slow-db") && !is_down("/shop/front/web"),
        "{report}"
    );
}

#[test]
fn an_outage_needs_a_confirmation_even_if_nothing_is_undone() {
    let mut nodes = Recording::load("1.11.24-cancelled-upgrade").taken_over();
    let mut state = own_state(&nodes).0;
    let tasks: Vec<_> = state.tasks.of("/stuck").cloned().collect();
    for (mut task, outcome) in tasks.into_iter().zip([Outcome::Reverted, Outcome::Unconfirmed]) {
        state.tasks.remove(&task.id);
        task.id = task.id.replace("-11f2-", "-41f2-");
        state.tasks.insert(task);
        let (name, record) = state.records([&Key::Tasks("/stuck".to_owned())]).remove(0);
        nodes.set(&format!("mesoscloud/{name}"), &record.unwrap());
        let report = nodes
            .clone()
            .run(|nodes| command::revert(nodes, Revert::default(), NOW));
        assert_eq!(report.outcome, outcome, "{report}");
    }
    // An operator of release 36158ed2 shows only the message, up to the semicolon.
    assert_eq!(
        unconfirmed(&nodes).message,
        "reverting undoes 0 changes, restarts 2 tasks and takes down 1 app (/stuck); confirm that with --discard_changes"
    );
    assert!(kills(&nodes).is_empty());
    assert_eq!(nodes.run(revert).outcome, Outcome::Reverted);
}

#[test]
fn an_immediate_way_back_only_removes_the_instances_that_a_cancelled_upgrade_left_waiting() {
    for name in BEFORE_TAKEOVER {
        let recording = Recording::load(name);
        let (before, mut nodes) = (recording.nodes(), recording.taken_over());
        let report = nodes.run(|nodes| command::revert(nodes, Revert::default(), NOW));
        assert_eq!(
            (report.outcome, report.restarts.len()),
            (Outcome::Reverted, 0),
            "{name}: {report}"
        );
        let removed = before
            .below("state")
            .filter(|(path, node)| nodes.data(path) != Some(&node.data));
        let removed: Vec<_> = removed
            .map(|(path, _)| path.rsplit('/').next().unwrap())
            .collect();
        let apps: Vec<_> = removed.iter().map(|id| id.split('.').next().unwrap()).collect();
        match name {
            "1.11.24-cancelled-upgrade" => assert!(
                apps == ["stuck"; 2] && removed.iter().all(|id| id.contains("-fddffa2")),
                "{removed:?}"
            ),
            "1.11.24-cluster" => assert_eq!(apps, ["cancelled"; 2]),
            _ => assert_eq!(apps, [""; 0], "{name}"),
        }
    }
}

#[test]
fn the_node_that_a_fenced_1_4_leaves_is_removed_with_the_fence() {
    let mut left = Recording::load("1.4.11-after-fence-and-revert").nodes();
    let mut nodes = Recording::load("1.4.11-cluster").taken_over();
    nodes.set(MIGRATION_MARK, left.data(MIGRATION_MARK).unwrap());
    for moment in super::moments(nodes.clone(), revert) {
        assert_eq!(moment.0.contains_key(MIGRATION_MARK), moment.admits_own());
    }
    // Once the original can run, the node may be that of a real migration.
    nodes.set(STORAGE_VERSION, left.data(STORAGE_VERSION).unwrap());
    nodes.run(revert);
    assert!(nodes.0.contains_key(MIGRATION_MARK));
    let report = left.run(revert);
    assert!(
        report.needs_user() && report.to_string().contains(MIGRATION_MARK),
        "{report}"
    );
}
