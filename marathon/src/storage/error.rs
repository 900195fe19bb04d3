//! Why the state cannot be read or stored.

use std::fmt;

use zookeeper_client as zk;

#[derive(Debug, Clone)]
pub enum StorageError {
    /// The connection, the session or the election node was lost. The next attempt may succeed at once.
    Interrupted(zk::Error),
    /// The next attempt will probably fail, too.
    Lasting(zk::Error),
    /// ZooKeeper has data that this program must not change. The message says what to do.
    Incompatible(String),
}

impl fmt::Display for StorageError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Interrupted(error) | Self::Lasting(error) => error.fmt(formatter),
            Self::Incompatible(message) => message.fmt(formatter),
        }
    }
}

impl From<zk::Error> for StorageError {
    fn from(error: zk::Error) -> Self {
        use zk::Error::{ClientClosed, NoHosts, RuntimeInconsistent, SessionExpired, SessionMoved};
        // A transaction is inconsistent if the election node is gone.
        let has_ended = matches!(
            error,
            ClientClosed | NoHosts | RuntimeInconsistent | SessionExpired | SessionMoved
        );
        if has_ended || is_connection_loss(&error) {
            Self::Interrupted(error)
        } else {
            Self::Lasting(error)
        }
    }
}

/// Whether the connection broke, so that nobody knows whether the request was carried out. The client reports the errors of its socket
/// as custom ones.
pub fn is_connection_loss(error: &zk::Error) -> bool {
    matches!(
        error,
        zk::Error::ConnectionLoss | zk::Error::Timeout | zk::Error::Custom(_)
    )
}
