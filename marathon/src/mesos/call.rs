//! What a framework sends to a master.

use serde::Serialize;

use super::launch::TaskInfo;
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
    /// Asks for offers of all agents, also of those that were declined.
    Revive,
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

    /// Launches tasks. What they leave of the offer is offered again at once.
    pub fn launch(offer: Id, task_infos: Vec<TaskInfo>) -> Self {
        let launch = Launch { task_infos };
        let accept = Accept {
            offer_ids: [offer],
            operations: [Operation::Launch { launch }],
            filters: Filters { refuse_seconds: 0 },
        };
        Self::Accept { accept }
    }

    pub fn decline(offer_ids: Vec<Id>, filters: Filters) -> Self {
        let decline = Decline { offer_ids, filters };
        Self::Decline { decline }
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

/// It names no capabilities, so a task on an unreachable agent is reported as `TASK_LOST`.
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
}

#[derive(Debug, Serialize)]
pub struct Accept {
    offer_ids: [Id; 1],
    operations: [Operation; 1],
    filters: Filters,
}

#[derive(Debug, Serialize)]
#[serde(tag = "type", rename_all = "SCREAMING_SNAKE_CASE")]
enum Operation {
    Launch { launch: Launch },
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

#[derive(Debug, Serialize)]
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
