//! The `docker` program, called as Mesos calls it (src/docker/docker.cpp).

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use rustix::process::Pid;
use serde_json::Value;
use tokio::process::Command;
use tokio::time::{sleep, timeout};

use crate::messages::{Container, Task, Volume};

/// An inspection that takes longer is killed and repeated.
pub const INSPECT_TIMEOUT: Duration = Duration::from_secs(5);
const INSPECT_INTERVAL: Duration = Duration::from_millis(500);

/// A container, and the program that runs it.
#[derive(Clone)]
pub struct Docker {
    program: String,
    socket: String,
    pub container: String,
    sandbox: String,
    /// Where the container sees its sandbox.
    mapped_directory: String,
}

/// The result of `docker inspect` for a container that has started.
pub struct Inspection {
    /// Everything that the command has printed.
    pub output: Vec<u8>,
    pub process: Option<Pid>,
    pub address: Option<String>,
}

impl Inspection {
    /// Requires the same fields as Mesos. Returns `None` if the container has not started yet.
    fn parse(output: Vec<u8>) -> Result<Option<Self>> {
        let [container]: [Value; 1] = serde_json::from_slice(&output)?;
        let text = |path: &str| {
            let found = container.pointer(path).and_then(Value::as_str);
            found.with_context(|| format!("The inspection lacks {path}"))
        };
        text("/Id").and(text("/Name"))?;
        let process = container["State"]["Pid"].as_i64();
        let process = process.context("The inspection lacks /State/Pid")?;
        let address = text("/HostConfig/NetworkMode")
            .and_then(|network| text(&format!("/NetworkSettings/Networks/{network}/IPAddress")))
            .or_else(|_| text("/NetworkSettings/IPAddress"))?;
        let has_started = text("/State/StartedAt")? != "0001-01-01T00:00:00Z";
        Ok(has_started.then_some(Self {
            output,
            process: Pid::from_raw(process.try_into()?),
            address: (!address.is_empty()).then(|| address.to_owned()),
        }))
    }
}

impl Docker {
    pub fn from_flags() -> Result<Self> {
        let flag = |name| {
            let start = format!("--{name}=");
            let value =
                std::env::args().find_map(|argument| argument.strip_prefix(&start).map(str::to_owned));
            value.with_context(|| format!("{start} is missing"))
        };
        Ok(Self {
            program: flag("docker")?,
            socket: flag("docker_socket")?,
            container: flag("container")?,
            sandbox: flag("sandbox_directory")?,
            mapped_directory: flag("mapped_directory")?,
        })
    }

    /// A call of `docker`, which is killed if the executor stops waiting for it.
    pub fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(&self.program);
        command
            .args(["-H", &format!("unix://{}", self.socket)])
            .args(arguments);
        command.stdin(Stdio::null()).kill_on_drop(true);
        command
    }

    /// Inspects the container until it has started. Fails if the output is invalid.
    pub async fn wait_until_started(&self) -> Result<Inspection> {
        let docker = self
            .command(&["inspect", "--type=container", &self.container])
            .into_std();
        // Older versions of Mesos call it through a shell, and older shells stay its parent.
        let mut inspect = Command::new("/bin/sh");
        inspect
            .args(["-c", r#""$0" "$@"; exit $?"#])
            .arg(docker.get_program())
            .args(docker.get_args())
            .kill_on_drop(true);
        loop {
            if let Ok(Ok(output)) = timeout(INSPECT_TIMEOUT, inspect.output()).await
                && output.status.success()
                && let Some(inspection) = Inspection::parse(output.stdout)?
            {
                return Ok(inspection);
            }
            sleep(INSPECT_INTERVAL).await;
        }
    }

    /// `docker run` with everything that the task asks for.
    pub fn run(&self, task: &Task) -> Result<Command> {
        let container = task.container.as_ref().context("The task has no container")?;
        let docker = container
            .docker
            .as_ref()
            .context("The container is none of Docker")?;
        let mut run = self.command(&["run"]);
        run.args(docker.privileged.then_some("--privileged"));
        let shares = (task.scalar("cpus") * 1024.0).max(2.0).floor();
        let bytes = task.scalar("mem").max(32.0).floor() * 1024.0 * 1024.0;
        run.args([
            "--cpu-shares",
            &shares.to_string(),
            "--memory",
            &bytes.to_string(),
        ]);
        let variables = task.command.environment.variables.iter();
        let mut variables: BTreeMap<_, _> = variables.map(|it| (it.name.as_str(), &it.value)).collect();
        variables.insert("MESOS_SANDBOX", &self.mapped_directory);
        variables.insert("MESOS_CONTAINER_NAME", &self.container);
        for (name, value) in variables {
            run.args(["-e", &format!("{name}={value}")]);
        }
        for volume in &container.volumes {
            run.args(["-v", &self.mount(volume)?]);
        }
        run.args(["-v", &format!("{}:{}", self.sandbox, self.mapped_directory)]);
        run.args(["--net", &network(container, &docker.network)?]);
        for port in &docker.port_mappings {
            let mapping = format!("{}:{}/{}", port.host_port, port.container_port, port.protocol);
            run.args(["-p", &mapping]);
        }
        if task.command.shell {
            run.args(["--entrypoint", "/bin/sh"]);
        }
        run.args(["--name", &self.container]);
        for parameter in &docker.parameters {
            run.arg(format!("--{}={}", parameter.key, parameter.value));
        }
        run.arg(&docker.image);
        if task.command.shell {
            run.arg("-c").args(&task.command.value);
        } else {
            run.args(&task.command.value).args(&task.command.arguments);
        }
        Ok(run)
    }

    /// The value of `-v` for a volume. A relative path is in the sandbox, on either side.
    fn mount(&self, volume: &Volume) -> Result<String> {
        let source = volume.host_path.as_ref().context("A volume has no host path")?;
        let target = &volume.container_path;
        ensure!(
            source.starts_with('/') || target.starts_with('/'),
            "The paths '{source}' and '{target}' of a volume are both relative"
        );
        Ok(format!(
            "{}:{}:{}",
            Path::new(&self.sandbox).join(source).display(),
            Path::new(&self.mapped_directory).join(target).display(),
            volume.mode.to_lowercase()
        ))
    }
}

/// Docker's name for the container's network.
fn network(container: &Container, mode: &str) -> Result<String> {
    if mode != "USER" {
        return Ok(mode.to_lowercase());
    }
    let name = container.network_infos.first().and_then(|it| it.name.clone());
    name.context("The user network has no name")
}
