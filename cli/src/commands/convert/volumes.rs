//! Converts volumes.

use serde_json::{Value, json};

use super::credentials::{Credentials, is_registry_password};
use crate::output::json::items;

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
        app: &Value,
        credentials: &Credentials<'_>,
        remarks: &mut Vec<String>,
    ) -> Result<Vec<Value>, String> {
        let volumes = || items(&app["container"]["volumes"]);
        let name_of = |index: usize, volume: &Value| {
            volume["name"]
                .as_str()
                .map_or_else(|| format!("volume{index}"), str::to_owned)
        };
        let mut mounts = Vec::new();
        for (index, volume) in volumes().enumerate() {
            let name = name_of(index, volume);
            let path = volume["containerPath"].as_str().unwrap_or_default();
            // Relative paths start in the sandbox.
            let path = if path.starts_with('/') {
                path.to_owned()
            } else {
                format!("{SANDBOX}/{path}")
            };
            let mut mount = json!({"name": name, "mountPath": path});
            if volume["mode"] == "RO" {
                mount["readOnly"] = json!(true);
            }
            let (persistent, external) = (&volume["persistent"], &volume["external"]);
            let folder = volume["hostPath"].as_str();
            if let Some(entry) = credentials.entry(&volume["secret"]) {
                remarks.push(format!("the file {path} is {}", entry.remark));
                mount["subPath"] = json!("file");
                mount["readOnly"] = json!(true);
                let items = json!([{"key": entry.key, "path": "file"}]);
                self.add(json!({"name": name, "secret": {"secretName": entry.secret, "items": items}}));
            } else if persistent.is_object() {
                let size = persistent["size"].as_u64();
                let size =
                    size.ok_or_else(|| format!("its volume {path} has no size: add persistent.size"))?;
                remarks.push("its volumes are empty: copy the data before the app is used".to_owned());
                let claim = json!({"metadata": {"name": name}, "spec": request(&format!("{size}Mi"))});
                if !self.templates.contains(&claim) {
                    self.templates.push(claim);
                }
            } else if external.is_object() {
                let disk = external["name"].as_str().unwrap_or(&name).to_lowercase();
                let disk = disk.replace(|c: char| !c.is_ascii_alphanumeric(), "-");
                let size = external["size"].as_u64().unwrap_or(EXTERNAL_SIZE);
                remarks.push(format!(
                    "the disk of the claim {disk} is empty: copy the data, or create a PersistentVolume for the existing disk and name it in \
                     spec.volumeName"
                ));
                self.add(json!({"name": name, "persistentVolumeClaim": {"claimName": disk}}));
                self.claims.push(json!({
                    "apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": disk}, "spec": request(&format!("{size}Gi")),
                }));
            } else if let Some(folder) = folder.filter(|folder| folder.starts_with('/')) {
                remarks.push(
                    "it uses folders of the node that it runs on, as before: the data of a PersistentVolumeClaim would follow it"
                        .to_owned(),
                );
                self.add(json!({"name": name, "hostPath": {"path": folder}}));
            } else {
                // A relative path leads into the sandbox, where Mesos mounts persistent volumes and puts fetched files.
                let folder = folder.unwrap_or_default();
                let inside = |volume: &Value| {
                    let path = volume["containerPath"]
                        .as_str()
                        .filter(|_| volume["persistent"].is_object())?;
                    let rest = folder.strip_prefix(path)?;
                    (rest.is_empty() || rest.starts_with('/')).then(|| rest.trim_matches('/').to_owned())
                };
                let mut persistent = volumes().enumerate();
                let persistent =
                    persistent.find_map(|(index, volume)| Some((name_of(index, volume), inside(volume)?)));
                if let Some((name, rest)) = persistent {
                    mount["name"] = json!(name);
                    if !rest.is_empty() {
                        mount["subPath"] = json!(rest);
                    }
                } else {
                    if items(&app["fetch"])
                        .chain(items(&app["uris"]))
                        .any(|file| !is_registry_password(file))
                    {
                        remarks.push(format!(
                            "{path} is empty: it was the folder {folder} of Mesos' sandbox, so an init container has to put the fetched files there"
                        ));
                    }
                    self.add(json!({"name": name, "emptyDir": {}}));
                }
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

/// The spec of a claim for a disk of this size.
fn request(size: &str) -> Value {
    json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": size}}})
}
