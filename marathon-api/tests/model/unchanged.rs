//! A definition that leaves something open keeps what an earlier version made of it, and one that spells it out changes it.

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::takeover::read_definition;
use serde_json::{Value, json};

use crate::{definition, patch, put, with_fields};

#[test]
fn uris_are_unpacked_if_any_version_unpacks_them() {
    for (uri, is_unpacked) in [
        ("http://a/app.tar", true),
        ("http://a/data.gz", true),
        ("http://a/app.tar.gz?signature=x.y", true),
        ("http://a/app.zip#part", true),
        ("http://a/get?file=app.zip", true),
        ("http://a/get?file=app.tar", false),
        ("http://a/app.tar/run.sh", false),
        ("http://a/app.jar", false),
    ] {
        let app = put(None, &definition(&json!({"uris": [uri]}))).unwrap();
        assert_eq!(app.fetch[0].extract, is_unpacked, "{uri}");
    }
}

#[test]
fn a_stored_uri_is_unpacked_as_before_until_fetch_says_otherwise() {
    for (uri, was_unpacked, is_unpacked) in [
        ("http://a/app.tar", false, false),
        ("http://a/app.tar", true, true),
        ("http://a/app.tgz?signature=x", false, false),
        ("http://a/get?file=app.zip", false, false),
        ("http://a/get?file=app.zip", true, true),
        // No version made this of `uris`, so the definition has changed.
        ("http://a/app.tgz", false, true),
    ] {
        let fetch = |extract| json!({"fetch": [{"uri": uri, "extract": extract}]});
        let stored = put(None, &definition(&fetch(was_unpacked))).unwrap();
        for (fields, expected) in [
            (json!({"uris": [uri]}), is_unpacked),
            (json!({"uris": [uri], "cmd": "y"}), is_unpacked),
            (fetch(!was_unpacked), !was_unpacked),
        ] {
            for app in [put(Some(&stored), &definition(&fields)), patch(&stored, &fields)] {
                assert_eq!(app.unwrap().fetch[0].extract, expected, "{fields} {was_unpacked}");
            }
        }
    }
}

#[test]
fn an_earlier_default_stays_unless_the_definition_changes() {
    let unreachable =
        |inactive, expunge| json!({"inactiveAfterSeconds": inactive, "expungeAfterSeconds": expunge});
    for (field, earlier, today, other) in [
        ("maxLaunchDelaySeconds", json!(3600), json!(300), json!(60)),
        (
            "unreachableStrategy",
            unreachable(300, 600),
            unreachable(0, 0),
            unreachable(300, 900),
        ),
        (
            "portDefinitions",
            json!([{}]),
            json!([{"name": "default"}]),
            json!([{"name": "web"}]),
        ),
        (
            "portDefinitions",
            json!([]),
            json!([{"name": "default"}]),
            json!([{}, {}]),
        ),
    ] {
        let with = |value: &Value| put(None, &definition(&json!({field: value}))).unwrap();
        for (stored, fields, expected) in [
            (&earlier, json!({}), &earlier),
            (&earlier, json!({"instances": 5}), &earlier),
            (&earlier, json!({"cmd": "y"}), &today),
            (&earlier, json!({field: today}), &today),
            (&other, json!({}), &today),
        ] {
            let app = put(Some(&with(stored)), &definition(&fields)).unwrap();
            assert_eq!(
                app.to_json()[field],
                with(expected).to_json()[field],
                "{stored} {fields}"
            );
        }
    }
}

#[test]
fn a_partial_update_keeps_a_port_that_looks_like_the_earlier_default() {
    let stored = put(None, &definition(&json!({"ports": [8080]}))).unwrap();
    assert!(
        patch(&stored, &json!({"instances": 2}))
            .unwrap()
            .runs_like(&stored)
    );
}

#[test]
fn the_ports_of_a_bridged_app_without_mappings_stay_as_they_are_stored() {
    let container = json!({"docker": {"image": "i", "network": "BRIDGE"}});
    let file = definition(&json!({"container": container, "ports": [8080]}));
    let shown = with_fields(
        file.clone(),
        &json!({"portDefinitions": [{"port": 8080}], "version": "2016-05-01T10:00:00.000Z"}),
    );
    let taken_over = read_definition(&shown, None).unwrap();
    assert_eq!(taken_over.service_ports(), [8080]);
    // Like 1.11, this Marathon gives a new app the default mapping.
    let mut created: App = put(None, &file).unwrap();
    created.service_ports_mut().for_each(|port| *port = 10_003);
    let changed = with_fields(file.clone(), &json!({"cmd": "y"}));
    for file in [&file, &changed] {
        assert_eq!(
            put(Some(&taken_over), file).unwrap().container,
            taken_over.container
        );
        assert_eq!(
            put(Some(&created), file).unwrap().container,
            put(None, file).unwrap().container
        );
    }
}

#[test]
fn the_order_of_accepted_roles_is_no_change() {
    let with = |roles: [&str; 2]| definition(&json!({"acceptedResourceRoles": roles}));
    let stored = put(None, &with(["*", "prod"])).unwrap();
    assert!(
        put(Some(&stored), &with(["prod", "*"]))
            .unwrap()
            .runs_like(&stored)
    );
}
