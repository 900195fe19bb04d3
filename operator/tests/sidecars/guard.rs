//! A guard cleans up what its neighbour, the program beside it, leaves behind: here the nodes of a Marathon and of a master in a
//! real ZooKeeper. Though the kubelet asks the guard to end right after its neighbour, it cleans up first.

use std::process::Stdio;
use std::time::Duration;

use mesoscloud_support::zookeeper::{ZooKeeper, client_of};
use rustix::process::Signal;
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::process::{Child, Command};
use tokio::time::{sleep, timeout};
use zookeeper_client as zk;

use crate::{PATIENCE, create_folder, create_sequential, eventually, send_signal};

/// Address of the pod. Each test with a Marathon needs its own, because a Marathon and its guard listen at fixed ports.
const IP: &str = "127.0.0.91";

pub fn start_guard(arguments: &[&str]) -> Child {
    Command::new(env!("CARGO_BIN_EXE_mesoscloud-operator"))
        .arg("guard")
        .args(arguments)
        .stdin(Stdio::null())
        .kill_on_drop(true)
        .spawn()
        .unwrap()
}

/// Waits until the guard has connected to its neighbour, for which this listener stands, and knows what belongs to it.
async fn connection_of_guard(neighbour: &TcpListener) -> TcpStream {
    let (connection, _) = timeout(PATIENCE, neighbour.accept()).await.unwrap().unwrap();
    sleep(Duration::from_secs(1)).await;
    connection
}

/// Ends the guard's neighbour, and then asks the guard to end, as the kubelet does.
pub async fn end_neighbour_and_guard(neighbour: TcpListener, mut guard: Child) {
    let connection = connection_of_guard(&neighbour).await;
    drop((neighbour, connection));
    send_signal(guard.id().unwrap(), Signal::TERM);
    assert!(timeout(PATIENCE, guard.wait()).await.unwrap().unwrap().success());
}

fn start_marathon_guard(ip: &str, ensemble: &str) -> Child {
    start_guard(&[
        "marathon",
        "--zookeeper",
        ensemble,
        "--path",
        "/marathon/leader",
        "--ip",
        ip,
        "--host",
        "its.neighbour",
    ])
}

/// Starts a ZooKeeper in which no Marathon is a candidate yet. Returns a session with it too.
async fn start_zookeeper() -> (ZooKeeper, zk::Client) {
    let zookeeper = ZooKeeper::start().await;
    let client = zookeeper.client().await;
    create_folder(&client, "/marathon/leader").await;
    (zookeeper, client)
}

/// Adds the candidacy of a Marathon up to 1.2 on this host.
async fn add_candidate(session: &zk::Client, host: &str) {
    create_candidate(session, "leader/member_", host).await;
}

async fn create_candidate(session: &zk::Client, prefix: &str, host: &str) {
    create_sequential(session, &format!("/marathon/{prefix}"), &format!("{host}:8080")).await;
}

async fn candidates(client: &zk::Client) -> Vec<String> {
    candidates_in(client, "leader").await
}

async fn candidates_in(client: &zk::Client, folder: &str) -> Vec<String> {
    let mut nodes = client
        .list_children(&format!("/marathon/{folder}"))
        .await
        .unwrap();
    nodes.sort();
    nodes
}

/// Forwards connections to a port of this machine, so that they come from this address like those of a pod. Returns the
/// address at which it listens.
async fn forward_from(ip: &'static str, port: u16) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    tokio::spawn(async move {
        loop {
            let (mut client, _) = listener.accept().await.unwrap();
            let socket = TcpSocket::new_v4().unwrap();
            socket.bind(format!("{ip}:0").parse().unwrap()).unwrap();
            let server = socket.connect(([127, 0, 0, 1], port).into()).await;
            tokio::spawn(async move { copy_bidirectional(&mut client, &mut server.unwrap()).await });
        }
    });
    address
}

#[tokio::test]
async fn a_guard_withdraws_its_neighbours_candidacy_before_it_ends() {
    let (zookeeper, client) = start_zookeeper().await;
    add_candidate(&client, "its.neighbour").await;
    add_candidate(&client, "somebody.else").await;
    // The neighbour's successor runs in another pod already, with the same host name.
    let successor = zookeeper.client().await;
    add_candidate(&successor, "its.neighbour").await;
    let neighbour = TcpListener::bind((IP, 8080)).await.unwrap();
    let guard = start_marathon_guard(IP, &format!("127.0.0.1:{}", zookeeper.port));
    end_neighbour_and_guard(neighbour, guard).await;
    assert_eq!(
        candidates(&client).await,
        ["member_0000000001", "member_0000000002"]
    );
}

/// Marathons since 1.3 are candidates in another folder, which the first of them creates while its guard is running.
#[tokio::test]
async fn a_guard_withdraws_the_candidacy_of_a_newer_marathon() {
    const IP: &str = "127.0.0.96";
    const FOLDER: &str = "leader-curator";
    let (zookeeper, client) = start_zookeeper().await;
    let neighbour = TcpListener::bind((IP, 8080)).await.unwrap();
    let guard = start_marathon_guard(IP, &format!("127.0.0.1:{}", zookeeper.port));
    let connection = connection_of_guard(&neighbour).await;
    create_folder(&client, &format!("/marathon/{FOLDER}")).await;
    // The first in the order of their names is not the first in the order of their numbers.
    let latch = |digit: &str| format!("_c_{}-latch-", digit.repeat(36));
    for (digit, host) in [("f", "its.neighbour"), ("0", "somebody.else")] {
        create_candidate(&client, &format!("{FOLDER}/{}", latch(digit)), host).await;
    }
    // The neighbour's successor runs in another pod already, with the same host name.
    let successor = zookeeper.client().await;
    create_candidate(&successor, &format!("{FOLDER}/{}", latch("1")), "its.neighbour").await;
    drop(connection);
    end_neighbour_and_guard(neighbour, guard).await;
    assert_eq!(
        candidates_in(&client, FOLDER).await,
        [latch("0") + "0000000001", latch("1") + "0000000002"]
    );
}

/// A Marathon that is asked to end closes its port at once and may lead for some more time, in which libmesos inside still listens.
#[tokio::test]
async fn a_guard_withdraws_nothing_of_a_marathon_that_is_still_ending() {
    const IP: &str = "127.0.0.97";
    let (zookeeper, client) = start_zookeeper().await;
    add_candidate(&client, "its.neighbour").await;
    let neighbour = TcpListener::bind((IP, 8080)).await.unwrap();
    let libmesos = TcpListener::bind((IP, 9090)).await.unwrap();
    let _guard = start_marathon_guard(IP, &format!("127.0.0.1:{}", zookeeper.port));
    let connection = connection_of_guard(&neighbour).await;
    drop((neighbour, connection));
    // It waits for the end there.
    let (connection, _) = timeout(PATIENCE, libmesos.accept()).await.unwrap().unwrap();
    assert_eq!(candidates(&client).await.len(), 1);
    drop((libmesos, connection));
    eventually("the candidacy is withdrawn", PATIENCE, async || {
        candidates(&client).await.is_empty().then_some(())
    })
    .await;
}

/// Several sessions have candidacies with the neighbour's host name. ZooKeeper shows which of them were used from the
/// neighbour's address, and the guard withdraws only those.
#[tokio::test]
async fn a_guard_recognises_its_neighbours_sessions_by_their_address() {
    const IP: &str = "127.0.0.92";
    let (zookeeper, client) = start_zookeeper().await;
    add_candidate(&client, "its.neighbour").await;
    let zookeeper_address = forward_from(IP, zookeeper.port).await;
    let sessions = [
        client_of(&zookeeper_address).await.unwrap(),
        client_of(&zookeeper_address).await.unwrap(),
    ];
    for session in &sessions {
        add_candidate(session, "its.neighbour").await;
    }
    let neighbour = TcpListener::bind((IP, 8080)).await.unwrap();
    let guard = start_marathon_guard(IP, &zookeeper_address);
    end_neighbour_and_guard(neighbour, guard).await;
    assert_eq!(candidates(&client).await, ["member_0000000000"]);
}

/// One of three masters is left, so none can be elected yet. The next leader must not wait for the vote of a dead master.
#[tokio::test]
async fn a_dead_masters_replica_is_not_announced_even_without_a_quorum() {
    const IP: &str = "127.0.0.94";
    let zookeeper = ZooKeeper::start().await;
    let client = zookeeper.client().await;
    create_folder(&client, "/mesos/log_replicas").await;
    let ephemeral = zk::CreateMode::Ephemeral.with_acls(zk::Acls::anyone_all());
    let address = format!(r#"{{"address": {{"ip": "{IP}", "port": 5050}}}}"#);
    for (node, content) in [
        ("json.info_0000000000", address.as_str()),
        ("log_replicas/0000000000", "log-replica(1)@127.0.0.94:5050"),
        ("log_replicas/0000000001", "log-replica(1)@127.0.0.95:5050"),
        // It was restarted before its former session ended.
        ("log_replicas/0000000002", "log-replica(1)@127.0.0.94:5050"),
    ] {
        let path = format!("/mesos/{node}");
        client
            .create(&path, content.as_bytes(), &ephemeral)
            .await
            .unwrap();
    }
    let neighbour = TcpListener::bind((IP, 5050)).await.unwrap();
    let ensemble = format!("127.0.0.1:{}", zookeeper.port);
    let guard = start_guard(&["master", "--zookeeper", &ensemble, "--path", "/mesos", "--ip", IP]);
    // The guard asks the other one as soon as it knows the announcements, and gets no answer.
    let other = TcpListener::bind("127.0.0.95:5050").await.unwrap();
    let _connection = timeout(PATIENCE, other.accept()).await.unwrap().unwrap();
    end_neighbour_and_guard(neighbour, guard).await;
    let announced = client.list_children("/mesos/log_replicas").await.unwrap();
    assert_eq!(announced, ["0000000001"]);
    let mut left = client.list_children("/mesos").await.unwrap();
    left.sort();
    assert_eq!(left, ["json.info_0000000000", "log_replicas"]);
}

/// While ZooKeeper is paused, no candidacy can be withdrawn. The candidate's session goes on, so only the guard can end the
/// candidacy afterwards.
#[tokio::test]
async fn a_guard_withdraws_a_candidacy_when_zookeeper_answers_again() {
    const IP: &str = "127.0.0.93";
    let (zookeeper, client) = start_zookeeper().await;
    add_candidate(&client, "its.neighbour").await;
    let neighbour = TcpListener::bind((IP, 8080)).await.unwrap();
    let _guard = start_marathon_guard(IP, &format!("127.0.0.1:{}", zookeeper.port));
    let connection = connection_of_guard(&neighbour).await;
    send_signal(zookeeper.process_id(), Signal::STOP);
    drop((neighbour, connection));
    sleep(Duration::from_millis(500)).await;
    send_signal(zookeeper.process_id(), Signal::CONT);
    eventually("the candidacy is withdrawn", PATIENCE, async || {
        candidates(&client).await.is_empty().then_some(())
    })
    .await;
}

/// The numbers of a new ZooKeeper begin again, so that another candidate gets the name of the dead neighbour's node.
#[tokio::test]
async fn a_guard_withdraws_nothing_of_others_after_zookeeper_has_lost_its_data() {
    const IP: &str = "127.0.0.98";
    let (mut zookeeper, client) = start_zookeeper().await;
    add_candidate(&client, "its.neighbour").await;
    let neighbour = TcpListener::bind((IP, 8080)).await.unwrap();
    let _guard = start_marathon_guard(IP, &format!("127.0.0.1:{}", zookeeper.port));
    let connection = connection_of_guard(&neighbour).await;
    zookeeper.lose_data();
    drop((neighbour, connection));
    zookeeper.start_again().await;
    let client = zookeeper.client().await;
    create_folder(&client, "/marathon/leader").await;
    add_candidate(&client, "somebody.else").await;
    // The guard connects again within a second.
    sleep(Duration::from_secs(5)).await;
    assert_eq!(candidates(&client).await, ["member_0000000000"]);
}
