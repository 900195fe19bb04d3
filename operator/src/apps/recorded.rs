//! Plays back to the operator what the original Marathons have answered. The clouds of the end-to-end tests run MesosCloud's own.

use axum::http::{Method, StatusCode, Uri};
use axum::{Json, Router};
use mesoscloud_common::http;
use mesoscloud_common::login::Access;
use mesoscloud_common::marathon::{Error, Marathon};
use mesoscloud_support::serve_router;
use serde_json::{Value, json};

use super::running::running_apps;

/// Of each version the answers, by method and path, with their status. What differs from run to run was replaced.
const RECORDED: [&str; 2] = [
    include_str!("recorded/1.1.1.json"),
    include_str!("recorded/1.11.24.json"),
];

/// A Marathon that gives the recorded answers.
async fn play(recorded: &str) -> Marathon {
    let recorded: Value = serde_json::from_str(recorded).unwrap();
    let router = Router::new().fallback(async move |method: Method, uri: Uri| {
        let answer = &recorded[format!("{method} {}", uri.path())];
        let status = answer[0].as_u64().and_then(|status| u16::try_from(status).ok());
        let status = status.and_then(|status| StatusCode::from_u16(status).ok());
        (status.unwrap(), Json(answer[1].clone()))
    });
    serve(router).await
}

pub async fn serve(router: Router) -> Marathon {
    let address = serve_router(router).await;
    Marathon::new(Access::new(address, http::client_builder().build().unwrap()))
}

#[tokio::test]
async fn apps_of_every_version_are_understood() {
    for recorded in RECORDED {
        let marathon = play(recorded).await;
        let declared = ["/t", "/big", "/x"].map(str::to_owned).into();
        let apps = running_apps(&marathon, &declared).await.unwrap();

        let running = &apps["/t"];
        assert_eq!((running.serving(), running.is_deploying()), (1, false));
        assert!(running.addresses(|_| false)[0].ends_with(":31000"));
        let definition =
            json!({"id": "/t", "cmd": "sleep 1000", "ports": [0], "uris": ["http://a"], "colour": "red"});
        assert_eq!(
            running.definition.ignored_fields(definition.as_object().unwrap()),
            ["colour"]
        );

        let waiting = &apps["/big"];
        assert_eq!((waiting.serving(), waiting.is_deploying()), (0, true));
        let reason = waiting.waits_for.as_deref().unwrap();
        assert!(reason.contains("9999999 MB of memory"), "{reason}");

        let failure = apps["/x"].last_task_failure.as_ref().unwrap();
        assert_eq!(failure.message, "Command exited with status 3");
    }
}

#[tokio::test]
async fn refusals_of_every_version_are_understood() {
    for recorded in RECORDED {
        let marathon = play(recorded).await;
        let busy = marathon.put("/big", &json!({}), false).await;
        assert!(matches!(busy, Err(Error::Busy(_))), "{busy:?}");
        let refused = marathon.put("/c", &json!({}), false).await;
        assert!(
            matches!(&refused, Err(Error::Refused(message)) if message.contains("/cpus: ")),
            "{refused:?}"
        );
        // Another client was faster.
        marathon.delete("/nothing", false).await.unwrap();
    }
}
