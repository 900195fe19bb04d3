//! The commands on the recorded nodes of a real original, in a ZooKeeper that is a map.

mod deployments;
mod real_versions;
mod recording;
mod unchanged;
mod way_back;
mod zookeeper;

use std::collections::BTreeSet;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::stored::inventory::Inventory;
use mesoscloud_marathon_api::stored::original::{FENCE, Layout, STORAGE_VERSION};
use mesoscloud_marathon_api::stored::record::encode;
use mesoscloud_marathon_api::takeover::{
    ChangeKind, MARK_NODE, Original, Outcome, Responses, read_definition,
};
use mesoscloud_marathon_api::time::Timestamp;
use rand::SeedableRng as _;
use rand::distr::{Alphanumeric, SampleString as _};
use rand::rngs::StdRng;
use serde_json::{Value, json};

use super::changes::own_state;
use super::import::Import;
use super::layout::Stamp;
use super::nodes::{Nodes, Operation, Write};
use super::plan::{self, Plan, Stop};
use super::revert::Revert;

const RECORDED: &str = include_str!("../../../tests/recorded/takeover-1.11.24.json");
const ROOT: &str = "state/group/2/root";
const CANDIDATE: &str = "leader-curator/_c_1-latch-0000000001";
const NOW: Timestamp = Timestamp::EPOCH;
const DISCARD: Revert = Revert {
    dry_run: false,
    discard_changes: true,
};

/// A recording with five deployments.
fn recorded() -> (Nodes, Import) {
    let recorded: Value = serde_json::from_str(RECORDED).unwrap();
    let mut nodes = Nodes::default();
    for (path, data) in recorded["nodes"].as_object().unwrap() {
        nodes.set(path, &STANDARD.decode(data.as_str().unwrap()).unwrap());
    }
    let responses = Responses {
        info: recorded["info"].clone(),
        groups: recorded["groups"].clone(),
        pods: None,
        deployments: recorded["deployments"].clone(),
    };
    let mut import = Import::new(
        Original::read(&responses).unwrap(),
        Stamp::of(Layout::Nested, &nodes),
    );
    for app in import.deployed_apps() {
        let (paths, prefix) = (
            recorded["versions"].as_object().unwrap().keys(),
            format!("/v2/apps{app}/versions/"),
        );
        let versions: Vec<_> = paths
            .filter_map(|path| path.strip_prefix(&prefix)?.parse().ok())
            .collect();
        import.add_versions(&app, &versions);
    }
    for (app, version) in import.missing_versions() {
        if let Some(shown) = recorded["versions"].get(format!("/v2/apps{app}/versions/{version}")) {
            import.add_earlier(read_definition(shown, None).unwrap());
        }
    }
    (nodes, import)
}

fn commit(nodes: &Nodes) -> Result<Plan, Stop> {
    plan::commit(nodes, NOW)
}

fn revert(nodes: &Nodes) -> Result<Plan, Stop> {
    super::revert::revert(nodes, DISCARD, NOW)
}

fn prepared() -> Nodes {
    let (mut nodes, import) = recorded();
    assert_eq!(
        nodes.run(|nodes| plan::prepare(nodes, &import)).outcome,
        Outcome::Prepared
    );
    nodes
}

fn taken_over() -> Nodes {
    let mut nodes = prepared();
    assert_eq!(nodes.run(commit).outcome, Outcome::TakenOver);
    nodes
}

/// The nodes after each request of a command, and before the first.
fn moments(mut nodes: Nodes, command: impl Fn(&Nodes) -> Result<Plan, Stop>) -> Vec<Nodes> {
    let requests = command(&nodes)
        .unwrap()
        .writes
        .into_iter()
        .flat_map(|write| match write {
            Write::Create(paths) => paths.into_iter().map(|path| Write::Create(vec![path])).collect(),
            write => vec![write],
        });
    let mut moments = vec![nodes.clone()];
    for request in requests {
        assert!(nodes.apply(&request), "{request:?}");
        moments.push(nodes.clone());
    }
    moments
}

#[test]
fn tasks_are_imported_as_the_original_shows_them() {
    let (state, unreadable) = own_state(&taken_over());
    assert_eq!(
        (state.apps.len(), state.groups.len(), unreadable.len()),
        (13, 6, 0)
    );
    let recorded: Value = serde_json::from_str(RECORDED).unwrap();
    let (mut groups, mut count) = (vec![&recorded["groups"]], 0);
    while let Some(group) = groups.pop() {
        groups.extend(group["groups"].as_array().unwrap());
        let apps = group["apps"].as_array().unwrap().iter();
        for shown in apps.flat_map(|app| app["tasks"].as_array().unwrap()) {
            let task = state.tasks.get(shown["id"].as_str().unwrap());
            assert_eq!(task.is_some(), shown["state"] == "TASK_RUNNING", "{shown}");
            let Some(task) = task.filter(|task| task.killed_at.is_none()) else {
                continue;
            };
            assert_eq!(json!(task.view()), *shown);
            count += 1;
        }
    }
    // The API does not tell that the original is killing one more.
    assert_eq!((count, state.tasks.values().count()), (17, 18));
    let place = &state.tasks_of("/shop/data/db")[0].attributes;
    assert_eq!(
        json!([place["rack"], place["size"], place["hostname"]]),
        json!(["a", "1.5", "127.0.0.1"])
    );
    let checks: BTreeSet<String> = state
        .tasks
        .of("/rolling")
        .map(|task| json!(task.checks[0].command).to_string())
        .collect();
    assert_eq!(checks.len(), 2);
    assert!(state.failures.contains_key("/failing"));
}

#[test]
fn wherever_a_command_is_killed_one_marathon_can_run_and_both_ways_are_open() {
    let ((original, import), done) = (recorded(), taken_over());
    let prepare = |nodes: &Nodes| plan::prepare(nodes, &import);
    let half_committed = moments(prepared(), commit)
        .into_iter()
        .rfind(|nodes| !nodes.admits_own())
        .unwrap();
    let all = [
        moments(original.clone(), prepare),
        moments(prepared(), commit),
        moments(half_committed.clone(), prepare),
        moments(half_committed, revert),
        moments(done.clone(), revert),
    ];
    for nodes in all.into_iter().flatten() {
        if nodes.admits_own() {
            assert_eq!(nodes.data(STORAGE_VERSION), Some(FENCE));
            assert_eq!(nodes.contents("mesoscloud"), done.contents("mesoscloud"));
        } else {
            assert_eq!(nodes.contents("state"), original.contents("state"));
        }
        let mut forward = nodes.clone();
        if forward.run(commit).outcome == Outcome::Changed {
            assert_eq!(forward, nodes);
            forward.run(prepare);
            forward.run(commit);
        }
        assert!(forward.admits_own() && forward.data(STORAGE_VERSION) == Some(FENCE));
        assert_eq!(forward.contents("mesoscloud"), done.contents("mesoscloud"));
        let mut back = nodes;
        assert_eq!(back.run(revert).outcome, Outcome::Reverted);
        assert!(
            !back.admits_own()
                && back.contents(MARK_NODE).is_empty()
                && back.contents("mesoscloud").is_empty()
        );
        assert_eq!(back.contents("state"), original.contents("state"));
    }
}

#[test]
fn a_command_does_not_switch_once_a_marathon_or_another_command_has_come_between() {
    let disturbances: [fn(&mut Nodes); 3] = [
        |nodes| nodes.set(CANDIDATE, b"a:1"),
        |nodes| nodes.set("leader/member_0000000001", b"a:1"),
        |nodes| nodes.0.get_mut(MARK_NODE).unwrap().version += 1,
    ];
    for (start, plan) in [
        (prepared(), commit(&prepared())),
        (taken_over(), revert(&taken_over())),
    ] {
        let (writes, mut nodes) = (plan.unwrap().writes, start.clone());
        for (index, write) in writes.iter().enumerate() {
            for disturb in disturbances {
                let mut disturbed = nodes.clone();
                disturb(&mut disturbed);
                assert!(!writes[index..].iter().all(|write| disturbed.apply(write)));
                assert_eq!(disturbed.admits_own(), start.admits_own(), "before write {index}");
            }
            assert!(nodes.apply(write));
            if nodes.admits_own() != start.admits_own() {
                break;
            }
        }
    }
    // An original that has come and gone may have launched a task.
    let mut nodes = prepared();
    let writes = commit(&nodes).unwrap().writes;
    nodes.set(CANDIDATE, b"a:1");
    nodes.remove(CANDIDATE);
    assert!(!writes.iter().all(|write| nodes.apply(write)) && !nodes.admits_own());
}

#[test]
fn only_changes_of_definitions_prevent_the_commit() {
    const FAILING: &str = "state/instance/1/failing.instance-8ff3d536-015b-11f2-a5ab-da8c1767507f";
    let launched = String::from_utf8(prepared().data(FAILING).unwrap().to_vec()).unwrap();
    let launched = launched
        .replace("Failed", "Provisioned")
        .replace("_app.1", "_app.2");
    for (path, data, expected) in [
        (FAILING, launched.as_bytes(), Outcome::TakenOver),
        (FAILING, b"{}", Outcome::Blocked),
        (CANDIDATE, b"a:1", Outcome::Blocked),
        (ROOT, b"other", Outcome::Changed),
        ("state/deployment/1/new", b"plan", Outcome::Changed),
        ("state/framework-id/b/id", b"\x0a\x01f", Outcome::Changed),
        ("takeover/import", b"damaged", Outcome::Changed),
        (MARK_NODE, b"damaged", Outcome::Blocked),
    ] {
        let mut nodes = prepared();
        nodes.set(path, data);
        let before = nodes.clone();
        assert_eq!(nodes.run(commit).outcome, expected, "{path}");
        match own_state(&nodes).0.tasks_of("/failing").as_slice() {
            [task] => assert!(task.id.ends_with("_app.2") && expected == Outcome::TakenOver),
            _ => assert!(nodes == before && expected != Outcome::TakenOver, "{path}"),
        }
    }
}

#[test]
fn the_api_must_agree_with_the_nodes() {
    let (nodes, import) = recorded();
    let now = "2026-12-26T19:00:00Z".parse().unwrap();
    let report = plan::check(&import, &nodes, &nodes, now).unwrap();
    assert_eq!(report.message, "13 apps with 18 tasks can be taken over");
    let web = "state/instance/2/web.instance-759afd71-015b-11f2-a5ab-da8c1767507f";
    for (path, what) in [
        (web, "the tasks"),
        (ROOT, "the apps"),
        (STORAGE_VERSION, "the storage version"),
    ] {
        let mut other = nodes.clone();
        other.remove(path);
        let stop = format!("{:?}", plan::check(&import, &other, &other, now).unwrap_err());
        assert!(stop.contains(what), "{stop}");
        // A task that has just been launched may be of an app that keeps failing.
        assert_eq!(plan::check(&import, &other, &other, NOW).is_ok(), path == web);
    }
    // The original's cache can lag behind ZooKeeper.
    let (_, mut stale) = recorded();
    stale.tree.groups.get_mut("/").unwrap().version = "2026-12-26T18:38:35.466Z".to_owned();
    assert!(plan::check(&stale, &nodes, &nodes, NOW).is_err());
}

#[test]
fn the_way_back_names_each_change_and_needs_a_confirmation() {
    let (_, import) = recorded();
    let app = |id: &str, field: &str, value: Value| {
        let mut app = import.tree.apps["/web"].to_json();
        (app["id"], app[field]) = (json!(id), value);
        encode(&json!({"app": app, "is_halted": false}))
    };
    let group = json!({"id": "/chain", "group": {"dependencies": ["/web"], "version": ""}, "versions": []});
    for (name, data, expected) in [
        ("apps/_web", app("/web", "version", json!("restarted")), None),
        (
            "apps/_web",
            app("/web", "instances", json!(9)),
            Some(ChangeKind::Scaled),
        ),
        (
            "apps/_web",
            app("/web", "cmd", json!("other")),
            Some(ChangeKind::Changed),
        ),
        ("apps/_web", b"damaged".to_vec(), Some(ChangeKind::Changed)),
        ("apps/_web", Vec::new(), Some(ChangeKind::Deleted)),
        (
            "apps/_new",
            app("/new", "instances", json!(0)),
            Some(ChangeKind::Created),
        ),
        ("groups/_chain", encode(&group), Some(ChangeKind::Changed)),
    ] {
        let mut nodes = taken_over();
        nodes.set(&format!("mesoscloud/{name}"), &data);
        let report = nodes.run(|nodes| super::revert::revert(nodes, Revert::default(), NOW));
        let kinds: Vec<ChangeKind> = report.changes.iter().map(|change| change.kind).collect();
        assert_eq!(
            (kinds.as_slice(), report.restarts.len()),
            (expected.as_slice(), 0),
            "{name}"
        );
        assert_eq!(nodes.admits_own(), expected.is_some(), "{name}");
    }
}

#[test]
fn nothing_is_deleted_without_a_way_back() {
    let changes: [fn(&mut Nodes); 4] = [
        |nodes| nodes.remove(STORAGE_VERSION),
        |nodes| nodes.remove(ROOT),
        |nodes| nodes.set(MARK_NODE, b""),
        |nodes| nodes.set("mesoscloud/framework", &encode(&"another")),
    ];
    for change in changes {
        let mut nodes = taken_over();
        change(&mut nodes);
        let before = nodes.clone();
        assert!(nodes.run(revert).needs_user());
        assert!(nodes == before && nodes.admits_own());
    }
    // Nor does a takeover replace apps that are not from an import.
    let (mut nodes, import) = recorded();
    nodes.set("mesoscloud/apps/_own", b"app");
    assert!(nodes.run(|nodes| plan::prepare(nodes, &import)).needs_user());
}

#[test]
fn records_are_stale_once_the_fence_is_gone() {
    let mut nodes = taken_over();
    nodes.set(STORAGE_VERSION, b"written by the original");
    assert!(!nodes.admits_own() && nodes.run(commit).needs_user());
    assert_eq!(nodes.run(revert).outcome, Outcome::Reverted);
    assert_eq!(nodes.data(STORAGE_VERSION).unwrap(), b"written by the original");
}

#[test]
fn records_and_transactions_stay_within_the_size_of_a_request() {
    let (mut nodes, mut import) = recorded();
    let mut random = StdRng::seed_from_u64(1);
    for id in ["/web", "/again", "/checked"] {
        let mut app = App::clone(&import.tree.apps[id]);
        app.cmd = Some(Alphanumeric.sample_string(&mut random, 500_000));
        import.tree.apps.insert(id.to_owned(), app.into());
    }
    let prepare = |nodes: &Nodes| plan::prepare(nodes, &import);
    for command in [&prepare as &dyn Fn(&Nodes) -> _, &commit] {
        for write in command(&nodes).unwrap().writes {
            if let Write::Transaction(operations) = &write {
                assert!(operations.iter().map(Operation::size).sum::<usize>() < 1_000_000);
            }
            assert!(nodes.apply(&write));
        }
    }
    assert!(own_state(&nodes).0.apps == import.tree.apps);
}

#[test]
fn a_restore_reads_the_records_that_this_marathon_writes() {
    let nodes = taken_over();
    let (state, _) = super::changes::own_state(&nodes);
    let inventory: Inventory = nodes
        .0
        .into_iter()
        .map(|(path, node)| (path, node.data))
        .collect();
    let tasks = state.apps.keys().flat_map(|app| state.tasks_of(app));
    assert_eq!(inventory.tasks, tasks.map(|task| task.id.clone()).collect());
    assert!(!inventory.tasks.is_empty() && inventory.apps.keys().eq(state.apps.keys()));
    assert_eq!(inventory.framework, state.framework);
}
