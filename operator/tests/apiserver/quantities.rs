//! The rule for `resources` refuses exactly the values that Kubernetes cannot read as quantities, with a sentence.

use kube::api::DynamicObject;
use kube::{Client, Error};
use proptest::strategy::{Strategy as _, ValueTree as _};
use proptest::test_runner::TestRunner;
use serde_json::{Value, json};

use crate::server::{ApiServer, DRY_RUN, api, create_namespace};

const NAMESPACE: &str = "quantities";
const BLOCKS: [&str; 5] = ["zookeeper", "masters", "marathon", "slaves", "proxies"];
const GENERATED_VALUES: usize = 200;

#[tokio::test(flavor = "multi_thread")]
async fn a_cloud_accepts_the_quantities_that_kubernetes_can_read() {
    let (_server, client) = ApiServer::shared().await;
    create_namespace(&client, NAMESPACE).await;
    let chosen = json!([
        0,
        2,
        -1,
        i64::MAX,
        "",
        "500m",
        "1.5Gi",
        "1GB",
        "1 Gi",
        "1,5",
        "１",
        "1".repeat(32)
    ]);
    let values = chosen
        .as_array()
        .unwrap()
        .iter()
        .cloned()
        .chain(generated_values());
    let places = BLOCKS
        .map(|block| [(block, "limits"), (block, "requests")])
        .concat();
    let mut refusals = 0;
    for (value, (block, list)) in values.zip(places.into_iter().cycle()) {
        let spec = json!({block: {"resources": {list: {"memory": value}}}});
        let refusal = create(&client, "mesoscloud.io/v1alpha1", "MesosCloud", &spec)
            .await
            .err();
        assert_eq!(
            refusal.is_none(),
            is_quantity(&client, &value).await,
            "{spec}: {refusal:?}"
        );
        if let Some(refusal) = refusal {
            // Older API servers do not repeat the value.
            let field = format!("spec.{block}.resources.{list}[memory]: Invalid value");
            let sentence = "must be a Kubernetes quantity, such as 500m, 2 or 1Gi";
            let refusal = refusal.to_string();
            assert!(
                refusal.contains(&field) && refusal.contains(sentence),
                "{spec}: {refusal}"
            );
            refusals += 1;
        }
    }
    assert!(
        (20..GENERATED_VALUES - 20).contains(&refusals),
        "{refusals} were refused"
    );
}

/// Quantities, and texts that nearly are.
fn generated_values() -> Vec<Value> {
    let pattern = r"[+-]?[0-9]{0,3}\.?[0-9]?([numkKMGTPE]i?|[eE][+-]?[0-9]?|[bB]|)[i.]{0,1}";
    let mut runner = TestRunner::deterministic();
    let generate = |_| json!(pattern.new_tree(&mut runner).unwrap().current());
    (0..GENERATED_VALUES).map(generate).collect()
}

/// Asks Kubernetes' own parser: an object that it cannot decode is a bad request, and one with a negative quantity only invalid.
async fn is_quantity(client: &Client, value: &Value) -> bool {
    let created = create(client, "v1", "ResourceQuota", &json!({"hard": {"memory": value}})).await;
    !matches!(created, Err(Error::Api(status)) if status.code == 400)
}

async fn create(client: &Client, version: &str, kind: &str, spec: &Value) -> Result<(), Error> {
    let metadata = json!({"name": "blue", "namespace": NAMESPACE});
    let object = json!({"apiVersion": version, "kind": kind, "metadata": metadata, "spec": spec});
    let object: DynamicObject = serde_json::from_value(object).unwrap();
    api(client, &object).create(&DRY_RUN, &object).await.map(drop)
}
