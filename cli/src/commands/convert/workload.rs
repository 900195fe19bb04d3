//! Apps and pods of Marathon in a common form.

use std::collections::BTreeMap;
use std::ops::Range;

use k8s_openapi::api::core::v1::EnvFromSource;
use mesoscloud_common::app::ports::PortFields;
use mesoscloud_common::app::service::NO_APPS_PROXY;
use mesoscloud_crds::MarathonApp;
use mesoscloud_crds::app::ServiceTarget;
use serde_json::Value;

use super::ports::{Port, ports, variables};
use crate::marathon::downgrade::unify_network;
use crate::marathon::schema::{LOST, take};
use crate::marathon::secrets::unify_variables;

/// An app or pod of Marathon.
pub struct Workload {
    /// What concerns all containers, as an app of Marathon 1.1.
    pub app: Value,
    /// An app has only one.
    pub containers: Vec<Container>,
    pub ports: Vec<Port>,
    /// Fields without an equivalent.
    pub lost: Vec<String>,
    /// Whether a Service of its name leads to Marathon. Applying another would take its clients away before a pod is ready.
    pub has_service: bool,
}

/// One of its containers.
pub struct Container {
    pub name: String,
    /// What concerns only this container, as an app of Marathon 1.1.
    pub app: Value,
    /// Its part of the workload's ports.
    pub ports: Range<usize>,
    /// The variables in which Marathon tells it the ports.
    pub variables: BTreeMap<String, String>,
    /// Objects with more variables.
    pub config_from: Vec<EnvFromSource>,
}

impl Workload {
    /// Reads the definition of an app.
    pub fn from_app(mut app: Value) -> Self {
        let lost = take(&mut app.clone(), LOST).into_keys().collect();
        unify_variables(&mut app);
        unify_network(&mut app);
        let ports = ports(&app);
        let container = Container {
            name: "app".to_owned(),
            app: app.clone(),
            ports: 0..ports.len(),
            variables: variables(&ports),
            config_from: Vec::new(),
        };
        Self {
            app,
            containers: vec![container],
            ports,
            lost,
            has_service: false,
        }
    }

    /// Gives an app the ports of its MarathonApp's Service, which do not depend on the numbers that Marathon has chosen.
    pub fn keep_service_of(&mut self, declared: &MarathonApp) {
        let Some(service) = declared.spec.service else {
            return;
        };
        let mut conditions = declared.status.iter().flat_map(|status| &status.conditions);
        if conditions.any(|condition| condition.reason == NO_APPS_PROXY) {
            return;
        }
        self.ports = PortFields::of(&declared.spec.app).ports();
        self.has_service = service.target == ServiceTarget::Marathon && !self.ports.is_empty();
        for container in &mut self.containers {
            container.ports = 0..self.ports.len();
            container.variables = variables(&self.ports);
        }
    }
}
