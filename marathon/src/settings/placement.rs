//! The settings that decide which ports, roles, resources and agents apps get.

use std::time::Duration;

use clap::{Args, ValueEnum};
use mesoscloud_marathon_api::app::ANY_ROLE;
use mesoscloud_marathon_api::validate::{AcceptedResources, DEFAULT_BRIDGE, DEFAULT_SERVICE_PORTS, Policy};

use super::sources::split_list;

#[derive(Debug, Args)]
#[command(rename_all = "snake_case")]
pub struct Placement {
    /// The lowest service port that is assigned to apps
    #[arg(long, default_value_t = DEFAULT_SERVICE_PORTS.start, value_parser = clap::value_parser!(u32).range(1..=65_535))]
    local_port_min: u32,
    /// The assigned service ports are below this number
    #[arg(long, default_value_t = DEFAULT_SERVICE_PORTS.end, value_parser = clap::value_parser!(u32).range(2..=65_536))]
    local_port_max: u32,
    /// Which resources apps without acceptedResourceRoles use [default: any]
    #[arg(long, ignore_case = true, conflicts_with = "default_accepted_resource_roles")]
    accepted_resource_roles_default_behavior: Option<Resources>,
    /// The older form of --accepted_resource_roles_default_behavior: *, the role of --mesos_role, or both with a comma between them
    #[arg(long)]
    default_accepted_resource_roles: Option<String>,
    /// With top, new top-level groups have enforceRole unless they set it to false
    #[arg(long, ignore_case = true, default_value = "off")]
    new_group_enforce_role: EnforcedGroups,
    /// How long before an agent's maintenance window no more tasks are launched on it, in seconds
    #[arg(long, default_value_t = 0)]
    draining_seconds: u32,
    /// The CNI network that Mesos containers join in the mode container/bridge
    #[arg(long, default_value = DEFAULT_BRIDGE, value_parser = clap::builder::NonEmptyStringValueParser::new())]
    mesos_bridge_name: String,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum Resources {
    Any,
    Unreserved,
    Reserved,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum EnforcedGroups {
    Off,
    Top,
}

impl Placement {
    /// Resets the flags that contradict others, and returns why. Earlier releases started with them. `role` is `--mesos_role`.
    pub fn drop_contradictions(&mut self, role: &str) -> Vec<String> {
        let mut reasons = Vec::new();
        let (min, max) = (self.local_port_min, self.local_port_max);
        if min >= max {
            reasons.push(format!(
                "--local_port_min and --local_port_max are ignored: there is no port from {min} to below {max}"
            ));
            (self.local_port_min, self.local_port_max) =
                (DEFAULT_SERVICE_PORTS.start, DEFAULT_SERVICE_PORTS.end);
        }
        let is_invalid = |roles: &mut String| {
            let mut roles = split_list(roles).peekable();
            roles.peek().is_none() || roles.any(|listed| listed != ANY_ROLE && listed != role)
        };
        if self.default_accepted_resource_roles.take_if(is_invalid).is_some() {
            reasons.push(
                "--default_accepted_resource_roles is ignored: it has to list *, the role of --mesos_role, or both".to_owned(),
            );
        }
        reasons
    }

    fn default_resources(&self) -> AcceptedResources {
        let roles = self.default_accepted_resource_roles.as_deref();
        let lists = |is_unreserved: bool| {
            split_list(roles.unwrap_or_default()).any(|role| (role == ANY_ROLE) == is_unreserved)
        };
        match (
            self.accepted_resource_roles_default_behavior,
            lists(true),
            lists(false),
        ) {
            (Some(Resources::Unreserved), ..) | (None, true, false) => AcceptedResources::Unreserved,
            (Some(Resources::Reserved), ..) | (None, false, true) => AcceptedResources::Reserved,
            _ => AcceptedResources::Any,
        }
    }

    /// The default policy with these settings.
    pub fn policy(&self) -> Policy {
        Policy {
            default_resources: self.default_resources(),
            draining_time: Duration::from_secs(self.draining_seconds.into()),
            service_ports: self.local_port_min..self.local_port_max,
            new_groups_enforce_role: self.new_group_enforce_role == EnforcedGroups::Top,
            bridge_name: self.mesos_bridge_name.clone(),
            ..Policy::default()
        }
    }
}
