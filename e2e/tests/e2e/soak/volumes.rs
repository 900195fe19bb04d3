//! Proves that the file of a MarathonApp in its persistent volume survives the task and the slave's pod, and that the app gets its secret. Only
//! a cluster has a slave in a container whose tasks run on the node's Docker, and a Secret that the kubelet mounts.

use k8s_openapi::api::core::v1::Secret;
use kube::ResourceExt as _;
use kube::api::{Patch, PatchParams};
use mesoscloud_crds::MarathonApp;
use mesoscloud_e2e::cloud::{fixed_node_ports, small_spec};
use mesoscloud_e2e::marathon::{Marathon, Task, web_app};
use mesoscloud_e2e::marathon_app::{kill_task, wait_for};
use mesoscloud_e2e::{Cloud, Result, test};
use mesoscloud_support::http::get;
use mesoscloud_support::objects::create_object;
use serde_json::{Value, json};

use crate::pod_engine::only_slave;

#[test]
fn a_containers_file_outlives_its_task_and_its_slaves_pod() -> Result {
    test("volumes", async |fixture| {
        let cloud = Cloud::new(&fixture.cluster, &fixture.create_namespace().await?, "data");
        let secret = json!({"metadata": {"name": "apps"}, "stringData": {"db_password": "sesame"}});
        let secrets = fixture.cluster.api::<Secret>(&cloud.namespace);
        create_object(&secrets, secret).await?;
        let settings = json!({
            "marathon": {"appSecrets": "apps", "env": [{"name": "MARATHON_MESOS_ROLE", "value": "apps"}]},
            "proxies": {"service": fixed_node_ports()},
        });
        cloud.create(&small_spec(settings)).await?;
        cloud.wait_until_settled().await?;

        let mut app = web_app("/db");
        app["cmd"] =
            json!("echo $PASSWORD >>/db/index.html && touch /db/health && exec httpd -f -p 8080 -h /db");
        app["env"] = json!({"PASSWORD": {"secret": "password"}});
        app["secrets"] = json!({"password": {"source": "/db/password"}});
        app["container"]["volumes"] = json!([
            {"containerPath": "data", "mode": "RW", "persistent": {"size": 10}},
            {"containerPath": "/db", "hostPath": "data", "mode": "RW"},
        ]);
        let marathon = Marathon::at_node_port(&fixture.cluster).await?;
        let apps = fixture.cluster.api::<MarathonApp>(&cloud.namespace);
        let declare = async |app: &Value| {
            let spec = json!({"cloudRef": {"name": cloud.name}, "app": app});
            let object = json!({"apiVersion": "mesoscloud.io/v1alpha1", "kind": "MarathonApp", "metadata": {"name": "db"}, "spec": spec});
            apps.patch("db", &PatchParams::apply("test"), &Patch::Apply(object))
                .await
        };
        declare(&app).await?;
        wait_for(&apps, "db", "Ready", "AppReady", 1).await?;
        let first = marathon.wait_for_healthy_task("/db", None).await?;
        assert_eq!(file(&first).await?, "sesame\n");

        kill_task(&first.id).await?;
        let second = marathon.wait_for_healthy_task("/db", Some(&first.id)).await?;
        assert_eq!(file(&second).await?, "sesame\n".repeat(2));

        cloud
            .delete_pod(&only_slave(&cloud).await?.name_any(), false)
            .await?;
        let third = marathon.wait_for_healthy_task("/db", Some(&second.id)).await?;
        assert_eq!(file(&third).await?, "sesame\n".repeat(3));

        app["instances"] = json!(0);
        declare(&app).await?;
        wait_for(&apps, "db", "Ready", "AppReady", 0).await?;
        (app["instances"], app["env"]["RELEASE"]) = (json!(1), json!("2"));
        declare(&app).await?;
        wait_for(&apps, "db", "Ready", "AppReady", 1).await?;
        let fourth = marathon.wait_for_healthy_task("/db", Some(&third.id)).await?;
        assert_eq!(file(&fourth).await?, "sesame\n".repeat(4));
        Ok(())
    })
}

async fn file(task: &Task) -> Result<String> {
    Ok(get(&task.address(), "/").await?.expect(&[200])?.body)
}
