//! The states that the releases in `releases/` have stored open whole, and no task restarts.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use mesoscloud_marathon_api::time::Timestamp;
use mesoscloud_support::released::Release;
use serde_json::{Value, json};

use crate::engine::{Rules, State};

pub(in crate::engine) type Records = BTreeMap<String, Vec<u8>>;

/// The release with the most varied state, which other tests use as well.
const FIRST: Release = Release("1ae1563");

fn read_nodes(release: Release, file: &str) -> Records {
    let nodes = release.nodes(file).into_iter();
    let nodes =
        nodes.filter_map(|(path, content)| Some((path.strip_prefix("mesoscloud/")?.to_owned(), content)));
    nodes
        .filter(|(name, content)| !content.is_empty() && !name.starts_with("versions/"))
        .collect()
}

pub(in crate::engine) fn stored_records() -> Records {
    read_nodes(FIRST, "nodes.json")
}

/// What the release responded to a request.
fn response(release: Release, path: &str) -> Value {
    release.json::<Value>("responses.json")[path].take()
}

fn state_of(release: Release) -> State {
    open_after(release, &read_nodes(release, "nodes.json"))
}

/// The state of a leader that has just read these records.
pub(in crate::engine) fn open(records: &Records) -> State {
    open_after(FIRST, records)
}

fn open_after(release: Release, records: &Records) -> State {
    let mut state = State::new(Rules {
        launch_timeout: Duration::from_secs(300),
        revive_interval: Duration::from_secs(1),
        announces_killing: false,
        ..Rules::default()
    });
    for (name, record) in records {
        if let Err(error) = state.restore(name, record) {
            state.mark_unreadable(name, error);
        }
    }
    state.complete_restore();
    let version = response(release, "/v2/groups?embed=group.groups")["version"].take();
    state.now = serde_json::from_value::<Timestamp>(version).unwrap() + Duration::from_secs(5);
    state
}

pub(in crate::engine) fn handle(state: &mut State, event: Value) {
    state.handle_event(serde_json::from_value(event).unwrap());
}

/// What a leader has done.
#[derive(Debug, Default, PartialEq)]
pub(in crate::engine) struct Activity {
    pub killed: BTreeSet<String>,
    pub launches: usize,
    /// The names of the records that it has written or removed.
    pub written: BTreeSet<String>,
}

/// Leads for 90 seconds, while Mesos has the tasks that the release knew, and offers every agent that is reachable.
pub(in crate::engine) fn lead(state: &mut State) -> Activity {
    lead_after(&state_of(FIRST), state)
}

fn lead_after(stored: &State, state: &mut State) -> Activity {
    let subscribed = json!({"framework_id": {"value": stored.framework}});
    handle(state, json!({"type": "SUBSCRIBED", "subscribed": subscribed}));
    let mut activity = Activity::default();
    for second in 0..90 {
        state.now = state.now + Duration::from_secs(1);
        state.tick();
        if second % 30 == 2 {
            for agent in [0, 1, 3] {
                handle(state, offer(agent));
            }
        }
        // Nothing may happen before the reconciliation either.
        if second == 20 {
            state.reconcile();
            for task in stored.tasks.values() {
                let mut status = json!({"task_id": {"value": task.id}, "agent_id": {"value": task.slave},
                    "state": task.state, "source": "SOURCE_MASTER", "reason": "REASON_RECONCILIATION"});
                if task.unreachable_since.is_some() {
                    status["state"] = json!("TASK_LOST");
                    status["unreachable_time"] = json!({"nanoseconds": 1_798_330_445_000_000_000_u64});
                }
                // The new task of `/site/db/main` is not healthy yet.
                let is_new = stored.deployments.get(&task.version).is_some();
                if !is_new && task.checks.iter().any(|check| !check.is_made_by_marathon()) {
                    status["healthy"] = json!(true);
                }
                handle(state, json!({"type": "UPDATE", "update": {"status": status}}));
            }
        }
        state.settle();
        let effects = state.take_effects();
        let records = state.records(&effects.changed).into_iter();
        activity.written.extend(records.map(|(name, _)| name));
        for call in effects.calls {
            let call = json!(call);
            activity.launches += usize::from(call["type"] == "ACCEPT");
            let killed = call["kill"]["task_id"]["value"].as_str();
            activity.killed.extend(killed.map(str::to_owned));
        }
    }
    activity
}

pub(in crate::engine) fn offer(agent: u32) -> Value {
    let amount = |name: &str| json!({"name": name, "type": "SCALAR", "scalar": {"value": 10_000}});
    let ports =
        json!({"name": "ports", "type": "RANGES", "ranges": {"range": [{"begin": 31000, "end": 32000}]}});
    json!({"type": "OFFERS", "offers": {"offers": [{
        "id": {"value": format!("O{agent}")}, "agent_id": {"value": format!("S{agent}")}, "hostname": "127.0.0.1",
        "resources": [amount("cpus"), amount("mem"), amount("disk"), ports],
        "attributes": [{"name": "rack", "type": "TEXT", "text": {"value": format!("r{agent}")}}],
    }]}})
}

/// The tasks that the release had killed already.
pub(in crate::engine) fn killed_before() -> BTreeSet<String> {
    killed_in(&state_of(FIRST))
}

fn killed_in(state: &State) -> BTreeSet<String> {
    let killed = state.tasks.values().filter(|task| task.killed_at.is_some());
    killed.map(|task| task.id.clone()).collect()
}

#[test]
fn everything_is_shown_as_before() {
    Release::all_with("nodes.json")
        .into_iter()
        .for_each(assert_is_shown_as_before);
    let versions = json!(state_of(FIRST).history.versions("/site"));
    assert_eq!(versions, response(FIRST, "/v2/groups/site/versions"));
}

fn assert_is_shown_as_before(release: Release) {
    let state = state_of(release);
    let mut shown = response(release, "/v2/apps?embed=apps.tasks&embed=apps.lastTaskFailure");
    let apps: Vec<Value> = serde_json::from_value(shown["apps"].take()).unwrap();
    assert_eq!(state.unreadable, BTreeMap::new());
    assert_eq!(state.apps.len(), apps.len());
    for mut shown in apps {
        let id = shown["id"].as_str().unwrap().to_owned();
        let tasks = state.tasks_of(&id);
        assert_eq!(tasks.len(), shown["tasks"].as_array().unwrap().len(), "{id}");
        for (index, task) in tasks.iter().enumerate() {
            let mut now = json!(task.view());
            // 1ae1563 did not show TASK_KILLING.
            now["state"] = json!(task.state);
            for field in
                "id appId host slaveId state ports ipAddresses stagedAt startedAt version localVolumes"
                    .split(' ')
            {
                assert_eq!(now[field], shown["tasks"][index][field], "{field} of {id}");
            }
        }
        assert_eq!(json!(state.failures.get(&id)), shown["lastTaskFailure"], "{id}");
        let is_embedded =
            |name: &str| name.starts_with("tasks") || matches!(name, "deployments" | "lastTaskFailure");
        let fields = shown.as_object_mut().unwrap();
        fields.retain(|name, _| !is_embedded(name));
        let mut now = json!(state.apps[&id]);
        // 1ae1563 kept any JSON there, and ran no app that had some.
        if let Some(limits) = now.as_object_mut().unwrap().remove("resourceLimits")
            && id == "/odd/fine-limits"
        {
            assert_eq!(limits, json!({"cpus": "unlimited", "mem": 64.0}));
        }
        fields.remove("resourceLimits");
        assert_eq!(now, shown, "{id}");
    }
    let deployments = response(release, "/v2/deployments");
    let deployments = deployments.as_array().unwrap();
    assert_eq!(state.deployments.iter().count(), deployments.len());
    for (deployment, shown) in state.deployments.iter().zip(deployments) {
        assert_eq!(deployment.id, shown["id"]);
        assert_eq!(json!(deployment.steps), shown["steps"]);
        assert_eq!(deployment.current + 1, shown["currentStep"]);
    }
    let mut groups = vec![response(release, "/v2/groups?embed=group.groups")];
    while let Some(shown) = groups.pop() {
        let group = json!(state.groups[shown["id"].as_str().unwrap()]);
        assert_eq!(group["version"], shown["version"]);
        assert_eq!(group["dependencies"], shown["dependencies"]);
        groups.extend(shown["groups"].as_array().unwrap().clone());
    }
}

#[test]
fn the_app_that_the_release_could_not_read_back_is_recovered() {
    let mut records = stored_records();
    records.extend(read_nodes(FIRST, "deeply-nested.json"));
    assert_eq!(open(&records).apps["/deep"].cmd.as_deref(), Some("x"));
}

#[test]
fn no_task_is_killed_or_launched() {
    let ids = |state: &State| -> Vec<String> { state.tasks.values().map(|task| task.id.clone()).collect() };
    assert_eq!(killed_before().len(), 2);
    for release in Release::all_with("nodes.json") {
        let (before, mut state) = (state_of(release), state_of(release));
        let activity = lead_after(&before, &mut state);
        assert_eq!(activity.killed, killed_in(&before), "{release:?}");
        assert_eq!(activity.launches, 0, "{release:?}");
        assert_eq!(ids(&state), ids(&before), "{release:?}");
    }
}
