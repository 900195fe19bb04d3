//! What an update of a group changes, and what it cannot.

use mesoscloud_marathon_api::app::App;
use serde_json::{Value, json};

use super::{Marathon, app, app_with, steps, violation};

#[test]
fn an_update_is_rejected_whole_if_it_reaches_outside_or_is_ambiguous() {
    let mut marathon = Marathon::with(&json!({"groups": [
        {"id": "prod", "apps": [app("web")], "groups": [{"id": "db", "apps": [app("a")]}]},
        {"id": "test", "apps": [app_with("a", json!({"instances": 2}))]},
    ]}));
    let before = marathon.records.clone();
    let apps = |id: &str| json!({"apps": [app("new"), app(id)]});
    let groups = |id: &str| json!({"groups": [{"id": id, "apps": []}]});
    let outside = "id: Identifier is not child of '/test'";
    let alone = "/scaleBy: not allowed in conjunction with other properties.";
    for (update, expected) in [
        (apps("/prod/web"), format!("/apps(1)/{outside}")),
        (apps("../prod/web"), format!("/apps(1)/{outside}")),
        (apps("/test"), format!("/apps(1)/{outside}")),
        (apps("inner/web"), format!("/apps(1)/{outside}")),
        (groups("/prod/db"), format!("/groups(0)/{outside}")),
        (groups("."), format!("/groups(0)/{outside}")),
        (groups("/"), format!("/groups(0)/{outside}")),
        (
            json!({"groups": [{"id": "g", "apps": [app("/test/a")]}]}),
            "/groups(0)/apps(0)/id: Identifier is not child of '/test/g'".to_owned(),
        ),
        (json!({"scaleBy": 2, "apps": []}), alone.to_owned()),
        (json!({"scaleBy": 2, "dependencies": []}), alone.to_owned()),
        (
            json!({"scaleBy": 1e308}),
            "/scaleBy: would give /test/a more".to_owned(),
        ),
        (
            json!({"groups": [{"id": "g", "version": "1970-01-01T00:00:00.001Z"}]}),
            "/groups(0)/version:".to_owned(),
        ),
        (groups("a"), "/: Groups and Applications may not".to_owned()),
    ] {
        let found = violation(marathon.put("/test", &update));
        assert!(found.starts_with(&expected), "{update}: {found}");
    }
    assert!(violation(marathon.put("/", &groups("/"))).contains("not child"));
    marathon.store();
    assert_eq!(marathon.records, before);
}

#[test]
fn an_app_takes_the_place_of_a_group_only_if_that_has_no_apps() {
    let tree = json!({"groups": [{"id": "mail", "groups": [{"id": "out", "apps": [app("smtp")]}]}]});
    let mut marathon = Marathon::with(&tree);
    let mail = json!({"apps": [app("mail")]});
    assert!(violation(marathon.put("/", &mail)).contains("same identifier"));
    marathon
        .change(|draft| assert!(draft.remove_app("/mail/out/smtp")))
        .unwrap();
    assert_eq!(
        steps(&marathon.put("/", &mail).unwrap()),
        "Start /mail | Scale /mail"
    );
    marathon.store();
    marathon.elect();
    assert_eq!(marathon.state.groups.keys().collect::<Vec<_>>(), ["/"]);
    assert!(violation(marathon.put("/mail/out", &json!({}))).contains("same identifier"));
}

#[test]
fn new_ids_are_checked_wherever_they_come_from() {
    let apps = |id: &str| json!({"apps": [app(id)]});
    for (id, update, expected) in [
        ("/web~1", json!({}), Some("/id")),
        ("/shop_web", json!({}), Some("/id")),
        ("/shop/web", json!({}), None),
        (&"/a".repeat(100_000), json!({}), Some("/id")),
        (&"/a".repeat(50), json!({}), None),
        (&"/a".repeat(51), json!({}), Some("/id")),
        (&"/a".repeat(50), apps("a"), Some("/apps(0)/id")),
        (
            "/",
            json!({"groups": [{"id": "a".repeat(190)}]}),
            Some("/groups(0)/id"),
        ),
        ("/shop", apps(&"a".repeat(184)), None),
        ("/shop", apps(&"a".repeat(185)), Some("/apps(0)/id")),
    ] {
        let error = Marathon::with(&json!({})).put(id, &update).err();
        let path = error.map(|error| error.body["details"][0]["path"].clone());
        assert_eq!(path, expected.map(Value::from), "{}", &id[..id.len().min(20)]);
    }
}

#[test]
fn what_was_stored_with_a_long_id_can_be_changed() {
    let (mut marathon, id) = (Marathon::with(&json!({})), format!("/{}", "a".repeat(250)));
    let stored = App::read(None, Some(&id), &json!({"cmd": "y"})).unwrap();
    marathon.change(|draft| draft.restore_app(stored.into())).unwrap();
    marathon.put("/", &json!({"apps": [app(&id)]})).unwrap();
    assert_eq!(marathon.state.apps[&id].cmd.as_deref(), Some("x"));
}

#[test]
fn a_request_beyond_a_limit_is_told_which() {
    let mut marathon = Marathon::with(&json!({}));
    let groups: Vec<Value> = (0..=10_000)
        .map(|index| json!({"id": format!("g{index}")}))
        .collect();
    let found = violation(marathon.put("/", &json!({"groups": groups})));
    assert!(found.ends_with("at most 10000 groups"), "{found}");

    let dependencies: Vec<String> = (0..=1000).map(|index| format!("/d{index}")).collect();
    let found = violation(marathon.put("/g", &json!({"dependencies": dependencies})));
    assert!(found.ends_with("at most 1000 dependencies"), "{found}");

    let template = App::read(None, Some("/a"), &app("a")).unwrap();
    let found = violation(marathon.state.plan(|draft| {
        let id = |index| format!("/a{index}");
        let mut apps = (0..=10_000).map(|index| App {
            id: id(index),
            ..template.clone()
        });
        Ok(apps.try_for_each(|app| draft.put_app(app))?)
    }));
    assert!(found.ends_with("at most 10000 apps"), "{found}");
}

#[test]
fn a_change_touches_only_what_it_changes_and_the_groups_around_that() {
    let group = |index| json!({"id": format!("g{index}"), "apps": [app("a"), app("b")]});
    let tree = json!({"groups": (0..20).map(group).collect::<Vec<_>>()});
    let mut marathon = Marathon::with(&tree);
    let touched = |marathon: &mut Marathon, update: &Value| {
        let original = marathon.put("/", update).unwrap().original;
        let ids = original.groups.into_keys().chain(original.apps.into_keys());
        ids.collect::<Vec<_>>()
    };
    assert_eq!(touched(&mut marathon, &tree), ["/"]);
    let mut changed = tree.clone();
    changed["groups"][7]["apps"] = json!([app("a")]);
    assert_eq!(touched(&mut marathon, &changed), ["/", "/g7", "/g7/b"]);
}

#[test]
fn new_top_level_groups_can_enforce_their_roles_by_default() {
    let mut marathon = Marathon::with(&json!({"groups": [{"id": "old"}]}));
    marathon.state.rules.policy.new_groups_enforce_role = true;
    // This decides the role of an app whose request creates its group.
    let enforced = ["/a", "/old/a", "/new/inner/a"].map(|id| marathon.state.is_role_enforced(id));
    assert_eq!(enforced, [false, false, true]);
    let (plain, free) = (
        json!({"apps": [app("a")]}),
        json!({"apps": [app("a")], "enforceRole": false}),
    );
    for (group, update, role) in [
        ("/old", &plain, "*"),
        ("/new/inner", &plain, "new"),
        ("/free", &free, "*"),
    ] {
        marathon.put(group, update).unwrap();
        assert_eq!(marathon.state.apps[&format!("{group}/a")].role, role);
    }
    let enforcing = marathon.state.groups.iter().filter(|(_, it)| it.enforce_role);
    assert_eq!(enforcing.map(|(id, _)| id).collect::<Vec<_>>(), ["/new"]);
}
