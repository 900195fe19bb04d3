//! Shows clouds in a terminal.

use mesoscloud_crds::TROUBLESHOOTING;

use super::state::{Problem, State};
use crate::output::table::table;
use crate::output::text::escaped;

/// The cloud in a few lines: its state, leaders and apps, and every problem with its remedy.
pub fn screen(state: &State) -> String {
    let ready = if state.ready { "ready" } else { "not ready" };
    let mut rows = vec![["COMPONENT", "READY", "LEADER", "ADDRESS"].map(str::to_owned)];
    rows.extend(state.components.iter().map(|component| {
        let leader = component.leader.clone().unwrap_or_default();
        [
            component.name.to_owned(),
            component.summary(),
            leader.name,
            leader.address,
        ]
    }));
    let components = table(&rows);
    let mut rows = vec![["APP", "READY", "REASON", "ADDRESSES"].map(str::to_owned)];
    rows.extend(state.apps.iter().map(|app| {
        let addresses = app.address.clone().unwrap_or_else(|| app.addresses.join(" "));
        let cells = [&app.name, &app.summary, &app.reason, &addresses];
        cells.map(String::clone)
    }));
    let apps = if state.apps.is_empty() {
        String::new()
    } else {
        format!("\n{}", table(&rows))
    };
    let problems = advice(state.problems.iter().map(Problem::line));
    format!(
        "MesosCloud {} is {ready}\n\n{components}{apps}{problems}",
        state.name
    )
}

/// The clouds in one line each, with the columns of `kubectl get mesosclouds`, and their problems.
pub fn overview(states: &[State]) -> String {
    if states.is_empty() {
        return "there is no MesosCloud in any namespace\n".to_owned();
    }
    let columns = [
        "NAMESPACE",
        "NAME",
        "READY",
        "REASON",
        "LEADER",
        "ZOOKEEPER",
        "MASTERS",
        "MARATHON",
        "SLAVES",
    ];
    let mut rows = vec![columns.map(str::to_owned)];
    rows.extend(states.iter().map(|state| {
        let [zookeeper, masters, marathon, slaves, _] = &state.components;
        [
            state.namespace.clone(),
            state.name.clone(),
            if state.ready { "True" } else { "False" }.to_owned(),
            state.reason.clone(),
            masters.leader.clone().unwrap_or_default().name,
            zookeeper.summary(),
            masters.summary(),
            marathon.summary(),
            slaves.summary(),
        ]
    }));
    let problems = states.iter().flat_map(|state| {
        let lines = state.problems.iter().map(Problem::line);
        lines.map(|line| format!("{}/{}: {line}", state.namespace, state.name))
    });
    table(&rows) + &advice(problems)
}

/// A line for each problem, and where to look for more. Nothing if there is none.
fn advice(problems: impl Iterator<Item = String>) -> String {
    let lines: Vec<_> = problems.map(|line| escaped(&line)).collect();
    if lines.is_empty() {
        return String::new();
    }
    format!(
        "\n{}\n\nWhat to do, by symptom: {TROUBLESHOOTING}\n",
        lines.join("\n")
    )
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_screen_shows_a_cloud_and_its_problems() {
        let at = "2026-01-01T00:00:00Z";
        let condition = |type_: &str, status: &str, reason: &str, message: &str| json!({"type": type_, "status": status, "reason": reason, "message": message, "lastTransitionTime": at});
        let full = "cloud-zk-0 has no space left on its disk. Enlarge storage.size, or free some space.";
        let cloud = serde_json::from_value(json!({
            "apiVersion": "mesoscloud.io/v1alpha1", "kind": "MesosCloud", "metadata": {"name": "cloud"}, "spec": {},
            "status": {
                "conditions": [
                    condition("Ready", "False", "DiskFull", full),
                    condition("Reconciling", "False", "DiskFull", "manual action is required: see the condition Stalled"),
                    condition("Stalled", "True", "DiskFull", full),
                    condition("MastersReady", "True", "ComponentReady", "3 of 3 ready"),
                ],
                "leaders": {"mesos": {"name": "cloud-master-1", "address": "10.0.0.1:5050"}},
                "masters": {"desired": 3, "ready": 3, "updated": 3, "summary": "3/3"},
            },
        }));
        let app = serde_json::from_value(json!({
            "apiVersion": "mesoscloud.io/v1alpha1", "kind": "MarathonApp", "metadata": {"name": "hello"},
            "spec": {"cloudRef": {"name": "cloud"}, "app": {"id": "/hello"}},
            "status": {
                "summary": "1/1", "addresses": ["10.0.0.9:31000"],
                "conditions": [condition("Ready", "True", "AppReady", "1 of 1 instances are ready")],
            },
        }));
        let expected = "\
MesosCloud cloud is not ready

COMPONENT  READY  LEADER          ADDRESS
ZooKeeper
masters    3/3    cloud-master-1  10.0.0.1:5050
Marathon
slaves
proxies

APP    READY  REASON    ADDRESSES
hello  1/1    AppReady  10.0.0.9:31000

Ready (DiskFull): cloud-zk-0 has no space left on its disk. Enlarge storage.size, or free some space.

What to do, by symptom: https://github.com/mesoscloud/operator/blob/HEAD/docs/troubleshooting.md
";
        let state = State::new(&cloud.unwrap(), &[app.unwrap()]);
        assert_eq!(screen(&state), expected);
        let expected = "\
NAMESPACE  NAME   READY  REASON    LEADER          ZOOKEEPER  MASTERS  MARATHON  SLAVES
           cloud  False  DiskFull  cloud-master-1             3/3

/cloud: Ready (DiskFull): cloud-zk-0 has no space left on its disk. Enlarge storage.size, or free some space.

What to do, by symptom: https://github.com/mesoscloud/operator/blob/HEAD/docs/troubleshooting.md
";
        assert_eq!(overview(&[state]), expected);
    }
}
