//! A single request to the proxy, and its answer.

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

/// An answer that came through the proxy.
#[derive(Clone, Debug)]
pub struct Answer {
    pub status: u16,
    pub head: String,
    /// The server that answered, according to HAProxy, or `None` if HAProxy itself answered.
    pub server: Option<String>,
    pub body: String,
}

impl Answer {
    /// Asserts that HAProxy itself refused the request because nobody leads, and asked the client to try again.
    pub fn assert_no_leader(&self) {
        assert_eq!((self.status, self.server.as_deref()), (503, None), "{self:?}");
        let head = self.head.to_ascii_lowercase();
        assert!(head.contains("retry-after: 1"), "{head}");
    }
}

/// Sends one request on a new connection. Returns `None` if the connection is refused or ends without an answer.
pub async fn request(port: u16, method: &str, path: &str) -> Option<Answer> {
    request_with(port, method, path, "").await
}

/// The same with additional headers, each with its line break.
pub async fn request_with(port: u16, method: &str, path: &str, headers: &str) -> Option<Answer> {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).await.ok()?;
    let request =
        format!("{method} {path} HTTP/1.1\r\nHost: cloud.example\r\nConnection: close\r\n{headers}\r\n");
    stream.write_all(request.as_bytes()).await.ok()?;
    let mut text = String::new();
    stream.read_to_string(&mut text).await.ok()?;
    let (head, body) = text.split_once("\r\n\r\n")?;
    let header = |name: &str| {
        head.lines().find_map(|line| {
            line.to_ascii_lowercase()
                .strip_prefix(name)
                .map(|value| value.trim().to_owned())
        })
    };
    Some(Answer {
        status: head.split(' ').nth(1)?.parse().ok()?,
        server: header("x-mesoscloud-server:"),
        head: head.to_owned(),
        body: body.to_owned(),
    })
}
