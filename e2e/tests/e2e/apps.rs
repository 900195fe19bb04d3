//! Proves that apps run on the machine's Docker, become healthy, can be reached where Marathon says, have ports of
//! their own, and end when they are deleted.

use mesoscloud_e2e::marathon::{SAMPLE_MARATHON, web_app};
use mesoscloud_e2e::mesos::{active_slaves, ports};
use mesoscloud_e2e::wait::eventually;
use mesoscloud_e2e::{Context as _, MARATHON, Result, command, docker, node, test};
use mesoscloud_support::http::{get, request};
use serde_json::json;
use tokio::try_join;

use crate::master_output::MasterOutput;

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
            assert_eq!(from_machine.body, from_pod, "{task:?}");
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

#[test]
fn a_container_of_another_user_writes_to_its_volume_and_its_variables_stay_private() -> Result {
    test("apps_unprivileged", async |fixture| {
        const ID: &str = "/e2e-role/writer";
        let master = MasterOutput::subscribe(&fixture.sample_cloud().await?).await?;
        let mut app = web_app(ID);
        (app["role"], app["env"]) = (json!("e2e-role"), json!({"PASSWORD": "correcthorse"}));
        app["cmd"] = json!("id -u >/data/health && exec httpd -f -p 8080 -h $MESOS_SANDBOX/data");
        app["container"]["docker"]["parameters"] = json!([{"key": "user", "value": "1000:1000"}]);
        app["container"]["volumes"] = json!([
            {"containerPath": "data", "mode": "RW", "persistent": {"size": 8}},
            {"containerPath": "/data", "hostPath": "data", "mode": "RW"},
        ]);
        fixture.defer(async {
            let deleted = request("DELETE", MARATHON, "/v2/groups/e2e-role?force=true", None).await?;
            Ok(deleted.expect(&[200, 404]).map(drop)?)
        });
        SAMPLE_MARATHON.post(&app).await?;
        master.assert_lacks("correcthorse").await?;
        let task = SAMPLE_MARATHON.wait_for_healthy_task(ID, None).await?;
        assert_eq!(get(&task.address(), "/health").await?.body, "1000\n");
        Ok(())
    })
}

/// Marathon would repeat its kill after 15 seconds, and Mesos' executor repeats that of an unhealthy task after 5.
#[test]
fn a_task_gets_one_sigterm_and_its_whole_grace_period() -> Result {
    test("apps_terminated", async |fixture| {
        fixture.sample_cloud().await?;
        let terminate = async |id: &'static str, is_unhealthy: bool| {
            let mut app = web_app(id);
            (app["cpus"], app["taskKillGracePeriodSeconds"]) = (json!(0.1), json!(20));
            app["cmd"] = json!(
                "trap 'echo TERM; (sleep 17; echo drained) &' TERM; touch /up; while :; do sleep 0.2; done"
            );
            app["healthChecks"] = json!([{
                "protocol": "COMMAND", "command": {"value": "test -e /up"}, "delaySeconds": 0, "intervalSeconds": 1,
                "maxConsecutiveFailures": 1,
            }]);
            fixture.defer(SAMPLE_MARATHON.delete_app(id));
            SAMPLE_MARATHON.post(&app).await?;
            let task = SAMPLE_MARATHON.wait_for_healthy_task(id, None).await?;
            let container = docker::task_containers(&task.id)
                .await?
                .pop()
                .context("a container")?
                .name;
            if is_unhealthy {
                command::run("docker", &["exec", &container, "rm", "/up"], "").await?;
                eventually("Mesos kills the task", async || {
                    let output = command::run("docker", &["logs", &container], "").await?;
                    Ok(output.contains("TERM").then_some(()).ok_or(output))
                })
                .await?;
            }
            SAMPLE_MARATHON.delete_app(id).await?;
            command::run("docker", &["logs", "--follow", &container], "").await
        };
        let outputs = try_join!(
            terminate("/e2e-deleted", false),
            terminate("/e2e-unhealthy", true)
        )?;
        assert_eq!([outputs.0, outputs.1], ["TERM\ndrained\n"; 2]);
        Ok(())
    })
}
