//! Reads apps from the cloud's Marathon, from another one, or from files.

mod environment;
mod file;
mod group;
mod header;
mod manifest;
mod text;

use std::env;

use anyhow::{Context as _, Error, Result, anyhow};
use clap::Args;
use mesoscloud_marathon_api::responses::envelopes::APPS;
use reqwest::redirect::Policy;
use reqwest::{Client, Url};
use serde_json::Value;

pub use self::environment::{Environment, only};
use self::file::Path;
pub use self::file::{files_below, list, list_others};
use self::group::complete;
use self::header::Header;
pub use self::manifest::Manifests;
use super::apps::{App, apps_of, pods_of, read};
use super::schema;
use crate::cluster::cloud::{Cloud, Selection, request_json, request_json_if_there};
use crate::cluster::proxy::is_this_machine;

/// Variable with the password for `--marathon`.
const PASSWORD_VARIABLE: &str = "MARATHON_PASSWORD";

/// Selects the source of the apps.
#[derive(Debug, Args)]
pub struct Source {
    /// Address of a Marathon other than the cloud's, such as http://USER@marathon.example:8080. The password is read from the variable
    /// MARATHON_PASSWORD, because all users of this machine can see the command line.
    #[arg(long, value_name = "URL")]
    marathon: Option<String>,
    /// Header for --marathon. Its value is read from a variable (Authorization=VARIABLE) or from a file (Authorization=@FILE), because all
    /// users of this machine can see the command line.
    #[arg(long = "header", value_name = "NAME=VARIABLE", requires = "marathon")]
    headers: Vec<Header>,
    /// File or directory with apps, lists of apps or groups, as JSON or YAML; - is standard input. `convert` also reads MarathonApps.
    #[arg(long, value_name = "PATH", conflicts_with = "marathon")]
    from: Option<Path>,
    /// Ids of the apps, such as /shop/web. Default: all apps.
    apps: Vec<String>,
}

impl Source {
    /// Whether the apps come from the cloud's own Marathon.
    pub fn is_cloud(&self) -> bool {
        self.marathon.is_none() && self.from.is_none()
    }

    /// Whether an app is selected.
    pub fn has(&self, app: &App) -> bool {
        self.apps.is_empty() || self.apps.iter().any(|id| app.has_id(id))
    }

    /// Whether all apps are selected.
    pub fn has_all(&self) -> bool {
        self.apps.is_empty()
    }

    /// A message for each selected id that none of these apps has.
    pub fn unknown<'a>(&self, apps: impl Iterator<Item = &'a App> + Clone) -> Vec<String> {
        let is_unknown = |id: &&String| !apps.clone().any(|app| app.has_id(id));
        let unknown = self.apps.iter().filter(is_unknown);
        let message = |id: &String| format!("there is no app /{}", id.trim_matches('/'));
        unknown.map(message).collect()
    }

    /// All apps and pods, also those that are not selected, because their names depend on each other.
    pub async fn apps(&self, selection: &Selection) -> Result<Vec<App>> {
        only(self.environments(selection, Manifests::Skip).await?)
    }

    /// The apps and pods of each environment. Only a folder can have several.
    pub async fn environments(
        &self,
        selection: &Selection,
        manifests: Manifests,
    ) -> Result<Vec<Environment>> {
        if let Some(path) = &self.from {
            return path.environments(manifests);
        }
        let mut apps = if let Some(marathon) = &self.marathon {
            self.apps_at(marathon).await?
        } else {
            let cloud = Cloud::find(&selection.client().await?, selection).await?;
            let mut apps = apps_of(&cloud).await?;
            let pods = pods_of(&cloud).await?.into_iter().map(|pod| pod.spec);
            apps.extend(pods.filter(Value::is_object).map(App::from));
            apps
        };
        for app in &mut apps {
            let read = schema::read(&mut app.shown);
            read.map_err(|error| anyhow!("{}: {error}", app.id()))?;
        }
        let environment = Environment {
            apps,
            ..Environment::default()
        };
        Ok(vec![environment])
    }

    /// The apps and pods of the Marathon at this address.
    async fn apps_at(&self, marathon: &str) -> Result<Vec<App>> {
        let scheme = if marathon.contains("://") { "" } else { "http://" };
        let url = format!("{scheme}{}{APPS}", marathon.trim_end_matches('/'));
        let mut url = Url::parse(&url).context("--marathon must be a URL")?;
        let is_without_password = !url.username().is_empty() && url.password().is_none();
        if let Some(password) = env::var(PASSWORD_VARIABLE).ok().filter(|_| is_without_password) {
            // In a URL, % begins an escape sequence.
            let _ = url.set_password(Some(&password.replace('%', "%25")));
        }
        let mut client = Client::builder();
        if url.host_str().is_some_and(is_this_machine) {
            client = client.no_proxy();
        }
        if !self.headers.is_empty() {
            // They must not be sent to any other server.
            client = client.redirect(Policy::none());
        }
        let headers = self.headers.iter().map(Header::read).collect::<Result<_>>()?;
        let client = client.default_headers(headers).build()?;
        let mut apps = read(request_json(client.get(url.clone())).await?, &[])?;
        url.set_path(&url.path().replace("/v2/apps", "/v2/groups"));
        url.set_query(None);
        // The server may have only a saved copy of the apps.
        if let Some(groups) = request_json_if_there(client.get(url)).await? {
            complete(&mut apps, groups).map_err(Error::msg)?;
        }
        Ok(apps)
    }
}
