//! What clients of a proxy see when the leader or the members change, or when HAProxy or its agent restarts.

use std::time::Duration;

use mesoscloud_sidecars::haproxy::{Following, Kind, Server};
use tokio::time::{Instant, sleep};

use crate::proxy_lab::client::{Client, assert_no_leader, assert_no_standby};
use crate::proxy_lab::fakes::{Fake, Role};
use crate::proxy_lab::{LEADER_UP_COMMANDS, Lab, request, request_with};

#[tokio::test(flavor = "multi_thread")]
async fn a_new_leader_needs_no_reload_and_interrupts_no_request() {
    let lab = Lab::start(Kind::Mesos, 3).await;
    lab.disable_checks().await;
    let worker = lab.worker_pid().await;
    let port = lab.port;
    let slow = tokio::spawn(request(port, "GET", "/slow"));
    lab.wait_until("the slow request is under way", async |lab| {
        let sessions = lab.run_command("show stat").await.unwrap();
        sessions
            .lines()
            .any(|line| line.starts_with("mesos,master-0,0,0,1,"))
    })
    .await;
    lab.fakes[0].set_role(Role::Standby);
    lab.fakes[1].set_role(Role::Recovering);
    lab.report_leader(Some(1));
    sleep(Duration::from_millis(300)).await;
    // The agent may have set the first leader up already, if it was faster than HAProxy's first check.
    let up_commands_before = lab.metric(LEADER_UP_COMMANDS);
    let ready = Instant::now();
    lab.fakes[1].set_role(Role::Leader);
    lab.wait_until_served_by("master-1").await;
    println!("ready → served: {:?}", ready.elapsed());
    assert_eq!(lab.worker_pid().await, worker, "HAProxy must not reload");
    assert_eq!(
        slow.await.unwrap().unwrap().body,
        "master-0 Standby",
        "a request must end with the server that began it"
    );
    lab.wait_until("the file lists the new leader first", async |lab| {
        let first = lab
            .read_file("haproxy.cfg")
            .lines()
            .find(|l| l.starts_with("    server "))
            .unwrap()
            .to_owned();
        first.contains("server master-1 ") && !first.ends_with("backup")
    })
    .await;
    lab.wait_until("the metrics show the change", async |lab| {
        let metrics = lab.status.metrics();
        metrics.contains("mesoscloud_proxy_server_up{server=\"master-1\"} 1\n")
            && metrics.contains("mesoscloud_proxy_server_up{server=\"master-0\"} 0\n")
            && metrics.contains("mesoscloud_proxy_leader_switches_total 1\n")
            && lab.metric(LEADER_UP_COMMANDS) == up_commands_before + 1
            && !metrics.contains("mesoscloud_proxy_reloads_total{")
    })
    .await;
}

/// Its page would go on at the leader's name, which only the cluster can resolve.
#[tokio::test(flavor = "multi_thread")]
async fn the_page_of_mesos_stays_with_the_proxy() {
    let lab = Lab::start(Kind::Mesos, 1).await;
    lab.wait_until_served_by("master-0").await;
    let named = "(function(s)%7Breturn(Object.assign(Object(s.leader_info),\
        %7Bhostname:location.hostname,port:location.port%7D),angular.callbacks._0(s))%7D)";
    for (path, expected) in [
        ("/master/state?jsonp=angular.callbacks._0", named),
        (
            "/metrics/snapshot?jsonp=angular.callbacks._0",
            "angular.callbacks._0",
        ),
        ("/master/state?jsonp=alert(1)", "alert(1)"),
    ] {
        let asked = request(lab.port, "GET", path).await.unwrap().body;
        let (path, _) = path.split_once('=').unwrap();
        assert!(
            asked.starts_with(&format!("GET {path}={expected} HTTP/1.1")),
            "{asked}"
        );
    }
}

/// Clients outside the cluster cannot resolve the leader's own name.
#[tokio::test(flavor = "multi_thread")]
async fn a_redirect_to_the_leader_leads_to_the_proxy() {
    let lab = Lab::start(Kind::Mesos, 1).await;
    let answer = lab.get("/redirect").await.unwrap();
    assert_eq!(answer.header("location"), Some("//cloud.example"));
}

/// Marathon does not know that the client uses TLS.
#[tokio::test(flavor = "multi_thread")]
async fn the_address_of_a_new_app_has_the_clients_scheme() {
    let lab = Lab::start(Kind::Marathon, 1).await;
    for scheme in ["http", "https"] {
        let header = format!("X-Forwarded-Proto: {scheme}\r\n");
        let answer = request_with(lab.port, "POST", "/created", &header).await.unwrap();
        let location = format!("{scheme}://cloud.example/v2/apps/hello");
        assert_eq!(answer.header("location"), Some(location.as_str()));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wrongly_reported_leader_gets_no_requests() {
    let lab = Lab::start(Kind::Mesos, 3).await;
    let client = Client::start(lab.port);
    // The operator reports a standby as the leader.
    lab.report_leader(Some(2));
    sleep(Duration::from_millis(1500)).await;
    client.stop_expecting("200 master-0 Leader").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_server_with_a_new_address_gets_no_requests_before_its_check() {
    let mut lab = Lab::start(Kind::Mesos, 3).await;
    let worker = lab.worker_pid().await;
    let client = Client::start(lab.port);
    // Two masters are added, and the leader and the last one swap their names.
    for n in 3..5 {
        lab.fakes.push(Fake::start(Kind::Mesos, n, Role::Standby).await);
    }
    let mut servers = lab.servers();
    (servers[0].address, servers[4].address) = (servers[4].address.clone(), servers[0].address.clone());
    lab.write_settings(lab.settings(&servers, None));
    lab.wait_until_reloaded(1).await;
    assert_ne!(lab.worker_pid().await, worker);
    // The leader is called master-4 now, and a check finds it.
    lab.wait_until_served_by("master-4").await;
    let states = lab.server_states().await;
    for Server { name, address } in &servers {
        let port = address.rsplit_once(':').unwrap().1;
        assert!(
            states
                .lines()
                .any(|l| l.contains(&format!(" {name} 127.0.0.1 ")) && l.contains(&format!(" {port} "))),
            "{name} {address}: {states}"
        );
    }
    let counts = client.stop().await;
    println!("{counts:?}");
    assert_no_standby(&counts);
    assert!(
        !counts.contains_key("nothing"),
        "a client got no answer: {counts:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn unchanged_servers_stay_up_during_a_reload() {
    let mut lab = Lab::start(Kind::Mesos, 3).await;
    let client = Client::start(lab.port);
    for n in 3..5 {
        lab.fakes.push(Fake::start(Kind::Mesos, n, Role::Standby).await);
        lab.report_leader(Some(0));
        lab.wait_until_reloaded(n - 2).await;
        assert!(lab.status.ready().0);
    }
    client.stop_expecting("200 master-0 Leader").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refused_configuration_changes_nothing() {
    let mut lab = Lab::start(Kind::Mesos, 3).await;
    let worker = lab.worker_pid().await;
    let client = Client::start(lab.port);
    let accepted = lab.read_file("haproxy.cfg");
    let servers = lab.servers();
    let mut broken = lab.settings(&servers[..2], Some(0));
    broken.cfg.push_str("    nonsense\n");
    lab.write_settings(broken.clone());
    lab.wait_for_metric("settings_refused 1\n").await;
    let (ready, text) = lab.status.ready();
    assert!(ready && text.contains("unknown keyword 'nonsense'"), "{text}");
    lab.wait_until("the last accepted file is back", async |lab| {
        lab.read_file("haproxy.cfg") == accepted
    })
    .await;
    // The proxy still follows the leader.
    lab.fakes[0].kill().await;
    sleep(Duration::from_millis(50)).await;
    lab.fakes[0].restart(Role::Standby).await;
    lab.fakes[1].set_role(Role::Leader);
    broken.state.leader = Some("master-1".to_owned());
    lab.write_settings(broken);
    lab.wait_until_served_by("master-1").await;
    assert_eq!(lab.worker_pid().await, worker, "HAProxy must not reload");
    let counts = client.stop().await;
    assert_no_standby(&counts);
    // If HAProxy and its agent restart now, they start with the last accepted configuration.
    lab.kill_agent().await;
    lab.kill_haproxy().await;
    lab.start_agent();
    lab.start_haproxy().await;
    lab.wait_until_served_by("master-1").await;
    lab.wait_for_metric("settings_refused 1\n").await;
    // The operator writes a valid configuration.
    lab.write_settings(lab.settings(&servers[1..], Some(1)));
    lab.wait_until("the valid configuration is loaded", async |lab| {
        let metrics = lab.status.metrics();
        metrics.contains("settings_refused 0\n") && metrics.contains("reloads_total{outcome=\"success\"} 1\n")
    })
    .await;
    lab.wait_until_served_by("master-1").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn haproxy_follows_the_leader_without_its_agent_and_with_a_restarted_one() {
    let mut lab = Lab::start(Kind::Mesos, 3).await;
    let worker = lab.worker_pid().await;
    lab.kill_agent().await;
    lab.fakes[0].kill().await;
    lab.fakes[1].set_role(Role::Leader);
    println!("checks alone: {:?}", lab.wait_until_served_by("master-1").await);
    // The API server is down too, so the restarted agent uses the files that it finds.
    lab.forget_settings();
    lab.start_agent();
    lab.wait_until("the agent is ready", async |lab| lab.status.ready().0)
        .await;
    lab.fakes[0].restart(Role::Standby).await;
    lab.fakes[1].set_role(Role::Standby);
    lab.fakes[2].set_role(Role::Leader);
    lab.wait_until_served_by("master-2").await;
    assert_eq!(lab.worker_pid().await, worker);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_starting_haproxy_sends_no_request_to_an_unchecked_server() {
    let mut lab = Lab::start(Kind::Mesos, 3).await;
    for round in 0..3 {
        let (old, new) = (round, (round + 1) % 3);
        let client = Client::start(lab.port);
        lab.kill_haproxy().await;
        lab.wait_until("the agent has noticed", async |lab| !lab.status.ready().0)
            .await;
        lab.fakes[old].set_role(Role::Standby);
        lab.fakes[new].set_role(Role::Leader);
        lab.start_haproxy().await;
        let name = lab.fakes[new].server.name.clone();
        println!("start → served: {:?}", lab.wait_until_served_by(&name).await);
        lab.wait_until("the proxy is ready", async |lab| lab.status.ready().0)
            .await;
        assert_no_standby(&client.stop().await);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_standby_never_answers_clients() {
    let mut lab = Lab::start(Kind::Mesos, 3).await;
    let client = Client::start(lab.port);
    let mut gaps = Vec::new();
    for round in 0..12 {
        let (old, new) = (round % 3, (round + 1) % 3);
        let killed = Instant::now();
        lab.fakes[old].kill().await;
        sleep(Duration::from_millis(40)).await;
        lab.fakes[new].set_role(Role::Recovering);
        // In odd rounds the operator does not report the new leader.
        if round % 2 == 0 {
            lab.report_leader(Some(new));
        }
        sleep(Duration::from_millis(40)).await;
        lab.fakes[new].set_role(Role::Leader);
        sleep(Duration::from_millis(40)).await;
        lab.fakes[old].restart(Role::Standby).await;
        let name = lab.fakes[new].server.name.clone();
        lab.wait_until_served_by(&name).await;
        gaps.push(killed.elapsed());
        sleep(Duration::from_millis(300)).await;
    }
    let counts = client.stop().await;
    println!(
        "{counts:?}\nkilled → next served (leader ready at 80 ms; odd rounds by checks alone): {gaps:?}"
    );
    assert_no_standby(&counts);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_that_becomes_a_standby_between_two_checks_gets_no_requests() {
    let mut lab = Lab::start_with(Kind::Mesos, 3, Following::default()).await;
    for round in 0..10 {
        // The agent needs this long at most to connect to a new process.
        sleep(Duration::from_millis(200)).await;
        // While the master restarts there is no request and no other leader. A real container takes longer to restart.
        lab.fakes[0].kill().await;
        sleep(Duration::from_millis(50)).await;
        lab.fakes[0].restart(Role::Standby).await;
        for _ in 0..20 {
            let answer = lab.get("/").await.unwrap();
            assert_eq!(
                (answer.status, answer.server()),
                (503, None),
                "{round}: {answer:?}"
            );
        }
        lab.fakes[0].set_role(Role::Leader);
        lab.wait_until_served_by("master-0").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_proxy_adds_forwarding_headers_and_explains_that_nobody_leads() {
    let mut lab = Lab::start_with(Kind::Mesos, 3, Following::default()).await;
    let echoed = lab.get("/headers").await.unwrap();
    for header in [
        "x-forwarded-for: 127.0.0.1",
        "x-forwarded-proto: http",
        "x-forwarded-host: cloud.example",
    ] {
        assert!(
            echoed.body.lines().any(|line| line.eq_ignore_ascii_case(header)),
            "{header}: {}",
            echoed.body
        );
    }
    lab.fakes[0].kill().await;
    lab.wait_until("nobody leads", async |lab| {
        lab.get("/").await.is_some_and(|answer| answer.status == 503)
    })
    .await;
    let refusal = lab.get("/").await.unwrap();
    assert_no_leader(&refusal);
    assert_eq!(refusal.body, "No Mesos master leads at the moment.\n");
    let post = request(lab.port, "POST", "/").await.unwrap();
    assert_eq!(post.status, 503);
    // A proxy is ready even if nobody leads, so that it can tell its clients.
    assert!(lab.status.ready().0);
}
