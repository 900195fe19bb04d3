//! Explains in an app's conditions what its cloud cannot do for it, without waiting for Marathon's attempts.

use mesoscloud_common::app::compatibility::Incompatibility;
use mesoscloud_common::cloud::architecture::is_mismatch_error;
use mesoscloud_common::cloud::condition::STALLED;
use mesoscloud_common::cloud::reason::WRONG_ARCHITECTURE;
use mesoscloud_crds::{MarathonApp, MesosCloud};

use super::running::RunningApp;

/// What keeps an app from working as it is defined, if only a person can change that.
pub fn obstacle(
    app: &MarathonApp,
    cloud: &MesosCloud,
    running: Option<&RunningApp>,
) -> Option<Incompatibility> {
    let architecture = |problem: &str, remedy: String| Incompatibility {
        reason: WRONG_ARCHITECTURE,
        problem: problem.to_owned(),
        remedy,
    };
    let has_slaves = cloud
        .status
        .as_ref()
        .is_some_and(|status| status.slaves.ready > 0);
    let of_cloud = wrong_architecture(cloud).filter(|_| !has_slaves);
    let of_cloud = of_cloud.map(|message| architecture("the cloud has no slave", message.to_owned()));
    let failure = running.and_then(|running| {
        running
            .last_task_failure
            .as_ref()
            .filter(|it| it.timestamp >= running.version)
    });
    let of_image = failure
        .filter(|it| is_mismatch_error(&it.message))
        .map(|failure| {
            let remedy = format!(
                "build it for {} too, or select other nodes with slaves.nodeSelector",
                failure.host
            );
            architecture("the app's image is not for the architecture of its slave", remedy)
        });
    of_cloud
        .or(of_image)
        .or_else(|| Incompatibility::of(&app.spec.app, &cloud.spec))
}

/// The message of a cloud that has stalled because its own images do not run on its nodes.
pub fn wrong_architecture(cloud: &MesosCloud) -> Option<&str> {
    let mut conditions = cloud.status.iter().flat_map(|status| &status.conditions);
    let stalled = conditions.find(|it| it.type_ == STALLED && it.reason == WRONG_ARCHITECTURE)?;
    Some(&stalled.message)
}

#[cfg(test)]
mod tests {
    use mesoscloud_support::objects::{declared_app, typed};
    use serde_json::json;

    use super::*;
    use crate::state::fixtures::{assert_says, condition, reported_cloud};

    #[test]
    fn another_architecture_is_an_obstacle_only_if_it_affects_the_app() {
        let app = typed(declared_app("a", "blue", json!({"cmd": "x"})));
        let stalled = condition(STALLED, "True", WRONG_ARCHITECTURE, "");
        let mut cloud = reported_cloud(json!({}), json!({"conditions": [stalled]}));
        for (slaves, failed_at, expected) in [
            (0, "2025", Some("no slave")),
            (1, "2025", None),
            (1, "2027", Some("app's image")),
        ] {
            cloud.status.as_mut().unwrap().slaves.ready = slaves;
            let failure =
                json!({"message": "no matching manifest for linux/arm64/v8", "timestamp": failed_at});
            let running = json!({"id": "/a", "version": "2026", "lastTaskFailure": failure}).into();
            assert_says(
                obstacle(&app, &cloud, Some(&running))
                    .map(|it| it.problem)
                    .as_deref(),
                expected,
            );
        }
    }
}
