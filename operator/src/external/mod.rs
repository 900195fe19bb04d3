//! Existing estates outside the cluster (`spec.external`): where their members are, who leads, and which problems there are.
//!
//! Names and addresses come from users, and from a ZooKeeper that is not ours. Each is resolved once and checked ([`mesoscloud_common::reach::admit`]), and only
//! the checked address is connected to. Proxies only get such addresses.

mod check;
pub mod estate;
mod follower;
mod places;
mod sessions;
mod surroundings;
mod watch;

pub use self::watch::Estates;
