//! Gives apps their addresses: a Service for each MarathonApp that asks for one, and one with all service ports.
//!
//! The apps proxy decides which app has which port, so it is asked. Marathon is not: a Service can pass to a Deployment while none leads.
//!
//! - `service` reads and writes the Services, and `proxy` asks the proxy;
//! - `plan` decides about the Service and the condition of one app, without client and clock.

mod plan;
mod proxy;
mod service;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::Service;
use k8s_openapi::jiff::Timestamp;
use kube::{Api, ResourceExt as _};
use mesoscloud_common::app::routes::Routes;
use mesoscloud_common::cloud::hash::content_hash;
use mesoscloud_crds::{MarathonApp, MesosCloud};

use self::plan::{Plan, Proxy, Situation, needs_deployment, plan};
pub use self::service::SELECTOR;
use self::service::{Services, app_of, name_of, ports_service};
use super::reason;
use super::report::Reporter;
use super::status::stalled_reason;
use crate::runtime::pages::read_object;
use crate::runtime::store::Watched;

/// Longest time in which a pass changes Services. The rest follows in the next one.
const LONGEST_SERVICE_CHANGES: Duration = Duration::from_secs(10);
/// Most events that a pass publishes about apps without a MarathonApp.
const MOST_WARNINGS: usize = 10;

/// One pass over the addresses of a cloud's apps.
pub struct Addresses<'a> {
    pub cloud: &'a MesosCloud,
    pub reporter: &'a Reporter,
    /// The Services that the operator has created for the cloud's apps.
    pub services: Vec<Arc<Service>>,
}

impl Addresses<'_> {
    /// Makes the Services match the `declared` apps, and reports that. Those of the `unreadable` ones stay. `warned` has hashes of the
    /// warnings that were published. Returns whether something is awaited that no watch reports.
    pub async fn reconcile(
        &self,
        declared: &[Arc<MarathonApp>],
        unreadable: &[Arc<MarathonApp>],
        warned: &mut BTreeSet<String>,
    ) -> kube::Result<bool> {
        let (client, begun) = (&self.reporter.client, Instant::now());
        let services = Services::new(client, self.cloud);
        let mut left: BTreeMap<_, _> = self
            .services
            .iter()
            .map(|found| (found.name_any(), found))
            .collect();
        let has_proxy = self.cloud.spec.proxies.apps.is_some();
        let mut routes = None;
        if has_proxy {
            routes = proxy::routes(client, self.cloud).await?;
        }
        let live = left.remove(&ports_service(self.cloud)).map(AsRef::as_ref);
        let mut result = match (&routes, live) {
            (Some(routes), _) => services.write_ports(routes, live).await,
            (None, Some(live)) if !has_proxy => services.delete(live).await,
            _ => Ok(()),
        };
        let mut is_waiting = has_proxy && routes.is_none();
        for app in declared {
            if begun.elapsed() > LONGEST_SERVICE_CHANGES {
                return result.map(|()| true);
            }
            let proxy = match &routes {
                Some(routes) => Proxy::Serves(routes.apps.get(&app.app_id())),
                None if has_proxy => Proxy::Unknown,
                None => Proxy::Absent,
            };
            let name = name_of(app);
            let is_its_own = left
                .get(&name)
                .is_some_and(|live| app_of(live) == app.metadata.name.as_ref());
            let live = if is_its_own { left.remove(&name) } else { None };
            match self
                .reconcile_app(app, proxy, live.map(AsRef::as_ref), &services)
                .await
            {
                Ok(waits) => is_waiting |= waits,
                Err(error) => result = Err(error),
            }
        }
        let is_unread = |live: &Service| {
            unreadable
                .iter()
                .any(|app| app.metadata.name.as_ref() == app_of(live))
        };
        for live in left.into_values().filter(|live| !is_unread(live)) {
            result = result.and(services.give_up(live).await);
        }
        if let Some(routes) = &routes {
            is_waiting |= self.warn_of_others(routes, declared, warned).await;
        }
        result.map(|()| is_waiting)
    }

    async fn reconcile_app(
        &self,
        app: &MarathonApp,
        proxy: Proxy<'_>,
        live: Option<&Service>,
        services: &Services<'_>,
    ) -> kube::Result<bool> {
        if let Some(live) = live.filter(|_| app.spec.service.is_none()) {
            services.give_up(live).await?;
        }
        let mut deployment = None;
        if needs_deployment(app, live) {
            let namespace = app.namespace().unwrap_or_default();
            let all = Api::<Watched<Deployment>>::namespaced(self.reporter.client.clone(), &namespace);
            let found = read_object(&all, &name_of(app)).await?;
            deployment = found.and_then(|found| found.read().ok());
        }
        let situation = Situation {
            cloud: self.cloud,
            app,
            proxy,
            live,
            deployment: deployment.as_ref(),
            now: Timestamp::now(),
        };
        let Plan { service, mut address } = plan(&situation);
        if let Some(wanted) = &service {
            match services.write(app, wanted, live).await {
                Ok(true) => {}
                Ok(false) => address = Some(situation.taken()),
                // The Service has changed, which starts another pass.
                Err(kube::Error::Api(status)) if status.code == 409 => return Ok(false),
                Err(kube::Error::Api(status)) if status.code < 500 => {
                    address = Some(situation.refused(&status.message));
                }
                Err(error) => return Err(error),
            }
        }
        self.reporter.report_address(app, address.as_ref()).await?;
        let waits = [reason::SWITCHING, reason::NOT_ROUTED];
        let is_stalled = app.status.as_ref().and_then(stalled_reason).is_some();
        Ok(address.is_some_and(|address| waits.contains(&address.condition.reason)) && !is_stalled)
    }

    /// Apps without a MarathonApp have no conditions, so their problems become events of the cloud. Returns whether more may be left.
    async fn warn_of_others(
        &self,
        routes: &Routes,
        declared: &[Arc<MarathonApp>],
        warned: &mut BTreeSet<String>,
    ) -> bool {
        let declared: BTreeSet<_> = declared.iter().map(|app| app.app_id()).collect();
        let others = routes.apps.iter().filter(|(id, _)| !declared.contains(*id));
        let (before, mut room) = (std::mem::take(warned), MOST_WARNINGS);
        for (id, routes) in others {
            let refusals = Some(routes.refusals.join("; ")).filter(|refusals| !refusals.is_empty());
            for (reason, message) in [
                (reason::ROUTE_REFUSED, refusals),
                (reason::LABELS_IGNORED, routes.label_warning()),
            ] {
                let Some(note) = message.map(|message| format!("{id}: {message}")) else {
                    continue;
                };
                let hash = content_hash(&note);
                if !before.contains(&hash) {
                    let Some(less) = room.checked_sub(1) else { continue };
                    room = less;
                    self.reporter.events.publish(self.cloud, reason, true, note).await;
                }
                warned.insert(hash);
            }
        }
        room == 0
    }
}
