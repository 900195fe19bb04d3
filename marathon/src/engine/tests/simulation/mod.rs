//! Simulated clusters. The state decides about random apps while Marathons, masters, agents, tasks and the network fail, in a seeded
//! order. [`promises`] has what must hold meanwhile, judged by what the [`witness`] sees the tasks do. Whenever the failures stop, there must
//! be [`progress`], and every deployment must end.
//!
//! `SIMULATION_SEEDS=17..18` repeats one run, and a larger range makes more.

mod allocator;
mod apps;
mod busy;
mod ledger;
mod mesos;
mod process;
mod progress;
mod promises;
mod volumes;
mod witness;
mod world;

use std::panic::catch_unwind;

use rand::RngExt as _;

use self::apps::APPS;
use self::world::World;

/// Makes a run for each seed, by default for those in `seeds`.
fn simulate(seeds: &str, run: fn(u64)) {
    let seeds = std::env::var("SIMULATION_SEEDS").unwrap_or_else(|_| seeds.to_owned());
    let (first, end) = seeds.split_once("..").unwrap();
    let fails = |seed: &u64| catch_unwind(|| run(*seed)).is_err();
    let failed: Vec<u64> = (first.parse().unwrap()..end.parse().unwrap())
        .filter(fails)
        .collect();
    assert!(failed.is_empty(), "these seeds fail: {failed:?}");
}

#[test]
fn deployments_end_and_promises_hold_whatever_fails_at_any_moment() {
    simulate("0..40", |seed| {
        let mut world = World::new(seed, "*");
        everything_fails(&mut world);
        an_agent_comes_back(&mut world);
        only_leaders_and_the_network_fail(&mut world);
        apps_are_restarted_and_scaled_down(&mut world);
    });
}

fn everything_fails(world: &mut World) {
    for _ in 0..1500 {
        world.risk = 0.003;
        match world.random.random_range(0..400) {
            0..8 => world.use_api(),
            8..10 => world.fail_over(),
            10..14 => world.harm_tasks(),
            14 => world.partition(),
            15..17 => world.release(&APPS),
            _ => world.go_on(),
        }
    }
    world.rest();
    world.assert_constraints(false);
}

fn an_agent_comes_back(world: &mut World) {
    world.mesos.lose_agent(0);
    for _ in 0..world.random.random_range(0..400) {
        world.go_on();
    }
    world.rest();
    world.assert_constraints(false);
}

fn only_leaders_and_the_network_fail(world: &mut World) {
    let before = world.mesos.alive();
    for _ in 0..300 {
        world.risk = 0.01;
        match world.random.random_range(0..60) {
            0..3 => world.fail_over(),
            3 => world.partition(),
            _ => world.go_on(),
        }
    }
    world.rest();
    assert!(world.mesos.alive() == before, "tasks were replaced without need");
}

fn apps_are_restarted_and_scaled_down(world: &mut World) {
    for id in APPS {
        world.change(false, |draft| draft.scale_app(id, |_| 4) && draft.restart_app(id));
    }
    world.rest();
    world.assert_constraints(true);
    for id in APPS {
        world.change(false, |draft| draft.scale_app(id, |_| 2));
    }
    world.rest();
    world.assert_constraints(true);
}
