//! Converts Marathon's apps and pods to Deployments, Services and other objects of Kubernetes.

mod constraints;
mod container;
mod credentials;
mod fields;
mod folder;
mod ingress;
mod objects;
mod pod;
mod pod_fields;
mod ports;
mod probes;
mod remarks;
mod services;
mod strategy;
mod syntax;
mod volumes;
mod workload;

use std::path::PathBuf;

use anyhow::{Error, Result, anyhow, bail};
use clap::Args;
use mesoscloud_crds::spec::Implementation;
use mesoscloud_marathon_api::app::App as Model;
use mesoscloud_marathon_api::definition::EnvValue;
use serde_json::json;

use self::folder::{Folder, Output, TITLE};
use self::objects::{Converted, convert};
use self::services::Services;
use self::workload::Workload;
use crate::cluster::cloud::Selection;
use crate::marathon::apps::App;
use crate::marathon::definition::{definition, without_defaults};
use crate::marathon::names::Names;
use crate::marathon::schema::is_pod;
use crate::marathon::secrets::{Secrets, secret_name};
use crate::marathon::source::{Manifests, Source, only};
use crate::output::yaml::{comment, document};

/// Options of `convert`.
#[derive(Debug, Args)]
pub struct Convert {
    #[command(flatten)]
    source: Source,
    #[command(flatten)]
    secrets: Secrets,
    /// Writes a file for each app to this directory, instead of standard output. Environments with their own versions of the same apps,
    /// such as production and staging, each get a subdirectory. With this option, --secrets names a directory with the same layout.
    #[arg(long, value_name = "DIRECTORY")]
    to: Option<PathBuf>,
}

impl Convert {
    /// Prints a Deployment for each app, and the objects that belong to it, or writes them to files. Fails in the end if one of the apps
    /// cannot run on Kubernetes, or does not exist.
    pub async fn run(&self, selection: &Selection) -> Result<()> {
        let mut obstacles = Vec::new();
        if let Some(folder) = &self.to {
            let environments = self.source.environments(selection, Manifests::Read).await?;
            let mut folder = Folder::new(folder, &self.secrets);
            let message = |error: Error| format!("{error:#}");
            let mut has_secrets = false;
            for environment in &environments {
                for output in self.convert(&environment.apps, &mut obstacles) {
                    has_secrets |= !output.secrets.is_empty();
                    let written = folder.write(&environment.folder, &output);
                    obstacles.extend(written.err().map(message));
                }
            }
            self.secrets.explain(has_secrets);
            if self.source.has_all() {
                obstacles.extend(folder.list_old_files().err().map(message));
            }
            obstacles.extend(
                self.source
                    .unknown(environments.iter().flat_map(|environment| &environment.apps)),
            );
        } else {
            let apps = only(self.source.environments(selection, Manifests::Read).await?);
            let apps = apps.map_err(|error| anyhow!("{error}, or convert them all with --to DIRECTORY"))?;
            let outputs = self.convert(&apps, &mut obstacles);
            let secrets: Vec<_> = outputs
                .iter()
                .flat_map(|output| &output.secrets)
                .cloned()
                .collect();
            self.secrets.write(&secrets)?;
            print!(
                "{}",
                outputs.into_iter().map(|output| output.yaml).collect::<String>()
            );
            obstacles.extend(self.source.unknown(apps.iter()));
        }
        if !obstacles.is_empty() {
            bail!("{}", obstacles.join("\n"));
        }
        Ok(())
    }

    /// Converts the selected ones of these apps, which are all of an environment.
    fn convert(&self, apps: &[App], obstacles: &mut Vec<String>) -> Vec<Output> {
        let mut names = Names::new(apps, []);
        let workloads = apps.iter().map(|app| (app, names.of_service(app), read(app)));
        let workloads: Vec<_> = workloads.collect();
        let mut services = Services::default();
        for (app, name, workload) in &workloads {
            if let Ok(workload) = workload {
                services.add(
                    workload,
                    name,
                    self.source.has(app) && convert(workload, name).is_ok(),
                );
            }
        }
        let mut outputs = Vec::new();
        for (app, name, workload) in workloads.into_iter().filter(|(app, ..)| self.source.has(app)) {
            match workload.and_then(|workload| self.output(app, name, workload, &services)) {
                Ok(output) => outputs.push(output),
                Err(obstacle) => obstacles.push(format!(
                    "{} cannot run on Kubernetes as it is: {obstacle}",
                    app.id()
                )),
            }
        }
        outputs
    }

    /// The objects of one app with their comments, or why there are none.
    fn output(
        &self,
        app: &App,
        name: String,
        mut workload: Workload,
        services: &Services,
    ) -> Result<Output, String> {
        let (mut secrets, mut remarks) = (Vec::new(), Vec::new());
        let is_single = workload.containers.len() == 1;
        for container in &mut workload.containers {
            remarks.extend(on_shared_variables(app, &container.app, services));
            remarks.extend(services.replace_addresses(&mut container.app));
            let declared = app.declared.as_ref().map(|declared| &declared.spec.config_from);
            container.config_from = declared.cloned().unwrap_or_default();
            let owner = if is_single {
                name.clone()
            } else {
                format!("{name}-{}", container.name)
            };
            let variables = container.app.env.iter().filter_map(|(name, value)| match value {
                EnvValue::Text(text) => Some((name, text.as_str())),
                EnvValue::Secret { .. } => None,
            });
            if let Some(secret) = self
                .secrets
                .collect(variables, &secret_name(&owner, &container.config_from))
            {
                container
                    .app
                    .env
                    .retain(|name, _| !secret.entries.contains_key(name));
                container.config_from.push(secret.source());
                secrets.push(secret.to_json());
            }
        }
        let Converted {
            objects,
            remarks: others,
        } = convert(&workload, &name)?;
        let remarks = remarks
            .iter()
            .chain(&others)
            .map(|remark| comment(&format!("- {remark}")));
        let yaml = [comment(&format!("{TITLE}{}", app.id()))].into_iter();
        let yaml = yaml.chain(remarks).chain(objects.iter().map(document)).collect();
        Ok(Output { name, yaml, secrets })
    }
}

fn read(app: &App) -> Result<Workload, String> {
    // The original's defaults include those of our Marathon.
    let definition = without_defaults(&definition(app), &Implementation::Mesosphere);
    if is_pod(&definition) {
        return pod::read(definition).map_err(|error| error.to_string());
    }
    let mut workload = Workload::from_app(definition).map_err(|error| error.to_string())?;
    if let Some(declared) = &app.declared {
        workload.keep_service_of(declared);
    }
    Ok(workload)
}

/// Remarks on addresses of the old cluster in variables that come from Secrets and ConfigMaps, where they stay as they are. `own` has the
/// app's other variables.
fn on_shared_variables(app: &App, own: &Model, services: &Services) -> Vec<String> {
    let mut shared = Model::read_unchecked(&json!({"env": app.shown["env"]})).unwrap_or_default();
    shared.env.retain(|name, _| !own.env.contains_key(name));
    let remarks = services.replace_addresses(&mut shared).into_iter();
    remarks
        .map(|remark| format!("{remark}; the value comes from a Secret or ConfigMap: change it there"))
        .collect()
}

#[cfg(test)]
mod tests;
