//! How the API shows a group.

use std::collections::BTreeMap;

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::id;
use mesoscloud_marathon_api::shared::Shared;
use serde::ser::{Serialize, SerializeMap as _, Serializer};

use super::parameters::Parameters;
use super::views::{AppView, Embed};
use crate::engine::State;
use crate::engine::apps::tree::{Group, ROOT, Tree, children};

/// A group as the API shows it, now or in an earlier version.
#[derive(Clone, Copy)]
pub struct GroupView<'a> {
    state: &'a State,
    groups: &'a BTreeMap<String, Group>,
    apps: &'a BTreeMap<String, Shared<App>>,
    id: &'a str,
    has_groups: bool,
    has_apps: bool,
    embed: Embed,
}

impl<'a> GroupView<'a> {
    /// A group is shown with everything in it, unless the request names what to embed.
    pub fn new(state: &'a State, id: &'a str, parameters: &Parameters) -> Self {
        let has = |name: &str| {
            let mut names = parameters.embedded().peekable();
            names.peek().is_none() || names.any(|embedded| embedded == name)
        };
        Self {
            state,
            groups: &state.groups,
            apps: &state.apps,
            id,
            has_groups: has("group.groups"),
            has_apps: has("group.apps"),
            embed: Embed::of(parameters.embedded()),
        }
    }

    /// The same group in an earlier version. Its apps have no details, because tasks and deployments belong to the present.
    pub fn in_version(self, earlier: &'a Tree) -> Self {
        Self {
            groups: &earlier.groups,
            apps: &earlier.apps,
            embed: Embed::default(),
            ..self
        }
    }
}

impl Serialize for GroupView<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let apps = self
            .has_apps
            .then(|| children(self.apps, self.id))
            .into_iter()
            .flatten();
        let apps = apps.map(|(_, app)| AppView::new(self.state, app, self.embed));
        let groups = self.has_groups.then(|| children(self.groups, self.id));
        let groups = groups.into_iter().flatten().map(|(id, _)| Self { id, ..*self });
        let mut fields = serializer.serialize_map(None)?;
        fields.serialize_entry("id", self.id)?;
        fields.serialize_entry("apps", &apps.collect::<Vec<_>>())?;
        fields.serialize_entry("groups", &groups.collect::<Vec<_>>())?;
        fields.serialize_entry("pods", &[(); 0])?;
        if let Some(group) = self.groups.get(self.id) {
            fields.serialize_entry("dependencies", &group.dependencies)?;
            fields.serialize_entry("version", &group.version)?;
        }
        if self.id != ROOT && id::parent(self.id) == ROOT {
            let is_enforced = self.groups.get(self.id).is_some_and(|group| group.enforce_role);
            fields.serialize_entry("enforceRole", &is_enforced)?;
        }
        fields.end()
    }
}
