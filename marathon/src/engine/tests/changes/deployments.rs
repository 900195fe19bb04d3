//! The steps of deployments, their events, and what remains when they are given up or rolled back.

use serde_json::{Value, json};

use super::{Marathon, app, app_with, steps, violation};
use crate::engine::Key;

fn needing(id: &str, dependencies: &[&str]) -> Value {
    app_with(id, json!({"dependencies": dependencies}))
}

fn web(command: &str, instances: u32) -> Value {
    json!({"apps": [{"id": "web", "cmd": command, "instances": instances}]})
}

impl Marathon {
    /// Adds a running task with the present version of an app. Its host is its name here.
    fn add_task(&mut self, app: &str, name: &str) {
        let (definition, now) = (&self.state.apps[app], self.state.now);
        let task = json!({
            "id": format!("{}.instance-{name}._app.1", definition.task_prefix()), "app": app, "version": definition.version,
            "slave": "S", "host": name, "attributes": {}, "ports": [], "staged_at": now, "started_at": now, "state": "TASK_RUNNING",
        });
        self.state.tasks.insert(serde_json::from_value(task).unwrap());
        self.state.touched.insert(app.to_owned());
        self.state.effects.changed.insert(Key::Tasks(app.to_owned()));
    }

    fn run_task(&mut self, app: &str, name: &str) {
        self.add_task(app, name);
        self.store();
    }

    /// The names of the tasks that have not been killed.
    fn alive(&self) -> Vec<&str> {
        let tasks = self.state.tasks.values().filter(|task| task.killed_at.is_none());
        tasks.map(|task| task.host.as_str()).collect()
    }

    /// One with two tasks of a good version.
    fn with_two_tasks() -> Self {
        let mut marathon = Self::with(&web("good", 2));
        marathon.run_task("/web", "a");
        marathon.run_task("/web", "b");
        marathon
    }
}

#[test]
fn apps_wait_for_what_they_and_their_groups_depend_on() {
    let mut marathon = Marathon::with(&json!({}));
    let shop = json!({"groups": [
        {"id": "db", "apps": [app("a"), needing("b", &["a"])]},
        {"id": "web", "dependencies": ["/db"], "groups": [{"id": "x", "apps": [needing("c", &["/nothing"])]}]},
    ]});
    let found = steps(&marathon.put("/", &shop).unwrap());
    assert!(
        found.ends_with("| Scale /db/a | Scale /db/b | Scale /web/x/c"),
        "{found}"
    );
    // The order also holds through an app that does not change.
    let scaled = marathon.change(|draft| {
        draft.scale_app("/web/x/c", |_| 1);
        draft.scale_app("/db/a", |_| 1);
    });
    assert_eq!(steps(&scaled.unwrap()), "Scale /db/a | Scale /web/x/c");
}

#[test]
fn a_cycle_is_found_whichever_change_closes_it() {
    let mut marathon = Marathon::with(&json!({"groups": [
        {"id": "db", "apps": [needing("a", &["/later"])]},
        {"id": "web", "dependencies": ["/db"], "apps": [app("b")]},
        {"id": "empty", "dependencies": ["/empty"]},
    ]}));
    for (group, update) in [
        ("/db", json!({"dependencies": ["/web"]})),
        ("/db", json!({"dependencies": ["/web/b"]})),
        ("/", json!({"dependencies": ["/web"]})),
        ("/db", json!({"apps": [needing("a", &["a"])]})),
        ("/db/inner", json!({"apps": [needing("new", &["/web"])]})),
        ("/", json!({"apps": [needing("later", &["/web/b"])]})),
        ("/later", json!({"dependencies": ["/web"], "apps": [app("new")]})),
        ("/empty", json!({"apps": [app("new")]})),
    ] {
        let found = violation(marathon.put(group, &update));
        assert_eq!(
            found, "/: Dependency graph has cyclic dependencies.",
            "{group} {update}"
        );
    }
}

#[test]
fn the_events_of_a_long_chain_do_not_grow_with_its_square() {
    let mut marathon = Marathon::with(&json!({}));
    let apps = (0..600).map(|index| needing(&format!("a{index}"), &[&format!("a{}", index + 1)]));
    marathon
        .put("/", &json!({"apps": apps.collect::<Vec<_>>()}))
        .unwrap();
    let events = marathon.store().events;
    let (kind, last) = events.last().unwrap();
    assert_eq!(*kind, "deployment_success");
    assert_eq!(json!(last)["plan"]["steps"].as_array().unwrap().len(), 601);
    let bytes = serde_json::to_vec(&events).unwrap().len();
    assert!(bytes < 1 << 20, "{bytes}");
}

#[test]
fn a_new_leader_continues_at_the_same_step_and_the_plan_is_stored_once() {
    let one = |id: &str, needs: &str| app_with(id, json!({"instances": 1, "dependencies": [needs]}));
    let mut marathon = Marathon::with(&json!({"apps": [one("a", "none"), one("b", "a"), one("c", "b")]}));
    let name = format!("deployments/{}", marathon.state.version());
    let plan = marathon.records[&name].clone();
    for app in ["/a", "/b", "/c"] {
        marathon.elect();
        let deployment = marathon.state.deployments.of(app).unwrap();
        assert_eq!(deployment.open.keys().collect::<Vec<_>>(), [app]);
        assert_eq!(marathon.records[&name], plan);
        marathon.run_task(app, &app[1..]);
    }
    let is_left = |name: &String| name.starts_with("deployments/") || name.starts_with("steps/");
    assert!(!marathon.records.keys().any(is_left));
}

#[test]
fn every_change_has_its_events() {
    let checked = |command| {
        app_with(
            "a",
            json!({"cmd": command, "healthChecks": [{"protocol": "TCP"}]}),
        )
    };
    let mut marathon = Marathon::with(&json!({"apps": [checked("old")]}));
    for (apps, expected_steps, expected_event) in [
        (json!([checked("old")]), "", "group_change_success"),
        (json!([checked("new")]), "Scale /a", "add_health_check_event"),
        (json!([]), "Stop /a", "remove_health_check_event"),
    ] {
        let deployment = marathon.put("/", &json!({"apps": apps})).unwrap();
        assert_eq!(steps(&deployment), expected_steps);
        let events = marathon.store().events;
        assert!(
            events.iter().any(|(kind, _)| *kind == expected_event),
            "{events:?}"
        );
        let (kind, fields) = events.last().unwrap();
        assert_eq!(
            (*kind, &json!(fields)["id"]),
            ("deployment_success", &json!(deployment.id))
        );
    }
}

#[test]
fn scaling_does_not_resume_an_upgrade_that_was_given_up() {
    let mut marathon = Marathon::with_two_tasks();
    let upgrade = marathon.put("/", &web("bad", 2)).unwrap();
    marathon.state.give_up(&upgrade.id);
    marathon.put("/", &web("bad", 3)).unwrap();
    marathon.store();
    marathon.elect();
    marathon.run_task("/web", "c");
    assert_eq!(marathon.alive(), ["a", "b", "c"]);
    assert_eq!(marathon.state.deployments.iter().count(), 0);

    marathon
        .change(|draft| assert!(draft.restart_app("/web")))
        .unwrap();
    marathon.store();
    assert_eq!(marathon.state.missing_tasks("/web"), 3);
}

#[test]
fn scaling_with_force_continues_an_upgrade_that_is_under_way() {
    let mut marathon = Marathon::with_two_tasks();
    marathon.put("/", &web("new", 2)).unwrap();
    for instances in [3, 4] {
        assert_eq!(
            steps(&marathon.put("/", &web("new", instances)).unwrap()),
            "Restart /web"
        );
        marathon.store();
        marathon.elect();
    }
    assert_eq!(marathon.state.missing_tasks("/web"), 4);
}

#[test]
fn a_rollback_keeps_the_tasks_that_the_deployment_has_not_touched() {
    for is_restart in [false, true] {
        let mut marathon = Marathon::with_two_tasks();
        let undone = if is_restart {
            marathon.change(|draft| assert!(draft.restart_app("/web")))
        } else {
            marathon.put("/", &web("bad", 2))
        };
        marathon.add_task("/web", "new");
        marathon.state.roll_back(&undone.unwrap().id).unwrap();
        marathon.store();
        marathon.elect();
        assert_eq!(marathon.alive(), ["a", "b"], "restart: {is_restart}");
        assert_eq!(marathon.state.missing_tasks("/web"), 0);
        assert_eq!(marathon.state.apps["/web"].cmd.as_deref(), Some("good"));
    }
}

#[test]
fn a_rollback_does_not_keep_tasks_that_were_outdated_before() {
    let mut marathon = Marathon::with_two_tasks();
    marathon.put("/", &web("second", 2)).unwrap();
    let third = marathon.put("/", &web("third", 2)).unwrap();
    marathon.state.roll_back(&third.id).unwrap();
    marathon.store();
    assert_eq!(marathon.state.missing_tasks("/web"), 2);
}

#[test]
fn a_rollback_leaves_later_changes_of_groups_alone() {
    // The dependencies before the deployment (if there is a group), in it, later, and after the rollback.
    for (before, deployed, later, expected) in [
        (Some(json!([])), json!([]), json!(["/x"]), json!(["/x"])),
        (
            Some(json!(["/a"])),
            json!(["/b"]),
            json!(["/b", "/x"]),
            json!(["/a", "/x"]),
        ),
        (Some(json!(["/a", "/b"])), json!(["/b"]), json!([]), json!(["/a"])),
        (None, json!(["/b"]), json!(["/b", "/x"]), json!(["/x"])),
        (None, json!(["/b"]), json!(["/b"]), Value::Null),
    ] {
        let groups = before
            .iter()
            .map(|before| json!({"id": "g", "dependencies": before}));
        let mut marathon = Marathon::with(&json!({"groups": groups.collect::<Vec<_>>()}));
        let update = json!({"dependencies": deployed, "apps": web("x", 1)["apps"]});
        let undone = marathon.put("/g", &update).unwrap();
        marathon.put("/g", &json!({"dependencies": later})).unwrap();
        marathon.state.roll_back(&undone.id).unwrap();
        let found = marathon.state.groups.get("/g").map(|group| &group.dependencies);
        assert_eq!(json!(found), expected, "{before:?} {deployed} {later}");
        assert!(marathon.state.apps.is_empty());
    }
}
