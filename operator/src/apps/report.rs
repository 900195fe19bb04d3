//! Writes the status of MarathonApps, and events about its changes.

use std::sync::Arc;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;
use kube::api::{Patch, PatchParams};
use kube::{Api, Client, Resource as _, ResourceExt as _};
use mesoscloud_crds::MarathonApp;
use serde_json::json;

use super::plan::Outcome;
use super::record::FIELD_MANAGER;
use super::running::RunningApp;
use super::status::{is_as_declared, status, status_event};
use crate::runtime::events::Publisher;
use crate::runtime::written::Written;

pub struct Reporter {
    pub client: Client,
    pub events: Publisher,
}

impl Reporter {
    /// Writes the status of an app if it has changed. `running` is the app in Marathon, if that is known.
    pub async fn report(
        &self,
        app: &MarathonApp,
        outcome: Outcome,
        running: Option<&RunningApp>,
    ) -> kube::Result<()> {
        let status = status(app, outcome, running, &Time(Timestamp::now()));
        if app.status.as_ref() == Some(&status) {
            return Ok(());
        }
        // The answer has the whole app, however large it is.
        let apps = Api::<Written<MarathonApp, 0>>::namespaced(
            self.client.clone(),
            &app.namespace().unwrap_or_default(),
        );
        let status_patch = json!({
            "apiVersion": MarathonApp::api_version(&()), "kind": MarathonApp::kind(&()), "status": status,
        });
        let params = PatchParams::apply(FIELD_MANAGER).force();
        let (name, patch) = (app.name_any(), Patch::Apply(&status_patch));
        match apps.patch_status(&name, &params, &patch).await {
            // The MarathonApp was deleted meanwhile.
            Err(kube::Error::Api(status)) if status.code == 404 => return Ok(()),
            Err(error) => {
                self.events.explain_refused_status(app, &error).await;
                return Err(error);
            }
            Ok(_) => {}
        }
        if let Some((reason, warns, note)) = status_event(app.status.as_ref(), &status) {
            self.events.publish(app, &reason, warns, note).await;
        }
        Ok(())
    }

    /// Reports the same of several apps. A failure with one does not affect the others.
    pub async fn report_all(&self, apps: &[Arc<MarathonApp>], outcome: Outcome) -> kube::Result<()> {
        let mut result = Ok(());
        for app in apps {
            result = result.and(self.report(app, outcome.clone(), None).await);
        }
        result
    }

    /// Reports what all apps wait for that are not applied yet. The others keep running, and their status is not changed.
    pub async fn report_waiting(
        &self,
        apps: &[Arc<MarathonApp>],
        reason: &'static str,
        message: &impl ToString,
    ) -> kube::Result<()> {
        let waiting = apps.iter().filter(|app| !is_as_declared(app));
        let waiting: Vec<_> = waiting.cloned().collect();
        self.report_all(&waiting, Outcome::Waiting(reason, message.to_string()))
            .await
    }
}
