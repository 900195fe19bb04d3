//! Collects everything that helps to explain a problem with a cloud in one archive, for a bug report.

mod hidden;

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::fs::{File, OpenOptions};
use std::io::Seek as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::pin::pin;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use clap::Args;
use flate2::Compression;
use flate2::write::GzEncoder;
use futures::AsyncReadExt as _;
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::jiff::Timestamp;
use kube::api::{ApiResource, DynamicObject, ListParams, LogParams};
use kube::core::GroupVersionKind;
use kube::{Api, ResourceExt as _};
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::names::{
    APPS_RECORD_LABEL, HAPROXY_ADMIN_PORT, INSTANCE_LABEL, OPERATOR_SELECTOR, ZOOKEEPER_PORT, component_of,
};
use serde_json::json;
use tokio::time::error::Elapsed;
use tokio::time::timeout;

use self::hidden::Hidden;
use crate::cluster::cloud::Cloud;
use crate::cluster::forward::{Destination, Forward};
use crate::marathon::apps::apps_of;
use crate::output::text::described;
use crate::output::yaml;
use crate::release::VERSION;

/// Last lines of each container's log.
const LINES: i64 = 20_000;
/// Longest wait for the state of one program.
const TIMEOUT: Duration = Duration::from_secs(10);
/// Components whose logs may contain the variables of apps.
const WITH_VARIABLES: [Component; 2] = [Component::Marathon, Component::Slave];

/// Kinds of which only the objects with the cloud's label are included, and kinds of which all objects in its namespace are.
const OWN: [(&str, &str, &str); 11] = [
    ("apps", "v1", "StatefulSet"),
    ("apps", "v1", "Deployment"),
    ("apps", "v1", "DaemonSet"),
    ("", "v1", "Pod"),
    ("", "v1", "Service"),
    ("", "v1", "PersistentVolumeClaim"),
    ("", "v1", "ConfigMap"),
    ("policy", "v1", "PodDisruptionBudget"),
    ("networking.k8s.io", "v1", "NetworkPolicy"),
    ("batch", "v1", "Job"),
    ("batch", "v1", "CronJob"),
];
const ALL: [(&str, &str, &str); 3] = [
    ("mesoscloud.io", "v1alpha1", "MesosCloud"),
    ("mesoscloud.io", "v1alpha1", "MarathonApp"),
    ("events.k8s.io", "v1", "Event"),
];

/// Options of `report`.
#[derive(Debug, Args)]
pub struct Report {
    /// File name of the archive. Default: the cloud's name and the time.
    #[arg(short, long)]
    output: Option<PathBuf>,
}

impl Report {
    /// Writes the archive, and lists what could not be read.
    pub async fn run(&self, cloud: &Cloud) -> Result<()> {
        let name = cloud.object.name_any();
        let now = Timestamp::now();
        let default = || format!("mesoscloud-{name}-{}.tar.gz", now.strftime("%Y%m%d-%H%M%S")).into();
        let path = self.output.clone().unwrap_or_else(default);
        let apps = apps_of(cloud).await;
        let shown = apps.iter().flatten().map(|app| json!(app.shown));
        let hidden = Hidden::new(shown.chain([json!(cloud.object.spec)]))?;
        let mut archive = Archive::create(&path, hidden, now.as_second())?;
        archive.left_out("Secrets, and the values of variables, as far as they can be recognised".to_owned());
        archive.left_out("user names and passwords in URLs".to_owned());

        let namespace = cloud.object.namespace().unwrap_or_default();
        let (record, of_apps) = APPS_RECORD_LABEL;
        let own = format!("{INSTANCE_LABEL}={name},{record}!={of_apps}");
        for (kinds, labels) in [(&ALL[..], ""), (&OWN, &own)] {
            archive.add_objects(cloud, &namespace, kinds, labels).await?;
        }
        let own = ListParams::default().labels(&own);
        let mut pods = cloud.api::<Pod>().list(&own).await?.items;
        let all_pods = Api::<Pod>::all(cloud.client.clone());
        match all_pods
            .list(&ListParams::default().labels(OPERATOR_SELECTOR))
            .await
        {
            Ok(operators) => pods.extend(operators),
            Err(error) => archive.left_out(format!(
                "the operator's pods and logs: {}",
                described(&error.into())
            )),
        }
        archive.add("versions.txt", versions(cloud, &pods).await)?;
        for pod in &pods {
            archive.add_logs(cloud, pod, apps.is_ok()).await?;
            let name = pod.name_any();
            let state = match component_of(pod) {
                Some(Component::ZooKeeper) => zookeeper_state(cloud, &name).await,
                Some(component) if Component::PROXIES.contains(&component) => {
                    haproxy_state(cloud, &name).await
                }
                _ => continue,
            };
            archive.add(&format!("state/{name}.txt"), state)?;
        }
        let left_out = archive.finish(&path)?;
        println!(
            "{}\n\nLeft out:\n{left_out}\nCheck the archive before you publish it: a program may have logged a secret that this command \
             cannot recognise.",
            path.display()
        );
        Ok(())
    }
}

/// A compressed archive, from which secrets are removed.
struct Archive {
    files: tar::Builder<GzEncoder<File>>,
    hidden: Hidden,
    time: i64,
    left_out: String,
    /// Nodes that do not answer, so that only one log of each is waited for.
    silent_nodes: BTreeSet<String>,
}

impl Archive {
    /// Begins an archive for this path. Until it is complete, it is a file without a name, which is gone if this program is interrupted.
    fn create(path: &Path, hidden: Hidden, time: i64) -> Result<Self> {
        ensure!(!path.exists(), "{} already exists", path.display());
        let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
        let file = tempfile::tempfile_in(folder.unwrap_or(Path::new(".")));
        let file = file.with_context(|| format!("{} cannot be created", path.display()))?;
        Ok(Self {
            files: tar::Builder::new(GzEncoder::new(file, Compression::default())),
            hidden,
            time,
            left_out: String::new(),
            silent_nodes: BTreeSet::new(),
        })
    }

    fn left_out(&mut self, what: String) {
        // Writing to a String cannot fail.
        let _ = writeln!(self.left_out, "- {}", self.hidden.in_text(&what));
    }

    /// Adds a file, or notes why it is missing.
    fn add(&mut self, path: &str, text: Result<String>) -> Result<()> {
        match text {
            Ok(text) => self.write(path, &self.hidden.in_text(&text)),
            Err(error) => {
                self.left_out(format!("{path}: {}", described(&error)));
                Ok(())
            }
        }
    }

    fn write(&mut self, path: &str, text: &str) -> Result<()> {
        let mut header = tar::Header::new_gnu();
        header.set_size(text.len() as u64);
        header.set_mode(0o600);
        header.set_mtime(self.time.unsigned_abs());
        let path = format!("report/{path}");
        Ok(self.files.append_data(&mut header, path, text.as_bytes())?)
    }

    async fn add_objects(
        &mut self,
        cloud: &Cloud,
        namespace: &str,
        kinds: &[(&str, &str, &str)],
        labels: &str,
    ) -> Result<()> {
        for (group, version, kind) in kinds {
            let resource = ApiResource::from_gvk(&GroupVersionKind::gvk(group, version, kind));
            let objects = Api::<DynamicObject>::namespaced_with(cloud.client.clone(), namespace, &resource);
            let listed = objects.list(&ListParams::default().labels(labels)).await;
            let text = listed.map_err(Into::into).and_then(|objects| {
                let objects = objects.into_iter().map(|object| {
                    let object = Hidden::in_object(serde_json::to_value(object)?);
                    Ok(yaml::document(&object))
                });
                objects.collect::<Result<String>>()
            });
            self.add(&format!("objects/{kind}.yaml"), text)?;
        }
        Ok(())
    }

    /// Adds the logs of each container of a pod, including those from before its last restart.
    async fn add_logs(&mut self, cloud: &Cloud, pod: &Pod, are_apps_known: bool) -> Result<()> {
        let name = pod.name_any();
        if !are_apps_known && component_of(pod).is_some_and(|component| WITH_VARIABLES.contains(&component)) {
            self.left_out(format!(
                "the logs of {name}: the cloud's Marathon does not list its apps, so the values of their variables cannot be removed from the logs"
            ));
            return Ok(());
        }
        let pods = Api::<Pod>::namespaced(cloud.client.clone(), &pod.namespace().unwrap_or_default());
        let status = pod.status.as_ref();
        let of = |list: Option<&Vec<_>>| list.cloned().unwrap_or_default();
        let initial = of(status.and_then(|status| status.init_container_statuses.as_ref()));
        let containers = of(status.and_then(|status| status.container_statuses.as_ref()));
        let node = pod.spec.as_ref().and_then(|spec| spec.node_name.clone());
        let node = node.unwrap_or_default();
        for container in initial.into_iter().chain(containers) {
            let state = container.state.as_ref();
            if container.restart_count == 0 && state.is_some_and(|state| state.waiting.is_some()) {
                self.left_out(format!("{name}/{} has not started: no log", container.name));
                continue;
            }
            for previous in [false, true] {
                if previous && container.restart_count == 0 {
                    continue;
                }
                if self.silent_nodes.contains(&node) {
                    self.left_out(format!("the other logs of {name}: node {node} does not respond"));
                    return Ok(());
                }
                let params = LogParams {
                    container: Some(container.name.clone()),
                    previous,
                    tail_lines: Some(LINES),
                    timestamps: true,
                    ..LogParams::default()
                };
                let end = if previous { ".previous" } else { "" };
                let file = format!("logs/{name}/{}{end}.log", container.name);
                let log = read_log(&pods, &name, &params).await;
                if log.as_ref().is_err_and(anyhow::Error::is::<Elapsed>) {
                    self.silent_nodes.insert(node.clone());
                }
                self.add(&file, log)?;
            }
        }
        Ok(())
    }

    /// Completes the archive, and gives it its name. Returns what was left out.
    fn finish(mut self, path: &Path) -> Result<String> {
        let left_out = std::mem::take(&mut self.left_out);
        self.write("left-out.txt", &left_out)?;
        let mut complete = self.files.into_inner()?.finish()?;
        complete.rewind()?;
        // Only the owner can read it, and no existing file is overwritten.
        let mut options = OpenOptions::new();
        let file = options.write(true).create_new(true).mode(0o600).open(path);
        let mut file = file.with_context(|| format!("{} cannot be created", path.display()))?;
        std::io::copy(&mut complete, &mut file)?;
        Ok(left_out)
    }
}

/// Reads a log, as long as any of it arrives.
async fn read_log(pods: &Api<Pod>, name: &str, params: &LogParams) -> Result<String> {
    let silence = || format!("no data received for {} s", TIMEOUT.as_secs());
    let log = timeout(TIMEOUT, pods.log_stream(name, params)).await;
    let mut log = pin!(log.with_context(silence)??);
    let (mut text, mut part) = (Vec::new(), vec![0; 1 << 16]);
    loop {
        match timeout(TIMEOUT, log.read(&mut part))
            .await
            .with_context(silence)??
        {
            0 => return Ok(String::from_utf8_lossy(&text).into_owned()),
            length => text.extend_from_slice(&part[..length]),
        }
    }
}

/// The versions of this program and of Kubernetes, and the images of all pods.
async fn versions(cloud: &Cloud, pods: &[Pod]) -> Result<String> {
    let specs = pods.iter().filter_map(|pod| pod.spec.as_ref());
    let containers = specs.flat_map(|spec| &spec.containers);
    let images: BTreeSet<_> = containers
        .filter_map(|container| container.image.as_deref())
        .collect();
    let kubernetes = cloud.client.apiserver_version().await?.git_version;
    let images = images.into_iter().collect::<Vec<_>>().join("\n");
    Ok(format!(
        "kubectl-mesos {VERSION}\nKubernetes {kubernetes}\n{images}\n"
    ))
}

/// HAProxy's view of its servers.
async fn haproxy_state(cloud: &Cloud, pod: &str) -> Result<String> {
    let forward = Forward::open(cloud.api(), Destination::Pod(pod.to_owned()), HAPROXY_ADMIN_PORT)?;
    let client = forward.client().timeout(TIMEOUT).build()?;
    let answer = client.get("http://haproxy/;csv").send().await?;
    Ok(answer.error_for_status()?.text().await?)
}

/// The state of a ZooKeeper member.
async fn zookeeper_state(cloud: &Cloud, pod: &str) -> Result<String> {
    let forward = Forward::open(cloud.api(), Destination::Pod(pod.to_owned()), ZOOKEEPER_PORT)?;
    let mut state = String::new();
    for word in ["srvr", "mntr", "cons"] {
        let answer = timeout(TIMEOUT, forward.ask_zookeeper(word)).await;
        let answer = answer.with_context(|| format!("no response to {word}"))?;
        state += &answer.unwrap_or_default();
        state.push('\n');
    }
    Ok(state)
}
