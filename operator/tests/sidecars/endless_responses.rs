//! A server that never stops writing is disconnected before it fills the memory.

use mesoscloud_common::election::relay;
use mesoscloud_common::election::session::CONNECTION_TIMEOUT;
use mesoscloud_common::http;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;

/// Serves a program that answers with this beginning and then goes on writing. Its task ends when it is cut off, or has written more
/// than an operator has room for, with the number of bytes.
async fn serve_without_an_end(beginning: &'static [u8]) -> (std::net::SocketAddr, JoinHandle<usize>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let written = tokio::spawn(async move {
        let (mut client, _) = listener.accept().await.unwrap();
        assert_ne!(client.read(&mut [0; 1024]).await.unwrap(), 0);
        client.write_all(beginning).await.unwrap();
        let (more, mut written) = (vec![b' '; 64 * 1024], beginning.len());
        while written < MEMORY && client.write_all(&more).await.is_ok() {
            written += more.len();
        }
        written
    });
    (address, written)
}

/// What the operator's container may take.
const MEMORY: usize = 256 * 1024 * 1024;

#[tokio::test]
async fn an_answer_without_an_end_is_cut_off() {
    let (address, written) = serve_without_an_end(b"HTTP/1.1 200 OK\r\n\r\n{").await;
    assert!(http::get(address, "/v2/apps").await.is_err());
    let written = written.await.unwrap();
    assert!(written < MEMORY / 4, "{written} bytes were taken");
}

#[tokio::test]
async fn a_message_without_an_end_of_zookeeper_is_cut_off() {
    // "2 GiB follow".
    let (address, written) = serve_without_an_end(&[0x7f, 0xff, 0xff, 0xff]).await;
    let session = relay::open(&address.to_string(), CONNECTION_TIMEOUT).await;
    assert!(session.is_err());
    let written = written.await.unwrap();
    assert!(written < MEMORY / 16, "{written} bytes were taken");
}
