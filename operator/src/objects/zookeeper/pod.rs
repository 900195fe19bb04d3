//! A ZooKeeper member's pod. [`crate::objects::pod`] completes it as it does all others.

use k8s_openapi::api::core::v1::PodTemplateSpec;
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::names::{
    CONFIG_HASH_ANNOTATION, DATA_VOLUME, GUARD_PORT, MEMBER_LIVES_PATH, ZOOKEEPER_ELECTION_PORT,
    ZOOKEEPER_PEER_PORT, ZOOKEEPER_PORT,
};
use serde_json::json;

use super::zoo_cfg::DATA_DIR;
use crate::objects::inputs::Inputs;
use crate::objects::java;
use crate::objects::pod::{self, PROMPT, field, http};
use crate::objects::verdict::fails_if_exists;

/// Ports of a member, by name.
pub const PORTS: [(&str, i32); 3] = [
    ("client", ZOOKEEPER_PORT),
    ("peer", ZOOKEEPER_PEER_PORT),
    ("election", ZOOKEEPER_ELECTION_PORT),
];
/// What a member shares with its guard. It is in memory, because one of the errors is a full disk.
const RUN_DIR: &str = "/run/zookeeper";
const ERRORS: &str = "/run/zookeeper/errors";
/// While this file exists, the member has to be restarted.
const FAILING: &str = "/run/zookeeper/failing";
/// mesoscloud's entrypoint overwrites zoo.cfg with its own, so it is bypassed, in a way that works in mesoscloud's, the official and
/// Debian's images. A pod keeps the list that it was created with, even if the program restarts: a rollout brings the next list to one
/// member after another.
///
/// ZooKeeper 3.4 writes its first snapshot late, a leader perhaps never, and newer versions only start without a snapshot if they have to
/// trust the log. A log that begins with the first transaction is complete.
const START: &str = r#"ordinal=${POD_NAME##*-}
[ -e /conf/zoo.cfg ] || cp /config/zoo-$ordinal.cfg /conf/zoo.cfg
cp /config/log4j.properties /config/logback.xml /conf/
: > /run/zookeeper/errors
echo $((ordinal + 1)) > /data/myid
set -- /data/version-2/snapshot.*
if [ ! -e "$1" ] && { [ -e /data/version-2/log.1 ] || [ -e /data/version-2/log.100000001 ]; }; then
    export SERVER_JVMFLAGS="$SERVER_JVMFLAGS -Dzookeeper.snapshot.trust.empty=true"
fi
exec zkServer.sh start-foreground"#;

/// The member, and a guard with this program's image, which reports errors that end one of ZooKeeper's threads for good.
pub fn template(inputs: &Inputs<'_>, config_hash: &str) -> PodTemplateSpec {
    let cloud = inputs.cloud;
    let spec = &cloud.spec.zookeeper;
    let guard = ["guard", "zookeeper", "--errors", ERRORS, "--failing", FAILING];
    let ports = PORTS.map(|(name, port)| json!({"name": name, "containerPort": port}));
    let template = json!({
        "metadata": {"annotations": {CONFIG_HASH_ANNOTATION: config_hash}},
        "spec": {
            "initContainers": [pod::guard(&guard, Some(RUN_DIR))],
            "containers": [{
                "name": "zookeeper",
                "image": spec.image,
                "imagePullPolicy": spec.pod.image_pull_policy,
                "command": ["sh", "-ec", START],
                "env": [
                    {"name": "POD_NAME", "valueFrom": field("metadata.name")},
                    {"name": "ZOOCFGDIR", "value": "/conf"},
                    {"name": "ZOO_LOG_DIR", "value": "/tmp"},
                    {"name": "SERVER_JVMFLAGS", "value": java::options(&spec.resources, 256)},
                ],
                "ports": ports,
                "resources": spec.resources,
                "volumeMounts": [
                    {"name": DATA_VOLUME, "mountPath": DATA_DIR},
                    {"name": "config", "mountPath": "/config", "readOnly": true},
                    {"name": "conf", "mountPath": "/conf"},
                    {"name": "tmp", "mountPath": "/tmp"},
                    {"name": "run", "mountPath": RUN_DIR},
                ],
                "readinessProbe": http("/readyz", GUARD_PORT, PROMPT),
                "startupProbe": http(MEMBER_LIVES_PATH, GUARD_PORT, java::START),
                "livenessProbe": fails_if_exists(FAILING),
            }],
            "volumes": [
                {"name": "config", "configMap": {"name": cloud.id.object(Component::ZooKeeper)}},
                {"name": "conf", "emptyDir": {}},
                {"name": "tmp", "emptyDir": {}},
                {"name": "run", "emptyDir": {"medium": "Memory", "sizeLimit": "1Mi"}},
            ],
        },
    });
    pod::template(inputs, Component::ZooKeeper, &spec.pod, template)
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::process::Command;

    use super::*;

    #[test]
    fn a_log_is_trusted_without_a_snapshot_only_if_it_is_complete() {
        for (files, is_trusted) in [
            ("", false),
            ("log.1", true),
            ("log.100000001 log.200000001", true),
            ("log.100000001 snapshot.0", false),
            // The snapshot before this log is lost.
            ("log.200000001", false),
        ] {
            let root = tempfile::tempdir().unwrap();
            for folder in ["data/version-2", "conf", "config", "run/zookeeper"] {
                fs::create_dir_all(root.path().join(folder)).unwrap();
            }
            for file in [
                "config/zoo-2.cfg",
                "config/log4j.properties",
                "config/logback.xml",
            ] {
                fs::write(root.path().join(file), "").unwrap();
            }
            for file in files.split_whitespace() {
                fs::write(root.path().join("data/version-2").join(file), "").unwrap();
            }
            let folder = root.path().display();
            let mut start = START.replace("exec zkServer.sh start-foreground", "echo \"$SERVER_JVMFLAGS\"");
            for absolute in ["/data", "/conf/", "/config/", "/run/"] {
                start = start.replace(&format!(" {absolute}"), &format!(" {folder}{absolute}"));
            }
            let started = Command::new("sh")
                .args(["-euc", &start])
                .env("POD_NAME", "blue-zk-2")
                .env("SERVER_JVMFLAGS", "-Xmx1m")
                .output()
                .unwrap();
            assert!(started.status.success(), "{started:?}");
            let flags = String::from_utf8(started.stdout).unwrap();
            assert!(flags.starts_with("-Xmx1m"), "{flags}");
            assert_eq!(flags.contains("snapshot.trust.empty=true"), is_trusted, "{files}");
            assert_eq!(fs::read_to_string(root.path().join("data/myid")).unwrap(), "3\n");
        }
    }
}
