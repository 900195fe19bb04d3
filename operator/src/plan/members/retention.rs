//! Which disks a recreated cloud adopts, and when disks are deleted: with the cloud, or with a member that the spec removes, if
//! `storage.reclaim` says so. If a user scales or deletes a StatefulSet, its disks stay.

use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use kube::{Resource as _, ResourceExt as _};
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::names::{LEFT_OVER_ANNOTATION, ordinal};
use mesoscloud_crds::spec::Reclaim;
use serde_json::json;

use super::size::SizeStep;
use crate::state::action::{Action, Desired, Reference};
use crate::state::disk::is_left_over;
use crate::state::validate::ValidatedCloud;
use crate::state::world::Objects;

/// The disks of a component's present and former members, by ordinal.
pub fn disks(objects: &Objects, component: Component) -> impl Iterator<Item = (i32, &PersistentVolumeClaim)> {
    let claims = objects.claims_of(component);
    claims.filter_map(|claim| Some((ordinal(&claim.name_any())?, claim)))
}

/// Whether a cloud without members can adopt this disk, because it is neither outdated nor about to be deleted.
pub fn is_found(claim: &PersistentVolumeClaim, cloud: &OwnerReference) -> bool {
    !is_left_over(claim) && why_deleted(claim, cloud).is_none()
}

/// Why Kubernetes will delete the disk anyway, if it will.
fn why_deleted(claim: &PersistentVolumeClaim, cloud: &OwnerReference) -> Option<String> {
    let name = claim.name_any();
    if claim.metadata.deletion_timestamp.is_some() {
        return Some(format!("waiting until {name} is deleted"));
    }
    let owners = claim.owner_references();
    let owner = owners.first()?;
    (owners.iter().all(|owner| owner.uid != cloud.uid)).then(|| {
        let OwnerReference { kind, name: of, .. } = owner;
        format!("waiting until {name} is deleted, which belongs to a former {kind} {of}")
    })
}

/// What has to happen to these disks before a StatefulSet with this many `members` is created, which would adopt them.
pub fn clear_way<'a>(
    mut disks: impl Iterator<Item = (i32, &'a PersistentVolumeClaim)>,
    members: i32,
    cloud: &OwnerReference,
) -> SizeStep {
    let in_the_way = disks.find(|(n, claim)| *n < members && !is_found(claim, cloud));
    in_the_way.map_or(SizeStep::Done, |(n, claim)| {
        why_deleted(claim, cloud).map_or(SizeStep::DeleteDisk(n), SizeStep::Wait)
    })
}

/// What has to change about a disk of a component that has this many `members`.
///
/// The disk of a removed member is outdated. It is marked, so that a recreated cloud does not adopt it.
pub fn retain(
    (ordinal, claim): (i32, &PersistentVolumeClaim),
    members: i32,
    reclaim: Reclaim,
    cloud: &ValidatedCloud,
) -> Vec<Action> {
    if claim.metadata.deletion_timestamp.is_some() {
        return Vec::new();
    }
    let is_former = ordinal >= members;
    if is_former && reclaim == Reclaim::Delete {
        return vec![Action::DeleteDisk(Reference::to(claim))];
    }
    let mark = (is_former != is_left_over(claim)).then(|| {
        let mark = is_former.then(|| "true".to_owned());
        Action::Annotate(Reference::to(claim), LEFT_OVER_ANNOTATION, mark)
    });
    let owner = match reclaim {
        Reclaim::Retain => release(claim, cloud),
        Reclaim::Delete => (!cloud.owns(claim)).then(|| own(claim, Some(&cloud.owner))),
    };
    mark.into_iter().chain(owner).collect()
}

/// Lets a disk stay that Kubernetes would delete with the cloud.
pub fn release(claim: &PersistentVolumeClaim, cloud: &ValidatedCloud) -> Option<Action> {
    let goes_with_cloud = cloud.owns(claim) && claim.metadata.deletion_timestamp.is_none();
    goes_with_cloud.then(|| own(claim, None))
}

/// Whether this action decides which disks stay, and count, if the cloud is deleted now. It has to be carried out in a paused cloud too:
/// after the deletion it would be too late.
pub fn is_for_deletion(action: &Action) -> bool {
    match action {
        Action::Annotate(_, name, _) => *name == LEFT_OVER_ANNOTATION,
        Action::Apply(desired) => {
            let owners = &desired.content["metadata"]["ownerReferences"];
            desired.resource.kind == PersistentVolumeClaim::kind(&()) && *owners == json!([])
        }
        _ => false,
    }
}

/// Sets the disk's owner, or removes the one that the operator has set: server-side apply removes fields that are no longer applied.
fn own(claim: &PersistentVolumeClaim, owner: Option<&OwnerReference>) -> Action {
    let owner = owner.map(|owner| OwnerReference {
        // The claim's controller is the StatefulSet's.
        controller: None,
        block_owner_deletion: None,
        ..owner.clone()
    });
    let Reference {
        resource,
        component,
        name,
        uid,
    } = Reference::to(claim);
    let content = json!({
        "apiVersion": PersistentVolumeClaim::api_version(&()), "kind": PersistentVolumeClaim::kind(&()),
        "metadata": {"name": name, "uid": uid, "ownerReferences": owner.as_slice()},
    });
    Action::Apply(Desired {
        resource,
        component,
        name,
        content,
        address: None,
        is_new: false,
    })
}

#[cfg(test)]
mod tests {
    use mesoscloud_support::objects::typed;

    use super::*;
    use crate::state::fixtures::valid_cloud;

    /// A disk, as these words describe it.
    fn disk(words: &str) -> PersistentVolumeClaim {
        let owner = |(_, uid)| json!({"apiVersion": "v1", "kind": "MesosCloud", "name": "blue", "uid": uid});
        let owners = [("now", "1"), ("former", "0")].into_iter();
        let owners = owners.filter(|(word, _)| words.contains(word));
        let mut claim: PersistentVolumeClaim = typed(json!({
            "metadata": {"name": "disk", "ownerReferences": owners.map(owner).collect::<Vec<_>>()},
        }));
        if words.contains("marked") {
            let mark = (LEFT_OVER_ANNOTATION.to_owned(), "true".to_owned());
            claim.annotations_mut().extend([mark]);
        }
        if words.contains("deleted") {
            claim.metadata.deletion_timestamp = typed(json!("2026-01-01T00:00:00Z"));
        }
        claim
    }

    #[test]
    fn a_new_set_adopts_only_disks_that_stay_and_are_current() {
        let cloud = valid_cloud(json!({}));
        let wait = |why: &str| SizeStep::Wait(format!("waiting until disk is deleted{why}"));
        let table = [
            ("", SizeStep::Done),
            ("now", SizeStep::Done),
            ("now former", SizeStep::Done),
            ("marked", SizeStep::DeleteDisk(2)),
            ("marked deleted", wait("")),
            ("deleted", wait("")),
            ("former", wait(", which belongs to a former MesosCloud blue")),
        ];
        for (words, expected) in table {
            let disk = disk(words);
            let next = |members| clear_way([(2, &disk)].into_iter(), members, &cloud.owner);
            assert_eq!(next(3), expected, "{words}");
            assert_eq!(next(2), SizeStep::Done, "{words}");
        }
    }

    #[test]
    fn a_disk_stays_as_long_as_its_member_unless_it_is_retained() {
        let cloud = valid_cloud(json!({}));
        let mark = "annotate PersistentVolumeClaim disk with mesoscloud.io/left-over=true";
        let unmark = "remove the annotation mesoscloud.io/left-over from PersistentVolumeClaim disk";
        let delete = "delete PersistentVolumeClaim disk, which a former member has left behind";
        let own = "change PersistentVolumeClaim disk";
        // What the disk is like; what is done if it is a current member's, and a former one's.
        let table = [
            (Reclaim::Retain, "", vec![], vec![mark]),
            (Reclaim::Retain, "marked", vec![unmark], vec![]),
            (Reclaim::Retain, "now", vec![own], vec![mark, own]),
            (Reclaim::Retain, "deleted", vec![], vec![]),
            (Reclaim::Delete, "", vec![own], vec![delete]),
            (Reclaim::Delete, "now", vec![], vec![delete]),
            (Reclaim::Delete, "marked now", vec![unmark], vec![delete]),
            (Reclaim::Delete, "deleted", vec![], vec![]),
        ];
        for (reclaim, words, current, former) in table {
            for (members, expected) in [(3, current), (2, former)] {
                let actions = retain((2, &disk(words)), members, reclaim, &cloud);
                let actions: Vec<_> = actions.iter().map(ToString::to_string).collect();
                assert_eq!(actions, expected, "{reclaim:?} {words} {members}");
            }
        }
    }
}
