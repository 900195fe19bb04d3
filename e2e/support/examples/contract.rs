//! Prints the lines of a release's contract that no earlier record has. `releases/record` runs it.
//!
//! Its arguments are the release's checkout, and the directory with its programs.

#![allow(clippy::unwrap_used)]

use std::fs::read_to_string;
use std::path::{Path, PathBuf};

use mesoscloud_support::marathon::Marathon;
use mesoscloud_support::released::{
    Contract, command_line, recorded, rest_api, sample_names, schema, sources,
};
use mesoscloud_support::zookeeper::ZooKeeper;
use mesoscloud_support::{Program, free_port, http};

#[tokio::main]
async fn main() {
    let [root, programs] = [1, 2].map(|n| {
        PathBuf::from(
            std::env::args()
                .nth(n)
                .expect("usage: contract CHECKOUT PROGRAMS"),
        )
    });
    let read = |path: &str| read_to_string(root.join(path)).unwrap();
    let mut lines = sources::contract(&root);
    for program in ["mesoscloud-operator", "mesoscloud-marathon", "kubectl-mesos"] {
        lines.extend(command_line::contract(&programs.join(program)));
    }
    for resource in ["mesosclouds", "marathonapps"] {
        let definition = read(&format!("crds/{resource}.mesoscloud.io.yaml"));
        lines.extend(schema::contract(&serde_yaml_ng::from_str(&definition).unwrap()));
    }
    // Other capitalised literals are not conditions or reasons.
    let (manual, constants) = (read("docs/conditions.md"), sources::constants(&root));
    let mut names = sources::names(&root);
    names.retain(|name| {
        name.contains('/') || constants.contains(name) || manual.contains(&format!("`{name}`"))
    });
    lines.extend(names.iter().map(|name| format!("name {name}")));
    lines.extend(
        sources::metrics(&root)
            .iter()
            .map(|name| format!("metric {name}")),
    );
    lines.extend(of_running_marathon(&programs.join("mesoscloud-marathon")).await);
    for line in lines.difference(&recorded().into_keys().collect()) {
        println!("{line}");
    }
}

async fn of_running_marathon(program: &Path) -> Contract {
    let (zookeeper, port) = (ZooKeeper::start().await, free_port());
    let settings: [(&str, &str); 4] = [
        ("MARATHON_MASTER", &zookeeper.url("/mesos")),
        ("MARATHON_ZK", &zookeeper.url("/marathon")),
        ("MARATHON_HOSTNAME", "127.0.0.1"),
        ("MARATHON_HTTP_PORT", &port.to_string()),
    ];
    let marathon = Marathon {
        port,
        program: Program::start(program, &settings),
    };
    marathon.wait_until_ready().await;
    let metrics = http::get(port, "/metrics").await.unwrap().body;
    let mut lines = rest_api::contract(port).await;
    lines.extend(sample_names(&metrics).iter().map(|name| format!("metric {name}")));
    lines
}
