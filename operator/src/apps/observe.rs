//! Collects what the plan needs to know about the apps of a cloud, and answers its questions.

use std::time::{Duration, Instant};

use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::jiff::Timestamp;
use kube::api::PostParams;
use kube::{Api, Client, ResourceExt as _};
use mesoscloud_common::api_server::is_of_ending_namespace;
use mesoscloud_common::election::elected::Known;
use mesoscloud_common::marathon::Marathon;
use mesoscloud_crds::MesosCloud;

use super::address::plan::Pods;
use super::address::{Targets, needed_deployments, proxy};
use super::context::{Context, State};
use super::error::Error;
use super::event_stream::FollowedEvents;
use super::leader::leading_marathon;
use super::plan::{Contact, Question, RETRY_INTERVAL, World};
use super::rivals::rivals;
use super::running::running_apps;
use crate::runtime::pages::read_object;
use crate::runtime::store::Watched;
use crate::runtime::written::CloudRef;

/// Time after which a refused app is sent again, because its refusal may depend on something unknown to the operator.
const REFUSAL_LIFETIME: Duration = Duration::from_secs(300);
/// How long a pass reads Deployments. The rest follows in the next one.
const DEPLOYMENTS_TIMEOUT: Duration = Duration::from_secs(10);
/// How many labels and ports of Deployments a pass keeps in memory.
const MAX_DEPLOYMENT_ENTRIES: usize = 20_000;

/// Observes one cloud during one pass.
pub struct Observer<'a> {
    pub ctx: &'a Context,
    pub cloud: &'a MesosCloud,
    pub object: &'a CloudRef,
    /// The answer to [`Question::Leader`].
    pub marathon: Option<Marathon>,
}

impl Observer<'_> {
    /// What the watches and the record say.
    pub async fn observe(&self, state: &mut State) -> Result<World, Error> {
        let (
            Self {
                ctx, cloud, object, ..
            },
            mut world,
        ) = (self, World::default());
        world.apps.record = ctx.records.read(&ctx.client, cloud).await?;
        ctx.services.complete(&ctx.client, object).await?;
        world.services = ctx.services.fitting(object).objects;
        self.read_declared(&mut world, state);
        state.refusals.retain(|_, it| it.at.elapsed() < REFUSAL_LIFETIME);
        world.apps.refusals = state.refusals.clone();
        Ok(world)
    }

    /// Adds the answer to a question to the world.
    pub async fn answer(
        &mut self,
        question: Question,
        world: &mut World,
        state: &mut State,
    ) -> Result<(), Error> {
        let (ctx, cloud) = (self.ctx, self.cloud);
        match (question, &self.marathon) {
            (Question::Targets, _) => {
                let mut targets = Targets::default();
                // A problem with an address must not keep apps from Marathon.
                if let Err(error) = self.read_targets(world, &mut targets).await {
                    tracing::warn!(cloud = %self.object, %error, "failed to read where the apps' Services can lead");
                }
                targets.may_routes_lag = state
                    .events
                    .iter()
                    .any(|it| it.has_changed_within(RETRY_INTERVAL));
                world.targets = Some(targets);
            }
            (Question::MayDelete, _) => {
                world.may_delete = Known::Known(may_delete(&ctx.client, cloud).await?);
            }
            (Question::Leader, _) | (_, None) => {
                self.marathon = leading_marathon(&ctx.client, &ctx.http, &ctx.estates, cloud).await?;
                world.marathon = Contact::NoLeader;
                if let Some(marathon) = &self.marathon {
                    world.marathon = Contact::Leads;
                    if state.events.as_ref().map(|events| events.of) != Some(marathon.identity()) {
                        state.events = Some(FollowedEvents::new(marathon.clone(), self.requeue()));
                    }
                }
            }
            (Question::Apps, Some(marathon)) => {
                // Marathon may be slow. Meanwhile the objects need no memory, and may change.
                let ids = world.apps.declared.drain(..).map(|app| app.app_id()).collect();
                (world.services, world.targets, world.apps.unreadable) = Default::default();
                match running_apps(marathon, &ids).await {
                    Ok(running) => (world.apps.running, world.marathon) = (running, Contact::Responded),
                    Err(error) => {
                        tracing::warn!(cloud = %self.object, %error, "failed to read Marathon's apps");
                        world.marathon = Contact::Failed(error.to_string());
                    }
                }
                self.read_declared(world, state);
                world.apps.rivals = rivals(cloud, &ctx.clouds, &ctx.apps);
            }
            (Question::Framework, Some(marathon)) => {
                world.framework = Known::Known(marathon.info().await?.framework());
            }
        }
        world.apps.now = Timestamp::now();
        Ok(())
    }

    fn read_declared(&self, world: &mut World, state: &mut State) {
        let (found, client) = (self.ctx.apps.fitting(self.object), &self.ctx.client);
        let namespace = self.cloud.namespace().unwrap_or_default();
        world.apps.config = state
            .sources
            .follow(client, &namespace, &found.objects, &self.requeue());
        (world.apps.declared, world.apps.unreadable) = (found.objects, found.missing);
    }

    async fn read_targets(&self, world: &World, targets: &mut Targets) -> kube::Result<()> {
        let (client, cloud) = (&self.ctx.client, self.cloud);
        if cloud.spec.proxies.apps.is_some() {
            targets.routes = proxy::routes(client, cloud).await?;
        }
        let all =
            Api::<Watched<Deployment>>::namespaced(client.clone(), &cloud.namespace().unwrap_or_default());
        let (begun, mut entries) = (Instant::now(), 0);
        for name in needed_deployments(&world.apps, &world.services) {
            if begun.elapsed() > DEPLOYMENTS_TIMEOUT || entries > MAX_DEPLOYMENT_ENTRIES {
                break;
            }
            let found = read_object(&all, &name).await?;
            let pods = found.and_then(|found| found.read().ok()).map(Pods::from);
            entries += pods.as_ref().map_or(0, |it| it.selector.len() + it.ports.len());
            targets.deployments.insert(name, pods);
        }
        Ok(())
    }

    /// A function that starts another pass.
    fn requeue(&self) -> impl Fn() + Clone + Send + Sync + use<> {
        let (requeue, object) = (self.ctx.requeue.clone(), self.object.clone());
        // The receiver is closed when the process ends.
        move || requeue.send(object.clone()).unwrap_or(())
    }
}

/// Whether apps without a MarathonApp may be deleted: neither the cloud nor its namespace is gone or being deleted. The objects of a deleted
/// namespace disappear in any order, and the apps of an external estate must survive that.
async fn may_delete(client: &Client, cloud: &MesosCloud) -> kube::Result<bool> {
    let namespace = cloud.namespace().unwrap_or_default();
    let clouds = Api::<MesosCloud>::namespaced(client.clone(), &namespace);
    let found = clouds.get_metadata_opt(&cloud.name_any()).await?;
    let exists =
        found.is_some_and(|found| found.uid() == cloud.uid() && found.metadata.deletion_timestamp.is_none());
    Ok(exists && !is_ending(client, &namespace).await?)
}

/// Whether a namespace is being deleted: then the API server refuses new objects. This one is a dry run, so nothing is created, and needs no
/// permission to read namespaces. An operator that has lost its Lease could still delete apps in Marathon, but fails here, because it cannot
/// write.
async fn is_ending(client: &Client, namespace: &str) -> kube::Result<bool> {
    let maps = Api::<ConfigMap>::namespaced(client.clone(), namespace);
    let dry_run = PostParams {
        dry_run: true,
        ..PostParams::default()
    };
    let mut map = ConfigMap::default();
    map.metadata.generate_name = Some("mesoscloud-".to_owned());
    match maps.create(&dry_run, &map).await {
        Ok(_) => Ok(false),
        Err(kube::Error::Api(status)) if status.code < 500 => Ok(is_of_ending_namespace(&status)),
        Err(error) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use axum::extract::Request;
    use axum::http::{Method, StatusCode};
    use axum::{Json, Router};
    use serde_json::{Value, json};

    use super::*;
    use crate::state::fixtures;

    #[tokio::test]
    async fn apps_are_only_deleted_while_their_cloud_and_namespace_stay() {
        let cloud = |uid: &str| json!({"name": "blue", "namespace": "estate", "uid": uid});
        let mut deleted = cloud("1");
        deleted["deletionTimestamp"] = json!("2026-01-01T00:00:00Z");
        let refusal = |code: u16, details: Value| {
            let reason = if code == 404 { "NotFound" } else { "Forbidden" };
            let status = json!({
                "kind": "Status", "apiVersion": "v1", "status": "Failure", "code": code, "reason": reason, "details": details,
            });
            (StatusCode::from_u16(code).unwrap(), Json(status))
        };
        let missing = refusal(404, Value::Null);
        let found = |metadata: Value| {
            let found = json!({"apiVersion": "meta.k8s.io/v1", "kind": "PartialObjectMetadata", "metadata": metadata});
            (StatusCode::OK, Json(found))
        };
        let created = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "mesoscloud-x"}});
        let created = (StatusCode::OK, Json(created));
        let ending = refusal(
            403,
            json!({"causes": [{"reason": "NamespaceTerminating", "field": "metadata.namespace"}]}),
        );
        let full = refusal(403, json!({}));
        let failed = refusal(500, Value::Null);
        for (found, map, expected) in [
            (found(cloud("1")), &created, Some(true)),
            (found(cloud("1")), &full, Some(true)),
            (found(cloud("1")), &ending, Some(false)),
            (found(cloud("2")), &created, Some(false)),
            (found(deleted), &created, Some(false)),
            (missing, &created, Some(false)),
            // An operator that cannot write may have lost its Lease.
            (found(cloud("1")), &failed, None),
        ] {
            let answers = (found.clone(), map.clone());
            let api_server = Router::new().fallback(async move |request: Request| {
                let (found, map) = answers.clone();
                if request.method() == Method::GET {
                    return found;
                }
                assert!(request.uri().to_string().contains("dryRun=All"), "{request:?}");
                map
            });
            let client = Client::new(api_server, "estate");
            let may = may_delete(&client, &fixtures::cloud(json!({}))).await;
            assert_eq!(may.ok(), expected, "{found:?} {map:?}");
        }
    }
}
