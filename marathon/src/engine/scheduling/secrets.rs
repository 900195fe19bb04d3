//! The values of the secrets that waiting apps need, and how they reach a task. They are only ever in memory, and in the call that
//! launches the task.
//!
//! Mesos' own secrets need isolators that few agents have, are ignored without them, and do not exist for Docker. So every value is an
//! environment variable, and the task's shell writes those of files before it runs the app's command.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Write as _};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::definition::ContainerKind;
use mesoscloud_marathon_api::error::excerpt;
use serde_json::{Map, Value};

use crate::mesos::{CommandInfo, Secret, SecretData, Variable};

/// How many bytes the secrets of one task can take in its environment. Linux allows a variable 128 KiB, and Mesos passes all of them on
/// in one, as JSON.
pub const MAX_TASK_SECRET_BYTES: usize = 64 << 10;
/// How many bytes they can take in that JSON, which leaves room for the app's other variables.
const MAX_ESCAPED_BYTES: usize = 96 << 10;
/// How many bytes they can take in that JSON for a task outside Docker: Mesos' command executor passes them twice in one argument.
const MAX_ESCAPED_COMMAND_BYTES: usize = 61 << 10;
/// The beginning of the variables that carry files.
const FILE_VARIABLE: &str = "MARATHON_SECRET_FILE_";

/// The content of a secret's file.
#[derive(PartialEq)]
pub struct SecretValue {
    bytes: Vec<u8>,
    /// Whether a variable can contain it.
    is_text: bool,
    /// Whether Mesos can parse it as Docker's `config.json`. Otherwise a task's status would quote a part of it.
    is_docker_config: bool,
    /// A format for which `printf` writes it.
    format: String,
}

impl fmt::Debug for SecretValue {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("SecretValue")
    }
}

impl From<Vec<u8>> for SecretValue {
    fn from(bytes: Vec<u8>) -> Self {
        let mut format = String::new();
        for byte in &bytes {
            if (byte.is_ascii_graphic() || *byte == b' ') && !b"%-\\".contains(byte) {
                format.push((*byte).into());
            } else {
                // Writing to a string cannot fail.
                let _ = write!(format, "\\{byte:03o}");
            }
        }
        let is_text = !bytes.contains(&0) && str::from_utf8(&bytes).is_ok();
        Self {
            is_docker_config: is_docker_config(&bytes),
            bytes,
            is_text,
            format,
        }
    }
}

/// Mesos expects an object for each registry, below `auths` or, in the older format, at the top level (`docker/spec.cpp`).
fn is_docker_config(bytes: &[u8]) -> bool {
    serde_json::from_slice::<Map<String, Value>>(bytes).is_ok_and(|config| {
        let registries = config.get("auths").and_then(Value::as_object).unwrap_or(&config);
        registries.values().all(Value::is_object)
    })
}

/// The result of reading each source: its value, or why it has none.
#[derive(Debug, Default, PartialEq)]
pub struct Secrets(pub BTreeMap<String, Result<SecretValue, String>>);

/// The secrets of one task.
#[derive(Default)]
pub struct TaskSecrets<'a> {
    variables: Vec<(&'a str, &'a SecretValue)>,
    files: Vec<(&'a str, &'a SecretValue)>,
    pull_config: Option<&'a SecretValue>,
}

/// The sources of the secrets that an app's tasks use.
pub fn sources(app: &App) -> BTreeSet<&str> {
    let names = app
        .secret_variables()
        .chain(app.secret_files())
        .map(|(_, name)| name);
    let secrets = names
        .chain(app.pull_secret())
        .filter_map(|name| app.secrets.get(name));
    secrets.map(|secret| secret.source.as_str()).collect()
}

impl Secrets {
    /// The secrets of an app's next task, or why it cannot be launched.
    pub fn of<'a>(&'a self, app: &'a App) -> Result<TaskSecrets<'a>, String> {
        if app.secrets.is_empty() {
            return Ok(TaskSecrets::default());
        }
        let mut secrets = TaskSecrets::default();
        for (variable, name) in app.secret_variables() {
            let value = self.value(app, name)?;
            if !value.is_text {
                return Err(format!(
                    "the secret {} is not text, so it can only be used as a file",
                    excerpt(name)
                ));
            }
            secrets.variables.push((variable, value));
        }
        for (path, name) in app.secret_files() {
            secrets.files.push((path, self.value(app, name)?));
        }
        if let Some(name) = app.pull_secret() {
            let value = self.value(app, name)?;
            if !value.is_docker_config {
                return Err(format!(
                    "the secret {} is not a Docker config.json: pullConfig needs a JSON object whose auths has an object for each registry",
                    excerpt(name)
                ));
            }
            secrets.pull_config = Some(value);
        }
        let variables = secrets.variables.iter().map(|(_, value)| value.bytes.as_slice());
        let files = secrets.files.iter().map(|(_, value)| value.format.as_bytes());
        let values = variables.chain(files);
        if values.clone().map(<[u8]>::len).sum::<usize>() > MAX_TASK_SECRET_BYTES {
            return Err(format!(
                "the secrets of a task can have at most {MAX_TASK_SECRET_BYTES} bytes in total, and each non-printable byte in a file \
                 counts as four"
            ));
        }
        let limit = match app.container_kind() {
            Some(ContainerKind::Docker) => MAX_ESCAPED_BYTES,
            _ => MAX_ESCAPED_COMMAND_BYTES,
        };
        if values.flatten().copied().map(escaped_length).sum::<usize>() > limit {
            return Err(format!(
                "the secrets of this task can have at most {limit} bytes in total when they are escaped as JSON"
            ));
        }
        Ok(secrets)
    }

    fn value(&self, app: &App, name: &str) -> Result<&SecretValue, String> {
        let source = app.secrets.get(name).map_or("", |secret| &secret.source);
        let problem = match self.0.get(source) {
            Some(Ok(value)) => return Ok(value),
            Some(Err(error)) => error,
            None => "it has not been read yet",
        };
        Err(format!(
            "the secret {} ({}) is not available: {problem}",
            excerpt(name),
            excerpt(source)
        ))
    }
}

/// How many bytes one byte of a string takes in JSON.
fn escaped_length(byte: u8) -> usize {
    match byte {
        b'"' | b'\\' | b'/' | b'\n' | b'\r' | b'\t' => 2,
        _ if byte.is_ascii_control() => 6,
        _ => 1,
    }
}

impl TaskSecrets<'_> {
    /// Adds the variables to a task's command, and has it write the files first. Without `cmd`, the app has no image, and the first of
    /// its arguments is the program.
    pub fn add_to(&self, command: &mut CommandInfo) {
        let variables = self.variables.iter().map(|(name, value)| Variable {
            name: (*name).to_owned(),
            value: String::from_utf8_lossy(&value.bytes).into_owned(),
        });
        command.environment.variables.extend(variables);
        if self.files.is_empty() {
            return;
        }
        let mut script = String::new();
        for (index, (path, value)) in self.files.iter().enumerate() {
            let name = format!("{FILE_VARIABLE}{index}");
            let directory = path
                .rsplit_once('/')
                .filter(|(directory, _)| !directory.is_empty());
            let mkdir = directory.map(|(directory, _)| format!("mkdir -p {} && ", shell_path(directory)));
            let (mkdir, file) = (mkdir.unwrap_or_default(), shell_path(path));
            // Writing to a string cannot fail.
            let _ = writeln!(
                script,
                "({mkdir}umask 077 && printf \"${name}\" > {file}) || exit; unset {name}"
            );
            let value = value.format.clone();
            command.environment.variables.push(Variable { name, value });
        }
        if command.shell {
            command.value = Some(script + command.value.as_deref().unwrap_or_default());
        } else {
            let shell = ["sh", "-c", &(script + "exec \"$@\""), "sh"].map(str::to_owned);
            command.arguments.splice(..0, shell);
            command.value = Some("/bin/sh".to_owned());
        }
    }

    pub fn pull_config(&self) -> Option<Secret> {
        let data = STANDARD.encode(&self.pull_config?.bytes);
        Some(Secret::Value {
            value: SecretData { data },
        })
    }
}

/// A path as one word for the shell. A relative one is in the sandbox, which need not be the working directory of an image.
fn shell_path(path: &str) -> String {
    let start = if path.starts_with('/') {
        ""
    } else {
        "\"${MESOS_SANDBOX:-.}\"/"
    };
    format!("{start}'{}'", path.replace('\'', "'\\''"))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;
    use std::process::Command;

    use serde_json::json;

    use super::*;
    use crate::engine::scheduling::task_info::{Launch, task_info};
    use crate::engine::tasks::task::Task;

    fn app(mut fields: Value) -> App {
        fields["secrets"] = json!({"s": {"source": "/db/password"}, "unused": {"source": "missing"}});
        App::read(None, Some("/a"), &fields).unwrap()
    }

    fn with_file(path: &str, mut fields: Value) -> App {
        fields["container"] = json!({"type": "MESOS", "volumes": [{"containerPath": path, "secret": "s"}]});
        app(fields)
    }

    fn secrets(value: Result<Vec<u8>, &str>) -> Secrets {
        let value = value.map(SecretValue::from).map_err(str::to_owned);
        Secrets([("/db/password".to_owned(), value)].into())
    }

    #[test]
    fn a_real_shell_writes_every_byte_of_a_file_and_then_runs_the_program() {
        let script = "echo \"$0 $1$MARATHON_SECRET_FILE_0\" # a comment";
        let all_bytes: Vec<u8> = b"-n %s \\1"
            .iter()
            .copied()
            .chain(0..=255)
            .chain(*b"\n1\n")
            .collect();
        for (path, program, content, output) in [
            ("pw", json!({"cmd": script}), all_bytes.clone(), "sh \n"),
            (
                "-a b/it's $HOME `x`",
                json!({"args": ["sh", "-c", script, "x", "y z"]}),
                all_bytes,
                "x y z\n",
            ),
            ("empty", json!({"cmd": script}), Vec::new(), "sh \n"),
        ] {
            let (app, secrets) = (with_file(path, program), secrets(Ok(content.clone())));
            let launch = Launch {
                secrets: secrets.of(&app).unwrap(),
                ..Launch::default()
            };
            let command = task_info(&app, &Task::default(), launch).command;
            let value = command.value.unwrap();
            let mut process = Command::new(if command.shell { "sh" } else { &value });
            if command.shell {
                process.args(["-c", &value]);
            } else {
                process.args(&command.arguments[1..]);
            }
            let sandbox = tempfile::tempdir().unwrap();
            process.envs(
                command
                    .environment
                    .variables
                    .iter()
                    .map(|it| (&it.name, &it.value)),
            );
            let printed = process.env("MESOS_SANDBOX", sandbox.path()).output().unwrap();
            assert_eq!(String::from_utf8_lossy(&printed.stdout), output, "{printed:?}");
            let file = sandbox.path().join(path);
            assert_eq!(std::fs::read(&file).unwrap(), content);
            assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o600);
        }
    }

    #[test]
    fn a_pull_config_that_mesos_would_quote_in_an_error_is_held_back() {
        let docker = json!({"image": "i", "pullConfig": {"secret": "s"}});
        let app = app(json!({"container": {"type": "MESOS", "docker": docker}}));
        for (text, is_valid) in [
            (
                r#"{"auths": {"r": {"auth": "hunter2"}}, "credsStore": "x"}"#,
                true,
            ),
            ("{\"r\": {\"auth\": \"hunter2\"}}\n", true),
            ("{}", true),
            (r#"{"auths": {"r" {"auth": "hunter2"}}}"#, false),
            (r#"{"auths": {}} hunter2"#, false),
            (r#"{"auths": {"r": "hunter2"}}"#, false),
            (r#"{"auths": "hunter2"}"#, false),
            (r#"{"auth": "hunter2"}"#, false),
            (r#"["hunter2"]"#, false),
            (r#""hunter2""#, false),
            ("hunter2", false),
            ("", false),
        ] {
            let error = secrets(Ok(text.into())).of(&app).err();
            assert_eq!(error.is_none(), is_valid, "{text}");
            if let Some(error) = error {
                assert!(error.starts_with("the secret s is not") && !error.contains("hunter2"));
            }
        }
    }

    #[test]
    fn a_secret_that_cannot_reach_the_task_is_named() {
        let variable = app(json!({"env": {"A": {"secret": "s"}}, "container": {"docker": {"image": "i"}}}));
        let file = app(
            json!({"container": {"docker": {"image": "i"}, "volumes": [{"containerPath": "pw", "secret": "s"}]}}),
        );
        let command = with_file("pw", json!({}));
        for (app, value, expected) in [
            (&command, Ok(vec![b'a'; 60 << 10]), ""),
            (
                &command,
                Ok((0..=255).cycle().take(20_000).collect()),
                "62464 bytes",
            ),
            (&variable, Ok(vec![b'a'; MAX_TASK_SECRET_BYTES]), ""),
            (&variable, Ok(vec![b'\n'; MAX_ESCAPED_BYTES / 2]), ""),
            (
                &variable,
                Ok(vec![1; MAX_ESCAPED_BYTES / 6 + 1]),
                "escaped as JSON",
            ),
            (
                &file,
                Ok(vec![b'"'; MAX_ESCAPED_BYTES / 2 + 1]),
                "escaped as JSON",
            ),
            (
                &variable,
                Ok(vec![b'a'; MAX_TASK_SECRET_BYTES + 1]),
                "65536 bytes",
            ),
            (&variable, Ok(vec![0]), "the secret s is not text"),
            (&variable, Ok(vec![255]), "the secret s is not text"),
            (
                &variable,
                Err("no file"),
                "the secret s (/db/password) is not available: no file",
            ),
            (&file, Ok(vec![0; MAX_TASK_SECRET_BYTES / 4]), ""),
            (&file, Ok(vec![0; MAX_TASK_SECRET_BYTES / 4 + 1]), "65536 bytes"),
        ] {
            let error = secrets(value).of(app).err().unwrap_or_default();
            assert!(
                error.contains(expected) && error.is_empty() == expected.is_empty(),
                "{error}"
            );
            assert_eq!(sources(app), ["/db/password"].into());
        }
    }
}
