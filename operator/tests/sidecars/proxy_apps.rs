//! The apps proxy serves the tasks that Marathon reports, and loses no request while they change.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use mesoscloud_common::app::routes::AppRoutes;
use mesoscloud_common::reach::Cluster;
use mesoscloud_e2e::apps_lab::{Marathon, Task, app};
use mesoscloud_e2e::proxy_pod::ProxyPod;
use mesoscloud_sidecars::haproxy::AppsSettings;
use mesoscloud_support::http;
use mesoscloud_support::http::raw::Client;
use serde_json::{Value, json};
use tokio::task::JoinSet;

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
    let marathon = Marathon::start(&[app("/web", port, "HTTP", &healthy(&tasks))]).await;
    let proxy = ProxyPod::for_apps(settings(), &marathon.address).await;
    let (is_over, mut clients) = (Arc::new(AtomicBool::new(false)), JoinSet::new());
    let mut counts = Vec::new();
    for (port, keeps_alive) in [
        (port, true),
        (port, false),
        (proxy.port, true),
        (proxy.port, false),
    ] {
        let (is_over, count) = (is_over.clone(), Arc::<AtomicUsize>::default());
        counts.push(count.clone());
        clients.spawn(async move {
            let (mut client, mut results) = (Client::new(port), Vec::new());
            while !is_over.load(Ordering::Relaxed) {
                results.push(client.get("web.example", "/").await);
                count.fetch_add(1, Ordering::Relaxed);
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
            marathon.put(app("/web", port, "HTTP", &healthy(&tasks[1..])));
            proxy.routes("/web", |routes| routes.tasks == 1).await;
            tasks.remove(0);
        }
        // Marathon learns of a death only after the proxy's clients have.
        tasks.remove(0);
        tokio::time::sleep(std::time::Duration::from_millis(20)).await;
        while tasks.len() < 2 {
            tasks.push(Task::start(&format!("t{round}-{}", tasks.len())).await);
        }
        marathon.put(app("/web", port, "HTTP", &healthy(&tasks)));
        // A request that waits for a task during a reload only has the tasks that its worker knows, so the next round must not end those.
        for count in &counts {
            let before = count.load(Ordering::Relaxed);
            let has_response = async || count.load(Ordering::Relaxed) > before;
            proxy.wait_until("the client no longer waits", has_response).await;
        }
        if round % 4 == 0 {
            let other = format!("/other{round}");
            marathon.put(app(&other, free_port(), "TCP", &[]));
            proxy.routes(&other, |_| true).await;
        }
        let newest = Ok(tasks[1].name.clone());
        proxy
            .wait_until("the new task responds", async || {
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
    let marathon = Marathon::start(&[web(Some(true), None)]).await;
    let mut proxy = ProxyPod::for_apps(settings(), &marathon.address).await;
    let (worker, listings) = (proxy.worker_pid().await, marathon.listings());
    assert_eq!(proxy.responders(port).await, "a");
    marathon.put(web(Some(false), Some(true)));
    proxy.wait_until_served_by(port, "b").await;
    assert_eq!(marathon.listings(), listings, "only that app was read");
    let is_deleted = async || {
        proxy
            .run_command(&format!("show servers state web:{port}:tcp"))
            .await
            .unwrap()
            .matches(" 127.0.0.1:")
            .count()
            == 1
    };
    proxy.wait_until("the former server is deleted", is_deleted).await;

    // Another Marathon begins to lead, and the agent is restarted meanwhile.
    marathon.set_away(true);
    marathon.put(web(None, None));
    proxy.kill_agent().await;
    proxy.start_agent();
    proxy
        .wait_until("the proxy is ready", async || proxy.status.ready().0)
        .await;
    assert_eq!(proxy.responders(port).await, "b");
    marathon.set_away(false);
    proxy.routes("/web", |routes| routes.tasks == 1).await;
    assert_eq!(proxy.responders(port).await, "b");
    assert_eq!(proxy.worker_pid().await, worker);

    marathon.put(web(Some(true), Some(false)));
    proxy.wait_until_served_by(port, "a").await;
    proxy.kill_haproxy().await;
    proxy.start_haproxy().await;
    proxy.wait_until_served_by(port, "a").await;
    assert!(
        proxy
            .status
            .metrics()
            .contains("mesoscloud_proxy_app_tasks{app=\"/web\"} 1")
    );
    let metrics = http::get(proxy.admin_port, "/metrics").await.unwrap().body;
    assert!(
        metrics.contains(&format!(
            "haproxy_backend_sessions_total{{proxy=\"web:{port}:tcp\"}}"
        )) && !metrics.contains("haproxy_server_")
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
    let marathon = Marathon::start(&apps).await;
    let mut proxy = ProxyPod::for_apps(settings(), &marathon.address).await;
    // The older app is updated, and an agent starts that has not seen its creation.
    marathon.put(labelled(&old, "4", port, host));
    proxy.kill_agent().await;
    proxy.start_agent();
    let refusals = proxy.routes("/shop/new", |_| true).await.refusals.join("; ");
    assert!(
        refusals.contains("the host shop.example belongs to the app /shop/old"),
        "{refusals}"
    );
    assert!(proxy.routes("/shop/api", |_| true).await.refusals[0].contains("own pod uses the service port"));
    assert_eq!(proxy.responders(port).await, "old");
    for (host, path, expected) in [
        ("shop.example", "/", Some("old")),
        ("SHOP.example.:80", "/api/v1?x", Some("api")),
        ("shop.example/api", "/", None),
        ("new.shop.example", "/api", Some("new")),
        ("shop.example.org", "/", None),
    ] {
        let found = Client::new(proxy.port).get(host, path).await;
        // HAProxy may refuse a host with a slash, but it must not take it for a path.
        let found = found
            .as_deref()
            .ok()
            .filter(|name| !host.contains('/') || *name != "old");
        assert_eq!(found, expected, "{host} {path}");
    }
    marathon.recreate(labelled(&old, "5", port, json!({})));
    proxy.wait_until_served_by(port, "new").await;
    marathon.delete("/shop/new");
    proxy.wait_until_served_by(port, "old").await;
}

/// A rolling restart does that: Marathon kills the former tasks at the moment at which the new ones are healthy.
#[tokio::test(flavor = "multi_thread")]
async fn a_request_waits_if_all_tasks_die_before_the_proxy_knows_their_successors() {
    let (port, mut tasks) = (free_port(), vec![Task::start("a").await, Task::start("b").await]);
    let marathon = Marathon::start(&[app("/web", port, "HTTP", &healthy(&tasks))]).await;
    let proxy = ProxyPod::for_apps(settings(), &marathon.address).await;
    // First with the servers of the configuration, then with those that the agent has added.
    for names in [["c", "d"], ["e", "f"]] {
        tasks.clear();
        let request = tokio::spawn(async move { Client::new(port).get("web", "/").await });
        let is_waiting = async || {
            let metrics = http::get(proxy.admin_port, "/metrics").await.unwrap().body;
            request.is_finished()
                || metrics.contains(&format!(
                    "haproxy_backend_active_servers{{proxy=\"web:{port}:http\"}} 0"
                ))
        };
        proxy.wait_until("both tasks were tried", is_waiting).await;
        tasks = vec![Task::start(names[0]).await, Task::start(names[1]).await];
        marathon.put(app("/web", port, "HTTP", &healthy(&tasks)));
        let response = request.await.unwrap().unwrap();
        assert!(names.contains(&response.as_str()), "{response}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_port_leads_to_the_same_listener_of_a_former_task_when_the_ports_are_reordered() {
    let (first, second) = (Task::start("first").await, Task::start("second").await);
    let [one, two, new] = [(); 3].map(|()| free_port());
    let task = json!({"id": "t", "host": "localhost", "ports": [first.port, second.port], "state": "TASK_RUNNING", "version": "1"});
    let web = |version: &str, ports: &[u16]| json!({"id": "/web", "version": version, "versionInfo": {"lastConfigChangeAt": version}, "ports": ports, "tasks": [task]});
    let marathon = Marathon::start(&[web("1", &[one, two])]).await;
    let proxy = ProxyPod::for_apps(settings(), &marathon.address).await;
    for (version, ports) in [("2", &[two, one][..]), ("3", &[new, two, one]), ("4", &[two])] {
        marathon.put(web(version, ports));
        let is_laid_out = |routes: &AppRoutes| routes.ports.values().eq(ports);
        let (during, _) = tokio::join!(proxy.responders(two), proxy.routes("/web", is_laid_out));
        assert_eq!([during, proxy.responders(two).await], ["second"; 2], "{version}");
        if ports.contains(&one) {
            assert_eq!(proxy.responders(one).await, "first", "{version}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_task_of_an_external_cluster_has_to_be_in_an_allowed_network() {
    let task = Task::start("a").await;
    let reach = Some(("10.1.0.0/16".parse().unwrap(), Cluster::default()));
    let port = free_port();
    let apps = [app("/web", port, "TCP", &[task.shown(Some(true))])];
    let marathon = Marathon::start(&apps).await;
    let proxy = ProxyPod::for_apps(AppsSettings { reach, ..settings() }, &marathon.address).await;
    let routes = proxy.routes("/web", |_| true).await;
    assert!(
        routes.tasks == 0 && routes.refusals[0].contains("is a loopback"),
        "{routes:?}"
    );
    assert!(
        !proxy
            .run_command(&format!("show servers state web:{port}:tcp"))
            .await
            .unwrap()
            .contains(" 127.0.0.1:")
    );
}
