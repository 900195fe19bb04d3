//! `spec.backup`.

use kube::KubeSchema;
use serde::{Deserialize, Serialize};

/// Backups that are made on a schedule. They contain no Secrets.
#[derive(KubeSchema, Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    cel,
    validation = Rule::new("has(self.s3) != has(self.claim)")
        .message("backup needs exactly one destination for its archives: set either backup.s3 or backup.claim")
)]
pub struct Backup {
    /// When backups are made, in UTC and in the format of a CronJob: minute, hour, day of the month, month and day of the week.
    #[serde(default = "nightly")]
    #[schemars(length(max = 100))]
    #[x_kube(validation = Rule::new(format!("self.matches('{}')", schedule_pattern())).message(
        "backup.schedule must be minute, hour, day of the month, month and day of the week, such as \"0 3 * * *\", or a name such as @daily"
    ))]
    pub schedule: String,
    /// How many archives are kept. Older ones are deleted after a new one has been written and read back.
    #[serde(default = "a_month")]
    #[schemars(range(min = 1, max = 10_000))]
    pub keep: u32,
    /// An S3-compatible bucket for the archives.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub s3: Option<S3>,
    /// A PersistentVolumeClaim in this namespace for the archives. They are lost with the namespace, so prefer a bucket.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub claim: Option<String>,
}

/// An S3-compatible bucket.
#[derive(KubeSchema, Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct S3 {
    /// The bucket and a path in it, such as `s3://backups/mesos`. The archives are in `NAMESPACE/CLOUD` below it.
    #[schemars(length(max = 512))]
    #[x_kube(validation = Rule::new("self.matches('^s3://[a-z0-9][a-z0-9.-]+[a-z0-9](/[A-Za-z0-9_][A-Za-z0-9._=-]*)*/?$')").message(
        "backup.s3.url must be s3://BUCKET or s3://BUCKET/PATH, with only letters, digits, '.', '_', '=' and '-' in the path"
    ))]
    pub url: String,
    /// A Secret in this namespace with the keys `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`.
    #[schemars(length(min = 1, max = 253))]
    pub credentials_secret: String,
    /// The address of the store if it is not Amazon's, such as `https://s3.example.com`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 300))]
    #[x_kube(validation = Rule::new("self.matches('^https?://[A-Za-z0-9.-]+(:[0-9]{1,5})?/?$')")
        .message("backup.s3.endpoint must be https://HOST or http://HOST, optionally with a port, and without the bucket"))]
    pub endpoint: Option<String>,
    /// The bucket's region, by default `us-east-1`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    #[x_kube(validation = Rule::new("self.matches('^[A-Za-z0-9_-]+$')")
        .message("backup.s3.region must be the name of a region, such as eu-central-1"))]
    pub region: Option<String>,
}

fn nightly() -> String {
    "0 3 * * *".to_owned()
}

fn a_month() -> u32 {
    30
}

/// The schedules that a CronJob accepts. Only a range that ends before it begins is left to the API server.
fn schedule_pattern() -> String {
    let field = |value: &str| {
        let item = format!("([*?]|({value})(-({value}))?)(/[1-9][0-9]?)?");
        format!("{item}(,{item})*")
    };
    let fields = [
        "[0-5]?[0-9]",
        "[01]?[0-9]|2[0-3]",
        "0?[1-9]|[12][0-9]|3[01]",
        "0?[1-9]|1[0-2]|(?i:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)",
        "0?[0-6]|(?i:sun|mon|tue|wed|thu|fri|sat)",
    ];
    let fields = fields.map(field).join(" +");
    format!("^(@(hourly|daily|midnight|weekly|monthly|yearly|annually)|{fields})$")
}
