//! What a simulated task really does. Its command line says how it behaves: see [`Process::launch`].

use std::collections::VecDeque;
use std::time::Duration;

use mesoscloud_marathon_api::time::Timestamp;
use serde_json::Value;

use super::ledger::volume_of;

pub(super) struct Process {
    pub state: &'static str,
    pub role: String,
    pub cpus: f64,
    pub volumes: Vec<String>,
    /// Statuses that Marathon has not acknowledged. Only the first one is sent.
    pub updates: VecDeque<Value>,
    /// After how many failures its executor kills it, if its executor checks it.
    pub max_failures: Option<u64>,
    /// The last result that its executor has reported.
    pub healthy: Option<bool>,
    pub failures: u64,
    has_health_check: bool,
    is_sick: bool,
    has_passed_last_check: bool,
    fails_next_check: bool,
    ready_at: Timestamp,
}

impl Process {
    /// The words of the command are `checked` if the app has a health check, `sick` if the task never passes it, and `warmup=SECONDS` if it
    /// fails its readiness check for that long.
    pub fn launch(info: &Value, role: &str, now: Timestamp) -> Self {
        let words: Vec<&str> = info["command"]["value"].as_str().unwrap().split(' ').collect();
        let warmup = words.iter().find_map(|word| word.strip_prefix("warmup="));
        let resources = info["resources"].as_array().unwrap();
        let cpus = resources
            .iter()
            .filter(|it| it["name"] == "cpus" && it["reservation"].is_null());
        Self {
            state: "TASK_STAGING",
            role: role.to_owned(),
            cpus: cpus.map(|it| it["scalar"]["value"].as_f64().unwrap()).sum(),
            volumes: resources
                .iter()
                .filter_map(volume_of)
                .map(str::to_owned)
                .collect(),
            updates: VecDeque::new(),
            max_failures: info["health_check"]["consecutive_failures"].as_u64(),
            healthy: None,
            failures: 0,
            has_health_check: words.contains(&"checked"),
            is_sick: words.contains(&"sick"),
            has_passed_last_check: false,
            fails_next_check: false,
            ready_at: now + Duration::from_secs(warmup.map_or(0, |seconds| seconds.parse().unwrap())),
        }
    }

    pub fn is_alive(&self) -> bool {
        matches!(self.state, "TASK_STAGING" | "TASK_RUNNING")
    }

    /// Whether it responds to its clients.
    pub fn serves(&self, now: Timestamp) -> bool {
        self.state == "TASK_RUNNING" && !self.is_sick && now >= self.ready_at
    }

    /// A task without a health check is never sick, because nobody could know.
    pub fn set_sick(&mut self, is_sick: bool) {
        self.is_sick = is_sick && self.has_health_check;
    }

    /// One health check fails, although the task serves.
    pub fn glitch(&mut self) {
        self.fails_next_check = self.has_passed_last_check;
    }

    /// Makes a health check.
    pub fn check(&mut self, is_reachable: bool) -> bool {
        let is_glitch = std::mem::take(&mut self.fails_next_check);
        self.has_passed_last_check =
            is_reachable && self.state == "TASK_RUNNING" && !self.is_sick && !is_glitch;
        self.has_passed_last_check
    }
}
