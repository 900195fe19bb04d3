//! `convert` keeps the meaning of an app, names the change in a comment, or rejects the app.

use crate::cluster::run_in;
use crate::files::{CONVERT, folder};
use crate::told;

const IMAGE: &str = "container: {docker: {image: 'web:1'}}";

async fn assert_prints(file: &str, expected: &str) {
    let directory = folder(&[("app.yaml", file)]);
    let output = run_in(directory.path(), CONVERT).await;
    let printed = told(&output) + &String::from_utf8(output.stdout).unwrap();
    assert!(printed.contains(expected), "{file}\n{expected:?} in:\n{printed}");
}

#[tokio::test]
async fn no_field_changes_its_meaning_silently() {
    let delayed = "healthChecks: [{protocol: MESOS_HTTP, delaySeconds: 600, gracePeriodSeconds: 10, intervalSeconds: 5}]";
    for (fields, expected) in [
        (delayed, "failureThreshold: 123"),
        (delayed, "initialDelaySeconds: 600"),
        ("healthChecks: [{protocol: COMMAND}]", "because it has no command"),
        (
            "healthChecks: [{protocol: TCP, port: 0}]",
            "its health check is left out",
        ),
        ("cmd: run\nargs: [fast]", "args are left out"),
        ("env: {DEBUG: True}\nrequirePorts: False", "value: \"True\""),
        ("constraints: [[rack, LIKE, 'rack-.']]", "has no equivalent"),
        ("constraints: [[rack, LIKE, 'a.b']]", "now matches only a dot"),
        ("constraints: [[rack, CLUSTER, 'a b']]", "has no equivalent"),
        ("residency: {taskLostBehavior: wait}", "write WAIT_FOREVER or"),
        (
            "portDefinitions: [{port: 1, labels: {VIP_0: '/a:80'}}, {port: 2, labels: {VIP_0: '/b:80'}}]",
            "clients of container port 2 must now use port 2 of its Service",
        ),
    ] {
        assert_prints(&format!("id: /web\n{IMAGE}\n{fields}"), expected).await;
    }
}

#[tokio::test]
async fn a_mistake_in_a_marathon_app_is_named() {
    let start = "apiVersion: mesoscloud.io/v1alpha1\nkind: MarathonApp\nmetadata: {name: web}";
    for (field, expected) in [
        ("configFrom: []", "kind: Deployment"),
        ("instances: 3", "spec.instances is not a known field"),
        ("Service: {}", "spec.Service is not a known field"),
        (
            "configFrom: [{secretref: {name: db}}]",
            "spec.configFrom[0].secretref is not a known field",
        ),
        ("drift: report", "spec.drift: unknown variant"),
    ] {
        let spec = format!("spec:\n  cloudRef: {{name: cloud}}\n  app: {{id: /web, {IMAGE}}}\n  {field}");
        assert_prints(&format!("{start}\n{spec}"), expected).await;
    }
}
