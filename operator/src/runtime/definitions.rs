//! Protects the CustomResourceDefinitions when the operator is uninstalled, because deleting a definition deletes all its objects. `kubectl
//! delete -k` deletes everything in the manifests, including the definitions, so the policy that prevents this is not in the manifests.

use std::time::Duration;

use k8s_openapi::api::admissionregistration::v1::{
    ValidatingAdmissionPolicy, ValidatingAdmissionPolicyBinding,
};
use kube::api::{DeleteParams, Patch, PatchParams};
use kube::{Api, Client, Error};
use mesoscloud_common::cloud::names::MANAGER;
use mesoscloud_crds::{DEFINITION_POLICY, FORMER_DEFINITION_POLICY, GROUP};
use serde_json::json;
use tokio::time::sleep;

/// Pause before a failed request is retried.
const PAUSE: Duration = Duration::from_secs(5);

/// Makes the API server refuse to delete the definitions. Returns when this is set up, or not allowed.
pub async fn protect(client: &Client) {
    loop {
        match apply(client).await {
            Ok(()) => return,
            Err(Error::Api(status)) if (400..429).contains(&status.code) => {
                tracing::warn!(%status, "the CustomResourceDefinition of MesosCloud is not protected: deleting it would \
                    delete every cloud");
                return;
            }
            Err(error) => tracing::warn!(%error, "the API server does not respond"),
        }
        sleep(PAUSE).await;
    }
}

async fn apply(client: &Client) -> Result<(), Error> {
    let policies = Api::<ValidatingAdmissionPolicy>::all(client.clone());
    let bindings = Api::<ValidatingAdmissionPolicyBinding>::all(client.clone());
    let params = PatchParams::apply(MANAGER).force();
    let policy = json!({
        "apiVersion": "admissionregistration.k8s.io/v1",
        "kind": "ValidatingAdmissionPolicy",
        "metadata": {"name": DEFINITION_POLICY},
        "spec": {
            "matchConstraints": {"resourceRules": [{
                "apiGroups": ["apiextensions.k8s.io"],
                "apiVersions": ["*"],
                "operations": ["DELETE"],
                "resources": ["customresourcedefinitions"],
            }]},
            // Matching by name is not enough: a request that deletes all definitions at once has none.
            "matchConditions": [{"name": "own", "expression": format!("oldObject.spec.group == '{GROUP}'")}],
            "validations": [{
                "expression": "false",
                "message": format!(
                    "this definition stays when the operator is uninstalled, because every MesosCloud or MarathonApp would be deleted with it. \
                     To delete them all, first delete the ValidatingAdmissionPolicyBinding {DEFINITION_POLICY}"
                ),
            }],
        },
    });
    policies
        .patch(DEFINITION_POLICY, &params, &Patch::Apply(policy))
        .await?;
    let binding = json!({
        "apiVersion": "admissionregistration.k8s.io/v1",
        "kind": "ValidatingAdmissionPolicyBinding",
        "metadata": {"name": DEFINITION_POLICY},
        "spec": {"policyName": DEFINITION_POLICY, "validationActions": ["Deny"]},
    });
    bindings
        .patch(DEFINITION_POLICY, &params, &Patch::Apply(binding))
        .await?;
    let params = DeleteParams::default();
    for former in [
        bindings.delete(FORMER_DEFINITION_POLICY, &params).await.map(drop),
        policies.delete(FORMER_DEFINITION_POLICY, &params).await.map(drop),
    ] {
        match former {
            Err(Error::Api(status)) if status.is_not_found() => {}
            done => done?,
        }
    }
    Ok(())
}
