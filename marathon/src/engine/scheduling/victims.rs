//! Which tasks are killed when an app has too many.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::constraint::Operator;
use mesoscloud_marathon_api::definition::KillSelection;

use crate::engine::tasks::task::Task;

/// The `count` tasks that an app misses least. The least fit go first; among equally fit ones, those of the largest group of a constraint,
/// counting the `successors` that have taken their place; and only then the youngest or the oldest, as the app says.
pub fn choose<'a>(app: &App, mut tasks: Vec<&'a Task>, successors: &[&Task], count: usize) -> Vec<&'a Task> {
    if count == 0 || count >= tasks.len() {
        tasks.truncate(count);
        return tasks;
    }
    tasks.sort_by_key(|task| task.staged_at);
    if app.kill_selection == KillSelection::YoungestFirst {
        tasks.reverse();
    }
    tasks.sort_by_key(|task| task.fitness());
    let grouping = app.constraints.iter().filter(|constraint| {
        matches!(
            constraint.operator,
            Operator::GroupBy | Operator::Unique | Operator::MaxPer
        )
    });
    let fields: Vec<&str> = grouping.map(|constraint| constraint.field.as_str()).collect();
    if fields.is_empty() {
        tasks.truncate(count);
        return tasks;
    }
    keep_even(&fields, &tasks, successors, count)
}

/// Chooses from tasks that are in the order in which they would go without groups.
fn keep_even<'a>(fields: &[&str], tasks: &[&'a Task], successors: &[&Task], count: usize) -> Vec<&'a Task> {
    // Tasks that are in the same group of every field differ only by that order, so only the first of them is a candidate.
    let (mut numbers, mut sizes) = (BTreeMap::new(), Vec::new());
    let mut alike: BTreeMap<Vec<usize>, Vec<usize>> = BTreeMap::new();
    for (index, task) in tasks.iter().enumerate().rev() {
        let groups = fields.iter().map(|field| {
            let number = *numbers
                .entry((field, task.attributes.get(*field)))
                .or_insert(sizes.len());
            sizes.resize(sizes.len().max(number + 1), 0_usize);
            sizes[number] += 1;
            number
        });
        alike.entry(groups.collect()).or_default().push(index);
    }
    for task in successors {
        for number in fields
            .iter()
            .filter_map(|field| numbers.get(&(field, task.attributes.get(*field))))
        {
            sizes[*number] += 1;
        }
    }
    let mut alike: Vec<(Vec<usize>, Vec<usize>)> = alike.into_iter().collect();
    let fitness: Vec<_> = tasks.iter().map(|task| task.fitness()).collect();
    let next = || {
        let rank = |(groups, indexes): &&mut (Vec<usize>, Vec<usize>)| {
            let size: usize = groups.iter().map(|group| sizes[*group]).sum();
            indexes
                .last()
                .map(|index| (fitness[*index], Reverse(size), *index))
        };
        let (groups, indexes) = alike
            .iter_mut()
            .filter(|(_, indexes)| !indexes.is_empty())
            .min_by_key(rank)?;
        for group in groups {
            sizes[*group] -= 1;
        }
        indexes.pop().map(|index| tasks[index])
    };
    std::iter::from_fn(next).take(count).collect()
}
