//! What a leader does when its connection to ZooKeeper breaks, while its session lives.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use mesoscloud_support::free_port;
use mesoscloud_support::marathon::Site;
use mesoscloud_support::mesos::{Mesos, new_path};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

use crate::stored::succeed;

/// The operation code of a transaction in ZooKeeper's protocol.
const MULTI: [u8; 4] = 14_u32.to_be_bytes();

/// Passes connections on to ZooKeeper, and breaks them at transactions. Of every three, the first does not arrive, the second is carried
/// out but its response is lost, and the third succeeds.
async fn relay(listener: TcpListener, zookeeper: u16, transactions: Arc<AtomicUsize>) {
    while let Ok((mut client, _)) = listener.accept().await {
        let mut server = TcpStream::connect(("127.0.0.1", zookeeper)).await.unwrap();
        let transactions = Arc::clone(&transactions);
        tokio::spawn(async move {
            let _ = (client.set_nodelay(true), server.set_nodelay(true));
            let ((mut from_client, mut to_client), (mut from_server, mut to_server)) =
                (client.split(), server.split());
            let fatal = std::sync::Mutex::new(None);
            let requests = async {
                loop {
                    let frame = read_frame(&mut from_client).await?;
                    if frame.get(8..12) == Some(&MULTI) {
                        match transactions.fetch_add(1, Ordering::Relaxed) % 3 {
                            0 => return None::<()>,
                            1 => *fatal.lock().unwrap() = Some(frame[4..8].to_vec()),
                            _ => {}
                        }
                    }
                    to_server.write_all(&frame).await.ok()?;
                }
            };
            let responses = async {
                loop {
                    let frame = read_frame(&mut from_server).await?;
                    // A response begins with the number of its request.
                    if fatal.lock().unwrap().as_deref() == Some(&frame[4..8]) {
                        return None::<()>;
                    }
                    to_client.write_all(&frame).await.ok()?;
                }
            };
            tokio::select! {
                _ = requests => {}
                _ = responses => {}
            }
        });
    }
}

async fn read_frame(stream: &mut (impl tokio::io::AsyncRead + Unpin)) -> Option<Vec<u8>> {
    let length = stream.read_u32().await.ok()?;
    let mut frame = length.to_be_bytes().to_vec();
    frame.resize(4 + length as usize, 0);
    stream.read_exact(&mut frame[4..]).await.ok()?;
    Some(frame)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_whose_connection_breaks_is_repeated_by_the_same_leader() {
    let mesos = Mesos::shared().await;
    let site = Site::new(&mesos.zookeeper, &new_path()).await;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("zk://{}{}", listener.local_addr().unwrap(), site.path(""));
    let transactions = Arc::new(AtomicUsize::new(0));
    tokio::spawn(relay(listener, mesos.zookeeper.port, Arc::clone(&transactions)));
    let marathon = site.start_at(free_port(), &[("MARATHON_ZK", &url)]);
    marathon.wait_until_ready().await;
    let candidacy = site.nodes_of(marathon.port).await;
    // It cannot be compressed, so that the change needs the journal.
    let large: String = (0..8000)
        .map(|_| uuid::Uuid::new_v4().simple().to_string())
        .collect();
    succeed(&marathon, "PUT", "/v2/apps/a", json!({"cmd": "x"})).await;
    succeed(&marathon, "PUT", "/v2/apps/b", json!({"cmd": large})).await;
    succeed(&marathon, "DELETE", "/v2/apps/a?force=true", Value::Null).await;
    assert!(transactions.load(Ordering::Relaxed) > 9);
    assert_eq!(site.nodes_of(marathon.port).await, candidacy);
    let stored = site.client.list_children(&site.path("mesoscloud/apps")).await;
    assert_eq!(stored.unwrap(), ["_b"]);
}
