//! Long-lived connections through a proxy, to fake Marathons and ZooKeeper members: when they survive, and when they end.

use std::time::Duration;

use mesoscloud_sidecars::haproxy::Kind;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout};

use crate::PATIENCE;
use crate::proxy_lab::fakes::{Fake, Role};
use crate::proxy_lab::{Lab, request};

/// Opens an event stream. Returns it after its headers, with the name of the server that sends it.
async fn open_event_stream(lab: &Lab) -> (TcpStream, String) {
    let mut stream = TcpStream::connect(("127.0.0.1", lab.port)).await.unwrap();
    stream
        .write_all(b"GET /v2/events HTTP/1.1\r\nHost: cloud.example\r\n\r\n")
        .await
        .unwrap();
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        head.push(stream.read_u8().await.unwrap());
    }
    let head = String::from_utf8(head).unwrap().to_ascii_lowercase();
    let server = head
        .lines()
        .find_map(|line| line.strip_prefix("x-mesoscloud-server: "))
        .unwrap()
        .to_owned();
    (stream, server)
}

#[tokio::test(flavor = "multi_thread")]
async fn an_event_stream_survives_silence_and_ends_when_its_marathon_is_deposed() {
    let lab = Lab::start(Kind::Marathon, 2).await;
    for (is_reported, old, new) in [(true, 0, 1), (false, 1, 0)] {
        let (mut stream, server) = open_event_stream(&lab).await;
        assert_eq!(server, lab.fakes[old].server.name);
        // HAProxy's other timeouts are one second in this lab.
        assert!(
            timeout(Duration::from_secs(3), stream.read_u8()).await.is_err(),
            "a silent stream must stay open"
        );
        lab.fakes[old].set_role(Role::Standby);
        lab.fakes[new].set_role(Role::Leader);
        if is_reported {
            lab.report_leader(Some(new));
        }
        let deposed = Instant::now();
        assert_ends(&mut stream).await;
        println!(
            "deposed → stream ended (reported: {is_reported}): {:?}",
            deposed.elapsed()
        );
        let name = lab.fakes[new].server.name.clone();
        // Until HAProxy knows the new leader, any Marathon may answer.
        lab.wait_until("the new leader is up", async |lab| lab.is_up(&name).await)
            .await;
        assert_eq!(open_event_stream(&lab).await.1, name);
    }
}

async fn assert_ends(stream: &mut TcpStream) {
    let ended = timeout(PATIENCE, stream.read_u8()).await;
    assert!(ended.expect("the stream ends").is_err());
}

#[tokio::test(flavor = "multi_thread")]
async fn the_event_stream_of_a_slow_leader_stays_open_until_another_one_leads() {
    let lab = Lab::start(Kind::Marathon, 2).await;
    let (mut stream, _) = open_event_stream(&lab).await;
    // A check that got a place in the queue would wait for its response for half a minute.
    lab.disable_checks().await;
    let _full_queue = lab.fakes[0].lose().await;
    for fake in &lab.fakes {
        let command = format!("enable health marathon-leader/{}", fake.server.name);
        assert_eq!(lab.run_command(&command).await.unwrap().trim(), "");
    }
    // The connections of its checks time out.
    lab.wait_until_down("marathon-0").await;
    // The agent looks at the servers every second.
    let ended = timeout(Duration::from_millis(2500), stream.read_u8()).await;
    assert!(ended.is_err(), "the stream was closed: {ended:?}");
    lab.fakes[1].set_role(Role::Leader);
    assert_ends(&mut stream).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_event_stream_ends_without_a_successor_if_its_marathon_certainly_does_not_lead() {
    let causes: [fn(&Fake); 3] = [
        Fake::close_port,
        |fake| fake.set_role(Role::Standby),
        |fake| fake.set_role(Role::Orphaned),
    ];
    let cases = causes.map(async |cause| {
        let lab = Lab::start(Kind::Marathon, 2).await;
        let (mut stream, _) = open_event_stream(&lab).await;
        cause(&lab.fakes[0]);
        assert_ends(&mut stream).await;
    });
    futures::future::join_all(cases).await;
}

/// The pods of a cloud keep their agent until their update is approved, but get the newer operator's configuration at once.
#[tokio::test(flavor = "multi_thread")]
async fn beside_the_agent_of_an_earlier_release_haproxy_closes_event_streams() {
    let mut lab = Lab::start(Kind::Marathon, 2).await;
    lab.kill_agent().await;
    lab.kill_haproxy().await;
    lab.write_file("haproxy.cfg", &lab.settings(&lab.servers(), Some(0)).cfg);
    lab.start_haproxy().await;
    lab.wait_until_served_by("marathon-0").await;
    let (mut stream, _) = open_event_stream(&lab).await;
    lab.fakes[0].set_role(Role::Standby);
    assert_ends(&mut stream).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reload_soon_ends_event_streams() {
    let mut lab = Lab::start(Kind::Marathon, 2).await;
    let (mut stream, _) = open_event_stream(&lab).await;
    lab.fakes
        .push(Fake::start(Kind::Marathon, 2, Role::Standby).await);
    lab.report_leader(Some(0));
    // The old worker must not keep the stream, because it would not notice when its Marathon is deposed.
    assert_ends(&mut stream).await;
    assert_eq!(open_event_stream(&lab).await.1, "marathon-0");
}

#[tokio::test(flavor = "multi_thread")]
async fn without_a_leading_marathon_a_standby_takes_posts() {
    let mut lab = Lab::start(Kind::Marathon, 2).await;
    lab.fakes[0].kill().await;
    let body = "marathon-1 Standby";
    lab.wait_until("the standby answers", async |lab| {
        let answer = request(lab.port, "POST", "/v2/apps").await;
        answer.is_some_and(|answer| answer.body == body)
    })
    .await;
    // The agent holds a GET request until there is a leader.
    let held = tokio::spawn(request(lab.port, "GET", "/"));
    lab.wait_for_metric("mesoscloud_proxy_held 1\n").await;
    lab.fakes[1].set_role(Role::Leader);
    assert_eq!(held.await.unwrap().unwrap().body, "marathon-1 Leader");
    lab.fakes[1].kill().await;
    lab.wait_until("nobody answers", async |lab| {
        let answer = request(lab.port, "POST", "/v2/apps").await;
        answer.is_some_and(|answer| answer.status == 503 && answer.header("retry-after").is_some())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_zookeeper_client_waits_for_a_quorum() {
    let lab = Lab::start(Kind::ZooKeeper, 3).await;
    for member in &lab.fakes {
        member.set_role(Role::Standby);
    }
    lab.wait_until("nobody serves", async |lab| {
        !lab.status.metrics().contains("server_up{server=\"zk-0\"} 1\n")
            && !lab.status.metrics().contains("server_up{server=\"zk-1\"} 1\n")
            && !lab.status.metrics().contains("server_up{server=\"zk-2\"} 1\n")
    })
    .await;
    let mut stream = TcpStream::connect(("127.0.0.1", lab.port)).await.unwrap();
    stream.write_all(b"ping").await.unwrap();
    let mut answer = [0; 9];
    let early = timeout(Duration::from_millis(500), stream.read(&mut answer)).await;
    assert!(early.is_err(), "the client did not wait: {early:?}");
    for member in &lab.fakes {
        member.set_role(Role::Leader);
    }
    stream.read_exact(&mut answer).await.unwrap();
    assert!(answer.ends_with(b" ping"), "{answer:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn zookeeper_connections_survive_a_reload_and_a_failed_check() {
    let mut lab = Lab::start(Kind::ZooKeeper, 3).await;
    let mut stream = TcpStream::connect(("127.0.0.1", lab.port)).await.unwrap();
    let mut ping = async || {
        let mut answer = [0; 64];
        stream.write_all(b"ping").await.unwrap();
        let n = stream.read(&mut answer).await.unwrap();
        String::from_utf8_lossy(&answer[..n]).into_owned()
    };
    let member = ping().await;
    assert!(member.ends_with(" ping"), "{member:?}");
    let worker = lab.worker_pid().await;
    lab.fakes
        .push(Fake::start(Kind::ZooKeeper, 3, Role::Standby).await);
    lab.report_leader(None);
    lab.wait_until_reloaded(1).await;
    assert_ne!(lab.worker_pid().await, worker);
    assert_eq!(ping().await, member);
    // A member whose check fails gets no new connections but keeps the old ones.
    let ordinal: usize = member[3..4].parse().unwrap();
    lab.fakes[ordinal].set_role(Role::Standby);
    let down = format!("server_up{{server=\"zk-{ordinal}\"}} 0\n");
    lab.wait_for_metric(&down).await;
    assert_eq!(ping().await, member);
    for _ in 0..8 {
        let mut stream = TcpStream::connect(("127.0.0.1", lab.port)).await.unwrap();
        stream.write_all(b"ping").await.unwrap();
        let mut answer = [0; 4];
        stream.read_exact(&mut answer).await.unwrap();
        let answering = usize::from(answer[3] - b'0');
        assert!(
            answering != ordinal && answering != 3,
            "zk-{answering} got a new connection though its check fails"
        );
    }
}

/// Each of them needs memory for as long as it has a client, and clients of ZooKeeper stay.
#[tokio::test(flavor = "multi_thread")]
async fn only_the_workers_of_the_last_reloads_keep_their_clients() {
    const RELOADS: usize = 12;
    let lab = Lab::start(Kind::ZooKeeper, 2).await;
    let mut clients = Vec::new();
    for round in 0..RELOADS {
        let mut stream = TcpStream::connect(("127.0.0.1", lab.port)).await.unwrap();
        stream.write_all(b"ping").await.unwrap();
        stream.read_exact(&mut [0; 9]).await.unwrap();
        clients.push(stream);
        lab.write_settings(lab.settings(&lab.servers()[..=round % 2], None));
        lab.wait_until_reloaded(round + 1).await;
    }
    let ended = timeout(PATIENCE, clients[0].read(&mut [0; 9])).await;
    assert_eq!(ended.expect("the first worker ends").unwrap_or_default(), 0);
    for stream in &mut clients[RELOADS - 9..] {
        stream.write_all(b"ping").await.unwrap();
        stream.read_exact(&mut [0; 9]).await.unwrap();
    }
}
