//! Passwords that are stored outside an app: Marathon's secrets, and credentials of registries.

use serde_json::{Value, json};

use crate::marathon::downgrade::source_of;
use crate::output::json::items;

/// Name of the Secret with the credentials of the registry.
const REGISTRY: &str = "registry";

/// The secrets that an app has in Marathon. They become entries of a single Secret.
pub struct Credentials<'a> {
    secrets: &'a Value,
    secret: String,
}

/// An entry of a Secret.
pub struct Entry<'a> {
    pub secret: &'a str,
    pub key: String,
    /// What the user has to do.
    pub remark: String,
}

impl<'a> Credentials<'a> {
    /// The secrets of an app with this name.
    pub fn new(app: &'a Value, name: &str) -> Self {
        Self {
            secrets: &app["secrets"],
            secret: format!("{name}-secrets"),
        }
    }

    /// The entry that replaces a secret.
    pub fn entry(&self, name: &Value) -> Option<Entry<'_>> {
        let is_valid = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
        let key = name.as_str()?.replace(|c: char| !is_valid(c), "-");
        let (secret, source) = (&self.secret, source_of(self.secrets, name));
        let remark = format!(
            "the entry {key} of the Secret {secret}, which you have to create: it was Marathon's secret {source}"
        );
        Some(Entry { secret, key, remark })
    }
}

/// Whether a fetched file contains credentials of a registry, such as `docker.tar.gz`.
pub fn is_registry_password(fetched: &Value) -> bool {
    let uri = fetched["uri"].as_str().or(fetched.as_str()).unwrap_or_default();
    let (folder, file) = uri.rsplit_once('/').unwrap_or(("", uri));
    let names = ["docker.tar.gz", "docker.tgz", "docker.tar", "dockercfg"];
    names.iter().any(|name| file.ends_with(name)) || folder.ends_with(".docker")
}

/// Makes the pod use credentials for the registry of an app's image, if the app did.
pub fn set_pull_secrets(pod: &mut Value, app: &Value, remarks: &mut Vec<String>) {
    let docker = &app["container"]["docker"];
    let mut fetched = items(&app["fetch"]).chain(items(&app["uris"]));
    if !fetched.any(is_registry_password) && docker["pullConfig"].is_null() && docker["credential"].is_null()
    {
        return;
    }
    let server = docker["image"].as_str().and_then(|image| image.split_once('/'));
    let server = server
        .map(|(server, _)| server)
        .filter(|server| server.contains(['.', ':']));
    let server = server.unwrap_or("https://index.docker.io/v1/");
    pod["imagePullSecrets"] = json!([{"name": REGISTRY}]);
    remarks.push(format!(
        "its registry asks for a password: kubectl create secret docker-registry {REGISTRY} --docker-server={server} \
         --docker-username=… --docker-password=…"
    ));
}
