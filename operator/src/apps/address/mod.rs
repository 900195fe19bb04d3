//! Plans the addresses of apps: a Service for each MarathonApp that asks for one, and one with all service ports.
//!
//! The apps proxy decides which app has which port, so it is asked. Marathon is not: a Service can pass to a Deployment while none leads.
//!
//! - `plan` decides about the Service and the condition of one app;
//! - `service` reads and writes the Services, and `proxy` asks the proxy.

pub mod plan;
pub mod proxy;
pub mod service;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use k8s_openapi::api::core::v1::Service;
use kube::ResourceExt as _;
use mesoscloud_common::app::routes::Routes;
use mesoscloud_crds::{MarathonApp, MesosCloud};

use self::plan::{Plan, Pods, Proxy, Situation, needs_deployment, plan};
use self::service::{Change, Wanted, app_of, name_of, ports_service};
use super::plan::changes::Observed;
use super::reason;
use super::status::{Address, stalled_reason};

/// Where the Services can lead.
#[derive(Debug, Default)]
pub struct Targets {
    /// `None` if there is no proxy, or it does not respond.
    pub routes: Option<Routes>,
    /// The proxy gets Marathon's events at the same time as the operator, so its routes may not reflect the last change yet.
    pub may_routes_lag: bool,
    /// The [`needed_deployments`] that were read, by name. `None` if one does not exist.
    pub deployments: BTreeMap<String, Option<Pods>>,
}

/// The plan for the addresses of a cloud's apps.
#[derive(Debug, Default)]
pub struct Addresses {
    /// The changes of the Services that no MarathonApp asks for.
    pub others: Vec<Change>,
    /// Each app, the change of its Service, and its address after that change.
    pub apps: Vec<(Arc<MarathonApp>, Option<Change>, Option<Address>)>,
    /// The reasons and messages of the problems of undeclared apps, if they are known. Such apps have no conditions.
    pub warnings: Option<Vec<(&'static str, String)>>,
    /// Whether something is awaited that no watch reports.
    pub is_waiting: bool,
}

/// The live Services that have not been matched with an app yet, by name.
struct Unmatched<'a>(BTreeMap<String, &'a Arc<Service>>);

impl<'a> Unmatched<'a> {
    fn new(services: &'a [Arc<Service>]) -> Self {
        Self(services.iter().map(|live| (live.name_any(), live)).collect())
    }

    /// The Service that was created for an app, if the app still asks for it.
    fn take(&mut self, app: &MarathonApp) -> Option<&'a Arc<Service>> {
        let name = app.spec.service.map(|_| name_of(app))?;
        self.0.get(&name).filter(|live| is_for(live, app))?;
        self.0.remove(&name)
    }
}

fn is_for(service: &Service, app: &MarathonApp) -> bool {
    app_of(service) == app.metadata.name.as_ref()
}

/// The names of the Deployments to which a Service has yet to pass.
pub fn needed_deployments(apps: &Observed, services: &[Arc<Service>]) -> Vec<String> {
    let mut services = Unmatched::new(services);
    let needs = |app: &&Arc<MarathonApp>| needs_deployment(app, services.take(app).map(AsRef::as_ref));
    apps.declared
        .iter()
        .filter(needs)
        .map(|app| name_of(app))
        .collect()
}

impl Addresses {
    pub fn plan(cloud: &MesosCloud, apps: &Observed, services: &[Arc<Service>], targets: &Targets) -> Self {
        let (has_proxy, mut services) = (cloud.spec.proxies.apps.is_some(), Unmatched::new(services));
        let shared = match (&targets.routes, services.0.remove(&ports_service(cloud))) {
            (Some(routes), live) => Wanted::all_ports(cloud, routes).and_then(|it| Change::to(it, live)),
            (None, Some(live)) if !has_proxy => Some(Change::Delete(live.clone())),
            (None, _) => None,
        };
        let mut addresses = Self {
            others: Vec::from_iter(shared),
            apps: Vec::new(),
            warnings: targets.routes.as_ref().map(|routes| warnings(routes, apps)),
            is_waiting: has_proxy && (targets.routes.is_none() || targets.may_routes_lag),
        };
        for app in &apps.declared {
            let (live, deployment) = (services.take(app), targets.deployments.get(&name_of(app)));
            let situation = Situation {
                cloud,
                app,
                proxy: match &targets.routes {
                    Some(routes) => Proxy::Serves(routes.apps.get(&app.app_id())),
                    None if has_proxy => Proxy::Unknown,
                    None => Proxy::Absent,
                },
                live: live.map(AsRef::as_ref),
                deployment: deployment.and_then(Option::as_ref),
                now: apps.now,
            };
            if deployment.is_none() && needs_deployment(app, situation.live) {
                addresses.is_waiting = true;
                continue;
            }
            let Plan { service, address } = plan(&situation);
            let waits = |it: &Address| [reason::SWITCHING, reason::NOT_ROUTED].contains(&it.condition.reason);
            let is_stalled = app.status.as_ref().and_then(stalled_reason).is_some();
            let change = service.and_then(|wanted| Change::to(wanted, live));
            // A change of the Service starts the next pass, unless it is rejected.
            addresses.is_waiting |= change.is_none() && address.as_ref().is_some_and(waits) && !is_stalled;
            addresses.apps.push((app.clone(), change, address));
        }
        let unwanted = services.0.into_values();
        let unwanted = unwanted.filter(|live| !apps.unreadable.iter().any(|app| is_for(live, app)));
        addresses
            .others
            .extend(unwanted.filter_map(|live| Change::give_up(cloud, live)));
        addresses
    }
}

fn warnings(routes: &Routes, apps: &Observed) -> Vec<(&'static str, String)> {
    let declared: BTreeSet<_> = apps.declared.iter().map(|app| app.app_id()).collect();
    let mut warnings = Vec::new();
    for (id, routes) in routes.apps.iter().filter(|(id, _)| !declared.contains(*id)) {
        if !routes.refusals.is_empty() {
            warnings.push((
                reason::ROUTE_REFUSED,
                format!("{id}: {}", routes.refusals.join("; ")),
            ));
        }
        let labels = routes.label_warning();
        warnings.extend(labels.map(|message| (reason::LABELS_IGNORED, format!("{id}: {message}"))));
    }
    warnings
}
