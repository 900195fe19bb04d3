//! The state of a member's disk, as its claim shows it.

use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::ResourceExt as _;
use mesoscloud_common::cloud::names::LEFT_OVER_ANNOTATION;
use mesoscloud_crds::quantity::units;

/// Whether the disk belonged to a removed member.
pub fn is_left_over(claim: &PersistentVolumeClaim) -> bool {
    claim.annotations().contains_key(LEFT_OVER_ANNOTATION)
}

/// What a member's disk waits for, if its volume is still smaller than its claim.
pub fn growing(claim: &PersistentVolumeClaim) -> Option<String> {
    let (capacity, requested) = (capacity(claim)?, requested(claim)?);
    if is_left_over(claim) || units(capacity)? >= units(requested)? {
        return None;
    }
    let mut conditions = claim.status.as_ref()?.conditions.iter().flatten();
    let explained = conditions.find_map(|condition| {
        let message = condition
            .message
            .as_deref()
            .filter(|message| !message.is_empty())?;
        Some(format!("{}: {message}", condition.type_))
    });
    let why = explained.unwrap_or_else(|| "its storage provider reports no reason".to_owned());
    Some(format!(
        "{} was enlarged to {requested}, but its volume still has {capacity} ({})",
        claim.name_any(),
        why.trim_end_matches('.')
    ))
}

/// The size that a claim requests.
pub fn requested(claim: &PersistentVolumeClaim) -> Option<&str> {
    let requests = claim.spec.as_ref()?.resources.as_ref()?.requests.as_ref()?;
    Some(&requests.get("storage")?.0)
}

/// The size of a claim's volume.
pub fn capacity(claim: &PersistentVolumeClaim) -> Option<&str> {
    Some(&claim.status.as_ref()?.capacity.as_ref()?.get("storage")?.0)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::state::fixtures::enlarged_disk;

    #[test]
    fn a_disk_has_grown_when_its_volume_has() {
        let refused =
            json!({"type": "ControllerResizeError", "status": "True", "message": "quota exceeded."});
        for (request, capacity, expected) in [
            ("2Gi", "2Gi", None),
            ("2Gi", "3Gi", None),
            (
                "2Gi",
                "1Gi",
                Some(
                    "data-c-zk-0 was enlarged to 2Gi, but its volume still has 1Gi (ControllerResizeError: quota exceeded)",
                ),
            ),
        ] {
            let claim = enlarged_disk(request, capacity, &refused);
            assert_eq!(growing(&claim).as_deref(), expected, "{request} {capacity}");
        }
        assert_eq!(growing(&PersistentVolumeClaim::default()), None, "not known yet");
    }
}
