//! The original's nodes below `state` (`marathon.proto`, `Instance.scala`). Those of apps have JSON instead of protobuf, because nobody
//! reads them.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use jiff::Timestamp;
use serde_json::json;

use crate::settings::Settings;
use crate::state::{State, Task, safe_path, shown};

pub const STORAGE_VERSION: &str = "state/internal:storage:version";
pub const MIGRATION: &str = "state/migration-in-progress";

fn varint(mut value: u64) -> Vec<u8> {
    let mut bytes = Vec::new();
    while value >= 0x80 {
        bytes.push(value.to_le_bytes()[0] | 0x80);
        value >>= 7;
    }
    bytes.push(value.to_le_bytes()[0]);
    bytes
}

fn number(field: u64, value: u64) -> Vec<u8> {
    [varint(field << 3), varint(value)].concat()
}

fn bytes(field: u64, value: impl AsRef<[u8]>) -> Vec<u8> {
    let value = value.as_ref();
    [varint(field << 3 | 2), varint(value.len() as u64), value.to_vec()].concat()
}

/// A `ZKStoreEntry`.
fn entry(name: &str, value: Vec<u8>) -> Vec<u8> {
    [
        bytes(1, name),
        bytes(2, "621bd81b-7f3a-4535-ad5a-89f6a6103836"),
        bytes(3, value),
        number(4, 0),
    ]
    .concat()
}

pub fn storage_version(settings: &Settings) -> Vec<u8> {
    let numbers: &[u64] = match settings.version.as_str() {
        "1.1.1" => &[1, 1, 1],
        "1.4.11" => &[1, 4, 11, 1],
        "1.6.549" => &[1, 6, 0, 1],
        _ => &[110, 100, 0, 1],
    };
    let version = numbers
        .iter()
        .zip(1..)
        .flat_map(|(value, field)| number(field, *value))
        .collect();
    entry("internal:storage:version", version)
}

fn attributes(task: &Task) -> impl Iterator<Item = Vec<u8>> {
    let attributes = task.attributes.iter();
    attributes.map(|(name, value)| [bytes(1, name), number(2, 3), bytes(5, bytes(1, value))].concat())
}

/// An id with the directory that it is in.
pub fn bucket(id: &str) -> String {
    format!("{:x}/{id}", id.bytes().map(usize::from).sum::<usize>() % 16)
}

/// All nodes of a state, by their paths below Marathon's.
pub fn of(state: &State, settings: &Settings) -> BTreeMap<String, Vec<u8>> {
    let mut nodes = BTreeMap::new();
    let mut add = |old_name: String, new_name: String, value: Vec<u8>| {
        if settings.is_old {
            nodes.insert(format!("state/{old_name}"), entry(&old_name, value))
        } else {
            nodes.insert(format!("state/{new_name}"), value)
        }
    };
    if let Some(framework) = &state.framework {
        add(
            "framework:id".to_owned(),
            "framework-id/b/id".to_owned(),
            bytes(1, framework),
        );
    }
    if let Some(version) = state.version {
        let version = if settings.is_old {
            shown(version)
        } else {
            version.to_string()
        };
        let root = [
            bytes(1, if settings.is_old { "/" } else { "" }),
            bytes(2, version),
        ]
        .concat();
        add("group:root".to_owned(), "group/2/root".to_owned(), root);
    }
    for id in state.apps.keys() {
        let (name, app) = (safe_path(id), json!(state.app(id)).to_string());
        add(
            format!("app:{name}"),
            format!("apps/{}", bucket(&name)),
            app.into(),
        );
    }
    for id in state.deployments.values() {
        add(
            format!("deployment:{id}"),
            format!("deployment/{}", bucket(id)),
            bytes(1, id),
        );
    }
    for (id, task) in &state.tasks {
        let value = match (settings.is_old, task.is_active() || task.volume.is_some()) {
            (true, true) => marathon_task(task),
            (true, false) => continue,
            (false, _) => instance(id, task, &settings.role),
        };
        add(format!("task:{id}"), format!("instance/{}", bucket(id)), value);
    }
    for id in state.waiting.keys() {
        let waiting = json!({"condition": "Scheduled", "since": shown(state.version.unwrap_or_default()), "goal": "Running"});
        let instance =
            json!({"instanceId": {"idString": id}, "tasksMap": {}, "state": waiting, "role": settings.role});
        add(
            String::new(),
            format!("instance/{}", bucket(id)),
            instance.to_string().into(),
        );
    }
    nodes
}

fn marathon_task(task: &Task) -> Vec<u8> {
    let millis = |field, time: Timestamp| number(field, time.as_millisecond().cast_unsigned());
    let mut fields = vec![
        bytes(1, &task.id),
        bytes(2, &task.host),
        bytes(10, bytes(1, &task.agent)),
    ];
    fields.extend(attributes(task).map(|attribute| bytes(4, attribute)));
    if task.is_active() {
        fields.extend(task.ports.iter().map(|port| number(3, *port)));
        fields.extend([millis(5, task.staged_at), bytes(8, &task.version)]);
        fields.extend(task.started_at.map(|time| millis(6, time)));
        fields.extend(
            task.started_at
                .map(|_| bytes(9, [bytes(1, bytes(1, &task.id)), number(2, 1)].concat())),
        );
    }
    let reservation = |volume| {
        [
            bytes(1, volume),
            bytes(2, number(1, if task.is_active() { 2 } else { 3 })),
        ]
        .concat()
    };
    fields.extend(task.persistence_id().map(|volume| bytes(12, reservation(volume))));
    fields.concat()
}

fn instance(id: &str, task: &Task, role: &str) -> Vec<u8> {
    // `TASK_RUNNING` → `Running`.
    let name = task.state.trim_start_matches("TASK_");
    let condition = name[..1].to_owned() + &name[1..].to_lowercase();
    let goal = match (task.is_killed, &task.volume) {
        (false, _) => "Running",
        (true, Some(_)) => "Stopped",
        (true, None) => "Decommissioned",
    };
    let mut status = json!({
        "stagedAt": shown(task.staged_at), "condition": condition,
        "networkInfo": {"hostName": task.host, "hostPorts": task.ports, "ipAddresses": []},
    });
    if let Some(time) = task.started_at {
        status["startedAt"] = json!(shown(time));
    }
    let attributes: Vec<String> = attributes(task)
        .map(|attribute| STANDARD.encode(attribute))
        .collect();
    let mut instance = json!({
        "instanceId": {"idString": id},
        "agentInfo": {"host": task.host, "agentId": task.agent, "attributes": attributes},
        "tasksMap": {&task.id: {"taskId": task.id, "runSpecVersion": task.version, "status": status}},
        "runSpecVersion": task.version,
        "state": {"condition": condition, "since": shown(task.staged_at), "goal": goal},
        "role": role,
    });
    if let Some((path, uuid)) = &task.volume {
        let volume = json!({"runSpecId": task.app, "containerPath": path, "uuid": uuid, "persistenceId": task.persistence_id()});
        let state = json!({"name": if task.is_active() { "launched" } else { "suspended" }, "timeout": null});
        instance["reservation"] = json!({"volumeIds": [volume], "state": state, "id": id});
    }
    instance.to_string().into()
}
