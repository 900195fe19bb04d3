//! Types the commands of docs/migrating.md word for word: an estate outside of the cluster gets proxies, and its app moves to the sample
//! cloud, back, and there again; then it becomes a Deployment, and an app again. Its clients notice nothing.

use std::fs::read_to_string;
use std::sync::Arc;
use std::time::Duration;

use mesoscloud_crds::MarathonApp;
use mesoscloud_e2e::command::kubectl;
use mesoscloud_e2e::docker::{subnet, wait_until_task_is_stopped};
use mesoscloud_e2e::marathon::{SAMPLE_MARATHON, web_app};
use mesoscloud_e2e::node::load_image;
use mesoscloud_e2e::reader::Reader;
use mesoscloud_e2e::requests::Requests;
use mesoscloud_e2e::wait::{eventually, wait_for_object};
use mesoscloud_e2e::{Cluster, Result, SAMPLE_NAMESPACE, estate, operator, test};
use mesoscloud_support::http::get;
use serde_json::json;
use tokio::sync::Mutex;
use tokio::task::JoinHandle;
use tokio::time::sleep;

const PAGE: &str = include_str!("../../../docs/migrating.md");
/// What the page calls the namespace of the estate, and its app.
const NAMESPACE: &str = "berlin";
const ID: &str = "/shop/web";
const NAME: &str = "shop-web";
/// What it calls the estate's network.
const NETWORK: &str = "10.1.0.0/16";

#[test]
fn an_estate_moves_in_as_the_manual_says() -> Result {
    test("migrating", async |fixture| {
        fixture.sample_cloud().await?;
        let outside = estate::create(fixture).await?;
        let mut app = web_app(ID);
        app["env"] = json!({"DB_PASSWORD": "sesame"});
        // As a Deployment, it has to fit on the testbed's only node.
        app["cpus"] = json!(0.01);
        eventually("a Marathon leads", async || Ok(Ok(outside.post(&app).await?))).await?;
        let first = outside.wait_for_healthy_task(ID, None).await?;
        let clients = Clients::start(first.address());
        fixture.defer(remove(fixture.cluster.clone()));
        let reader = Reader::new(&PAGE.replace(NETWORK, &subnet().await?)).await?;

        reader.types_after("## 1.").await?;
        reader.types_after("lists your ZooKeeper servers").await?;
        reader.types_after("## 2.").await?;
        let declared = fixture.cluster.api::<MarathonApp>(NAMESPACE);
        let timeout = Duration::from_secs(60);
        wait_for_object(declared, NAME, "is ready", timeout, |app| {
            app?.status.as_ref()?.is_ready().then_some(())
        })
        .await?;
        assert_eq!(outside.wait_for_healthy_task(ID, None).await?.id, first.id);
        let committed = read_to_string(reader.file("apps.yaml"))?;
        assert!(
            committed.contains(ID) && !committed.contains("sesame"),
            "{committed}"
        );

        reader.types_after("## 3.").await?;
        let printed = reader.types_after("## 4.").await?;
        let address = printed.lines().last().unwrap_or_default();
        assert!(address.starts_with("shop-web.mesoscloud:"), "{printed}");
        // These clients are outside of the cluster, where no Service is reached.
        let moved = SAMPLE_MARATHON.wait_for_healthy_task(ID, None).await?.address();
        clients.lead_to(moved.clone()).await;
        reader.types_after("no longer receive requests").await?;
        wait_until_task_is_stopped(&first.id).await?;

        reader.types_after("To roll back later").await?;
        let second = outside.wait_for_healthy_task(ID, Some(&first.id)).await?;
        clients.lead_to(second.address()).await;
        clients.lead_to(moved.clone()).await;
        reader.types_after("no longer receive requests").await?;
        wait_until_task_is_stopped(&second.id).await?;

        reader.types_after("## 5.").await?;
        let task = SAMPLE_MARATHON.wait_for_healthy_task(ID, None).await?;
        assert_eq!(task.address(), moved);
        assert_eq!(clients.end().await?, [""; 0]);

        load_image("mesoscloud/testapp:1").await?;
        let requests = Requests::start(fixture, NAME).await?;
        reader.types_after("## 6.").await?;
        reader.types_after("hand the Service over").await?;
        wait_until_task_is_stopped(&task.id).await?;
        requests.assert_none_failed("the move to a Deployment").await?;
        reader.types_after("To go back:").await?;
        requests.assert_none_failed("the way back").await?;
        Ok(())
    })
}

/// Removes what the page creates, as far as it still exists, and has the operator connect to no estate again.
async fn remove(cluster: Cluster) -> Result {
    cluster.delete_namespace(NAMESPACE).await?;
    let names = format!(
        "marathonapp/{NAME} deployment/{NAME} service/{NAME} secret/{NAME}-env role/{NAME}-env rolebinding/{NAME}-env"
    );
    let objects = format!("delete --ignore-not-found -n {SAMPLE_NAMESPACE} {names}");
    let done = kubectl(&objects.split(' ').collect::<Vec<_>>(), "").await?;
    assert!(done.status.success(), "{done:?}");
    operator::set_external_networks(&cluster, "").await
}

/// Clients of the app, and the load balancer that leads them to it.
struct Clients {
    /// Nobody asks while it changes. It is empty when they are to end.
    address: Arc<Mutex<String>>,
    failures: JoinHandle<Vec<String>>,
}

impl Clients {
    fn start(address: String) -> Self {
        let address = Arc::new(Mutex::new(address));
        let asked = address.clone();
        let failures = tokio::spawn(async move {
            let mut failures = Vec::new();
            loop {
                let address = asked.lock().await;
                if address.is_empty() {
                    return failures;
                }
                match get(&address, "/").await {
                    Ok(answer) if answer.status == 200 => {}
                    outcome => failures.push(format!("{address}: {outcome:?}")),
                }
                drop(address);
                sleep(Duration::from_millis(50)).await;
            }
        });
        Self { address, failures }
    }

    async fn lead_to(&self, address: String) {
        *self.address.lock().await = address;
    }

    /// Ends them. Returns the requests that have failed.
    async fn end(self) -> Result<Vec<String>> {
        self.lead_to(String::new()).await;
        Ok(self.failures.await?)
    }
}
