//! The sessions in which the elections of one estate are followed.

use mesoscloud_common::election::folders::{Election, Outcome};
use mesoscloud_common::election::follow::{News, follow};
use mesoscloud_common::election::relay;
use mesoscloud_common::election::session::log_in;
use mesoscloud_common::election::watch::SILENT_FOR;
use mesoscloud_crds::spec::External;
use tokio::sync::watch;
use tokio::task::JoinSet;
use zookeeper_client::Error as ZooKeeperError;

use mesoscloud_common::reach::Destination;

/// The last known state of an election.
#[derive(Clone, Default)]
pub struct Reported {
    pub outcome: Option<Outcome>,
    /// Why the session has ended.
    pub lost: Option<ZooKeeperError>,
}

/// The sessions in which the two elections of an estate are followed, and what they depend on.
pub struct Sessions {
    pub ensemble: Vec<Destination>,
    pub login: Option<String>,
    pub masters: watch::Receiver<Reported>,
    pub marathons: watch::Receiver<Reported>,
    /// Aborts its tasks when it is dropped.
    _tasks: JoinSet<()>,
}

impl Sessions {
    /// Opens them at these members of ZooKeeper.
    pub fn open(external: &External, ensemble: Vec<Destination>, login: Option<String>) -> Self {
        let mut tasks = JoinSet::new();
        let mut open = |election: Election| {
            let (report, reported) = watch::channel(Reported::default());
            if !ensemble.is_empty() {
                tasks.spawn(follow_election(election, ensemble.clone(), login.clone(), report));
            }
            reported
        };
        Self {
            masters: open(Election::of_masters(&external.mesos_path)),
            marathons: open(Election::of_marathons(&external.marathon_path)),
            ensemble,
            login,
            _tasks: tasks,
        }
    }
}

async fn follow_election(
    election: Election,
    ensemble: Vec<Destination>,
    login: Option<String>,
    report: watch::Sender<Reported>,
) {
    let servers: Vec<_> = ensemble.iter().map(ToString::to_string).collect();
    let servers = servers.join(",");
    let open = || async {
        let session = relay::open(&servers, SILENT_FOR).await?;
        log_in(session, login.as_deref()).await
    };
    follow(&[election.with_standbys()], open, |news| match news {
        News::Connected(_) => {}
        News::Leads(_, outcome) => drop(report.send_replace(Reported {
            outcome: Some(outcome),
            lost: None,
        })),
        News::Lost(error) => report.send_modify(|reported| reported.lost = Some(error)),
    })
    .await;
}
