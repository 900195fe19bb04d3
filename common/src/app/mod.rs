//! What the operator, the apps proxy and `kubectl mesos` have to agree on about an app.

pub mod compatibility;
pub mod ports;
pub mod routes;
pub mod service;
