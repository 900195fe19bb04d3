//! What the operator and `kubectl mesos backup` agree on for scheduled backups.

/// The value of the label `app.kubernetes.io/component` of their objects.
pub const COMPONENT: &str = "backup";
/// The condition that says whether they succeed.
pub const CONDITION: &str = "BackupsReady";
/// The program in the operator's image that makes them.
pub const PROGRAM: &str = "/kubectl-mesos";
/// Where a pod mounts the claim of `backup.claim`.
pub const VOLUME_PATH: &str = "/backups";
/// The variable with the login for the ZooKeeper of an external cluster.
pub const LOGIN_VARIABLE: &str = "MESOSCLOUD_ZOOKEEPER_LOGIN";
/// The keys of the Secret with a bucket's credentials, which are also the names of variables.
pub const CREDENTIALS: [&str; 2] = ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"];

/// The name of a cloud's CronJob, and of its account.
pub fn name(cloud: &str) -> String {
    format!("{cloud}-{COMPONENT}")
}
