//! The operator's metrics for Prometheus.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use kube::ResourceExt as _;
use mesoscloud_common::cloud::reason;
use mesoscloud_common::exposition::{self, register, register_seconds};
use mesoscloud_common::lock;
use mesoscloud_crds::status::Leaders;
use mesoscloud_crds::{MarathonApp, MarathonAppStatus, MesosCloud, MesosCloudStatus};
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeLabelSet};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::Registry;

use super::written::CloudRef;

/// The metrics. The number of label values is limited: clouds, their MarathonApps, three elections, five steps.
pub struct Metrics {
    registry: Registry,
    passes: Counter,
    failures: Family<Step, Counter>,
    durations: Histogram,
    leader_changes: Family<Election, Counter>,
    ready: Family<Cloud, Gauge>,
    state_lost: Family<Cloud, Gauge>,
    slave_disk_almost_full: Family<Cloud, Gauge>,
    backup_failing: Family<Cloud, Gauge>,
    backup_succeeded: Family<Cloud, Gauge>,
    apps: Apps,
}

/// Whether each MarathonApp is ready.
#[derive(Clone, Debug, Default)]
struct Apps(Arc<Mutex<BTreeMap<App, bool>>>);

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, EncodeLabelSet)]
struct App {
    namespace: String,
    name: String,
    cloud: String,
}

impl Collector for Apps {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let help = "Whether a MarathonApp is ready (1) or not (0)";
        let mut metric = encoder.encode_descriptor("app_ready", help, None, MetricType::Gauge)?;
        for (app, is_ready) in &*lock(&self.0) {
            metric.encode_family(app)?.encode_gauge(&i64::from(*is_ready))?;
        }
        Ok(())
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Step {
    step: &'static str,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Cloud {
    namespace: String,
    name: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Election {
    namespace: String,
    name: String,
    election: &'static str,
}

const ELECTIONS: [&str; 3] = ["mesos", "marathon", "zookeeper"];

impl Default for Metrics {
    fn default() -> Self {
        let mut registry = Registry::with_prefix("mesoscloud");
        let apps = Apps::default();
        registry.register_collector(Box::new(apps.clone()));
        let all = &mut registry;
        Self {
            apps,
            passes: register(all, "reconcile", "Reconciliations of a cloud"),
            failures: register(
                all,
                "reconcile_failures",
                "Failed reconciliations, by the step in which they failed",
            ),
            durations: register_seconds(
                all,
                "reconcile_duration",
                "Duration of a reconciliation",
                Histogram::new(exponential_buckets(0.001, 2.0, 15)),
            ),
            leader_changes: register(all, "leader_changes", "Leader changes"),
            ready: register(all, "cloud_ready", "Whether a cloud is ready (1) or not (0)"),
            state_lost: register(
                all,
                "cloud_state_lost",
                "Whether Marathon has lost its state while its tasks run (1) or not (0)",
            ),
            slave_disk_almost_full: register(
                all,
                "cloud_slave_disk_almost_full",
                "Whether the disk of a slave with its own Docker engine is almost full (1) or not (0)",
            ),
            backup_failing: register(
                all,
                "backup_failing",
                "Whether the last scheduled backup has failed (1) or not (0)",
            ),
            backup_succeeded: register(
                all,
                "backup_last_success_timestamp_seconds",
                "When a scheduled backup last succeeded, in seconds since 1970; 0 before the first one",
            ),
            registry,
        }
    }
}

impl Metrics {
    /// Records a pass that took `duration`, and the step in which it failed, if it did.
    pub fn observe_pass(&self, duration: Duration, failed_step: Option<&'static str>) {
        self.passes.inc();
        self.durations.observe(duration.as_secs_f64());
        if let Some(step) = failed_step {
            self.failures.get_or_create(&Step { step }).inc();
        }
    }

    /// Records the new status of a cloud, whose object still has the previous one.
    pub fn observe_status(&self, cloud: &MesosCloud, now: &MesosCloudStatus) {
        let (namespace, name) = (cloud.namespace().unwrap_or_default(), cloud.name_any());
        let leaders = |status: &MesosCloudStatus| {
            let Leaders {
                mesos,
                marathon,
                zookeeper,
            } = status.leaders.clone();
            [mesos, marathon, zookeeper].map(|leader| leader.map(|leader| leader.name))
        };
        let before = cloud.status.as_ref().map(leaders).unwrap_or_default();
        for ((election, before), now) in ELECTIONS.into_iter().zip(before).zip(leaders(now)) {
            let changes = self.leader_changes.get_or_create(&Election {
                namespace: namespace.clone(),
                name: name.clone(),
                election,
            });
            if now.is_some() && before != now {
                changes.inc();
            }
        }
        let cloud = Cloud { namespace, name };
        self.ready.get_or_create(&cloud).set(now.is_ready().into());
        for (gauge, reason) in [
            (&self.state_lost, reason::STATE_LOST),
            (&self.slave_disk_almost_full, reason::SLAVE_DISK_ALMOST_FULL),
        ] {
            let holds = now.conditions.iter().any(|condition| condition.reason == reason);
            gauge.get_or_create(&cloud).set(holds.into());
        }
        if let Some(results) = &now.backup {
            let succeeded = results
                .last_success
                .as_ref()
                .map_or(0, |success| success.time.0.as_second());
            self.backup_succeeded.get_or_create(&cloud).set(succeeded);
            self.backup_failing
                .get_or_create(&cloud)
                .set(results.current_failure().is_some().into());
        } else {
            self.backup_succeeded.remove(&cloud);
            self.backup_failing.remove(&cloud);
        }
    }

    /// Records which MarathonApps name this cloud, and whether they are ready. Forgets those that did so before.
    pub fn observe_apps<'a>(&self, cloud: &CloudRef, apps: impl Iterator<Item = &'a Arc<MarathonApp>>) {
        let namespace = cloud.namespace.clone().unwrap_or_default();
        let apps = apps.map(|app| {
            let is_ready = app.status.as_ref().is_some_and(MarathonAppStatus::is_ready);
            let app = App {
                namespace: namespace.clone(),
                name: app.name_any(),
                cloud: cloud.name.clone(),
            };
            (app, is_ready)
        });
        let mut all = lock(&self.apps.0);
        all.retain(|app, _| app.namespace != namespace || app.cloud != cloud.name);
        all.extend(apps);
    }

    /// Forgets a deleted cloud. Its MarathonApps may still exist.
    pub fn forget(&self, namespace: &str, name: &str) {
        let cloud = Cloud {
            namespace: namespace.to_owned(),
            name: name.to_owned(),
        };
        for gauge in [
            &self.ready,
            &self.state_lost,
            &self.slave_disk_almost_full,
            &self.backup_failing,
            &self.backup_succeeded,
        ] {
            gauge.remove(&cloud);
        }
        for election in ELECTIONS {
            self.leader_changes.remove(&Election {
                namespace: namespace.to_owned(),
                name: name.to_owned(),
                election,
            });
        }
    }

    /// All metrics, for Prometheus.
    pub fn text(&self) -> String {
        exposition::text(&self.registry)
    }
}

#[cfg(test)]
mod tests {
    use mesoscloud_support::released::assert_has_monitored;
    use serde_json::json;

    use super::*;

    #[test]
    fn every_metric_of_the_operator_that_is_monitored_exists() {
        let metrics = Metrics::default();
        let cloud = json!({
            "apiVersion": "mesoscloud.io/v1alpha1", "kind": "MesosCloud", "metadata": {"name": "blue", "namespace": "estate"}, "spec": {},
        });
        metrics.observe_status(
            &serde_json::from_value(cloud).unwrap(),
            &serde_json::from_value(json!({"backup": {}})).unwrap(),
        );
        metrics.observe_pass(Duration::from_secs(1), Some("apply"));
        metrics.observe_apps(
            &CloudRef::new("blue").within("estate"),
            [app("shop", "True")].iter(),
        );
        assert_has_monitored(&metrics.text(), |name| {
            !name.starts_with("mesoscloud_proxy_") && !name.starts_with("mesoscloud_guard_")
        });
    }

    fn app(name: &str, ready: &str) -> Arc<MarathonApp> {
        let condition = json!({
            "type": "Ready", "status": ready, "reason": "x", "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z",
        });
        let app = json!({
            "apiVersion": "mesoscloud.io/v1alpha1", "kind": "MarathonApp", "metadata": {"name": name, "namespace": "estate"},
            "spec": {"cloudRef": {"name": "blue"}, "app": {}}, "status": {"conditions": [condition]},
        });
        Arc::new(serde_json::from_value(app).unwrap())
    }

    #[test]
    fn a_cloud_has_the_apps_that_still_name_it() {
        let metrics = Metrics::default();
        let [blue, red] = ["blue", "red"].map(|name| CloudRef::new(name).within("estate"));
        let series = |name: &str, cloud: &str, value: i32| {
            format!("mesoscloud_app_ready{{namespace=\"estate\",name=\"{name}\",cloud=\"{cloud}\"}} {value}")
        };
        let (shop, db) = (app("shop", "True"), app("db", "False"));
        for (cloud, apps, expected) in [
            (
                &blue,
                vec![&shop, &db],
                vec![series("db", "blue", 0), series("shop", "blue", 1)],
            ),
            (
                &red,
                vec![&db],
                vec![
                    series("db", "blue", 0),
                    series("db", "red", 0),
                    series("shop", "blue", 1),
                ],
            ),
            (
                &blue,
                vec![&shop],
                vec![series("db", "red", 0), series("shop", "blue", 1)],
            ),
            (&blue, vec![], vec![series("db", "red", 0)]),
        ] {
            metrics.observe_apps(cloud, apps.into_iter());
            let text = metrics.text();
            let shown: Vec<_> = text
                .lines()
                .filter(|line| line.starts_with("mesoscloud_app_ready{"))
                .collect();
            assert_eq!(shown, expected);
        }
    }
}
