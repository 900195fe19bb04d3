//! The routes of Marathon's REST API. Only a leader with a ZooKeeper responds to them.

use super::Contract;
use crate::http;

/// The paths that need no running task, without the endless event stream. Deleting the leader comes last.
const PATHS: &str = "/ui/ /ping /metrics /metrics/prometheus /v2/info /v2/plugins /v2/pods /v2/pods/::status /v2/tasks /v2/tasks/delete
    /v2/apps /v2/apps/g/a /v2/apps/g/* /v2/apps/g/a/restart /v2/apps/g/a/tasks /v2/apps/g/a/versions
    /v2/apps/g/a/versions/VERSION /v2/groups /v2/groups/g /v2/groups/g/apps /v2/groups/g/versions /v2/groups/g/versions/VERSION
    /v2/deployments /v2/deployments/ID /v2/queue /v2/queue/g/a/delay /v2/leader";

/// The lines `request`: each method and path that the Marathon at this port serves. It must have no other apps.
pub async fn contract(port: u16) -> Contract {
    let send = async |method: &str, path: &str, body: &str| {
        let headers = [("content-type", "application/json")];
        http::send(method, port, &format!("{path}?force=true"), &headers, body)
            .await
            .unwrap()
    };
    let mut lines = Contract::new();
    for path in PATHS.split_whitespace() {
        // These ignore the method, or take the end of the path for a group's name.
        let is_read_only = ["/metrics", "/v2/groups/g/"]
            .iter()
            .any(|prefix| path.starts_with(prefix));
        let methods = ["GET", "POST", "PUT", "PATCH", "DELETE"].into_iter();
        for method in methods.filter(|method| *method == "GET" || !is_read_only) {
            send("DELETE", "/v2/groups", "").await;
            let app = send("POST", "/v2/apps", r#"{"id": "/g/a", "cmd": "x"}"#)
                .await
                .json();
            let deployment = app["deployments"][0]["id"].as_str().unwrap();
            let target = path
                .replace("ID", deployment)
                .replace("VERSION", app["version"].as_str().unwrap());
            let body = match (method, path) {
                ("GET" | "DELETE", _) => "",
                ("POST", "/v2/apps") => r#"{"id": "/b", "cmd": "x"}"#,
                ("POST", "/v2/groups") => r#"{"id": "/h"}"#,
                (_, "/v2/apps") => "[]",
                (_, "/v2/tasks/delete") => r#"{"ids": []}"#,
                _ => "{}",
            };
            if send(method, &target, body).await.status < 400 {
                lines.insert(format!("request {path}: {method}"));
            }
        }
    }
    lines
}
