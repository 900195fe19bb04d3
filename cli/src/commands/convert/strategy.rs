//! Converts the upgrade strategy of an app to that of a Deployment.

use mesoscloud_marathon_api::app::App;
use serde_json::{Value, json};

/// The label of an app that must never have two tasks.
const SINGLE_INSTANCE: &str = "MARATHON_SINGLE_INSTANCE_APP";

/// The strategy of a Deployment. `has_disk` says that it has a claim, which only one node at a time can use.
pub fn strategy(app: &App, has_disk: bool, remarks: &mut Vec<String>) -> Value {
    let (healthy, over) = (
        app.upgrade_strategy.minimum_health_capacity,
        app.upgrade_strategy.maximum_over_capacity,
    );
    let is_single = app
        .labels
        .get(SINGLE_INSTANCE)
        .is_some_and(|value| value.eq_ignore_ascii_case("true"));
    if is_single {
        remarks.push(
            "it must never run twice at the same time: the Recreate strategy ensures that during updates, but a deleted or evicted pod is \
             replaced while it is still terminating. Only a StatefulSet avoids that"
                .to_owned(),
        );
    }
    // Marathon counts a task until it has ended. A rolling update does not count a pod that terminates.
    if has_disk || is_single || healthy == 0.0 && over == 0.0 {
        return json!({"type": "Recreate"});
    }
    let (unavailable, surge) = (100.0 - (healthy * 100.0).round(), (over * 100.0).round());
    // If no task can stop and none can be added, Marathon adds one. Kubernetes would stop one.
    let has_no_room = surge == 0.0 && f64::from(app.instances.max(1)) * unavailable < 100.0;
    let surge = if has_no_room {
        json!(1)
    } else {
        json!(format!("{surge}%"))
    };
    json!({"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": format!("{unavailable}%"), "maxSurge": surge}})
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_update_keeps_as_many_instances_as_in_marathon() {
        let rolling = |unavailable, surge: Value| json!({"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": unavailable, "maxSurge": surge}});
        let recreate = || json!({"type": "Recreate"});
        for (instances, healthy, over, single, expected) in [
            (1, 1.0, 1.0, "false", rolling("0%", json!("100%"))),
            (2, 0.5, 0.0, "false", rolling("50%", json!("0%"))),
            (1, 0.5, 0.0, "false", rolling("50%", json!(1))),
            (9, 1.0, 0.0, "false", rolling("0%", json!(1))),
            (1, 0.0, 1.0, "false", rolling("100%", json!("100%"))),
            (3, 0.0, 0.0, "false", recreate()),
            (1, 1.0, 1.0, "True", recreate()),
        ] {
            let upgrade = json!({"minimumHealthCapacity": healthy, "maximumOverCapacity": over});
            let app = json!({"instances": instances, "upgradeStrategy": upgrade, "labels": {SINGLE_INSTANCE: single}});
            let mut remarks = Vec::new();
            assert_eq!(
                strategy(&App::read_unchecked(&app).unwrap(), false, &mut remarks),
                expected,
                "{app}"
            );
            assert_eq!(remarks.len(), usize::from(single == "True"));
        }
    }
}
