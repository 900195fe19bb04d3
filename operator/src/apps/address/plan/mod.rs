//! Decides where the Service of one app leads, and what its condition `AddressReady` says.

use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::Service;
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt as _;
use mesoscloud_common::app::ports::Port;
use mesoscloud_common::app::routes::AppRoutes;
use mesoscloud_common::app::service::{ServicePort, service_ports};
use mesoscloud_crds::app::ServiceTarget;
use mesoscloud_crds::{MarathonApp, MesosCloud};
use mesoscloud_marathon_api::ports::PortFields;
use mesoscloud_sidecars::haproxy::apps::DRAIN;

use super::service::{Selector, Wanted, name_of, port, ports_service, proxy_selector};
use crate::apps::reason;
use crate::apps::status::{ADDRESS_READY, Address};
use crate::status::conditions::draft;

/// The name of a port that the proxy's pods do not have. A Service must not lead to a service port that another app may get.
const NOWHERE: &str = "none";

/// What is known of the apps proxy.
#[derive(Clone, Copy, Debug)]
pub enum Proxy<'a> {
    /// The cloud has none.
    Absent,
    /// It does not respond.
    Unknown,
    /// It serves the app in this way, if it knows the app.
    Serves(Option<&'a AppRoutes>),
}

/// What matters of a Deployment, which can be large.
#[derive(Debug)]
pub struct Pods {
    needed: i32,
    available: i32,
    is_status_current: bool,
    /// Empty if a Service cannot have the Deployment's selector.
    pub selector: Selector,
    pub ports: Vec<i32>,
}

impl From<Deployment> for Pods {
    fn from(deployment: Deployment) -> Self {
        let (spec, status) = (
            deployment.spec.unwrap_or_default(),
            deployment.status.unwrap_or_default(),
        );
        let has_only_labels = spec.selector.match_expressions.is_none_or(|it| it.is_empty());
        let containers = spec.template.spec.into_iter().flat_map(|pod| pod.containers);
        let ports = containers.filter_map(|container| container.ports).flatten();
        Self {
            needed: spec.replicas.unwrap_or(1).max(1),
            available: status.available_replicas.unwrap_or(0),
            is_status_current: status.observed_generation == deployment.metadata.generation,
            selector: spec
                .selector
                .match_labels
                .filter(|_| has_only_labels)
                .unwrap_or_default(),
            ports: ports.map(|port| port.container_port).collect(),
        }
    }
}

pub struct Situation<'a> {
    pub cloud: &'a MesosCloud,
    pub app: &'a MarathonApp,
    pub proxy: Proxy<'a>,
    /// The Service that was created for the app.
    pub live: Option<&'a Service>,
    /// The Deployment with that Service's name, if [it is needed](needs_deployment).
    pub deployment: Option<&'a Pods>,
    pub now: Timestamp,
}

#[derive(Debug, Default)]
pub struct Plan {
    /// `None` leaves the Service as it is.
    pub service: Option<Wanted>,
    /// `None` if the app has no address, and asks for none.
    pub address: Option<Address>,
}

/// Whether the app's Service has yet to pass to its Deployment.
pub fn needs_deployment(app: &MarathonApp, live: Option<&Service>) -> bool {
    app.spec
        .service
        .is_some_and(|service| service.target == ServiceTarget::Deployment)
        && live.is_none_or(|live| Wanted::of(live).target == ServiceTarget::Marathon)
}

pub fn plan(situation: &Situation<'_>) -> Plan {
    let ports = service_ports(&Port::all(&PortFields::of(&situation.app.spec.app)));
    let (service, address) = match situation.app.spec.service {
        Some(_) if ports.is_empty() => (None, no_ports()),
        Some(_) if name_of(situation.app) == ports_service(situation.cloud) => (None, taken(situation.app)),
        Some(service) => situation.with_service(service.target, &ports),
        None if situation.is_unserved() || !ports.iter().any(is_tcp) => {
            return Plan::default();
        }
        None => (None, situation.of_proxy(None)),
    };
    let address = Some(address);
    Plan { service, address }
}

fn is_tcp(port: &ServicePort) -> bool {
    port.protocol == "TCP"
}

fn no_ports() -> Address {
    let message = "the app has no TCP port for a Service to route to: give it one, or remove spec.service";
    not_ready(None, reason::NO_PORTS, message)
}

fn not_ready(address: Option<String>, reason: &'static str, message: impl Into<String>) -> Address {
    let condition = draft(ADDRESS_READY, false, reason, message);
    Address { address, condition }
}

/// A port that is out of range is refused by the API server.
fn number(port: u64) -> i32 {
    port.try_into().unwrap_or(i32::MAX)
}

/// Somebody else has the Service's name.
pub fn taken(app: &MarathonApp) -> Address {
    let name = name_of(app);
    let message = format!(
        "the Service {name} already exists and does not belong to this MarathonApp: delete it, rename the \
             MarathonApp, or remove spec.service"
    );
    not_ready(None, reason::SERVICE_TAKEN, message)
}

/// The API server does not accept the Service.
pub fn refused(app: &MarathonApp, why: &str) -> Address {
    let message = format!("the API server rejects the Service {}: {why}", name_of(app));
    not_ready(None, reason::SERVICE_REFUSED, message)
}

impl Situation<'_> {
    fn with_service(&self, target: ServiceTarget, ports: &[ServicePort]) -> (Option<Wanted>, Address) {
        let (name, live) = (name_of(self.app), self.live.map(Wanted::of));
        let first = ports.iter().find(|port| is_tcp(port)).unwrap_or(&ports[0]);
        let address = Some(self.address(&name, first.port));
        let present = live.as_ref().map_or(ServiceTarget::Marathon, |live| live.target);
        let mut obstacle = None;
        if present != target {
            let next = match target {
                ServiceTarget::Marathon => self.back_to_proxy(ports),
                ServiceTarget::Deployment => self.to_deployment(ports),
            };
            match next {
                Ok(mut next) => {
                    next.switched_at = Some(self.now);
                    return (
                        Some(next),
                        not_ready(address, reason::SWITCHING, draining(target)),
                    );
                }
                Err(why) => obstacle = Some(format!("the Service switches to its new target when {why}")),
            }
        }
        let (service, mut condition) = match &live {
            Some(_) if present == ServiceTarget::Deployment => {
                let message = format!("the Service routes to the Deployment {name}");
                let condition = draft(ADDRESS_READY, true, reason::HANDED_OVER, message);
                (
                    None,
                    Address {
                        address: address.clone(),
                        condition,
                    },
                )
            }
            Some(live) if live.selector != proxy_selector(self.cloud) => {
                let message = format!(
                    "the selector of the Service {name} was changed, so the Service is no longer deleted with this \
                     MarathonApp: set spec.service.target to Deployment to accept the change. To route to the app's \
                     tasks again, set it back to Marathon afterwards"
                );
                let released = Wanted {
                    is_owned: false,
                    ..live.clone()
                };
                (
                    Some(released),
                    not_ready(address.clone(), reason::SERVICE_TAKEN, message),
                )
            }
            _ if !ports.iter().any(is_tcp) => (None, no_ports()),
            _ => {
                let is_known = matches!(self.proxy, Proxy::Serves(_));
                let is_new = live.is_none() && !matches!(self.proxy, Proxy::Absent);
                let wanted = (is_known || is_new).then(|| Wanted {
                    switched_at: live.as_ref().and_then(|live| live.switched_at),
                    ..self.to_proxy(ports)
                });
                (wanted, self.of_proxy(Some(ports)))
            }
        };
        let switched_at = live.and_then(|live| live.switched_at);
        let is_draining = switched_at.is_some_and(|at| self.now.duration_since(at).unsigned_abs() < DRAIN);
        if let Some(message) = obstacle.or_else(|| is_draining.then(|| draining(present))) {
            condition = not_ready(address, reason::SWITCHING, message);
        }
        (service, condition)
    }

    fn address(&self, service: &str, port: u64) -> String {
        format!("{service}.{}:{port}", self.app.namespace().unwrap_or_default())
    }

    /// Whether there is no proxy, or the app's labels keep all of its ports out of it.
    fn is_unserved(&self) -> bool {
        matches!(self.proxy, Proxy::Absent) || self.routes() == Some(&AppRoutes::default())
    }

    fn routes(&self) -> Option<&AppRoutes> {
        match self.proxy {
            Proxy::Serves(routes) => routes,
            Proxy::Absent | Proxy::Unknown => None,
        }
    }

    /// The Service that leads to the proxy, which has no UDP.
    fn to_proxy(&self, ports: &[ServicePort]) -> Wanted {
        let ports = ports.iter().filter(|port| is_tcp(port)).map(|each| {
            let listening = self.routes().and_then(|routes| {
                // The routes can be those of an earlier definition, in which the port had another index.
                let is_requested = |port: &&u16| each.balanced == Some(u64::from(**port));
                routes
                    .ports
                    .values()
                    .find(is_requested)
                    .or(routes.ports.get(&each.index))
            });
            let target = listening.map_or(IntOrString::String(NOWHERE.to_owned()), |port| {
                IntOrString::Int((*port).into())
            });
            port(each.name.clone(), number(each.port), each.protocol, target)
        });
        Wanted {
            target: ServiceTarget::Marathon,
            switched_at: None,
            selector: proxy_selector(self.cloud),
            ports: ports.collect(),
            is_owned: true,
        }
    }

    /// The same, if the app can take all requests of its Deployment; otherwise what has to happen first.
    fn back_to_proxy(&self, ports: &[ServicePort]) -> Result<Wanted, String> {
        let instances = self
            .app
            .spec
            .app
            .get("instances")
            .and_then(serde_json::Value::as_u64);
        let needed = usize::try_from(instances.unwrap_or(1).max(1)).unwrap_or(usize::MAX);
        let routes = self.routes().ok_or("the apps proxy serves the app")?;
        let mut tcp = ports.iter().filter(|port| is_tcp(port));
        if let Some(missing) = tcp.find(|port| !routes.ports.contains_key(&port.index)) {
            return Err(format!("the apps proxy serves the app's port {}", missing.index));
        }
        if routes.tasks < needed {
            return Err(format!("{needed} tasks are ready (currently {})", routes.tasks));
        }
        Ok(self.to_proxy(ports))
    }

    /// The Service that leads to the Deployment, if that can take all requests; otherwise what has to happen first.
    fn to_deployment(&self, ports: &[ServicePort]) -> Result<Wanted, String> {
        let name = name_of(self.app);
        let missing = || format!("the Deployment {name} exists: kubectl mesos convert generates it");
        let pods @ Pods {
            needed, available, ..
        } = self.deployment.ok_or_else(missing)?;
        if available < needed || !pods.is_status_current {
            return Err(format!(
                "{needed} pods of the Deployment {name} are available (currently {available})"
            ));
        }
        if pods.selector.is_empty() {
            return Err(format!(
                "the selector of the Deployment {name} has only matchLabels"
            ));
        }
        let is_declared = |port: &ServicePort| pods.ports.contains(&number(port.container));
        if let Some(missing) = ports.iter().find(|port| !is_declared(port)) {
            return Err(format!(
                "the Deployment {name} has the containerPort {}",
                missing.container
            ));
        }
        let ports = ports.iter().map(|each| {
            let target = IntOrString::Int(number(each.container));
            port(each.name.clone(), number(each.port), each.protocol, target)
        });
        Ok(Wanted {
            target: ServiceTarget::Deployment,
            switched_at: None,
            selector: pods.selector.clone(),
            ports: ports.collect(),
            is_owned: false,
        })
    }

    /// What the proxy says about the app, whose Service has these ports if it has one.
    fn of_proxy(&self, ports: Option<&[ServicePort]>) -> Address {
        let tcp = || ports.into_iter().flatten().filter(|port| is_tcp(port));
        let of_service = tcp()
            .next()
            .map(|port| self.address(&name_of(self.app), port.port));
        let routes = match self.proxy {
            Proxy::Absent => {
                let message = "the cloud has no proxy for apps: add proxies.apps: {} to its spec";
                return not_ready(None, reason::NO_APPS_PROXY, message);
            }
            Proxy::Unknown => return self.as_before(of_service),
            Proxy::Serves(None) => {
                return not_ready(
                    of_service,
                    reason::NOT_ROUTED,
                    "the apps proxy does not know the app yet",
                );
            }
            Proxy::Serves(Some(routes)) => routes,
        };
        let shared = routes.ports.values().next();
        let address =
            of_service.or_else(|| Some(self.address(&ports_service(self.cloud), (*shared?).into())));
        let mut refusals = routes.refusals.clone();
        if let Some(port) = tcp()
            .find(|port| !routes.ports.contains_key(&port.index))
            .filter(|_| refusals.is_empty())
        {
            refusals.push(format!(
                "the app's port {} has no service port, or its label disables it",
                port.index
            ));
        }
        let is_served = refusals.is_empty();
        let hosts = format!(
            "the apps proxy serves the app, on its HTTP port as {}",
            routes.hosts.join(", ")
        );
        let has_udp = ports.into_iter().flatten().any(|port| !is_tcp(port));
        let udp =
            has_udp.then(|| "the Service lacks the app's UDP ports, which the proxy cannot serve".to_owned());
        let sentences = is_served.then_some(hosts).into_iter().chain(refusals);
        let sentences: Vec<_> = sentences.chain(udp).chain(routes.label_warning()).collect();
        let reason = if is_served {
            reason::ROUTED
        } else {
            reason::ROUTE_REFUSED
        };
        let condition = draft(ADDRESS_READY, is_served, reason, sentences.join("; "));
        Address { address, condition }
    }

    /// While the proxy does not respond to the operator, it may well serve: what was true of this generation stays.
    fn as_before(&self, of_service: Option<String>) -> Address {
        let status = self.app.status.clone().unwrap_or_default();
        let mut conditions = status.conditions.into_iter();
        let before =
            conditions.find(|before| before.type_ == ADDRESS_READY && before.reason == reason::ROUTED);
        let address = of_service.or(status.address);
        match before.filter(|before| before.observed_generation == self.app.metadata.generation) {
            Some(before) => {
                let condition = draft(ADDRESS_READY, true, reason::ROUTED, before.message);
                Address { address, condition }
            }
            None => not_ready(
                address,
                reason::NOT_ROUTED,
                "the apps proxy is not ready: see the cloud's conditions",
            ),
        }
    }
}

fn draining(target: ServiceTarget) -> String {
    format!(
        "the Service has switched to the target {target:?}, and connections to the previous target are draining"
    )
}

#[cfg(test)]
mod tests;
