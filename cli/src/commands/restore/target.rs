//! The cloud into which an archive is restored. One that is missing is created.

use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use k8s_openapi::api::core::v1::Namespace;
use k8s_openapi::api::storage::v1::StorageClass;
use kube::api::{DynamicObject, ListParams, PostParams};
use kube::{Api, Client, ResourceExt as _};
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::reason;
use mesoscloud_crds::MesosCloud;

use super::plan::{self, Lines};
use crate::backup::archive::Archive;
use crate::backup::changes::Part;
use crate::backup::inventory::inventory;
use crate::backup::snapshot::is_within;
use crate::backup::{marathon, objects};
use crate::cluster::cloud::{Cloud, Selection};
use crate::inspect::admission::LABEL;
use crate::output::text::escaped;

/// Longest wait until a new cloud is ready: its images may have to be pulled.
const READY_TIMEOUT: Duration = Duration::from_secs(900);

pub enum Target {
    Existing(Box<Cloud>),
    Missing(Box<Missing>),
}

/// A cloud that does not exist, and what it needs.
pub struct Missing {
    name: String,
    namespace: Option<Namespace>,
    /// Without the MarathonApps, whose apps would start before the state is restored.
    objects: Vec<DynamicObject>,
    secrets: Vec<String>,
}

pub async fn find(
    archive: &Archive,
    client: &Client,
    selection: &Selection,
    may_create: bool,
) -> Result<Target> {
    let clouds = Api::<MesosCloud>::default_namespaced(client.clone());
    let (archived, namespace) = (&archive.manifest.cloud, client.default_namespace());
    let name = selection.cloud.as_ref().unwrap_or(archived);
    if let Some(object) = clouds.get_opt(name).await? {
        let client = client.clone();
        return Ok(Target::Existing(Box::new(Cloud { client, object })));
    }
    ensure!(may_create, "namespace {namespace} has no MesosCloud {name}");
    let others = clouds.list(&ListParams::default()).await?;
    if let Some(other) = others.items.first().filter(|_| selection.cloud.is_none()) {
        let other = other.name_any();
        bail!(
            "the archive is from the cloud {name}, but namespace {namespace} has {other}: use --cloud {name} to recreate the archived \
             cloud, or --cloud {other} to restore into the existing one"
        );
    }
    let mut cloud = archive.cloud()?;
    cloud.metadata.name = Some(name.clone());
    require_storage_classes(client, &cloud).await?;
    let mut objects = objects::missing(client, &cloud, archive).await?;
    objects.retain(|object| !objects::is_app(object));
    Ok(Target::Missing(Box::new(Missing {
        name: name.clone(),
        namespace: missing_namespace(client, &cloud).await,
        objects,
        secrets: objects::missing_secrets(client, archive).await,
    })))
}

/// A cloud's disks cannot change their class later. Somebody who may not read classes is not stopped.
async fn require_storage_classes(client: &Client, cloud: &MesosCloud) -> Result<()> {
    let classes = Api::<StorageClass>::all(client.clone());
    let disks = [&cloud.spec.zookeeper.storage, &cloud.spec.masters.storage];
    let named = disks
        .into_iter()
        .filter_map(|disk| disk.storage_class_name.as_ref());
    for class in named.filter(|class| !class.is_empty()) {
        ensure!(
            !matches!(classes.get_opt(class).await, Ok(None)),
            "the archive's cloud needs the StorageClass {class}, which this cluster does not have: create the cloud with another \
             StorageClass, and restore into it"
        );
    }
    Ok(())
}

async fn missing_namespace(client: &Client, cloud: &MesosCloud) -> Option<Namespace> {
    let name = client.default_namespace();
    let Ok(None) = Api::<Namespace>::all(client.clone()).get_opt(name).await else {
        return None;
    };
    let mut namespace = Namespace::default();
    namespace.metadata.name = Some(name.to_owned());
    // The slaves' pods are privileged.
    if cloud.spec.external.is_none() {
        namespace
            .labels_mut()
            .insert(LABEL.to_owned(), "privileged".to_owned());
    }
    Some(namespace)
}

impl Missing {
    /// What is created.
    pub fn describe(&self, archive: &Archive) -> Result<String> {
        let archived = inventory(archive.nodes()?, marathon::path(&archive.cloud()?))?;
        let namespace = self
            .namespace
            .iter()
            .map(|namespace| format!("Namespace {}", namespace.name_any()));
        let created: Vec<_> = namespace.chain(self.objects.iter().map(objects::title)).collect();
        let mut lines = Lines::new(true);
        lines.add("creates", "object", created.iter());
        Ok(format!(
            "{}There is no MesosCloud {} yet, so the restore first\n{}Then it compares the archive with what the new cloud finds in ZooKeeper.\n{}",
            plan::origin(&archive.manifest, &archived),
            self.name,
            lines.text,
            plan::secrets(&self.secrets),
        ))
    }

    pub async fn create(&self, client: &Client) -> Result<Cloud> {
        if let Some(namespace) = &self.namespace {
            let namespaces = Api::<Namespace>::all(client.clone());
            let created = namespaces.create(&PostParams::default(), namespace).await;
            created.context("the namespace cannot be created")?;
        }
        objects::create(client, &self.objects).await?;
        let object = Api::<MesosCloud>::default_namespaced(client.clone())
            .get(&self.name)
            .await?;
        let client = client.clone();
        Ok(Cloud { client, object })
    }
}

/// Waits while the operator is still creating the cloud, whoever has asked for it, and prints what stands in the way.
pub async fn await_creation(cloud: &Cloud) -> Result<Cloud> {
    let mut printed = String::new();
    let created = marathon::wait(READY_TIMEOUT, async || {
        let cloud = marathon::get(cloud).await?;
        let status = cloud.object.status.clone().unwrap_or_default();
        let condition = |type_: &str| {
            status
                .conditions
                .iter()
                .find(|condition| condition.type_ == type_)
        };
        let is_new = condition("Reconciling").is_none_or(|condition| condition.reason == reason::CREATING);
        let obstacle = condition("Stalled").filter(|stalled| stalled.status == "True");
        // It may never be ready, but a restore only needs Marathon and the proxies.
        let has_proxies =
            condition(Component::ZkProxy.condition()).is_some_and(|proxies| proxies.status == "True");
        let has_marathon = status.leaders.marathon.is_some() || cloud.object.spec.external.is_some();
        if !is_new || has_proxies && has_marathon {
            return Ok(cloud);
        }
        let news = obstacle.map_or("", |obstacle| &obstacle.message);
        let news = format!(
            "waiting until the new cloud is ready{}{news}",
            if news.is_empty() { "" } else { ": " }
        );
        if news != printed {
            println!("{}", escaped(&news));
            printed = news;
        }
        bail!("the cloud is not ready: `kubectl mesos status` shows why. Repeat this command to continue")
    });
    created.await
}

/// What is restored, if this cloud can use it.
pub fn part(archive: &Archive, cloud: &MesosCloud, chosen: Option<&str>) -> Result<Part> {
    let (archived, whole) = (archive.cloud()?, archive.manifest.path.as_str());
    let chosen = chosen.or((whole != "/").then_some(whole));
    let path = chosen.unwrap_or("/").to_owned();
    let (marathon, former) = (marathon::path(cloud), marathon::path(&archived));
    if is_within(former, &path) || is_within(&path, former) {
        ensure!(
            marathon == former,
            "the archive has Marathon's apps in {former}, but this cloud's Marathon reads {marathon}: restore into a cloud with that path"
        );
        let has_members = cloud.spec.external.is_none() && archived.spec.external.is_none();
        ensure!(
            !has_members || cloud.spec.marathon.is_own() == archived.spec.marathon.is_own(),
            "the archive is from a cloud with a different spec.marathon.implementation, whose apps this cloud's Marathon cannot read"
        );
    }
    Ok(Part {
        written: vec![path.clone()],
        complete: vec![chosen.unwrap_or(marathon).to_owned()],
        path,
        marathon: marathon.to_owned(),
    })
}
