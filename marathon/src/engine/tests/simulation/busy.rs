//! Busy days on which the control plane works. Users make mistakes and force their corrections, checks fail briefly, the cluster fills up,
//! and tasks crash.

use mesoscloud_marathon_api::app::App;
use rand::RngExt as _;
use rand::seq::{IndexedRandom as _, IteratorRandom as _};
use serde_json::json;

use super::apps::{APPS, random_app};
use super::simulate;
use super::world::World;

#[test]
fn serving_tasks_outlast_bad_upgrades_and_ended_ones_are_replaced() {
    simulate("0..12", |seed| {
        let mut world = World::new(seed, "*");
        for id in APPS {
            let mut app = random_app(&mut world.random, id, "*");
            app.instances = app.instances.max(2);
            world.change(true, |draft| draft.put_app(app).is_ok());
        }
        world.rest();
        for _ in 0..3 {
            (0..200).for_each(|_| world.be_busy());
            world.rest();
        }
    });
}

#[test]
fn a_firewall_between_marathon_and_the_tasks_costs_an_app_one_task() {
    simulate("0..12", |seed| {
        let mut world = World::new(seed, "*");
        (0..12).for_each(|_| world.use_api());
        world.rest();
        let before = APPS.map(|id| world.mesos.alive_of(id));
        world.is_firewalled = true;
        for _ in 0..120 {
            if world.random.random_bool(0.02) {
                world.replace_marathon();
            }
            world.work_for_a_second();
        }
        world.is_firewalled = false;
        world.rest();
        for (id, before) in APPS.iter().zip(before) {
            let lost = before.difference(&world.mesos.alive_of(id)).count();
            assert!(lost <= 1, "{id} has lost {lost} tasks to a firewall");
        }
    });
}

#[test]
fn the_largest_of_many_roles_gets_its_tasks_replaced() {
    simulate("0..4", |seed| {
        let mut world = World::new(seed, "*");
        let teams = world.random.random_range(6..16);
        let webs = (0..teams).map(|team| (team, "web", 1));
        for (team, name, cpus) in webs.chain([(teams - 1, "db", 8)]) {
            let definition =
                json!({"cmd": "x", "role": format!("team{team}"), "cpus": cpus, "backoffFactor": 1});
            let app = App::read(None, Some(&format!("/team{team}/{name}")), &definition).unwrap();
            world.change(false, |draft| draft.put_app(app).is_ok());
        }
        world.rest();
        let largest = format!("/team{}/web", teams - 1);
        let mut missing_seconds = 0;
        for second in 0..120 {
            let ending = match second {
                _ if second % 40 == 5 => world.mesos.alive_of(&largest),
                _ if world.random.random_bool(0.4) => world.mesos.alive_of("/team0/web"),
                _ => [].into(),
            };
            for task in ending {
                world.mesos.fail(&task);
            }
            world.work_for_a_second();
            world.watch_progress();
            missing_seconds += usize::from(world.mesos.alive_of(&largest).is_empty());
        }
        // Three failures, each with a delay of a second.
        assert!(
            missing_seconds <= 3 * 3,
            "{largest} was down for {missing_seconds} s"
        );
    });
}

impl World {
    fn be_busy(&mut self) {
        let id = *APPS.choose(&mut self.random).unwrap();
        match self.random.random_range(0..100) {
            0..2 => self.use_api(),
            2..6 => self.release(&[id]),
            6..8 => self.release(&["/a", "/b/d"]),
            8..16 => self
                .mesos
                .alive_of(id)
                .iter()
                .for_each(|task| self.mesos.glitch(task)),
            16..22 => {
                if let Some(task) = self.mesos.alive_of(id).iter().choose(&mut self.random) {
                    self.mesos.fail(task);
                }
            }
            22 => self.mesos.fill_up(self.random.random()),
            _ => {}
        }
        self.work_for_a_second();
        self.watch_progress();
    }
}
