//! Exports the apps of a Marathon as MarathonApps.

mod downgrade;
mod manifest;
mod supported;
mod target;

use anyhow::{Context as _, Result, ensure};
use clap::Args;
use kube::ResourceExt as _;
use serde_json::Value;

use self::manifest::{access, manifest};
use self::target::Target;
use crate::cluster::cloud::{Cloud, Selection};
use crate::marathon::apps::{App, apps_of, pods_of, taken_names};
use crate::marathon::names::Names;
use crate::marathon::schema::is_pod;
use crate::marathon::secrets::{Secret, Secrets, secret_name, warning};
use crate::marathon::source::{Source, list_others};
use crate::output::json::{fields, is_empty, remove_null};
use crate::output::text::escaped;
use crate::output::yaml::{comment, document};

/// Most Secrets that the apps of a cloud may use. Beyond that, variables stay in the apps, with a warning.
const MAX_SECRETS: usize = 300;

/// Options of `export`.
#[derive(Debug, Args)]
pub struct Export {
    #[command(flatten)]
    source: Source,
    #[command(flatten)]
    secrets: Secrets,
    /// The Marathon that will run the apps, as in spec.marathon.implementation. Default: the cloud's implementation, or Mesosphere if the
    /// cluster is unreachable or does not have the cloud.
    #[arg(long, ignore_case = true, value_name = "NAME")]
    implementation: Option<Target>,
}

impl Export {
    /// Prints the Secrets and then the MarathonApps, as YAML documents; nothing, if one of the named apps does not exist.
    pub async fn run(&self, selection: &Selection) -> Result<()> {
        if self.source.is_cloud() {
            let cloud = Cloud::find(&selection.client().await?, selection).await?;
            let (apps, taken) = (apps_of(&cloud).await?, taken_names(&cloud).await?);
            let advice = "a MarathonApp cannot describe a pod, so save what Marathon shows at /v2/pods";
            let pods = pods_of(&cloud).await?;
            self.list_pods(pods.iter().map(|pod| pod.id.as_str()), advice);
            let target = self.implementation.unwrap_or_else(|| Target::of(&cloud.object));
            return self.print(&apps, taken, &cloud.object.name_any(), target);
        }
        let cloud = selection.cloud.as_ref();
        let cloud = cloud.context("use --cloud to name the cloud that will run the apps")?;
        let all = self.source.apps(selection).await?;
        let target = match self.implementation {
            Some(target) => target,
            None => Target::find(selection).await,
        };
        let (pods, apps): (Vec<_>, Vec<_>) = all.into_iter().partition(|app| is_pod(&app.shown));
        let advice = format!(
            "{target} does not support pods: write an app for each of its containers, or use kubectl mesos convert"
        );
        self.list_pods(pods.iter().map(App::id), &advice);
        self.print(&apps, Vec::new(), cloud, target)
    }

    fn print(&self, apps: &[App], taken: Vec<String>, cloud: &str, target: Target) -> Result<()> {
        let unknown = self.source.unknown(apps.iter());
        ensure!(unknown.is_empty(), "{}", unknown.join("\n"));
        let mut names = Names::new(apps, taken);
        let (mut printed, mut secrets, mut has_comments) = (String::new(), Vec::new(), false);
        for app in apps {
            let name = names.of(app);
            if !self.source.has(app) {
                continue;
            }
            // The cloud's own Marathon accepts its own format.
            let (mut definition, comments) = if self.source.is_cloud() && self.implementation.is_none() {
                (target.shorten(app), Vec::new())
            } else {
                target.translate(app)
            };
            let has_room = secrets.len() < MAX_SECRETS;
            let secret = has_room
                .then(|| self.take_secret(app, &name, &mut definition))
                .flatten();
            remove_empty(&mut definition);
            if let Some(warning) = warning(&definition) {
                eprintln!("{}", escaped(&format!("{}: {warning}", app.id())));
            }
            has_comments |= !comments.is_empty();
            for text in comments {
                printed += &comment(&format!("{}: {text}", app.id()));
            }
            printed += &document(&manifest(app, definition, secret.as_ref(), &name, cloud));
            secrets.extend(secret);
        }
        let objects = secrets
            .iter()
            .map(Secret::to_json)
            .chain(secrets.iter().flat_map(access));
        self.secrets.write(&objects.collect::<Vec<_>>())?;
        print!("{printed}");
        if has_comments {
            eprintln!(
                "{target} does not support everything that these apps use: see the comments in the output"
            );
        }
        Ok(())
    }

    /// Moves the variables that look like passwords from the definition of an app into a Secret.
    fn take_secret(&self, app: &App, name: &str, definition: &mut Value) -> Option<Secret> {
        let sources = app.declared.as_ref().map(|declared| &declared.spec.config_from);
        let name = secret_name(name, sources.map_or(&[], Vec::as_slice));
        let variables = fields(&definition["env"]).filter_map(|(name, value)| Some((name, value.as_str()?)));
        let secret = self.secrets.collect(variables, &name)?;
        let variables = definition["env"].as_object_mut()?;
        variables.retain(|name, _| !secret.entries.contains_key(name));
        Some(secret)
    }

    /// Lists the pods on standard error, which are left out. Users who name certain apps know that there are others.
    fn list_pods<'a>(&self, ids: impl Iterator<Item = &'a str>, advice: &str) {
        if self.source.has_all() {
            let pods: Vec<_> = ids.map(|id| format!("{id} is a pod: {advice}")).collect();
            list_others(&pods);
        }
    }
}

/// Removes empty fields, except the lists of ports: an empty list means no ports, a missing one means a default port.
fn remove_empty(app: &mut Value) {
    remove_null(app);
    if let Value::Object(fields) = app {
        fields.retain(|field, value| field == "ports" || field == "portDefinitions" || !is_empty(value));
    }
}
