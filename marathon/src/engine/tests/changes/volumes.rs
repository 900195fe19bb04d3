//! Which volumes an app gets, and which it waits for.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::Marathon;
use super::residents::{database, launched_task};

impl Marathon {
    /// Lets the app reserve an instance and run its first task. Returns the reserved resources and the task's id.
    fn run_instance(&mut self) -> (Value, String) {
        let reserved = self.reserve();
        let task = launched_task(&self.offer(&reserved));
        self.report(&task, "TASK_RUNNING");
        (reserved, task)
    }

    fn killed(&self) -> Vec<&str> {
        let killed = self.state.tasks.values().filter(|task| task.killed_at.is_some());
        killed.map(|task| task.id.as_str()).collect()
    }

    /// Offers the agent without any volumes for a minute, and returns the last operations.
    fn offer_without_volumes(&mut self) -> Vec<Value> {
        let mut operations = Vec::new();
        for _ in 0..6 {
            if operations.is_empty() {
                self.wait(10);
                operations = self.offer_unreserved();
            }
        }
        operations
    }

    fn assert_waits(&self, words: &str) {
        let reason = self.state.waiting_reason("/g/db").unwrap();
        assert!(reason.contains(words), "{reason}");
    }

    /// Another leader continues with these records.
    fn restore(&mut self, backup: BTreeMap<String, Vec<u8>>) {
        let now = self.state.now;
        self.records = backup;
        self.elect();
        self.state.now = now;
        self.state.hear_subscribed();
        self.state.reconcile();
        self.wait(10);
    }
}

#[test]
fn scaling_back_keeps_the_older_volume_whatever_its_task_does() {
    for first_task in ["restarted", "staging", "ended"] {
        let mut marathon = Marathon::subscribed(&database(10, 1));
        let (reserved, first) = marathon.run_instance();
        marathon.wait(60);
        marathon.put("/", &database(10, 2)).unwrap();
        let (_, second) = marathon.run_instance();
        marathon.wait(60);
        marathon.report(&first, "TASK_KILLED");
        if first_task != "ended" {
            let next = launched_task(&marathon.offer(&reserved));
            if first_task == "restarted" {
                marathon.report(&next, "TASK_RUNNING");
            }
        }
        marathon.put("/", &database(10, 1)).unwrap();
        marathon.store();
        assert_eq!(marathon.killed(), [&second], "{first_task}");
    }
}

#[test]
fn a_new_app_waits_for_its_volume_that_any_leader_has_seen_unless_it_wants_others() {
    let (reserved, task) = Marathon::subscribed(&database(10, 1)).run_instance();
    for path in ["data", "other"] {
        let mut marathon = Marathon::subscribed(&json!({}));
        assert_eq!(marathon.offer(&reserved), Vec::<Value>::new());
        marathon.restore(marathon.records.clone());
        let mut root = database(10, 1);
        root["groups"][0]["apps"][0]["container"]["volumes"][0]["containerPath"] = json!(path);
        marathon.put("/", &root).unwrap();
        let operations = marathon.offer_unreserved();
        if path == "data" {
            assert_eq!(operations, Vec::<Value>::new());
            marathon.assert_waits("has not offered them");
            assert_eq!(launched_task(&marathon.offer(&reserved)), task);
        } else {
            assert_eq!(operations[0]["type"], "RESERVE");
            assert_eq!(marathon.offer(&reserved), Vec::<Value>::new());
        }
    }
}

#[test]
fn a_volume_that_its_agent_does_not_have_is_given_up_only_if_no_task_has_run_on_it() {
    for has_run in [false, true] {
        let mut marathon = Marathon::subscribed(&database(10, 1));
        let reserved = marathon.reserve();
        let task = launched_task(&marathon.offer(&reserved));
        if has_run {
            marathon.report(&task, "TASK_RUNNING");
        }
        marathon.report(&task, "TASK_LOST");
        marathon.restore(marathon.records.clone());
        // Without an offer of that agent, nothing is known.
        marathon.wait(1000);
        assert_eq!(marathon.offer_unreserved(), Vec::<Value>::new());
        let operations = marathon.offer_without_volumes();
        if has_run {
            assert_eq!(operations, Vec::<Value>::new());
            marathon.assert_waits("does not have the volumes");
        } else {
            assert_eq!(operations[0]["type"], "RESERVE");
        }
    }
}

#[test]
fn no_wipe_is_advised_for_volumes_that_wait_for_a_launch_delay_or_for_maintenance() {
    let mut marathon = Marathon::subscribed(&database(10, 1));
    let (reserved, task) = marathon.run_instance();
    marathon.report(&task, "TASK_FAILED");
    assert_eq!(marathon.state.waiting_reason("/g/db"), None);
    marathon.wait(10);
    marathon.state.hear_offers(&[json!({
        "id": {"value": "O"}, "agent_id": {"value": "S"}, "hostname": "h", "allocation_info": {"role": "g"}, "resources": reserved,
        "unavailability": {"start": {"nanoseconds": 0}},
    })]);
    marathon.assert_waits("which is in maintenance");
    // Mesos does not tell when the maintenance is cancelled.
    let declined = json!(marathon.store().calls.pop());
    assert_eq!(declined["decline"]["filters"]["refuse_seconds"], 10);
    assert!(launched_task(&marathon.offer(&reserved)).ends_with("._app.2"));
}

#[test]
fn after_a_restore_an_app_goes_on_with_the_volume_that_has_replaced_a_wiped_one() {
    let mut marathon = Marathon::subscribed(&database(10, 1));
    let (_, wiped) = marathon.run_instance();
    let backup = marathon.records.clone();
    marathon.state.wipe_task(&wiped);
    let (reserved, running) = marathon.run_instance();
    marathon.restore(backup);
    marathon.report(&wiped, "TASK_LOST");
    marathon.report(&running, "TASK_RUNNING");
    marathon.report(&running, "TASK_KILLED");
    assert_eq!(marathon.offer(&reserved), Vec::<Value>::new());
    marathon.assert_waits("can use those that were found");
    let operations = (0..6).flat_map(|_| {
        marathon.wait(10);
        marathon.offer(&reserved)
    });
    assert_eq!(
        launched_task(&operations.collect::<Vec<_>>()),
        running.replace("._app.1", "._app.2")
    );
}

#[test]
fn a_reservation_that_comes_late_is_given_back_unless_its_record_may_be_from_a_backup() {
    for is_restored in [false, true] {
        let mut marathon = Marathon::subscribed(&database(10, 1));
        let late = marathon.reserve();
        if is_restored {
            marathon.restore(marathon.records.clone());
        }
        marathon.wait(20);
        marathon.run_instance();
        let operations = marathon.offer(&late);
        let kinds: Vec<&Value> = operations.iter().map(|it| &it["type"]).collect();
        let expected = if is_restored {
            json!([])
        } else {
            json!(["DESTROY", "UNRESERVE"])
        };
        assert_eq!(json!(kinds), expected);
        assert_eq!(
            marathon.state.task_views("/g/db").count(),
            1 + usize::from(is_restored)
        );
    }
}

#[test]
fn a_reservation_that_comes_late_is_used_if_the_next_one_is_late_too() {
    let mut marathon = Marathon::subscribed(&database(10, 1));
    let late = marathon.reserve();
    marathon.wait(20);
    marathon.reserve();
    assert_eq!(marathon.offer(&late), Vec::<Value>::new());
    marathon.wait(20);
    assert!(launched_task(&marathon.offer(&late)).ends_with("._app.1"));
}
