use std::collections::{BTreeMap, BTreeSet};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use mesoscloud_marathon_api::id::app_of;
use mesoscloud_marathon_api::stored::instance::StoredInstance;
use mesoscloud_marathon_api::stored::inventory::Inventory;
use mesoscloud_marathon_api::stored::original::Layout;
use serde::Deserialize;

/// The nodes of two apps in a real Marathon, one of them with volumes, and what its API showed at that time.
#[derive(Deserialize)]
struct Recording {
    version: (u32, u32),
    nodes: BTreeMap<String, String>,
    framework: String,
    apps: BTreeSet<String>,
    tasks: BTreeSet<String>,
    volumes: BTreeSet<String>,
}

#[test]
fn a_restore_and_a_takeover_see_the_tasks_and_volumes_of_every_original() {
    for line in include_str!("original-nodes.jsonl").lines() {
        let shown: Recording = serde_json::from_str(line).unwrap();
        let nodes = shown.nodes.iter();
        let nodes = nodes.map(|(path, data)| (path.clone(), BASE64_STANDARD.decode(data).unwrap()));
        let inventory: Inventory = nodes.clone().collect();
        assert_eq!(inventory.framework, Some(shown.framework));
        assert_eq!((inventory.tasks, inventory.unreadable), (shown.tasks, 0));
        assert!(inventory.apps.keys().eq(&shown.apps), "{:?}", shown.version);

        let layout = Layout::of(shown.version);
        let [.., tasks] = layout.paths();
        let (mut instances, mut volumes) = (BTreeSet::new(), BTreeSet::new());
        for (_, data) in nodes.filter(|(path, _)| path.starts_with(tasks)) {
            let stored = StoredInstance::read(layout, &data).unwrap().unwrap();
            assert!(shown.apps.contains(&app_of(&stored.instance).unwrap()));
            instances.extend(stored.reservation.map(|_| stored.instance));
            volumes.extend(stored.volumes);
        }
        assert!(!volumes.is_empty());
        assert_eq!((volumes, inventory.volumes), (shown.volumes, instances));
    }
}
