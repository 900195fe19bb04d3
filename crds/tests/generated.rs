//! What is generated from the types is current, and GitOps tools can compare it. `make docs` generates it.

#![allow(clippy::unwrap_used)]

use std::collections::BTreeSet;
use std::path::Path;

use mesoscloud_crds::{MesosCloudSpec, TAKEOVER, TROUBLESHOOTING, UPGRADING};
use serde_json::{Value, json};

fn is_current(file: &str, generated: &str) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(file);
    if std::env::var_os("UPDATE_GENERATED").is_some() {
        std::fs::write(&path, generated).unwrap();
    }
    let there = std::fs::read_to_string(&path).unwrap_or_default();
    assert!(there == generated, "{file} is stale: run `make docs`");
}

#[test]
fn the_definitions_are_current() {
    for definition in [mesoscloud_crds::definition(), mesoscloud_crds::app_definition()] {
        let file = format!("crds/{}.yaml", definition.metadata.name.as_deref().unwrap());
        is_current(&file, &serde_yaml_ng::to_string(&definition).unwrap());
    }
}

#[test]
fn the_reference_is_current() {
    is_current(
        "docs/spec.md",
        &mesoscloud_crds::reference::markdown(
            &mesoscloud_crds::definition(),
            &mesoscloud_crds::app_definition(),
        ),
    );
}

/// Users of a cluster have no checkout, so descriptions and messages name pages by their address.
#[test]
fn every_address_leads_to_a_page() {
    let definitions = [mesoscloud_crds::definition(), mesoscloud_crds::app_definition()];
    let definitions = definitions.map(|definition| serde_yaml_ng::to_string(&definition).unwrap());
    let addresses = [&definitions.concat(), TROUBLESHOOTING, UPGRADING, TAKEOVER].join("\n");
    let pages: BTreeSet<_> = addresses.split("/blob/HEAD/").skip(1).collect();
    assert!(pages.len() > 3);
    for page in pages {
        let page = page.split(['>', '#', '\n']).next().unwrap();
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        assert!(root.join(page).is_file(), "there is no {page}");
    }
}

/// Argo CD compares a list as a whole. With a default that the API server adds to its items, an object would never be in sync.
#[test]
fn no_field_in_a_list_has_a_default() {
    for definition in [mesoscloud_crds::definition(), mesoscloud_crds::app_definition()] {
        for version in definition.spec.versions {
            let schema = version.schema.unwrap().open_api_v3_schema;
            refuse_defaults_in_lists(&json!(schema), &definition.spec.names.kind, false);
        }
    }
}

fn refuse_defaults_in_lists(schema: &Value, path: &str, is_in_list: bool) {
    let default = schema.get("default").filter(|_| is_in_list);
    assert_eq!(default, None, "{path} is in a list and has a default");
    let fields = schema.get("properties").and_then(Value::as_object);
    for (name, field) in fields.into_iter().flatten() {
        refuse_defaults_in_lists(field, &format!("{path}.{name}"), is_in_list);
    }
    if let Some(values) = schema.get("additionalProperties") {
        refuse_defaults_in_lists(values, &format!("{path}.*"), is_in_list);
    }
    if let Some(items) = schema.get("items") {
        refuse_defaults_in_lists(items, &format!("{path}[]"), true);
    }
}

/// The operator goes by a hash of the spec, so a field that is left out must also be serialised like one that is written out.
#[test]
fn a_field_left_out_in_a_list_means_the_same_as_before() {
    let spec = json!({
        "slaves": {"extraMounts": [{"hostPath": "/opt", "mountPath": "/opt"}]},
        "updates": {"policy": "Automatic", "windows": [{"from": "02:30", "hours": 2}]},
    });
    let spec: MesosCloudSpec = serde_json::from_value(spec).unwrap();
    let read = json!(spec);
    assert_eq!(read["slaves"]["extraMounts"][0]["readOnly"], json!(false));
    assert_eq!(read["updates"]["windows"][0]["days"], json!([]));
}
