//! Reads the archives on a claim, through a pod that mounts it for a moment. The operator's image has no shell, so the pod runs this
//! program too.

use std::fs::File;
use std::io::{ErrorKind, Seek as _};
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result};
use k8s_openapi::api::batch::v1::CronJob;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use kube::api::{DeleteParams, ObjectMeta, PostParams};
use kube::runtime::wait::{await_condition, conditions};
use mesoscloud_common::cloud::backup::{self, PROGRAM};
use tokio::io::{AsyncWrite, AsyncWriteExt as _};
use tokio::time::timeout;
use uuid::Uuid;

use crate::cluster::cloud::Cloud;
use crate::interruption::on_interruption;

/// How long the pod may take to start.
const START_TIMEOUT: Duration = Duration::from_secs(180);

/// The names and sizes of a directory's files. It does not exist before the first backup.
pub fn files(directory: &Path) -> Result<Vec<(String, u64)>> {
    let entries = match directory.read_dir() {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries?,
    };
    let described = entries.map(|entry| {
        let entry = entry?;
        Ok((
            entry.file_name().to_string_lossy().into_owned(),
            entry.metadata()?.len(),
        ))
    });
    described.collect()
}

/// Reads the claim of a cloud's backups.
pub struct Reader<'a> {
    cloud: &'a Cloud,
    claim: &'a str,
}

impl<'a> Reader<'a> {
    pub fn of(cloud: &'a Cloud, claim: &'a str) -> Self {
        Self { cloud, claim }
    }

    pub async fn list(&self, directory: &Path) -> Result<Vec<(String, u64)>> {
        let mut output = Vec::new();
        Box::pin(self.run("list", directory, &mut output)).await?;
        Ok(serde_json::from_slice(&output)?)
    }

    /// Copies a file into one without a name.
    pub async fn fetch(&self, path: &Path) -> Result<File> {
        let mut file = tokio::fs::File::from_std(tempfile::tempfile()?);
        Box::pin(self.run("read", path, &mut file)).await?;
        file.flush().await?;
        let mut file = file.into_std().await;
        file.rewind()?;
        Ok(file)
    }

    async fn run(&self, command: &str, path: &Path, output: &mut (impl AsyncWrite + Unpin)) -> Result<()> {
        let (pods, pod) = (self.cloud.api::<Pod>(), self.pod().await?);
        let name = pod.name_any();
        let delete = || {
            let (pods, name) = (pods.clone(), name.clone());
            // It has nothing to finish, and ends by itself if this fails.
            async move { drop(pods.delete(&name, &DeleteParams::default().grace_period(1)).await) }
        };
        let read = async {
            pods.create(&PostParams::default(), &pod).await?;
            let running = await_condition(pods.clone(), &name, conditions::is_pod_running());
            timeout(START_TIMEOUT, running).await.with_context(|| {
                let claim = self.claim;
                format!("the pod that reads the volume has not started: check that the claim {claim} exists, and that no other node uses it")
            })??;
            let program = [PROGRAM, "volume", command, &path.to_string_lossy()];
            self.cloud
                .copy_output(&name, backup::COMPONENT, &program, output)
                .await
        };
        let result = on_interruption(Box::pin(read), delete()).await;
        delete().await;
        result
    }

    /// The pod of a scheduled backup, with another command and without labels, so that it does not count as one.
    async fn pod(&self) -> Result<Pod> {
        let name = backup::name(&self.cloud.object.name_any());
        let schedule = self.cloud.api::<CronJob>().get(&name).await;
        let schedule = schedule.with_context(|| format!("the operator's CronJob {name} cannot be read"))?;
        let job = schedule.spec.and_then(|spec| spec.job_template.spec);
        let mut spec = job
            .and_then(|job| job.template.spec)
            .context("the CronJob has no pod template")?;
        spec.automount_service_account_token = Some(false);
        for container in &mut spec.containers {
            container.command = Some([PROGRAM, "volume", "wait"].map(String::from).into());
            container.env = None;
        }
        Ok(Pod {
            metadata: ObjectMeta {
                // The name is chosen here, so that the pod can be deleted even if the response to its creation never arrives.
                name: Some(format!("{name}-reader-{:08x}", Uuid::new_v4().as_fields().0)),
                owner_references: schedule.metadata.owner_references,
                ..ObjectMeta::default()
            },
            spec: Some(spec),
            status: None,
        })
    }
}
