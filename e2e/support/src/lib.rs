//! Support for the tests and benchmarks of all crates: waiting, ports, and a launcher for each real server.
//!
//! Servers run on loopback, and are killed when their value is dropped. The testbed's scripts install their programs on first use.
#![allow(
    clippy::unwrap_used,
    clippy::panic,
    reason = "a helper that fails should fail its test"
)]

pub mod api_server;
pub mod console;
pub mod haproxy;
pub mod http;
pub mod manifests;
pub mod marathon;
pub mod mesos;
pub mod objects;
mod port;
mod program;
pub mod released;
pub mod s3;
pub mod serving;
pub mod testbed;
pub mod wait;
pub mod zookeeper;

pub use port::{free_port, serve_router};
pub use program::Program;
pub use wait::{eventually, seconds};
