//! Proves that another master leads before the session of a dead leader in ZooKeeper could have ended, because the guard
//! beside it withdraws its candidacy, and that only leaders answer through the proxy meanwhile. The test finds out for each
//! answer which master it came from.

use std::time::Duration;

use kube::ResourceExt as _;
use mesoscloud_e2e::cloud::CONDITION_TIMEOUT;
use mesoscloud_e2e::load::{Load, Outcome, classify_mesos};
use mesoscloud_e2e::pod::{PodIdentity, pod_address};
use mesoscloud_e2e::{Cloud, Context as _, Error, MESOS, Result, node, test};
use mesoscloud_support::http::get;

/// A ZooKeeper session of 4 s ends at the earliest 2.7 s after its client's death (docs/developers/originals.md). If the next
/// leader answers sooner, the candidacy was withdrawn.
const MIN_SESSION_END: Duration = Duration::from_millis(2700);
/// How long a test waits for the next leader, so that it can report how late it came.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Guard and proxy need only ZooKeeper, so the API server is paused until another master must have answered.
#[test]
fn a_killed_leader_is_replaced_before_its_session_ends_even_without_an_api_server() -> Result {
    check_failover("guard_killed", async |cloud, name| {
        let pod = cloud.pod_api().get(name).await?;
        node::pause_api_server(true).await?;
        let killed = node::signal_pod(&pod, "SIGKILL").await;
        tokio::time::sleep(MIN_SESSION_END).await;
        node::pause_api_server(false).await?;
        killed
    })
}

#[test]
fn a_leader_with_a_deleted_pod_is_replaced_before_its_session_ends() -> Result {
    check_failover("guard_pod_deleted", async |cloud, name| {
        cloud.delete_pod(name, false).await
    })
}

#[test]
fn a_leader_with_a_pod_deleted_by_force_is_replaced_before_its_session_ends() -> Result {
    check_failover("guard_pod_forced", async |cloud, name| {
        cloud.delete_pod(name, true).await
    })
}

/// Verifies that the tests would detect an answer of a standby.
#[test]
fn an_answer_of_a_standby_is_recognised() -> Result {
    test("guard_attribution", async |fixture| {
        let cloud = fixture.sample_cloud().await?;
        let mut answer = get(MESOS, "/state").await?;
        let leader = match classify_mesos(&answer, &cloud.name) {
            Outcome::Leader(leader) => leader.name,
            other => return Err(Error::new(format!("{other:?}"))),
        };
        let mut masters = cloud.pods(Some("master")).await?.into_iter();
        let standby = masters
            .find(|pod| pod.name_any() != leader)
            .context("no standby")?;
        let url = format!("http://{}:5050/state", pod_address(&standby)?);
        let answered = node::run(&["curl", "-sS", "-m", "10", "-w", "\n%{http_code}", &url], "").await?;
        let (body, status) = answered.rsplit_once('\n').context("no status")?;
        (answer.body, answer.status) = (body.to_owned(), status.parse()?);
        let server = standby.name_any().trim_start_matches("cloud-").to_owned();
        answer.headers.insert("x-mesoscloud-server", server.parse()?);
        let outcome = classify_mesos(&answer, &cloud.name);
        assert!(matches!(outcome, Outcome::Wrong(_)), "{outcome:?}");
        Ok(())
    })
}

/// Ends the leader by `end_leader` under load. Checks that the next leader answers before the session of the old one
/// could have ended, that nobody else answers, that no request fails, and that the status names the new leader.
pub fn check_failover(name: &str, end_leader: impl AsyncFnOnce(&Cloud, &str) -> Result) -> Result {
    test(name, async |fixture| {
        let cloud = fixture.sample_cloud().await?;
        let load = Load::start(&cloud.name);
        let old = load.warm_up().await?;
        let before = PodIdentity::of(&cloud.pod_api().get(&old.name).await?);
        end_leader(&cloud, &old.name).await?;
        let new = load.wait_for_new_leader(&old, TIMEOUT).await?;
        // The old leader comes back under load too, because then it must not answer as a standby.
        cloud.wait_for_restart(&old.name, &before).await?;
        cloud.wait_until_settled().await?;
        let report = load.stop().await?;
        let failover_time = report.failover_time(&old)?;
        println!("{} -> {} after {failover_time:.3?}; {report}", old.name, new.name);
        assert!(
            failover_time < MIN_SESSION_END,
            "{failover_time:?}: the candidacy was not withdrawn before the session ended"
        );
        report.assert_no_wrong_answers();
        assert_eq!(report.unanswered(), 0, "a request failed: {report}");
        cloud
            .wait_for_status("names the new leader", CONDITION_TIMEOUT, |status| {
                (status.leaders.mesos.as_ref()?.name == new.name).then_some(())
            })
            .await
    })
}
