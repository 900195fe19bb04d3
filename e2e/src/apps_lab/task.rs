//! A fake task.

use mesoscloud_support::free_port;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpListener;
use tokio::task::JoinSet;

/// A server that responds to each request with its name. When it is dropped, it dies with its connections.
pub struct Task {
    /// Its id, and the body of its responses.
    pub name: String,
    /// Where it listens.
    pub port: u16,
    _serving: JoinSet<()>,
}

impl Task {
    /// Starts one on a free port.
    pub async fn start(name: &str) -> Self {
        let port = free_port();
        let listener = TcpListener::bind(("127.0.0.1", port)).await.unwrap();
        let response = format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{name}", name.len());
        let mut serving = JoinSet::new();
        serving.spawn(async move {
            let mut connections = JoinSet::new();
            loop {
                let (mut client, response) = (listener.accept().await.unwrap().0, response.clone());
                connections.spawn(async move {
                    while client.read(&mut [0; 4096]).await.is_ok_and(|length| length > 0) {
                        // So that some requests are in flight when it dies.
                        tokio::time::sleep(std::time::Duration::from_millis(2)).await;
                        let _ = client.write_all(response.as_bytes()).await;
                    }
                });
                connections.try_join_next();
            }
        });
        let name = name.to_owned();
        Self {
            name,
            port,
            _serving: serving,
        }
    }

    /// The task as Marathon shows it, with the result of its health check if there is one.
    pub fn shown(&self, is_alive: Option<bool>) -> Value {
        let results = Vec::from_iter(is_alive.map(|alive| json!({"alive": alive, "lastFailure": "1"})));
        json!({"id": self.name, "host": "localhost", "ports": [self.port], "state": "TASK_RUNNING", "healthCheckResults": results})
    }
}
