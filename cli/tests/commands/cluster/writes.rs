//! Counts a command's writes, so that a test can interrupt it after any of them.

use std::io;
use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, copy};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Notify;

/// ZooKeeper's codes of create, delete, setData, setACL, multi and create2.
const ZOOKEEPER_WRITES: [i32; 6] = [1, 2, 5, 7, 14, 15];

/// The changes that a command makes in Kubernetes, ZooKeeper and Mesos.
#[derive(Default)]
pub struct Writes {
    /// How many more are made; 0 for any number.
    pub left: AtomicUsize,
    /// Tells that the last one has been made.
    pub are_over: Notify,
    pub torn_down: Mutex<Vec<String>>,
}

impl Writes {
    /// Counts one that has been made. After the last one, the command hears nothing any more.
    pub async fn count(&self) {
        let before = self
            .left
            .fetch_update(Ordering::SeqCst, Ordering::SeqCst, |left| left.checked_sub(1));
        if before == Ok(1) {
            self.are_over.notify_one();
            std::future::pending::<()>().await;
        }
    }
}

/// Starts a relay to ZooKeeper that counts the writes, and returns its port.
pub async fn count_zookeeper_writes(port: u16, writes: Arc<Writes>) -> u16 {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
    let own = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            tokio::spawn(relay(client, port, writes.clone()));
        }
    });
    own
}

async fn relay(mut client: TcpStream, port: u16, writes: Arc<Writes>) -> io::Result<()> {
    let mut server = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).await?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    let ((mut requests, mut to_client), (mut responses, mut to_server)) = (client.split(), server.split());
    let sending = async {
        let mut is_connected = false;
        loop {
            let length = requests.read_u32().await?;
            let mut request = vec![0; length as usize];
            requests.read_exact(&mut request).await?;
            to_server
                .write_all(&[&length.to_be_bytes(), &request[..]].concat())
                .await?;
            // After the first one, a request begins with its number and its code.
            if is_connected
                && ZOOKEEPER_WRITES
                    .iter()
                    .any(|code| request[4..8] == code.to_be_bytes())
            {
                writes.count().await;
            }
            is_connected = true;
        }
    };
    tokio::select! {
        sent = sending => sent,
        copied = copy(&mut responses, &mut to_client) => copied.map(drop),
    }
}
