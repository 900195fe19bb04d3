//! Two responses of the master's operator API.

use serde::Deserialize;
use serde::de::IgnoredAny;

use super::values::Id;

#[derive(Debug, Deserialize)]
pub struct Frameworks {
    get_frameworks: FrameworkList,
}

#[derive(Debug, Deserialize)]
struct FrameworkList {
    #[serde(default)]
    frameworks: Vec<Framework>,
}

#[derive(Debug, Deserialize)]
struct Framework {
    framework_info: Info,
    connected: bool,
    #[serde(default)]
    allocated_resources: Vec<IgnoredAny>,
}

#[derive(Debug, Deserialize)]
pub struct Info {
    id: Id,
    name: String,
    pub principal: Option<String>,
}

impl Frameworks {
    /// The request's body.
    pub const REQUEST: &str = r#"{"type":"GET_FRAMEWORKS"}"#;

    /// What the framework with this id has registered with.
    pub fn info(&self, id: &str) -> Option<&Info> {
        let frameworks = self.get_frameworks.frameworks.iter();
        frameworks
            .map(|it| &it.framework_info)
            .find(|info| info.id.value == id)
    }

    /// The id of a framework with this name whose tasks run while no scheduler is connected for it.
    pub fn abandoned(&self, name: &str) -> Option<&str> {
        let mut named = self
            .get_frameworks
            .frameworks
            .iter()
            .filter(|it| it.framework_info.name == name);
        let abandoned = named.find(|it| !it.connected && !it.allocated_resources.is_empty());
        abandoned.map(|it| it.framework_info.id.value.as_str())
    }
}

#[derive(Debug, Deserialize)]
pub struct Agents {
    get_agents: AgentList,
}

#[derive(Debug, Deserialize)]
struct AgentList {
    #[serde(default)]
    recovered_agents: Vec<IgnoredAny>,
}

impl Agents {
    /// The request's body.
    pub const REQUEST: &str = r#"{"type":"GET_AGENTS"}"#;

    /// Whether a new master still waits for agents that the one before knew.
    pub fn are_awaited(&self) -> bool {
        !self.get_agents.recovered_agents.is_empty()
    }
}
