//! The CronJob of `spec.backup`, which runs `kubectl mesos backup` from the operator's image.

use k8s_openapi::api::batch::v1::CronJob;
use k8s_openapi::api::core::v1::ServiceAccount;
use k8s_openapi::api::rbac::v1::{Role, RoleBinding};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use mesoscloud_common::cloud::backup::{self, CREDENTIALS, LOGIN_VARIABLE, PROGRAM, VOLUME_PATH};
use mesoscloud_crds::spec::Backup;
use serde_json::{Value, json};

use super::inputs::{Inputs, Peers, Resources};
use super::literal::object;
use super::pod;

/// After this time a backup has failed, so that the next one can begin.
const TIMEOUT_SECONDS: i64 = 3600;

/// Adds the objects, if the cloud has scheduled backups.
pub fn build(inputs: &Inputs<'_>, resources: &mut Resources) {
    let cloud = inputs.cloud;
    let Some(setting) = &cloud.spec.backup else {
        return;
    };
    let name = backup::name(&cloud.id.name);
    let metadata = ObjectMeta {
        name: Some(name.clone()),
        namespace: Some(cloud.id.namespace.clone()),
        labels: Some(cloud.id.labels_of(backup::COMPONENT)),
        owner_references: Some(vec![cloud.owner.clone()]),
        ..ObjectMeta::default()
    };
    resources.add::<ServiceAccount>(&object(
        json!({"metadata": metadata, "automountServiceAccountToken": false}),
    ));
    // It reads what an archive contains. That is neither a Secret nor a pod, and it changes nothing.
    resources.add::<Role>(&object(json!({
        "metadata": metadata,
        "rules": [
            {"apiGroups": ["mesoscloud.io"], "resources": ["mesosclouds"], "resourceNames": [cloud.id.name], "verbs": ["get"]},
            {"apiGroups": ["mesoscloud.io"], "resources": ["marathonapps"], "verbs": ["list"]},
            {"apiGroups": [""], "resources": ["configmaps"], "verbs": ["get"]},
            {"apiGroups": ["rbac.authorization.k8s.io"], "resources": ["roles", "rolebindings"], "verbs": ["list"]},
        ],
    })));
    resources.add::<RoleBinding>(&object(json!({
        "metadata": metadata,
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": name},
        "subjects": [{"kind": "ServiceAccount", "name": name, "namespace": cloud.id.namespace}],
    })));
    resources.add::<CronJob>(&object(json!({
        "metadata": metadata,
        "spec": {
            "schedule": setting.schedule,
            "timeZone": "Etc/UTC",
            "suspend": false,
            "concurrencyPolicy": "Forbid",
            "successfulJobsHistoryLimit": 1,
            "failedJobsHistoryLimit": 1,
            "jobTemplate": {"spec": {
                "backoffLimit": 2,
                "activeDeadlineSeconds": TIMEOUT_SECONDS,
                "template": {"metadata": {"labels": metadata.labels}, "spec": pod(inputs, setting, &name)},
            }},
        },
    })));
}

/// The pods of the backups, which ZooKeeper's proxy admits.
pub fn pods(inputs: &Inputs<'_>) -> Peers {
    let cloud = inputs.cloud;
    let selector = || object(json!({"podSelector": {"matchLabels": cloud.id.labels_of(backup::COMPONENT)}}));
    Peers::These(cloud.spec.backup.iter().map(|_| selector()).collect())
}

/// It runs where the proxies do, which pull the same image.
fn pod(inputs: &Inputs<'_>, setting: &Backup, account: &str) -> Value {
    let cloud = inputs.cloud;
    let placement = &cloud.spec.proxies.pod;
    let from_secret = |name: &str, secret: &str, key: &str, optional: bool| json!({"name": name, "valueFrom": {"secretKeyRef": {"name": secret, "key": key, "optional": optional}}});
    let bucket = setting
        .s3
        .iter()
        .flat_map(|s3| CREDENTIALS.map(|key| from_secret(key, &s3.credentials_secret, key, false)));
    let login = cloud
        .spec
        .external
        .iter()
        .flat_map(|external| &external.credentials_secret);
    let login = login.map(|secret| from_secret(LOGIN_VARIABLE, secret, "zookeeper", true));
    let claim = setting.claim.as_ref();
    json!({
        "serviceAccountName": account,
        "automountServiceAccountToken": true,
        "enableServiceLinks": false,
        "restartPolicy": "Never",
        "securityContext": pod::restricted_pod(),
        "imagePullSecrets": pod::non_empty(placement.image_pull_secrets.clone()),
        "nodeSelector": pod::node_selector(&placement.node_selector),
        "tolerations": pod::non_empty(placement.tolerations.clone()),
        "containers": [{
            "name": backup::COMPONENT,
            "image": inputs.updates.image,
            "command": [PROGRAM, "backup", "--in-job", "--cloud", cloud.id.name],
            "env": pod::non_empty(bucket.chain(login).collect()),
            "resources": {"requests": {"cpu": "50m", "memory": "32Mi"}, "limits": {"memory": "512Mi"}},
            "securityContext": pod::restricted_container(),
            "terminationMessagePolicy": "FallbackToLogsOnError",
            "volumeMounts": [
                {"name": "tmp", "mountPath": "/tmp"},
                claim.map(|_| json!({"name": "archives", "mountPath": VOLUME_PATH})),
            ],
        }],
        "volumes": [
            {"name": "tmp", "emptyDir": {}},
            claim.map(|claim| json!({"name": "archives", "persistentVolumeClaim": {"claimName": claim}})),
        ],
    })
}
