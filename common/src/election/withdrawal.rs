//! Removes what a dead master has left in ZooKeeper.

use futures::future::try_join_all;
use tokio::time::timeout;
use zookeeper_client::{Client, Error};

use super::elected::Electorate;
use super::session::{CONNECTION_TIMEOUT, SESSION};
use super::{relay, session};

/// What a master that is gone has left in ZooKeeper: the announcement of its replica, and its candidacy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Withdrawal {
    /// Name of the master's pod.
    pub pod: String,
    /// The masters' folder in ZooKeeper.
    pub path: String,
    /// Its address, `ip:port`, which identifies the announcement. `None` if the announcement stays.
    pub replica_address: Option<String>,
    /// Name of the candidacy's node.
    pub node: String,
    /// Id of the ZooKeeper session that created the node.
    pub owner: i64,
    /// Both belong to no running process if they were created until then, in milliseconds since 1970.
    pub made_until: i64,
    /// Whether the others are enough to elect a leader. If not, the candidacy stays.
    pub can_be_succeeded: bool,
}

/// Deletes the announcement of the master's replica, for whose vote the next leader would wait, and then its candidacy, unless `left`
/// says that they stay. Uses the existing session, or else a new one. Returns whether the candidacy was deleted.
pub async fn withdraw(
    live: Option<Client>,
    electorate: &Electorate,
    left: &Withdrawal,
) -> Result<bool, Error> {
    if let Some(live) = live {
        // The session's member may have died with the candidate.
        let deleted = timeout(CONNECTION_TIMEOUT, delete(&live, left)).await;
        if let Ok(Ok(deleted)) = deleted {
            return Ok(deleted);
        }
    }
    let withdrawal = async {
        let own = relay::open(&electorate.servers(), CONNECTION_TIMEOUT).await?;
        delete(&own, left).await
    };
    // By then, the candidacy has ended with its session.
    timeout(SESSION, withdrawal).await.unwrap_or(Err(Error::Timeout))
}

async fn delete(client: &Client, left: &Withdrawal) -> Result<bool, Error> {
    delete_announcement(client, left).await?;
    let node = format!("{}/{}", left.path, left.node);
    let made = client.check_stat(&node).await?.map(|stat| stat.ctime);
    if !left.can_be_succeeded || made.is_none_or(|made| made > left.made_until) {
        return Ok(false);
    }
    session::delete(client, &node, left.owner).await
}

/// A replica is announced as `log-replica(1)@ip:port`.
async fn delete_announcement(client: &Client, left: &Withdrawal) -> Result<(), Error> {
    let Some(address) = &left.replica_address else {
        return Ok(());
    };
    let folder = format!("{}/log_replicas", left.path);
    let announced = match client.list_children(&folder).await {
        Err(Error::NoNode) => return Ok(()),
        announced => announced?,
    };
    let address = format!("@{address}");
    let delete = async |node: String| {
        let node = format!("{folder}/{node}");
        match client.get_data(&node).await {
            Ok((replica, about))
                if replica.ends_with(address.as_bytes()) && about.ctime <= left.made_until =>
            {
                session::delete(client, &node, about.ephemeral_owner)
                    .await
                    .map(drop)
            }
            Err(Error::NoNode) | Ok(_) => Ok(()),
            Err(error) => Err(error),
        }
    };
    try_join_all(announced.into_iter().map(delete)).await?;
    Ok(())
}
