use std::collections::BTreeSet;

use mesoscloud_support::objects::with_fields;
use serde_json::json;

use super::*;
use crate::state::fixtures::live;

const OURS: &str = "2016-05-01T10:00:00.000Z";
const LATER: &str = "2016-05-01T10:00:00.001Z";

/// A MarathonApp of generation 2, created in this second.
fn app(name: &str, created: u32, spec: Value) -> Arc<MarathonApp> {
    let usual = json!({"cloudRef": {"name": "blue"}, "app": {"id": "shop", "cmd": "x"}});
    live(json!({
        "apiVersion": "mesoscloud.io/v1alpha1", "kind": "MarathonApp", "spec": with_fields(usual, spec),
        "metadata": {"name": name, "uid": name, "generation": 2, "creationTimestamp": format!("2026-01-01T00:00:{created:02}Z")},
    }))
}

fn running(id: &str, version: &str, deployments: Value) -> (String, RunningApp) {
    let shown = json!({"id": id, "version": version, "deployments": deployments});
    (id.to_owned(), shown.into())
}

/// The record after this generation of MarathonApp `shop` was sent.
fn sent(generation: i64) -> Record {
    let sent = Sent {
        by: "shop".to_owned(),
        generation,
        versions: vec![OURS.to_owned()],
        config: BTreeSet::new(),
        ends_with_it: true,
    };
    [("/shop".to_owned(), sent)].into()
}

/// One MarathonApp, while Marathon runs our version of `/shop`.
fn with_running_shop(declared: &Arc<MarathonApp>, record: Record) -> Observed {
    Observed {
        declared: vec![declared.clone()],
        record,
        running: [running("/shop", OURS, json!([]))].into(),
        ..Observed::default()
    }
}

#[test]
fn an_app_becomes_what_its_marathon_app_says() {
    // Its version in Marathon, and whether it is being deployed.
    let (ours, deploying) = (Some((OURS, false)), Some((OURS, true)));
    let (changed, changing) = (Some((LATER, false)), Some((LATER, true)));
    let table = [
        ("new", None, None, "Correct", "apply"),
        ("deleted in Marathon", Some(2), None, "Correct", "apply"),
        ("there before", None, ours, "Correct", "apply"),
        ("there before, deploying", None, deploying, "Correct", "Deploying"),
        ("current", Some(2), ours, "Correct", "applied"),
        ("current, deploying", Some(2), deploying, "Correct", "applied"),
        ("newer spec", Some(1), ours, "Correct", "apply"),
        // Our own deployment may never end.
        ("newer spec, deploying", Some(1), deploying, "Correct", "force"),
        ("changed by others", Some(2), changed, "Correct", "apply"),
        ("being changed", Some(2), changing, "Correct", "Deploying"),
        ("changed by others", Some(2), changed, "Report", "drifted"),
        ("changed, newer spec", Some(1), changed, "Report", "apply"),
    ];
    for (what, generation, version, drift, expected) in table {
        let there = version.map(|(version, is_deploying)| {
            let deployments = vec![json!({"id": "x"}); usize::from(is_deploying)];
            running("/shop", version, json!(deployments))
        });
        let observed = Observed {
            declared: vec![app("shop", 0, json!({"drift": drift}))],
            record: generation.map(sent).unwrap_or_default(),
            running: there.into_iter().collect(),
            ..Observed::default()
        };
        let plan = changes(&observed);
        assert_eq!(name(&plan.decisions["shop"]), expected, "{what}, {drift}");
    }
}

/// Marathon's defaults can change between releases. If the app were sent again, it would get the default port, and new tasks.
#[test]
fn an_app_that_marathon_has_created_without_a_port_is_neither_sent_again_nor_drifted() {
    let shown = json!({"id": "/shop", "cmd": "x", "version": OURS, "portDefinitions": []});
    for drift in ["Correct", "Report"] {
        let observed = Observed {
            declared: vec![app("shop", 0, json!({"drift": drift}))],
            record: sent(2),
            running: [("/shop".to_owned(), shown.clone().into())].into(),
            ..Observed::default()
        };
        assert_eq!(name(&changes(&observed).decisions["shop"]), "applied", "{drift}");
    }
}

/// The name of a decision, or the reason in the status.
fn name(decision: &Decision) -> &'static str {
    match decision {
        Decision::Apply { forced: true } => "force",
        Decision::Apply { .. } => "apply",
        Decision::Keep(Outcome::Applied) => "applied",
        Decision::Keep(Outcome::AppliedWithOldConfig(_)) => "applied, old config",
        Decision::Keep(Outcome::Drifted) => "drifted",
        Decision::Keep(Outcome::Waiting(reason, _) | Outcome::Refused(reason, _)) => reason,
        Decision::Keep(Outcome::Sent) | Decision::Claimed(_) => unreachable!("{decision:?}"),
    }
}

#[test]
fn apps_that_an_earlier_operator_has_recorded_stay_with_their_marathon_apps() {
    let stored = include_str!("../../../../../releases/1897a50/objects.json");
    let (mut declared, mut record) = (Vec::new(), Record::new());
    for mut object in serde_json::from_str::<Vec<Value>>(stored).unwrap() {
        if object["kind"] == "MarathonApp" {
            object["metadata"]["generation"] = object["status"]["observedGeneration"].clone();
            declared.push(Arc::new(serde_json::from_value(object).unwrap()));
        } else if object["metadata"]["name"] == "blue-apps" {
            record = serde_json::from_str(object["data"]["apps.json"].as_str().unwrap()).unwrap();
        }
    }
    let there = record
        .iter()
        .map(|(id, sent)| running(id, &sent.versions[0], json!([])));
    let plan = changes(&Observed {
        running: there.collect(),
        record: record.clone(),
        declared,
        ..Observed::default()
    });
    let kept = ["cart", "shop"].map(|name| (name.to_owned(), Decision::Keep(Outcome::Applied)));
    assert_eq!(plan.decisions, kept.into());
    assert_eq!((plan.record, plan.deletions), (record, BTreeMap::new()));
}

#[test]
fn an_app_keeps_its_variables_until_new_ones_are_known() {
    let source = Source::Secret("db".to_owned());
    let known = |version: &str, password: &str| {
        let config = Config {
            versions: [version.to_owned()].into(),
            variables: [("PASSWORD".to_owned(), password.to_owned())].into(),
        };
        Some(Ok(Some(config)))
    };
    let deleted = || Some(Ok(None));
    let table = [
        ("the same", 2, OURS, known("1", "old"), "applied"),
        ("another", 2, OURS, known("2", "new"), "apply"),
        ("written, but not changed", 2, OURS, known("2", "old"), "applied"),
        // That would undo the change.
        (
            "another, changed in Marathon",
            2,
            LATER,
            known("2", "new"),
            "drifted",
        ),
        ("not read yet", 2, OURS, None, "applied"),
        ("deleted", 2, OURS, deleted(), "applied, old config"),
        ("not read yet, newer spec", 1, OURS, None, "NoConfig"),
        ("deleted, newer spec", 1, OURS, deleted(), "NoConfig"),
    ];
    for (what, generation, version, read, expected) in table {
        let spec = json!({"drift": "Report", "configFrom": [{"secretRef": {"name": "db"}}]});
        let there = json!({"id": "/shop", "version": version, "env": {"PASSWORD": "old"}});
        let mut record = sent(generation);
        record.get_mut("/shop").unwrap().config = ["1".to_owned()].into();
        let content = read.map(|read| (source.clone(), source.content(read)));
        let observed = Observed {
            declared: vec![app("shop", 0, spec)],
            config: content.into_iter().collect(),
            record,
            running: [("/shop".to_owned(), there.into())].into(),
            ..Observed::default()
        };
        let plan = changes(&observed);
        assert_eq!(name(&plan.decisions["shop"]), expected, "{what}");
        if let Decision::Apply { .. } = &plan.decisions["shop"] {
            let definition = sent_definition(&observed.declared[0], &observed);
            assert_eq!(definition["env"], json!({"PASSWORD": "new"}));
            assert!(!json!(plan.record).to_string().contains("PASSWORD"));
            assert_eq!(plan.record["/shop"].config, ["2".to_owned()].into());
        }
    }
}

#[test]
fn a_deployment_of_several_apps_is_not_cancelled() {
    let group = json!([{"id": "group"}]);
    let observed = Observed {
        declared: vec![app("shop", 0, json!({}))],
        record: sent(1),
        running: ["/shop", "/other"]
            .map(|id| running(id, OURS, group.clone()))
            .into(),
        ..Observed::default()
    };
    assert_eq!(name(&changes(&observed).decisions["shop"]), "Deploying");
}

#[test]
fn an_app_is_deleted_with_its_marathon_app_unless_that_says_otherwise() {
    let declared = |name| vec![app(name, 0, json!({}))];
    let orphaned = vec![app("shop", 0, json!({"deletionPolicy": "Orphan"}))];
    let (new, there) = (Record::new(), true);
    let table = [
        ("declared", declared("shop"), sent(2), there, Some(true), false),
        ("gone", vec![], sent(2), there, Some(true), true),
        ("gone, also in Marathon", vec![], sent(2), !there, None, false),
        ("never declared", vec![], new.clone(), there, None, false),
        ("orphaned", orphaned, sent(2), there, Some(false), false),
        ("there before", declared("shop"), new, there, Some(false), false),
        ("renamed", declared("new"), sent(2), there, Some(true), false),
    ];
    for (what, declared, record, is_there, ends_with_it, is_deleted) in table {
        let there = is_there.then(|| running("/shop", OURS, json!([])));
        let observed = Observed {
            declared,
            record,
            running: there.into_iter().collect(),
            ..Observed::default()
        };
        let plan = changes(&observed);
        let recorded = plan.record.get("/shop").map(|sent| sent.ends_with_it);
        assert_eq!(recorded, ends_with_it, "{what}");
        assert_eq!(!plan.deletions.is_empty(), is_deleted, "{what}");
    }
}

#[test]
fn the_app_of_a_marathon_app_that_is_not_read_stays() {
    let recreated = |id: &str| {
        let mut app = app("shop", 0, json!({}));
        let app_ = Arc::make_mut(&mut app);
        app_.metadata.uid = Some("another".to_owned());
        app_.spec.app.insert("id".to_owned(), json!(id));
        app
    };
    for (unreadable, stays) in [
        (app("shop", 0, json!({})), true),
        (recreated("/shop"), true),
        (recreated("/other"), false),
    ] {
        let observed = Observed {
            unreadable: vec![unreadable],
            record: sent(2),
            running: [running("/shop", OURS, json!([]))].into(),
            ..Observed::default()
        };
        let plan = changes(&observed);
        assert_eq!((plan.deletions.is_empty(), plan.record), (stays, sent(2)));
    }
}

#[test]
fn only_an_accepted_app_is_deleted_with_its_marathon_app() {
    let declared = app("shop", 0, json!({}));
    let observed = with_running_shop(&declared, Record::new());
    let planned = changes(&observed).record;
    assert!(!planned["/shop"].ends_with_it);
    let (mut refused, mut accepted) = (planned.clone(), planned);
    note_unchanged(&mut refused, &observed, "/shop");
    assert_eq!(refused, Record::new());
    note_accepted(&mut accepted, &observed, &declared, LATER.to_owned());
    assert_eq!(accepted["/shop"].versions, [OURS, LATER]);
    assert!(accepted["/shop"].ends_with_it);
}

#[test]
fn a_refused_app_is_sent_again_when_something_has_changed() {
    let declared = app("shop", 0, json!({}));
    let mut observed = with_running_shop(&declared, sent(1));
    let refusal = Refusal {
        circumstances: circumstances(&declared, &observed),
        message: "no cmd".to_owned(),
        at: Instant::now(),
    };
    observed.refusals = [("/shop".to_owned(), refusal)].into();
    // The number of its tasks changes.
    observed.running = [running("/shop", OURS, json!([{"id": "x"}]))].into();
    let plan_now = changes(&observed);
    assert_eq!(name(&plan_now.decisions["shop"]), "RefusedByMarathon");
    assert_eq!(plan_now.record, observed.record, "nothing has to be written");

    observed.running = [running("/shop", OURS, json!([]))].into();
    let other_app = running("/shop/cart", OURS, json!([]));
    let mut newer = (*declared).clone();
    newer.metadata.generation = Some(3);
    let (mut with_other, mut with_newer) = (observed.clone(), observed);
    with_other.running.extend([other_app]);
    with_newer.declared = vec![Arc::new(newer)];
    for observed in [with_other, with_newer] {
        assert_eq!(name(&changes(&observed).decisions["shop"]), "apply");
    }
}

#[test]
fn the_older_of_two_marathon_apps_has_the_app() {
    let same = json!({"app": {"id": "/shop/"}});
    let mut observed = Observed {
        declared: vec![app("newer", 2, json!({})), app("older", 1, same)],
        ..Observed::default()
    };
    // At first the older one may be about to be deleted.
    for (time, waits) in [("00:00:03", true), ("00:00:31", true), ("00:00:32", false)] {
        observed.now = format!("2026-01-01T{time}Z").parse().unwrap();
        let message = match &changes(&observed).decisions["newer"] {
            Decision::Claimed(Outcome::Waiting(_, message)) if waits => message.clone(),
            Decision::Claimed(Outcome::Refused(_, message)) if !waits => message.clone(),
            decision => panic!("{time}: {decision:?}"),
        };
        assert!(message.starts_with("MarathonApp older, "), "{message}");
    }
    let plan = changes(&observed);
    assert!(matches!(plan.decisions["older"], Decision::Apply { .. }));
    assert_eq!(plan.record["/shop"].by, "older");
}

#[test]
fn the_definition_that_a_restore_brings_back_is_corrected() {
    let shop = app("shop", 0, json!({"drift": "Correct"}));
    let mut observed = with_running_shop(&shop, sent(1));
    let mut record = changes(&observed).record;
    note_accepted(&mut record, &observed, &shop, LATER.to_owned());
    observed.record = record;
    for (version, expected) in [
        (LATER, Decision::Keep(Outcome::Applied)),
        (OURS, Decision::Apply { forced: false }),
    ] {
        observed.running = [running("/shop", version, json!([]))].into();
        let planned = changes(&observed);
        assert_eq!(planned.decisions["shop"], expected, "{version}");
        observed.record = planned.record;
    }
}
