//! Proxies that ask for a password and answer over HTTPS.

use k8s_openapi::api::core::v1::Secret;
use kube::api::{DeleteParams, Patch, PatchParams};
use mesoscloud_e2e::cluster::ignore_not_found;
use mesoscloud_e2e::{Cloud, Result};
use mesoscloud_support::http::User;
use serde_json::json;

/// Secret with the passwords of the users.
const USERS: &str = "bench-users";
/// Secret with the certificate.
const CERTIFICATE: &str = "bench-certificate";

/// Closes the cloud's proxies to everybody but one user, whom it returns. The change takes effect when the cloud has
/// settled.
pub async fn close(cloud: &Cloud) -> Result<User> {
    let (name, password) = ("bench", "only-for-this-benchmark");
    let certified = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()])?;
    let secrets = [
        (USERS, "Opaque", json!({name: password})),
        (
            CERTIFICATE,
            "kubernetes.io/tls",
            json!({"tls.crt": certified.cert.pem(), "tls.key": certified.signing_key.serialize_pem()}),
        ),
    ];
    for (secret, type_, content) in secrets {
        let object = json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": secret}, "type": type_,
            "stringData": content});
        let parameters = PatchParams::apply("bench-failover").force();
        let api = cloud.cluster.api::<Secret>(&cloud.namespace);
        api.patch(secret, &parameters, &Patch::Apply(object)).await?;
    }
    let proxies = json!({"users": {"name": USERS}, "certificate": {"name": CERTIFICATE}});
    cloud.patch_spec(&json!({"proxies": proxies})).await?;
    Ok(User::new(name, password, certified.cert.der().clone())?)
}

/// Removes the passwords and HTTPS again.
pub async fn open(cloud: &Cloud) -> Result {
    let proxies = json!({"users": null, "certificate": null});
    cloud.patch_spec(&json!({"proxies": proxies})).await?;
    let secrets = cloud.cluster.api::<Secret>(&cloud.namespace);
    for secret in [USERS, CERTIFICATE] {
        ignore_not_found(secrets.delete(secret, &DeleteParams::default()).await)?;
    }
    Ok(())
}
