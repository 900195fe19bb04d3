//! What a restore would change, whether it may, and the same in words.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use anyhow::{Result, bail, ensure};
use kube::ResourceExt as _;
use kube::api::{DynamicObject, ListParams};
use mesoscloud_crds::app::Drift;
use mesoscloud_crds::{MarathonApp, MesosCloud};
use mesoscloud_marathon_api::stored::inventory::{Inventory, Writer};

use crate::backup::archive::{Archive, Manifest};
use crate::backup::changes::{Changes, Part};
use crate::backup::inventory::{inventory, is_bookkeeping};
use crate::backup::objects;
use crate::backup::snapshot::{Node, Snapshot, is_within};
use crate::cluster::cloud::Cloud;
use crate::output::text::counted;

/// How many names a line has, except in a dry run.
const LISTED: usize = 20;

/// What the user has agreed to lose.
#[derive(Clone, Copy, Debug)]
pub struct Consent {
    pub replace: bool,
    pub destroy_volumes: bool,
}

/// The difference between ZooKeeper and an archive.
#[derive(Debug, Default)]
pub struct Plan {
    pub changes: Changes,
    pub now: Inventory,
    pub archived: Inventory,
    /// Nodes whose data somebody may miss: Marathon's, and those of others.
    lost: [Vec<String>; 2],
    /// Whether all of Marathon's state is restored.
    is_all_of_marathon: bool,
}

/// What a restore means in Kubernetes.
#[derive(Debug, Default)]
pub struct Outlook {
    /// The cloud that is restored, as `namespace/name`.
    pub cloud: String,
    pub created: Vec<String>,
    /// Secrets that the archive's objects name, and that neither it nor the namespace has.
    pub missing_secrets: Vec<String>,
    /// The ids of the apps that have a MarathonApp, and whether the operator corrects them.
    pub declared: Vec<(String, bool)>,
}

impl Outlook {
    pub async fn of(cloud: &Cloud, archive: &Archive, created: &[DynamicObject]) -> Result<Self> {
        let name = cloud.object.name_any();
        let apps = cloud
            .api::<MarathonApp>()
            .list(&ListParams::default())
            .await?
            .items;
        let apps = apps.iter().filter(|app| app.spec.cloud_ref.name == name);
        let declared = apps.map(|app| (app.app_id(), app.spec.drift == Drift::Correct));
        Ok(Self {
            cloud: format!("{}/{name}", cloud.client.default_namespace()),
            created: created.iter().map(objects::title).collect(),
            missing_secrets: objects::missing_secrets(&cloud.client, archive).await,
            declared: declared.collect(),
        })
    }

    /// Whether the operator sends this app again after the restore has deleted or changed it.
    pub fn resends(&self, id: &str, is_deleted: bool) -> bool {
        let mut declared = self.declared.iter();
        declared.any(|(declared, corrects)| declared == id && (*corrects || is_deleted))
    }
}

impl Plan {
    pub async fn new(archive: &Archive, now: &Snapshot, part: &Part) -> Result<Self> {
        let changes = Changes::find(archive, now, part).await?;
        let lost = changes
            .lost()
            .filter(|path| !is_bookkeeping(path, &part.marathon));
        let (of_marathon, of_others) = lost.cloned().partition(|path| is_within(path, &part.marathon));
        let is_in_part = |node: &Result<Node>| {
            node.as_ref()
                .map_or(true, |node| is_within(&node.path, &part.path))
        };
        Ok(Self {
            now: inventory(now.nodes(), &part.marathon)?,
            archived: inventory(archive.nodes()?.filter(is_in_part), &part.marathon)?,
            lost: [of_marathon, of_others],
            is_all_of_marathon: is_within(&part.marathon, &part.path),
            changes,
        })
    }

    /// Fails if the cloud's Marathon would exit at the restored apps, or not see them.
    pub fn require_readable_by(&self, cloud: &MesosCloud) -> Result<()> {
        let readers = match (&cloud.spec.external, cloud.spec.marathon.is_own()) {
            (Some(_), _) => self.now.writers.clone(),
            (None, true) => BTreeSet::from([Writer::MesosCloud]),
            (None, false) => BTreeSet::from([Writer::Original]),
        };
        let writers = &self.archived.writers;
        ensure!(
            writers.is_empty() || readers.is_empty() || !writers.is_disjoint(&readers),
            "the archive is from a cloud with a different spec.marathon.implementation, whose apps this cloud's Marathon cannot read"
        );
        Ok(())
    }

    pub fn loses_something(&self) -> bool {
        self.lost.iter().any(|lost| !lost.is_empty())
    }

    /// Fails if something would be lost without consent.
    pub fn require(&self, consent: Consent) -> Result<()> {
        if let (Some(node), false) = (self.lost.iter().flatten().next(), consent.replace) {
            let example = match (self.deleted().chain(self.changed()).next(), self.ended().next()) {
                (Some(app), _) => format!("the app {app}"),
                (None, Some(task)) => format!("the task {task}"),
                (None, None) => format!("{node} in ZooKeeper"),
            };
            bail!(
                "the cloud has apps or data that the archive would replace, such as {example}: add --replace to save them and then replace \
                 them"
            );
        }
        if let (Some(instance), false) = (self.destroyed().next(), consent.destroy_volumes) {
            bail!(
                "Marathon would destroy persistent volumes that are not in the archive, such as those of {instance}: save their data, and \
                 add --destroy-volumes"
            );
        }
        Ok(())
    }

    fn deleted(&self) -> impl Iterator<Item = &String> {
        self.now
            .apps
            .keys()
            .filter(|id| !self.archived.apps.contains_key(*id))
    }

    fn returning(&self) -> impl Iterator<Item = &String> {
        self.archived
            .apps
            .keys()
            .filter(|id| !self.now.apps.contains_key(*id))
    }

    fn changed(&self) -> impl Iterator<Item = &String> {
        let differs = |id: &&String| {
            self.archived
                .apps
                .get(*id)
                .is_some_and(|archived| *archived != self.now.apps[*id])
        };
        self.now.apps.keys().filter(differs)
    }

    /// The restored Marathon kills the tasks that it does not know.
    fn ended(&self) -> impl Iterator<Item = &String> {
        let ends_all = self.replaces_framework();
        self.now
            .tasks
            .iter()
            .filter(move |task| ends_all || !self.archived.tasks.contains(*task))
    }

    /// The original destroys the volumes of instances that it does not know (`OfferMatcherReconciler.scala`).
    fn destroyed(&self) -> impl Iterator<Item = &String> {
        self.now.volumes.difference(&self.archived.volumes)
    }

    fn replaces_framework(&self) -> bool {
        matches!((&self.now.framework, &self.archived.framework), (Some(now), Some(archived)) if now != archived)
    }

    /// The plan in words. With `is_complete`, no list is shortened.
    pub fn describe(&self, manifest: &Manifest, outlook: &Outlook, is_complete: bool) -> String {
        let mut text = origin(manifest, &self.archived);
        let mut lines = Lines::new(is_complete);
        lines.add("deletes", "app", self.deleted());
        lines.add("recreates", "app", self.returning());
        lines.add("reverts", "app", self.changed());
        let forgets_framework = self.now.framework.is_some() && self.archived.framework.is_none();
        let ended = counted(self.ended().count(), "task");
        if self.replaces_framework() {
            lines.say(
                "stops",
                &format!("{ended}, which is all of them: the archive is from another Mesos framework"),
            );
        } else if self.ended().next().is_some() {
            let verb = if forgets_framework { "abandons" } else { "stops" };
            lines.say(verb, &format!("{ended} not recorded in the archive"));
        }
        if self.is_all_of_marathon
            && self.archived.framework.is_some()
            && self.now.framework != self.archived.framework
        {
            let volumes = if self.archived.writers.contains(&Writer::Original) {
                ", and destroys their persistent volumes"
            } else {
                ""
            };
            lines.say(
                "may stop",
                &format!("tasks that the archive's Marathon started after the backup{volumes}"),
            );
        } else if self.now.unreadable + self.archived.unreadable > 0 {
            lines.say("may stop", "more tasks, whose records cannot be read");
        }
        lines.add("destroys", "persistent volume", self.destroyed());
        // Such as groups, which would otherwise not be mentioned.
        let has_named = self
            .deleted()
            .chain(self.changed())
            .chain(self.ended())
            .next()
            .is_some();
        let unnamed = self.lost[0].iter().filter(|_| !has_named);
        lines.add("replaces", "node", unnamed.chain(&self.lost[1]));
        if !self.changes.is_empty() {
            lines.say(
                "writes",
                &format!("{} in ZooKeeper", counted(self.changes.number(), "node")),
            );
        }
        lines.add("creates", "object", outlook.created.iter());
        if !lines.text.is_empty() {
            let _ = write!(text, "Restoring it into {}\n{}", outlook.cloud, lines.text);
        }
        let deleted = self.deleted().filter(|id| outlook.resends(id, true));
        let resent: Vec<_> = deleted
            .chain(self.changed().filter(|id| outlook.resends(id, false)))
            .collect();
        if !resent.is_empty() {
            let _ = writeln!(
                text,
                "Afterwards, these apps return to the definitions in their MarathonApps: {}",
                lines.list(&resent)
            );
        }
        text + &secrets(&outlook.missing_secrets)
    }
}

/// When and of which cloud an archive was made.
pub fn origin(manifest: &Manifest, archived: &Inventory) -> String {
    format!(
        "The archive of the cloud {}/{} was made at {}, and has {} and {}.\n",
        manifest.namespace,
        manifest.cloud,
        manifest.time.strftime("%F %T UTC"),
        counted(archived.apps.len(), "app"),
        counted(archived.tasks.len(), "task"),
    )
}

/// A line about Secrets that are missing, if there are any.
pub fn secrets(missing: &[String]) -> String {
    if missing.is_empty() {
        return String::new();
    }
    format!(
        "Neither the archive nor the namespace has these Secrets, so create them: {}\n",
        missing.join(", ")
    )
}

/// The indented lines of a plan.
pub struct Lines {
    pub text: String,
    limit: usize,
}

impl Lines {
    pub fn new(is_complete: bool) -> Self {
        Self {
            text: String::new(),
            limit: if is_complete { usize::MAX } else { LISTED },
        }
    }

    pub fn say(&mut self, verb: &str, what: &str) {
        let _ = writeln!(self.text, "  {verb:<12} {what}");
    }

    /// Adds a line with the number and the names, unless there are none.
    pub fn add<'a>(&mut self, verb: &str, noun: &str, names: impl Iterator<Item = &'a String>) {
        let names: Vec<_> = names.collect();
        if !names.is_empty() {
            self.say(
                verb,
                &format!("{}: {}", counted(names.len(), noun), self.list(&names)),
            );
        }
    }

    fn list(&self, names: &[&String]) -> String {
        let shown: Vec<_> = names.iter().take(self.limit).map(|name| name.as_str()).collect();
        match names.len() - shown.len() {
            0 => shown.join(", "),
            more => format!("{} and {more} more", shown.join(", ")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn volumes_are_only_destroyed_with_a_consent_of_their_own() {
        let with = |volumes: &[&str]| Inventory {
            volumes: volumes.iter().map(ToString::to_string).collect(),
            ..Inventory::default()
        };
        for (now, destroy_volumes, is_permitted) in [
            (&["db.1"][..], false, true),
            (&[], false, true),
            (&["db.1", "db.2"], false, false),
            (&["db.1", "db.2"], true, true),
        ] {
            let plan = Plan {
                now: with(now),
                archived: with(&["db.1"]),
                ..Plan::default()
            };
            let replace = true;
            let refusal = plan
                .require(Consent {
                    replace,
                    destroy_volumes,
                })
                .err();
            assert_eq!(refusal.is_none(), is_permitted, "{now:?}");
            assert!(refusal.is_none_or(|refusal| refusal.to_string().contains("db.2")));
        }
    }
}
