//! Two Marathons that lead at the same time. Versions up to 1.2 and from 1.5 on elect in different folders, so neither sees the leader of
//! the other. That ends when all Marathons of a cloud have the same version.

use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_common::cloud::reason;
use mesoscloud_common::election::elected::Elected;

/// Reports a second leading Marathon below this path.
pub fn trouble(elected: &Elected, zk_path: &str) -> Option<Finding> {
    let leader = elected.marathon.present()?;
    let rival = elected.marathon_rival.as_ref()?;
    let leader_at = |address: &str, node: &str| format!("{address} ({zk_path}/{node})");
    let message = format!(
        "two Marathons of different versions lead at the same time, and each overwrites what the other one does: {} and \
         {}. Set marathon.replicas to 1 until all have the same version. A Marathon that does not belong to this cloud \
         needs another path in ZooKeeper.",
        leader_at(&leader.address, &leader.node),
        leader_at(&rival.address, &rival.node)
    );
    Some(Finding {
        // Not the name of the pod, which is used for the pod's own troubles.
        pod: Some(rival.address.clone()),
        ..Finding::new(reason::TWO_LEADERS, message).of(Component::Marathon)
    })
}
