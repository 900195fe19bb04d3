//! What apps wait for besides offers: their roles, their secrets, their volumes and their unreachable tasks.

use std::collections::BTreeSet;
use std::time::Duration;

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::definition::Absence;

use crate::engine::scheduling::secrets::{self, Secrets, TaskSecrets};
use crate::engine::state::State;
use crate::engine::tasks::reservation::{Reservation, Stage};
use crate::engine::tasks::task::Task;

impl State {
    /// The apps with secrets that wait for tasks, or are about to.
    fn apps_with_secrets(&self) -> impl Iterator<Item = &App> {
        let deploying = self.deployments.iter().flat_map(|it| it.open.keys());
        let apps = self
            .short
            .keys()
            .chain(deploying)
            .filter_map(|id| self.present(id));
        apps.map(|app| &**app).filter(|app| !app.secrets.is_empty())
    }

    /// The sources of the secrets that are needed now.
    pub fn wanted_secrets(&self) -> BTreeSet<String> {
        let sources: BTreeSet<&str> = self.apps_with_secrets().flat_map(secrets::sources).collect();
        sources.into_iter().map(str::to_owned).collect()
    }

    /// Replaces all that is known of secrets, so that no value is kept for longer than it is needed.
    pub fn provide_secrets(&mut self, secrets: Secrets) {
        if self.secrets == secrets {
            return;
        }
        self.secrets = secrets;
        let apps: Vec<String> = self.apps_with_secrets().map(|app| app.id.clone()).collect();
        self.touched.extend(apps.iter().cloned());
        self.wants_offers.extend(apps);
    }

    /// The secrets of an app's next task, or why it cannot be launched.
    pub(super) fn secrets_of<'a>(&'a self, app: &'a App) -> Result<TaskSecrets<'a>, String> {
        if self.rules.withholds_pull_configs && app.pull_secret().is_some() {
            let reason = "the Mesos master would publish the secret of pullConfig: use a container of type DOCKER, or start Marathon with \
                MARATHON_WITHHOLD_PULL_CONFIGS=false if the agents have an image provider";
            return Err(reason.to_owned());
        }
        self.secrets.of(app)
    }

    /// Why no offer is of any use to an app.
    pub(in crate::engine) fn obstacle(&self, app: &App) -> Option<String> {
        let refusal = self.refused_roles.get(&app.role);
        let refusal = refusal.map(|error| format!("the Mesos master rejects the role {}: {error}", app.role));
        let is_untried = !self.has_role(&app.role);
        refusal
            .or_else(|| {
                is_untried.then(|| format!("the Mesos master has not accepted the role {} yet", app.role))
            })
            .or_else(|| self.secrets_of(app).err())
    }

    /// The unreachable tasks of an app that have not been replaced.
    fn awaited_tasks(&self, app: &str) -> impl Iterator<Item = &Task> {
        let tasks = self.tasks.of(app);
        tasks.filter(|task| task.unreachable_since.is_some() && !task.is_inactive && task.killed_at.is_none())
    }

    /// How many tasks an app lacks: those that are to be launched, and the unreachable ones that it waits for.
    pub fn missing_tasks(&self, app: &str) -> usize {
        let (to_launch, awaited) = (self.tasks_to_launch(app), self.awaited_tasks(app).count());
        let Some(app) = self.apps.get(app).filter(|_| awaited > 0) else {
            return to_launch;
        };
        let reachable = self
            .tasks
            .of(&app.id)
            .filter(|task| task.unreachable_since.is_none())
            .count();
        let lacking = usize::try_from(app.instances)
            .unwrap_or(0)
            .saturating_sub(reachable);
        to_launch.max(lacking.min(to_launch + awaited))
    }

    fn waiting_for_task(app: &App, task: &Task) -> String {
        let remedy = if app.is_resident() {
            "it has the task's volumes; if they are lost, wipe that task"
        } else if app.unreachable_strategy.decide(Duration::MAX) == Absence::Awaited {
            "the app's unreachableStrategy is disabled; to replace the task, kill it"
        } else {
            "the task is replaced after the app's unreachableStrategy.inactiveAfterSeconds"
        };
        format!(
            "the agent {} of the task {} is unreachable, and {remedy}",
            task.host, task.id
        )
    }

    fn waiting_for_volumes(&self, reservation: &Reservation) -> String {
        let Reservation { task, host, key, .. } = reservation;
        if reservation.is_in_maintenance && !self.is_absent(reservation) {
            return format!("the volumes of the task {task} are on {host}, which is in maintenance");
        }
        let reason = if self.is_absent(reservation) {
            format!(
                "the agent {host} does not have the volumes of the task {task}; to go on without them, wipe that task"
            )
        } else {
            format!(
                "the volumes of the task {task} are on {host}, which has not offered them yet; wipe that task only if they are lost for good"
            )
        };
        match self.adopted_spare(&key.app) {
            Some(spare) => format!(
                "{reason}, and the app can use those that were found on {}",
                spare.host
            ),
            None => reason,
        }
    }

    /// Why an app waits, if the offers that it has declined do not tell.
    pub fn waiting_reason(&self, id: &str) -> Option<String> {
        // During a launch delay, no offer is asked for.
        let is_due = !self.backoff.delays(id, self.now);
        let mut stopped = self.stopped_instances(id).filter(|it| is_due && it.is_active());
        let for_volumes = || stopped.next().map(|it| self.waiting_for_volumes(it));
        let for_reservation = || {
            let mut overdue = self
                .reservations
                .of(id)
                .filter(|it| matches!(it.stage, Stage::Overdue(_)) && !it.is_adopted);
            overdue.next().map(|it| {
                format!(
                    "Mesos has not made a reservation on {} in time; its ACLs must allow reserve_resources and create_volumes for the \
                     role {}",
                    it.host, it.role
                )
            })
        };
        let app = self.present(id)?;
        let for_unknown_task = || {
            let reason = "a task of this app that Marathon has no record of is stopping, and may have the app's volumes";
            self.awaits_unknown_volumes(app).then(|| reason.to_owned())
        };
        let for_unreachable_task = || {
            let task = self
                .awaited_tasks(id)
                .next()
                .filter(|_| self.missing_tasks(id) > self.tasks_to_launch(id));
            task.map(|task| Self::waiting_for_task(app, task))
        };
        self.obstacle(app)
            .or_else(for_unknown_task)
            .or_else(for_volumes)
            .or_else(for_reservation)
            .or_else(for_unreachable_task)
    }
}
