//! One operator works at a time: the holder of the Lease. The others stand by.
//!
//! The holder renews the Lease, and another operator takes it over when it has not changed for its whole duration. Clocks are never
//! compared: the holder counts from before its last renewal, and the others from the moment when they saw it. All changes in the
//! API server go through a [`Client`] that refuses them some time before the Lease expires. When it has expired, the holder exits,
//! which ends its ZooKeeper sessions.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use hyper::{Method, Request};
use k8s_openapi::api::coordination::v1::{Lease, LeaseSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::MicroTime;
use k8s_openapi::jiff::Timestamp;
use kube::api::{ObjectMeta, PostParams};
use kube::client::{Body, ClientBuilder};
use kube::{Api, Client, Config};
use mesoscloud_common::cloud::names::MANAGER;
use mesoscloud_common::lock;
use thiserror::Error;
use tokio::time::{sleep, timeout};
use tower::BoxError;
use tower::filter::FilterLayer;

/// Duration of the Lease unless it is renewed.
const DURATION: Duration = Duration::from_secs(15);
/// How long its holder may write unless it is renewed. The last request needs some time, too.
const WRITES_FOR: Duration = Duration::from_secs(12);
/// Interval of renewals, and of further attempts.
const PAUSE: Duration = Duration::from_secs(2);
/// Time limit of a request.
const LONGEST_REQUEST: Duration = Duration::from_secs(5);

/// A request that was not sent.
#[derive(Clone, Copy, Debug, Error)]
#[error("this operator has not renewed its Lease, so another one may be active: nothing is written")]
struct NotHeld;

/// The Lease, from the point of view of this process.
pub struct Leadership {
    leases: Api<Lease>,
    /// Name of this pod. A restarted container keeps the Lease, because the previous one has ended.
    identity: String,
    /// Until when this process may write.
    held_until: Arc<Mutex<Option<Instant>>>,
}

impl Leadership {
    /// A candidate for the Lease of this namespace, with this name.
    pub fn new(client: Client, namespace: &str, identity: &str) -> Self {
        Self {
            leases: Api::namespaced(client, namespace),
            identity: identity.to_owned(),
            held_until: Arc::default(),
        }
    }

    /// A client for this API server that changes nothing unless the Lease is held.
    pub fn client(&self, config: Config) -> Result<Client, kube::Error> {
        let held_until = self.held_until.clone();
        let only_if_held = move |request: Request<Body>| {
            let until = *lock(&held_until);
            if request.method() == Method::GET || until.is_some_and(|until| Instant::now() < until) {
                Ok(request)
            } else {
                Err(BoxError::from(NotHeld))
            }
        };
        let builder = ClientBuilder::try_from(config)?;
        Ok(builder.with_layer(&FilterLayer::new(only_if_held)).build())
    }

    /// Completes once this process has the Lease, and returns it.
    pub async fn acquire(&self) -> Lease {
        // The Lease as it was last read, and until when its holder may write.
        let (mut last, mut held_until) = (None::<Option<Lease>>, Instant::now());
        loop {
            match self.read().await {
                Ok(lease) => {
                    if last.as_ref() != Some(&lease) {
                        let lasts = match &lease {
                            Some(lease) => self.lasts(lease),
                            // That also counts for the holder of a Lease that was deleted meanwhile.
                            None if last.is_some() => DURATION,
                            None => Duration::ZERO,
                        };
                        held_until = Instant::now() + lasts;
                        last = Some(lease.clone());
                    }
                    if Instant::now() >= held_until {
                        match self.take(lease).await {
                            Ok(Some(taken)) => return taken,
                            // Another process was faster.
                            Ok(None) => {}
                            Err(error) => tracing::warn!(error, "failed to acquire the Lease"),
                        }
                    }
                }
                Err(error) => tracing::warn!(error, "failed to read the Lease"),
            }
            let left = held_until.saturating_duration_since(Instant::now());
            sleep(if left.is_zero() { PAUSE } else { PAUSE.min(left) }).await;
        }
    }

    /// Renews the Lease. Completes when another process holds it, or when it has expired.
    pub async fn hold(&self, mut lease: Lease) {
        let mut renewed_at = Instant::now();
        loop {
            let renewal = async {
                sleep(PAUSE).await;
                let before = Instant::now();
                (before, self.renew(&lease).await)
            };
            let left = DURATION.saturating_sub(renewed_at.elapsed());
            match timeout(left, renewal).await {
                Ok((before, Ok(Some(renewed)))) => (lease, renewed_at) = (renewed, before),
                Ok((_, Ok(None))) | Err(_) => return,
                Ok((_, Err(error))) => tracing::warn!(error, "failed to renew the Lease"),
            }
        }
    }

    /// Returns the renewed Lease, or `None` if another process holds it.
    async fn renew(&self, lease: &Lease) -> Result<Option<Lease>, String> {
        if let Some(renewed) = self.take(Some(lease.clone())).await? {
            return Ok(Some(renewed));
        }
        // It has changed, perhaps only a label.
        match self.read().await? {
            Some(changed) if holder(&changed) == Some(&self.identity) => self.take(Some(changed)).await,
            _ => Ok(None),
        }
    }

    async fn read(&self) -> Result<Option<Lease>, String> {
        match timeout(LONGEST_REQUEST, self.leases.get_opt(MANAGER)).await {
            Ok(found) => found.map_err(|error| error.to_string()),
            Err(_) => Err("the API server does not respond".to_owned()),
        }
    }

    /// Releases the Lease, so that another process can continue without waiting until it expires.
    pub async fn release(&self) {
        *lock(&self.held_until) = None;
        let released = async {
            let found = self.read().await.ok()?;
            if let Some(mut lease) = found.filter(|lease| holder(lease) == Some(&self.identity)) {
                lease.spec.get_or_insert_default().holder_identity = None;
                let params = PostParams::default();
                self.leases.replace(MANAGER, &params, &lease).await.ok()?;
            }
            Some(())
        };
        if !matches!(timeout(LONGEST_REQUEST, released).await, Ok(Some(()))) {
            tracing::warn!("failed to release the Lease: the next operator has to wait until it expires");
        }
    }

    /// Takes or renews the `last` known Lease. Returns it, or `None` when it has changed since.
    async fn take(&self, last: Option<Lease>) -> Result<Option<Lease>, String> {
        let before = Instant::now();
        let params = PostParams::default();
        let taken = async {
            if let Some(mut lease) = last {
                lease.spec = Some(self.renewed(lease.spec.unwrap_or_default()));
                return self.leases.replace(MANAGER, &params, &lease).await;
            }
            let lease = Lease {
                metadata: ObjectMeta {
                    name: Some(MANAGER.to_owned()),
                    ..ObjectMeta::default()
                },
                spec: Some(self.renewed(LeaseSpec::default())),
            };
            self.leases.create(&params, &lease).await
        };
        match timeout(LONGEST_REQUEST, taken).await {
            Ok(Ok(lease)) => {
                *lock(&self.held_until) = Some(before + WRITES_FOR);
                Ok(Some(lease))
            }
            Ok(Err(kube::Error::Api(status))) if status.code == 404 || status.code == 409 => Ok(None),
            Ok(Err(error)) => Err(error.to_string()),
            Err(_) => Err("the API server does not respond".to_owned()),
        }
    }

    fn renewed(&self, before: LeaseSpec) -> LeaseSpec {
        let now = Some(MicroTime(Timestamp::now()));
        let is_ours = before.holder_identity.as_ref() == Some(&self.identity);
        LeaseSpec {
            holder_identity: Some(self.identity.clone()),
            lease_duration_seconds: i32::try_from(DURATION.as_secs()).ok(),
            acquire_time: if is_ours { before.acquire_time } else { now.clone() },
            renew_time: now,
            lease_transitions: Some(before.lease_transitions.unwrap_or_default() + i32::from(!is_ours)),
            ..before
        }
    }

    /// For how long another process holds the Lease, if it is not renewed.
    fn lasts(&self, lease: &Lease) -> Duration {
        if holder(lease).is_none_or(|holder| holder == self.identity) {
            return Duration::ZERO;
        }
        let seconds = lease.spec.as_ref().and_then(|spec| spec.lease_duration_seconds);
        let seconds = seconds.and_then(|seconds| u64::try_from(seconds).ok());
        seconds.map_or(DURATION, Duration::from_secs)
    }
}

/// The holder of the Lease, if there is one.
fn holder(lease: &Lease) -> Option<&str> {
    let holder = lease.spec.as_ref()?.holder_identity.as_deref()?;
    (!holder.is_empty()).then_some(holder)
}
