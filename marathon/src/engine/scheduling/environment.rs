//! The environment variables of a task (`TaskBuilder.scala`, `EnvironmentHelper.scala`).

use std::collections::BTreeMap;
use std::sync::LazyLock;

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::definition::EnvValue;
use regex::Regex;

use crate::engine::tasks::ports::Assigned;
use crate::engine::tasks::task::Task;

/// Labels become variables only if name and value are shorter than this.
const MAX_LABEL_LENGTH: usize = 512;
/// What becomes one `_` in a variable's name.
static SPECIAL: LazyLock<Regex> = LazyLock::new(|| Regex::new("[^A-Za-z0-9_]+").expect("a pattern"));

/// Variables of the app override Marathon's own. Those with secrets are left out.
pub fn environment(
    app: &App,
    task: &Task,
    ports: &[Assigned<'_>],
    is_role_enforced: bool,
) -> BTreeMap<String, String> {
    let mut env = BTreeMap::new();
    let mut set = |name: &str, value: &str| env.insert(name.to_owned(), value.to_owned());
    set("MESOS_TASK_ID", &task.id);
    set("MARATHON_APP_ID", &app.id);
    set("MARATHON_APP_VERSION", &app.version);
    set(
        "MARATHON_APP_ENFORCE_GROUP_ROLE",
        if is_role_enforced { "TRUE" } else { "FALSE" },
    );
    set("HOST", &task.host);
    // Scala always writes a decimal point.
    set("MARATHON_APP_RESOURCE_CPUS", &format!("{:?}", app.cpus));
    set("MARATHON_APP_RESOURCE_MEM", &format!("{:?}", app.mem));
    set("MARATHON_APP_RESOURCE_DISK", &format!("{:?}", app.disk));
    set("MARATHON_APP_RESOURCE_GPUS", &app.gpus.to_string());
    if let Some(docker) = app.docker() {
        set("MARATHON_APP_DOCKER_IMAGE", &docker.image);
    }
    let mut labels = Vec::new();
    for (label, value) in &app.labels {
        let name = variable_name(label);
        let variable = format!("MARATHON_APP_LABEL_{name}");
        if variable.len() < MAX_LABEL_LENGTH && value.len() < MAX_LABEL_LENGTH {
            set(&variable, value);
            labels.push(name);
        }
    }
    set("MARATHON_APP_LABELS", &labels.join(" "));

    // Where others reach the task: on the host, if it has a port there.
    let numbers: Vec<String> = ports
        .iter()
        .map(|port| port.host.unwrap_or(port.own).to_string())
        .collect();
    for (index, (number, port)) in numbers.iter().zip(ports).enumerate() {
        let declared = port.port.container.unwrap_or(port.port.service);
        set(&format!("PORT{index}"), number);
        if declared != 0 {
            set(&format!("PORT_{declared}"), number);
        }
        if let Some(name) = port.port.name {
            // The original keeps a hyphen, with which a shell drops the variable.
            set(&format!("PORT_{}", name.to_uppercase()), number);
            set(&format!("PORT_{}", variable_name(name)), number);
        }
    }
    if let Some(first) = numbers.first() {
        set("PORT", first);
        set("PORTS", &numbers.join(","));
    }
    for (name, value) in &app.env {
        match value {
            EnvValue::Text(text) => env.insert(name.clone(), text.clone()),
            EnvValue::Secret { .. } => env.remove(name),
        };
    }
    env
}

fn variable_name(text: &str) -> String {
    SPECIAL.replace_all(text, "_").to_uppercase()
}
