//! The operator removes what a dead master has left in a real ZooKeeper.

use mesoscloud_common::election::elected::Electorate;
use mesoscloud_common::election::withdrawal::{Withdrawal, withdraw};
use mesoscloud_support::zookeeper::ZooKeeper;

use crate::{create_folder, create_sequential};

/// While masters are added, the next leader needs the vote of the one that is restarting. It would wait a minute for that of the dead process.
#[tokio::test]
async fn a_dead_replica_is_forgotten_even_while_its_candidacy_has_to_stay() {
    let zookeeper = ZooKeeper::start().await;
    let client = zookeeper.client().await;
    create_folder(&client, "/mesos/log_replicas").await;
    for address in ["10.0.0.7:5050", "10.0.0.17:5050"] {
        let replica = format!("log-replica(1)@{address}");
        create_sequential(&client, "/mesos/log_replicas/", &replica).await;
        create_sequential(&client, "/mesos/json.info_", "{}").await;
    }
    let mut candidates = client.list_children("/mesos").await.unwrap();
    candidates.retain(|node| node != "log_replicas");
    candidates.sort();
    let electorate = Electorate {
        ensemble: vec![("zk-0".to_owned(), format!("127.0.0.1:{}", zookeeper.port))],
        mesos_path: "/mesos".to_owned(),
        marathon_path: String::new(),
    };
    let own = client.session_id().0;
    let dead = Some("10.0.0.7:5050");
    for (owner, replica_address, made_until, can_be_succeeded, left_replicas) in [
        (own, dead, 0, true, 2),
        (own, None, i64::MAX, false, 2),
        (own, dead, i64::MAX, false, 1),
        // Its name is that of a node from before ZooKeeper lost its data.
        (own + 1, dead, i64::MAX, true, 1),
        (own, dead, i64::MAX, true, 1),
    ] {
        let left = Withdrawal {
            pod: String::new(),
            path: "/mesos".to_owned(),
            replica_address: replica_address.map(str::to_owned),
            node: candidates[0].clone(),
            owner,
            made_until,
            can_be_succeeded,
        };
        let withdrawn = withdraw(Some(client.clone()), &electorate, &left).await.unwrap();
        assert_eq!(withdrawn, owner == own && made_until > 0 && can_be_succeeded);
        let replicas = client.list_children("/mesos/log_replicas").await.unwrap();
        assert_eq!(replicas.len(), left_replicas, "{made_until} {can_be_succeeded}");
    }
    let replicas = client.list_children("/mesos/log_replicas").await.unwrap();
    let (other, _) = client
        .get_data(&format!("/mesos/log_replicas/{}", replicas[0]))
        .await
        .unwrap();
    assert_eq!(other, b"log-replica(1)@10.0.0.17:5050");
    let left = client.list_children("/mesos").await.unwrap();
    assert!(
        !left.contains(&candidates[0]) && left.contains(&candidates[1]),
        "{left:?}"
    );
}
