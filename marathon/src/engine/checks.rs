//! Which health checks are due, and what follows from their results.

use serde_json::json;

use super::state::State;
use super::task::Task;

impl State {
    /// The checks that are due: a task, and the index of the check. Each waits for the result of the one before, so that
    /// a task that never answers has one connection, and not more and more of them.
    pub fn due_checks(&mut self) -> Vec<(Task, usize)> {
        let (now, mut due) = (self.now, Vec::new());
        let tasks = self.tasks.values_mut();
        for task in tasks.filter(|task| task.is_running() && !task.checks.is_empty()) {
            task.prepare_health();
            let checks = task.checks.iter().zip(&mut task.health).enumerate();
            let checks = checks.filter_map(|(index, (check, health))| {
                (check.is_made_by_marathon() && health.is_due(check, now)).then_some(index)
            });
            let checks: Vec<usize> = checks.collect();
            due.extend(checks.into_iter().map(|index| (task.clone(), index)));
        }
        due
    }

    /// Records the result of one check, and kills the task after too many failures.
    pub fn record_health(&mut self, id: &str, index: usize, result: Result<(), String>) {
        let now = self.now;
        let Some(task) = self.tasks.get_mut(id) else {
            return;
        };
        task.prepare_health();
        let was_healthy = task.healthy();
        let Some((check, health)) = task.checks.get(index).zip(task.health.get_mut(index)) else {
            return;
        };
        health.is_under_way = false;
        let (was_alive, failure) = (health.alive, result.clone().err());
        let Some(must_end) = health.record(check, result, task.started_at, now) else {
            return;
        };
        let is_alive = health.alive;
        let task = task.clone();
        if failure.is_some() {
            let failed =
                json!({"appId": task.app, "taskId": task.instance_id(), "healthCheck": task.checks[index]});
            self.effects.publish("failed_health_check_event", failed);
        }
        if is_alive != was_alive {
            let changed = json!({
                "appId": task.app, "instanceId": task.instance_id(), "version": task.version, "alive": is_alive,
            });
            self.effects.publish("health_status_changed_event", changed);
        }
        if task.healthy() != was_healthy {
            let changed = json!({
                "instanceId": task.instance_id(), "runSpecId": task.app, "healthy": task.healthy(),
                "runSpecVersion": task.version,
            });
            self.effects.publish("instance_health_changed_event", changed);
        }
        if must_end && task.killed_at.is_none() {
            tracing::info!("killing the unhealthy task {id}");
            self.kill_task(id);
            let reason = failure.unwrap_or_default();
            let message = format!("Task was killed since health check failed. Reason: {reason}");
            self.record_failure(&task, "TASK_KILLED", &message);
            let killed = json!({
                "appId": task.app, "taskId": id, "instanceId": task.instance_id(), "version": task.version,
                "reason": reason, "host": task.host, "slaveId": task.slave,
            });
            self.effects.publish("unhealthy_instance_kill_event", killed);
        }
        self.touched.insert(task.app);
    }
}
