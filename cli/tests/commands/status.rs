//! `status` and other answers, for people and for programs.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::cluster::objects::{APPS, CLOUDS, at, condition};
use crate::cluster::{Cluster, run};
use crate::{printed, told};

fn cloud(namespace: &str) -> Value {
    let message = format!("{namespace}\u{1b}\u{9b}2J: no space");
    let condition = condition("Ready", "False", "DiskFull", &message);
    let leader =
        json!({"name": "cloud-master-0", "address": "10.0.0.1:5050", "since": "2026-01-01T00:00:00Z"});
    json!({
        "apiVersion": "mesoscloud.io/v1alpha1", "kind": "MesosCloud", "metadata": {"name": "cloud", "namespace": namespace}, "spec": {},
        "status": {"conditions": [condition], "leaders": {"mesos": leader}},
    })
}

fn app(namespace: &str) -> Value {
    json!({
        "apiVersion": "mesoscloud.io/v1alpha1", "kind": "MarathonApp", "metadata": {"name": "web", "namespace": namespace},
        "spec": {"cloudRef": {"name": "cloud"}, "app": {"id": "/web"}},
    })
}

#[tokio::test]
async fn the_clouds_of_all_namespaces_have_a_line_each() {
    let api = Cluster::with(vec![
        at(CLOUDS, cloud("blue")),
        at(CLOUDS, cloud("green")),
        at(APPS, app("green")),
    ])
    .await;
    let all = printed(&api.ask(&["status", "-A"]).await);
    for line in [
        "\nblue       cloud  False  DiskFull  cloud-master-0\n",
        "\ngreen      cloud  False  DiskFull  cloud-master-0\n",
        "\ngreen/cloud: Ready (DiskFull): green\\u001b\\u009b2J: no space\n",
    ] {
        assert!(all.contains(line), "{line}: {all}");
    }

    let states = api.ask(&["status", "-A", "-o", "json"]).await;
    let states: Value = serde_json::from_str(&printed(&states)).unwrap();
    assert_eq!(states[1]["namespace"], "green");
    assert_eq!(states[1]["apps"][0]["name"], "web");
    assert_eq!(states[0]["apps"], json!([]));
    // Text is escaped, and means the same.
    assert_eq!(
        states[0]["problems"][0]["message"],
        "blue\u{1b}\u{9b}2J: no space"
    );

    let one = api.ask(&["status", "-A", "--cloud", "cloud"]).await;
    assert!(told(&one).contains("leave out --cloud"));
}

#[tokio::test]
async fn a_kubeconfig_can_be_named() {
    let api = Cluster::with(vec![at(CLOUDS, cloud("estate"))]).await;
    let file = api.file("config");
    let file = file.to_str().unwrap();
    for arguments in [["--kubeconfig", file, "leader"], ["leader", "--kubeconfig", file]] {
        let leader = printed(&run(&arguments).await);
        assert_eq!(leader, "cloud-master-0 10.0.0.1:5050\n");
    }
    let missing = api.ask(&["leader", "--kubeconfig", "/nonexistent"]).await;
    assert!(told(&missing).contains("/nonexistent"));
}

fn add_fields(answer: &Value, fields: &mut BTreeSet<String>) {
    match answer {
        Value::Array(items) => items.iter().for_each(|item| add_fields(item, fields)),
        Value::Object(object) => {
            for (name, value) in object {
                fields.insert(name.clone());
                add_fields(value, fields);
            }
        }
        _ => {}
    }
}

#[tokio::test]
async fn help_names_every_field_for_programs() {
    let api = Cluster::with(vec![at(CLOUDS, cloud("estate")), at(APPS, app("estate"))]).await;
    let cluster = Cluster::with_apps(json!([{"id": "/web"}])).await;
    for (name, command) in [
        ("status", api.command(&["status", "-o", "json"])),
        ("leader", api.command(&["leader", "-o", "json"])),
        ("apps", cluster.command(&["apps", "--output=json"])),
    ] {
        let mut command = command;
        let answer: Value = serde_json::from_str(&printed(&command.output().await.unwrap())).unwrap();
        let mut fields = BTreeSet::new();
        add_fields(&answer, &mut fields);
        assert!(fields.len() > 2, "{name}: {answer}");
        let help = printed(&run(&[name, "--help"]).await);
        let words: BTreeSet<_> = help.split(|c: char| !c.is_ascii_alphabetic()).collect();
        for field in fields {
            assert!(words.contains(field.as_str()), "{name} does not explain {field}");
        }
    }
}

#[tokio::test]
async fn help_lists_the_global_options_apart() {
    let help = printed(&run(&["logs", "--help"]).await);
    let (own, global) = help.split_once("Global options:").expect(&help);
    assert!(own.contains("--follow") && !global.contains("--stderr"), "{help}");
    for option in ["--namespace", "--context", "--kubeconfig", "--cloud"] {
        assert!(global.contains(option), "{help}");
    }
}
