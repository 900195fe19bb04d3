//! Proves that all endpoints in the status work: each ZooKeeper member reports its state, each master and each Marathon serves its page,
//! `zkCli.sh` works, both user interfaces open at the machine's own address, and the leaders in the status really lead.

use std::collections::BTreeMap;

use mesoscloud_crds::status::{Endpoint, Leader, Leaders};
use mesoscloud_e2e::cloud::{CONDITION_TIMEOUT, zookeeper_mode};
use mesoscloud_e2e::command::kubectl;
use mesoscloud_e2e::images::sample_image;
use mesoscloud_e2e::pod::pod_address;
use mesoscloud_e2e::wait::eventually;
use mesoscloud_e2e::{Context as _, Error, MARATHON, MESOS, Result, ZOOKEEPER, docker, node, test};
use mesoscloud_support::http::get;
use serde_json::Value;

use crate::assert_contains_all;

#[test]
fn the_right_program_answers_at_every_endpoint() -> Result {
    test("endpoints", async |fixture| {
        let cloud = fixture.sample_cloud().await?;
        let status = cloud.status().await?;
        let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
        for endpoint in &status.endpoints {
            *counts.entry(endpoint.component.as_str()).or_default() += 1;
            // An earlier test may just have changed the Service, and the node follows a moment later.
            eventually(&format!("{} answers", endpoint.name), async || {
                let checked = check_endpoint(endpoint, &status.leaders).await;
                Ok(checked.map_err(|error| error.to_string()))
            })
            .await?;
        }
        let expected = BTreeMap::from([
            ("zookeeper", 3),
            ("master", 3),
            ("marathon", 2),
            ("slave", 2),
            ("mesos-proxy", 1),
            ("marathon-proxy", 1),
            ("zk-proxy", 1),
            ("apps-proxy", 1),
        ]);
        assert_eq!(counts, expected);

        let leader = name(status.leaders.mesos.as_ref());
        let shown = kubectl(&["-n", &cloud.namespace, "get", "mc", &cloud.name], "").await?;
        let shown = String::from_utf8_lossy(&shown.stdout).into_owned();
        let row: Vec<_> = shown
            .lines()
            .nth(1)
            .context("no line")?
            .split_whitespace()
            .collect();
        let expected = ["cloud", "True", "CloudReady", leader, "3/3", "3/3", "2/2", "2/2"];
        assert_eq!(row.get(..expected.len()), Some(&expected[..]), "{shown}");
        Ok(())
    })
}

/// The ports that the chart's PodMonitor names.
#[test]
fn prometheus_finds_metrics_in_every_pod() -> Result {
    test("metrics", async |fixture| {
        let cloud = fixture.sample_cloud().await?;
        let mut counts: BTreeMap<String, usize> = BTreeMap::new();
        for pod in cloud.pods(None).await? {
            let address = pod_address(&pod)?;
            let spec = pod.spec.context("no spec")?;
            let containers = spec
                .containers
                .into_iter()
                .chain(spec.init_containers.unwrap_or_default());
            for port in containers.flat_map(|container| container.ports.unwrap_or_default()) {
                let name = port.name.unwrap_or_default();
                if ["agent", "metrics", "guard"].contains(&name.as_str()) {
                    let url = format!("http://{address}:{}/metrics", port.container_port);
                    assert_contains_all(&node::curl(&url).await?, &["# HELP ", "# TYPE "]);
                    *counts.entry(name).or_default() += 1;
                }
            }
        }
        let expected = [("agent", 4), ("guard", 8), ("metrics", 6)];
        assert_eq!(
            counts,
            expected.map(|(name, count)| (name.to_owned(), count)).into()
        );
        Ok(())
    })
}

#[test]
fn both_user_interfaces_open_on_the_machine() -> Result {
    test("user_interfaces", async |fixture| {
        fixture.sample_cloud().await?;
        for (address, path, title) in [
            (MESOS, "/", "<title>Mesos"),
            (MARATHON, "/ui/", "<title>Marathon"),
        ] {
            let page = get(address, path).await?;
            assert_eq!(page.status, 200, "{address}");
            assert_contains_all(&page.body, &[title]);
        }
        Ok(())
    })
}

/// `zkCli.sh -server <machine>:2181`, with all members and while the leading one is down.
#[test]
fn zk_cli_works_through_the_proxy() -> Result {
    test("zk_cli", async |fixture| {
        let cloud = fixture.sample_cloud().await?;
        use_zk_cli("/e2e-all-members").await?;

        let status = cloud.status().await?;
        let leader = name(status.leaders.zookeeper.as_ref());
        let cluster = fixture.cluster.clone();
        fixture.defer(async move { cluster.set_schedulable(true).await });
        // The pod's successor stays pending, so the member stays down.
        fixture.cluster.set_schedulable(false).await?;
        cloud.delete_pod(leader, false).await?;
        // `zkCli.sh` does not repeat a command that fails during an election.
        cloud
            .wait_for_status("has another ZooKeeper leader", CONDITION_TIMEOUT, |status| {
                (status.leaders.zookeeper.as_ref()?.name != leader).then_some(())
            })
            .await?;
        use_zk_cli("/e2e-one-member-down").await?;
        fixture.cluster.set_schedulable(true).await?;
        cloud.wait_until_settled().await.map(drop)
    })
}

/// Creates, reads, lists and deletes a node with the real `zkCli.sh`.
async fn use_zk_cli(path: &str) -> Result {
    let commands = format!("create {path} seed\nget {path}\nls /\ndelete {path}\nls /\nquit\n");
    let zk_cli = ["zkCli.sh", "-server", ZOOKEEPER];
    let output = docker::run(sample_image("zookeeper"), &zk_cli, &commands).await?;
    assert_contains_all(&output, &[&format!("Created {path}")]);
    assert!(output.lines().any(|line| line == "seed"), "{output}");
    let is_list = |line: &&str| line.starts_with('[') && line.contains("zookeeper");
    let lists = output.lines().filter(is_list);
    let found: Vec<_> = lists.map(|list| list.contains(&path[1..])).collect();
    assert_eq!(found, [true, false], "{output}");
    Ok(())
}

/// Checks that the program that answers at an endpoint is the one that the endpoint names, and that it leads if the
/// status says so.
async fn check_endpoint(endpoint: &Endpoint, leaders: &Leaders) -> Result {
    let Endpoint { address, port, .. } = endpoint;
    let url = |path: &str| format!("http://{address}:{port}{path}");
    let get_json = async |path: &str| {
        let body = node::curl(&url(path)).await?;
        serde_json::from_str::<Value>(&body).context(body)
    };
    match endpoint.component.as_str() {
        "zookeeper" => {
            let answer = node::netcat(address, *port, "stat").await?;
            assert!(answer.starts_with("Zookeeper version: "), "{answer}");
            let leads = name(leaders.zookeeper.as_ref()) == endpoint.name;
            let mode = if leads { "leader" } else { "follower" };
            assert_eq!(zookeeper_mode(&answer), Some(mode), "{}", endpoint.name);
        }
        "zk-proxy" => assert_contains_all(&node::netcat(address, *port, "srvr").await?, &["Mode: "]),
        "apps-proxy" => assert_contains_all(
            &node::run(&["curl", "-sS", &url("/")], "").await?,
            &["No app has this host"],
        ),
        "master" => {
            assert_contains_all(&node::curl(&url("/")).await?, &["<title>Mesos"]);
            // A standby redirects requests for its state to the leader.
            assert_eq!(
                first_label(&get_json("/flags").await?["flags"]["hostname"]),
                endpoint.name
            );
        }
        "mesos-proxy" => {
            let state = get_json("/state").await?;
            assert_eq!(first_label(&state["hostname"]), name(leaders.mesos.as_ref()));
            assert_eq!(state["pid"], state["leader"]);
            // Both slaves have found the leader.
            assert_eq!(state["activated_slaves"].as_f64(), Some(2.0));
        }
        "marathon" => {
            assert_contains_all(&node::curl(&url("/")).await?, &["<title>Marathon"]);
            // One that does not lead relays the leader's answer.
            let leader = get_json("/v2/leader").await?;
            assert_eq!(first_label(&leader["leader"]), name(leaders.marathon.as_ref()));
        }
        "marathon-proxy" => assert_contains_all(&node::curl(&url("/ping")).await?, &["pong"]),
        "slave" => assert_eq!(
            get_json("/state").await?["pid"],
            format!("slave(1)@{address}:{port}")
        ),
        other => return Err(Error::new(format!("unknown component {other}"))),
    }
    Ok(())
}

/// Name of a leader's pod; empty if nobody leads.
fn name(leader: Option<&Leader>) -> &str {
    leader.map_or("", |leader| &leader.name)
}

/// The first label of a host name, which is the name of a member.
fn first_label(host: &Value) -> &str {
    let host = host.as_str().unwrap_or_default();
    host.split('.').next().unwrap_or_default()
}
