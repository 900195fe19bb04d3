//! What the commands `backup`, `backups`, `restore` and `teardown` share.
//!
//! Each of these uses only those after it:
//!
//! - `save`, `teardown`: writing an archive, and ending a framework;
//! - `marathon`, `mark`: stopping and starting Marathon, and the record of a restore that has begun;
//! - `inventory`, `changes`, `objects`: what a state contains, and what differs in ZooKeeper and in Kubernetes;
//! - `storage`: where archives are;
//! - `archive`, `snapshot`, `session`: the format, and reading ZooKeeper.

mod acl;
pub mod archive;
pub mod changes;
pub mod inventory;
pub mod marathon;
pub mod mark;
pub mod objects;
pub mod save;
pub mod session;
pub mod snapshot;
pub mod storage;
pub mod teardown;
