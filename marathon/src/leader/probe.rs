//! Makes the probes that the engine asks for.

use tokio::net::TcpStream;
use tokio::time::timeout;

use super::http::HttpClient;
use crate::engine::probe::{Outcome, Probe, ProbeKind};

/// Makes one probe.
pub async fn check(http: &HttpClient, probe: &Probe) -> Outcome {
    let (host, port) = (&probe.host, probe.port);
    let refused = || format!("ConnectionAttemptFailedException: Connection attempt to {host}:{port} failed");
    let attempt = async {
        let ProbeKind::Http { path, .. } = &probe.kind else {
            let connected = TcpStream::connect((host.as_str(), port)).await;
            return connected.map(|_| Outcome::Connected).map_err(|_| refused());
        };
        let url = format!("http://{host}:{port}/{}", path.trim_start_matches('/'));
        match http
            .get(url.parse().map_err(|_| format!("{path} is no path"))?)
            .await
        {
            Ok(response) => Ok(Outcome::Response {
                status: response.status().as_u16(),
                content_type: String::new(),
                body: String::new(),
            }),
            Err(error) if error.is_connect() => Err(refused()),
            Err(error) => Err(error.to_string()),
        }
    };
    let late = |_| format!("{host}:{port}: no response within {:?}", probe.timeout);
    timeout(probe.timeout, attempt)
        .await
        .map_err(late)
        .flatten()
        .unwrap_or_else(Outcome::Failed)
}
