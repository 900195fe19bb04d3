//! The node of the kind cluster, which is a Docker container. Programs that run on it reach the addresses of pods and
//! Services.

use std::process::Stdio;
use std::time::{Duration, SystemTime};

use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::process::{Child, Command};
use tokio::time::timeout;

use crate::pod::container_statuses;
use crate::wait::eventually;
use crate::{Context as _, Result, command};

/// Name of that Docker container.
pub const NAME: &str = "mesoscloud-control-plane";

/// Runs a program on the node; returns its standard output.
pub async fn run(arguments: &[&str], input: &str) -> Result<String> {
    command::run("docker", &[&["exec", "-i", NAME], arguments].concat(), input).await
}

/// Sends `text` to a TCP port and returns all that comes back, as `echo text | nc host port` would.
pub async fn netcat(host: &str, port: i32, text: &str) -> Result<String> {
    let script = "exec 3<>/dev/tcp/$0/$1 && cat >&3 && cat <&3";
    let port = port.to_string();
    let arguments = ["timeout", "10", "bash", "-c", script, host, &port];
    run(&arguments, text)
        .await
        .context(format!("{text} to {host}:{port}"))
}

/// Fetches a page from the node, following redirects; an error unless the status is below 400.
pub async fn curl(url: &str) -> Result<String> {
    run(&["curl", "-sS", "-f", "-L", "-m", "10", url], "").await
}

/// Fetches a page from inside a pod: in its network, with the node's own curl.
pub async fn curl_from_pod(pod: &Pod, url: &str) -> Result<String> {
    let pid = container_pid(&main_container_id(pod)?).await?;
    let curl = ["nsenter", "-t", &pid, "-n", "curl", "-sS", "-f", "-m", "10", url];
    run(&curl, "").await
}

/// Sends a signal, such as `SIGKILL`, to every process of a pod's main container. Its first process alone is often
/// just an init.
pub async fn signal_pod(pod: &Pod, signal: &str) -> Result {
    let sent = signal_container(&main_container_id(pod)?, signal).await;
    sent.context(format!("{signal} to {}", pod.name_any()))
}

/// Kills only the first process of a container, as a crash does, and waits until the container's other processes have ended too.
pub async fn crash_container(container: &str) -> Result {
    let processes = container_pids(container).await?.join(",");
    ctr(&["task", "kill", "--signal", "SIGKILL", container]).await?;
    eventually("all processes of the container have ended", async || {
        let left = run(&["sh", "-c", "ps -o pid=,comm= -p $0 || true", &processes], "").await?;
        Ok(left.is_empty().then_some(()).ok_or(left))
    })
    .await
}

/// Sends a signal to every process of a container.
pub async fn signal_container(container: &str, signal: &str) -> Result {
    if signal == "SIGKILL" {
        return ctr(&["task", "kill", "--all", "--signal", signal, container])
            .await
            .map(drop);
    }
    // runc sends other signals to the first process only, which may be a shell.
    let pids = container_pids(container).await?.join(" ");
    let script = format!("kill -s {} {pids}", signal.trim_start_matches("SIG"));
    run(&["sh", "-c", &script], "").await.map(drop)
}

/// Runs the command-line client of the node's container runtime.
async fn ctr(arguments: &[&str]) -> Result<String> {
    run(&[&["ctr", "-n", "k8s.io"], arguments].concat(), "").await
}

/// Runs a program in a container of a pod; returns its standard output.
pub async fn exec_in_container(container: &str, arguments: &[&str]) -> Result<String> {
    let exec = ["task", "exec", "--exec-id", "e2e", container];
    ctr(&[&exec[..], arguments].concat()).await
}

/// A shell on the node that sends SIGKILL to a process as soon as it reads a line. It is started beforehand, so that
/// the start of `docker exec` does not delay the signal.
pub struct PreparedKill(Child);

/// Prepares a SIGKILL of a process of the node.
pub async fn prepare_kill(pid: &str) -> Result<PreparedKill> {
    let script = format!("echo ready; read -r line; date +%s.%N; kill -9 {pid}");
    let mut child = Command::new("docker")
        .args(["exec", "-i", NAME, "sh", "-c", &script])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .kill_on_drop(true)
        .spawn()?;
    let mut output = [0; 6];
    let stdout = child.stdout.as_mut().context("no output")?;
    stdout.read_exact(&mut output).await?;
    (&output == b"ready\n").then_some(()).context("not ready")?;
    Ok(PreparedKill(child))
}

impl PreparedKill {
    /// Sends the signal. Returns the time just before it, by the clock that the machine and its containers share.
    pub async fn kill(mut self) -> Result<SystemTime> {
        let mut stdin = self.0.stdin.take().context("no input")?;
        stdin.write_all(b"now\n").await?;
        let output = timeout(Duration::from_secs(60), self.0.wait_with_output()).await??;
        (output.status.success())
            .then_some(())
            .context("it could not be killed")?;
        let seconds: f64 = String::from_utf8_lossy(&output.stdout).trim().parse()?;
        Ok(SystemTime::UNIX_EPOCH + Duration::from_secs_f64(seconds))
    }
}

/// Stops the processes of the API server with SIGSTOP, or lets them continue.
pub async fn pause_api_server(pause: bool) -> Result {
    let signal = if pause { "-STOP" } else { "-CONT" };
    run(&["pkill", signal, "-x", "kube-apiserver"], "")
        .await
        .map(drop)
}

/// Gives an image of the node another name.
pub async fn tag_image(image: &str, name: &str) -> Result {
    let [image, name] = [image, name].map(|i| match i.split_once('/') {
        None => format!("docker.io/library/{i}"),
        Some(("localhost", _)) => i.to_owned(),
        Some(_) => format!("docker.io/{i}"),
    });
    ctr(&["images", "tag", "--force", &image, &name]).await.map(drop)
}

/// Brings an image of the machine's Docker to the node, where pods find it.
pub async fn load_image(image: &str) -> Result {
    let load = format!("docker save {image} | docker exec -i {NAME} ctr -n k8s.io images import -");
    command::run("sh", &["-c", &load], "").await.map(drop)
}

/// Process id, on the node, of a container's first process.
pub async fn container_pid(container: &str) -> Result<String> {
    let tasks = ctr(&["task", "ls"]).await?;
    let line = tasks.lines().find(|line| line.starts_with(container));
    let pid = line.and_then(|line| line.split_whitespace().nth(1));
    Ok(pid
        .context(format!("container {container} has no process"))?
        .to_owned())
}

/// Process ids, on the node, of all processes of a container.
pub async fn container_pids(container: &str) -> Result<Vec<String>> {
    let processes = ctr(&["task", "ps", container]).await?;
    let pids = processes
        .lines()
        .skip(1)
        .filter_map(|line| line.split_whitespace().next());
    Ok(pids.map(str::to_owned).collect())
}

/// Process id, on the node, of a container's program: its first process, or the child of the first process if that is a
/// shell which restarts the program.
pub async fn program_pid(container: &str) -> Result<String> {
    let script = "[ \"$(cat /proc/$0/comm)\" = sh ] && pgrep -P $0 || echo $0";
    let found = run(&["bash", "-c", script, &container_pid(container).await?], "").await?;
    Ok(found.trim().to_owned())
}

/// Resident memory of a container's first process, in KiB.
pub async fn resident_kib(container: &str) -> Result<u64> {
    let pid = container_pid(container).await?;
    let resident = run(&["ps", "-o", "rss=", "-p", &pid], "").await?;
    Ok(resident.trim().parse()?)
}

/// Id of a pod's main container.
pub fn main_container_id(pod: &Pod) -> Result<String> {
    let main = pod.spec.as_ref().and_then(|spec| spec.containers.first());
    container_id(pod, &main.context("a pod has a container")?.name)
}

/// Id of a pod's container with this name, which may be a sidecar.
pub fn container_id(pod: &Pod, name: &str) -> Result<String> {
    let mut statuses = container_statuses(pod);
    let status = statuses.find(|status| status.name == name);
    let id = status.and_then(|status| status.container_id.as_deref()?.strip_prefix("containerd://"));
    let id = id.context(format!("container {name} of {} does not run", pod.name_any()))?;
    Ok(id.to_owned())
}
