//! Which tasks are killed when an app has too many.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::constraint::Operator;
use mesoscloud_marathon_api::definition::KillSelection;
use mesoscloud_marathon_api::time::Timestamp;

use crate::engine::tasks::place::Place;
use crate::engine::tasks::reservation::Reservation;
use crate::engine::tasks::task::{Fitness, Task};

/// The `count` tasks that an app misses least. The least fit go first; among equally fit ones, those of the largest group of a constraint,
/// counting the `successors` that have taken their place; and only then the youngest or the oldest, as the app says.
pub fn choose<'a>(app: &App, mut tasks: Vec<&'a Task>, successors: &[&Task], count: usize) -> Vec<&'a Task> {
    if count == 0 || count >= tasks.len() {
        tasks.truncate(count);
        return tasks;
    }
    tasks.sort_by_key(|task| seniority(app, task.staged_at));
    let ranked = tasks
        .into_iter()
        .map(|task| (task, task.fitness(), &*task.attributes));
    lowest(app, ranked.collect(), successors, count)
}

/// The `count` instances with volumes that an app misses least. Each comes with the fitness of its task, if it has one. The age of their
/// data decides, because the state of a task can change at any moment.
pub fn choose_instances<'a>(
    app: &App,
    instances: Vec<(&'a Reservation, Option<Fitness>)>,
    count: usize,
) -> Vec<&'a Reservation> {
    let ranked = instances.into_iter().map(|(it, fitness)| {
        (
            it,
            (it.has_data(), seniority(app, it.created_at), fitness),
            &*it.attributes,
        )
    });
    lowest(app, ranked.collect(), &[], count)
}

/// Is the smaller, the sooner `killSelection` gives up what was created at this time.
pub fn seniority(app: &App, created_at: Timestamp) -> i128 {
    let time = created_at.since(Timestamp::EPOCH).as_nanos().cast_signed();
    match app.kill_selection {
        KillSelection::YoungestFirst => -time,
        KillSelection::OldestFirst => time,
    }
}

/// The items with the lowest ranks. Among equal ones, those of the largest group come first, and then the earlier ones.
fn lowest<T: Copy, R: Copy + Ord>(
    app: &App,
    mut items: Vec<(T, R, &Place)>,
    successors: &[&Task],
    count: usize,
) -> Vec<T> {
    items.sort_by_key(|(_, rank, _)| *rank);
    let grouping = app.constraints.iter().filter(|constraint| {
        matches!(
            constraint.operator,
            Operator::GroupBy | Operator::Unique | Operator::MaxPer
        )
    });
    let fields: Vec<&str> = grouping.map(|constraint| constraint.field.as_str()).collect();
    if fields.is_empty() {
        return items.into_iter().take(count).map(|(item, ..)| item).collect();
    }
    keep_even(&fields, &items, successors, count)
}

/// Chooses from items that are in the order in which they would go without groups.
fn keep_even<T: Copy, R: Copy + Ord>(
    fields: &[&str],
    items: &[(T, R, &Place)],
    successors: &[&Task],
    count: usize,
) -> Vec<T> {
    // Items that are in the same group of every field differ only by that order, so only the first of them is a candidate.
    let (mut numbers, mut sizes) = (BTreeMap::new(), Vec::new());
    let mut alike: BTreeMap<Vec<usize>, Vec<usize>> = BTreeMap::new();
    for (index, (.., place)) in items.iter().enumerate().rev() {
        let groups = fields.iter().map(|field| {
            let number = *numbers.entry((field, place.get(*field))).or_insert(sizes.len());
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
    let next = || {
        let rank = |(groups, indexes): &&mut (Vec<usize>, Vec<usize>)| {
            let size: usize = groups.iter().map(|group| sizes[*group]).sum();
            indexes
                .last()
                .map(|index| (items[*index].1, Reverse(size), *index))
        };
        let (groups, indexes) = alike
            .iter_mut()
            .filter(|(_, indexes)| !indexes.is_empty())
            .min_by_key(rank)?;
        for group in groups {
            sizes[*group] -= 1;
        }
        indexes.pop().map(|index| items[index].0)
    };
    std::iter::from_fn(next).take(count).collect()
}
