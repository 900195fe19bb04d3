//! What apps need besides offers: their roles and their secrets.

use std::collections::BTreeSet;

use mesoscloud_marathon_api::app::App;

use crate::engine::scheduling::secrets::{self, Secrets, TaskSecrets};
use crate::engine::state::State;
use crate::engine::tasks::reservation::Stage;

impl State {
    /// The roles for which the framework needs offers, the default first.
    pub fn roles(&self) -> Vec<String> {
        let apps = self
            .apps
            .keys()
            .filter_map(|id| self.present(id))
            .chain(self.apps.values());
        let of_apps = apps.filter(|app| app.instances > 0).map(|app| &app.role);
        let mut others: BTreeSet<&String> = of_apps.collect();
        others.extend(self.reservations.values().map(|it| &it.role));
        let default = &self.policy().default_role;
        others.remove(default);
        [default].into_iter().chain(others).cloned().collect()
    }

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
        refusal.or_else(|| self.secrets_of(app).err())
    }

    /// Why an app waits, if the offers that it has declined do not tell.
    pub fn waiting_reason(&self, id: &str) -> Option<String> {
        let mut stopped = self.stopped_instances(id).filter(|it| it.is_active());
        let for_volumes = || {
            stopped.next().map(|it| {
                format!(
                    "the volumes of the task {} are on {}, which has not offered them; if they are lost, wipe that task",
                    it.task, it.host
                )
            })
        };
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
        self.obstacle(app)
            .or_else(for_unknown_task)
            .or_else(for_volumes)
            .or_else(for_reservation)
    }
}
