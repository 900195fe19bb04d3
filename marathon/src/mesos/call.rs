//! What a framework sends to a master.

use mesoscloud_marathon_api::app::ANY_ROLE;
use serde::Serialize;

use super::launch::TaskInfo;
use super::resource::Portion;
use super::values::Id;

/// A call with the framework that makes it. One that subscribes for the first time has no id.
#[derive(Debug, Serialize)]
pub struct Request<'a> {
    pub framework_id: Option<Id>,
    #[serde(flatten)]
    pub call: &'a Call,
}

#[derive(Debug, Serialize)]
#[serde(tag = "type", rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Call {
    Subscribe {
        subscribe: Box<Subscribe>,
    },
    Accept {
        accept: Accept,
    },
    Decline {
        decline: Decline,
    },
    Revive {
        #[serde(skip_serializing_if = "Option::is_none")]
        revive: Option<RoleList>,
    },
    Suppress {
        suppress: RoleList,
    },
    Kill {
        kill: TaskRef,
    },
    Acknowledge {
        acknowledge: Acknowledge,
    },
    Reconcile {
        reconcile: Reconcile,
    },
}

impl Call {
    pub fn subscribe(framework_info: FrameworkInfo) -> Self {
        let subscribe = Box::new(Subscribe { framework_info });
        Self::Subscribe { subscribe }
    }

    /// Uses an offer. What the operations leave of it is offered again at once.
    pub fn accept(offer: Id, operations: Operations) -> Self {
        let accept = Accept {
            offer_ids: [offer],
            operations: operations.into(),
            filters: Filters { refuse_seconds: 0 },
        };
        Self::Accept { accept }
    }

    pub fn decline(offer_ids: Vec<Id>, filters: Filters) -> Self {
        let decline = Decline { offer_ids, filters };
        Self::Decline { decline }
    }

    /// Asks for offers of all agents, including those that were declined, for these roles or for all.
    pub fn revive(roles: Option<Vec<String>>) -> Self {
        let revive = roles.map(|roles| RoleList { roles });
        Self::Revive { revive }
    }

    /// Asks for no offers to these roles until they are revived.
    pub fn suppress(roles: Vec<String>) -> Self {
        let suppress = RoleList { roles };
        Self::Suppress { suppress }
    }

    pub fn acknowledge(task: TaskRef, uuid: String) -> Self {
        let acknowledge = Acknowledge { task, uuid };
        Self::Acknowledge { acknowledge }
    }

    /// Asks for the latest state of these tasks. Without tasks, it asks for all that the master knows.
    pub fn reconcile(tasks: Vec<TaskRef>) -> Self {
        let reconcile = Reconcile { tasks };
        Self::Reconcile { reconcile }
    }
}

#[derive(Debug, Serialize)]
pub struct Subscribe {
    framework_info: FrameworkInfo,
}

/// It is not partition-aware, so a task on an unreachable agent is reported as `TASK_LOST`.
#[derive(Debug, Serialize)]
pub struct FrameworkInfo {
    pub id: Option<Id>,
    pub name: String,
    pub user: String,
    pub hostname: String,
    pub webui_url: String,
    /// In seconds.
    pub failover_timeout: f64,
    pub checkpoint: bool,
    pub principal: Option<String>,
    #[serde(flatten)]
    pub scope: FrameworkScope,
}

/// The offers that a framework gets: its roles, and the capabilities that they need.
#[derive(Debug, Serialize)]
pub struct FrameworkScope {
    #[serde(skip_serializing_if = "Option::is_none")]
    roles: Option<Vec<String>>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    capabilities: Vec<Capability>,
}

impl FrameworkScope {
    /// Nothing is said of roles if there is only `*`, so that masters of every version accept the framework.
    pub fn of(roles: Vec<String>, has_regions: bool) -> Self {
        let roles = (roles != [ANY_ROLE]).then_some(roles);
        let capabilities = [
            roles.is_some().then_some(Capability::MultiRole),
            has_regions.then_some(Capability::RegionAware),
        ];
        let capabilities = capabilities.into_iter().flatten().collect();
        Self { roles, capabilities }
    }
}

#[derive(Debug, Serialize)]
#[serde(tag = "type", rename_all = "SCREAMING_SNAKE_CASE")]
enum Capability {
    MultiRole,
    RegionAware,
}

#[derive(Debug, Serialize)]
pub struct RoleList {
    roles: Vec<String>,
}

#[derive(Debug, Serialize)]
pub struct Accept {
    offer_ids: [Id; 1],
    operations: Vec<Operation>,
    filters: Filters,
}

/// What is done with one offer. The master drops an operation that it cannot apply, and reports that only of a launch.
#[derive(Debug, Default)]
pub struct Operations {
    pub destroy: Vec<Portion>,
    pub unreserve: Vec<Portion>,
    /// The resources of each new reservation, and the volumes that are made of them.
    pub reserve: Vec<(Vec<Portion>, Vec<Portion>)>,
    pub launch: Vec<TaskInfo>,
}

impl Operations {
    pub fn is_empty(&self) -> bool {
        self.destroy.is_empty() && self.unreserve.is_empty() && self.instances() == 0
    }

    /// How many instances get resources.
    pub fn instances(&self) -> usize {
        self.reserve.len() + self.launch.len()
    }
}

impl From<Operations> for Vec<Operation> {
    fn from(operations: Operations) -> Self {
        let mut list = Self::new();
        if let volumes @ [_, ..] = operations.destroy.as_slice() {
            let destroy = Volumes {
                volumes: volumes.into(),
            };
            list.push(Operation::Destroy { destroy });
        }
        if let resources @ [_, ..] = operations.unreserve.as_slice() {
            let unreserve = Resources {
                resources: resources.into(),
            };
            list.push(Operation::Unreserve { unreserve });
        }
        for (resources, volumes) in operations.reserve {
            let (reserve, create) = (Resources { resources }, Volumes { volumes });
            list.extend([Operation::Reserve { reserve }, Operation::Create { create }]);
        }
        if !operations.launch.is_empty() {
            let task_infos = operations.launch;
            list.push(Operation::Launch {
                launch: Launch { task_infos },
            });
        }
        list
    }
}

#[derive(Debug, Serialize)]
#[serde(tag = "type", rename_all = "SCREAMING_SNAKE_CASE")]
enum Operation {
    Destroy { destroy: Volumes },
    Unreserve { unreserve: Resources },
    Reserve { reserve: Resources },
    Create { create: Volumes },
    Launch { launch: Launch },
}

#[derive(Debug, Serialize)]
struct Volumes {
    volumes: Vec<Portion>,
}

#[derive(Debug, Serialize)]
struct Resources {
    resources: Vec<Portion>,
}

#[derive(Debug, Serialize)]
struct Launch {
    task_infos: Vec<TaskInfo>,
}

#[derive(Debug, Serialize)]
pub struct Decline {
    offer_ids: Vec<Id>,
    filters: Filters,
}

/// How long the master does not offer the same resources again.
#[derive(Debug, Serialize)]
pub struct Filters {
    pub refuse_seconds: u32,
}

#[derive(Debug, Clone, Serialize)]
pub struct TaskRef {
    pub task_id: Id,
    pub agent_id: Option<Id>,
}

#[derive(Debug, Serialize)]
pub struct Acknowledge {
    #[serde(flatten)]
    task: TaskRef,
    uuid: String,
}

#[derive(Debug, Serialize)]
pub struct Reconcile {
    tasks: Vec<TaskRef>,
}
