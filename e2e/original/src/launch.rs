//! What becomes of an offer.

use jiff::Timestamp;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::settings::{Settings, variable};
use crate::state::{State, Task, instance_id, list, merged, safe_path, text, time_uuid};

/// Adds a task of an app, if it fits what is left of the offer. Returns the operations for Mesos.
pub fn launch(state: &mut State, settings: &Settings, id: &str, offer: &mut Value) -> Option<Vec<Value>> {
    let app = state.app(id)?.clone();
    let volume = list(&app["container"]["volumes"])
        .iter()
        .find(|it| it["persistent"].is_object());
    let mut left = offer["resources"].clone();
    let mut resources = vec![
        take_scalar(&mut left, "cpus", &app["cpus"])?,
        take_scalar(&mut left, "mem", &app["mem"])?,
    ];
    let ports = list(&app["portDefinitions"]).iter().map(|_| take_port(&mut left));
    let ports: Vec<u64> = ports.collect::<Option<_>>()?;
    let ranges: Vec<Value> = ports
        .iter()
        .map(|port| json!({"begin": port, "end": port}))
        .collect();
    if !ranges.is_empty() {
        resources.push(json!({"name": "ports", "type": "RANGES", "ranges": {"range": ranges}}));
    }
    if let Some(volume) = volume {
        resources.push(take_scalar(&mut left, "disk", &volume["persistent"]["size"])?);
    }
    offer["resources"] = left;

    let (instance, task_id) = next_ids(state, settings, id);
    let attributes = list(&offer["attributes"])
        .iter()
        .filter(|it| it["text"].is_object());
    let task = Task {
        id: task_id,
        app: id.to_owned(),
        version: text(&app["version"]),
        agent: text(&offer["agent_id"]["value"]),
        host: text(&offer["hostname"]),
        attributes: attributes
            .map(|it| (text(&it["name"]), text(&it["text"]["value"])))
            .collect(),
        ports,
        state: "TASK_STAGING".to_owned(),
        staged_at: Timestamp::now(),
        started_at: None,
        is_killed: false,
        volume: volume.map(|volume| (text(&volume["containerPath"]), Uuid::new_v4().to_string())),
        is_healthy: None,
    };
    let mut operations = Vec::new();
    if let Some((path, _)) = &task.volume {
        let labels = [
            ("marathon_framework_id", state.framework.as_ref()?),
            ("marathon_task_id", &instance),
        ];
        let labels = labels.map(|(key, value)| json!({"key": key, "value": value}));
        let principal = variable("MESOS_AUTHENTICATION_PRINCIPAL").map(|name| json!({"principal": name}));
        let owned = |fields| merged(fields, &principal.clone().unwrap_or_default());
        let reserved =
            json!({"role": settings.role, "reservation": owned(json!({"labels": {"labels": labels}}))});
        resources = resources
            .into_iter()
            .map(|resource| merged(resource, &reserved))
            .collect();
        operations.push(json!({"type": "RESERVE", "reserve": {"resources": resources}}));
        let disk = resources.last_mut()?;
        disk["disk"] = json!({"persistence": owned(json!({"id": task.persistence_id()})), "volume": {"mode": "RW", "container_path": path}});
        operations.push(json!({"type": "CREATE", "create": {"volumes": [disk]}}));
    }
    operations
        .push(json!({"type": "LAUNCH", "launch": {"task_infos": [task_info(&app, &task, &resources)]}}));
    state.tasks.insert(instance, task);
    Some(operations)
}

/// The ids of the next instance and task. In 1.11, an instance whose task has ended is used again (`Task.scala`).
fn next_ids(state: &mut State, settings: &Settings, app: &str) -> (String, String) {
    let ended = state
        .tasks
        .iter()
        .find(|(_, task)| task.app == app && !task.is_active() && task.volume.is_none());
    let ended = ended
        .map(|(instance, _)| instance.clone())
        .and_then(|id| state.tasks.remove_entry(&id));
    if !settings.reuses_instances() {
        let (app, uuid) = (safe_path(app), time_uuid());
        let prefix = if settings.is_old { "" } else { "marathon-" };
        return (format!("{app}.{prefix}{uuid}"), format!("{app}.{uuid}"));
    }
    let waiting = state
        .waiting
        .iter()
        .find(|(_, other)| *other == app)
        .map(|(id, _)| id.clone());
    if let Some(id) = &waiting {
        state.waiting.remove(id);
    }
    let attempts = ended
        .as_ref()
        .and_then(|(_, task)| task.id.rsplit('.').next()?.parse::<u64>().ok());
    let instance = ended
        .map(|(id, _)| id)
        .or(waiting)
        .unwrap_or_else(|| instance_id(app));
    let task = format!("{instance}._app.{}", attempts.unwrap_or_default() + 1);
    (instance, task)
}

fn unreserved<'a>(offered: &'a mut Value, name: &str) -> Option<&'a mut Value> {
    let mut resources = offered.as_array_mut()?.iter_mut();
    resources.find(|it| it["name"] == name && it.get("role").is_none_or(|role| role == "*"))
}

fn take_scalar(offered: &mut Value, name: &str, amount: &Value) -> Option<Value> {
    let value = &mut unreserved(offered, name)?["scalar"]["value"];
    *value = json!(Some(value.as_f64()? - amount.as_f64()?).filter(|left| *left >= 0.0)?);
    Some(json!({"name": name, "type": "SCALAR", "scalar": {"value": amount}}))
}

fn take_port(offered: &mut Value) -> Option<u64> {
    let mut ranges = unreserved(offered, "ports")?["ranges"]["range"]
        .as_array_mut()?
        .iter_mut();
    let range = ranges.find(|range| range["begin"].as_u64() <= range["end"].as_u64())?;
    let port = range["begin"].as_u64()?;
    range["begin"] = json!(port + 1);
    Some(port)
}

fn task_info(app: &Value, task: &Task, resources: &[Value]) -> Value {
    let mut variables = json!({"HOST": task.host, "MESOS_TASK_ID": task.id, "MARATHON_APP_ID": task.app});
    for (index, port) in task.ports.iter().enumerate().rev() {
        variables = merged(
            variables,
            &json!({"PORT": port.to_string(), format!("PORT{index}"): port.to_string()}),
        );
    }
    let variables = merged(variables, &app["env"]);
    let variables = variables.as_object().into_iter().flatten();
    let variables: Vec<Value> = variables
        .map(|(name, value)| json!({"name": name, "value": value}))
        .collect();
    let mut info = json!({
        "name": task.app.rsplit('/').filter(|name| !name.is_empty()).collect::<Vec<_>>().join("."),
        "task_id": {"value": task.id}, "agent_id": {"value": task.agent}, "resources": resources,
        "command": {"value": app["cmd"], "environment": {"variables": variables}},
    });
    if let Some(check) = list(&app["healthChecks"])
        .iter()
        .find(|check| check["protocol"] == "COMMAND")
    {
        info["health_check"] = json!({
            "type": "COMMAND", "command": check["command"], "delay_seconds": 0, "interval_seconds": check["intervalSeconds"],
            "timeout_seconds": check["timeoutSeconds"], "grace_period_seconds": check["gracePeriodSeconds"],
            "consecutive_failures": check["maxConsecutiveFailures"],
        });
    }
    info
}
