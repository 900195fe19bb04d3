//! The state of an estate.

use std::net::SocketAddr;

use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_common::cloud::reason;
use mesoscloud_common::election::candidate::{Candidate, LONGEST_ADDRESS};
use mesoscloud_common::election::elected::Known;
use mesoscloud_common::election::folders::Listing;

use mesoscloud_common::reach::{Cluster, Destination, Networks, admit};

/// The last known state of an external estate.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Estate {
    /// The networks that it may be in.
    pub networks: Networks,
    /// The networks of the cluster itself.
    pub cluster: Cluster,
    /// The members of ZooKeeper that the spec lists.
    pub zookeeper: Known<Group>,
    /// The masters that ZooKeeper lists.
    pub masters: Known<Group>,
    /// The Marathons that ZooKeeper lists.
    pub marathons: Known<Group>,
}

impl Estate {
    /// Whether an address may belong to it.
    pub fn admits(&self, address: SocketAddr) -> bool {
        admit(address, &self.networks, &self.cluster).is_ok()
    }
}

/// Members of one kind.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Group {
    /// The members.
    pub members: Vec<Member>,
    /// What is wrong with all of them.
    pub obstacle: Option<Finding>,
}

/// A member of an estate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Member {
    /// `host:port`, from the spec or from ZooKeeper.
    pub name: String,
    /// Its address, if the operator may connect to it.
    pub place: Option<Destination>,
    /// Whether it leads.
    pub leads: bool,
    /// What is wrong with it.
    pub obstacle: Option<Finding>,
}

impl Member {
    /// Whether its name could not be resolved. That does not include refused addresses.
    pub fn is_lost(&self) -> bool {
        let obstacle = self.obstacle.as_ref();
        self.place.is_none() && obstacle.is_none_or(|obstacle| obstacle.reason != reason::ADDRESS_REFUSED)
    }
}

/// A login is missing or wrong: this key of the Secret.
pub fn login_required(what: &str, key: &str) -> Finding {
    let message = format!(
        "{what} requires valid credentials: put user:password into the key {key} of the Secret that \
         external.credentialsSecret names"
    );
    Finding::new(reason::LOGIN_REQUIRED, message)
}

/// Explains why an election of `who` below `path` has no candidates.
pub fn without_candidates(who: &str, field: &str, path: &str, folders: &[Listing]) -> Option<Finding> {
    if folders.iter().any(|folder| !folder.candidates.is_empty()) {
        return None;
    }
    let other_node = folders.iter().find_map(|folder| folder.stranger.as_deref());
    let what = match other_node {
        Some(name) => {
            let beginning: String = name.chars().take(60).collect();
            format!("has nodes such as {beginning:?}, but no candidate")
        }
        None if folders.iter().any(|folder| folder.exists) => "has no candidate".to_owned(),
        None => "does not exist".to_owned(),
    };
    let message = format!(
        "the {who}' election path in ZooKeeper {what}: external.{field} is {path}, and has to be the path in their --zk"
    );
    Some(Finding::new(reason::NO_CANDIDATES, message))
}

/// The candidates of all folders, each only once: after a restart, a candidate is listed twice until its old session ends.
pub fn candidates(folders: Vec<Listing>) -> Vec<Candidate> {
    let all = folders.into_iter().flat_map(|folder| folder.candidates);
    let mut all: Vec<_> = all
        .filter(|candidate| candidate.address.len() <= LONGEST_ADDRESS)
        .collect();
    all.sort_by(|one, other| one.address.cmp(&other.address));
    all.dedup_by(|one, other| one.address == other.address);
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    fn candidate(address: &str) -> Candidate {
        Candidate {
            address: address.to_owned(),
            ..Candidate::default()
        }
    }

    #[test]
    fn a_folder_without_candidates_is_explained() {
        let folder = |exists, stranger: Option<&str>, addresses: &[&str]| Listing {
            exists,
            stranger: stranger.map(str::to_owned),
            candidates: addresses.iter().map(|address| candidate(address)).collect(),
            ..Listing::default()
        };
        let missing = || folder(false, None, &[]);
        let others = "has nodes such as \"brokers\\n\", but no candidate";
        for (folders, expected) in [
            (vec![missing(), missing()], Some("does not exist")),
            (vec![folder(true, None, &[]), missing()], Some("has no candidate")),
            (vec![folder(true, Some("brokers\n"), &[])], Some(others)),
            (vec![folder(true, Some("log_replicas"), &["10.1.0.1:5050"])], None),
            (vec![missing(), folder(true, None, &["10.1.0.1:8080"])], None),
        ] {
            let obstacle = without_candidates("masters", "mesosPath", "/mesos", &folders);
            let message = obstacle.map(|obstacle| obstacle.message);
            match expected {
                None => assert_eq!(message, None),
                Some(words) => assert!(message.unwrap().contains(words), "{folders:?}"),
            }
        }
    }

    #[test]
    fn a_restarted_candidate_is_listed_once() {
        let folder = |addresses: [&str; 2]| Listing {
            candidates: addresses.map(candidate).into(),
            ..Listing::default()
        };
        let all = candidates(vec![folder(["b:1", "a:1"]), folder(["b:1", "c:1"])]);
        let all: Vec<_> = all.iter().map(|candidate| candidate.address.as_str()).collect();
        assert_eq!(all, ["a:1", "b:1", "c:1"]);
    }
}
