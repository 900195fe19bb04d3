//! The operator parses what other programs write without a panic, whatever that is, and never mistakes a node for a
//! candidate. The inputs are what the real programs write, with random changes. `PROPTEST_CASES` sets their number;
//! `make soak` tries a million for each test.
//!
//! These tests run at idle priority, so none of them may depend on a timeout.
#![allow(missing_docs, clippy::unwrap_used, clippy::panic)]

use mesoscloud_common::cloud::message;
use mesoscloud_common::cloud::votes::Votes;
use mesoscloud_common::election::candidate::{marathon, master, replica};
use mesoscloud_common::election::folders::Election;
use mesoscloud_common::election::four_letter::{mode, sessions};
use mesoscloud_crds::quantity::{nano_units, same_quantity};
use mesoscloud_marathon_api::responses::events::EventStream;
use mesoscloud_sidecars::guard::recover::{ReplicaStatus, response, sender};
use proptest::prelude::*;
use proptest::test_runner::FileFailurePersistence;

const SAMPLES: [&[u8]; 8] = [
    br#"{"address":{"hostname":"c-master-1.n.svc","ip":"10.0.0.7","port":5050},"hostname":"c-master-1.n.svc","id":"x","ip":117440522,"pid":"master@10.0.0.7:5050","port":5050}"#,
    b"c-marathon-0.n.svc:8080",
    b"log-replica(1)@10.0.0.7:5050",
    b" /10.244.0.17:41090[1](queued=0,recved=328,sent=328,sid=0x1a21f38b438000e,lop=PING,est=1795820273533)\n /[::1]:1[0](sid=0xfa21f38b43800003,)\n",
    b"Zookeeper version: 3.4.8--1\nLatency min/avg/max: 0/0/0\nMode: leader\nNode count: 4\n",
    &[0x08, 1, 0x10, 0, 0x18, 0xac, 0x02],
    b"1500.25Mi",
    b"event: deployment_info\r\ndata: {\"id\":\"x\"}\r\n\r\n\r\nevent: status_update_event\r\ndata: {}\r\n",
];
/// What has failed once is tried first, always. Commit it.
const FAILURES: &str = "tests/hostile_input.failures";

/// Names of nodes that are not candidates, though some look similar. `N` stands for a number of up to ten digits.
const OTHER_NODES: [&str; 6] = [
    "log_replicas",
    "info_N",
    "json.info_-N",
    "json.info_N ",
    "json.info_00000000000N",
    "member_N",
];

/// Mostly a sample in which random bytes replace some pieces, and sometimes only random bytes.
fn input() -> impl Strategy<Value = Vec<u8>> {
    let piece = prop::collection::vec(any::<u8>(), 0..12);
    let change = (any::<prop::sample::Index>(), 0..24_usize, piece);
    let changed = (
        prop::sample::select(SAMPLES.to_vec()),
        prop::collection::vec(change, 0..4),
    );
    let changed = changed.prop_map(|(sample, changes)| {
        let mut input = sample.to_vec();
        for (at, length, piece) in changes {
            let begin = at.index(input.len() + 1);
            let end = input.len().min(begin + length);
            input.splice(begin..end, piece);
        }
        input
    });
    prop_oneof![9 => changed, 1 => prop::collection::vec(any::<u8>(), 0..200)]
}

fn config() -> ProptestConfig {
    let is_count_given = std::env::var_os("PROPTEST_CASES").is_some();
    let default = ProptestConfig::default();
    ProptestConfig {
        cases: if is_count_given { default.cases } else { 10_000 },
        failure_persistence: Some(Box::new(FileFailurePersistence::Direct(FAILURES))),
        ..default
    }
}

proptest! {
    #![proptest_config(config())]

    #[test]
    fn any_content_of_a_zookeeper_node_is_parsed_or_rejected(input in input()) {
        for read in [master, marathon, replica] {
            if let Some(candidate) = read("json.info_0000000003", &input) {
                let (_, port) = candidate.address.rsplit_once(':').unwrap();
                prop_assert!(port.parse::<u16>().is_ok(), "{candidate:?}");
            }
        }
        let sender = std::str::from_utf8(&input).ok().and_then(sender);
        let replica = replica("log_replicas/0000000003", &input);
        prop_assert_eq!(replica.map(|replica| replica.address), sender.map(|sender| sender.to_string()));
    }

    #[test]
    fn any_answer_of_a_program_is_parsed_or_rejected(input in input()) {
        let text = String::from_utf8_lossy(&input);
        prop_assert!(sessions(&text).len() <= text.lines().count());
        prop_assert!(mode(&text).is_none() || text.contains("Mode: "));
        prop_assert_eq!(same_quantity(&text, &text), nano_units(&text).is_some());
        let votes = message::read::<Votes>(&input);
        prop_assert!(votes.is_err(), "no sample has votes: {votes:?}");
        // A replica counts as voting only if its answer contains that field.
        if let Some(ReplicaStatus::Voting { .. }) = response(&input) {
            prop_assert!(input.windows(2).any(|pair| pair[0] == 0x08 || pair[0] == 0x88), "{input:?}");
        }
    }

    #[test]
    fn a_stream_of_events_tells_the_same_however_it_is_cut(input in input(), cuts in prop::collection::vec(1..40_usize, 1..9)) {
        let open = || EventStream::new(&["deployment_info", "status_update_event"], 64);
        let whole = open().read(&input);
        let (mut stream, mut rest, mut found) = (open(), &input[..], Vec::new());
        for cut in cuts.iter().cycle() {
            let (piece, more) = rest.split_at(rest.len().min(*cut));
            found.extend(stream.read(piece));
            rest = more;
            if rest.is_empty() {
                break;
            }
        }
        prop_assert_eq!(found, whole);
    }

    #[test]
    fn the_oldest_candidate_leads_whatever_other_nodes_there_are(
        numbers in prop::collection::btree_set(0..10_000_000_000_u64, 1..9),
        others in prop::collection::vec((0..OTHER_NODES.len(), any::<u32>()), 0..9),
    ) {
        let candidates = numbers.iter().rev().map(|number| format!("json.info_{number:010}"));
        let others = others.iter().map(|(kind, number)| OTHER_NODES[*kind].replace('N', &number.to_string()));
        let nodes: Vec<_> = others.chain(candidates).collect();
        let leader = Election::of_masters("/mesos").folders[0].leading_node(&nodes);
        let oldest = format!("json.info_{:010}", numbers.first().unwrap());
        prop_assert_eq!(leader, Some(oldest.as_str()));
    }
}
