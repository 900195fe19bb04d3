//! What stands in the way of a takeover of a cloud's original Marathon.

use anyhow::Result;
use mesoscloud_crds::status::TakeoverPhase;
use mesoscloud_marathon_api::takeover::{Obstacle, Responses, obstacles};
use reqwest::Method;

use crate::cluster::cloud::{Cloud, request_json_if_there};
use crate::inspect::answer::answer;
use crate::inspect::finding::Finding;

/// Nothing, unless the cloud has an original Marathon of its own.
pub async fn check(cloud: &Cloud) -> Vec<Finding> {
    let (spec, status) = (
        &cloud.object.spec,
        cloud.object.status.clone().unwrap_or_default(),
    );
    let has_original = status.takeover.map_or(!spec.marathon.is_own(), |phase| {
        phase == TakeoverPhase::TakingOver
    });
    if spec.external.is_some() || !has_original || status.leaders.marathon.is_none() {
        return Vec::new();
    }
    match answer(responses(cloud)).await {
        Ok(responses) => findings(obstacles(&responses), spec.marathon.is_own()),
        Err(why) => vec![Finding::unknown(
            "whether MesosCloud's Marathon can take over",
            &why,
        )],
    }
}

async fn responses(cloud: &Cloud) -> Result<Responses> {
    let get = |path| cloud.request_marathon(Method::GET, path);
    let (_forward, pods) = cloud.marathon(Method::GET, Responses::PODS)?;
    Ok(Responses {
        info: get(Responses::INFO).await?,
        groups: get(Responses::GROUPS).await?,
        pods: request_json_if_there(pods).await?,
        deployments: get(Responses::DEPLOYMENTS).await?,
    })
}

/// An obstacle only fails the check if the spec asks for the takeover.
fn findings(obstacles: Vec<Obstacle>, is_wanted: bool) -> Vec<Finding> {
    if obstacles.is_empty() {
        return vec![Finding::Good(
            "MesosCloud's Marathon can take over the original's apps".to_owned(),
        )];
    }
    let finding = |obstacle: Obstacle| {
        let what = format!(
            "{} blocks a takeover",
            obstacle.app.as_deref().unwrap_or("Marathon")
        );
        if is_wanted && !obstacle.is_transient {
            Finding::Bad(what, obstacle.reason)
        } else {
            Finding::Doubt(what, obstacle.reason)
        }
    };
    obstacles.into_iter().map(finding).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_obstacle_fails_the_check_only_if_it_lasts_and_a_takeover_is_wanted() {
        let obstacles = vec![
            Obstacle::lasting("it is a pod").of("/a"),
            Obstacle::transient("wait").of("/b"),
        ];
        for (is_wanted, expected) in [(false, [false, false]), (true, [true, false])] {
            let found = findings(obstacles.clone(), is_wanted);
            let fail: Vec<_> = found
                .iter()
                .map(|finding| matches!(finding, Finding::Bad(..)))
                .collect();
            assert_eq!(fail, expected);
            assert!(found[0].to_string().contains("/a blocks"));
        }
        assert!(matches!(findings(Vec::new(), true)[..], [Finding::Good(_)]));
    }
}
