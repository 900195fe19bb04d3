//! One of several API servers is lost without a word: connections to it are silent from then on, and new ones reach another.

use std::future::pending;

use k8s_openapi::api::core::v1::ConfigMap;
use kube::{Api, Client};
use mesoscloud_common::api_server::limit_silence;
use serde_json::json;
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;

use crate::server::{ApiServer, Operator, PATIENCE, cloud, create_namespace};
use crate::{create_and_wait, create_cloud, eventually};

/// Leads to the API server at this address. Returns its own port, and what silences the present connections.
async fn lead(to: String) -> (u16, watch::Sender<()>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let (lose, lost) = watch::channel(());
    tokio::spawn(async move {
        while let Ok((mut client, _)) = listener.accept().await {
            let (to, mut lost) = (to.clone(), lost.clone());
            lost.mark_unchanged();
            tokio::spawn(async move {
                let mut server = TcpStream::connect(to).await.unwrap();
                tokio::select! {
                    _ = copy_bidirectional(&mut client, &mut server) => {}
                    Ok(()) = lost.changed() => pending().await,
                }
            });
        }
    });
    (port, lose)
}

/// This takes as long as connections may be silent: only real ones show whether each has a limit.
#[tokio::test(flavor = "multi_thread")]
async fn an_operator_notices_that_its_api_server_is_lost() {
    let (server, client) = ApiServer::shared().await;
    let mut config = server.config().await;
    let (port, lose) = lead(config.cluster_url.authority().unwrap().to_string()).await;
    config.cluster_url = format!("https://127.0.0.1:{port}/").parse().unwrap();
    let ns = "lost-server";
    create_namespace(&client, ns).await;
    let led = Client::try_from(limit_silence(config)).unwrap();
    let _operator = Operator::start(led, ns).await;
    create_and_wait(&client, ns, "before", json!({})).await;
    lose.send(()).unwrap();
    create_cloud(&client, &cloud(ns, "after", json!({}))).await;
    let maps = Api::<ConfigMap>::namespaced(client, ns);
    // First the watch ends, and then perhaps a request on another lost connection.
    eventually("the operator sees the cloud", PATIENCE, async || {
        maps.get_opt("after-zk").await.unwrap()
    })
    .await;
}
