//! Writes the status of MarathonApps, and events about its changes.

use std::sync::Arc;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;
use kube::api::{Patch, PatchParams};
use kube::{Api, Client, Resource as _, ResourceExt as _};
use mesoscloud_common::app::compatibility::Incompatibility;
use mesoscloud_crds::MarathonApp;
use serde_json::{Value, json};

use super::plan::changes::Outcome;
use super::record::FIELD_MANAGER;
use super::running::RunningApp;
use super::status::{ADDRESS_READY, Address, status, status_event, without_address};
use crate::runtime::events::Publisher;
use crate::runtime::written::Written;
use crate::status::conditions::stamp;

/// Field manager of the part of a status that describes the address.
const ADDRESS_MANAGER: &str = "mesoscloud-operator/addresses";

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
        obstacle: Option<Incompatibility>,
    ) -> kube::Result<()> {
        let status = status(app, outcome, running, obstacle, &Time(Timestamp::now()));
        if without_address(app) == status {
            return Ok(());
        }
        if !self.write(app, FIELD_MANAGER, json!(status)).await? {
            return Ok(());
        }
        if let Some((reason, warns, note)) = status_event(app.status.as_ref(), &status) {
            self.events.publish(app, &reason, warns, note).await;
        }
        Ok(())
    }

    /// Writes the address of an app and its condition, or removes them, if they have changed.
    pub async fn report_address(&self, app: &MarathonApp, address: Option<&Address>) -> kube::Result<()> {
        let mut before = app.status.clone().unwrap_or_default();
        before
            .conditions
            .retain(|condition| condition.type_ == ADDRESS_READY);
        let drafts = Vec::from_iter(address.map(|address| address.condition.clone()));
        let conditions = stamp(
            drafts,
            &before.conditions,
            app.metadata.generation,
            &Time(Timestamp::now()),
        );
        let address = address.and_then(|address| address.address.clone());
        if (&conditions, &address) == (&before.conditions, &before.address) {
            return Ok(());
        }
        let mut status = json!({"conditions": conditions});
        if let Some(address) = address {
            status["address"] = json!(address);
        }
        self.write(app, ADDRESS_MANAGER, status).await.map(drop)
    }

    /// Applies this manager's part of a status. Returns whether the MarathonApp still exists.
    async fn write(&self, app: &MarathonApp, manager: &str, status: Value) -> kube::Result<bool> {
        // The answer has the whole app, however large it is.
        let apps = Api::<Written<MarathonApp, 0>>::namespaced(
            self.client.clone(),
            &app.namespace().unwrap_or_default(),
        );
        let status_patch = json!({
            "apiVersion": MarathonApp::api_version(&()), "kind": MarathonApp::kind(&()), "status": status,
        });
        let params = PatchParams::apply(manager).force();
        let (name, patch) = (app.name_any(), Patch::Apply(&status_patch));
        match apps.patch_status(&name, &params, &patch).await {
            // The MarathonApp was deleted meanwhile.
            Err(kube::Error::Api(status)) if status.code == 404 => Ok(false),
            Err(error) => {
                self.events.explain_refused_status(app, &error).await;
                Err(error)
            }
            Ok(_) => Ok(true),
        }
    }

    /// Reports the same of several apps. A failure with one does not affect the others.
    pub async fn report_all(&self, apps: &[Arc<MarathonApp>], outcome: Outcome) -> kube::Result<()> {
        let mut result = Ok(());
        for app in apps {
            result = result.and(self.report(app, outcome.clone(), None, None).await);
        }
        result
    }

    /// Reports what these apps wait for.
    pub async fn report_waiting(
        &self,
        apps: &[Arc<MarathonApp>],
        reason: &'static str,
        message: &impl ToString,
    ) -> kube::Result<()> {
        self.report_all(apps, Outcome::Waiting(reason, message.to_string()))
            .await
    }
}
