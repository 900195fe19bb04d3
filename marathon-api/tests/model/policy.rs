//! What depends on a Marathon's settings and groups.

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::validate::Policy;
use serde_json::{Value, json};

use crate::volumes::{persistent, with_volumes};
use crate::{definition, errors};

/// The role that an app gets, or the first error.
fn admit(policy: &Policy, fields: &Value, present: Option<&App>, is_enforced: bool) -> String {
    let app = App::replace(present, None, &definition(fields)).unwrap();
    match policy.admit(app, present, !fields["role"].is_null(), is_enforced) {
        Ok(app) => app.role,
        error => errors(error).remove(0),
    }
}

#[test]
fn an_app_has_the_default_role_that_of_its_group_or_the_one_that_it_had() {
    let policy = Policy {
        default_role: "prod".to_owned(),
        ..Policy::default()
    };
    for (fields, stored, is_enforced, expected) in [
        (json!({}), None, false, "prod"),
        (
            json!({"role": "*"}),
            None,
            false,
            "/role: got *, expected one of: [prod]",
        ),
        (json!({"id": "/dev/x/a"}), None, false, "prod"),
        (json!({"id": "/dev/x/a", "role": "dev"}), None, false, "dev"),
        (
            json!({"id": "/dev/x/a", "role": "x"}),
            None,
            false,
            "/role: got x, expected one of: [prod, dev]",
        ),
        (json!({"id": "/dev/a"}), None, true, "dev"),
        (
            json!({"id": "/dev/a", "role": "prod"}),
            None,
            true,
            "/role: got prod, expected one of: [dev]",
        ),
        (
            json!({"id": "/dev/a", "role": "prod"}),
            Some("prod"),
            true,
            "prod",
        ),
        // `enforceRole` was switched on or off after the app was created.
        (json!({"id": "/dev/a"}), Some("prod"), true, "prod"),
        (json!({"id": "/dev/a"}), Some("dev"), false, "dev"),
        (json!({"id": "/dev/a", "role": "dev"}), Some("prod"), true, "dev"),
        (
            json!({"id": "/dev/a", "role": "prod"}),
            Some("dev"),
            false,
            "prod",
        ),
        (json!({}), Some("*"), false, "*"),
        (json!({"role": "*"}), Some("*"), false, "*"),
        (json!({"role": "prod"}), Some("*"), false, "prod"),
        (
            json!({"acceptedResourceRoles": ["*", "prod"]}),
            None,
            false,
            "prod",
        ),
        (
            json!({"acceptedResourceRoles": ["dev"]}),
            None,
            false,
            "/acceptedResourceRoles: acceptedResourceRoles can only contain * and prod",
        ),
    ] {
        let present = stored.map(|role: &str| App {
            role: role.to_owned(),
            ..App::default()
        });
        assert_eq!(
            admit(&policy, &fields, present.as_ref(), is_enforced),
            expected,
            "{fields} {stored:?}"
        );
    }
}

#[test]
fn settings_keep_out_new_volumes_and_secrets_but_not_stored_ones() {
    let mut fields = with_volumes(&json!([persistent("data", &json!({"size": 1}))]));
    let policy = |default_role: &str, has_secrets, has_ephemeral_agents| Policy {
        default_role: default_role.to_owned(),
        has_secrets,
        has_ephemeral_agents,
        ..Policy::default()
    };
    let refusing = [
        (
            policy("*", true, false),
            "/role: Resident apps cannot have the role *",
        ),
        (policy("prod", false, false), "/secrets: secrets are not enabled"),
        (
            policy("prod", true, true),
            "/container/volumes: this Marathon's agents lose their disks",
        ),
    ];
    for (policy, expected) in &refusing {
        let found = admit(policy, &fields, None, false);
        assert!(found.starts_with(expected), "{found}");
    }
    fields["role"] = json!("prod");
    let stored = App::read(None, None, &definition(&fields)).unwrap();
    fields["instances"] = json!(2);
    for (policy, _) in &refusing {
        assert_eq!(admit(policy, &fields, Some(&stored), false), "prod");
    }
}
