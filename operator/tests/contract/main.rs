//! What the releases in `releases/` offered still works. The metrics are tested next to their definitions, the command lines of the other
//! programs in their own crates, and stored objects in `apiserver/earlier_releases.rs`.

#![allow(clippy::unwrap_used, clippy::panic)]

mod messages;
mod rendered;

use std::collections::BTreeMap;

use mesoscloud_support::released::{Contract, assert_kept, command_line, repository, schema, sources};
use serde_json::{Value, json};

#[test]
fn every_command_is_accepted() {
    command_line::assert_accepts_released(env!("CARGO_BIN_EXE_mesoscloud-operator").as_ref());
}

#[test]
fn every_name_route_alert_chart_value_and_make_target_exists() {
    let now = sources::contract(&repository());
    for kind in ["route ", "alert ", "value ", "target "] {
        assert_kept(kind, |line| now.contains(line));
    }
    let names = sources::names(&repository());
    assert_kept("name ", |line| names.contains(line.trim_start_matches("name ")));
}

fn schemas() -> Contract {
    let definitions = [mesoscloud_crds::definition(), mesoscloud_crds::app_definition()];
    definitions
        .iter()
        .flat_map(|definition| schema::contract(&json!(definition)))
        .collect()
}

#[test]
fn every_printer_column_is_in_its_place() {
    let now = schemas();
    assert_kept("column ", |line| now.contains(line));
}

#[test]
fn every_field_accepts_what_it_accepted() {
    let now = schemas();
    let now: BTreeMap<_, _> = now.iter().filter_map(|line| line.split_once(": ")).collect();
    assert_kept("field ", |line| {
        let (field, released) = line.split_once(": ").unwrap();
        now.get(field)
            .is_some_and(|now| accepts_all(&now.parse().unwrap(), &released.parse().unwrap()))
    });
}

/// Whether a field accepts every value that it accepted, and means the same if it is left out.
fn accepts_all(now: &Value, released: &Value) -> bool {
    let least = |schema: &Value, name: &str| schema[name].as_f64().unwrap_or(f64::NEG_INFINITY);
    let most = |schema: &Value, name: &str| schema[name].as_f64().unwrap_or(f64::INFINITY);
    let has_all = |all: &Value, some: &Value| {
        let all = all.as_array();
        some.as_array()
            .into_iter()
            .flatten()
            .all(|one| all.is_some_and(|all| all.contains(one)))
    };
    ["type", "default", "x-kubernetes-int-or-string"]
        .iter()
        .all(|name| now[name] == released[name])
        && ["minimum", "minLength", "minItems"]
            .iter()
            .all(|name| least(now, name) <= least(released, name))
        && ["maximum", "maxLength", "maxItems", "maxProperties"]
            .iter()
            .all(|name| most(now, name) >= most(released, name))
        && ["nullable", "x-kubernetes-preserve-unknown-fields"]
            .iter()
            .all(|name| now[name] == true || released[name] != true)
        && (now["pattern"].is_null() || now["pattern"] == released["pattern"])
        && (now["enum"].is_null() || has_all(&now["enum"], &released["enum"]))
        && has_all(&released["required"], &now["required"])
}

#[test]
fn a_narrower_field_is_noticed() {
    let released = json!({"type": "integer", "default": 2, "minimum": 1, "maximum": 9, "enum": [1, 2]});
    let table = [
        (
            json!({"type": "integer", "default": 2, "minimum": 0, "enum": [1, 2, 3]}),
            true,
        ),
        (json!({"type": "integer", "default": 2}), true),
        (json!({"type": "string", "default": 2}), false),
        (json!({"type": "integer", "default": 3}), false),
        (json!({"type": "integer", "default": 2, "minimum": 2}), false),
        (json!({"type": "integer", "default": 2, "maximum": 8}), false),
        (json!({"type": "integer", "default": 2, "enum": [1]}), false),
        (
            json!({"type": "integer", "default": 2, "required": ["name"]}),
            false,
        ),
        (json!({"type": "integer", "default": 2, "pattern": "^a$"}), false),
    ];
    for (now, expected) in table {
        assert_eq!(accepts_all(&now, &released), expected, "{now}");
    }
}
