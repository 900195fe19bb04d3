//! Which service ports apps get.

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::validate::Policy;
use serde_json::{Value, json};

use super::{Marathon, app_with, steps, violation};
use crate::engine::{Rules, State};

fn with_ports(id: &str, ports: impl IntoIterator<Item = u16>) -> Value {
    let ports: Vec<Value> = ports.into_iter().map(|port| json!({"port": port})).collect();
    app_with(id, json!({"portDefinitions": ports}))
}

#[test]
fn an_app_keeps_its_ports_and_gets_those_that_nobody_has() {
    let mut marathon = Marathon::with(&json!({}));
    // What `a` and `b` ask for, one after the other, and what they get.
    let cases: [[[&[u16]; 2]; 2]; 6] = [
        [[&[0, 0], &[10_000]], [&[10_001, 10_002], &[10_000]]],
        [[&[80, 0, 0], &[0]], [&[80, 10_001, 10_002], &[10_000]]],
        [[&[10_002, 0], &[10_002]], [&[10_002, 10_001], &[10_002]]],
        [[&[], &[0, 0, 0]], [&[], &[10_002, 10_000, 10_003]]],
        [
            [&[0, 0], &[0, 0, 0]],
            [&[10_001, 10_004], &[10_002, 10_000, 10_003]],
        ],
        [[&[0, 0], &[]], [&[10_001, 10_004], &[]]],
    ];
    for (index, [[a, b], expected]) in cases.into_iter().enumerate() {
        let apps = [with_ports("a", a.to_vec()), with_ports("b", b.to_vec())];
        marathon.put("/", &json!({"apps": apps})).unwrap();
        let found = ["/a", "/b"].map(|id| marathon.state.apps[id].service_ports());
        assert_eq!(found, expected, "case {index}");
        marathon.store();
        if index % 2 == 1 {
            marathon.elect();
        }
    }
}

#[test]
fn no_app_is_left_without_a_port_but_one_that_was_can_be_scaled() {
    let apps = (100..200).map(|app| with_ports(&format!("a{app}"), app * 100..(app + 1) * 100));
    let mut marathon = Marathon::with(&json!({"groups": [{"id": "full", "apps": apps.collect::<Vec<_>>()}]}));
    let one_more = json!({"apps": [with_ports("b", [0])]});
    assert_eq!(
        violation(marathon.put("/", &one_more)),
        "/: All ports in the range [10000-20000) are already in use"
    );

    let stored = App::read(None, None, &with_ports("/b", [0])).unwrap();
    marathon.state.apps.insert("/b".to_owned(), stored.into());
    assert_eq!(steps(&marathon.put("/", &one_more).unwrap()), "");
    let scaled = marathon.change(|draft| assert!(draft.scale_app("/b", |_| 1)));
    assert_eq!(steps(&scaled.unwrap()), "Scale /b");
}

#[test]
fn ports_come_from_the_configured_range_and_assigned_ones_stay() {
    // An earlier release has assigned 10000, and 80 is the user's choice.
    let mut marathon = Marathon::with(&json!({"apps": [with_ports("a", [0, 21_800, 80])]}));
    let policy = Policy {
        service_ports: 21_800..21_803,
        ..Policy::default()
    };
    marathon.state = State::new(Rules {
        policy,
        ..Rules::default()
    });
    for (name, record) in &marathon.records {
        marathon.state.restore(name, record).unwrap();
    }
    let mut put = |apps: &[Value]| marathon.put("/", &json!({"apps": apps}));
    assert_eq!(steps(&put(&[with_ports("a", [0, 0, 80])]).unwrap()), "");
    put(&[with_ports("a", [0, 0, 0]), with_ports("b", [0])]).unwrap();
    assert_eq!(
        violation(put(&[with_ports("c", [0])])),
        "/: All ports in the range [21800-21803) are already in use"
    );
    let found = ["/a", "/b"].map(|id| marathon.state.apps[id].service_ports());
    assert_eq!(found, [vec![10_000, 21_800, 21_801], vec![21_802]]);
}
