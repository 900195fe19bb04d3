//! The `docker` program, called as Mesos calls it.

use std::path::Path;
use std::process::Stdio;

use anyhow::{Context as _, Result};
use tokio::process::Command;

use crate::messages::Task;

/// The image on which the agent's own is based. It has the programs for health checks.
const BASE_IMAGE: &str = "testbed/base:1";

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

    /// Calls docker with the sandbox as its home, where it finds a `.dockercfg` or `.docker/config.json`.
    pub fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(&self.program);
        command
            .args(["-H", &format!("unix://{}", self.socket)])
            .args(arguments);
        command.env("HOME", &self.sandbox).stdin(Stdio::null());
        command
    }

    pub async fn has_started(&self) -> bool {
        // A container that has not started yet has the year 1 there.
        let started = self.inspect("{{.State.StartedAt}}").await;
        started.is_some_and(|time| !time.starts_with("0001-"))
    }

    /// A shell in the container's network, for at most this many seconds.
    ///
    /// Mesos enters the network through the process id that Docker reports. On kind, Docker runs outside the node, where that id means
    /// nothing, so a second container joins the network instead. Only that Docker has its image: with any other, a slave that does not see
    /// the process fails the check, as it does with Mesos' own executor.
    pub async fn shell_in_network(&self, seconds: f64) -> Option<Command> {
        let inspected = self.inspect("{{.State.Pid}} {{.Id}}").await?;
        let (process, id) = inspected.split_once(' ')?;
        let cgroups = std::fs::read_to_string(format!("/proc/{process}/cgroup"));
        if cgroups.is_ok_and(|cgroups| cgroups.contains(id)) {
            let mut command = Command::new("nsenter");
            command.args(["--net", "--target", process, "bash"]);
            return Some(command);
        }
        let network = format!("--network=container:{id}");
        let mut command = self.command(&["run", "--rm", "--pull=never", &network, BASE_IMAGE]);
        // The container would outlive a client that is killed.
        command.args(["timeout", &seconds.to_string(), "bash"]);
        Some(command)
    }

    async fn inspect(&self, format: &str) -> Option<String> {
        let inspect = ["inspect", "--type=container", "--format", format, &self.container];
        let output = self.command(&inspect).output().await.ok()?;
        let text = String::from_utf8(output.stdout).ok()?;
        output.status.success().then(|| text.trim().to_owned())
    }

    /// `docker run` with everything that the task asks for.
    pub fn run(&self, task: &Task) -> Result<Command> {
        let container = task.container.as_ref().context("The task has no container")?;
        let docker = container
            .docker
            .as_ref()
            .context("The container is none of Docker")?;
        let mut arguments = vec![
            "run".to_owned(),
            format!("--name={}", self.container),
            format!("--cpu-shares={:.0}", (task.scalar("cpus") * 1024.0).max(2.0)),
            format!("--memory={:.0}m", task.scalar("mem").max(32.0)),
            format!("--net={}", docker.network.to_lowercase()),
            format!("--privileged={}", docker.privileged),
            format!("--volume={}:{}", self.sandbox, self.mapped_directory),
        ];
        let mut add = |option: &str, value: String| arguments.push(format!("--{option}={value}"));
        for variable in &task.command.environment.variables {
            add("env", format!("{}={}", variable.name, variable.value));
        }
        add("env", format!("MESOS_SANDBOX={}", self.mapped_directory));
        add("env", format!("MESOS_CONTAINER_NAME={}", self.container));
        for volume in &container.volumes {
            let mode = volume.mode.to_lowercase();
            // A relative path is in the sandbox, where persistent volumes are.
            let source = Path::new(&self.sandbox).join(&volume.host_path);
            add(
                "volume",
                format!("{}:{}:{mode}", source.display(), volume.container_path),
            );
        }
        for port in &docker.port_mappings {
            add(
                "publish",
                format!("{}:{}/{}", port.host_port, port.container_port, port.protocol),
            );
        }
        for parameter in &docker.parameters {
            add(&parameter.key, parameter.value.clone());
        }
        if task.command.shell {
            add("entrypoint", "/bin/sh".to_owned());
        }
        arguments.push(docker.image.clone());
        arguments.extend(task.command.shell.then(|| "-c".to_owned()));
        arguments.extend(task.command.value.clone());
        arguments.extend(task.command.arguments.iter().cloned());
        Ok(self.command(&arguments.iter().map(String::as_str).collect::<Vec<_>>()))
    }
}
