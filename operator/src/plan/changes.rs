//! Compares the live objects of a cloud with the built ones: what has to be applied, and what deleted.

use std::collections::BTreeSet;
use std::sync::Arc;

use k8s_openapi::api::batch::v1::Job;
use kube::{Resource, ResourceExt as _};
use mesoscloud_common::cloud::names::component_of;
use serde::Serialize;

use crate::objects::inputs::Resources;
use crate::state::action::{Action, Desired, Reference};
use crate::state::compare::{is_current, is_stored_as};
use crate::state::validate::ValidatedCloud;
use crate::state::world::Objects;

/// The actions that make the live objects match the built ones: first objects to apply, configuration before the pods that read it,
/// then objects to delete, in the reverse order. Workloads that are `held_back` stay as they are.
pub fn changes(
    cloud: &ValidatedCloud,
    built: &Resources,
    live: &Objects,
    held_back: &BTreeSet<String>,
) -> Vec<Action> {
    let none = &BTreeSet::new();
    let mut config_maps = built.held_back_config_maps.clone();
    config_maps.retain(|name| live.config_maps.iter().any(|live| live.name_any() == *name));
    // A Job cannot change.
    let mut jobs: BTreeSet<_> = built.of::<Job>().map(|job| job.name.clone()).collect();
    jobs.retain(|name| live.jobs.iter().any(|live| live.name_any() == *name));
    let all = Comparison { cloud, built, live };
    let kinds = [
        // First, so that no pod runs without its NetworkPolicy.
        all.of(&live.network_policies, none),
        all.of(&live.service_accounts, none),
        all.of(&live.roles, none),
        all.of(&live.role_bindings, none),
        all.of(&live.config_maps, &config_maps),
        all.of(&live.services, none),
        all.of(&live.stateful_sets, held_back),
        all.of(&live.deployments, held_back),
        all.of(&live.daemon_sets, held_back),
        all.of(&live.disruption_budgets, none),
        all.of(&live.cron_jobs, none),
        all.of(&live.jobs, &jobs),
    ];
    let (applied, deleted): (Vec<_>, Vec<_>) = kinds.into_iter().unzip();
    let deleted = deleted.into_iter().rev();
    applied.into_iter().chain(deleted).flatten().collect()
}

struct Comparison<'a> {
    cloud: &'a ValidatedCloud,
    built: &'a Resources,
    live: &'a Objects,
}

impl Comparison<'_> {
    /// What has to be applied and what deleted of one kind, apart from the objects that are `held_back`.
    fn of<K: Resource<DynamicType = ()> + Serialize>(
        &self,
        live: &[Arc<K>],
        held_back: &BTreeSet<String>,
    ) -> (Vec<Action>, Vec<Action>) {
        let built = self.built.of::<K>();
        let applied = built.filter(|object| !held_back.contains(&object.name));
        let deleted = left_over(self.cloud, self.built, live);
        let deleted = deleted.filter(|object| !held_back.contains(&object.name_any()));
        let delete = |object| Action::Delete(Reference::to(object));
        (
            applied.filter_map(|object| self.apply(object, live)).collect(),
            deleted.map(delete).collect(),
        )
    }

    /// Applies an object that is missing, or lacks a field of the built one.
    fn apply<K: Resource<DynamicType = ()> + Serialize>(
        &self,
        built: &Desired,
        live: &[Arc<K>],
    ) -> Option<Action> {
        let mut live = live.iter().map(AsRef::as_ref);
        let live = live.find(|live: &&K| live.name_any() == built.name);
        // A change by somebody else since then has another generation, and is corrected.
        let is_there =
            |live: &K| is_current(built, live) && (self.live.is_altered(live) || is_stored_as(built, live));
        (!live.is_some_and(is_there)).then(|| {
            Action::Apply(Desired {
                is_new: live.is_none(),
                ..built.clone()
            })
        })
    }
}

/// The cloud's objects of a kind that it should no longer have.
pub fn left_over<'a, K: Resource<DynamicType = ()>>(
    cloud: &'a ValidatedCloud,
    built: &Resources,
    live: &'a [Arc<K>],
) -> impl Iterator<Item = &'a K> + use<'a, K> {
    let names: BTreeSet<_> = built.of::<K>().map(|object| object.name.clone()).collect();
    live.iter().map(AsRef::as_ref).filter(move |object: &&K| {
        !names.contains(&object.name_any())
            && cloud.owns(*object)
            && object.meta().deletion_timestamp.is_none()
            // All objects of a refused component stay.
            && !component_of(*object).is_some_and(|component| cloud.refuses(component))
    })
}
