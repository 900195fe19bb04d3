//! What requests for apps and tasks do to a state, without a server.

use std::collections::BTreeSet;

use axum::response::IntoResponse;
use futures::FutureExt as _;
use http_body_util::BodyExt as _;
use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::limits::MAX_VIOLATIONS;
use mesoscloud_marathon_api::validate::Policy;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::{Value, json};

use super::app_update::{Mode, Outcome, Update};
use super::parameters::Parameters;
use super::tasks::Kill;
use super::{apps, tasks};
use crate::engine::State;
use crate::engine::tasks::task::Task;
use crate::error::ApiError;

const TIME: &str = "2020-01-01T00:00:00.000Z";

fn app(definition: Value) -> App {
    App::read(None, None, &definition).unwrap()
}

fn task_id(app: &str, number: usize) -> String {
    format!("{}.instance-{number}._app.1", app[1..].replace('/', "_"))
}

/// `/g/a` has the tasks 0 to 3 on the hosts `h0` to `h3`, of which the last is staging. `/b` has one task, and so has `/deleted`.
pub fn state() -> State {
    let mut state = State::for_test();
    let apps = [
        app(json!({"id": "/g/a", "cmd": "Sleep 1", "instances": 4})),
        app(json!({"id": "/b", "args": ["sleep"]})),
    ];
    let created = state.change("/", false, |draft| {
        Ok(apps.into_iter().try_for_each(|app| draft.put_app(app))?)
    });
    let created = created.unwrap();
    state.give_up(&created.id);
    for (app, count) in [("/g/a", 4), ("/b", 1), ("/deleted", 1)] {
        for number in 0..count {
            let task = json!({
                "id": task_id(app, number), "app": app, "version": created.version, "slave": "S0", "host": format!("h{number}"),
                "attributes": {}, "ports": [], "state": "TASK_RUNNING", "staged_at": TIME, "started_at": (number < 3).then_some(TIME),
            });
            state.tasks.insert(serde_json::from_value::<Task>(task).unwrap());
        }
    }
    state
}

/// The status and the text of a response.
pub fn text(response: impl IntoResponse) -> (u16, String) {
    let (parts, body) = response.into_response().into_parts();
    let body = body.collect().now_or_never().unwrap().unwrap().to_bytes();
    (parts.status.as_u16(), String::from_utf8(body.into()).unwrap())
}

pub fn body(response: impl IntoResponse) -> Value {
    serde_json::from_str(&text(response).1).unwrap()
}

fn length(list: &Value) -> Option<usize> {
    list.as_array().map(Vec::len)
}

#[test]
fn lists_have_what_the_request_selects() {
    let state = state();
    for (query, expected) in [
        ("", 2),
        ("cmd=", 1),
        ("cmd=sLEEP", 1),
        ("cmd=x", 0),
        ("id=", 2),
        ("id=/G&cmd=1", 1),
    ] {
        let found = body(apps::list(&state, &query.into()));
        assert_eq!(length(&found["apps"]), Some(expected), "{query}");
    }
    for (query, expected) in [
        ("", 5),
        ("status=RUNNING", 4),
        ("status[]=staging", 1),
        ("status%5B%5D=staging&status=running", 5),
        ("status=other", 5),
        ("status=other&status[]=staging", 1),
    ] {
        let found = body(tasks::list(&state, &query.into()));
        assert_eq!(length(&found["tasks"]), Some(expected), "{query}");
    }
    for (id, expected) in [
        ("/g/a", Some(4)),
        ("/g/*", Some(4)),
        ("/*", Some(5)),
        ("/b/*", None),
        ("/deleted", None),
    ] {
        assert_eq!(
            length(&body(tasks::list_of(&state, id))["tasks"]),
            expected,
            "{id}"
        );
    }
}

#[test]
fn an_app_has_the_fields_that_are_embedded() {
    let state = state();
    let fields = |query: &str| -> BTreeSet<String> {
        let list = body(apps::list(&state, &query.into()));
        list["apps"][0].as_object().unwrap().keys().cloned().collect()
    };
    for (query, expected) in [
        ("embed=apps.readiness", "readinessCheckResults"),
        ("embed=app.taskStats&embed=group.apps.tasks", "tasks tasksStats"),
        ("embed=failures", "tasks"),
        ("embed=apps.apps.tasks&embed=other", ""),
    ] {
        let added: Vec<String> = fields(query).difference(&fields("")).cloned().collect();
        assert_eq!(added.join(" "), expected, "{query}");
    }
    let once = "embed=apps.tasks&embed=apps.taskStats&";
    let [once, often] = [1, 500].map(|count| text(apps::list(&state, &once.repeat(count).as_str().into())));
    assert_eq!(once, often);
}

#[test]
fn the_last_kill_is_shown_only_on_request() {
    let mut state = state();
    state.kill_task(&task_id("/b", 0));
    let last_kill = |query: &str| body(apps::list(&state, &query.into()))["apps"][0]["lastTaskKill"].clone();
    let kill = last_kill("embed=apps.lastTaskKill");
    assert_eq!(kill["taskId"], task_id("/b", 0));
    assert_eq!(kill["reason"], "Requested");
    assert_eq!(last_kill("embed=apps.failures"), Value::Null);
}

#[test]
fn a_kill_affects_each_named_task_once() {
    // The query and the numbers of the tasks; then the status, the instances, and how many tasks are left and not killed.
    // Task 1 is being killed already, and task 2 was replaced because it is unreachable.
    for (query, numbers, expected) in [
        ("", [0, 0].as_slice(), (200, 4, 4, 2)),
        ("scale=true", &[0, 0, 0], (200, 3, 4, 2)),
        ("scale=true", &[0, 3, 9], (200, 2, 4, 1)),
        ("scale=true", &[1], (200, 4, 4, 3)),
        ("scale=true", &[2], (200, 4, 4, 2)),
        ("wipe=true", &[0, 2], (200, 4, 2, 1)),
        ("scale=true&wipe=true", &[0], (400, 4, 4, 3)),
    ] {
        let mut state = state();
        state.kill_task(&task_id("/g/a", 1));
        state.tasks.get_mut(&task_id("/g/a", 2)).unwrap().is_inactive = true;
        let ids: Vec<String> = numbers.iter().map(|number| task_id("/g/a", *number)).collect();
        let kill = Kill::read(&query.into());
        let (status, _) = text(kill.and_then(|kill| kill.by_ids(&mut state, &json!({"ids": ids}))));
        let left = state.tasks_of("/g/a");
        let alive = left.iter().filter(|task| task.killed_at.is_none()).count();
        let found = (status, state.apps["/g/a"].instances, left.len(), alive);
        assert_eq!(found, expected, "{query} {numbers:?}");
    }
}

#[test]
fn a_rejected_kill_kills_nothing() {
    let id = task_id("/g/a", 0);
    let mut state = state();
    for (ids, status) in [
        (json!({}), 422),
        (json!({"ids": id}), 422),
        (json!({"ids": [id, 1]}), 422),
        (json!({"ids": [id, "x"]}), 400),
    ] {
        assert_eq!(text(Kill::Replace.by_ids(&mut state, &ids)).0, status, "{ids}");
    }
    assert_eq!(text(Kill::Replace.one_of(&mut state, "/b", &id)).0, 404);
    for host in ["", "h", "h10"] {
        assert_eq!(
            body(Kill::Replace.all_of(&mut state, "/g/a", Some(host)))["tasks"],
            json!([])
        );
    }
    assert!(state.tasks.values().all(|task| task.killed_at.is_none()));
    // The first deployment locks the app.
    let scale = Kill::Scale { force: false };
    assert_eq!(text(scale.all_of(&mut state, "/g/a", Some("h0"))).0, 200);
    assert_eq!(text(scale.all_of(&mut state, "/g/a", Some("*"))).0, 409);
    assert_eq!(
        state
            .tasks
            .values()
            .filter(|task| task.killed_at.is_some())
            .count(),
        1
    );
}

/// What a request such as `PUT partialUpdate=false` makes of `/a`. An array is sent to `/v2/apps`.
fn update(request: &str, body: Value, present: Option<&App>) -> Result<Outcome, ApiError> {
    let (method, query) = request.split_once(' ').unwrap_or((request, ""));
    let mode = Mode::of(method, &Parameters::from(query));
    if body.is_array() {
        let [update] = Update::list(body, mode)?.try_into().unwrap();
        update.apply(present, &Policy::default(), false)
    } else {
        Update::single("/a".to_owned(), body, mode).apply(present, &Policy::default(), false)
    }
}

#[test]
fn an_update_does_what_its_method_says() {
    const WHOLE: &str = "PUT partialUpdate=false";
    let usual = app(json!({"id": "/a", "cmd": "x", "mem": 1}));
    let portless = app(json!({"id": "/a", "cmd": "x", "portDefinitions": []}));
    let (usual, portless) = (Some(&usual), Some(&portless));
    for (request, body, present, expected) in [
        ("PUT", json!({"cmd": "x"}), None, "x 128 1"),
        (WHOLE, json!({"cmd": "x"}), None, "x 128 1"),
        (WHOLE, json!([{"id": "a", "cmd": "x"}]), None, "x 128 1"),
        ("PUT", json!([{"id": "a", "cmd": "x"}]), None, "x 128 0"),
        ("PATCH", json!({"cmd": "x"}), None, "404"),
        ("PATCH", json!([{"id": "a", "cmd": "x"}]), None, "404"),
        ("PATCH partialUpdate=false", json!({"cmd": "y"}), usual, "y 1 1"),
        (WHOLE, json!({"cmd": "y"}), usual, "y 128 1"),
        (
            "PUT",
            json!([{"id": "a", "cmd": "y"}, {"id": "/a", "cmd": null, "mem": 2}]),
            usual,
            "y 2 1",
        ),
        (
            WHOLE,
            json!([{"id": "a", "mem": 2}, {"id": "a", "cmd": "y"}]),
            usual,
            "y 128 1",
        ),
        // The default port alone restarts nothing.
        (WHOLE, json!({"cmd": "x"}), portless, "x 128 0"),
        (WHOLE, json!({"cmd": "x", "instances": 5}), portless, "x 128 0"),
        ("PUT", json!({"cmd": "y"}), portless, "y 128 0"),
        (WHOLE, json!({"cmd": "y"}), portless, "y 128 1"),
        (WHOLE, json!({"cmd": "x", "ports": [0]}), portless, "x 128 1"),
        // Versions.
        (
            "PUT",
            json!({"version": "2020-01-01T01:00:00+01:00", "cmd": null}),
            usual,
            TIME,
        ),
        (WHOLE, json!({"id": "a", "version": TIME}), usual, TIME),
        (WHOLE, json!({"version": TIME, "cmd": "y"}), usual, "y 128 1"),
        ("PUT", json!({"version": TIME, "cmd": "y"}), usual, "422"),
        ("PUT", json!({"version": TIME}), None, "422"),
    ] {
        let found = match update(request, body.clone(), present) {
            Ok(Outcome::Definition(app)) => format!(
                "{} {} {}",
                app.cmd.as_deref().unwrap(),
                app.mem,
                app.ports().len()
            ),
            Ok(Outcome::Version(version)) => version,
            Err(error) => error.status.as_u16().to_string(),
        };
        assert_eq!(found, expected, "{request} {body}");
    }
}

/// However often a body repeats something, the apps to read and the violations to report stay few.
#[test]
fn repetition_in_a_request_does_not_multiply_the_work() {
    let fields = [
        "args",
        "constraints",
        "dependencies",
        "env",
        "fetch",
        "healthChecks",
        "labels",
        "networks",
        "portDefinitions",
        "ports",
        "readinessChecks",
        "unknown",
        "uris",
    ];
    let items = [
        json!(-1),
        json!(0),
        json!("A b"),
        json!({}),
        json!({"name": 1}),
        json!([]),
        json!(["a", "b"]),
    ];
    let mut random = StdRng::seed_from_u64(1);
    let (mut accepted, mut rejected) = (0, 0);
    for _ in 0..150 {
        let (field, item) = (
            fields.choose(&mut random).unwrap(),
            items.choose(&mut random).unwrap(),
        );
        let (width, repeats) = *[(1, 300), (300, 1), (20, 20)].choose(&mut random).unwrap();
        let value: Value = if matches!(*field, "env" | "labels") {
            (0..width)
                .map(|index| (format!("K{index}"), item.clone()))
                .collect()
        } else {
            vec![item.clone(); width].into()
        };
        let ids = random.random_range(1..=3);
        let list =
            (0..repeats).map(|index| json!({"id": format!("a{}", index % ids), "cmd": "x", *field: value}));
        let list = super::json::parse(list.collect::<Value>().to_string().as_bytes()).unwrap();
        let mode = *[Mode::Merge, Mode::Replace].choose(&mut random).unwrap();
        let result = Update::list(list, mode).and_then(|updates| {
            assert_eq!(updates.len(), ids.min(repeats));
            updates
                .iter()
                .try_for_each(|update| update.apply(None, &Policy::default(), false).map(drop))
        });
        if let Err(error) = result {
            rejected += 1;
            assert_eq!(error.status, 422);
            assert!(
                length(&error.body["details"]).unwrap() <= MAX_VIOLATIONS,
                "{field} {item}"
            );
            assert!(text(error).1.len() < 50_000, "{field} {item}");
        } else {
            accepted += 1;
        }
    }
    assert!(accepted > 10 && rejected > 10, "{accepted} {rejected}");
}
