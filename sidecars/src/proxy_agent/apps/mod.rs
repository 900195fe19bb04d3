//! The agent of the apps proxy: it follows Marathon, and keeps HAProxy's servers equal to the tasks that serve.
//!
//! - `shown` reads an app as Marathon returns it, `ports` finds its ports in earlier definitions, and `claims` reads what the app asks of
//!   the proxy.
//! - `layout` decides which app gets which port and host, and `servers` which tasks get requests. Both are pure.
//! - `resolver` finds the addresses of the tasks' hosts.
//! - `catalog` uses these to know the apps, and `follower` keeps it connected to the leading Marathon.
//! - `driver` applies what they find: tasks through HAProxy's socket, a new layout by a reload.

mod catalog;
mod claims;
mod driver;
mod follower;
mod layout;
mod ports;
mod resolver;
mod servers;
mod shown;

use std::sync::Arc;

use mesoscloud_common::publish;
use tokio::sync::{mpsc, watch};

use self::driver::Driver;
use super::config_map::Desired;
use super::health::Status;
use super::settings::Settings;

/// How many updates may wait while HAProxy reloads. Beyond that, Marathon is read later, and less often.
const WAITING_UPDATES: usize = 64;

/// Keeps HAProxy in front of the apps, with the `first` settings until others are `written`. Never ends.
pub async fn run(
    settings: Settings,
    status: Arc<Status>,
    first: Desired,
    mut written: watch::Receiver<Option<Desired>>,
) {
    let (current, desired) = watch::channel(first);
    let (found, updates) = mpsc::channel(WAITING_UPDATES);
    let forward = async {
        while written.changed().await.is_ok() {
            if let Some(written) = written.borrow().clone() {
                publish(&current, written);
            }
        }
    };
    tokio::join!(
        forward,
        follower::run(desired.clone(), found, &status),
        Driver::new(settings, &status).run(desired, updates),
    );
}
