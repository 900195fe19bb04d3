//! The apps of a Marathon, and their MarathonApps.

use anyhow::{Context as _, Result};
use kube::ResourceExt;
use kube::api::ListParams;
use mesoscloud_crds::MarathonApp;
use mesoscloud_marathon_api::id::is_app_id;
use mesoscloud_marathon_api::responses::app::AppState;
use mesoscloud_marathon_api::responses::envelopes::{APPS, PODS, Pod};
use mesoscloud_marathon_api::responses::serving::Verdict;
use reqwest::Method;
use serde::Deserialize as _;
use serde_json::{Map, Value};

use crate::cluster::cloud::{Cloud, request_json_if_there};

/// Checks the id of an app, which becomes part of a URL.
pub fn id(text: &str) -> Result<String, &'static str> {
    let id = text.trim_matches('/');
    if is_app_id(&format!("/{id}")) {
        return Ok(id.to_owned());
    }
    Err("an app id can only contain lowercase letters, digits, dashes and dots, such as /shop/web")
}

/// An app of a Marathon.
#[derive(Clone, Debug, PartialEq)]
pub struct App {
    /// The app as Marathon's API returns it, which is always an object.
    pub shown: Value,
    /// Its MarathonApp, if it has one.
    pub declared: Option<MarathonApp>,
}

/// An app without a MarathonApp.
impl From<Value> for App {
    fn from(shown: Value) -> Self {
        let declared = None;
        Self { shown, declared }
    }
}

impl App {
    /// Its id, such as `/shop/web`.
    pub fn id(&self) -> &str {
        self.shown["id"].as_str().unwrap_or_default()
    }

    /// Whether this is its id, with or without the first slash.
    pub fn has_id(&self, id: &str) -> bool {
        id.trim_matches('/') == self.id().trim_matches('/')
    }

    fn state(&self) -> Result<AppState> {
        let state = AppState::deserialize(&self.shown);
        state.with_context(|| format!("Marathon's response about {} cannot be read", self.id()))
    }

    /// How many instances serve, and how many should.
    pub fn counts(&self) -> Result<(i64, i64)> {
        let app = self.state()?;
        Ok((app.serving().into(), app.instances.into()))
    }

    /// The first port of each task that serves, as `host:port`.
    pub fn addresses(&self) -> Result<Vec<String>> {
        let app = self.state()?;
        // A command has no memory, but a healthy task from before the present deployment has been serving.
        Ok(
            app.addresses(|task| {
                task.version < app.version && app.verdict(task) == Verdict::ReadinessUnknown
            }),
        )
    }
}

/// The names of all MarathonApps in the namespace of a cloud.
pub async fn taken_names(cloud: &Cloud) -> Result<Vec<String>> {
    let declared = declared_beside(cloud).await?;
    Ok(declared.iter().map(ResourceExt::name_any).collect())
}

/// The MarathonApps in the namespace of a cloud.
async fn declared_beside(cloud: &Cloud) -> Result<Vec<MarathonApp>> {
    let declared = cloud.api::<MarathonApp>();
    Ok(declared.list(&ListParams::default()).await?.items)
}

/// The apps of a cloud, in the order of their ids.
pub async fn apps_of(cloud: &Cloud) -> Result<Vec<App>> {
    let mut declared = declared_beside(cloud).await?;
    declared.retain(|app| app.spec.cloud_ref.name == cloud.object.name_any());
    // If two MarathonApps have the same app, the older one owns it.
    declared.sort_by_key(ResourceExt::creation_timestamp);
    read(cloud.request_marathon(Method::GET, APPS).await?, &declared)
}

/// Reads the answer of Marathon's API, and finds the MarathonApp of each app.
pub fn read(mut shown: Value, declared: &[MarathonApp]) -> Result<Vec<App>> {
    let apps = serde_json::from_value(shown.get_mut("apps").map(Value::take).unwrap_or_default());
    let apps: Vec<Map<String, Value>> =
        apps.context("the server is not a Marathon: its response has no apps")?;
    let with_marathon_app = |shown| {
        let mut app = App::from(Value::Object(shown));
        let is_its_own = |declared: &&MarathonApp| {
            let id = declared.spec.app.get("id").and_then(Value::as_str);
            id.is_some_and(|id| app.has_id(id))
        };
        app.declared = declared.iter().find(is_its_own).cloned();
        app
    };
    let mut apps: Vec<_> = apps.into_iter().map(with_marathon_app).collect();
    // Marathon returns them in any order, but the output, including the generated names, has to be the same each time.
    apps.sort_by(|a, b| a.id().cmp(b.id()));
    Ok(apps)
}

/// The pods of a cloud.
pub async fn pods_of(cloud: &Cloud) -> Result<Vec<Pod>> {
    let (_forward, request) = cloud.marathon(Method::GET, PODS)?;
    let pods = request_json_if_there(request).await?.map(Vec::deserialize);
    Ok(pods.transpose()?.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use mesoscloud_support::serving::histories;

    use super::*;

    #[test]
    fn the_command_line_agrees_on_which_tasks_serve() {
        for history in histories().filter(|history| !history.needs_memory) {
            let app = App::from(history.responses[1].clone());
            assert_eq!(app.addresses().unwrap(), history.serving, "{history:?}");
        }
    }
}
