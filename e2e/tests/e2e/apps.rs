//! Proves that apps run on the machine's Docker, become healthy, can be reached where Marathon says, have ports of
//! their own, and end when they are deleted.

use mesoscloud_e2e::http::get;
use mesoscloud_e2e::marathon::SAMPLE_MARATHON;
use mesoscloud_e2e::mesos::{active_slaves, ports};
use mesoscloud_e2e::{Context as _, Result, docker, node, test};
use tokio::try_join;

#[test]
fn apps_run_and_are_reached_where_marathon_says() -> Result {
    test("apps", async |fixture| {
        let cloud = fixture.sample_cloud().await?;
        let one = SAMPLE_MARATHON.start_app(fixture, "/e2e-one").await?;
        let two = SAMPLE_MARATHON.start_app(fixture, "/e2e-two").await?;

        let machine = docker::machine_address().await?;
        for task in [&one, &two] {
            assert_eq!(task.host, machine, "{task:?}");
            let from_machine = get(&task.address(), "/").await?;
            assert_eq!(from_machine.status, 200, "{task:?}");
            let pod = cloud.pod_api().get("cloud-zk-0").await?;
            let from_pod = node::curl_from_pod(&pod, &format!("http://{}/", task.address())).await?;
            // The app answers with its container's name, so both have reached the same container.
            assert_eq!(from_machine.text(), from_pod, "{task:?}");
            docker::assert_task_runs(&task.id).await?;
        }
        // Each app needs more than half of a slave.
        assert_ne!(one.slave, two.slave);
        assert_ne!(one.port, two.port);
        let slaves = active_slaves().await?;
        let mut offered = Vec::new();
        for task in [&one, &two] {
            let slave = slaves.iter().find(|slave| slave["id"] == task.slave.as_str());
            let (first, last) = ports(slave.context(&task.slave)?)?;
            assert!((first..=last).contains(&task.port), "{task:?} in {first}-{last}");
            offered.push((first, last));
        }
        offered.sort_unstable();
        assert!(offered[0].1 < offered[1].0, "the slaves share ports: {offered:?}");

        SAMPLE_MARATHON.delete_app("/e2e-one").await?;
        docker::wait_until_task_is_stopped(&one.id).await?;
        assert!(
            get(&one.address(), "/").await.is_err(),
            "the port of a deleted app is still served"
        );
        assert_eq!(
            SAMPLE_MARATHON.wait_for_healthy_task("/e2e-two", None).await?,
            two,
            "the other app was disturbed"
        );
        SAMPLE_MARATHON.delete_app("/e2e-two").await?;
        docker::wait_until_task_is_stopped(&two.id).await
    })
}

#[test]
fn mesos_checks_the_health_of_docker_apps() -> Result {
    test("apps_checked_by_mesos", async |fixture| {
        let cloud = fixture.sample_cloud().await?;
        // Where Docker runs on the node, the executor needs this to enter a task's network. Here it runs outside.
        for slave in cloud.pods(Some("slave")).await? {
            let pid = node::container_pid(&node::main_container_id(&slave)?).await?;
            let own = node::run(&["readlink", &format!("/proc/{pid}/ns/pid")], "").await?;
            assert_eq!(own, node::run(&["readlink", "/proc/1/ns/pid"], "").await?);
        }
        try_join!(
            SAMPLE_MARATHON.pass_check_of_mesos(fixture, "/e2e-mesos-http", "MESOS_HTTP"),
            SAMPLE_MARATHON.pass_check_of_mesos(fixture, "/e2e-mesos-tcp", "MESOS_TCP"),
        )
        .map(drop)
    })
}
