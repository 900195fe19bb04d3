//! Keeps HAProxy's listening sockets open while it restarts, so that clients that connect meanwhile wait and
//! are not refused.
//!
//! HAProxy hands them over, and requests them when it starts (`-x`), as for its own reloads (src/sock.c and
//! src/cli.c of 3.0). The answer to `_getsocks` is the number of sockets, and then the sockets themselves
//! with six bytes for each, which are zero if `bind` names neither a network namespace nor an interface.

use std::io::{self, IoSlice, IoSliceMut};
use std::mem::MaybeUninit;
use std::os::fd::{AsFd as _, OwnedFd};
use std::path::Path;
use std::time::Duration;

use rustix::cmsg_space;
use rustix::net::{
    AddressFamily, RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer,
    SendAncillaryMessage, SendFlags, getsockname, recvmsg, sendmsg,
};
use rustix::process::{Resource, getrlimit, setrlimit};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, Interest};
use tokio::net::{UnixListener, UnixStream};
use tokio::time::{Instant, interval, sleep, timeout};

use super::socket::WORKER_SOCKET;
use crate::haproxy::LISTENERS_SOCKET;

const REQUEST: &[u8] = b"_getsocks\n";
/// The bytes that HAProxy sends with each socket.
const DESCRIPTION: [u8; 6] = [0; 6];
/// Most sockets in one message (`MAX_SEND_FD`). Each message is acknowledged.
const MOST: usize = 252;
/// How often HAProxy is asked for its sockets.
const PACE: Duration = Duration::from_secs(1);
/// How long HAProxy may take to hand them over, or to take them back.
const ANSWER: Duration = Duration::from_secs(1);
/// How long a restart may take. After that, clients are refused, so that they try another proxy.
const RESTART: Duration = Duration::from_secs(5);

/// Keeps the sockets of the HAProxy whose command sockets are in `dir`, for the next one that starts there.
/// If that fails, HAProxy only creates new sockets.
pub async fn keep_listeners(dir: &Path) {
    // The apps proxy has a socket for each service port, and many container runtimes start with a limit of 1,024 files.
    let mut files = getrlimit(Resource::Nofile);
    files.current = files.maximum;
    if let Err(error) = setrlimit(Resource::Nofile, files) {
        tracing::warn!(%error, "failed to raise the limit on open files");
    }
    loop {
        if let Err(error) = hold_and_hand_over(dir).await {
            tracing::warn!(%error, "failed to keep HAProxy's listening sockets open");
        }
        sleep(PACE).await;
    }
}

/// Ends when HAProxy is asked to end: its container then removes the socket at which the next one would ask.
async fn hold_and_hand_over(dir: &Path) -> io::Result<()> {
    let path = dir.join(LISTENERS_SOCKET);
    match std::fs::remove_file(&path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let starts = UnixListener::bind(&path)?;
    let (mut kept, mut received) = (Vec::new(), Instant::now());
    let mut pace = interval(PACE);
    loop {
        tokio::select! {
            start = starts.accept() => {
                if !matches!(timeout(ANSWER, hand_over(start?.0, &kept)).await, Ok(Ok(()))) {
                    tracing::warn!("failed to hand the listening sockets back to HAProxy, which creates new ones");
                    // Clients that connect to the old ones would never be answered.
                    kept.clear();
                }
            }
            _ = pace.tick() => {
                if !path.exists() {
                    return Ok(());
                }
                match timeout(ANSWER, take(&dir.join(WORKER_SOCKET))).await {
                    Ok(Ok(sockets)) => (kept, received) = (sockets, Instant::now()),
                    _ if received.elapsed() > RESTART => kept.clear(),
                    _ => {}
                }
            }
        }
    }
}

/// Asks the HAProxy with this command socket for the sockets at which its clients connect.
async fn take(socket: &Path) -> io::Result<Vec<OwnedFd>> {
    let mut haproxy = UnixStream::connect(socket).await?;
    haproxy.write_all(REQUEST).await?;
    let count = haproxy.read_i32_le().await?;
    let mut sockets = Vec::new();
    while sockets.len() < usize::try_from(count).unwrap_or_default() {
        let before = sockets.len();
        let receive = || receive(&haproxy, &mut sockets);
        haproxy.async_io(Interest::READABLE, receive).await?;
        // HAProxy may have died during its answer.
        if sockets.len() == before {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        // Without an acknowledgement it logs a warning.
        haproxy.write_i32_le(count).await?;
    }
    // HAProxy creates its command socket again, because that is a file.
    sockets.retain(|socket| {
        getsockname(socket).is_ok_and(|address| address.address_family() != AddressFamily::UNIX)
    });
    Ok(sockets)
}

fn receive(haproxy: &UnixStream, sockets: &mut Vec<OwnedFd>) -> io::Result<()> {
    let mut space = [MaybeUninit::uninit(); cmsg_space!(ScmRights(MOST))];
    let mut attached = RecvAncillaryBuffer::new(&mut space);
    let mut descriptions = [0; MOST * DESCRIPTION.len()];
    let parts = &mut [IoSliceMut::new(&mut descriptions)];
    recvmsg(haproxy, parts, &mut attached, RecvFlags::CMSG_CLOEXEC)?;
    for message in attached.drain() {
        if let RecvAncillaryMessage::ScmRights(received) = message {
            sockets.extend(received);
        }
    }
    Ok(())
}

/// Hands the sockets over to a HAProxy that starts.
async fn hand_over(mut haproxy: UnixStream, sockets: &[OwnedFd]) -> io::Result<()> {
    haproxy.read_exact(&mut [0; REQUEST.len()]).await?;
    let count = i32::try_from(sockets.len()).unwrap_or_default();
    haproxy.write_i32_le(count).await?;
    for sockets in sockets.chunks(MOST) {
        let descriptions = DESCRIPTION.repeat(sockets.len());
        let sockets: Vec<_> = sockets.iter().map(|socket| socket.as_fd()).collect();
        let send = || {
            let mut space = [MaybeUninit::uninit(); cmsg_space!(ScmRights(MOST))];
            let mut attached = SendAncillaryBuffer::new(&mut space);
            attached.push(SendAncillaryMessage::ScmRights(&sockets));
            let parts = &[IoSlice::new(&descriptions)];
            Ok(sendmsg(&haproxy, parts, &mut attached, SendFlags::empty())?)
        };
        haproxy.async_io(Interest::WRITABLE, send).await?;
        // HAProxy acknowledges them.
        haproxy.read_i32_le().await?;
    }
    Ok(())
}
