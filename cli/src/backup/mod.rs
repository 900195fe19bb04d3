//! Saves everything of a cloud that cannot be made again, and restores it.
//!
//! Each of these uses only those after it:
//!
//! - `save`, `list`, `restore`, `teardown`: the commands;
//! - `marathon`, `mark`: stopping and starting Marathon, and the record of a restore that has begun;
//! - `inventory`, `changes`, `objects`: what a state contains, and what differs in ZooKeeper and in Kubernetes;
//! - `storage`: where archives are;
//! - `archive`, `snapshot`, `session`: the format, and reading ZooKeeper.

mod acl;
mod archive;
mod changes;
mod interruption;
mod inventory;
mod list;
mod marathon;
mod mark;
mod objects;
mod restore;
mod save;
mod session;
mod snapshot;
mod storage;
mod teardown;

pub use self::list::List;
pub use self::mark::{Mark, RESTORING};
pub use self::restore::Restore;
pub use self::save::Backup;
pub use self::storage::volume::Volume;
pub use self::teardown::Teardown;
