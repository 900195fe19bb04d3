//! The custom resources `MesosCloud` and `MarathonApp`: their types, defaults and validation rules.
//!
//! Validation rules are CEL expressions beside the fields they check. The API server enforces them, and `mesoscloud-operator render`
//! evaluates them without one. The generated YAML is beside this crate's manifest.

pub mod app;
pub mod named_objects;
pub mod quantity;
pub mod reference;
pub mod spec;
pub mod status;

pub use app::{MarathonApp, MarathonAppSpec, MarathonAppStatus};
pub use spec::{MesosCloud, MesosCloudSpec};
pub use status::MesosCloudStatus;

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::{
    CustomResourceDefinition, JSON, JSONSchemaProps,
};
use kube::CustomResourceExt as _;
use serde_json::json;

/// The API group of every kind this project defines.
pub const GROUP: &str = "mesoscloud.io";
/// Name of the ValidatingAdmissionPolicy, and of its binding, that keeps the definitions from being deleted.
pub const DEFINITION_POLICY: &str = "mesoscloud-keep-clouds";
/// Name of the policy in the manifests of 0.1.0, which was deleted with the operator.
pub const FORMER_DEFINITION_POLICY: &str = "mesoscloud-definition";
/// Address of the page that begins with a symptom and says what to type. Alerts, events and `kubectl mesos status` lead there.
pub const TROUBLESHOOTING: &str = concat!(env!("CARGO_PKG_REPOSITORY"), "/blob/HEAD/docs/troubleshooting.md");
/// Address of the page with the steps from one version of Mesos or Marathon to another.
pub const UPGRADING: &str = concat!(env!("CARGO_PKG_REPOSITORY"), "/blob/HEAD/docs/upgrading.md");
/// Address of the page about the takeover from the original Marathon.
pub const TAKEOVER: &str = concat!(env!("CARGO_PKG_REPOSITORY"), "/blob/HEAD/docs/takeover.md");

/// The CustomResourceDefinition of `MesosCloud`, as it is installed.
pub fn definition() -> CustomResourceDefinition {
    keep_on_uninstall(with_initial_status(MesosCloud::crd()))
}

/// The CustomResourceDefinition of `MarathonApp`, as it is installed.
pub fn app_definition() -> CustomResourceDefinition {
    keep_on_uninstall(with_initial_status(MarathonApp::crd()))
}

/// Makes Helm, Flux and Argo CD leave the definition in the cluster when they delete the operator, or when a newer release lacks it.
fn keep_on_uninstall(mut definition: CustomResourceDefinition) -> CustomResourceDefinition {
    let annotations = [
        ("helm.sh/resource-policy", "keep"),
        ("kustomize.toolkit.fluxcd.io/prune", "disabled"),
        ("argocd.argoproj.io/sync-options", "Delete=false,Prune=false"),
    ];
    let annotations = annotations.map(|(name, value)| (name.to_owned(), value.to_owned()));
    definition.metadata.annotations = Some(annotations.into());
    definition
}

/// Gives new objects a status that describes no generation. Without it, tools that use kstatus, such as Flux, would consider an
/// object ready before the operator has seen it.
fn with_initial_status(mut definition: CustomResourceDefinition) -> CustomResourceDefinition {
    let versions = definition.spec.versions.iter_mut();
    for schema in versions.filter_map(|version| version.schema.as_mut()?.open_api_v3_schema.as_mut()) {
        if let Some(status) = status(schema) {
            status.default = Some(JSON(json!({"observedGeneration": -1})));
        }
    }
    definition
}

fn status(schema: &mut JSONSchemaProps) -> Option<&mut JSONSchemaProps> {
    schema.properties.as_mut()?.get_mut("status")
}
