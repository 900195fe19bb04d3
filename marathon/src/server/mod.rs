//! The HTTP server, which every Marathon runs.

pub mod leader_proxy;
pub mod listener;
pub mod tls;
