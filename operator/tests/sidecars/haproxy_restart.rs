//! A killed HAProxy is restarted in the same container, and its clients wait instead of being refused.

use std::os::unix::process::ExitStatusExt as _;
use std::process::Stdio;
use std::time::Duration;

use mesoscloud_sidecars::haproxy::{Kind, LISTENERS_SOCKET, RUN_DIR, command};
use mesoscloud_support::haproxy::HAPROXY;
use rustix::process::Signal;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpStream, UnixStream};
use tokio::process::Command;
use tokio::time::timeout;

use crate::proxy_lab::{Lab, request};
use crate::{PATIENCE, eventually, free_port, send_signal};

#[tokio::test]
async fn a_killed_haproxy_is_restarted_until_its_container_is_stopped() {
    let (dir, port) = (tempfile::tempdir().unwrap(), free_port());
    let folder = dir.path().to_str().unwrap();
    let config = format!(
        "global\n    stats socket {folder}/admin.sock\ndefaults\n    mode http\n    timeout client 5s\n\
         frontend front\n    bind 127.0.0.1:{port}\n    http-request return status 200 content-type text/plain \
         lf-string %pid\n"
    );
    std::fs::write(dir.path().join("haproxy.cfg"), config).unwrap();
    // No agent runs here, so the test creates the file that an agent would create.
    let listeners = dir.path().join(LISTENERS_SOCKET);
    std::fs::write(&listeners, "").unwrap();
    let command_line: Vec<_> = command()
        .iter()
        .map(|word| word.replace(RUN_DIR, folder))
        .collect();
    let path = std::env::var("PATH").unwrap_or_default();
    let folder_of_haproxy = HAPROXY.parent().unwrap().display();
    let mut container = Command::new(&command_line[0])
        .args(&command_line[1..])
        .env("PATH", format!("{folder_of_haproxy}:{path}"))
        .stdin(Stdio::null())
        .kill_on_drop(true)
        .spawn()
        .unwrap();
    // The configuration makes each worker answer with its process id.
    let worker = async || request(port, "GET", "/").await?.body.trim().parse::<u32>().ok();
    let parent_of = |pid: u32| -> u32 {
        let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap();
        let after_name = stat.rsplit_once(") ").unwrap().1;
        after_name.split(' ').nth(1).unwrap().parse().unwrap()
    };
    let next_worker = async |before: u32| {
        eventually("another worker answers", PATIENCE, async || {
            worker().await.filter(|pid| *pid != before)
        })
        .await
    };

    let first = next_worker(0).await;
    send_signal(first, Signal::KILL);
    let second = next_worker(first).await;
    let master = parent_of(second);
    send_signal(master, Signal::KILL);
    let third = next_worker(second).await;
    assert_ne!(parent_of(third), master);

    // HAProxy's master process ignores signals until it listens.
    let master_socket = dir.path().join("master.sock");
    eventually("the master listens", PATIENCE, async || {
        let conversation = async {
            let mut stream = UnixStream::connect(&master_socket).await?;
            stream.write_all(b"show version\n").await?;
            stream.read_u8().await
        };
        timeout(Duration::from_secs(1), conversation).await.ok()?.ok()
    })
    .await;
    assert!(listeners.exists());
    send_signal(container.id().unwrap(), Signal::USR1);
    let ended = timeout(PATIENCE, container.wait()).await.unwrap().unwrap();
    assert_eq!((ended.code(), ended.signal()), (Some(0), None));
    assert!(worker().await.is_none());
    assert!(!listeners.exists());
}

/// HAProxy has two listening sockets: one for clients and one for statistics.
const LISTENERS: Option<i32> = Some(2);

#[tokio::test]
async fn clients_that_connect_during_a_restart_are_answered() {
    let mut lab = Lab::start(Kind::Marathon, 2).await;
    let leader = lab.fakes[0].server.name.clone();
    for _ in 0..2 {
        lab.wait_until("the agent keeps the sockets", async |lab| {
            lab.count_kept_listeners().await == LISTENERS
        })
        .await;
        lab.kill_haproxy().await;
        let port = lab.port;
        let waiting: Vec<_> = (0..20).map(|_| tokio::spawn(request(port, "GET", "/"))).collect();
        lab.start_haproxy().await;
        for answer in waiting {
            let answer = answer.await.unwrap();
            let server = answer.as_ref().and_then(|answer| answer.server());
            assert_eq!(server, Some(leader.as_str()), "{answer:?}");
        }
    }
    let log = lab.read_file("haproxy.log");
    assert!(!log.contains("transferring sockets"), "{log}");
    // If HAProxy does not come back, clients must be refused so that they try another proxy. If it was asked to end,
    // the agent need not wait for it.
    for is_asked in [false, true] {
        if is_asked {
            lab.start_haproxy().await;
            lab.wait_until("the agent keeps the sockets", async |lab| {
                lab.count_kept_listeners().await == LISTENERS
            })
            .await;
            lab.remove_listeners();
        }
        lab.kill_haproxy().await;
        lab.wait_until("clients are refused", async |lab| {
            TcpStream::connect(("127.0.0.1", lab.port)).await.is_err()
        })
        .await;
    }
}
