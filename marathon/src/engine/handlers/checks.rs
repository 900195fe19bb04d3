//! Which health checks and readiness checks are due, and what follows from their results.

use std::time::Duration;

use mesoscloud_marathon_api::definition::{CheckProtocol, HealthCheck, ReadinessCheck, Scheme};
use rand::RngExt as _;
use serde_json::json;

use crate::engine::effects::Key;
use crate::engine::scheduling::guarantees::Kills;
use crate::engine::scheduling::plan::is_outdated;
use crate::engine::state::State;
use crate::engine::tasks::health::{Consequence, Health, Verdict};
use crate::engine::tasks::kill::KillReason;
use crate::engine::tasks::probe::{Outcome, Probe, ProbeKind, Purpose};
use crate::engine::tasks::readiness::{self, LastResponse, ReadinessResult};
use crate::engine::tasks::task::Task;
use crate::mesos::Call;

impl State {
    /// Begins the checks that are due. Each needs a call of [`Self::record_probe`].
    pub fn due_probes(&mut self) -> Vec<Probe> {
        let mut due = self.due_readiness_probes();
        let (now, random, mut without_address) = (self.now, &mut self.random, Vec::new());
        for task in self.tasks.values_mut().filter(|task| !task.checks.is_empty()) {
            let Some(started) = task
                .started_at
                .filter(|_| task.is_running() && task.killed_at.is_none())
            else {
                continue;
            };
            task.prepare_health();
            for index in 0..task.checks.len() {
                let check = &task.checks[index];
                if check.is_made_by_marathon()
                    && task.health[index].begin_if_due(check, started, now, || random.random())
                {
                    match health_probe(task, check, index) {
                        Some(probe) => due.push(probe),
                        None => without_address.push((task.id.clone(), index)),
                    }
                }
            }
        }
        for (task, index) in without_address {
            let outcome = Outcome::Failed("the task has no address for this check".to_owned());
            self.record_health_probe(&task, index, outcome);
        }
        due
    }

    /// Every task is checked until it is ready, even outside a deployment. Otherwise it would count as useless in the next one.
    fn due_readiness_probes(&mut self) -> Vec<Probe> {
        let unready = self
            .tasks
            .values()
            .filter(|task| task.readiness.is_some() && task.is_running());
        let unready: Vec<_> = unready
            .map(|task| (task.id.clone(), self.definition_of(task).cloned()))
            .collect();
        let mut due = Vec::new();
        for (id, app) in unready {
            let Some(task) = self.tasks.get_mut(&id) else {
                continue;
            };
            let probe = app.as_ref().and_then(|app| {
                let check = app.readiness_checks.first()?;
                Some((
                    check,
                    readiness_probe(task, check, readiness::checked_port(app)?)?,
                ))
            });
            match (probe, &mut task.readiness) {
                (Some((check, probe)), Some(readiness)) => {
                    due.extend(readiness.begin_if_due(check, self.now).then_some(probe));
                }
                (None, Some(readiness)) if !readiness.has_result() => {
                    self.record_readiness(&id, Outcome::Inconclusive);
                }
                _ => {}
            }
        }
        due
    }

    /// Records what a probe has found.
    pub fn record_probe(&mut self, probe: &Probe, outcome: Outcome) {
        match probe.purpose {
            Purpose::Health(index) => self.record_health_probe(&probe.task, index, outcome),
            Purpose::Readiness => self.record_readiness(&probe.task, outcome),
        }
    }

    fn record_readiness(&mut self, id: &str, outcome: Outcome) {
        let app = self
            .tasks
            .get(id)
            .and_then(|task| self.definition_of(task))
            .cloned();
        let Some(task) = self.tasks.get_mut(id) else {
            return;
        };
        let check = app.as_ref().and_then(|app| app.readiness_checks.first());
        let response = match (outcome, check) {
            (Outcome::Response { status, .. }, Some(check))
                if check.http_status_codes_for_ready.contains(&status) =>
            {
                task.readiness = None;
                self.effects.changed.insert(Key::Tasks(task.app.clone()));
                self.touched.insert(task.app.clone());
                return;
            }
            (
                Outcome::Response {
                    status,
                    content_type,
                    body,
                },
                Some(check),
            ) if check.preserve_last_response => Some(LastResponse {
                status,
                content_type,
                body,
            }),
            _ => None,
        };
        if let Some(readiness) = &mut task.readiness {
            if !readiness.has_result() {
                self.touched.insert(task.app.clone());
            }
            readiness.finish(response);
        }
    }

    /// The results of the readiness checks for which a deployment of this app waits or has waited.
    pub fn readiness_results(&self, app: &str) -> Vec<ReadinessResult<'_>> {
        let is_deploying = self
            .deployments
            .of(app)
            .is_some_and(|it| it.open.contains_key(app));
        let app = self.apps.get(app).filter(|_| is_deploying);
        let Some((app, check)) = app.and_then(|app| Some((app, app.readiness_checks.first()?))) else {
            return Vec::new();
        };
        let tasks = self.tasks.of(&app.id).filter(|task| !is_outdated(app, task));
        tasks
            .filter_map(|task| ReadinessResult::new(check, &task.id, task.readiness.as_deref()))
            .collect()
    }

    fn record_health_probe(&mut self, id: &str, index: usize, outcome: Outcome) {
        let Some(task) = self.tasks.get_mut(id) else {
            return;
        };
        let Some((check, health)) = task.checks.get(index).zip(task.health.get_mut(index)) else {
            return;
        };
        health.finish();
        let failure = match outcome {
            Outcome::Inconclusive => return,
            Outcome::Response { status: ..200, .. } if check.ignore_http1xx == Some(true) => return,
            Outcome::Connected | Outcome::Response { status: 200..400, .. } => None,
            Outcome::Response { status, .. } => Some(describe_status(status)),
            Outcome::Failed(cause) => Some(cause),
        };
        // Without a master, it may be Marathon that is cut off. And the app's strategy decides about an unreachable task.
        let can_judge = self.registered_at.is_some() && task.is_running();
        if failure.is_none() || can_judge {
            self.record_health(id, index, failure.as_deref().map_or(Ok(()), Err));
        }
    }

    /// Records what a status says of a running task's health. One that the master only repeats is no new result.
    pub(in crate::engine) fn record_reported_health(
        &mut self,
        id: &str,
        result: Option<Result<(), &str>>,
        is_repeated: bool,
    ) {
        let Some(task) = self.tasks.get_mut(id) else {
            return;
        };
        task.prepare_health();
        let mut reported = Vec::new();
        for (index, (check, health)) in task.checks.iter().zip(&mut task.health).enumerate() {
            match result {
                _ if check.is_made_by_marathon() => health.confirm(self.now),
                None => health.note_no_result(),
                Some(Err(_)) if is_repeated && health.verdict() == Verdict::Failing => {}
                Some(result) => reported.push((index, result)),
            }
        }
        for (index, result) in reported {
            self.record_health(id, index, result);
        }
    }

    /// Records the result of one check, and kills the task after too many failures.
    fn record_health(&mut self, id: &str, index: usize, result: Result<(), &str>) {
        let Some(task) = self.tasks.get_mut(id) else {
            return;
        };
        let (was_healthy, before) = (task.healthy(), task.health[index].verdict());
        let consequence = task.health[index].record(&task.checks[index], result, task.started_at, self.now);
        let (verdict, effects) = (task.health[index].verdict(), &mut self.effects);
        if consequence != Consequence::None {
            let failed =
                json!({"appId": task.app, "taskId": task.instance_id(), "healthCheck": task.checks[index]});
            effects.publish("failed_health_check_event", failed);
        }
        if verdict != before {
            effects.changed.insert(Key::Tasks(task.app.clone()));
            self.touched.insert(task.app.clone());
        }
        let is_alive = verdict == Verdict::Alive;
        if is_alive != (before == Verdict::Alive) {
            let changed = json!({
                "appId": task.app, "instanceId": task.instance_id(), "version": task.version, "alive": is_alive,
            });
            effects.publish("health_status_changed_event", changed);
        }
        if verdict != Verdict::InGracePeriod
            && (task.healthy() != was_healthy || before == Verdict::InGracePeriod)
        {
            let changed = json!({
                "instanceId": task.instance_id(), "runSpecId": task.app, "healthy": task.healthy(),
                "runSpecVersion": task.version,
            });
            effects.publish("instance_health_changed_event", changed);
        }
        match (consequence, result) {
            (Consequence::Confirm, _) => effects.calls.push(Call::reconcile(vec![task.reference()])),
            _ if task.killed_at.is_some() => {}
            (Consequence::Kill, Err(reason)) => {
                let task = task.clone();
                self.kill_unhealthy(&task, index, reason);
            }
            (_, Ok(())) if task.healthy() == Some(true) => {
                let is_proof = self.kills.get_mut(&task.app).is_some_and(Kills::note_healthy);
                if is_proof {
                    let app = task.app.clone();
                    let checks = self.tasks.of_mut(&app).flat_map(|task| &mut task.health);
                    checks.for_each(Health::reconsider);
                    effects.changed.insert(Key::Tasks(app));
                }
            }
            _ => {}
        }
    }

    /// Kills an unhealthy task, unless too many of its app have been killed. Then the next failure of this check comes back here.
    fn kill_unhealthy(&mut self, task: &Task, check: usize, reason: &str) {
        let is_killed = self.kill(&[task.reference()], KillReason::Unhealthy, reason) > 0;
        let kills = self.kills.get(&task.app).zip(self.apps.get(&task.app));
        let awaits_proof = kills.is_some_and(|(kills, app)| kills.awaits_proof(app));
        if !is_killed {
            if let Some(task) = self.tasks.get_mut(&task.id) {
                task.health[check].set_urgent(!awaits_proof);
            }
            return;
        }
        if awaits_proof && !task.has_never_been_healthy() {
            tracing::warn!(
                "no task of {} passes its health checks; the tasks that used to pass them keep running until a new one does",
                task.app
            );
        }
        self.record_health_failure(task, reason);
        let killed = json!({
            "appId": task.app, "taskId": task.id, "instanceId": task.instance_id(), "version": task.version,
            "reason": reason, "host": task.host, "slaveId": task.slave,
        });
        self.effects.publish("unhealthy_instance_kill_event", killed);
        self.touched.insert(task.app.clone());
    }
}

fn describe_status(status: u16) -> String {
    match axum::http::StatusCode::from_u16(status) {
        Ok(status) => format!("HTTP status {status}"),
        Err(_) => format!("HTTP status {status}"),
    }
}

fn health_probe(task: &Task, check: &HealthCheck, index: usize) -> Option<Probe> {
    let (host, port) = match check.port {
        Some(port) => (task.own_host()?, port),
        None => task.address_of(check.port_index.unwrap_or(0))?,
    };
    let kind = match check.protocol {
        CheckProtocol::Tcp => ProbeKind::Tcp,
        protocol => ProbeKind::Http {
            is_tls: protocol == CheckProtocol::Https,
            path: check.path.clone().unwrap_or_default(),
            keeps_body: false,
        },
    };
    Some(Probe {
        task: task.id.clone(),
        purpose: Purpose::Health(index),
        host: host.to_owned(),
        port,
        kind,
        timeout: Duration::from_secs(check.timeout_seconds.max(1)),
    })
}

fn readiness_probe(task: &Task, check: &ReadinessCheck, port_index: usize) -> Option<Probe> {
    let (host, port) = task.address_of(port_index)?;
    Some(Probe {
        task: task.id.clone(),
        purpose: Purpose::Readiness,
        host: host.to_owned(),
        port,
        kind: ProbeKind::Http {
            is_tls: check.protocol == Scheme::Https,
            path: check.path.clone(),
            keeps_body: check.preserve_last_response,
        },
        timeout: Duration::from_secs(check.timeout_seconds.max(1)),
    })
}
