//! Enlarges members' disks, and watches until the volumes have grown.

use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use k8s_openapi::jiff::{SignedDuration, Timestamp};
use kube::ResourceExt as _;
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_common::cloud::reason;
use mesoscloud_crds::quantity::units;

use crate::state::action::{Action, Reference};
use crate::state::disk::{capacity, growing, is_left_over, requested};
use crate::state::validate::ValidatedCloud;
use crate::state::world::{Question, World};

/// Within this time, a volume grows under a running pod if its storage can do that.
const TIME_TO_GROW: SignedDuration = SignedDuration::from_mins(5);

/// Enlarges the disks that are smaller than `storage.size`, and refuses that if their storage class does not allow it. No disk ever
/// shrinks.
pub fn enlarge(cloud: &mut ValidatedCloud, world: &World) -> Result<Vec<Action>, Question> {
    let mut actions = Vec::new();
    for component in [Component::ZooKeeper, Component::Master] {
        let Some(size) = cloud.storage(component).map(|storage| storage.size.0.clone()) else {
            continue;
        };
        let is_small = |claim: &&PersistentVolumeClaim| {
            // A claim without a volume cannot grow yet.
            let is_bound = claim.status.as_ref().and_then(|status| status.phase.as_deref()) == Some("Bound");
            is_bound
                && !is_left_over(claim)
                && requested(claim)
                    .and_then(units)
                    .is_some_and(|own| Some(own) < units(&size))
        };
        for claim in world.objects.claims_of(component).filter(is_small) {
            let class = claim
                .spec
                .as_ref()
                .and_then(|spec| spec.storage_class_name.clone());
            let class = class.unwrap_or_default();
            let Some(grows) = world.answers.storage_classes.get(&class) else {
                return Err(Question::StorageClass(class));
            };
            let (why, remedy) = match grows {
                Some(true) => {
                    actions.push(Action::GrowDisk(Reference::to(claim), size.clone()));
                    continue;
                }
                Some(false) => (
                    format!("its storage class {class} does not allow expansion"),
                    "set allowVolumeExpansion: true in the class",
                ),
                None if class.is_empty() => (
                    "it has no storage class that could expand it".to_owned(),
                    "enlarge the volume and the PVC yourself",
                ),
                None => (
                    format!("its storage class {class} does not exist"),
                    "create the class, with allowVolumeExpansion: true",
                ),
            };
            let message = format!(
                "{component}: {} should grow to {size}, but {why}. The volumes stay as they are: set storage.size back, or {remedy}.",
                claim.name_any()
            );
            let refusal = Finding::new(reason::VOLUME_EXPANSION_UNSUPPORTED, message);
            cloud.findings.push(refusal);
        }
    }
    Ok(actions)
}

/// Reports the first disk that has not grown to `storage.size` yet. If its storage keeps failing, a person is needed.
pub fn find_small(cloud: &ValidatedCloud, world: &World) -> Vec<Finding> {
    let mut components = [Component::ZooKeeper, Component::Master].into_iter();
    let found = components.find_map(|component| {
        let size = units(&cloud.storage(component)?.size.0)?;
        // If the size was set back, the claim still requests what its storage has refused.
        let is_small =
            |claim: &&PersistentVolumeClaim| capacity(claim).and_then(units).is_some_and(|own| own < size);
        let mut claims = world.objects.claims_of(component).filter(is_small);
        let (claim, what) = claims.find_map(|claim| Some((claim, growing(claim)?)))?;
        let refusal = lasting(claim, world, |type_| type_.ends_with("ResizeError")).map(|_| {
            let message =
                format!("{component}: {what}. Set storage.size back, or fix the problem that the storage provider reports.");
            Finding::new(reason::VOLUME_EXPANSION_UNSUPPORTED, message)
        });
        Some(
            refusal
                .into_iter()
                .chain([Finding::under_way(component, what)])
                .collect(),
        )
    });
    found.unwrap_or_default()
}

/// Since when a claim has had a condition, if that is [`TIME_TO_GROW`] ago or longer. `is_it` recognises the condition's type.
fn lasting(claim: &PersistentVolumeClaim, world: &World, is_it: fn(&str) -> bool) -> Option<Timestamp> {
    let mut conditions = claim.status.as_ref()?.conditions.iter().flatten();
    let condition = conditions.find(|c| is_it(&c.type_) && c.status == "True")?;
    let since = condition.last_transition_time.as_ref()?.0;
    (world.now.duration_since(since) >= TIME_TO_GROW).then_some(since)
}

/// Whether a member's disk only grows when a new pod mounts it. Most storage grows under a running pod within minutes, with the same
/// condition until then. A pod that came later would be replaced for nothing.
pub fn grows_with_new_pod(pod: &Pod, world: &World) -> bool {
    let waits = |claim: &PersistentVolumeClaim| {
        let since = lasting(claim, world, |type_| type_ == "FileSystemResizePending");
        let created = pod.creation_timestamp();
        since.is_some_and(|since| created.is_some_and(|created| created.0 < since))
    };
    let disk = world.objects.disk_of(pod);
    disk.is_some_and(|claim| waits(claim) && growing(claim).is_some())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::state::fixtures::{enlarged_disk, live, valid_cloud};

    #[test]
    fn only_smaller_disks_are_touched() {
        let mut cloud = valid_cloud(json!({"zookeeper": {"storage": {"size": "10Gi"}}}));
        let claim = |name: &str, size: &str, class: &str, phase: &str| {
            live(json!({
                "metadata": {"name": name, "labels": {"app.kubernetes.io/component": "zookeeper"}},
                "spec": {"storageClassName": class, "resources": {"requests": {"storage": size}}},
                "status": {"phase": phase},
            }))
        };
        let mut world = World::default();
        world.objects.claims = vec![
            claim("same", "10Gi", "grows", "Bound"),
            claim("new", "5Gi", "grows", "Pending"),
            claim("small", "5Gi", "grows", "Bound"),
            claim("fixed", "5Gi", "fixed", "Bound"),
            claim("orphaned", "5Gi", "gone", "Bound"),
            claim("manual", "5Gi", "", "Bound"),
            claim("large", "20Gi", "grows", "Bound"),
        ];
        let unknown = enlarge(&mut cloud, &world).unwrap_err();
        assert_eq!(unknown, Question::StorageClass("grows".to_owned()));
        world.answers.storage_classes = [
            ("grows", Some(true)),
            ("fixed", Some(false)),
            ("gone", None),
            ("", None),
        ]
        .map(|(name, grows)| (name.to_owned(), grows))
        .into();
        let actions = enlarge(&mut cloud, &world).unwrap();
        let actions: Vec<_> = actions.iter().map(ToString::to_string).collect();
        assert_eq!(actions, ["enlarge PersistentVolumeClaim small to 10Gi"]);
        let refused: Vec<_> = cloud
            .findings
            .iter()
            .map(|refusal| refusal.message.as_str())
            .collect();
        assert_eq!(refused.len(), 3, "{refused:?}");
        for (refusal, words) in refused.iter().zip([
            "storage class fixed does not allow expansion",
            "storage class gone does not exist",
            "it has no storage class",
        ]) {
            assert!(refusal.contains(words), "{refusal}");
        }
    }

    #[test]
    fn a_storage_that_keeps_failing_needs_a_person() {
        let at = |second: i64| Timestamp::from_second(second).unwrap().to_string();
        let failed = json!({"type": "ControllerResizeError", "status": "True", "message": "quota exceeded", "lastTransitionTime": at(0)});
        // The size in the spec, the time, whether the cloud waits, and whether it needs a person.
        for (size, now, waits, needs_person) in [
            ("2Gi", 299, true, false),
            ("2Gi", 300, true, true),
            ("1Gi", 300, false, false),
        ] {
            let cloud = valid_cloud(json!({"zookeeper": {"storage": {"size": size}}}));
            let mut world = World {
                now: Timestamp::from_second(now).unwrap(),
                ..World::default()
            };
            world.objects.claims = vec![enlarged_disk("2Gi", "1Gi", &failed)];
            let findings = find_small(&cloud, &world);
            assert_eq!(findings.iter().any(Finding::is_under_way), waits, "{size} {now}");
            assert_eq!(
                findings.iter().any(|finding| finding.needs_person),
                needs_person,
                "{size} {now}"
            );
        }
    }

    #[test]
    fn a_pod_is_replaced_if_its_disk_only_grows_when_it_is_mounted() {
        let at = |second: i64| Timestamp::from_second(second).unwrap();
        // When the pod was created, when the volume began to wait for a mount, now, and whether the pod is replaced.
        for (created, since, now, expected) in
            [(0, 100, 399, false), (0, 100, 400, true), (200, 100, 1000, false)]
        {
            let pending = json!({"type": "FileSystemResizePending", "status": "True", "lastTransitionTime": at(since).to_string()});
            let mut world = World {
                now: at(now),
                ..World::default()
            };
            world.objects.claims = vec![enlarged_disk("2Gi", "1Gi", &pending)];
            let pod = json!({"metadata": {"name": "c-zk-0", "creationTimestamp": at(created).to_string()}});
            let pod: Pod = serde_json::from_value(pod).unwrap();
            assert_eq!(
                grows_with_new_pod(&pod, &world),
                expected,
                "{created} {since} {now}"
            );
            let has_grown = json!({"type": "Resizing", "status": "True"});
            world.objects.claims = vec![enlarged_disk("2Gi", "2Gi", &has_grown)];
            assert!(!grows_with_new_pod(&pod, &world));
        }
    }
}
