//! The passwords and the certificate for HAProxy's configuration. Their Secrets are mounted, and the agent
//! copies the content to the folder in memory that HAProxy and the agent share.

use std::collections::BTreeMap;
use std::fmt::{Display, Write as _};
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use mesoscloud_common::cloud::hash::content_hash;
use mesoscloud_common::login::Login;
use mesoscloud_common::publish;
use tokio::sync::watch;
use tokio::time::interval;

use super::config_map::Desired;
use crate::haproxy::{LOGIN_VARIABLE, USERLIST};

/// How often the agent checks whether a Secret has changed.
const CHECK: Duration = Duration::from_secs(1);
/// Link in a mounted Secret's folder to its current content, which changes with each update.
const CONTENT: &str = "..data";

/// Where Secrets are mounted.
#[derive(Clone, Debug, Default, Args)]
pub struct Secrets {
    /// Directory with a file for each user, which contains that user's password.
    #[arg(long)]
    pub users: Option<PathBuf>,
    /// Directory with a certificate and its key, as in a Secret of type kubernetes.io/tls.
    #[arg(long)]
    pub certificate: Option<PathBuf>,
    /// Directory with the credentials and certificates for an external cluster: files `zookeeper`, `marathon` and `ca.crt`.
    #[arg(long)]
    pub estate: Option<PathBuf>,
}

/// The content of the Secrets.
#[derive(Debug, Default)]
pub struct Content {
    /// A section of HAProxy's configuration.
    userlist: String,
    certificate: Option<String>,
    login: Login,
    /// Names of the mounted versions, which change with the content but do not reveal it.
    versions: Vec<PathBuf>,
}

impl Secrets {
    /// Adds the content of the Secrets to the operator's settings, whenever either of them changes. If a
    /// Secret is deleted or becomes invalid, its last content is kept.
    pub async fn follow(
        &self,
        mut written: watch::Receiver<Option<Desired>>,
        complete: watch::Sender<Option<Desired>>,
    ) {
        let mut checks = interval(CHECK);
        let (mut content, mut problem) = (None, String::new());
        loop {
            tokio::select! {
                Ok(()) = written.changed() => {}
                _ = checks.tick() => {}
            }
            match self.read() {
                Ok(read) => (content, problem) = (Some(read), String::new()),
                Err(error) if error == problem => {}
                Err(error) => {
                    tracing::warn!(error, "HAProxy keeps the previous content of the Secrets");
                    problem = error;
                }
            }
            let written = written.borrow_and_update().clone();
            if let (Some(written), Some(content)) = (written, &content) {
                publish(&complete, Some(content.added_to(written)));
            }
        }
    }

    /// Fails if one of the Secrets cannot be used.
    pub(super) fn read(&self) -> Result<Content, String> {
        let mut content = Content::default();
        if let Some(dir) = &self.users {
            let dir = content.note_version("proxies.users", dir)?;
            content.userlist = userlist(&dir)?;
        }
        if let Some(dir) = &self.certificate {
            let dir = content.note_version("proxies.certificate", dir)?;
            let file = |name| read("proxies.certificate", &dir.join(name));
            content.certificate = Some(format!("{}\n{}", file("tls.crt")?, file("tls.key")?));
        }
        if let Some(dir) = &self.estate {
            const FIELD: &str = "external.credentialsSecret";
            let dir = content.note_version(FIELD, dir)?;
            let value = |key: &str| match fs::read(dir.join(key)) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
                value => value.map(Some).map_err(|error| error.to_string()),
            };
            content.login = Login::read(value).map_err(|error| unusable(FIELD, error))?;
        }
        Ok(content)
    }
}

impl Content {
    /// Returns the folder with the current content of a mounted Secret.
    fn note_version(&mut self, field: &str, dir: &Path) -> Result<PathBuf, String> {
        let link = dir.join(CONTENT);
        let version =
            fs::read_link(&link).map_err(|error| unusable(field, format!("{}: {error}", link.display())))?;
        let folder = dir.join(&version);
        self.versions.push(version);
        Ok(folder)
    }

    /// Secrets change the hash of the settings, so that HAProxy reloads. Its last `description` counts.
    fn added_to(&self, mut desired: Desired) -> Desired {
        if !self.versions.is_empty() {
            desired.state.settings = content_hash(&(&desired.state.settings, &self.versions));
            let settings = format!("\nglobal\n    description {}\n", desired.state.settings);
            desired.cfg.extend([settings.as_str(), self.userlist.as_str()]);
            if desired.state.foreign.is_some() {
                // Before the lines that use it. HAProxy keeps its environment when it reloads.
                let login = match self.login.authorization() {
                    Some(login) => format!("global\n    setenv {LOGIN_VARIABLE} \"{login}\"\n\n"),
                    None => format!("global\n    unsetenv {LOGIN_VARIABLE}\n\n"),
                };
                desired.cfg.insert_str(0, &login);
            }
            desired.certificate.clone_from(&self.certificate);
            desired.login.clone_from(&self.login);
        }
        desired
    }
}

/// The section with the users whose passwords are in the files of this folder.
fn userlist(dir: &Path) -> Result<String, String> {
    const FIELD: &str = "proxies.users";
    let mut users = BTreeMap::new();
    for file in fs::read_dir(dir).map_err(|error| unusable(FIELD, error))? {
        let file = file.map_err(|error| unusable(FIELD, error))?;
        let name = file.file_name().to_string_lossy().into_owned();
        users.insert(name, read(FIELD, &file.path())?);
    }
    // A Secret that does not exist is mounted as an empty one.
    if users.is_empty() {
        return Err(unusable(FIELD, "it has no users"));
    }
    let mut list = format!("\nuserlist {USERLIST}\n");
    for (name, password) in users {
        // Editors and `echo` add a newline at the end.
        let password = password.trim_end_matches(['\r', '\n']);
        if password.is_empty() || password.contains(['\r', '\n', '\0']) {
            return Err(format!(
                "the Secret of spec.{FIELD}: the password of {name} must be a single, non-empty line"
            ));
        }
        let quoted = password.replace('\'', r"'\''");
        // Writing to a String cannot fail.
        let _ = writeln!(list, "    user {name} insecure-password '{quoted}'");
    }
    Ok(list)
}

fn read(field: &str, file: &Path) -> Result<String, String> {
    fs::read_to_string(file).map_err(|error| unusable(field, format!("{}: {error}", file.display())))
}

fn unusable(field: &str, why: impl Display) -> String {
    format!("the Secret of spec.{field} cannot be used, does it exist in the cloud's namespace? {why}")
}
