//! What the passes over the apps of all clouds share, and what they remember.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::{Arc, Mutex};

use k8s_openapi::api::core::v1::Service;
use kube::Client;
use kube::runtime::reflector;
use mesoscloud_crds::MarathonApp;
use tokio::sync::mpsc;

use super::event_stream::FollowedEvents;
use super::plan::changes::Refusal;
use super::record::Records;
use super::report::Reporter;
use super::sources::Sources;
use crate::external::Estates;
use crate::runtime::metrics::Metrics;
use crate::runtime::store::Store;
use crate::runtime::written::{CloudRef, WrittenCloud};

pub struct Context {
    pub client: Client,
    pub http: reqwest::Client,
    pub estates: Arc<Estates>,
    pub clouds: reflector::Store<WrittenCloud>,
    pub apps: Store<MarathonApp>,
    pub services: Store<Service>,
    pub records: Records,
    pub reporter: Reporter,
    pub metrics: Arc<Metrics>,
    /// Each is locked by its cloud's pass, of which there is one at a time.
    pub states: Mutex<HashMap<CloudRef, Arc<tokio::sync::Mutex<State>>>>,
    pub requeue: mpsc::UnboundedSender<CloudRef>,
}

/// What is kept in memory for a cloud that has apps.
#[derive(Default)]
pub struct State {
    pub events: Option<FollowedEvents>,
    /// Marathon's refusals, by the app's id, so that these apps are not sent again on every event.
    pub refusals: BTreeMap<String, Refusal>,
    pub sources: Sources,
    /// Hashes of the warnings about the routes of apps without a MarathonApp, so that each is published once.
    pub warned: BTreeSet<String>,
}
