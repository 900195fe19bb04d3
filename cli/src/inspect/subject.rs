//! The cloud that a cluster is checked for: one in a file, one that exists, or one with the spec's defaults.

use std::path::Path;

use anyhow::{Context as _, Result, bail, ensure};
use k8s_openapi::api::core::v1::{Namespace, Pod};
use kube::api::ListParams;
use kube::{Api, Client, Error, ResourceExt};
use mesoscloud_common::cloud::names::{INSTANCE_LABEL, MANAGED_BY_LABEL, MANAGER};
use mesoscloud_common::yaml::documents;
use mesoscloud_crds::spec::MesosCloudSpec;
use mesoscloud_crds::{MesosCloud, definition};
use serde_json::Value;
use tokio::time::timeout;

use super::answer::{Answer, TIMEOUT, answer};
use crate::cluster::cloud::{Cloud, Selection};
use crate::output::json::{fields, items};

/// A cloud, which need not exist.
pub struct Subject {
    /// What it is called in a sentence.
    pub name: String,
    /// Its namespace.
    pub namespace: String,
    /// Its spec.
    pub spec: MesosCloudSpec,
    /// The Namespace that its file creates or changes.
    pub declared: Option<Namespace>,
    /// The cloud as the cluster has it.
    pub live: Answer<Option<MesosCloud>>,
}

impl Subject {
    /// The cloud in a file. If there are several, the selection names one.
    pub async fn in_file(file: &Path, client: &Client, selection: &Selection) -> Result<Self> {
        let name = file.display();
        let text = std::fs::read_to_string(file).with_context(|| format!("{name} cannot be read"))?;
        let (cloud, namespaces) =
            read(&text, selection.cloud.as_deref()).with_context(|| name.to_string())?;
        let namespace = cloud.namespace();
        let namespace = namespace.unwrap_or_else(|| client.default_namespace().to_owned());
        if let Some(chosen) = &selection.namespace {
            ensure!(
                *chosen == namespace,
                "the cloud in {name} is in namespace {namespace}: leave out --namespace"
            );
        }
        let clouds = Api::<MesosCloud>::namespaced(client.clone(), &namespace);
        Ok(Self {
            name: format!("MesosCloud {}", cloud.name_any()),
            live: answer(clouds.get_opt(&cloud.name_any())).await,
            declared: namespaces
                .into_iter()
                .find(|declared| declared.name_any() == namespace),
            namespace,
            spec: cloud.spec,
        })
    }

    /// The selected cloud, if there is one.
    pub async fn in_cluster(client: &Client, selection: &Selection) -> Result<Self> {
        let mut namespace = client.default_namespace().to_owned();
        let mut live = selected(client, selection).await?;
        // Then it means the namespace that `create` does.
        if matches!(live, Ok(None)) && selection.namespace_of_new_cloud(client) != namespace {
            selection
                .namespace_of_new_cloud(client)
                .clone_into(&mut namespace);
            let selection = Selection {
                namespace: Some(namespace.clone()),
                ..selection.clone()
            };
            live = selected(&selection.client().await?, &selection).await?;
        }
        let (name, spec) = match &live {
            Ok(Some(cloud)) => (format!("MesosCloud {}", cloud.name_any()), cloud.spec.clone()),
            _ => (
                "a cloud with the default settings".to_owned(),
                MesosCloudSpec::default(),
            ),
        };
        Ok(Self {
            name,
            spec,
            declared: None,
            namespace,
            live,
        })
    }

    /// Whether a pod belongs to this cloud, so that the cloud already has the room that it takes.
    pub fn has_pod(&self, pod: &Pod) -> bool {
        let Ok(Some(cloud)) = &self.live else {
            return false;
        };
        let has_label = |name: &str, value: &str| pod.labels().get(name).is_some_and(|found| found == value);
        pod.metadata.namespace == cloud.metadata.namespace
            && has_label(MANAGED_BY_LABEL, MANAGER)
            && has_label(INSTANCE_LABEL, &cloud.name_any())
    }
}

/// The selected cloud in the client's namespace, if it has any.
async fn selected(client: &Client, selection: &Selection) -> Result<Answer<Option<MesosCloud>>> {
    let clouds = Api::<MesosCloud>::default_namespaced(client.clone());
    let has_clouds = async {
        match clouds.list(&ListParams::default().limit(1)).await {
            // The cluster lacks even the definition.
            Err(Error::Api(status)) if status.is_not_found() => Ok(false),
            listed => listed.map(|clouds| !clouds.items.is_empty()),
        }
    };
    Ok(match answer(has_clouds).await {
        Ok(false) if selection.cloud.is_none() => Ok(None),
        Ok(_) => {
            let found = timeout(TIMEOUT, Cloud::find(client, selection)).await;
            Ok(Some(found.context("the cluster does not respond")??.object))
        }
        Err(why) => Err(why),
    })
}

/// Adds the paths of the fields that a schema does not know, and that `kubectl apply` therefore refuses.
fn unknown_fields(path: &str, value: &Value, schema: &Value, found: &mut Vec<String>) {
    for (index, item) in items(value).enumerate() {
        unknown_fields(&format!("{path}[{index}]"), item, &schema["items"], found);
    }
    let Some(known) = schema.get("properties") else {
        return;
    };
    for (name, value) in fields(value) {
        match known.get(name) {
            Some(schema) => unknown_fields(&format!("{path}.{name}"), value, schema, found),
            None if schema["x-kubernetes-preserve-unknown-fields"] == true => {}
            None => found.push(format!("{path}.{name}")),
        }
    }
}

/// The chosen cloud of a YAML file, and the Namespaces in it.
pub fn read(text: &str, chosen: Option<&str>) -> Result<(MesosCloud, Vec<Namespace>)> {
    let (mut clouds, mut namespaces) = (Vec::new(), Vec::new());
    for object in documents(text)? {
        match object["kind"].as_str() {
            Some("MesosCloud") => {
                let (definition, mut unknown) = (serde_json::to_value(definition())?, Vec::new());
                let schema = &definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"];
                unknown_fields(
                    "spec",
                    &object["spec"],
                    &schema["properties"]["spec"],
                    &mut unknown,
                );
                ensure!(
                    unknown.is_empty(),
                    "a MesosCloud has no field {}: check the spelling",
                    unknown.join(", ")
                );
                let cloud: MesosCloud =
                    serde_json::from_value(object).context("the MesosCloud is invalid")?;
                clouds.push(cloud);
            }
            Some("Namespace") => namespaces.push(serde_json::from_value(object)?),
            _ => {}
        }
    }
    let names: Vec<_> = clouds.iter().map(ResourceExt::name_any).collect();
    clouds.retain(|cloud| chosen.is_none_or(|chosen| cloud.name_any() == chosen));
    let cloud = match (clouds.pop(), clouds.is_empty()) {
        (Some(cloud), true) => cloud,
        (None, _) if names.is_empty() => bail!("the file contains no MesosCloud"),
        _ => bail!("choose one of its clouds with --cloud: {}", names.join(", ")),
    };
    if let Err(broken) = cloud.validate_cel() {
        let rules: Vec<_> = broken.iter().map(ToString::to_string).collect();
        bail!("{} is invalid: {}", cloud.name_any(), rules.join("; "));
    }
    // It becomes part of a URL.
    let is_allowed = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
    let namespace = cloud.namespace().unwrap_or_default();
    ensure!(
        namespace.chars().all(is_allowed),
        "{namespace} is not a valid namespace name"
    );
    Ok((cloud, namespaces))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_has_a_cloud_or_an_error_that_says_why_not() {
        let cloud = |name: &str, spec: &str| {
            format!(
                "---\napiVersion: mesoscloud.io/v1alpha1\nkind: MesosCloud\nmetadata: {name}\nspec: {spec}\n"
            )
        };
        let two = cloud("{name: blue}", "{}") + &cloud("{name: green}", "{}");
        for (text, chosen, expected) in [
            (cloud("{name: blue}", "{}"), None, Ok("blue")),
            (two.clone(), Some("green"), Ok("green")),
            (two.clone(), None, Err("--cloud: blue, green")),
            (two, Some("red"), Err("--cloud: blue, green")),
            ("kind: Pod".to_owned(), None, Err("no MesosCloud")),
            (String::new(), None, Err("no MesosCloud")),
            ("{".to_owned(), None, Err("line 1: unclosed bracket")),
            (
                cloud("{name: blue}", "{masters: {replicas: 2}}"),
                None,
                Err("must be odd"),
            ),
            (
                cloud("{name: blue}", "{masters: {replicas: many}}"),
                None,
                Err("invalid type"),
            ),
            (
                cloud(
                    "{name: blue}",
                    "{slaves: {engin: Pod, env: [{nam: A}], nodeSelector: {any: x}}}",
                ),
                None,
                Err("no field spec.slaves.engin, spec.slaves.env[0].nam: "),
            ),
            (
                cloud("{name: blue, namespace: a/b}", "{}"),
                None,
                Err("a/b is not a valid"),
            ),
        ] {
            match (read(&text, chosen), expected) {
                (Ok((cloud, _)), Ok(expected)) => assert_eq!(cloud.name_any(), expected),
                (Err(error), Err(expected)) => {
                    assert!(format!("{error:#}").contains(expected), "{error:#}");
                }
                (read, expected) => panic!("{text}: {:?} instead of {expected:?}", read.map(|_| ())),
            }
        }
    }
}
