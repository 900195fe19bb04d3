//! What the operator keeps of the apps in Marathon.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;

use mesoscloud_common::marathon::{Error, Marathon};
use mesoscloud_marathon_api::responses::app::AppState;
use mesoscloud_marathon_api::responses::envelopes::WITH_FAILURES;
use mesoscloud_marathon_api::responses::fields::Fields;
use serde::Deserialize as _;
use serde_json::value::RawValue;

/// Most apps of a Marathon, which limits the memory that they need.
const MOST_APPS: usize = 20_000;
/// Most tasks of an app that are kept.
const MOST_TASKS: usize = 100;

#[derive(Clone, Debug, Default)]
pub struct RunningApp {
    state: AppState<MOST_TASKS>,
    pub definition: Fields,
    /// Why its next task is waiting.
    pub waits_for: Option<String>,
}

impl Deref for RunningApp {
    type Target = AppState<MOST_TASKS>;

    fn deref(&self) -> &Self::Target {
        &self.state
    }
}

impl RunningApp {
    /// Keeps the details only of a declared app, because an external cluster can have thousands of others.
    fn parse(app: &RawValue, is_declared: impl Fn(&str) -> bool) -> serde_json::Result<Self> {
        let state = AppState::deserialize(app)?;
        let (state, definition) = if is_declared(&state.id) {
            (state, Fields::deserialize(app)?)
        } else {
            (state.into_summary(), Fields::default())
        };
        Ok(Self {
            state,
            definition,
            waits_for: None,
        })
    }

    /// Whether a task runs with the current definition.
    pub fn has_current_task(&self) -> bool {
        let mut tasks = self.tasks.iter();
        tasks.any(|task| task.is_running() && self.is_current(task))
    }
}

/// All apps of a Marathon, by id. If one of the `declared` apps may have waiting tasks, it also requests what they wait for.
pub async fn running_apps(
    marathon: &Marathon,
    declared: &BTreeSet<String>,
) -> Result<BTreeMap<String, RunningApp>, Error> {
    let parse =
        |app: &RawValue| RunningApp::parse(app, |id| declared.contains(id)).map(|app| (app.id.clone(), app));
    let mut running = BTreeMap::from_iter(marathon.apps(WITH_FAILURES, MOST_APPS, parse).await?);
    let mut declared = declared.iter().filter_map(|id| running.get(id));
    if declared.any(|app| app.may_wait()) {
        for (id, reason) in marathon.queue().await?.reasons() {
            if let Some(app) = running.get_mut(id) {
                app.waits_for = Some(reason);
            }
        }
    }
    Ok(running)
}

#[cfg(test)]
mod tests {
    use serde_json::Value;
    use serde_json::value::to_raw_value;

    use super::*;
    use crate::apps::recorded::serve;

    impl From<Value> for RunningApp {
        fn from(app: Value) -> Self {
            Self::parse(&to_raw_value(&app).unwrap(), |_| true).unwrap()
        }
    }

    /// The most memory that this process has had, in bytes, since it was last reset.
    fn peak() -> usize {
        let status = std::fs::read_to_string("/proc/self/status").unwrap();
        let peak = status
            .lines()
            .find_map(|line| line.strip_prefix("VmHWM:"))
            .unwrap();
        peak.trim().trim_end_matches(" kB").parse::<usize>().unwrap() * 1024
    }

    /// Tenants choose the Marathon that answers, and the operator's memory is shared by all clouds.
    #[tokio::test]
    async fn an_answer_with_many_small_values_does_not_fill_the_memory() {
        const LENGTH: usize = 4 * 1024 * 1024;
        const ALONE: &str = "MESOSCLOUD_TEST_ALONE";
        // In a process of its own, because other tests need memory at the same time.
        if std::env::var_os(ALONE).is_none() {
            let mut alone = std::process::Command::new(std::env::current_exe().unwrap());
            let name = "an_answer_with_many_small_values_does_not_fill_the_memory";
            let output = alone.arg(name).env(ALONE, "1").output().unwrap();
            let output = String::from_utf8_lossy(&output.stdout);
            assert!(output.contains("1 passed; 0 failed"), "{output}");
            return;
        }
        let names: Vec<_> = (0..LENGTH / 10)
            .map(|number| format!("\"{number:x}\":0"))
            .collect();
        let fields = names.join(",");
        let lists = "[0],".repeat(LENGTH / 4);
        for (what, app) in [
            ("fields", format!("{fields},\"id\":\"/web\"")),
            ("container", format!("\"id\":\"/web\",\"container\":{{{fields}}}")),
            (
                "variables",
                format!("\"id\":\"/web\",\"env\":{{\"A\":[{lists}0]}}"),
            ),
        ] {
            let response = format!("{{\"apps\":[{{{app}}}]}}");
            let marathon = serve(axum::Router::new().fallback(async move || response)).await;
            std::fs::write("/proc/self/clear_refs", "5").unwrap();
            let before = peak();
            let apps = running_apps(&marathon, &["/web".to_owned()].into())
                .await
                .unwrap();
            let growth = peak() - before;
            assert!(apps.contains_key("/web"));
            assert!(growth < 8 * LENGTH, "{what}: {} MiB", growth >> 20);
        }
    }
}
