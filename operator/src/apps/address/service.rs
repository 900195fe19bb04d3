//! The Services of apps. The operator sets only their selector, their ports and their owner, so users can change the rest, such as the type.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use k8s_openapi::api::core::v1::{Service, ServicePort};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use k8s_openapi::jiff::Timestamp;
use kube::api::{DeleteParams, Patch, PatchParams, PostParams, Preconditions};
use kube::{Api, Client, Resource as _, ResourceExt as _};
use mesoscloud_common::app::routes::Routes;
use mesoscloud_common::app::service::{LONGEST_NAME, service_name};
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::names::{INSTANCE_LABEL, NAME_LABEL, workload};
use mesoscloud_crds::app::ServiceTarget;
use mesoscloud_crds::{MarathonApp, MesosCloud};
use serde_json::{Value, json};

use crate::apps::record::FIELD_MANAGER;
use crate::runtime::store::Watched;

/// The label of these Services. Its value differs from that of a cloud's other objects, which another loop manages.
const MANAGED: (&str, &str) = ("app.kubernetes.io/managed-by", "mesoscloud-apps");
/// Selects them.
pub const SELECTOR: &str = "app.kubernetes.io/managed-by=mesoscloud-apps";
/// Annotation with the name of the Service's MarathonApp.
const APP_ANNOTATION: &str = "mesoscloud.io/marathon-app";
/// Annotation with the target that the operator has last given it.
const TARGET_ANNOTATION: &str = "mesoscloud.io/target";
/// Annotation with the time at which that target replaced the other.
const SWITCHED_ANNOTATION: &str = "mesoscloud.io/switched-at";

pub type Selector = BTreeMap<String, String>;

/// What the operator decides about a Service.
#[derive(Clone, Debug, PartialEq)]
pub struct Wanted {
    pub target: ServiceTarget,
    pub switched_at: Option<Timestamp>,
    pub selector: Selector,
    pub ports: Vec<ServicePort>,
    /// Whether it is deleted with its owner.
    pub is_owned: bool,
}

impl Wanted {
    /// What a Service has now.
    pub fn of(live: &Service) -> Self {
        let (spec, annotations) = (live.spec.clone().unwrap_or_default(), live.annotations());
        let is_handed_over = annotations
            .get(TARGET_ANNOTATION)
            .is_some_and(|target| target == "Deployment");
        let decided = |found: ServicePort| {
            let (name, protocol) = (found.name.unwrap_or_default(), found.protocol.unwrap_or_default());
            port(name, found.port, &protocol, found.target_port.unwrap_or_default())
        };
        Self {
            target: if is_handed_over {
                ServiceTarget::Deployment
            } else {
                ServiceTarget::Marathon
            },
            switched_at: annotations
                .get(SWITCHED_ANNOTATION)
                .and_then(|at| at.parse().ok()),
            selector: spec.selector.unwrap_or_default(),
            ports: spec.ports.into_iter().flatten().map(decided).collect(),
            is_owned: !live.owner_references().is_empty(),
        }
    }

    /// The cloud's Service, with every port on which the proxy listens. It stays as it is while there is none, because it needs one.
    pub fn all_ports(cloud: &MesosCloud, routes: &Routes) -> Option<Self> {
        let numbers: BTreeSet<_> = routes.apps.values().flat_map(|app| app.ports.values()).collect();
        let ports = numbers.iter().map(|number| i32::from(**number));
        let ports = ports.map(|n| port(format!("port-{n}"), n, "TCP", IntOrString::Int(n)));
        (!numbers.is_empty()).then(|| Self {
            target: ServiceTarget::Marathon,
            switched_at: None,
            selector: proxy_selector(cloud),
            ports: ports.collect(),
            is_owned: true,
        })
    }

    /// Dates a new switch to the moment at which it is made, which can be seconds after the plan. Connections drain from then on.
    fn written_at(&self, live: &Service, now: Timestamp) -> Self {
        let is_switch = Self::of(live).target != self.target;
        Self {
            switched_at: is_switch.then_some(now).or(self.switched_at),
            ..self.clone()
        }
    }

    /// The Service of an app, or without an app that of the cloud.
    pub fn manifest(&self, cloud: &MesosCloud, app: Option<&MarathonApp>) -> Value {
        let mut annotations = json!({TARGET_ANNOTATION: self.target});
        if let Some(at) = self.switched_at {
            annotations[SWITCHED_ANNOTATION] = json!(at.to_string());
        }
        let (mut name, mut owner) = (ports_service(cloud), cloud.owner_ref(&()));
        if let Some(app) = app {
            (name, owner) = (name_of(app), app.owner_ref(&()));
            annotations[APP_ANNOTATION] = json!(app.name_any());
        }
        json!({
            "apiVersion": "v1", "kind": "Service",
            "metadata": {
                "name": name, "annotations": annotations,
                "labels": {MANAGED.0: MANAGED.1, INSTANCE_LABEL: cloud.name_any()},
                "ownerReferences": Vec::from_iter(owner.filter(|_| self.is_owned)),
            },
            "spec": {"selector": self.selector, "ports": self.ports},
        })
    }
}

/// A change of a Service. It applies only to the version of the Service that was seen.
#[derive(Debug)]
pub enum Change {
    Create(Wanted),
    Update(Arc<Service>, Wanted),
    /// The Service stays, but is no longer deleted with its owner.
    Release(Arc<Service>),
    Delete(Arc<Service>),
}

impl Change {
    /// The change after which a Service is as wanted, unless it already is.
    pub fn to(wanted: Wanted, live: Option<&Arc<Service>>) -> Option<Self> {
        match live {
            None => Some(Self::Create(wanted)),
            Some(live) => (Wanted::of(live) != wanted).then(|| Self::Update(live.clone(), wanted)),
        }
    }

    /// A Service that no MarathonApp asks for is deleted, unless it leads elsewhere than to the proxy: then it is the user's.
    pub fn give_up(cloud: &MesosCloud, live: &Arc<Service>) -> Option<Self> {
        let present = Wanted::of(live);
        if present.selector == proxy_selector(cloud) {
            return Some(Self::Delete(live.clone()));
        }
        present.is_owned.then(|| Self::Release(live.clone()))
    }
}

/// A port of a Service.
pub fn port(name: String, port: i32, protocol: &str, target: IntOrString) -> ServicePort {
    ServicePort {
        name: Some(name),
        port,
        protocol: Some(protocol.to_owned()),
        target_port: Some(target),
        ..ServicePort::default()
    }
}

/// The name of an app's Service.
pub fn name_of(app: &MarathonApp) -> String {
    service_name(&app.name_any(), LONGEST_NAME)
}

/// The name of the Service with all service ports.
pub fn ports_service(cloud: &MesosCloud) -> String {
    format!("{}-apps", cloud.name_any())
}

/// The name of the MarathonApp that a Service was created for.
pub fn app_of(service: &Service) -> Option<&String> {
    service.annotations().get(APP_ANNOTATION)
}

/// Selects the pods of the apps proxy.
pub fn proxy_selector(cloud: &MesosCloud) -> Selector {
    [(
        NAME_LABEL.to_owned(),
        workload(&cloud.name_any(), Component::AppsProxy),
    )]
    .into()
}

/// Writes the Services of one cloud's apps.
pub struct Services<'a> {
    api: Api<Watched<Service>>,
    client: &'a Client,
    cloud: &'a MesosCloud,
}

impl<'a> Services<'a> {
    pub fn new(client: &'a Client, cloud: &'a MesosCloud) -> Self {
        let api = Api::namespaced(client.clone(), &cloud.namespace().unwrap_or_default());
        Self { api, client, cloud }
    }

    /// Changes the Service of an app, or without an app another one. Returns false if its name belongs to somebody else.
    pub async fn apply(&self, change: &Change, app: Option<&MarathonApp>) -> kube::Result<bool> {
        let (live, mut patch) = match change {
            Change::Create(wanted) => {
                let service = serde_json::from_value(wanted.manifest(self.cloud, app));
                return self.create(service.map_err(kube::Error::SerdeError)?).await;
            }
            Change::Delete(live) => return self.delete(live).await.map(|()| true),
            Change::Release(live) => (live, json!({"metadata": {"ownerReferences": []}})),
            // One patch changes the selector and the ports together.
            Change::Update(live, wanted) => {
                let mut service = wanted
                    .written_at(live, Timestamp::now())
                    .manifest(self.cloud, app);
                let former = Wanted::of(live).selector.into_keys();
                for key in former.filter(|key| !wanted.selector.contains_key(key)) {
                    service["spec"]["selector"][key] = Value::Null;
                }
                (live, service)
            }
        };
        patch["metadata"]["resourceVersion"] = json!(live.resource_version());
        let params = PatchParams {
            field_manager: Some(FIELD_MANAGER.to_owned()),
            ..PatchParams::default()
        };
        self.api
            .patch(&live.name_any(), &params, &Patch::Merge(patch))
            .await?;
        Ok(true)
    }

    async fn create(&self, service: Service) -> kube::Result<bool> {
        let services =
            Api::<Service>::namespaced(self.client.clone(), &self.cloud.namespace().unwrap_or_default());
        let params = PostParams {
            field_manager: Some(FIELD_MANAGER.to_owned()),
            ..PostParams::default()
        };
        match services.create(&params, &service).await {
            Ok(_) => Ok(true),
            Err(kube::Error::Api(status)) if status.code == 409 => {
                // The watch may not have delivered the one that the last pass created.
                let found = self.api.get(&service.name_any()).await?.read().ok();
                let has_labels = |found: &Service| {
                    let mut labels = service.labels().iter();
                    labels.all(|(key, value)| found.labels().get(key) == Some(value))
                };
                Ok(found.is_some_and(|found| has_labels(&found) && app_of(&found) == app_of(&service)))
            }
            Err(error) => Err(error),
        }
    }

    /// Deletes a Service, unless it has changed.
    async fn delete(&self, live: &Service) -> kube::Result<()> {
        let params = DeleteParams::default().preconditions(Preconditions {
            resource_version: live.resource_version(),
            uid: live.uid(),
        });
        match self.api.delete(&live.name_any(), &params).await {
            Err(kube::Error::Api(status)) if [404, 409].contains(&status.code) => Ok(()),
            deleted => deleted.map(drop),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_drain_begins_when_the_service_is_written() {
        let (live, planned, written) = (Service::default(), Timestamp::MIN, Timestamp::MAX);
        for (target, expected) in [
            (ServiceTarget::Deployment, written),
            (ServiceTarget::Marathon, planned),
        ] {
            let mut wanted = Wanted::of(&live);
            (wanted.target, wanted.switched_at) = (target, Some(planned));
            assert_eq!(wanted.written_at(&live, written).switched_at, Some(expected));
        }
    }
}
