//! `report`, of a cloud with a master that has not started and one whose node is silent.

use std::collections::BTreeMap;
use std::io::Read as _;

use serde_json::json;

use crate::cluster::objects::app_object;
use crate::cluster::{Cluster, Marathon};
use crate::{printed, told};

#[tokio::test]
async fn a_report_has_no_password_and_tells_what_is_missing() {
    let env = json!({"PHRASE": "open sesame"});
    let marathon = Marathon::start(json!([{"id": "/web", "env": env}])).await;
    let declared = json!([app_object("web", json!({"id": "/web", "env": env}))]);
    let cluster = Cluster::start(&marathon, declared).await;
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("report.tar.gz");
    let report = ["report", "--output", path.to_str().unwrap()];
    let output = cluster.ask(&report).await;
    let left_out = printed(&output);
    for expected in [
        "- Secrets",
        "- cloud-master-0/master has not started: no log",
        "- logs/cloud-master-1/master.log: no data received for 10 s",
    ] {
        assert!(left_out.contains(expected), "{left_out}");
    }
    // Not even that a server has closed its connection.
    assert_eq!(told(&output), "");
    let again = cluster.ask(&report).await;
    assert!(!again.status.success(), "another file is overwritten");

    let mut files = BTreeMap::new();
    let mut archive = tar::Archive::new(flate2::read::GzDecoder::new(std::fs::File::open(path).unwrap()));
    for file in archive.entries().unwrap() {
        let mut file = file.unwrap();
        let mut text = String::new();
        file.read_to_string(&mut text).unwrap();
        assert!(!text.contains("sesame"), "{:?}: {text}", file.path());
        files.insert(file.path().unwrap().display().to_string(), text);
    }
    assert!(files["report/objects/MarathonApp.yaml"].contains("PHRASE"));
    assert!(files["report/logs/cloud-marathon-0/marathon.log"].contains("registry.example/web"));
    assert!(left_out.contains(&files["report/left-out.txt"]), "{left_out}");
}

#[tokio::test]
async fn an_interrupted_report_leaves_no_file() {
    let cluster = Cluster::with_apps(json!([])).await;
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("report.tar.gz");
    let mut report = cluster.command(&["report", "--output", path.to_str().unwrap()]);
    // It waits for the silent node.
    let interrupted = tokio::time::timeout(std::time::Duration::from_secs(3), report.output()).await;
    assert!(interrupted.is_err());
    assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 0);
}
