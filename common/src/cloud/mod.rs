//! Definitions that the operator and its sidecars share: components, names, ports, quorums.

pub mod architecture;
pub mod backup;
pub mod component;
pub mod condition;
pub mod disk_usage;
pub mod finding;
pub mod hash;
pub mod message;
pub mod names;
pub mod ownership;
pub mod preflight_failure;
pub mod quorum;
pub mod reason;
pub mod sentence;
pub mod takeover;
pub mod version;
pub mod votes;
pub mod zk_url;
