//! What the operator remembers about clouds between passes. After a restart all of it is determined again, except for slaves' folders on
//! nodes: one that no slave uses by then stays.

use std::collections::{BTreeMap, HashMap};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Instant;

use kube::Resource as _;
use kube::runtime::reflector::ObjectRef;
use mesoscloud_common::cloud::disk_usage::DiskUsage;
use mesoscloud_common::cloud::reason;
use mesoscloud_common::election::watch::Watch;
use mesoscloud_common::lock;

use super::inquiry::Inquiry;
use crate::objects::slaves::node_folders::NodeFolders;
use crate::plan::update::turn::has_turn;
use crate::plan::versions::Versions;
use crate::runtime::written::{CloudRef, WrittenCloud};
use crate::state::world::{Framework, Troubled, Turn, WaitingApp};

/// What is remembered about one cloud.
#[derive(Default)]
pub struct Memory {
    /// Who leads in it.
    pub elections: Watch,
    /// The user with which its Marathon is registered, while these pods of the master and Marathon run.
    pub registered_user: Inquiry<([String; 2], String)>,
    /// How full the disks of its slaves were at this time.
    pub disk_usage: Inquiry<(Instant, BTreeMap<String, DiskUsage>)>,
    /// The apps that wait at its Marathon.
    pub waiting_apps: Inquiry<Vec<WaitingApp>>,
    /// The framework of this leading Marathon, while the status has this id.
    pub framework: Inquiry<((SocketAddr, Option<String>), Framework)>,
    /// The versions that run in it, according to these leaders.
    pub versions: Inquiry<([Option<SocketAddr>; 2], Versions)>,
    /// Whether it has its turn to be updated automatically. Its status shows that too, but a moment later.
    pub is_updating: bool,
    /// Which of its pods were in trouble in the last pass.
    pub troubled: Troubled,
    /// Which of its objects a webhook alters.
    pub altered: BTreeMap<String, i64>,
    /// Failed passes in a row.
    pub failures: u32,
    /// UID of the cloud if its namespace is being deleted.
    pub left_alone: Option<String>,
}

/// What is remembered about all clouds.
#[derive(Default)]
pub struct Memories {
    clouds: Mutex<HashMap<CloudRef, Memory>>,
    folders: Mutex<HashMap<CloudRef, NodeFolders>>,
}

impl Memories {
    pub fn lock(&self) -> MutexGuard<'_, HashMap<CloudRef, Memory>> {
        lock(&self.clouds)
    }

    /// Reads or changes what is remembered about one cloud.
    pub fn of<T>(&self, cloud: &CloudRef, access: impl FnOnce(&mut Memory) -> T) -> T {
        access(self.lock().entry(cloud.clone()).or_default())
    }

    /// Folders of slaves on the nodes, including those of deleted clouds.
    pub fn folders(&self) -> MutexGuard<'_, HashMap<CloudRef, NodeFolders>> {
        lock(&self.folders)
    }

    /// Whose turn it is to be updated automatically, for one of these `clouds`. At most `limit` of them have their turn at a time.
    pub fn take_turn_to_update(&self, cloud: &CloudRef, clouds: &[Arc<WrittenCloud>], limit: usize) -> Turn {
        // A cloud that is being deleted is not updated any further.
        let others = clouds
            .iter()
            .filter(|other| other.meta().deletion_timestamp.is_none());
        // Few have to be read, which takes time.
        let shows_turn = |other: &WrittenCloud| {
            other.mentions(reason::UPDATING) && other.read().is_ok_and(|other| has_turn(&other))
        };
        let others = others.map(|other| (ObjectRef::from_obj(&**other), shows_turn(other)));
        let others: Vec<_> = others.filter(|(other, _)| other != cloud).collect();
        let mut all = self.lock();
        let updating = others.into_iter().filter_map(|(other, shows_turn)| {
            let is_updating = shows_turn || all.get(&other).is_some_and(|memory| memory.is_updating);
            is_updating.then(|| {
                let namespace = other.namespace.unwrap_or_default();
                format!("{namespace}/{} is updated first", other.name)
            })
        });
        let mut updating: Vec<_> = updating.collect();
        if updating.len() < limit {
            all.entry(cloud.clone()).or_default().is_updating = true;
            return Turn::Next;
        }
        updating.sort();
        let nobody = || "the operator's limit of concurrent updates is 0".to_owned();
        Turn::Later(updating.into_iter().next().unwrap_or_else(nobody))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::state::fixtures::{condition, live};

    /// The names of clouds; a star follows those whose status says that they have their turn, and a cross those that are being deleted.
    fn clouds(names: &str) -> Vec<Arc<WrittenCloud>> {
        let cloud = |name: &str| {
            let updating = condition("UpdateAvailable", "True", "Updating", "");
            let conditions = Vec::from_iter(name.contains('*').then_some(updating));
            let deleted = name.contains('+').then_some("2026-01-01T00:00:00Z");
            live(json!({
                "apiVersion": "mesoscloud.io/v1alpha1", "kind": "MesosCloud", "spec": {}, "status": {"conditions": conditions},
                "metadata": {"name": name[..1], "namespace": "estate", "deletionTimestamp": deleted},
            }))
        };
        names.split(' ').map(cloud).collect()
    }

    #[test]
    fn only_a_few_clouds_are_updated_automatically_at_a_time() {
        let later = |first: &str| Turn::Later(format!("estate/{first} is updated first"));
        let table = [
            ("a b c", 2, [Turn::Next, Turn::Next, later("a")]),
            (
                "a b c",
                0,
                [(); 3].map(|()| Turn::Later("the operator's limit of concurrent updates is 0".to_owned())),
            ),
            // This operator has started while others were updated.
            ("a b c*", 1, [later("c"), later("c"), Turn::Next]),
            ("a b* c*", 1, [later("b"), later("c"), later("b")]),
            ("a b c+*", 1, [Turn::Next, later("a"), later("a")]),
        ];
        for (names, limit, expected) in table {
            let (memories, clouds) = (Memories::default(), clouds(names));
            let turns = ["a", "b", "c"].map(|name| {
                let cloud = CloudRef::new(name).within("estate");
                memories.take_turn_to_update(&cloud, &clouds, limit)
            });
            assert_eq!(turns, expected, "{names} {limit}");
        }
    }

    #[test]
    fn a_cloud_that_is_gone_holds_nobody_up() {
        let memories = Memories::default();
        let turn = |name: &str, names: &str| {
            memories.take_turn_to_update(&CloudRef::new(name).within("estate"), &clouds(names), 1)
        };
        assert_eq!(turn("a", "a b"), Turn::Next);
        assert_ne!(turn("b", "a b"), Turn::Next);
        assert_eq!(turn("b", "b"), Turn::Next);
    }
}
