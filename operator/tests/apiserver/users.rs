//! A cloud runs pods on behalf of whoever creates it. So only those who may create pods themselves may create clouds. The same admission
//! policy checks the variables of apps.

use k8s_openapi::api::rbac::v1::ClusterRoleBinding;
use kube::api::{Patch, PatchParams, PostParams};
use kube::{Api, Client, ResourceExt as _};
use mesoscloud_crds::{MarathonApp, MesosCloud};
use mesoscloud_support::eventually;
use mesoscloud_support::objects::{create_object, declared_app, patch_object};
use serde_json::{Value, json};

use crate::server::{ApiServer, DRY_RUN, PATIENCE, apply, cloud, create_namespace, manifest_objects};

const MANIFEST: &str = include_str!("../../../manifests/operator/operator.yaml");
/// Of these, the objects that are about users.
const NAMES: [&str; 3] = ["mesoscloud-view", "mesoscloud-edit", "mesoscloud-users"];
const REFUSAL: &str = "may create pods and services in this namespace themselves";

#[tokio::test(flavor = "multi_thread")]
async fn only_those_who_may_create_pods_may_create_clouds() {
    let (server, admin) = ApiServer::shared().await;
    create_namespace(&admin, "estate").await;
    install_policy(&admin).await;
    // Gives a user these ClusterRoles, and returns how this user reaches clouds.
    let create_user = async |name: &str, roles: &[&str]| {
        for role in roles {
            let binding = json!({
                "metadata": {"name": format!("{name}-{}", role.replace(':', "-"))},
                "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": role},
                "subjects": [{"apiGroup": "rbac.authorization.k8s.io", "kind": "User", "name": name}],
            });
            let bindings = Api::<ClusterRoleBinding>::all(admin.clone());
            create_object(&bindings, binding).await.unwrap();
        }
        let mut config = server.config().await;
        config.auth_info.impersonate = Some(name.to_owned());
        Api::<MesosCloud>::namespaced(Client::try_from(config).unwrap(), "estate")
    };
    // Kubernetes' own role `edit` consists of `system:aggregate-to-edit`.
    let editor = create_user("editor", &["mesoscloud-edit", "system:aggregate-to-edit"]).await;
    let limited = create_user("limited", &["mesoscloud-edit"]).await;

    let new = cloud("estate", "blue", json!({}));
    // The API server enforces a new policy only after some moments, and does not report when.
    let refusal = eventually("the policy refuses a cloud", PATIENCE, async || {
        limited.create(&DRY_RUN, &new).await.err()
    });
    let refusal = refusal.await.to_string();
    assert!(refusal.contains(REFUSAL), "{refusal}");

    editor.create(&PostParams::default(), &new).await.unwrap();
    let change = async |clouds: &Api<MesosCloud>, patch: Value| {
        let changed = patch_object(clouds, "blue", patch).await;
        changed.map(drop).map_err(|error| error.to_string())
    };
    let images = json!({"spec": {"slaves": {"image": "elsewhere/mesos-slave:1"}}});
    let refused = change(&limited, images.clone()).await.unwrap_err();
    assert!(refused.contains(REFUSAL), "{refused}");
    assert_eq!(change(&editor, images).await, Ok(()));
    // The garbage collector makes such changes, and must not be refused.
    let metadata = json!({"metadata": {"finalizers": ["foregroundDeletion"]}});
    assert_eq!(change(&limited, metadata).await, Ok(()));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_variable_is_a_string_or_a_reference_to_a_secret() {
    let (_server, admin) = ApiServer::shared().await;
    create_namespace(&admin, "variable-types").await;
    install_policy(&admin).await;
    let apps = Api::<MarathonApp>::namespaced(admin, "variable-types");
    let stored = async |env: &Value| {
        let app = declared_app("db", "blue", json!({"id": "/db", "env": env}));
        let params = PatchParams::apply("test").dry_run();
        let applied = apps.patch("db", &params, &Patch::Apply(app)).await;
        applied
            .map(|app| app.spec.app["env"].clone())
            .map_err(|error| error.to_string())
    };
    for value in [
        json!(8080),
        json!(1.5),
        json!(true),
        json!(["a"]),
        json!({}),
        json!({"secret": 1}),
        json!({"secrets": "a"}),
        json!({"secret": "a", "key": "b"}),
    ] {
        let env = json!({"A": "1", "B": value});
        // The API server enforces a new policy only after some moments.
        let error = eventually(&format!("{env} is rejected"), PATIENCE, async || {
            stored(&env).await.err()
        })
        .await;
        assert!(
            error.contains("spec.app.env.B must be a string or"),
            "{env}: {error}"
        );
    }
    let references = |count: usize| {
        (0..count)
            .map(|number| (format!("V{number}"), json!({"secret": "a"})))
            .collect()
    };
    for env in [
        json!({"A": "", "B": {"secret": "password"}}),
        json!({}),
        Value::Null,
        // The most that the policy checks, and one more.
        references(2000),
        references(2001),
    ] {
        assert_eq!(stored(&env).await, Ok(env));
    }
}

async fn install_policy(admin: &Client) {
    for object in manifest_objects(MANIFEST) {
        if NAMES.contains(&object.name_any().as_str()) {
            apply(admin, &object).await;
        }
    }
}
