//! Roles of groups, and changes of apps with persistent volumes.

use std::time::Duration;

use serde_json::{Value, json};

use super::{Marathon, app, app_with, violation};

/// A group that enforces its role, with a resident app.
pub(super) fn database(size: u32, instances: u32) -> Value {
    let volume = json!({"containerPath": "data", "mode": "RW", "persistent": {"size": size}});
    let fields =
        json!({"instances": instances, "ports": [], "container": {"type": "MESOS", "volumes": [volume]}});
    json!({"groups": [{"id": "g", "enforceRole": true, "apps": [app_with("db", fields)]}]})
}

impl Marathon {
    pub(super) fn subscribed(root: &Value) -> Self {
        let mut marathon = Self::with(root);
        marathon.state.now = marathon.state.now + Duration::from_secs(10);
        marathon.state.hear_subscribed();
        marathon.store();
        marathon
    }

    /// Handles an offer of Mesos, and returns the operations that follow.
    pub(super) fn offer(&mut self, resources: &Value) -> Vec<Value> {
        let offer = json!({
            "id": {"value": "O"}, "agent_id": {"value": "S"}, "hostname": "h", "allocation_info": {"role": "g"}, "resources": resources,
        });
        self.state.hear_offers(&[offer]);
        let calls = self.store().calls;
        let operations = calls
            .iter()
            .filter_map(|call| json!(call)["accept"]["operations"].as_array().cloned());
        operations.flatten().collect()
    }

    /// Lets the app reserve resources, and returns them as Mesos would offer them.
    pub(super) fn reserve(&mut self) -> Value {
        let operations = self.offer_unreserved();
        let lists = operations.iter().filter_map(|it| {
            it["reserve"]["resources"]
                .as_array()
                .or(it["create"]["volumes"].as_array())
        });
        lists.flatten().cloned().collect()
    }

    pub(super) fn report(&mut self, task: &str, state: &str) {
        let status = json!({"task_id": {"value": task}, "state": state});
        self.state.hear_status(&status);
        self.store();
    }

    pub(super) fn wait(&mut self, seconds: u64) {
        self.state.now = self.state.now + Duration::from_secs(seconds);
        self.state.tick();
    }

    pub(super) fn offer_unreserved(&mut self) -> Vec<Value> {
        self.offer(&json!(
            ["cpus", "mem", "disk"].map(|name| json!({"name": name, "scalar": {"value": 1000}}))
        ))
    }
}

#[test]
fn an_enforced_role_is_stored_and_rolled_back() {
    let mut marathon = Marathon::with(&database(10, 0));
    let enforcing = marathon.state.version().to_owned();
    marathon.elect();
    assert_eq!(marathon.state.apps["/g/db"].role, "g");
    assert!(violation(marathon.put("/g/inner", &json!({"enforceRole": true}))).starts_with("/enforceRole"));
    marathon.put("/g/inner", &json!({"apps": [app("a")]})).unwrap();
    assert_eq!(marathon.state.apps["/g/inner/a"].role, "g");

    marathon.put("/g", &json!({"enforceRole": false})).unwrap();
    assert!(!marathon.state.is_role_enforced("/g/db"));
    let earlier = marathon.state.group_in_version("/g", &enforcing).unwrap();
    marathon
        .change(|draft| draft.restore_group("/g", earlier))
        .unwrap();
    assert!(marathon.state.is_role_enforced("/g/db"));
}

#[test]
fn not_even_a_rollback_changes_the_volumes_and_another_role_needs_force() {
    let mut marathon = Marathon::with(&database(10, 0));
    let smaller = marathon.state.version().to_owned();
    marathon.put("/g", &json!({"apps": []})).unwrap();
    marathon.put("/", &database(20, 0)).unwrap();
    marathon.store();
    let earlier = marathon.state.group_in_version("/g", &smaller).unwrap();
    let refused = violation(marathon.change(|draft| draft.restore_group("/g", earlier)));
    assert_eq!(
        refused,
        "/app(/g/db)/container/volumes: Persistent volumes can not be changed!"
    );

    let mut other = (*marathon.state.apps["/g/db"]).clone();
    other.role = "prod".to_owned();
    let mut change = |force| {
        marathon
            .state
            .change("/", force, |draft| Ok(draft.put_app(other.clone())?))
    };
    assert!(violation(change(false)).contains("?force=true"));
    change(true).unwrap();
}

#[test]
fn a_reservation_whose_volumes_are_not_created_is_given_back_and_the_queue_says_so() {
    let mut marathon = Marathon::subscribed(&database(10, 1));
    let reserved = marathon.offer_unreserved()[0]["reserve"]["resources"].clone();
    assert_eq!(marathon.offer(&reserved), Vec::<Value>::new());
    assert_eq!(marathon.state.waiting_reason("/g/db"), None);

    marathon.wait(20);
    let expected = json!({"type": "UNRESERVE", "unreserve": {"resources": reserved}});
    assert_eq!(marathon.offer(&reserved), [expected]);
    let reason = marathon.state.waiting_reason("/g/db").unwrap();
    assert!(reason.contains("create_volumes for the role g"), "{reason}");
    assert_eq!(marathon.offer_unreserved()[0]["type"], "RESERVE");
}

#[test]
fn the_instance_that_is_killed_with_scale_is_the_one_that_stays_down() {
    for victim in [0, 1] {
        let mut marathon = Marathon::subscribed(&database(10, 2));
        let reserved = marathon.reserve();
        let launched = marathon.offer(&reserved)[0]["launch"]["task_infos"].clone();
        let ids = [0, 1].map(|index| launched[index]["task_id"]["value"].as_str().unwrap());
        for id in ids {
            marathon.report(id, "TASK_KILLED");
        }
        let scaled = marathon.change(|draft| assert!(draft.scale_app("/g/db", |_| 1)));
        scaled.unwrap();
        marathon.state.suspend_instance(ids[victim]);
        let launched = marathon.offer(&reserved)[0]["launch"]["task_infos"].clone();
        assert_eq!(
            launched[0]["task_id"]["value"],
            ids[1 - victim].replace("._app.1", "._app.2")
        );
        assert_eq!(
            (launched[1].is_null(), marathon.state.task_views("/g/db").count()),
            (true, 2)
        );
    }
}

pub(super) fn launched_task(operations: &[Value]) -> String {
    let id = &operations[0]["launch"]["task_infos"][0]["task_id"]["value"];
    id.as_str().unwrap().to_owned()
}

#[test]
fn after_a_restore_no_task_gets_the_id_of_an_unknown_one() {
    for is_resident in [true, false] {
        let mut root = database(10, 1);
        if !is_resident {
            root["groups"][0]["apps"][0]["container"]["volumes"] = json!([]);
        }
        let mut marathon = Marathon::subscribed(&root);
        let reserved = is_resident.then(|| marathon.reserve());
        let launch = |marathon: &mut Marathon| match &reserved {
            Some(reserved) => launched_task(&marathon.offer(reserved)),
            None => launched_task(&marathon.offer_unreserved()),
        };
        let recorded = launch(&mut marathon);
        let unknown = recorded.replace("._app.1", "._app.2");
        marathon.report(&recorded, "TASK_KILLED");
        marathon.report(&unknown, "TASK_RUNNING");
        marathon.report(&unknown, "TASK_KILLED");
        let next = launch(&mut marathon);
        assert!(next != recorded && next != unknown, "{next}");
    }
}

#[test]
fn after_a_restore_an_app_waits_for_the_volumes_of_a_task_that_stops_slowly() {
    let mut before = Marathon::subscribed(&database(10, 1));
    let reserved = before.reserve();
    let unknown = launched_task(&before.offer(&reserved));
    for (restored, has_volumes) in [(json!({}), true), (database(10, 0), true), (json!({}), false)] {
        let mut marathon = Marathon::subscribed(&restored);
        marathon.report(&unknown, "TASK_RUNNING");
        marathon.put("/", &database(10, 1)).unwrap();
        marathon.state.accepted_roles.insert("g".to_owned());
        marathon.wait(60);
        assert_eq!(marathon.offer_unreserved(), Vec::<Value>::new());
        let reason = marathon.state.waiting_reason("/g/db").unwrap();
        assert!(reason.contains("is stopping"), "{reason}");
        marathon.report(&unknown, "TASK_KILLED");
        assert_eq!(marathon.offer_unreserved(), Vec::<Value>::new());
        if has_volumes {
            assert_eq!(
                launched_task(&marathon.offer(&reserved)),
                unknown.replace("._app.1", "._app.2")
            );
        } else {
            marathon.wait(20);
            assert_eq!(marathon.offer_unreserved()[0]["type"], "RESERVE");
        }
    }
}
