//! Tests that MesosCloud's Marathon behaves like the original, with a real ZooKeeper and a real Mesos. They are one program, so that
//! tests which only wait run at the same time.
#![allow(clippy::unwrap_used, clippy::panic)] // tests

mod access;
mod apps;
mod clients;
mod connection;
mod election;
mod output;
mod recorded;
mod registration;
mod roles;
mod secrets;
mod state;
mod stored;
mod survival;
mod takeover;
mod volumes;
