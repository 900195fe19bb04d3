//! The order in which dependencies let apps be deployed (`RootGroup.scala`, `DeploymentPlan.scala`).
//!
//! Groups are nodes of the graph, so a dependency between two groups is one edge, not one for each pair of their apps. Only the part of
//! the graph that the change depends on is visited, each node once.

use std::collections::HashMap;

use mesoscloud_marathon_api::error::ValidationError;
use mesoscloud_marathon_api::id;

use super::draft::Draft;
use super::tree::ROOT;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Node<'a> {
    App(&'a str),
    /// What every app in this group waits for: the dependencies of the group and of those around it.
    DependenciesOf(&'a str),
    /// All apps in this group.
    AppsIn(&'a str),
}

/// A node whose edges are being followed. The search has a stack of its own, because a chain can be as long as there are apps.
struct Visit<'a> {
    node: Node<'a>,
    /// The nodes that it waits for and whose levels are not counted yet.
    open: Vec<Node<'a>>,
    level: usize,
}

struct Search<'a> {
    draft: &'a Draft<'a>,
    /// `None` while the node is on the stack.
    levels: HashMap<Node<'a>, Option<usize>>,
}

/// The apps that a draft adds or changes, each with its level: the number of apps in the longest chain of dependencies that begins with
/// it. Fails if the draft closes a cycle.
pub fn levels<'a>(draft: &'a Draft<'a>) -> Result<Vec<(usize, &'a str)>, ValidationError> {
    let levels = HashMap::new();
    let mut search = Search { draft, levels };
    // The present tree has no cycle, so a new one leads through a changed app or through the changed dependencies of a group.
    for (id, before, after) in draft.groups.changes() {
        if after.is_some_and(|after| before.is_none_or(|before| before.dependencies != after.dependencies)) {
            search.level(Node::DependenciesOf(id))?;
        }
    }
    let apps = draft.apps.changes().filter(|(_, _, after)| after.is_some());
    apps.map(|(id, ..)| Ok((search.level(Node::App(id))?, id)))
        .collect()
}

impl<'a> Search<'a> {
    fn level(&mut self, start: Node<'a>) -> Result<usize, ValidationError> {
        if let Some(Some(level)) = self.levels.get(&start) {
            return Ok(*level);
        }
        let (mut visit, mut stack) = (self.enter(start), Vec::new());
        loop {
            let level = if let Some(next) = visit.open.pop() {
                match self.levels.get(&next) {
                    Some(Some(level)) => *level,
                    Some(None) => {
                        let error = "Dependency graph has cyclic dependencies.";
                        return Err(ValidationError::invalid("/", error));
                    }
                    None => {
                        stack.push(std::mem::replace(&mut visit, self.enter(next)));
                        continue;
                    }
                }
            } else {
                let level = visit.level + usize::from(matches!(visit.node, Node::App(_)));
                self.levels.insert(visit.node, Some(level));
                let Some(outer) = stack.pop() else {
                    return Ok(level);
                };
                visit = outer;
                level
            };
            visit.level = visit.level.max(level);
        }
    }

    fn enter(&mut self, node: Node<'a>) -> Visit<'a> {
        self.levels.insert(node, None);
        let draft = self.draft;
        let open = match node {
            Node::App(id) => self.waits_for(id, draft.app(id).map(|app| &app.dependencies)),
            Node::DependenciesOf(id) => {
                self.waits_for(id, draft.groups.get(id).map(|group| &group.dependencies))
            }
            Node::AppsIn(id) => draft.apps.below(id).map(Node::App).collect(),
        };
        Visit { node, open, level: 0 }
    }

    /// The edges of an app or a group. A dependency that does not exist is none.
    fn waits_for(&self, id: &'a str, dependencies: Option<&'a Vec<String>>) -> Vec<Node<'a>> {
        let named = dependencies.into_iter().flatten().filter_map(|named| {
            let app = self.draft.app(named).map(|_| Node::App(named));
            app.or_else(|| self.draft.has_group(named).then_some(Node::AppsIn(named)))
        });
        let inherited = (id != ROOT).then(|| Node::DependenciesOf(id::parent(id)));
        named.chain(inherited).collect()
    }
}
