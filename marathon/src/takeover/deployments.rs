//! Turns the original's unfinished deployments into ours. Waiting for them could take for ever, and cancelling one makes the original kill
//! the tasks that serve.

use std::collections::BTreeSet;

use mesoscloud_marathon_api::takeover::{OriginalAction, OriginalDeployment};

use super::import::Import;
use super::layout::with_data;
use super::nodes::Nodes;
use crate::engine::apps::deployment::{Action, ActionKind, Deployment, Step};
use crate::engine::apps::tree::Tree;

/// The imported deployments that the original still has in these nodes. It may have finished others since its API was read.
pub fn unfinished(import: &Import, nodes: &Nodes) -> Vec<Deployment> {
    let [_, _, directory, _] = import.layout.paths();
    let stored = with_data(nodes, directory).filter_map(|(path, _)| path.rsplit(['/', ':']).next());
    let stored: BTreeSet<&str> = stored.collect();
    let mut shown: Vec<_> = import.deployments.iter().collect();
    shown.retain(|deployment| stored.contains(deployment.id.as_str()));
    shown.sort_by_key(|deployment| deployment.version);
    // For a moment, the original also shows a deployment that a forced change has replaced.
    let mut locked = BTreeSet::new();
    let newest = shown.into_iter().rev().filter(|deployment| {
        let is_replaced = deployment.apps().any(|app| locked.contains(app));
        locked.extend(deployment.apps());
        !is_replaced
    });
    newest.filter_map(|shown| continued(import, shown)).collect()
}

/// `None` if nothing is left to do.
fn continued(import: &Import, shown: &OriginalDeployment) -> Option<Deployment> {
    let (mut steps, mut current) = (Vec::new(), 0);
    for (step, number) in shown.steps.iter().zip(1..) {
        let actions = step.actions.iter().filter_map(|it| action(&import.tree, it));
        let actions: Vec<Action> = actions.collect();
        if !actions.is_empty() {
            steps.push(Step { actions });
            current += usize::from(number < shown.current_step);
        }
    }
    steps.get(current)?;
    let (mut original, mut target) = (Tree::default(), Tree::default());
    for Action { kind, app: id } in steps.iter().flat_map(|step| &step.actions) {
        let app = &import.tree.apps[id];
        // Only a new app has two actions, and a rollback deletes an app that has no earlier definition.
        if target.apps.insert(id.clone(), app.clone()).is_none() && *kind != ActionKind::Start {
            let before = import.previous(id).unwrap_or(app);
            original.apps.insert(id.clone(), before.clone());
        }
    }
    let mut deployment = Deployment::new(shown.version.to_string(), original, target, steps.into());
    deployment.id.clone_from(&shown.id);
    deployment.go_to_step(current);
    Some(deployment)
}

/// A deleted app needs no action, because its remaining tasks are killed as unknown.
fn action(tree: &Tree, shown: &OriginalAction) -> Option<Action> {
    let kind = match shown.action.as_str() {
        "StartApplication" => ActionKind::Start,
        "ScaleApplication" => ActionKind::Scale,
        "RestartApplication" => ActionKind::Restart,
        _ => return None,
    };
    let app = shown.app.clone().filter(|app| tree.apps.contains_key(app))?;
    Some(Action { kind, app })
}
