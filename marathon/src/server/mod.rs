//! The HTTP server, which every Marathon runs.

mod access;
mod budget;
pub mod connections;
mod cors;
mod forward;
pub mod leader_proxy;
pub mod listener;
pub mod tls;
