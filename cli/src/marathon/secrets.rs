//! Finds secrets in apps, so that they are not committed by accident.

use std::collections::BTreeMap;
use std::fs::{OpenOptions, create_dir_all, read_to_string};
use std::io::{ErrorKind, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, bail, ensure};
use clap::Args;
use k8s_openapi::api::core::v1::{EnvFromSource, SecretEnvSource};
use mesoscloud_marathon_api::definition::Parameter;
use serde_json::{Value, json};

use crate::output::json::{fields, items};
use crate::output::yaml::document;

/// Words in the names of variables whose values are secrets.
const WORDS: [&str; 6] = ["PASS", "PWD", "SECRET", "TOKEN", "KEY", "CREDENTIAL"];
/// Other words that contain one of them.
const OTHER_WORDS: [&str; 11] = [
    "KEYSPACE",
    "KEYSTORE",
    "KEYBOARD",
    "MONKEY",
    "TOKENIZER",
    "COMPASS",
    "BYPASS",
    "PASSIVE",
    "PASSENGER",
    "PASSTHROUGH",
    "PASSED",
];
/// Last words of names that say something about a secret: PASSWORD_FILE is a file.
const KINDS: [&str; 21] = [
    "ALGORITHM",
    "ALIAS",
    "CLASS",
    "CONVERTER",
    "DESERIALIZER",
    "DIR",
    "ENABLED",
    "FILE",
    "FORMAT",
    "LENGTH",
    "LOCATION",
    "NAME",
    "PATH",
    "PREFIX",
    "SERIALIZER",
    "SIZE",
    "TIMEOUT",
    "TTL",
    "TYPE",
    "URI",
    "URL",
];
/// Longest key in a Secret.
const LONGEST_KEY: usize = 253;

/// What to do with variables that look like passwords.
#[derive(Debug, Args)]
pub struct Secrets {
    /// Writes the Secrets to this new file instead of standard output, so that you can commit the rest.
    #[arg(long, value_name = "FILE")]
    secrets: Option<PathBuf>,
    /// Does not move variables that look like passwords into Secrets.
    #[arg(long, conflicts_with = "secrets")]
    plain_secrets: bool,
}

/// The variables of one app that look like passwords.
pub struct Secret {
    pub name: String,
    pub entries: BTreeMap<String, String>,
}

impl Secret {
    /// The object for Kubernetes.
    pub fn to_json(&self) -> Value {
        json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": self.name}, "stringData": self.entries})
    }

    /// The entry of `envFrom` or `configFrom` that gives an app these variables.
    pub fn source(&self) -> EnvFromSource {
        let secret_ref = Some(SecretEnvSource {
            name: self.name.clone(),
            optional: None,
        });
        EnvFromSource {
            secret_ref,
            ..EnvFromSource::default()
        }
    }
}

impl Secrets {
    /// A Secret of this name with those of the variables that look like passwords, if there are any. The caller removes them from the app.
    pub fn collect<'a>(
        &self,
        variables: impl Iterator<Item = (&'a String, &'a str)>,
        name: &str,
    ) -> Option<Secret> {
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
        let is_key = |name: &str| name.len() <= LONGEST_KEY && name.chars().all(is_allowed);
        let passwords =
            variables.filter(|(name, value)| !self.plain_secrets && is_key(name) && is_password(name, value));
        let entries: BTreeMap<_, _> = passwords
            .map(|(name, value)| (name.clone(), value.to_owned()))
            .collect();
        let name = name.to_owned();
        (!entries.is_empty()).then_some(Secret { name, entries })
    }

    /// Prints the Secrets and their Roles, or writes them to the file.
    pub fn write(&self, objects: &[Value]) -> Result<()> {
        match &self.secrets {
            Some(path) if !objects.is_empty() => create(path, &yaml(objects)),
            _ => {
                self.explain(!objects.is_empty());
                print!("{}", yaml(objects));
                Ok(())
            }
        }
    }

    /// The path of this file below the folder of all Secrets, if there is one.
    pub fn file_below(&self, file: &Path) -> Option<PathBuf> {
        self.secrets.as_ref().map(|folder| folder.join(file))
    }

    /// Writes the Secrets of an app to this file below the folder of all Secrets. If there is no such folder, it returns them, to be written
    /// with the app.
    pub fn write_below(&self, file: &Path, objects: &[Value]) -> Result<String> {
        let yaml = yaml(objects);
        let Some(path) = self.file_below(file) else {
            return Ok(yaml);
        };
        // kubectl refuses to apply a folder that does not exist, so there is one even if no app has a Secret.
        let parent = path.parent().unwrap_or(&path);
        create_dir_all(parent).with_context(|| parent.display().to_string())?;
        if objects.is_empty() || read_to_string(&path).is_ok_and(|known| known == yaml) {
            return Ok(String::new());
        }
        ensure!(
            !path.exists(),
            "the Secret in {} has changed: delete this file, and convert again",
            path.display()
        );
        create(&path, &yaml).map(|()| String::new())
    }

    /// Explains on standard error why there are Secrets among the apps.
    pub fn explain(&self, has_secrets: bool) {
        if has_secrets && self.secrets.is_none() {
            eprintln!(
                "variables that look like passwords were moved into Secrets: --secrets FILE writes the Secrets to a separate file, \
                 --plain-secrets leaves the variables in the apps"
            );
        }
    }
}

fn yaml(objects: &[Value]) -> String {
    objects.iter().map(document).collect()
}

/// Writes a new file that only its owner can read. An existing file may contain the only copy of other passwords, and may be readable by
/// everybody.
fn create(path: &Path, text: &str) -> Result<()> {
    let mut options = OpenOptions::new();
    match options.write(true).create_new(true).mode(0o600).open(path) {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => {
            bail!("{} already exists: choose a new file", path.display())
        }
        file => {
            let written = file.and_then(|mut file| file.write_all(text.as_bytes()));
            written.with_context(|| path.display().to_string())
        }
    }
}

/// The name of a new Secret for an app, different from those that the app already uses.
pub fn secret_name(app: &str, config_from: &[EnvFromSource]) -> String {
    let read = config_from.iter().filter_map(|source| source.secret_ref.as_ref());
    let read: Vec<_> = read.map(|secret| &secret.name).collect();
    let mut name = format!("{app}-env");
    while read.contains(&&name) {
        name += "-2";
    }
    name
}

/// Moves the variables in Docker's option `env`, which take precedence, to the app's own variables. Its tasks see no difference, but if the app
/// runs already, Marathon replaces them.
pub fn unify_variables(app: &mut Value) {
    let Some(options) = app.pointer_mut("/container/docker/parameters") else {
        return;
    };
    let is_variable = |option: &Value| option["key"] == "env" && named_value(option).is_some();
    let (variables, others): (Vec<_>, Vec<_>) = items(&options.take()).cloned().partition(is_variable);
    if !others.is_empty() {
        *options = json!(others);
    }
    if !app["env"].is_object() {
        app["env"] = json!({});
    }
    for (name, value) in variables.iter().filter_map(named_value) {
        app["env"][name] = json!(value);
    }
}

/// Name and value of an option of Docker that has them, such as `env` or `log-opt`.
fn named_value(option: &Value) -> Option<(&str, &str)> {
    option["value"].as_str()?.split_once('=')
}

/// The value of a Docker option; only its name if it looks like a secret.
pub fn without_secret(option: &Parameter) -> &str {
    match option.value.split_once('=') {
        Some((name, value)) if is_secret(name, value) => name,
        _ => &option.value,
    }
}

/// Whether a variable is a password that belongs into a Secret, rather than an ordinary setting.
fn is_password(name: &str, value: &str) -> bool {
    if !is_secret(name, value) || has_password(value) {
        return is_secret(name, value);
    }
    let upper = name.to_uppercase();
    let words: Vec<_> = upper.split(|c: char| !c.is_ascii_alphanumeric()).collect();
    let last = words.last().copied().unwrap_or_default();
    let is_switch = matches!(
        value.to_lowercase().as_str(),
        "true" | "false" | "yes" | "no" | "on" | "off"
    );
    // A short number is a password only if the name says so plainly.
    let is_number = value.len() < 6 && value.chars().all(|c| c.is_ascii_digit());
    let is_plain = last.ends_with("PASSWORD") || last.ends_with("PASS") || last.ends_with("PWD");
    let contains_word =
        |word: &&str| WORDS.iter().any(|secret| word.contains(secret)) && !OTHER_WORDS.contains(word);
    !is_switch && (!is_number || is_plain) && !KINDS.contains(&last) && words.iter().any(contains_word)
}

/// Whether a variable looks like a password. Some ordinary settings do too.
pub fn is_secret(name: &str, value: &str) -> bool {
    let name = name.to_uppercase();
    !value.is_empty() && (WORDS.iter().any(|word| name.contains(word)) || has_password(value))
}

/// A warning that lists the variables and fields of an app that look like secrets, without their values.
pub fn warning(app: &Value) -> Option<String> {
    let variables = fields(&app["env"]);
    let variables = variables.map(|(name, value)| (name.as_str(), value.as_str().unwrap_or_default()));
    let options = items(&app["container"]["docker"]["parameters"]).filter_map(named_value);
    let named = variables
        .chain(options)
        .filter(|(name, value)| is_password(name, value));
    let others = fields(app).filter(|(field, value)| *field != "env" && has_password(&value.to_string()));
    let names = named.map(|(name, _)| name);
    let names: Vec<_> = names.chain(others.map(|(field, _)| field.as_str())).collect();
    let names = names.join(", ");
    (!names.is_empty()).then(|| {
        format!("{names}: this looks like a secret. Move it into a Secret before you commit the app")
    })
}

/// Whether a text contains a URL with a password, such as `http://USER:PASSWORD@example.org`.
fn has_password(text: &str) -> bool {
    text.split("://").skip(1).any(|rest| {
        let end = rest.find(|c: char| c.is_whitespace() || "/?#\"'".contains(c));
        let user = rest[..end.unwrap_or(rest.len())].rsplit_once('@');
        let password = user.and_then(|(user, _)| user.split_once(':'));
        password.is_some_and(|(_, password)| !password.is_empty())
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::json::remove_null;

    #[test]
    fn a_new_secret_has_another_name_than_those_of_the_app() {
        let reads = |name: &str| serde_json::from_value(json!({"secretRef": {"name": name}})).unwrap();
        for (read, expected) in [
            (vec![], "web-env"),
            (vec![reads("db")], "web-env"),
            (vec![reads("web-env"), reads("web-env-2")], "web-env-2-2"),
        ] {
            assert_eq!(secret_name("web", &read), expected);
        }
    }

    #[test]
    fn secrets_are_recognised_by_names_and_urls() {
        let url = "postgres://ann:sesame@db.example/shop";
        let env = json!({"DB_PASSWORD": "sesame", "api_key": "x", "COLOR": "red"});
        let urls = json!({"cmd": format!("run --db={url} -v"), "uris": ["http://ann:x@example.org/a"]});
        let harmless = json!({"TOKEN": "", "KEY": {"secret": "x"}, "HOME": "http://ann@example.org:80/"});
        let with_options = |options: Value| json!({"container": {"docker": {"parameters": options}}});
        let options = json!([
            {"key": "env", "value": "DB_PASSWORD=sesame"}, {"key": "log-opt", "value": "splunk-token=sesame"},
            {"key": "label", "value": "tier=web"}, {"key": "env", "value": "API_TOKEN"},
        ]);
        let table = [
            (json!({"env": env}), "DB_PASSWORD, api_key:"),
            (json!({"env": {"DATABASE": url}}), "DATABASE:"),
            (urls, "cmd, uris:"),
            (json!({"env": harmless}), ""),
            (with_options(options), "DB_PASSWORD, splunk-token:"),
            (with_options(json!([{"key": "x"}])), ""),
            (json!({"cmd": "curl http://example.org:80/a:b@c"}), ""),
        ];
        for (app, expected) in table {
            let warning = warning(&app).unwrap_or_default();
            assert!(warning.starts_with(expected), "{app}: {warning}");
            assert_eq!(warning.is_empty(), expected.is_empty(), "{app}: {warning}");
            assert!(!warning.contains("sesame"), "{warning}");
        }
    }

    #[test]
    fn ordinary_settings_stay_in_the_app() {
        for (name, value, expected) in [
            ("CASSANDRA_KEYSPACE", "ledger", false),
            ("NUM_TOKENS", "256", false),
            ("SECRETS_ENABLED", "false", false),
            ("KEY_CONVERTER", "org.example.JsonConverter", false),
            ("COMPASS_URL", "http://compass.example/", false),
            ("PASSWORD_FILE", "/run/password", false),
            ("MAX_PASSWORD_TRIES", "5", false),
            ("DB_PASSWORD", "1234", true),
            ("SECRET_KEY_BASE", "f00d", true),
            ("splunk-token", "sesame", true),
            ("apiKey", "sesame", true),
            ("KEYSTORE_PASSWORD", "sesame", true),
            ("COMPASS_URL", "http://ann:sesame@compass.example/", true),
        ] {
            assert_eq!(is_password(name, value), expected, "{name}={value}");
        }
    }

    #[test]
    fn variables_of_docker_become_variables_of_the_app() {
        let option = |key: &str, value: &str| json!({"key": key, "value": value});
        let app = |options: &[Value], env: Value| {
            let mut app = json!({"container": {"docker": {"image": "web:1"}}});
            if !options.is_empty() {
                app["container"]["docker"]["parameters"] = json!(options);
            }
            if !env.is_null() {
                app["env"] = env;
            }
            app
        };
        let (color, host) = (option("env", "COLOR=a=b"), option("env", "FROM_SLAVE"));
        let label = option("label", "a=b");
        let table = [
            (app(&[], json!(null)), app(&[], json!(null))),
            (
                app(std::slice::from_ref(&color), json!({"COLOR": "red", "X": "1"})),
                app(&[], json!({"COLOR": "a=b", "X": "1"})),
            ),
            (
                app(&[host.clone(), color, label.clone()], json!(null)),
                app(&[host, label], json!({"COLOR": "a=b"})),
            ),
            (json!({"cmd": "x"}), json!({"cmd": "x"})),
        ];
        for (given, expected) in table {
            let mut unified = given.clone();
            unify_variables(&mut unified);
            remove_null(&mut unified);
            assert_eq!(unified, expected, "{given}");
        }
    }

    #[test]
    fn variables_that_look_like_passwords_move_into_a_secret() {
        let env = [("DB_PASSWORD", "sesame"), ("COLOR", "red"), ("MY KEY", "x")]
            .map(|(name, value)| (name.to_owned(), value));
        for (plain_secrets, expected) in [(true, json!(null)), (false, json!({"DB_PASSWORD": "sesame"}))] {
            let secrets = Secrets {
                secrets: None,
                plain_secrets,
            };
            let secret = secrets.collect(env.iter().map(|(name, value)| (name, *value)), "web-env");
            assert_eq!(json!(secret.map(|secret| secret.entries)), expected);
        }
    }
}
