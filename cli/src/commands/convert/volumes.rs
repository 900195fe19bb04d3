//! Converts volumes.

use mesoscloud_marathon_api::definition::VolumeMode;
use serde_json::{Value, json};

use super::credentials::{Credentials, is_registry_password};
use super::workload::{Container, Mount};

/// Path of a task's sandbox in its container.
const SANDBOX: &str = "/mnt/mesos/sandbox";
/// Size of an external volume that names none, in GiB: the default of REX-Ray.
const EXTERNAL_SIZE: u64 = 16;

/// The volumes of a pod.
#[derive(Default)]
pub struct Volumes {
    /// Those that are defined in the pod.
    pub sources: Vec<Value>,
    /// Those of which each pod gets its own.
    pub templates: Vec<Value>,
    /// Claims for disks that exist without the app.
    pub claims: Vec<Value>,
}

impl Volumes {
    /// Adds the volumes of a container. Returns where they are mounted.
    pub fn mount(
        &mut self,
        container: &Container,
        credentials: &Credentials<'_>,
        remarks: &mut Vec<String>,
    ) -> Result<Vec<Value>, String> {
        let mut mounts = Vec::new();
        for Mount {
            name,
            volume,
            external,
        } in &container.mounts
        {
            let path = &volume.container_path;
            // Relative paths start in the sandbox.
            let path = if path.starts_with('/') {
                path.clone()
            } else {
                format!("{SANDBOX}/{path}")
            };
            let mut mount = json!({"name": name, "mountPath": path});
            if volume.mode == Some(VolumeMode::Ro) {
                mount["readOnly"] = json!(true);
            }
            let source = volume.host_path.as_deref().unwrap_or_default();
            if let Some(secret) = &volume.secret {
                let entry = credentials.entry(secret);
                remarks.push(format!("the file {path} is {}", entry.remark));
                mount["subPath"] = json!("file");
                mount["readOnly"] = json!(true);
                let items = json!([{"key": entry.key, "path": "file"}]);
                self.add(json!({"name": name, "secret": {"secretName": entry.secret, "items": items}}));
            } else if let Some(persistent) = &volume.persistent {
                if persistent.size == 0 {
                    return Err(format!("its volume {path} has no size: add persistent.size"));
                }
                remarks.push("its volumes are empty: copy the data before the app is used".to_owned());
                let claim =
                    json!({"metadata": {"name": name}, "spec": request(&format!("{}Mi", persistent.size))});
                if !self.templates.contains(&claim) {
                    self.templates.push(claim);
                }
            } else if let Some(external) = external {
                let disk = external.name.as_ref().unwrap_or(name).to_lowercase();
                let disk = disk.replace(|c: char| !c.is_ascii_alphanumeric(), "-");
                let size = external.size.unwrap_or(EXTERNAL_SIZE);
                remarks.push(format!(
                    "the disk of the claim {disk} is empty: copy the data, or create a PersistentVolume for the existing disk and name it in \
                     spec.volumeName"
                ));
                self.add(json!({"name": name, "persistentVolumeClaim": {"claimName": disk}}));
                self.claims.push(json!({
                    "apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": disk}, "spec": request(&format!("{size}Gi")),
                }));
            } else if source.starts_with('/') {
                remarks.push(
                    "it still uses directories on its node: use a PersistentVolumeClaim if the data should follow the pod to other nodes"
                        .to_owned(),
                );
                self.add(json!({"name": name, "hostPath": {"path": source}}));
            } else if let Some((name, rest)) = in_persistent_volume(&container.mounts, source) {
                mount["name"] = json!(name);
                if !rest.is_empty() {
                    mount["subPath"] = json!(rest);
                }
            } else {
                // A relative path leads into the sandbox, where Mesos puts fetched files.
                if !source.is_empty() && !container.app.fetch.iter().all(is_registry_password) {
                    remarks.push(format!(
                        "{path} is empty: it was the directory {source} in the Mesos sandbox, so an init container has to put the fetched \
                         files there"
                    ));
                }
                self.add(json!({"name": name, "emptyDir": {}}));
            }
            mounts.push(mount);
        }
        Ok(mounts)
    }

    /// Containers of a pod can share a volume.
    fn add(&mut self, source: Value) {
        if !self.sources.contains(&source) {
            self.sources.push(source);
        }
    }
}

/// The name of the persistent volume that a path of the sandbox leads into, and the path within that volume.
fn in_persistent_volume<'a>(mounts: &'a [Mount], path: &'a str) -> Option<(&'a str, &'a str)> {
    let mut persistent = mounts.iter().filter(|mount| mount.volume.persistent.is_some());
    persistent.find_map(|mount| {
        let rest = path
            .trim_start_matches("./")
            .strip_prefix(&mount.volume.container_path)?;
        (rest.is_empty() || rest.starts_with('/')).then(|| (mount.name.as_str(), rest.trim_matches('/')))
    })
}

/// The spec of a claim for a disk of this size.
fn request(size: &str) -> Value {
    json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": size}}})
}
