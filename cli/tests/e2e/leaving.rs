//! Runs typical apps twice, on the cloud's Marathon and as the Deployments that `kubectl mesos convert` makes of them, and compares what
//! they see: their variables, files, user and memory, and whom they reach.

use std::collections::BTreeMap;
use std::fs::write;

use mesoscloud_e2e::command::{kubectl, run};
use mesoscloud_e2e::docker::{machine_address, task_containers};
use mesoscloud_e2e::marathon::SAMPLE_MARATHON;
use mesoscloud_e2e::mesos::{active_slaves, ports};
use mesoscloud_e2e::node::{self, load_image};
use mesoscloud_e2e::wait::eventually;
use mesoscloud_e2e::{Context as _, Result, test};
use mesoscloud_support::http::get;
use serde_json::{Value, json};

use crate::mesos_anywhere;

const IMAGE: &str = "mesoscloud/testapp:1";
/// Where the database keeps its data, on each node.
const FOLDER: &str = "/tmp/e2e-leaving";
/// What Mesos may give a container beside the app's own memory, in bytes.
const EXECUTOR_MEMORY: u64 = 32 << 20;
/// What each app sees.
const REPORT: &str = r#"
    env | sed 's/^/variable /'
    echo "user=$(id -u):$(id -g)"
    echo "files=$(ls /data /up 2>/dev/null | tr '\n' ' ')"
    echo "memory=$(cat /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes 2>/dev/null | head -n 1)"
    [ -z "$STORE" ] || echo "store=$(wget -q -T 5 -O - "http://$STORE/")"
"#;

/// Ten apps, for a cloud that serves the database at this address.
fn apps(store: &str) -> Vec<Value> {
    let (_, port) = store.rsplit_once(':').unwrap_or_default();
    let port: u16 = port.parse().unwrap_or_default();
    let app = |name: &str, fields: Value| {
        let mut app = json!({
            "id": format!("/leaving/{name}"), "cpus": 0.01, "mem": 16, "instances": 1,
            "container": {"type": "DOCKER", "docker": {"image": IMAGE, "network": "BRIDGE"}},
        });
        for (field, value) in fields.as_object().into_iter().flatten() {
            app[field] = value.clone();
        }
        app
    };
    let container = |network: &str, more: Value| {
        let mut docker = json!({"image": IMAGE, "network": network});
        for (field, value) in more.as_object().into_iter().flatten() {
            docker[field] = value.clone();
        }
        json!({"type": "DOCKER", "docker": docker})
    };
    let served = json!({"portMappings": [{"containerPort": 8080, "hostPort": 0, "servicePort": 10080}]});
    let virtual_address = json!({"VIP_0": store});
    let mut database = container(
        "BRIDGE",
        json!({"portMappings": [{"containerPort": 8080, "hostPort": port, "labels": virtual_address}]}),
    );
    database["volumes"] = json!([{"containerPath": "/data", "hostPath": FOLDER, "mode": "RW"}]);
    let option = json!({"parameters": [{"key": "env", "value": "COLOR=dark green"}]});
    let serve = "mkdir -p /www && echo up > /www/index.html && exec httpd -f -p $PORT0 -h /www";
    vec![
        app(
            "db",
            json!({
                "cmd": "echo kept > /data/index.html && touch /data/docker.tar.gz && exec httpd -f -p 8080 -h /data", "container": database,
                "healthChecks": [{"protocol": "TCP", "portIndex": 0, "intervalSeconds": 2, "gracePeriodSeconds": 60}],
            }),
        ),
        app(
            "web",
            json!({
                "env": {"STORE": store}, "container": container("BRIDGE", served), "labels": {"HAPROXY_GROUP": "external", "HAPROXY_0_VHOST": "shop.example"},
                "healthChecks": [{"protocol": "HTTP", "path": "/health", "portIndex": 0, "intervalSeconds": 2, "gracePeriodSeconds": 60}],
            }),
        ),
        app(
            "worker",
            json!({
                "cmd": "exec sleep 3600", "env": {"STORE": store, "QUEUE": "orders"},
                "container": container("BRIDGE", json!({"portMappings": []})),
            }),
        ),
        app(
            "host",
            json!({"cmd": serve, "ports": [0], "container": container("HOST", json!({}))}),
        ),
        app(
            "checked",
            json!({
                "cmd": "touch /up && exec sleep 3600",
                "healthChecks": [{"protocol": "COMMAND", "command": {"value": "test -e /up"}, "delaySeconds": 0, "intervalSeconds": 2, "gracePeriodSeconds": 60}],
            }),
        ),
        app(
            "private",
            json!({"cmd": "exec sleep 3600", "fetch": [{"uri": format!("http://{store}/docker.tar.gz"), "extract": false}]}),
        ),
        app(
            "secret",
            json!({"cmd": "exec sleep 3600", "env": {"DB_PASSWORD": "pa$$word $(HOME)", "KEYSPACE": "shop"}}),
        ),
        app("arguments", json!({"args": ["sleep", "3600"], "mem": 24})),
        app(
            "two",
            json!({"cmd": "exec sleep 3600", "instances": 2, "constraints": [["hostname", "GROUP_BY"]]}),
        ),
        app(
            "options",
            json!({"cmd": "exec sleep 3600", "container": container("BRIDGE", option)}),
        ),
    ]
}

/// What an app has reported. Values that differ on every platform are left out, and so are variables that only one of them sets.
fn read(report: &str) -> BTreeMap<String, String> {
    let lines = report.lines().filter_map(|line| line.split_once('='));
    let of_platform = |name: &str| {
        let own = ["HOME", "HOSTNAME", "PATH", "PWD", "SHLVL", "_", "TERM"];
        let is_numbered = name
            .strip_prefix("PORT_")
            .is_some_and(|end| end.parse::<u16>().is_ok());
        let is_theirs = name.starts_with("MARATHON_") && name != "MARATHON_APP_ID";
        own.contains(&name)
            || is_numbered
            || is_theirs
            || name.starts_with("MESOS_")
            || name.starts_with("KUBERNETES_")
    };
    let seen = lines.filter_map(|(name, value)| {
        let Some(variable) = name.strip_prefix("variable ") else {
            return Some((name.to_owned(), value.to_owned()));
        };
        let is_address = variable.starts_with("PORT") || ["HOST", "STORE"].contains(&variable);
        let value = if is_address { "an address" } else { value };
        (!of_platform(variable)).then(|| (name.to_owned(), value.to_owned()))
    });
    seen.collect()
}

/// Waits until a container of the app runs on the cloud, and lets it report.
async fn report_of_task(id: &str) -> Result<String> {
    let what = format!("{id} runs");
    let container = eventually(&what, async || {
        let tasks = SAMPLE_MARATHON.tasks(id).await?;
        let Some(task) = tasks.first() else {
            return Ok(Err("it has no task".to_owned()));
        };
        let containers = task_containers(&task.id).await?;
        let running = containers.iter().find(|container| container.running);
        Ok(running
            .map(|container| container.name.clone())
            .ok_or(format!("{containers:?}")))
    });
    let container = container.await?;
    run(
        "docker",
        &["exec", container.trim_start_matches('/'), "sh", "-c", REPORT],
        "",
    )
    .await
}

#[test]
fn apps_see_the_same_on_kubernetes_as_on_mesos() -> Result {
    test("leaving", async |fixture| {
        fixture.sample_cloud().await?;
        fixture.defer(async {
            let volume = "/tmp:/tmp";
            run(
                "docker",
                &[
                    "run",
                    "--rm",
                    "-v",
                    volume,
                    "--entrypoint",
                    "rm",
                    IMAGE,
                    "-rf",
                    FOLDER,
                ],
                "",
            )
            .await?;
            node::run(&["rm", "-rf", FOLDER], "").await.map(drop)
        });
        let slaves = active_slaves().await?;
        let (_, port) = ports(slaves.first().context("the cloud has no slave")?)?;
        let store = format!("{}:{port}", machine_address().await?);
        let apps = apps(&store);
        for app in &apps {
            let id = app["id"].as_str().context("it has an id")?.to_owned();
            fixture.defer(async move { SAMPLE_MARATHON.delete_app(&id).await });
            SAMPLE_MARATHON.post(app).await?;
            if app["id"] == "/leaving/db" {
                // The others ask it when they start.
                eventually("the database answers", async || {
                    let answer = get(&store, "/").await?;
                    Ok((answer.body == "kept\n").then_some(()).ok_or(answer.body))
                })
                .await?;
            }
        }

        load_image(IMAGE).await?;
        node::run(&["mkdir", "-p", FOLDER], "").await?;
        let namespace = fixture.create_namespace().await?;
        let folder = tempfile::tempdir()?;
        let file = folder.path().join("apps.json");
        write(&file, json!(apps).to_string())?;
        let converted = mesos_anywhere(&["convert", "--from", &file.display().to_string()]).await?;
        // The testbed's only node has no CPU left beside the cloud, and `sleep` does not end when it is asked to.
        let converted = converted.replace("cpu: \"10m\"", "cpu: \"0\"");
        let converted = converted.replace(
            "    spec:\n",
            "    spec:\n      terminationGracePeriodSeconds: 1\n",
        );
        let in_namespace = async |arguments: &[&str], input: &str| -> Result<String> {
            let done = kubectl(&[&["-n", &namespace], arguments].concat(), input).await?;
            assert!(done.status.success(), "{done:?}\n{converted}");
            Ok(String::from_utf8_lossy(&done.stdout).into_owned())
        };
        in_namespace(&["apply", "-f", "-"], &converted).await?;
        let all = [
            "wait",
            "--for=condition=Available",
            "deployment",
            "--all",
            "--timeout=180s",
        ];
        in_namespace(&all, "").await?;

        for app in &apps {
            let id = app["id"].as_str().context("it has an id")?;
            let mut on_mesos = read(&report_of_task(id).await?);
            let deployment = format!("deployment/{}", id.trim_matches('/').replace('/', "-"));
            let report = in_namespace(&["exec", &deployment, "--", "sh", "-c", REPORT], "").await?;
            let mut on_kubernetes = read(&report);
            let expected = app["mem"].as_u64().unwrap_or_default() << 20;
            assert_eq!(on_kubernetes.remove("memory"), Some(expected.to_string()), "{id}");
            // Mesos may add the share of its executor.
            let limit: u64 = on_mesos.remove("memory").unwrap_or_default().parse()?;
            assert!(
                (expected..=expected + EXECUTOR_MEMORY).contains(&limit),
                "{id}: {limit}"
            );
            assert_eq!(on_kubernetes, on_mesos, "{id}");
            assert_eq!(
                on_kubernetes.get("store").is_some_and(|answer| answer == "kept"),
                !app["env"]["STORE"].is_null(),
                "{id}"
            );
        }
        // Other pods reach the apps at their Services.
        for address in ["leaving-web:10080", "leaving-host:10000"] {
            let ask = format!("wget -q -T 5 -O /dev/null http://{address}/");
            in_namespace(&["exec", "deployment/leaving-worker", "--", "sh", "-c", &ask], "").await?;
        }
        Ok(())
    })
}
