//! Applies MarathonApps to their cloud's Marathon, and reports the state of the apps in their status.
//!
//! One pass handles all apps of a cloud. It starts when a MarathonApp or the leader changes, and on events from Marathon. While an app does
//! not serve, there are passes at regular intervals too, because no event reports the reason.
//!
//! A pass has four phases: `observe`, `plan`, `execute` and `publish`. Read `plan` first. They use these modules:
//!
//! - `address`: the Services of the apps;
//! - `report`, `status`, `obstacle`: the status of a MarathonApp;
//! - `sources`, `config`: variables from ConfigMaps and Secrets;
//! - `record`: which apps Marathon was sent;
//! - `leader`, `rivals`: which Marathon a cloud has, and which other clouds have it too;
//! - `running`, `event_stream`: the apps in Marathon, and when they change.

mod address;
mod config;
mod context;
mod error;
mod event_stream;
mod execute;
mod leader;
mod observe;
mod obstacle;
mod plan;
mod publish;
mod reason;
mod record;
#[cfg(test)]
mod recorded;
mod report;
mod rivals;
mod running;
#[cfg(test)]
mod simulation;
mod sources;
mod status;

use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::StreamExt as _;
use futures::future::ready;
use futures::stream::poll_fn;
use k8s_openapi::api::core::v1::Service;
use kube::runtime::controller::{Action, Error as ControllerError};
use kube::runtime::reflector::{self, ObjectRef};
use kube::runtime::{Controller, WatchStreamExt as _, watcher};
use kube::{Api, Client};
use mesoscloud_common::http::client_builder;
use mesoscloud_common::{api_server, lock};
use mesoscloud_crds::MarathonApp;
use tokio::sync::mpsc;
use tokio::time::timeout;

use self::context::Context;
use self::error::Error;
use self::execute::execute;
use self::observe::Observer;
use self::plan::changes::Outcome;
use self::plan::{RETRY_INTERVAL, plan};
use self::publish::publish;
use self::record::Records;
use self::report::Reporter;
use crate::external::Estates;
use crate::runtime::events::Publisher;
use crate::runtime::metrics::Metrics;
use crate::runtime::pages::in_pages;
use crate::runtime::store::{Fitting, Store};
use crate::runtime::writer::fill;
use crate::runtime::written::{CloudRef, WrittenCloud};

/// Interval of passes when there is nothing to wait for: a watch does not report what was deleted while it was interrupted.
const RESYNC: Duration = Duration::from_secs(300);
/// Time limit of a pass, which may change thousands of apps. What it has not done follows in the next one.
const LONGEST_PASS: Duration = Duration::from_secs(300);
/// What the MarathonApps of a cloud may need in memory, in bytes.
const ROOM: usize = 8 << 20;

/// Reconciles the apps of all clouds, or of the clouds in one namespace, until `shutdown` completes.
pub async fn run(
    client: Client,
    estates: Arc<Estates>,
    events: Publisher,
    metrics: Arc<Metrics>,
    namespace: Option<&str>,
    shutdown: impl Future<Output = ()> + Send + Sync + 'static,
) {
    let client = in_pages(client);
    let (clouds, all_apps, all_services): (Api<WrittenCloud>, _, _) = match namespace {
        Some(namespace) => (
            Api::namespaced(client.clone(), namespace),
            Api::namespaced(client.clone(), namespace),
            Api::namespaced(client.clone(), namespace),
        ),
        None => (
            Api::all(client.clone()),
            Api::all(client.clone()),
            Api::all(client.clone()),
        ),
    };
    let services = Store::new(|_: &mut Service| {}, ROOM);
    let changed_services = fill(
        &services,
        all_services,
        api_server::watch().labels(address::service::SELECTOR),
    );
    // `kubectl apply` stores each object a second time in an annotation.
    let apps = Store::new(|app: &mut MarathonApp| app.metadata.annotations = None, ROOM);
    let changed = fill(&apps, all_apps, api_server::watch());
    let (requeue, mut requeued) = mpsc::unbounded_channel();
    let requeued = poll_fn(move |context| requeued.poll_recv(context));
    let (clouds_store, writer) = reflector::store();
    let changed_clouds = watcher(clouds, api_server::watch())
        .default_backoff()
        .reflect(writer)
        .touched_objects();
    let controller = Controller::for_stream(changed_clouds, clouds_store.clone());
    let context = Arc::new(Context {
        clouds: clouds_store,
        estates,
        records: Records::find(&client, namespace).await,
        reporter: Reporter {
            client: client.clone(),
            events,
        },
        metrics,
        client,
        http: client_builder()
            .build()
            .expect("a client without certificates cannot fail"),
        apps,
        services,
        states: Mutex::default(),
        requeue,
    });
    controller
        .reconcile_on(changed)
        .reconcile_on(changed_services)
        .reconcile_on(requeued)
        .graceful_shutdown_on(shutdown)
        .run(reconcile, retry, context.clone())
        .for_each(|result| {
            if let Err(ControllerError::ObjectNotFound(gone)) = result {
                let context = context.clone();
                tokio::spawn(
                    async move { context.report_missing_cloud(&gone.into_kind_unchecked(())).await },
                );
            }
            ready(())
        })
        .await;
}

async fn reconcile(cloud: Arc<WrittenCloud>, ctx: Arc<Context>) -> Result<Action, Error> {
    // The store exists as long as `ctx`.
    let _ = ctx.apps.is_listed.subscribe().wait_for(|listed| *listed).await;
    let _ = ctx
        .services
        .is_listed
        .subscribe()
        .wait_for(|listed| *listed)
        .await;
    let pass = timeout(LONGEST_PASS, pass(&cloud, &ctx)).await;
    pass.unwrap_or(Err(Error::TooLong(LONGEST_PASS)))
}

/// One pass for the apps of one cloud.
async fn pass(cloud: &WrittenCloud, ctx: &Context) -> Result<Action, Error> {
    let (object, readable) = (&ObjectRef::from_obj(cloud), cloud.read().ok());
    let Some(cloud) = &readable.filter(|cloud| cloud.metadata.deletion_timestamp.is_none()) else {
        return Ok(at_rest());
    };
    ctx.admit_apps(object).await?;
    let state = lock(&ctx.states).entry(object.clone()).or_default().clone();
    let state = &mut *state.lock().await;
    let mut observer = Observer {
        ctx,
        cloud,
        object,
        marathon: None,
    };
    let (mut world, mut requeues) = (observer.observe(state).await?, Vec::new());
    if !world.follows_marathon(cloud) {
        lock(&ctx.states).remove(object);
    }
    loop {
        let (plan, marathon) = (plan(cloud, &world), observer.marathon.as_ref());
        let results = execute(ctx, cloud, marathon, &plan, &mut world.apps, &mut state.refusals).await;
        requeues.extend(
            publish(
                &ctx.reporter,
                cloud,
                &plan,
                &world.apps,
                results,
                &mut state.warned,
            )
            .await?,
        );
        requeues.extend(plan.requeue);
        let Some(question) = plan.question else {
            return Ok(requeues.into_iter().min().map_or_else(at_rest, Action::requeue));
        };
        // The answer can take long, and the plan holds on to the MarathonApps.
        drop(plan);
        observer.answer(question, &mut world, state).await?;
    }
}

fn too_large() -> Outcome {
    let message = format!(
        "the MarathonApps of a cloud can use at most {} MiB of memory, and the others leave too little for this one: make them smaller, \
         or use another MesosCloud. In Marathon, the app does not change",
        ROOM >> 20
    );
    Outcome::Refused(reason::TOO_LARGE, message)
}

/// The next pass for a cloud whose apps need nothing until something changes.
fn at_rest() -> Action {
    let jitter = RESYNC.mul_f64(rand::random::<f64>() / 10.0);
    Action::requeue(RESYNC + jitter)
}

fn retry(cloud: Arc<WrittenCloud>, error: &Error, _: Arc<Context>) -> Action {
    tracing::warn!(cloud = %ObjectRef::from_obj(&*cloud), %error, "a pass over the apps has failed and will be retried");
    Action::requeue(RETRY_INTERVAL)
}

impl Context {
    /// Reads the MarathonApps of a cloud that fit into memory, and reports the others.
    async fn admit_apps(&self, cloud: &CloudRef) -> Result<(), Error> {
        self.apps.complete(&self.client, cloud).await?;
        let Fitting { objects, others, .. } = self.apps.fitting(cloud);
        self.metrics.observe_apps(cloud, objects.iter().chain(&others));
        if let Err(error) = self.reporter.report_all(&others, too_large()).await {
            tracing::warn!(%cloud, %error, "the status of a MarathonApp cannot be written");
        }
        Ok(())
    }

    /// Forgets a cloud that is gone, or has never been there.
    async fn report_missing_cloud(&self, cloud: &CloudRef) {
        lock(&self.states).remove(cloud);
        self.records.forget(cloud);
        let message = format!("there is no MesosCloud {} in this namespace yet", cloud.name);
        let apps = self.apps.fitting(cloud).objects;
        self.metrics.observe_apps(cloud, apps.iter());
        let reported = self.reporter.report_waiting(&apps, reason::NO_CLOUD, &message);
        if let Err(error) = reported.await {
            tracing::warn!(%cloud, %error, "the status of a MarathonApp cannot be written");
        }
    }
}
