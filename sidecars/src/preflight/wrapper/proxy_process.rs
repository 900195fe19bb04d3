//! Represents a container whose processes the slave cannot see, as on kind, where Docker runs outside the node.
//!
//! Mesos' executor gives up a task a minute after the process that Docker reports has gone, and makes HTTP and TCP checks in that process's
//! network namespace. So the wrapper reports its own process, which lives as long as `docker run`, and joins the container's network. It
//! gets the namespace from a short-lived second container in that network, over a socket in the work directory, which both can reach.

use std::fs::{self, File};
use std::io::{self, IoSlice, IoSliceMut};
use std::mem::MaybeUninit;
use std::os::fd::{AsFd as _, AsRawFd as _, OwnedFd};
use std::os::unix::net::UnixDatagram;
use std::os::unix::process::{ExitStatusExt as _, parent_id};
use std::path::Path;
use std::process::{Command, id};
use std::time::Duration;

use mesoscloud_common::cloud::preflight_failure::PreflightFailure;
use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer, SendAncillaryMessage,
    SendFlags, recvmsg, sendmsg,
};
use rustix::thread::{LinkNameSpaceType, UnshareFlags, move_into_link_name_space};
use tokio::net::UnixStream;
use tokio::time::sleep;

use super::error::Result;
use crate::preflight::engine::Engine;
use crate::preflight::engine::objects::Container;
use crate::preflight::install::{self, PROGRAM, unusable};

/// The label of a container with the process ids of the wrapper's caller and of the wrapper.
const LABEL: &str = "io.mesoscloud.process";
/// The directory with a copy of this program and the sockets: in the work directory, and at the root of the second container.
const DIRECTORY: &str = "network-helper";
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Whether the server at this socket is in the same PID namespace as this process. The kernel reports 0 for a peer that is outside.
pub async fn sees_peer(socket: &Path) -> io::Result<bool> {
    let engine = UnixStream::connect(socket)
        .await?
        .peer_cred()?
        .pid()
        .unwrap_or_default();
    let own = fs::read_link("/proc/self/ns/pid")?;
    Ok(fs::read_link(format!("/proc/{engine}/ns/pid")).is_ok_and(|namespace| namespace == own))
}

/// Copies this program to where the engine can mount it.
pub fn install(work_dir: &Path) -> std::result::Result<(), PreflightFailure> {
    let directory = work_dir.join(DIRECTORY);
    // It may not exist, or have the sockets of an earlier slave.
    let _ = fs::remove_dir_all(&directory);
    fs::create_dir(&directory).map_err(|error| unusable(&directory, &error))?;
    install::program(&directory)
}

/// The option of `docker run` that makes this process represent the container.
pub(super) fn label() -> String {
    format!("--label={LABEL}={}:{}", parent_id(), id())
}

/// The process id to report for a container, or 0 for none. Only the caller of `docker run` gets one: the slave would apply the task's
/// limits to the cgroup of that process, which is the slave's own.
pub(super) fn id_for_caller(container: &Container) -> u32 {
    let label = container
        .config
        .labels
        .get(LABEL)
        .filter(|_| container.state.running);
    // Some versions of Mesos call `docker inspect` through a shell.
    let mut callers = [Some(parent_id()), parent_of(parent_id())].into_iter().flatten();
    let process = callers.find_map(|caller| label?.strip_prefix(&format!("{caller}:"))?.parse().ok());
    process.unwrap_or_default()
}

fn parent_of(process: u32) -> Option<u32> {
    let status = fs::read_to_string(format!("/proc/{process}/status")).ok()?;
    let parent = status.lines().find_map(|line| line.strip_prefix("PPid:"))?;
    parent.trim().parse().ok()
}

/// Runs the client that is `attached` to the container, and returns its exit status. `helper` is another `docker run`.
///
/// A process's network is that of its first thread, so this has to run there.
pub(super) async fn run(
    attached: Command,
    helper: Command,
    engine: &Engine,
    name: &str,
    work_dir: &Path,
) -> Result<i32> {
    let mut client = tokio::process::Command::from(attached).spawn()?;
    let (directory, socket) = (work_dir.join(DIRECTORY), format!("{}.sock", id()));
    tokio::select! {
        _ = client.wait() => {}
        joined = join_network(helper, engine, name, &directory, &socket) => {
            if let Err(error) = joined && engine.is_running(name).await != Ok(false) {
                eprintln!(
                    "warning: MESOS_HTTP and MESOS_TCP health checks cannot reach this task: {error}. Docker's host must have {} at the \
                     same path as the node; otherwise use Marathon's checks, HTTP and TCP",
                    work_dir.display()
                );
            }
        }
    }
    // It may never have been created.
    let _ = fs::remove_file(directory.join(socket));
    let status = client.wait().await?;
    Ok(status
        .code()
        .unwrap_or_else(|| 128 + status.signal().unwrap_or_default()))
}

async fn join_network(
    mut helper: Command,
    engine: &Engine,
    name: &str,
    directory: &Path,
    socket: &str,
) -> Result {
    // Until the container's network is there, a check must not reach a port of the node.
    #[expect(deprecated, reason = "only the flag for file descriptors makes it unsafe")]
    rustix::thread::unshare(UnshareFlags::NEWNET)?;
    // The directory's own path can be too long for the address of a socket.
    let opened = File::open(directory)?;
    let receiver = UnixDatagram::bind(format!("/proc/self/fd/{}/{socket}", opened.as_raw_fd()))?;
    while !engine.is_running(name).await? {
        sleep(POLL_INTERVAL).await;
    }
    // This program is statically linked, so it runs in the task's own image, and nothing has to be pulled.
    helper
        .args(["--rm", "--user=0:0", "--cap-drop=ALL", "--workdir=/"])
        .arg(format!("--net=container:{name}"))
        .arg(format!("--volume={}:/{DIRECTORY}:ro", directory.display()))
        .arg(format!("--entrypoint=/{DIRECTORY}/{PROGRAM}"))
        .arg(engine.container(name).await?.image)
        .args([
            "preflight",
            "send-network",
            "--to",
            &format!("/{DIRECTORY}/{socket}"),
        ]);
    let output = tokio::process::Command::from(helper).output().await?;
    let network =
        receive(&receiver).ok_or_else(|| String::from_utf8_lossy(&output.stderr).trim().to_owned())?;
    Ok(move_into_link_name_space(
        network.as_fd(),
        Some(LinkNameSpaceType::Network),
    )?)
}

/// Sends the network namespace of this process to a socket.
pub fn send_network(to: &Path) -> io::Result<()> {
    let (network, socket) = (File::open("/proc/self/ns/net")?, UnixDatagram::unbound()?);
    socket.connect(to)?;
    let (files, mut space) = (
        [network.as_fd()],
        [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))],
    );
    let mut control = SendAncillaryBuffer::new(&mut space);
    control.push(SendAncillaryMessage::ScmRights(&files));
    sendmsg(&socket, &[IoSlice::new(&[0])], &mut control, SendFlags::empty())?;
    Ok(())
}

/// The file that has been sent to this socket, if any.
fn receive(socket: &UnixDatagram) -> Option<OwnedFd> {
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let mut control = RecvAncillaryBuffer::new(&mut space);
    recvmsg(
        socket,
        &mut [IoSliceMut::new(&mut [0])],
        &mut control,
        RecvFlags::DONTWAIT,
    )
    .ok()?;
    control.drain().find_map(|message| match message {
        RecvAncillaryMessage::ScmRights(mut files) => files.next(),
        _ => None,
    })
}
