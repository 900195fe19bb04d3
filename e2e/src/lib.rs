//! Shared code of the end-to-end tests and benchmarks: the kind cluster, its clouds, and the machine around it.
//!
//! A test passes its steps to [`test`], which gives them a [`Fixture`]. When they fail, it writes the state of every
//! pod to `target/e2e/`. In the end it always runs the clean-up that the steps have deferred.

pub mod agent;
pub mod apps_lab;
pub mod cloud;
pub mod cluster;
pub mod command;
pub mod diagnostics;
pub mod docker;
pub mod error;
pub mod estate;
pub mod fixture;
pub mod goals;
pub mod images;
pub mod load;
pub mod marathon;
pub mod marathon_app;
pub mod mesos;
pub mod node;
pub mod objects;
pub mod operator;
pub mod pod;
pub mod proxy_pod;
pub mod reader;
pub mod requests;
pub mod wait;
pub mod writer;

pub use cloud::Cloud;
pub use cluster::Cluster;
pub use error::{Context, Error, Result};
pub use fixture::{Fixture, test};
pub use goals::Goals;

/// The context that kind writes into the kubeconfig. No test ever talks to another cluster.
pub const CONTEXT: &str = "kind-mesoscloud";
/// Namespace of the sample cloud.
pub const SAMPLE_NAMESPACE: &str = "mesoscloud";
/// Name of the sample cloud.
pub const SAMPLE_NAME: &str = "cloud";
/// Address of the sample cloud's Mesos on this machine.
pub const MESOS: &str = "127.0.0.1:5050";
/// Address of the sample cloud's Marathon on this machine.
pub const MARATHON: &str = "127.0.0.1:8080";
/// Address of the sample cloud's ZooKeeper on this machine.
pub const ZOOKEEPER: &str = "127.0.0.1:2181";
