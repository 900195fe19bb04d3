//! Applies MarathonApps to their cloud's Marathon, and reports the state of the apps in their status.
//!
//! One pass handles all apps of a cloud. It starts when a MarathonApp or the leader changes, and on events from Marathon. While an app does
//! not serve, there are passes at regular intervals too, because no event reports the reason.
//!
//! After this file, read them in this order. Each uses only those after it:
//!
//! - `address`: the Services of the apps;
//! - `execute`, `report`, `status`, `obstacle`: what a pass does in Marathon, and reports;
//! - `plan`: what has to be done, decided without client and clock;
//! - `sources`, `config`: variables from ConfigMaps and Secrets;
//! - `record`: which apps Marathon was sent;
//! - `leader`, `rivals`: which Marathon a cloud has, and which other clouds have it too;
//! - `event_stream`, `marathon`: the client for Marathon; `running` and `refusal` read its answers, `definition` is what it is sent.

mod address;
mod config;
mod definition;
mod error;
pub mod event_stream;
mod execute;
mod leader;
mod marathon;
mod obstacle;
mod plan;
mod reason;
mod record;
#[cfg(test)]
mod recorded;
mod refusal;
mod report;
mod rivals;
mod running;
#[cfg(test)]
mod simulation;
mod sources;
mod status;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::StreamExt as _;
use futures::future::ready;
use futures::stream::poll_fn;
use k8s_openapi::api::core::v1::Service;
use k8s_openapi::jiff::Timestamp;
use kube::runtime::controller::{Action, Error as ControllerError};
use kube::runtime::reflector::{self, ObjectRef};
use kube::runtime::{Controller, WatchStreamExt as _, watcher};
use kube::{Api, Client, ResourceExt as _};
use mesoscloud_common::http::client_builder;
use mesoscloud_common::{api_server, lock};
use mesoscloud_crds::{MarathonApp, MesosCloud};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use self::address::Addresses;
use self::error::Error;
use self::event_stream::FollowedEvents;
use self::execute::{execute, may_delete};
use self::leader::leading_marathon;
use self::plan::{Decision, Observed, Outcome, Refusal, note_orphans, plan};
use self::record::{Record, Records};
use self::report::{Reporter, waiting};
use self::rivals::rivals;
use self::sources::Sources;
use crate::external::Estates;
use crate::plan::is_paused;
use crate::runtime::events::Publisher;
use crate::runtime::metrics::Metrics;
use crate::runtime::pages::in_pages;
use crate::runtime::store::{Fitting, Store};
use crate::runtime::writer::fill;
use crate::runtime::written::{CloudRef, WrittenCloud};

/// Pause before a failed pass is retried.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// Interval of passes while an app does not serve, because no event reports the reason.
const POLL_INTERVAL: Duration = Duration::from_secs(30);
/// Interval of passes when there is nothing to wait for: a watch does not report what was deleted while it was interrupted.
const RESYNC: Duration = Duration::from_secs(300);
/// Time limit of a pass, which may change thousands of apps. What it has not done follows in the next one.
const LONGEST_PASS: Duration = Duration::from_secs(300);
/// Time after which a refused app is sent again, because its refusal may depend on something unknown to the operator.
const REFUSAL_LIFETIME: Duration = Duration::from_secs(300);
/// What the MarathonApps of a cloud may need in memory, in bytes.
const ROOM: usize = 8 << 20;

struct Context {
    client: Client,
    http: reqwest::Client,
    estates: Arc<Estates>,
    clouds: reflector::Store<WrittenCloud>,
    apps: Store<MarathonApp>,
    services: Store<Service>,
    records: Records,
    reporter: Reporter,
    metrics: Arc<Metrics>,
    /// Each is locked by its cloud's pass, of which there is one at a time.
    states: Mutex<HashMap<CloudRef, Arc<tokio::sync::Mutex<State>>>>,
    requeue: mpsc::UnboundedSender<CloudRef>,
}

/// What is kept in memory for a cloud that has apps.
#[derive(Default)]
struct State {
    events: Option<FollowedEvents>,
    /// Marathon's refusals, by the app's id, so that these apps are not sent again on every event.
    refusals: BTreeMap<String, Refusal>,
    sources: Sources,
    /// Hashes of the warnings about the routes of apps without a MarathonApp, so that each is published once.
    warned: BTreeSet<String>,
    /// Starts another pass while an address waits for something that no watch reports.
    timer: JoinSet<()>,
}

impl State {
    /// The apps proxy gets Marathon's events at the same time as the operator, so its routes may not reflect the last change yet.
    fn may_proxy_lag(&self) -> bool {
        self.events
            .as_ref()
            .is_some_and(|events| events.has_changed_within(RETRY_INTERVAL))
    }
}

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
        api_server::watch().labels(address::SELECTOR),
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
    let pass = timeout(LONGEST_PASS, pass(cloud, ctx)).await;
    pass.unwrap_or(Err(Error::TooLong(LONGEST_PASS)))
}

/// One pass for the apps of one cloud.
async fn pass(cloud: Arc<WrittenCloud>, ctx: Arc<Context>) -> Result<Action, Error> {
    let object = ObjectRef::from_obj(&*cloud);
    let readable = cloud.read().ok();
    let Some(cloud) = &readable.filter(|cloud| cloud.metadata.deletion_timestamp.is_none()) else {
        return Ok(at_rest());
    };
    let mut record = ctx.records.read(&ctx.client, cloud).await?;
    let namespace = object.namespace.as_deref().unwrap_or_default();
    ctx.apps.complete(&ctx.client, &object).await?;
    let Fitting {
        objects: declared,
        others,
        missing,
    } = ctx.apps.fitting(&object);
    ctx.metrics.observe_apps(&object, declared.iter().chain(&others));
    if let Err(error) = ctx.reporter.report_all(&others, too_large()).await {
        tracing::warn!(cloud = %object, %error, "the status of a MarathonApp cannot be written");
    }
    drop(others);
    ctx.services.complete(&ctx.client, &object).await?;
    let services = ctx.services.fitting(&object).objects;
    let has_no_apps = declared.is_empty() && record.is_empty();
    let has_proxy = cloud.spec.proxies.apps.is_some();
    if has_no_apps && !has_proxy && services.is_empty() {
        lock(&ctx.states).remove(&object);
        return Ok(at_rest());
    }
    let state = lock(&ctx.states).entry(object.clone()).or_default().clone();
    let mut state = state.lock().await;
    let (requeue, requeued) = (ctx.requeue.clone(), object.clone());
    // The receiver is closed when the process ends.
    let on_change = move || requeue.send(requeued.clone()).unwrap_or(());
    let config = state
        .sources
        .follow(&ctx.client, namespace, &declared, &on_change);
    // Also while the cloud is paused, because the setting of a MarathonApp is lost when it is deleted.
    note_orphans(&mut record, &declared);
    ctx.save(cloud, &record, &waiting(&declared, None)).await?;
    if is_paused(cloud) {
        let message = "the MesosCloud is paused, and so are its apps";
        ctx.reporter
            .report_waiting(&waiting(&declared, None), reason::PAUSED, &message)
            .await?;
        return Ok(at_rest());
    }
    let addresses = Addresses {
        cloud,
        reporter: &ctx.reporter,
        services,
    };
    let is_waiting = addresses.reconcile(&declared, &missing, &mut state.warned).await;
    drop((addresses, missing));
    state.timer = JoinSet::new();
    // Trouble with an address must not keep apps from Marathon.
    let is_waiting = is_waiting.inspect_err(
        |error| tracing::warn!(cloud = %object, %error, "the apps' Services are not as declared yet"),
    );
    if is_waiting.unwrap_or(true) || has_proxy && state.may_proxy_lag() {
        let on_change = on_change.clone();
        state.timer.spawn(async move {
            sleep(RETRY_INTERVAL).await;
            on_change();
        });
    }
    if has_no_apps && !has_proxy {
        state.events = None;
        return Ok(at_rest());
    }
    let Some(marathon) = leading_marathon(&ctx.client, &ctx.http, &ctx.estates, cloud).await? else {
        let cause = obstacle::wrong_architecture(cloud).map(|cause| format!(": {cause}"));
        let message = format!("no Marathon leads yet{}", cause.unwrap_or_default());
        ctx.reporter
            .report_waiting(&waiting(&declared, None), reason::NO_MARATHON, &message)
            .await?;
        return Ok(at_rest());
    };
    if state.events.as_ref().map(|events| events.of) != Some(marathon.identity()) {
        state.events = Some(FollowedEvents::new(marathon.clone(), on_change));
    }
    if has_no_apps {
        return Ok(at_rest());
    }
    let ids = declared.iter().map(|app| app.app_id()).collect();
    // Marathon may be slow. Meanwhile they need no memory, and may change.
    drop(declared);
    let running = marathon.apps_and_waits(&ids).await;
    let found = ctx.apps.fitting(&object);
    if let Err(error) = &running {
        ctx.reporter
            .report_waiting(&waiting(&found.objects, None), reason::NO_MARATHON, error)
            .await?;
    }
    state
        .refusals
        .retain(|_, refusal| refusal.at.elapsed() < REFUSAL_LIFETIME);
    let observed = Observed {
        now: Timestamp::now(),
        declared: found.objects,
        rivals: rivals(cloud, &ctx.clouds, &ctx.apps),
        config,
        unreadable: found.missing,
        record,
        running: running?,
        refusals: state.refusals.clone(),
    };
    let plan = plan(&observed);
    let held = waiting(&observed.declared, Some(&plan));
    let accepted = cloud.status.as_ref().and_then(|it| it.framework_id.as_ref());
    let sends_apps = held.iter().any(|app| plan.sends(app));
    // The next pass begins when the cloud's status accepts the new framework.
    if accepted.is_some() && sends_apps && marathon.framework().await?.as_ref() != accepted {
        let message = "Marathon may have lost its state, so the app could run twice: the MesosCloud's conditions say what to do";
        ctx.reporter
            .report_waiting(&held, reason::STATE_LOST, &message)
            .await?;
        return Ok(Action::requeue(POLL_INTERVAL));
    }
    ctx.save(cloud, &plan.record, &held).await?;
    if !plan.deletions.is_empty() && !may_delete(&ctx.client, cloud).await? {
        return Ok(at_rest());
    }
    let mut record = plan.record.clone();
    let refusals = &mut state.refusals;
    let executed = execute(
        cloud,
        &marathon,
        &observed,
        &plan,
        &mut record,
        refusals,
        &ctx.reporter,
    )
    .await;
    ctx.save(cloud, &record, &waiting(&observed.declared, None))
        .await?;
    if !executed? {
        return Ok(Action::requeue(Duration::ZERO));
    }
    let serves = |app: &Arc<MarathonApp>| {
        let may_get_app = matches!(
            plan.decisions[&app.name_any()],
            Decision::Claimed(Outcome::Waiting(..))
        );
        let running = observed.running.get(&app.app_id());
        !may_get_app && running.is_some_and(|running| running.serving() >= running.instances)
    };
    // A change of another cloud's apps starts no pass.
    if observed.declared.iter().all(serves) && observed.rivals.is_empty() {
        return Ok(at_rest());
    }
    Ok(Action::requeue(POLL_INTERVAL))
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
    /// Saves the record if it has changed. If that fails, Marathon is not changed, and the status of the waiting apps says why.
    async fn save(
        &self,
        cloud: &MesosCloud,
        record: &Record,
        waiting: &[Arc<MarathonApp>],
    ) -> Result<(), Error> {
        let written = self.records.write(&self.client, cloud, record).await;
        if let Err(error) = &written {
            self.reporter
                .report_waiting(waiting, reason::NOT_RECORDED, error)
                .await?;
        }
        written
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
