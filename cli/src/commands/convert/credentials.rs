//! Passwords that are stored outside an app: Marathon's secrets, and credentials of registries.

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::definition::Fetch;
use serde_json::{Value, json};

use super::workload::Container;

/// Name of the Secret with the credentials of the registry.
const REGISTRY: &str = "registry";

/// The secrets that an app has in Marathon. They become entries of a single Secret.
pub struct Credentials<'a> {
    app: &'a App,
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
    pub fn new(app: &'a App, name: &str) -> Self {
        Self {
            app,
            secret: format!("{name}-secrets"),
        }
    }

    /// The entry that replaces a secret.
    pub fn entry(&self, name: &str) -> Entry<'_> {
        let is_valid = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
        let key = name.replace(|c: char| !is_valid(c), "-");
        let declared = self.app.secrets.get(name);
        let (secret, source) = (&self.secret, declared.map_or(name, |declared| &declared.source));
        let remark = format!(
            "the key {key} of the Secret {secret}, which you have to create: it was Marathon's secret {source}"
        );
        Entry { secret, key, remark }
    }
}

/// Whether a fetched file contains credentials of a registry, such as `docker.tar.gz`.
pub fn is_registry_password(fetched: &Fetch) -> bool {
    let uri = fetched.uri.as_str();
    let (folder, file) = uri.rsplit_once('/').unwrap_or(("", uri));
    let names = ["docker.tar.gz", "docker.tgz", "docker.tar", "dockercfg"];
    names.iter().any(|name| file.ends_with(name)) || folder.ends_with(".docker")
}

/// Makes the pod use credentials for the registry of an app's image, if the app did.
pub fn set_pull_secrets(pod: &mut Value, container: &Container, remarks: &mut Vec<String>) {
    let app = &container.app;
    let has_password = container.has_registry_credential || app.pull_secret().is_some();
    if !has_password && !app.fetch.iter().any(is_registry_password) {
        return;
    }
    let server = app.docker().and_then(|docker| docker.image.split_once('/'));
    let server = server
        .map(|(server, _)| server)
        .filter(|server| server.contains(['.', ':']));
    let server = server.unwrap_or("https://index.docker.io/v1/");
    pod["imagePullSecrets"] = json!([{"name": REGISTRY}]);
    remarks.push(format!(
        "its registry requires a password: kubectl create secret docker-registry {REGISTRY} --docker-server={server} --docker-username=… \
         --docker-password=…"
    ));
}
