//! A client that never repeats a request, as HTTP libraries may.

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

/// A client that keeps its connection for as long as the server lets it.
pub struct Client {
    port: u16,
    connection: Option<TcpStream>,
}

impl Client {
    /// A client of this port on loopback.
    pub fn new(port: u16) -> Self {
        Self {
            port,
            connection: None,
        }
    }

    /// The body of the response if its status is 200; otherwise what went wrong.
    pub async fn get(&mut self, host: &str, path: &str) -> Result<String, String> {
        let mut connection = match self.connection.take() {
            Some(connection) => connection,
            None => TcpStream::connect(("127.0.0.1", self.port))
                .await
                .map_err(|error| error.to_string())?,
        };
        let request = format!("GET {path} HTTP/1.1\r\nHost: {host}\r\n\r\n");
        let sent = connection.write_all(request.as_bytes()).await;
        sent.map_err(|error| error.to_string())?;
        let mut response = vec![0; 4096];
        let length = connection
            .read(&mut response)
            .await
            .map_err(|error| error.to_string())?;
        let response = String::from_utf8_lossy(&response[..length]).to_lowercase();
        if !response.contains("connection: close") {
            self.connection = Some(connection).filter(|_| length > 0);
        }
        match response.split_once("\r\n\r\n") {
            Some((head, body)) if head.starts_with("http/1.1 200") => Ok(body.to_owned()),
            _ => Err(response),
        }
    }
}
