//! Apps with persistent volumes. At every moment, the [`super::ledger`] checks that no data are destroyed which nobody has given up.

use std::collections::BTreeSet;

use mesoscloud_marathon_api::definition::KillSelection;
use rand::RngExt as _;
use rand::seq::{IndexedRandom as _, IteratorRandom as _};
use serde_json::json;

use super::apps::{APPS, RESIDENT_APPS, random_app};
use super::mesos::AGENTS;
use super::simulate;
use super::world::World;

const ROLE: &str = "prod";

#[test]
fn data_last_until_their_app_is_deleted_or_their_task_wiped() {
    simulate("0..8", |seed| {
        let mut world = World::new(seed, ROLE);
        world.suffer(1200, World::use_whole_api);
        world.delete_apps();
        assert!(world.mesos.ledger.is_empty(), "reservations were left behind");
        instances_return_to_their_data(&mut world);
        scaling_back_keeps_the_first_volumes(&mut world);
        a_backup_from_before_a_wipe_is_restored(&mut world);
        a_backup_is_restored(&mut world);
        the_state_is_lost(&mut world);
    });
}

fn instances_return_to_their_data(world: &mut World) {
    world.create_apps();
    world.carry_out();
    world.suffer(300, |_| {});
    // That leaves a spare instance, whose data are not those in use.
    for instances in [3, 2] {
        world.scale(instances);
        world.rest();
    }
    let used = world.mesos.used_volumes();
    assert_eq!(used.len(), 2 * 2 * RESIDENT_APPS.len());
    world.suffer(500, |world| {
        let id = *RESIDENT_APPS.choose(&mut world.random).unwrap();
        let task = world
            .marathon
            .tasks
            .of(id)
            .choose(&mut world.random)
            .map(|it| it.id.clone());
        match task.filter(|_| world.random.random_bool(0.5)) {
            Some(task) => world.kill(&task),
            None => world.change(true, |draft| draft.restart_app(id)),
        }
    });
    assert_eq!(world.mesos.used_volumes(), used, "after kills and restarts");
    for instances in [0, 2] {
        world.scale(instances);
        world.rest();
    }
    assert_eq!(world.mesos.used_volumes(), used, "after a suspension");
    world.delete_apps();
}

/// Apps grow, with or without a restart, and shrink again at any moment.
fn scaling_back_keeps_the_first_volumes(world: &mut World) {
    for id in RESIDENT_APPS {
        let mut app = random_app(&mut world.random, id, ROLE);
        (app.instances, app.kill_selection) = (1, KillSelection::YoungestFirst);
        world.change(true, |draft| draft.put_app(app).is_ok());
    }
    world.rest();
    let used = world.mesos.used_volumes();
    for id in RESIDENT_APPS {
        let restarts = world.random.random_bool(0.7);
        world.change(true, |draft| {
            draft.scale_app(id, |_| 2) && (!restarts || draft.restart_app(id))
        });
    }
    world.suffer(100, |_| {});
    world.suffer(200, |world| world.scale(1));
    world.scale(1);
    world.rest();
    assert_eq!(world.mesos.used_volumes(), used, "after scaling back");
    world.delete_apps();
}

fn a_backup_from_before_a_wipe_is_restored(world: &mut World) {
    world.create_apps();
    world.rest();
    let backup = world.store.clone();
    world.mesos.ledger.abandoned.extend(world.mesos.used_volumes());
    for id in RESIDENT_APPS {
        for task in world.mesos.alive_of(id) {
            world.marathon.wipe_task(&task);
        }
    }
    world.rest();
    let used = world.mesos.used_volumes();
    world.store = backup;
    world.replace_marathon();
    world.rest();
    assert_eq!(world.mesos.used_volumes(), used, "after a wipe and a restore");
    world.delete_apps();
}

/// The backup is from any moment of the apps' start, and knows nothing of their later instances.
fn a_backup_is_restored(world: &mut World) {
    world.create_apps();
    for _ in 0..world.random.random_range(0..60) {
        world.go_on();
    }
    let backup = world.store.clone();
    world.scale(3);
    world.rest();
    let used = world.mesos.used_volumes();
    world.store = backup;
    world.replace_marathon();
    if world.marathon.apps.is_empty() {
        world.create_apps();
    }
    world.scale(3);
    world.rest();
    assert_eq!(world.mesos.used_volumes(), used, "after a restore");
}

fn the_state_is_lost(world: &mut World) {
    let volumes = world.mesos.ledger.volumes();
    world.store.clear();
    world.mesos.remove_framework();
    world.replace_marathon();
    world.create_apps();
    world.rest();
    world.delete_apps();
    assert_eq!(
        world.mesos.ledger.volumes(),
        volumes,
        "after the loss of the state"
    );
}

impl World {
    /// Everything fails for so many steps, while a user does something. Then all comes to rest.
    fn suffer(&mut self, steps: usize, act: fn(&mut Self)) {
        for _ in 0..steps {
            (self.risk, self.mesos.ledger.loss) = (0.003, 0.15);
            match self.random.random_range(0..400) {
                0..10 => act(self),
                10..12 => self.fail_over(),
                12..16 => self.harm_tasks(),
                16 => self.partition(),
                17 => self.mesos.replace_agent(self.random.random_range(0..AGENTS)),
                _ => self.go_on(),
            }
        }
        self.rest();
    }

    /// That includes the two ways to give up data.
    fn use_whole_api(&mut self) {
        let id = *RESIDENT_APPS.choose(&mut self.random).unwrap();
        let shown = self
            .marathon
            .task_views(id)
            .choose(&mut self.random)
            .map(|it| json!(it));
        if let Some(task) = shown.filter(|_| self.random.random_bool(0.2)) {
            let volumes = task["localVolumes"].as_array().unwrap().iter();
            let volumes = volumes.map(|it| it["persistenceId"].as_str().unwrap().to_owned());
            self.mesos.ledger.abandoned.extend(volumes);
            return self.marathon.wipe_task(task["id"].as_str().unwrap());
        }
        self.watch_deletions(Self::use_api);
    }

    /// Gives up the volumes that the API has shown for the apps which are deleted.
    fn watch_deletions(&mut self, act: impl FnOnce(&mut Self)) {
        let shown = |id: &str| -> BTreeSet<String> {
            let tasks = self.marathon.task_views(id).map(|it| json!(it));
            let volumes = tasks.flat_map(|it| it["localVolumes"].as_array().unwrap().clone());
            volumes
                .map(|it| it["persistenceId"].as_str().unwrap().to_owned())
                .collect()
        };
        let before = RESIDENT_APPS.map(|id| (id, shown(id)));
        act(self);
        let deleted = before
            .into_iter()
            .filter(|(id, _)| !self.marathon.apps.contains_key(*id));
        self.mesos
            .ledger
            .abandoned
            .extend(deleted.flat_map(|(_, volumes)| volumes));
    }

    fn create_apps(&mut self) {
        for id in RESIDENT_APPS {
            let mut app = random_app(&mut self.random, id, ROLE);
            app.instances = 1;
            self.change(true, |draft| draft.put_app(app).is_ok());
        }
    }

    fn scale(&mut self, instances: i32) {
        for id in RESIDENT_APPS {
            self.change(true, |draft| draft.scale_app(id, |_| instances));
        }
    }

    fn delete_apps(&mut self) {
        self.watch_deletions(|world| {
            for id in APPS {
                world.change(true, |draft| draft.remove_app(id));
            }
        });
        self.rest();
    }
}
