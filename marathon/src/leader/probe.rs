//! Makes the health checks that Marathon itself makes. It always connects to **the agent's hostname** and the task's host port.

use std::time::Duration;

use mesoscloud_marathon_api::definition::{CheckProtocol, HealthCheck};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::http::HttpClient;
use crate::engine::task::Task;

/// Makes one check of a task.
pub async fn check(http: &HttpClient, task: &Task, check: &HealthCheck) -> Result<(), String> {
    let (host, port) = (&task.host, check.target_port(&task.ports));
    let port = port.ok_or("Task has no such port")?;
    let refused = || format!("ConnectionAttemptFailedException: Connection attempt to {host}:{port} failed");
    let attempt = async {
        if check.protocol == CheckProtocol::Tcp {
            let connected = TcpStream::connect((host.as_str(), port)).await;
            return connected.map(drop).map_err(|_| refused());
        }
        let path = check.path.as_deref().unwrap_or_default().trim_start_matches('/');
        let url = format!("http://{host}:{port}/{path}").parse::<hyper::Uri>();
        let url = url.map_err(|_| format!("{path} is no path"))?;
        match http.get(url).await {
            Ok(response) if (200..400).contains(&response.status().as_u16()) => Ok(()),
            Ok(response) => Err(format!("HTTP status {}", response.status())),
            Err(error) if error.is_connect() => Err(refused()),
            Err(error) => Err(error.to_string()),
        }
    };
    let patience = Duration::from_secs(check.timeout_seconds);
    let late = |_| format!("{host}:{port}: no answer within {patience:?}");
    timeout(patience, attempt).await.map_err(late)?
}
