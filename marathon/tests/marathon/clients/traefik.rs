//! Traefik 2, which reads its routes from Marathon.

use mesoscloud_support::mesos::Mesos;
use mesoscloud_support::{Program, eventually, free_port, http, seconds};
use serde_json::json;

use super::client;

#[tokio::test]
#[ignore = "Traefik takes minutes to build, so `make soak` runs it"]
async fn traefik_routes_requests_to_the_tasks_of_an_app() {
    let program = client(&["traefik"]).join("traefik");
    let mesos = Mesos::shared().await;
    let marathon = mesos.site().await.start();
    marathon.framework_id().await;
    let port = free_port();
    let settings = [
        ("TRAEFIK_ENTRYPOINTS_WEB_ADDRESS", &*format!("127.0.0.1:{port}")),
        ("TRAEFIK_GLOBAL_CHECKNEWVERSION", "false"),
        ("TRAEFIK_GLOBAL_SENDANONYMOUSUSAGE", "false"),
        (
            "TRAEFIK_PROVIDERS_MARATHON_ENDPOINT",
            &format!("http://{}", marathon.address()),
        ),
    ];
    let _traefik = Program::start(program, &settings);
    let answer = async || {
        http::send("GET", port, "/", &[("host", "shop-web")], "")
            .await
            .ok()
    };
    let answers_with = async |status: u16| {
        eventually(
            &format!("Traefik answers with {status}"),
            seconds(30),
            async || answer().await.filter(|reply| reply.status == status),
        )
        .await
    };
    answers_with(404).await;

    // Traefik only asks for the apps again when it hears an event.
    let cmd = "echo $MESOS_TASK_ID >index.html; exec python3 -m http.server --bind 127.0.0.1 $PORT0";
    let app = json!({
        "id": "/shop/web", "cmd": cmd, "cpus": 0.1, "mem": 32,
        "healthChecks": [{"protocol": "HTTP", "path": "/", "delaySeconds": 0, "intervalSeconds": 1}],
    });
    let tasks = marathon.start_app(&app).await;
    assert_eq!(answers_with(200).await.body.trim(), tasks[0]);

    let restarted = http::send("POST", marathon.port, "/v2/apps/shop/web/restart", &[], "").await;
    assert_eq!(restarted.unwrap().status, 200);
    let tasks = marathon.wait_for_tasks("/shop/web").await;
    eventually(
        "Traefik follows the app to another task",
        seconds(30),
        async || answer().await.filter(|reply| reply.body.trim() == tasks[0]),
    )
    .await;

    let deleted = http::send("DELETE", marathon.port, "/v2/apps/shop/web", &[], "").await;
    assert_eq!(deleted.unwrap().status, 200);
    answers_with(404).await;
}
