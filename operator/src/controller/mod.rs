//! The control loop: each event about a cloud causes a [`Pass`], which observes, plans and executes. Begin with [`Pass::run`].

mod answer;
mod context;
mod events;
mod execute;
mod framework;
mod host_ports;
mod inquiry;
pub mod lease;
mod memory;
mod node_folders;
mod observe;
pub mod publish;
mod stores;

use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::StreamExt as _;
use futures::stream::poll_fn;
use k8s_openapi::jiff::Timestamp;
use kube::runtime::Controller;
use kube::runtime::controller::{Action, Config, Error as ControllerError};
use kube::runtime::reflector::ObjectRef;
use kube::{Client, Resource as _};
use mesoscloud_common::api_server::needs_person;
use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_common::cloud::names::INSTANCE_LABEL;
use mesoscloud_common::cloud::reason;
use mesoscloud_crds::MesosCloudStatus;
use thiserror::Error;
use tokio::sync::mpsc;
use tokio::time::timeout;

use self::context::{Context, Pass};
use self::host_ports::host_ports;
use self::memory::Memories;
use self::node_folders::remove_unused_folders;
use self::publish::{publish, refuse_unreadable};
use self::stores::Stores;
use crate::external::Estates;
use crate::plan::update::turn::shows_turn;
use crate::plan::{Settings, Step, external, plan};
use crate::runtime::events::Publisher;
use crate::runtime::health::Liveness;
use crate::runtime::metrics::Metrics;
use crate::runtime::pages::in_pages;
use crate::runtime::written::{CloudRef, WrittenCloud};
use crate::state::validate::identify;
use crate::state::world::World;
use crate::status::Report;

/// Concurrent passes. More would only wait for the API server.
const CONCURRENCY: u16 = 8;
/// Delay after a failed pass, which doubles with each further failure up to the second value.
const BACKOFF: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(120));
/// Time limit of a pass.
const LONGEST_PASS: Duration = Duration::from_secs(60);
/// A pass that has not ended after this time in spite of its limit has blocked its thread.
const BLOCKED_PASS: Duration = Duration::from_secs(120);
/// Resync interval, plus up to 10 % jitter: no watch event reports that tasks cannot run, or that a cloud was deleted while the watch was
/// interrupted. A resync sends no request to the API server.
const RESYNC: Duration = Duration::from_secs(30);
/// The same while a cloud is not ready: no event reports a lost disk, or that a member has been unready for too long.
const RESYNC_UNREADY: Duration = Duration::from_secs(15);
/// The same after a pass that only read large objects.
const RESYNC_READ: Duration = Duration::from_millis(100);

/// Why a pass failed.
#[derive(Debug, Error)]
enum Error {
    #[error("request to the API server failed: {0}")]
    Ask(#[source] Box<kube::Error>),
    #[error("{0}")]
    Execute(String),
    #[error("failed to write the status: {0}")]
    Status(#[source] Box<kube::Error>),
    #[error("the reconciliation took longer than {} s", LONGEST_PASS.as_secs())]
    TooLong,
}

impl Error {
    fn ask(error: kube::Error) -> Self {
        Self::Ask(Box::new(error))
    }

    fn status(error: kube::Error) -> Self {
        Self::Status(Box::new(error))
    }

    /// The step that failed, as a label of metrics.
    fn step(&self) -> &'static str {
        match self {
            Self::Ask(_) => "observe",
            Self::Execute(_) => "execute",
            Self::Status(_) => "status",
            Self::TooLong => "timeout",
        }
    }
}

/// Runs until `shutdown` completes. `ready` is called as soon as all watches have delivered their initial lists.
#[expect(
    clippy::too_many_arguments,
    reason = "the parts of the process that it shares with others"
)]
pub async fn run(
    client: Client,
    settings: Settings,
    estates: Arc<Estates>,
    events: Publisher,
    liveness: Liveness,
    metrics: Arc<Metrics>,
    ready: impl FnOnce() + Send + 'static,
    shutdown: impl Future<Output = ()> + Send + Sync + 'static,
) {
    let client = in_pages(client);
    let (stores, streams) = Stores::new(&client, settings.watched_namespace.as_deref());
    let (changed, mut changes) = mpsc::unbounded_channel();
    let controller = Controller::for_stream(streams.clouds, stores.clouds.clone())
        .with_config(Config::default().concurrency(CONCURRENCY))
        .reconcile_on(streams.touched)
        .reconcile_on(poll_fn(move |context| changes.poll_recv(context)))
        .graceful_shutdown_on(shutdown);
    let context = Arc::new(Context {
        client,
        settings,
        stores,
        estates,
        changed,
        memories: Memories::default(),
        host_ports: tokio::sync::Mutex::default(),
        events,
        liveness,
        metrics,
    });
    let waiting = context.clone();
    let delivering = tokio::spawn(async move {
        waiting.stores.delivered().await;
        tracing::info!("ready: every watch has delivered its initial list");
        ready();
    });
    let passes = controller
        .run(reconcile, retry, context.clone())
        .for_each(move |result| {
            if let Err(ControllerError::ObjectNotFound(gone)) = result {
                tokio::spawn(forget(context.clone(), gone.into_kind_unchecked(())));
            }
            futures::future::ready(())
        });
    passes.await;
    delivering.abort();
}

/// Forgets a deleted cloud, and cleans up after it while its objects are deleted.
async fn forget(ctx: Arc<Context>, cloud: CloudRef) {
    // Before that, a missing cloud may still be delivered.
    ctx.stores.delivered().await;
    if ctx.stores.clouds.get(&cloud).is_some() {
        return;
    }
    ctx.estates.forget(&cloud);
    ctx.memories.lock().remove(&cloud);
    ctx.metrics
        .forget(cloud.namespace.as_deref().unwrap_or_default(), &cloud.name);
    clean_up(&ctx, &cloud);
}

/// Removes the folders that a deleted cloud's slaves have left on the nodes.
fn clean_up(ctx: &Context, cloud: &CloudRef) {
    let (pods, sets) = (&ctx.stores.pods, &ctx.stores.daemon_sets);
    if let Some((pods, sets)) = pods.of_cloud(cloud).zip(sets.of_cloud(cloud)) {
        remove_unused_folders(ctx, cloud, None, &pods, &sets);
    }
}

/// Begins a pass for one cloud. Returns when the next one is due without an event.
async fn reconcile(written: Arc<WrittenCloud>, ctx: Arc<Context>) -> Result<Action, Error> {
    // In a store that is not complete yet, objects would seem to be deleted.
    ctx.stores.delivered().await;
    let object = &ObjectRef::from_obj(&*written);
    let cloud = &match written.read() {
        Ok(cloud) => cloud,
        Err(error) => {
            let refused = refuse_unreadable(&ctx.client, &ctx.events, &written, &error);
            let refused = timeout(LONGEST_PASS, refused).await;
            refused.map_err(|_| Error::TooLong)?.map_err(Error::status)?;
            return Ok(Action::requeue(RESYNC));
        }
    };
    let pass = Pass {
        ctx: &ctx,
        cloud,
        object,
        id: identify(cloud, &ctx.settings.cluster_domain),
    };
    if cloud.meta().deletion_timestamp.is_some() || pass.is_left_alone() {
        // Owner references delete its objects.
        clean_up(&ctx, object);
        return Ok(Action::requeue(RESYNC));
    }
    let started = Instant::now();
    let _under_way = ctx.liveness.begin(started + BLOCKED_PASS);
    let result = timeout(LONGEST_PASS, pass.run()).await;
    let result = result.unwrap_or(Err(Error::TooLong));
    let failed_step = result.as_ref().err().map(Error::step);
    ctx.metrics.observe_pass(started.elapsed(), failed_step);
    let pause = result?;
    ctx.memories.of(object, |memory| memory.failures = 0);
    let jitter = pause.mul_f64(rand::random::<f64>() / 10.0);
    Ok(Action::requeue(pause + jitter))
}

impl Pass<'_> {
    /// Observes the cloud, brings it a step closer to its spec, and writes its status. Returns the time until the next pass.
    async fn run(&self) -> Result<Duration, Error> {
        let Self {
            ctx, cloud, object, ..
        } = self;
        let Some(mut world) = self.observe() else {
            let missing = ctx.stores.complete(&ctx.client, object).await;
            let Some(missing) = missing.map_err(Error::ask)? else {
                return Ok(RESYNC_READ);
            };
            let message = format!(
                "{missing} has this cloud's labels, and is too large to be read with the others: delete it, or remove its label \
                 {INSTANCE_LABEL}"
            );
            self.refuse(reason::TOO_LARGE, message).await?;
            return Ok(RESYNC_UNREADY);
        };
        let (uid, live) = (cloud.metadata.uid.as_deref(), &world.objects);
        remove_unused_folders(ctx, object, uid, &live.pods, &live.daemon_sets);
        let (report, failures) = match self.take_steps(&mut world).await {
            Ok(done) => done,
            Err(error) => {
                // For example, the operator may lack a permission.
                if needs_person(&error) {
                    let message = format!("request to the API server failed: {error}");
                    self.refuse(reason::APPLY_FAILED, message).await?;
                }
                return Err(Error::ask(error));
            }
        };
        let report = report.with_failures(&failures);
        ctx.memories.of(object, |memory| {
            memory.troubled = report.troubled();
            memory.altered.clone_from(&world.objects.altered);
        });
        let status = self.publish(&report, world.now).await?;
        ctx.memories
            .of(object, |memory| memory.is_updating = shows_turn(&status));
        // Nothing can be created in a namespace that is being deleted.
        if self.is_left_alone() {
            return Ok(RESYNC);
        }
        if !failures.is_empty() {
            let messages: Vec<_> = failures.into_iter().map(|failure| failure.message).collect();
            return Err(Error::Execute(messages.join("; ")));
        }
        Ok(if status.is_ready() { RESYNC } else { RESYNC_UNREADY })
    }

    /// Plans and carries out one step after another. Returns what is reported, and what has failed.
    async fn take_steps(&self, world: &mut World) -> kube::Result<(Box<Report>, Vec<Finding>)> {
        let Self {
            ctx, cloud, object, ..
        } = self;
        (world.host_ports, world.port_conflict) = host_ports(ctx, cloud, &world.objects).await?;
        let external = cloud.spec.external.as_ref().map(|external| {
            let estate = ctx.estates.follow(object, external, &world.nodes, &ctx.changed);
            (external, estate)
        });
        let mut built = None;
        loop {
            let step = match &external {
                Some((external, estate)) => {
                    external::plan(cloud, external, estate.as_ref(), world, &ctx.settings)
                }
                None => plan(cloud, world, &ctx.settings, &mut built),
            };
            match step {
                Step::Ask(question) => self.answer(question, world).await?,
                Step::Withdraw(left) => self.withdraw(world, left).await,
                Step::Change {
                    actions,
                    is_first_half,
                } => {
                    let failures = self.execute(world, actions).await;
                    world.note_change(failures, is_first_half);
                }
                Step::Finish { replacements, report } => {
                    let failed = self.execute(world, replacements).await;
                    let mut failures = world.answers.changed.take().unwrap_or_default();
                    failures.extend(failed);
                    return Ok((report, failures));
                }
            }
        }
    }

    /// Reports that the cloud cannot be managed.
    async fn refuse(&self, reason: &'static str, message: String) -> Result<(), Error> {
        let report = Report::unmanaged(Finding::new(reason, message));
        self.publish(&report, Timestamp::now()).await.map(drop)
    }

    /// Reports the state of the cloud in its status, events and metrics. Returns the status.
    async fn publish(&self, report: &Report, now: Timestamp) -> Result<MesosCloudStatus, Error> {
        let published = publish(&self.ctx.client, &self.ctx.events, self.cloud, report, now).await;
        let status = published.map_err(Error::status)?;
        self.ctx.metrics.observe_status(self.cloud, &status);
        Ok(status)
    }
}

/// Delays the next pass after a failed one.
fn retry(written: Arc<WrittenCloud>, error: &Error, ctx: Arc<Context>) -> Action {
    let cloud = ObjectRef::from_obj(&*written);
    let failures = ctx.memories.of(&cloud, |memory| {
        // A turn to be updated counts if the status shows it.
        memory.is_updating &= matches!(error, Error::Execute(_));
        memory.failures = memory.failures.saturating_add(1);
        memory.failures
    });
    let (shortest, longest) = BACKOFF;
    let pause = shortest
        .saturating_mul(2_u32.saturating_pow(failures - 1))
        .min(longest);
    tracing::warn!(%cloud, %error, ?pause, "reconciliation failed");
    Action::requeue(pause)
}
