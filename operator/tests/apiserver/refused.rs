//! The API server itself refuses bad values, with a message that explains what is wrong.

use k8s_openapi::api::apps::v1::{DaemonSet, StatefulSet};
use kube::Api;
use kube::api::{Patch, PatchParams};
use mesoscloud_crds::MesosCloud;
use mesoscloud_support::eventually;
use mesoscloud_support::objects::{create_object, declared_cloud};
use serde_json::{Value, json};

use crate::conditions::{condition, wait_for_reason};
use crate::create_cloud;
use crate::new_rules::{wait_for_refused_status, without_rules, writes_status_of_invalid_objects};
use crate::server::{
    ApiServer, DRY_RUN, Operator, PATIENCE, cloud, create_namespace, install, merge_patch, patch_status,
    wait_for_object,
};

#[tokio::test(flavor = "multi_thread")]
async fn a_bad_value_is_refused_with_an_explanation() {
    let (_server, client) = ApiServer::shared().await;
    create_namespace(&client, "three").await;
    let api = Api::<MesosCloud>::namespaced(client.clone(), "three");
    let bucket = |s3: Value| json!({"backup": {"s3": s3}});
    let table = [
        (json!({"backup": {}}), "set either backup.s3 or backup.claim"),
        (
            json!({"backup": {"claim": "c", "keep": 0}}),
            "greater than or equal to 1",
        ),
        (
            bucket(json!({"url": "backups", "credentialsSecret": "s"})),
            "backup.s3.url must be s3://BUCKET",
        ),
        (
            bucket(json!({"url": "s3://backups", "credentialsSecret": "s", "endpoint": "s3.example.com"})),
            "backup.s3.endpoint must be https://HOST",
        ),
        (
            json!({"masters": {"replicas": 2}}),
            "masters.replicas must be odd",
        ),
        (
            json!({"masters": {"replicas": 4}}),
            "masters.replicas must be odd",
        ),
        (
            json!({"masters": {"replicas": 0}}),
            "masters.replicas must be at least 1",
        ),
        (
            json!({"zookeeper": {"replicas": 2}}),
            "zookeeper.replicas must be odd",
        ),
        (
            json!({"zookeeper": {"replicas": 4}}),
            "zookeeper.replicas must be odd",
        ),
        (
            json!({"zookeeper": {"replicas": 0}}),
            "zookeeper.replicas must be at least 1",
        ),
        (
            json!({"marathon": {"replicas": 0}}),
            "marathon.replicas must be at least 1",
        ),
        (
            json!({"marathon": {"resources": {"limits": {"memory": "1GB"}}}}),
            "must be a Kubernetes quantity",
        ),
        (
            json!({"slaves": {"perNode": 0}}),
            "slaves.perNode must be at least 1",
        ),
        (
            json!({"updates": {"windows": [{"from": "02:30", "hours": 2}]}}),
            "updates.windows require updates.policy Automatic",
        ),
        (
            json!({"updates": {"policy": "Automatic", "windows": [{"from": "2:30", "hours": 2}]}}),
            "updates.windows.from must be a time of day",
        ),
        (
            json!({"masters": {"zkPath": "/"}}),
            "masters.zkPath must be an absolute ZooKeeper path",
        ),
        (
            json!({"masters": {"zkPath": "mesos"}}),
            "masters.zkPath must be an absolute ZooKeeper path",
        ),
        (
            json!({"masters": {"zkPath": "/mesos/"}}),
            "masters.zkPath must be an absolute ZooKeeper path",
        ),
        (
            json!({"marathon": {"zkPath": "/"}}),
            "marathon.zkPath must be an absolute ZooKeeper path",
        ),
        (
            json!({"marathon": {"zkPath": "marathon"}}),
            "marathon.zkPath must be an absolute ZooKeeper path",
        ),
        (
            json!({"marathon": {"zkPath": "/marathon/"}}),
            "marathon.zkPath must be an absolute ZooKeeper path",
        ),
        (
            json!({"marathon": {"zkPath": "/mesos/my_mesos/marathon"}}),
            "neither may be inside the other",
        ),
        (
            json!({"marathon": {"zkPath": "/mesos/my_mesos"}}),
            "neither may be inside the other",
        ),
        (
            json!({"masters": {"zkPath": "/zookeeper/quota"}}),
            "which ZooKeeper uses itself",
        ),
        (
            json!({"masters": {"zkPath": "/marathon/my_marathon/mesos"}}),
            "neither may be inside the other",
        ),
        (
            json!({"marathon": {"taskUser": "?"}}),
            "marathon.taskUser must be the name of a user",
        ),
        (
            json!({"slaves": {"taskPorts": {"begin": 31000, "end": 31000}}}),
            "at least one port for each slave",
        ),
        (
            json!({"slaves": {"taskPorts": {"begin": 31001, "end": 31000}}}),
            "must not end before it begins",
        ),
        (
            json!({"slaves": {"basePort": 31500, "taskPorts": {"begin": 31000, "end": 32000}}}),
            "must be outside taskPorts",
        ),
        (json!({"slaves": {"basePort": 65535}}), "must not exceed 65535"),
        (
            json!({"slaves": {"taskPorts": {"begin": 1024, "end": 65535}}}),
            "at most 5000 ports",
        ),
        (
            json!({"masters": {"env": [{"name": "MESOS_QUORUM", "value": "1"}]}}),
            "env must not set",
        ),
        (
            json!({"marathon": {"env": [{"name": "A", "value": "1"}, {"name": "A", "value": "2"}]}}),
            "Duplicate value",
        ),
        (
            json!({"slaves": {"workDir": "/a/../b"}}),
            "slaves.workDir must be an absolute path",
        ),
        (
            json!({"zookeeper": {"storage": {"size": "much"}}}),
            "storage.size must be a quantity",
        ),
        (
            json!({"zookeeper": {"tickTime": 4000}}),
            "at least twice tickTime",
        ),
        (
            json!({"proxies": {"holdTimeout": 60000}}),
            "should be less than or equal to 30000",
        ),
        (
            json!({"proxies": {"from": [{"podSelector": {}, "ipBlock": {"cidr": "10.0.0.0/8"}}]}}),
            "each entry of proxies.from must have either an ipBlock",
        ),
        (
            json!({"proxies": {"apps": {"domain": "*.Example"}}}),
            "proxies.apps.domain must be a domain name",
        ),
        (
            json!({"proxies": {"apps": {"from": [{}]}}}),
            "each entry of proxies.apps.from must have either an ipBlock",
        ),
        (
            json!({"proxies": {"apps": {"service": {"nodePort": 30880}}}}),
            "proxies.apps.service.nodePort requires",
        ),
        (
            json!({"proxies": {"users": {}}}),
            "proxies.users.name must name a Secret",
        ),
        (
            json!({"proxies": {"certificate": {"name": ""}}}),
            "proxies.certificate.name must name a Secret",
        ),
        (
            json!({"external": {"zookeeper": []}}),
            "should have at least 1 items",
        ),
        (
            json!({"external": {"zookeeper": ["zk1.example.com"]}}),
            "each entry of external.zookeeper must be host:port",
        ),
        (
            json!({"external": {"zookeeper": ["zk1:2181"], "mesosPath": "mesos"}}),
            "external.mesosPath must be an absolute ZooKeeper path",
        ),
        (
            json!({"external": {"zookeeper": ["zk1:2181"], "marathonPath": "/"}}),
            "external.marathonPath must be an absolute ZooKeeper path",
        ),
        (
            json!({"proxies": {"from": [{}]}}),
            "each entry of proxies.from must have either an ipBlock",
        ),
        (
            json!({"proxies": {"service": {"nodePorts": {"mesos": 30050}}}}),
            "require proxies.service.type",
        ),
        (
            json!({"proxies": {"service": {"type": "NodePort", "nodePorts": {"mesos": 30050, "marathon": 30050}}}}),
            "must differ from each other",
        ),
        (
            json!({
                "slaves": {"taskPorts": {"begin": 31000, "end": 32000}},
                "proxies": {"service": {"type": "NodePort", "nodePorts": {"mesos": 31050}}},
            }),
            "must be outside slaves.taskPorts",
        ),
    ];
    for (spec, explanation) in table {
        let refused = create_object(&api, declared_cloud("blue", &spec)).await;
        let error = refused.unwrap_err().to_string();
        assert!(error.contains(explanation), "{spec}: {error}");
    }
    for name in ["1st", "a".repeat(41).as_str(), "dotted.name"] {
        let refused = create_object(&api, declared_cloud(name, json!({}))).await;
        let error = refused.unwrap_err().to_string();
        assert!(
            error.contains("metadata.name must start with a letter"),
            "{name}: {error}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_forbidden_change_is_refused_with_an_explanation() {
    let (_server, client) = ApiServer::shared().await;
    create_namespace(&client, "four").await;
    let api = Api::<MesosCloud>::namespaced(client.clone(), "four");
    create_cloud(&client, &cloud("four", "three-masters", json!({}))).await;
    create_cloud(
        &client,
        &cloud(
            "four",
            "one-master",
            json!({"masters": {"replicas": 1}, "zookeeper": {"replicas": 1}}),
        ),
    )
    .await;
    let own = json!({"marathon": {"implementation": "MesosCloud"}});
    create_cloud(&client, &cloud("four", "own-marathon", own)).await;
    let table = [
        (
            "own-marathon",
            json!({"marathon": {"implementation": "Mesosphere"}}),
            "marathon.implementation cannot change",
        ),
        (
            "own-marathon",
            json!({"marathon": {"implementation": null, "image": "mesosphere/marathon:v1.11.24"}}),
            "marathon.implementation cannot change",
        ),
        (
            "one-master",
            json!({"masters": {"replicas": 3}}),
            "masters.replicas cannot change between 1 and more",
        ),
        (
            "three-masters",
            json!({"masters": {"replicas": 1}}),
            "masters.replicas cannot change between 1 and more",
        ),
        (
            "one-master",
            json!({"zookeeper": {"replicas": 3}}),
            "zookeeper.replicas cannot change between 1 and more",
        ),
        (
            "three-masters",
            json!({"zookeeper": {"storage": {"storageClassName": "fast"}}}),
            "storageClassName cannot change",
        ),
        (
            "three-masters",
            json!({"masters": {"zkPath": "/other"}}),
            "masters.zkPath cannot change",
        ),
        (
            "three-masters",
            json!({"marathon": {"zkPath": "/other"}}),
            "marathon.zkPath cannot change",
        ),
        (
            "three-masters",
            json!({"slaves": {"workDir": "/other"}}),
            "slaves.workDir cannot change",
        ),
        (
            "three-masters",
            json!({"masters": {"replicas": "five"}}),
            "must be of type integer",
        ),
        (
            "three-masters",
            json!({"mastres": {"replicas": 5}}),
            "unknown field \"spec.mastres\"",
        ),
        (
            "three-masters",
            json!({"masters": {"replica": 5}}),
            "unknown field \"spec.masters.replica\"",
        ),
    ];
    // As kubectl asks for it.
    let params = PatchParams::default().validation_strict();
    for (name, spec, explanation) in table {
        let patch = Patch::Merge(json!({"spec": spec}));
        let error = api.patch(name, &params, &patch).await.unwrap_err().to_string();
        assert!(error.contains(explanation), "{name} {patch:?}: {error}");
    }
    // Volumes never shrink, so a size that their class cannot give can be taken back.
    let smaller = json!({"spec": {"masters": {"storage": {"size": "512Mi"}}}});
    merge_patch(&api, "three-masters", smaller).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_cloud_that_was_taken_over_can_return_to_the_original() {
    let (_server, client) = ApiServer::shared().await;
    create_namespace(&client, "takeover").await;
    let api = Api::<MesosCloud>::namespaced(client.clone(), "takeover");
    let original = json!({"marathon": {"image": "mesosphere/marathon:v1.11.24"}});
    create_cloud(&client, &cloud("takeover", "blue", original)).await;
    let line = |value| json!({"spec": {"marathon": {"implementation": value}}});
    merge_patch(&api, "blue", line(json!("MesosCloud"))).await;
    let (params, back) = (PatchParams::default(), Patch::Merge(line(json!(null))));
    let error = api.patch("blue", &params, &back).await.unwrap_err().to_string();
    assert!(error.contains("has never had this cloud's apps"), "{error}");
    patch_status(&api, "blue", json!({"takeover": "Completed"})).await;
    assert!(
        !api.patch("blue", &params, &back)
            .await
            .unwrap()
            .spec
            .marathon
            .is_own()
    );
}

/// A definition without today's rules, as an earlier release could have had it, takes a cloud that breaks them.
#[tokio::test(flavor = "multi_thread")]
async fn a_stored_cloud_that_would_be_refused_today_still_works() {
    let server = ApiServer::start().await;
    let client = server.client().await;
    create_namespace(&client, "old").await;
    let rules = [
        "x-kubernetes-validations",
        "x-kubernetes-list-type",
        "x-kubernetes-list-map-keys",
    ];
    let twice = json!([{"name": "A", "value": "1"}, {"name": "A", "value": "2"}]);
    let spec = json!({
        "masters": {"env": [{"name": "MESOS_QUORUM", "value": "1"}]},
        "marathon": {"env": twice},
        "slaves": {"basePort": 5051, "taskPorts": {"begin": 20000, "end": 32000}},
    });
    install(&client, &without_rules(&mesoscloud_crds::definition(), &rules)).await;
    let clouds = Api::<MesosCloud>::namespaced(client.clone(), "old");
    // The API server applies a changed definition only after some moments.
    eventually("the earlier rules apply", PATIENCE, async || {
        create_object(&clouds, declared_cloud("blue", &spec)).await.ok()
    })
    .await;
    install(&client, &mesoscloud_crds::definition()).await;
    eventually("today's rules apply", PATIENCE, async || {
        clouds
            .create(&DRY_RUN, &cloud("old", "red", spec.clone()))
            .await
            .err()
    })
    .await;

    let _operator = Operator::start(client.clone(), "old").await;
    merge_patch(&clouds, "blue", json!({"spec": {"marathon": {"replicas": 3}}})).await;
    let sets = Api::<StatefulSet>::namespaced(client.clone(), "old");
    wait_for_object(sets.clone(), "blue-marathon", "has three members", |set| {
        set.spec.as_ref().and_then(|spec| spec.replicas) == Some(3)
    })
    .await;
    let daemons = Api::<DaemonSet>::namespaced(client.clone(), "old");
    wait_for_object(daemons, "blue-slave-1", "appears", |_| true).await;
    if !writes_status_of_invalid_objects(&client).await {
        let warning = wait_for_refused_status(&client, "old", "blue").await;
        assert!(warning.contains("MESOS_QUORUM"), "{warning}");
        return;
    }
    let told = wait_for_reason(&client, "old", "blue", "Stalled", "InvalidSpec").await;
    let message = &condition(&told, "MastersReady").unwrap().message;
    assert!(message.contains("MESOS_QUORUM"), "{message}");
}
