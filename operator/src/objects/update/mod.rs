//! When a newer operator recreates the pods of a running cloud.
//!
//! The clouds' pods contain the operator's image, and a newer operator may build a different pod template from the same spec. Neither
//! restarts a pod until a user approves the update, by an annotation or by `spec.updates`. Slaves need a separate approval, because
//! their tasks end with their pods.
//!
//! Automatic updates take turns, so that a faulty version affects few clouds.

mod cause;
mod template;

use kube::ResourceExt as _;
use mesoscloud_common::cloud::component::Component;
pub use mesoscloud_common::cloud::names::{UPDATE_ANNOTATION, UPDATE_SLAVES_ANNOTATION};
use mesoscloud_crds::MesosCloud;

pub use self::cause::cause_hash;
pub use self::template::{ChosenTemplate, LivePods, OPERATOR_IMAGE, Origin, Terms, is_offered, with_image};
use crate::state::world::Turn;

/// Which pods of a cloud the running operator may recreate although only the operator has changed.
#[derive(Clone, Copy, Debug)]
pub struct Updates<'a> {
    /// Image of the running operator.
    pub image: &'a str,
    /// Whose turn it is, if the cloud is updated automatically.
    pub turn: Option<&'a Turn>,
    is_spec_new: bool,
    members_and_proxies: bool,
    slaves: bool,
}

impl<'a> Updates<'a> {
    /// Decides that for the operator with this image.
    pub fn new(cloud: &MesosCloud, image: &'a str, turn: Option<&'a Turn>) -> Self {
        let is_approved = |name| {
            cloud
                .annotations()
                .get(name)
                .is_some_and(|approved| approved == image)
        };
        Self {
            image,
            turn,
            is_spec_new: is_spec_new(cloud),
            members_and_proxies: is_approved(UPDATE_ANNOTATION) || turn == Some(&Turn::Own),
            slaves: is_approved(UPDATE_SLAVES_ANNOTATION),
        }
    }

    /// What applies to the pods of this component.
    pub fn terms(&self, component: Component) -> Terms<'a> {
        Terms {
            image: self.image,
            updates: match component {
                Component::Slave => self.slaves,
                _ => self.members_and_proxies,
            },
            is_spec_new: self.is_spec_new,
        }
    }
}

/// Whether the spec has changed since the last status.
pub fn is_spec_new(cloud: &MesosCloud) -> bool {
    let status = cloud.status.as_ref();
    status.and_then(|status| status.observed_generation) != cloud.metadata.generation
}
