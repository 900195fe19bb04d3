//! The default and the rules that depend on a Marathon's settings and groups (`RoleSettings.scala`).

use std::ops::Range;
use std::time::Duration;

use crate::app::{ANY_ROLE, App};
use crate::error::{ValidationError, Violation, excerpt};
use crate::id;

/// The service ports that a Marathon assigns unless it has `--local_port_min` or `--local_port_max`.
pub const DEFAULT_SERVICE_PORTS: Range<u32> = 10_000..20_000;
/// The default of `--mesos_bridge_name`.
pub const DEFAULT_BRIDGE: &str = "mesos-bridge";

/// What one Marathon allows its apps. Like all rules, these do not apply to what a stored app has already.
#[derive(Debug, Clone)]
pub struct Policy {
    /// The role of apps that name none.
    pub default_role: String,
    /// Whether apps can have secrets.
    pub has_secrets: bool,
    /// Whether agents lose their disks when they are replaced.
    pub has_ephemeral_agents: bool,
    /// The resources that apps without `acceptedResourceRoles` use.
    pub default_resources: AcceptedResources,
    /// How long before an agent's maintenance no task is launched on it.
    pub draining_time: Duration,
    /// The service ports that are assigned to apps that ask for any.
    pub service_ports: Range<u32>,
    /// Whether new top-level groups enforce their roles, unless they say otherwise.
    pub new_groups_enforce_role: bool,
    /// The CNI network that Mesos containers join in the mode `container/bridge`.
    pub bridge_name: String,
}

/// Which resources of an offer a task can use.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum AcceptedResources {
    /// Both kinds.
    #[default]
    Any,
    /// Only those that are not reserved.
    Unreserved,
    /// Only those that are reserved for the app's role.
    Reserved,
}

impl Default for Policy {
    fn default() -> Self {
        Self {
            default_role: ANY_ROLE.to_owned(),
            has_secrets: false,
            has_ephemeral_agents: false,
            default_resources: AcceptedResources::Any,
            draining_time: Duration::ZERO,
            service_ports: DEFAULT_SERVICE_PORTS,
            new_groups_enforce_role: false,
            bridge_name: DEFAULT_BRIDGE.to_owned(),
        }
    }
}

impl Policy {
    /// The roles that a request can give an app, the default first. A top-level group has a role with its name, which it can enforce.
    fn roles<'a>(&'a self, app: &'a str, is_role_enforced: bool) -> Vec<&'a str> {
        let own = id::top_level_group(app).map(|group| &group[1..]);
        let default = Some(self.default_role.as_str()).filter(|_| own.is_none() || !is_role_enforced);
        let mut roles: Vec<&str> = default.into_iter().chain(own).collect();
        roles.dedup();
        roles
    }

    /// The role of an app whose definition names none. An existing app keeps its role, because the default may have changed with a
    /// setting or with its group's `enforceRole`, and a client that sends the same definition again must restart nothing.
    pub(super) fn role_of(&self, app: &str, present: Option<&App>, is_role_enforced: bool) -> String {
        let kept = present.map(|present| present.role.as_str());
        kept.unwrap_or(self.roles(app, is_role_enforced)[0]).to_owned()
    }

    /// Whether an app is in a top-level group that enforces its role. `stored` returns the setting of a group, if the group exists.
    pub fn is_role_enforced(&self, app: &str, stored: impl FnOnce(&str) -> Option<bool>) -> bool {
        id::top_level_group(app).is_some_and(|group| stored(group).unwrap_or(self.new_groups_enforce_role))
    }

    /// Applies the rules of this policy alone.
    pub(super) fn check(
        &self,
        app: &App,
        present: Option<&App>,
        is_role_enforced: bool,
    ) -> Result<(), ValidationError> {
        let mut found = Vec::new();
        let (role, roles) = (app.role.as_str(), self.roles(&app.id, is_role_enforced));
        let with_same_role = present.filter(|present| present.role == role);
        if with_same_role.is_none() && !roles.contains(&role) {
            let error = format!("got {}, expected one of: [{}]", excerpt(role), roles.join(", "));
            found.push(Violation::new("/role", error));
        }
        let mut accepted = app.accepted_resource_roles.iter().flatten();
        if accepted.any(|accepted| accepted != ANY_ROLE && accepted != role)
            && with_same_role.is_none_or(|it| it.accepted_resource_roles != app.accepted_resource_roles)
        {
            let own = (role != ANY_ROLE).then(|| format!(" and {}", excerpt(role)));
            let error = format!(
                "acceptedResourceRoles can only contain *{}",
                own.unwrap_or_default()
            );
            found.push(Violation::new("/acceptedResourceRoles", error));
        }
        if app.is_resident() && role == ANY_ROLE {
            found.push(Violation::new("/role", "Resident apps cannot have the role *"));
        }
        if app.is_resident() && self.has_ephemeral_agents && !present.is_some_and(App::is_resident) {
            let error = "this Marathon's agents lose their disks, including persistent volumes, when they are replaced. To accept that, \
                 start Marathon with MARATHON_EPHEMERAL_AGENTS=false";
            found.push(Violation::new("/container/volumes", error));
        }
        if !self.has_secrets && !app.secrets.is_empty() && present.is_none_or(|it| it.secrets != app.secrets)
        {
            let error = "secrets are not enabled in this Marathon: start it with --secrets_directory, or in a cloud, set \
                 spec.marathon.appSecrets";
            found.push(Violation::new("/secrets", error));
        }
        ValidationError::unless_valid(&found)
    }
}
