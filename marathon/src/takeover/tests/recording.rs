//! Loads the recordings of real originals, which `marathon/tests/recorded/README.md` describes.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::BufReader;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use flate2::read::GzDecoder;
use mesoscloud_marathon_api::stored::original::{ELECTIONS, Layout};
use mesoscloud_marathon_api::takeover::{Original, Outcome, Responses, read_definition};
use mesoscloud_marathon_api::time::Timestamp;
use serde::Deserialize;
use serde_json::Value;

use crate::engine::State;
use crate::takeover::changes::own_state;
use crate::takeover::import::Import;
use crate::takeover::layout::{Stamp, is_needed};
use crate::takeover::nodes::Nodes;
use crate::takeover::plan;

/// The recordings that were made just before a takeover.
pub const BEFORE_TAKEOVER: [&str; 8] = [
    "1.1.1-cluster",
    "1.4.11-cluster",
    "1.6.549-cluster",
    "1.11.24-cluster",
    "1.11.24-upgraded-from-1.6",
    "1.11.24-unreachable-agent",
    "1.11.24-cancelled-upgrade",
    "1.11.24-settings",
];

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Recording {
    zookeeper: Vec<RecordedNode>,
    /// The bodies of the responses, by the paths of their requests.
    pub api: BTreeMap<String, Value>,
    /// The master's `agents`, `framework` and `tasks`.
    pub mesos: Value,
}

#[derive(Deserialize)]
struct RecordedNode {
    path: String,
    data: String,
}

impl Recording {
    /// `name` is that of the file, without `.json.gz`.
    pub fn load(name: &str) -> Self {
        let path = format!("{}/tests/recorded/{name}.json.gz", env!("CARGO_MANIFEST_DIR"));
        serde_json::from_reader(BufReader::new(GzDecoder::new(File::open(&path).expect(&path)))).unwrap()
    }

    /// A time shortly after all recordings.
    pub fn now() -> Timestamp {
        "2026-12-28T05:00:00Z".parse().unwrap()
    }

    /// `None` is a 404, or a request that was not recorded.
    pub fn get(&self, path: &str) -> Option<Value> {
        self.api.get(path).filter(|body| !body.is_null()).cloned()
    }

    pub fn responses(&self) -> Responses {
        Responses {
            info: self.api[Responses::INFO].clone(),
            groups: self.api[Responses::GROUPS].clone(),
            pods: self.get(Responses::PODS),
            deployments: self.api[Responses::DEPLOYMENTS].clone(),
        }
    }

    /// The nodes that a command reads after all Marathons have stopped.
    pub fn nodes(&self) -> Nodes {
        let (root, mut nodes) = (format!("{}/", self.zookeeper[0].path), Nodes::default());
        for node in &self.zookeeper[1..] {
            let path = node.path.strip_prefix(&root).unwrap();
            let is_candidate = path
                .split_once('/')
                .is_some_and(|(top, _)| ELECTIONS.contains(&top));
            if is_needed(path) && !is_candidate {
                nodes.set(path, &STANDARD.decode(&node.data).unwrap());
            }
        }
        nodes
    }

    /// What `prepare` stores.
    pub fn import(&self) -> Import {
        let original = Original::read(&self.responses()).unwrap();
        let role = original.info.role.clone();
        let stamp = Stamp::of(Layout::of(original.info.version), &self.nodes());
        let mut import = Import::new(original, stamp);
        for (app, version) in import.missing_versions() {
            if let Some(shown) = self.get(&format!("/v2/apps{app}/versions/{version}")) {
                import.add_earlier(read_definition(&shown, role.as_deref()).unwrap());
            }
        }
        import
    }

    /// The nodes after `prepare` and `commit`.
    pub fn taken_over(&self) -> Nodes {
        let (mut nodes, import) = (self.nodes(), self.import());
        nodes.run(|nodes| plan::prepare(nodes, &import));
        let report = nodes.run(|nodes| plan::commit(nodes, Self::now()));
        assert_eq!(report.outcome, Outcome::TakenOver, "{report}");
        nodes
    }

    /// The state that MesosCloud's Marathon restores after the takeover, with the default rules.
    pub fn state(&self) -> State {
        let (mut state, unreadable) = own_state(&self.taken_over());
        assert!(unreadable.is_empty(), "{unreadable:?}");
        state.now = Self::now();
        state
    }
}
