//! The apps proxy serves the tasks that Marathon reports, and loses no request while they change.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use mesoscloud_common::reach::Cluster;
use mesoscloud_sidecars::haproxy::AppsSettings;
use mesoscloud_support::http;
use serde_json::{Value, json};
use tokio::task::JoinSet;

use crate::apps_lab::{Client, Lab, Task, app};
use crate::free_port;

fn settings() -> AppsSettings {
    AppsSettings {
        domain: "example".to_owned(),
        reach: None,
    }
}

fn healthy(tasks: &[Task]) -> Vec<Value> {
    tasks.iter().map(|task| task.shown(Some(true))).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn no_get_fails_while_tasks_die_and_haproxy_reloads() {
    let (port, mut tasks) = (free_port(), vec![Task::start("a").await, Task::start("b").await]);
    let lab = Lab::start(settings(), &[app("/web", port, "HTTP", &healthy(&tasks))]).await;
    let (is_over, mut clients) = (Arc::new(AtomicBool::new(false)), JoinSet::new());
    for (port, keeps_alive) in [
        (port, true),
        (port, false),
        (lab.http_port, true),
        (lab.http_port, false),
    ] {
        let is_over = is_over.clone();
        clients.spawn(async move {
            let (mut client, mut results) = (Client::new(port), Vec::new());
            while !is_over.load(Ordering::Relaxed) {
                results.push(client.get("web.example", "/").await);
                if !keeps_alive {
                    client = Client::new(port);
                }
            }
            results
        });
    }
    for round in 0..20 {
        if round % 5 == 4 {
            // The app's only task dies.
            lab.put(app("/web", port, "HTTP", &healthy(&tasks[1..])));
            lab.routes("/web", |routes| routes.tasks == 1).await;
            tasks.remove(0);
        }
        // Marathon learns of a death only after the proxy's clients have.
        tasks.remove(0);
        tokio::time::sleep(std::time::Duration::from_millis(20)).await;
        while tasks.len() < 2 {
            tasks.push(Task::start(&format!("t{round}-{}", tasks.len())).await);
        }
        lab.put(app("/web", port, "HTTP", &healthy(&tasks)));
        if round % 4 == 0 {
            let other = format!("/other{round}");
            lab.put(app(&other, free_port(), "TCP", &[]));
            lab.routes(&other, |_| true).await;
        }
        let newest = Ok(tasks[1].name.clone());
        lab.wait_until("the new task responds", async || {
            Client::new(port).get("", "/").await == newest
        })
        .await;
    }
    is_over.store(true, Ordering::Relaxed);
    for results in clients.join_all().await {
        let failures: Vec<_> = results.iter().filter(|result| result.is_err()).collect();
        assert!(
            results.len() > 20 && failures.is_empty(),
            "{failures:?} of {}",
            results.len()
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn tasks_change_without_a_reload_and_stay_while_their_health_is_unknown() {
    let (port, a, b) = (free_port(), Task::start("a").await, Task::start("b").await);
    let web = |of_a, of_b| app("/web", port, "TCP", &[a.shown(of_a), b.shown(of_b)]);
    let mut lab = Lab::start(settings(), &[web(Some(true), None)]).await;
    let (worker, listings) = (lab.worker().await, lab.marathon.lock().unwrap().listings);
    assert_eq!(lab.responders(port).await, "a");
    lab.put(web(Some(false), Some(true)));
    lab.wait_until_served_by(port, "b").await;
    assert_eq!(
        lab.marathon.lock().unwrap().listings,
        listings,
        "only that app was read"
    );
    let is_deleted = async || {
        lab.command("show servers state web:0:tcp")
            .await
            .unwrap()
            .matches(" 127.0.0.1:")
            .count()
            == 1
    };
    lab.wait_until("the former server is deleted", is_deleted).await;

    // Another Marathon begins to lead, and the agent is restarted meanwhile.
    lab.set_away(true);
    lab.put(web(None, None));
    lab.restart_agent().await;
    lab.wait_until("the proxy is ready", async || lab.status.ready().0)
        .await;
    assert_eq!(lab.responders(port).await, "b");
    lab.set_away(false);
    lab.routes("/web", |routes| routes.tasks == 1).await;
    assert_eq!(lab.responders(port).await, "b");
    assert_eq!(lab.worker().await, worker);

    lab.put(web(Some(true), Some(false)));
    lab.wait_until_served_by(port, "a").await;
    lab.restart_haproxy().await;
    lab.wait_until_served_by(port, "a").await;
    assert!(
        lab.status
            .metrics()
            .contains("mesoscloud_proxy_app_tasks{app=\"/web\"} 1")
    );
    let metrics = http::get(lab.admin_port, "/metrics").await.unwrap().body;
    assert!(
        metrics.contains("haproxy_backend_sessions_total{proxy=\"web:0:tcp\"}")
            && !metrics.contains("haproxy_server_")
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn hosts_and_ports_lead_to_the_oldest_app_that_claims_them() {
    let (old, new, api) = (
        Task::start("old").await,
        Task::start("new").await,
        Task::start("api").await,
    );
    let (port, occupied) = (
        free_port(),
        tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap(),
    );
    let labelled = |task: &Task, version, port, labels| {
        let mut app = app(
            &format!("/shop/{}", task.name),
            port,
            "TCP",
            &[task.shown(Some(true))],
        );
        (app["version"], app["labels"]) = (json!(version), labels);
        app
    };
    let host =
        json!({"HAPROXY_0_VHOST": "Shop.example,a b\nbackend x", "HAPROXY_0_FRONTEND_HEAD": "frontend {x}"});
    let path = json!({"HAPROXY_0_VHOST": "shop.example", "HAPROXY_0_PATH": "/api"});
    let apps = [
        labelled(&old, "1", port, host.clone()),
        labelled(&new, "2", port, host.clone()),
        labelled(&api, "3", occupied.local_addr().unwrap().port(), path),
    ];
    let mut lab = Lab::start(settings(), &apps).await;
    // The older app is updated, and an agent starts that has not seen its creation.
    lab.put(labelled(&old, "4", port, host));
    lab.restart_agent().await;
    let refusals = lab.routes("/shop/new", |_| true).await.refusals.join("; ");
    assert!(
        refusals.contains("the host shop.example belongs to the app /shop/old"),
        "{refusals}"
    );
    assert!(lab.routes("/shop/api", |_| true).await.refusals[0].contains("own pod uses the service port"));
    assert_eq!(lab.responders(port).await, "old");
    for (host, path, expected) in [
        ("shop.example", "/", Some("old")),
        ("SHOP.example.:80", "/api/v1?x", Some("api")),
        ("shop.example/api", "/", None),
        ("new.shop.example", "/api", Some("new")),
        ("shop.example.org", "/", None),
    ] {
        let found = Client::new(lab.http_port).get(host, path).await;
        // HAProxy may refuse a host with a slash, but it must not take it for a path.
        let found = found
            .as_deref()
            .ok()
            .filter(|name| !host.contains('/') || *name != "old");
        assert_eq!(found, expected, "{host} {path}");
    }
    lab.delete("/shop/old");
    lab.wait_until_served_by(port, "new").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_task_of_an_external_cluster_has_to_be_in_an_allowed_network() {
    let task = Task::start("a").await;
    let reach = Some(("10.1.0.0/16".parse().unwrap(), Cluster::default()));
    let apps = [app("/web", free_port(), "TCP", &[task.shown(Some(true))])];
    let lab = Lab::start(AppsSettings { reach, ..settings() }, &apps).await;
    let routes = lab.routes("/web", |_| true).await;
    assert!(
        routes.tasks == 0 && routes.refusals[0].contains("is a loopback"),
        "{routes:?}"
    );
    assert!(
        !lab.command("show servers state web:0:tcp")
            .await
            .unwrap()
            .contains(" 127.0.0.1:")
    );
}
