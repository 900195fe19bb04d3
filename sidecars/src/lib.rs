//! What runs inside the cloud's own pods: subcommands of the operator's program, and HAProxy's configuration, which one of them loads. Each
//! folder's `mod.rs` names its files in an order in which they can be read.

pub mod guard;
pub mod haproxy;
pub mod preflight;
pub mod proxy_agent;
