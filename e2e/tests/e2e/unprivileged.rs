//! An app whose image does not run as root, with a health check, a fetched archive and both kinds of secret. Only a real Docker engine shows
//! what its user may read and write.

use k8s_openapi::api::core::v1::Secret;
use kube::ResourceExt as _;
use kube::api::{DeleteParams, ListParams};
use mesoscloud_crds::MarathonApp;
use mesoscloud_e2e::marathon::web_app;
use mesoscloud_e2e::marathon_app::wait_for;
use mesoscloud_e2e::{CONTEXT, Cloud, Context as _, Fixture, Result, command, node};
use mesoscloud_support::objects::create_object;
use serde_json::{Value, json};

use crate::master_output::MasterOutput;
use crate::pod_engine::ENGINE_CLIENT;

const IMAGE: &str = "mesoscloud/testapp:unprivileged";
const DOCKERFILE: &str = "FROM mesoscloud/testapp:1\nRUN echo app:x:1234:1234::/:/bin/sh >>/etc/passwd && mkdir /memory\nUSER app\n";
/// No escaping changes it, so it would be found wherever it is.
const PASSWORD: &str = "correcthorsebatterystaple";

/// Creates the Secret that the cloud has to name in `marathon.appSecrets`.
pub async fn create_secret(fixture: &Fixture, namespace: &str) -> Result {
    let secret = json!({"metadata": {"name": "app-secrets"}, "stringData": {"password": PASSWORD}});
    let secrets = fixture.cluster.api::<Secret>(namespace);
    create_object(&secrets, secret).await?;
    Ok(())
}

/// Runs the app in a cloud with `engine: Pod`, searches all that the master publishes for its secret, and deletes the app.
pub async fn run_app(fixture: &Fixture, cloud: &Cloud) -> Result {
    command::run("docker", &["build", "-t", IMAGE, "-"], DOCKERFILE).await?;
    for slave in cloud.pods(Some("slave")).await? {
        let (namespace, pod, client) = (&cloud.namespace, slave.name_any(), ENGINE_CLIENT.join(" "));
        let exec = format!("kubectl --context {CONTEXT} -n {namespace} exec -i {pod} -c docker");
        command::shell(&[], &format!("docker save {IMAGE} | {exec} -- {client} load")).await?;
    }
    let apps = fixture.cluster.api::<MarathonApp>(&cloud.namespace);
    let start = async |name: &str, script: &str, mut app: Value| {
        app["cmd"] = json!(format!(
            "set -e; cd $MESOS_SANDBOX; {script}; exec httpd -f -p 8080"
        ));
        (app["cpus"], app["taskKillGracePeriodSeconds"]) = (json!(0.1), json!(0));
        app["container"]["docker"]["image"] = json!(IMAGE);
        let object =
            json!({"metadata": {"name": name}, "spec": {"cloudRef": {"name": cloud.name}, "app": app}});
        create_object(&apps, object).await?;
        let mut status = wait_for(&apps, name, "Ready", "AppReady", 1).await?;
        status.addresses.pop().context("the app's address")
    };
    let pack = "umask 077; touch health; mkdir in; echo fetched >in/file; tar -czf a.tgz in";
    let server = start("archive", pack, web_app("/archive")).await?;

    let mut app = web_app("/unprivileged");
    app["fetch"] = json!([{"uri": format!("http://{server}/a.tgz")}]);
    app["secrets"] = json!({"s": {"source": "password"}});
    app["env"] = json!({"PASSWORD": {"secret": "s"}});
    app["container"]["volumes"] = json!([
        {"containerPath": "keys/k", "secret": "s"},
        {"containerPath": "/run/secrets/k", "secret": "s"},
        {"containerPath": "/memory/keys/k", "secret": "s"},
        {"containerPath": "/scratch", "hostPath": "a/b", "mode": "RW"},
    ]);
    app["container"]["docker"]["parameters"] =
        json!([{"key": "tmpfs", "value": "/memory"}, {"key": "interactive", "value": "true"}]);
    app["healthChecks"] =
        json!([{"protocol": "MESOS_HTTP", "path": "/", "delaySeconds": 0, "intervalSeconds": 1}]);
    let script = "cat >/scratch/input; cmp keys/k /memory/keys/k; \
        echo $(id -u) $(cat in/file) $PASSWORD $(cat keys/k) $(cat /run/secrets/k) \
        $(stat -c %a /run/secrets/k) >index.html";
    let master = MasterOutput::subscribe(cloud).await?;
    let address = start("unprivileged", script, app).await?;
    let page = node::curl(&format!("http://{address}/")).await?;
    assert_eq!(
        page,
        format!("1234 fetched {PASSWORD} {PASSWORD} {PASSWORD} 600\n")
    );

    master.assert_lacks(PASSWORD).await?;
    apps.delete_collection(&DeleteParams::default(), &ListParams::default())
        .await?;
    Ok(())
}
