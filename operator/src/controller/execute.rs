//! Carries out actions: changes of objects by the API server, changes of elections by ZooKeeper.

use std::collections::BTreeSet;
use std::time::Duration;

use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::api::networking::v1::IPAddress;
use kube::api::{ApiResource, DeleteParams, DynamicObject, EvictParams, Patch, PatchParams, Preconditions};
use kube::runtime::wait::await_condition;
use kube::runtime::wait::conditions::is_deleted;
use kube::{Api, Resource, ResourceExt as _};
use mesoscloud_common::api_server::{is_address_refused, is_of_ending_namespace, needs_person};
use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_common::cloud::names::MANAGER;
use mesoscloud_common::cloud::reason;
use mesoscloud_common::election::withdrawal::{Withdrawal, withdraw};
use serde_json::{Value, json};
use thiserror::Error;
use tokio::time::timeout;

use super::context::Pass;
use crate::state::action::{Action, Desired, Reference};
use crate::state::world::World;

/// Longest wait for the release of an address; it takes some milliseconds.
const ADDRESS_RELEASE: Duration = Duration::from_secs(5);

/// Why an action failed.
#[derive(Debug, Error)]
enum Error {
    /// The API server refused it, or did not answer.
    #[error(transparent)]
    ApiServer(#[from] kube::Error),
    /// An object of that name exists, and does not belong to the cloud.
    #[error(
        "{0} exists and does not belong to this cloud: rename or delete it, or give the cloud another name"
    )]
    Foreign(String),
}

impl Pass<'_> {
    /// Carries out actions in order, and updates the world with the API server's answers. Returns the failures.
    ///
    /// A failure only holds up the actions that depend on it. But if the API server does not answer, or the namespace is being deleted, the
    /// rest is not tried.
    pub async fn execute(&self, world: &mut World, actions: Vec<Action>) -> Vec<Finding> {
        let (namespace, cloud) = (&self.id.namespace, &self.id.name);
        let mut failures = Vec::new();
        let mut failed = BTreeSet::new();
        for action in actions {
            if action.is_held_up(&failed) {
                continue;
            }
            tracing::info!(namespace, cloud, "{action}");
            let error = match self.carry_out(&action).await {
                Ok(answer) => {
                    match (&action, answer) {
                        (Action::Apply(desired), Some(answer)) => world.objects.put_applied(desired, answer),
                        (Action::Delete(gone), _) => world.objects.remove(gone),
                        _ => {}
                    }
                    continue;
                }
                Err(error) => error,
            };
            // Whether a person is needed, and whether the API server would carry out nothing else either.
            let (needs_person, is_over) = match &error {
                Error::Foreign(_) => (true, false),
                Error::ApiServer(kube::Error::Api(refusal)) if is_of_ending_namespace(refusal) => {
                    self.leave_alone();
                    (false, true)
                }
                Error::ApiServer(error) => (needs_person(error), !matches!(error, kube::Error::Api(_))),
            };
            let message = format!("failed to {action}: {error}");
            tracing::warn!(namespace, cloud, error = message, "action failed");
            failed.extend(action.component());
            failures.push(Finding {
                component: action.component(),
                needs_person,
                ..Finding::new(reason::APPLY_FAILED, message)
            });
            if is_over {
                break;
            }
        }
        failures
    }

    /// Deletes what a master that is gone has left in ZooKeeper. If that fails, it ends with the master's session.
    pub async fn withdraw(&self, world: &mut World, left: Withdrawal) {
        if let Some(electorate) = self.electorate(&world.objects) {
            let (pod, node) = (&left.pod, &left.node);
            let memories = &self.ctx.memories;
            let session = memories.of(self.object, |memory| memory.elections.session());
            match withdraw(session, &electorate, &left).await {
                Ok(true) => {
                    tracing::info!(%pod, node, "withdrew the candidacy of a master whose pod is gone");
                }
                Ok(false) => {}
                Err(error) => {
                    tracing::warn!(%pod, %error, "failed to withdraw the candidacy of a master whose pod is gone");
                }
            }
        }
        world.answers.withdrawn.insert(left.node);
    }

    /// Returns the object that was applied.
    async fn carry_out(&self, action: &Action) -> Result<Option<DynamicObject>, Error> {
        let done = match action {
            Action::Apply(desired) => return self.apply(desired).await.map(Some),
            Action::Delete(object) | Action::Replace(object) | Action::DeleteDisk(object) => {
                self.delete(object).await
            }
            Action::Evict(pod) => self.evict(pod).await,
            Action::Annotate(object, name, value) => {
                let note = json!({"metadata": {"annotations": {*name: value}, "uid": object.uid}});
                self.patch(object, note).await
            }
            Action::GrowDisk(disk, size) => {
                let request = json!({"spec": {"resources": {"requests": {"storage": size}}}});
                self.patch(disk, request).await
            }
        };
        match done {
            // It was already deleted, or replaced by another object.
            Err(kube::Error::Api(status)) if [404, 409].contains(&status.code) => Ok(None),
            // The answer to a patch with another object's UID.
            Err(kube::Error::Api(status)) if status.code == 422 && matches!(action, Action::Annotate(..)) => {
                Ok(None)
            }
            Err(error) => Err(error.into()),
            Ok(()) => Ok(None),
        }
    }

    fn api(&self, resource: &ApiResource) -> Api<DynamicObject> {
        Api::namespaced_with(self.ctx.client.clone(), &self.id.namespace, resource)
    }

    async fn delete(&self, object: &Reference) -> Result<(), kube::Error> {
        let params = only_this(object);
        self.api(&object.resource).delete(&object.name, &params).await?;
        Ok(())
    }

    async fn evict(&self, pod: &Reference) -> Result<(), kube::Error> {
        let params = EvictParams {
            delete_options: Some(only_this(pod)),
            ..EvictParams::default()
        };
        let pods = Api::<Pod>::namespaced(self.ctx.client.clone(), &self.id.namespace);
        pods.evict(&pod.name, &params).await?;
        Ok(())
    }

    async fn patch(&self, object: &Reference, change: Value) -> Result<(), kube::Error> {
        self.api(&object.resource)
            .patch(&object.name, &PatchParams::default(), &Patch::Merge(change))
            .await?;
        Ok(())
    }

    /// Creates or updates an object, unless one of its name does not belong to the cloud.
    async fn apply(&self, desired: &Desired) -> Result<DynamicObject, Error> {
        let Desired { resource, name, .. } = desired;
        let api = self.api(resource);
        let mut content = desired.content.clone();
        if desired.is_new {
            match api.get_metadata_opt(name).await? {
                Some(found) if !self.owns(&found) => {
                    return Err(Error::Foreign(format!("{} {name}", resource.kind)));
                }
                None if desired.address.is_some() => {
                    content["spec"]["clusterIP"] = Value::from(desired.address.clone());
                }
                _ => {}
            }
        }
        let params = PatchParams::apply(MANAGER).force();
        let mut result = api.patch(name, &params, &Patch::Apply(&content)).await;
        if is_address_refused(&result) {
            // If its Service was just deleted, the address will be free in a moment.
            let address = desired.address.as_deref().unwrap_or_default();
            self.await_release(name, address).await;
            result = api.patch(name, &params, &Patch::Apply(&content)).await;
        }
        if is_address_refused(&result)
            && let Some(spec) = content["spec"].as_object_mut()
        {
            // Another Service has the address now, or the cluster's address range has changed.
            spec.remove("clusterIP");
            result = api.patch(name, &params, &Patch::Apply(&content)).await;
        }
        Ok(result?)
    }

    fn owns(&self, object: &impl Resource) -> bool {
        let mut owners = object.owner_references().iter();
        owners.any(|owner| Some(&owner.uid) == self.cloud.metadata.uid.as_ref())
    }

    /// Waits until the API server has released the address of a deleted Service of this cloud, which it does a moment after the
    /// deletion.
    async fn await_release(&self, service: &str, address: &str) {
        let addresses = Api::<IPAddress>::all(self.ctx.client.clone());
        // Before Kubernetes 1.33 this kind does not exist, and addresses are released with their Services.
        let Ok(Some(held)) = addresses.get_opt(address).await else {
            return;
        };
        let holder = held.spec.as_ref().map(|spec| &spec.parent_ref);
        let ours = holder.is_some_and(|holder| {
            holder.name == service && holder.namespace.as_ref() == Some(&self.id.namespace)
        });
        if !ours {
            return;
        }
        let uid = held.uid().unwrap_or_default();
        let gone = await_condition(addresses, address, is_deleted(&uid));
        if timeout(ADDRESS_RELEASE, gone).await.is_err() {
            tracing::warn!(
                service,
                address,
                "timed out waiting for the address of a deleted Service to be released"
            );
        }
    }
}

/// Only deletes this object, and not a later one of the same name.
fn only_this(object: &Reference) -> DeleteParams {
    DeleteParams {
        preconditions: Some(Preconditions {
            uid: object.uid.clone(),
            resource_version: None,
        }),
        ..DeleteParams::background()
    }
}
