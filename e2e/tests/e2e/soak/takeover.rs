//! Proves that one line in the spec takes the original's apps over while every task keeps its process and no client notices, and that the way
//! back waits for its approval. The original is the stand-in of `e2e/original`. The simulation has the failures; only a cluster has the
//! Jobs, their NetworkPolicies and the proxies.

use std::time::Instant;

use k8s_openapi::api::core::v1::Service;
use mesoscloud_crds::status::TakeoverPhase;
use mesoscloud_e2e::cloud::{fixed_node_ports, small_spec};
use mesoscloud_e2e::marathon::{Marathon, Task};
use mesoscloud_e2e::pod::PodIdentities;
use mesoscloud_e2e::requests::Requests;
use mesoscloud_e2e::wait::wait_for_object;
use mesoscloud_e2e::{CONTEXT, Cloud, Context as _, Result, command, node, test};
use mesoscloud_support::seconds;
use serde_json::{Value, json};

use crate::assert_contains_all;

#[test]
fn one_line_takes_the_apps_over_and_an_approval_gives_them_back() -> Result {
    test("takeover", async |fixture| {
        let image = command::testbed("original", &[]).await?;
        node::load_image(&image).await?;
        let cloud = Cloud::new(&fixture.cluster, &fixture.create_namespace().await?, "old");
        let apps = json!({"service": {"type": "NodePort", "nodePort": 30282}});
        let mut spec = small_spec(json!({
            "marathon": {"replicas": 2, "image": image, "implementation": "Mesosphere"},
            "slaves": {"containerizers": ["mesos"]},
            "proxies": {"service": fixed_node_ports(), "apps": apps},
        }));
        // Its tag would be taken for the version of Mesos.
        node::tag_image(&image, "localhost/mesos:with-busybox").await?;
        spec["slaves"]["image"] = json!("localhost/mesos:with-busybox");
        cloud.create(&spec).await?;
        cloud.wait_until_settled().await?;

        let marathon = Marathon::at_node_port(&fixture.cluster).await?;
        marathon.post(&app("/web")).await?;
        let task = marathon.wait_for_healthy_task("/web", None).await?;
        let (process, pods) = (process_of(&task).await?, other_pods(&cloud).await?);
        let mut refused = app("/refused");
        refused["executor"] = json!("/bin/executor");
        refused["instances"] = json!(0);
        marathon.post(&refused).await?;
        let services = fixture.cluster.api::<Service>(&cloud.namespace);
        wait_for_object(services, "old-apps", "exists", seconds(30), |found| {
            found.map(drop)
        })
        .await?;
        let of_apps = Requests::start_at(fixture, (&cloud.namespace, "old-apps"), "/", 20).await?;
        let of_api =
            Requests::start_at(fixture, (&cloud.namespace, "old-marathon-proxy"), "/v2/apps", 20).await?;

        // It has no port, so the Service of the apps stays as it is.
        let mut worker = app("/worker");
        (worker["cmd"], worker["portDefinitions"]) = (json!("exec sleep 1000"), json!([]));
        worker["healthChecks"] = json!([{"protocol": "COMMAND", "command": {"value": "true"}, "intervalSeconds": 2, "timeoutSeconds": 1}]);
        marathon.post(&worker).await?;
        let first = marathon.wait_for_healthy_task("/worker", None).await?;

        let before = cloud.pod_identities().await?;
        cloud.patch_spec(&implementation("MesosCloud")).await?;
        let blocked = cloud
            .wait_for_condition("Stalled", "True", "TakeoverBlocked")
            .await?;
        println!("{}", blocked.message);
        assert_contains_all(&blocked.message, &["/refused", "executor"]);
        assert_eq!(
            cloud.pod_identities().await?.get("old-marathon-0"),
            before.get("old-marathon-0")
        );

        marathon.delete_app("/refused").await?;
        cloud
            .wait_for_condition("MarathonReady", "False", "ComponentsNotReady")
            .await?;
        let stopped = Instant::now();
        let status = cloud.wait_until_settled().await?;
        println!(
            "from the originals' stop until the cloud has settled: {:?}",
            stopped.elapsed()
        );
        assert_eq!(status.takeover, Some(TakeoverPhase::Completed));
        let pod = cloud
            .pod_api()
            .get("old-marathon-0")
            .await?
            .spec
            .context("a spec")?;
        assert_eq!(
            pod.containers[0].command,
            Some(vec!["/mesoscloud-marathon".to_owned()])
        );
        assert_eq!(marathon.wait_for_healthy_task("/web", None).await?.id, task.id);
        of_apps.assert_none_failed("the takeover").await?;
        of_api.assert_none_failed("the takeover").await?;

        marathon.post(&app("/new")).await?;
        let new = marathon.wait_for_healthy_task("/new", None).await?;
        marathon.kill_tasks("/worker").await?;
        let second = marathon.wait_for_healthy_task("/worker", Some(&first.id)).await?;
        cloud.patch_spec(&implementation("Mesosphere")).await?;
        let asked = cloud
            .wait_for_condition("Stalled", "True", "RevertNotApproved")
            .await?;
        println!("{}", asked.message);
        assert_contains_all(
            &asked.message,
            &["/new was created", &new.id, "takes down 1 app (/worker)"],
        );
        let approval = asked.message.rsplit_once("kubectl ").context("a command")?.1;
        let approval: Vec<_> = ["--context", CONTEXT]
            .into_iter()
            .chain(approval.split(' '))
            .collect();
        command::run("kubectl", &approval, "").await?;
        assert_eq!(cloud.wait_until_settled().await?.takeover, None);
        assert!(marathon.tasks("/new").await.is_err());
        assert_eq!(marathon.wait_for_healthy_task("/web", None).await?.id, task.id);
        let third = marathon.wait_for_healthy_task("/worker", Some(&first.id)).await?;
        assert_ne!(third.id, second.id);

        of_apps.assert_none_failed("the way back").await?;
        assert_eq!(
            (process_of(&task).await?, other_pods(&cloud).await?),
            (process, pods)
        );
        Ok(())
    })
}

fn implementation(name: &str) -> Value {
    json!({"marathon": {"implementation": name}})
}

/// A web server that responds with the id of its process.
fn app(id: &str) -> Value {
    json!({
        "id": id, "cpus": 0.1, "mem": 16, "instances": 1, "portDefinitions": [{"port": 0}],
        "cmd": "echo $$ >index.html && exec busybox httpd -f -p $PORT0",
        "healthChecks": [{"protocol": "HTTP", "path": "/", "portIndex": 0, "intervalSeconds": 2, "timeoutSeconds": 1}],
    })
}

async fn process_of(task: &Task) -> Result<String> {
    node::curl(&format!("http://{}/", task.address())).await
}

/// The identities of all pods but those of Marathon and of the takeover.
async fn other_pods(cloud: &Cloud) -> Result<PodIdentities> {
    let mut pods = cloud.pod_identities().await?;
    pods.retain(|name, _| {
        !["old-marathon-0", "old-marathon-1"].contains(&name.as_str()) && !name.contains("takeover")
    });
    Ok(pods)
}
