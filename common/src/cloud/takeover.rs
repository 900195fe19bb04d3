//! What the operator and `kubectl mesos` agree on for a change of `spec.marathon.implementation`.

/// The value of the label `app.kubernetes.io/component` of the Jobs that make the change, and of their pods.
pub const COMPONENT: &str = "takeover";
/// Annotation of a MesosCloud: the code that the condition `Stalled` has named. It approves the way back to the original Marathon.
pub const APPROVAL_ANNOTATION: &str = "mesoscloud.io/revert-takeover";
