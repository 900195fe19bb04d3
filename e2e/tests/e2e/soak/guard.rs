//! More of what [`crate::guard`] proves.

use kube::ResourceExt as _;
use mesoscloud_e2e::cloud::CONDITION_TIMEOUT;
use mesoscloud_e2e::wait::eventually;
use mesoscloud_e2e::{Context as _, Result, node, operator, test};
use serde_json::json;

use crate::assert_contains_all;
use crate::guard::check_failover;

/// Resident memory that a guard may use. It includes the pages of its program, which all guards of a node share.
const MAX_GUARD_KIB: u64 = 10 * 1024;

/// The guard is paused, so the operator has to withdraw the candidacy when the pod is deleted.
#[test]
fn a_leader_without_a_guard_is_replaced_before_its_session_ends() -> Result {
    check_failover("guard_dies_too", async |cloud, name| {
        let count_withdrawals =
            async || operator::count_log_lines(&cloud.cluster, "withdrew the candidacy", name).await;
        let before = count_withdrawals().await?;
        let pod = cloud.pod_api().get(name).await?;
        node::signal_container(&node::container_id(&pod, "guard")?, "SIGSTOP").await?;
        cloud.delete_pod(name, true).await?;
        eventually("the operator withdraws the candidacy", async || {
            let now = count_withdrawals().await?;
            Ok((now > before).then_some(()).ok_or(format!("{now} withdrawals")))
        })
        .await
    })
}

/// While one master is paused, the other two are needed for a quorum of the replicated log. If the leader dies then,
/// its candidacy is only withdrawn when it is back, because an election without a quorum would hang for a minute. The
/// sessions last 10 s, as long as Mesos ever asks for, so that even on a slow machine they do not end before.
#[test]
fn without_a_quorum_the_candidacy_is_withdrawn_when_the_master_is_back() -> Result {
    test("guard_quorum", async |fixture| {
        let settings = json!({"zookeeper": {"maxSessionTimeout": 10_000}, "masters": {"replicas": 3}});
        let cloud = fixture.run_small_cloud("patient", settings).await?;
        let old = cloud.mesos_leader().await?.name;
        let mut masters = cloud.pods(Some("master")).await?.into_iter();
        let standby = masters.find(|pod| pod.name_any() != old).context("no standby")?;
        node::signal_pod(&standby, "SIGSTOP").await?;
        node::signal_pod(&cloud.pod_api().get(&old).await?, "SIGKILL").await?;
        let new = cloud.wait_for_status("has another leader", CONDITION_TIMEOUT, |status| {
            let leader = status.leaders.mesos.as_ref()?;
            (leader.name != old).then(|| leader.name.clone())
        });
        let new = new.await;
        node::signal_pod(&standby, "SIGCONT").await?;
        println!("{old} -> {}", new?);
        // The candidacy did not end with the session.
        let log = cloud.log(&old, "guard").await?;
        let (_, later) = log.split_once("too few replicas are voting").context(&log)?;
        assert_contains_all(later, &["its candidacy is withdrawn"]);
        Ok(())
    })
}

/// This only holds for a release build. The quick build of `e2e/testbed/load-operator` uses more.
#[test]
fn every_guard_uses_little_memory() -> Result {
    test("guard_memory", async |fixture| {
        let cloud = fixture.sample_cloud().await?;
        for component in ["master", "marathon", "slave"] {
            for pod in cloud.pods(Some(component)).await? {
                let resident = node::resident_kib(&node::container_id(&pod, "guard")?).await?;
                assert!(resident <= MAX_GUARD_KIB, "{}: {resident} KiB", pod.name_any());
            }
        }
        Ok(())
    })
}
