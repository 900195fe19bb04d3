//! A stand-in for the original Marathon, which cannot be installed where the tests run. It shares no code with MesosCloud's Marathon.
//!
//! It has the original's election, FrameworkInfo and task ids, the nodes in ZooKeeper that a takeover reads, and responses that are made
//! from recorded ones. `ORIGINAL_VERSION` is `1.11.24`, the default, `1.6.549`, `1.4.11` or `1.1.1`; the other settings are the
//! original's variables.
//!
//! It runs an app's `cmd`, with `env`, ports on the host, health checks and one persistent volume. It stores any other field without
//! looking at it. It starts no containers, and launches no second task on a volume.

mod api;
mod launch;
mod leader;
mod nodes;
mod scheduler;
mod settings;
mod state;
mod views;

use std::process::exit;
use std::sync::Arc;

use anyhow::{Result, ensure};
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;
use uuid::Uuid;
use zookeeper_client as zk;

use crate::api::Role;
use crate::leader::{EXIT_LEADERSHIP_LOST, Leader};
use crate::settings::{Settings, connect};

/// `CrashStrategy.scala`.
const EXIT_MIGRATION_FAILED: i32 = 104;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let settings = Arc::new(Settings::read()?);
    let mut terminate = signal(SignalKind::terminate())?;
    let (role, known) = watch::channel(Role::Unknown);
    let listener = TcpListener::bind(format!("0.0.0.0:{}", settings.port)).await?;
    tokio::spawn(axum::serve(listener, api::router(known)).into_future());
    let (client, path) = tokio::select! {
        connected = connect(&settings.zk) => connected?,
        _ = terminate.recv() => return Ok(()),
    };
    let (directory, name) = if settings.is_old {
        (format!("{path}/leader"), "member_".to_owned())
    } else {
        (
            format!("{path}/leader-curator"),
            format!("_c_{}-latch-", Uuid::new_v4()),
        )
    };
    let acl = zk::Acls::anyone_all();
    client
        .mkdir(&directory, &zk::CreateMode::Persistent.with_acls(acl))
        .await?;
    let (prefix, mode) = (
        format!("{directory}/{name}"),
        zk::CreateMode::EphemeralSequential.with_acls(acl),
    );
    let (_, number) = client
        .create(&prefix, settings.address().as_bytes(), &mode)
        .await?;
    let own = format!("{name}{number}");
    tokio::select! {
        Err(error) = stand(&settings, &client, &path, &directory, &own, &role) => {
            eprintln!("{error:#}");
            exit(EXIT_LEADERSHIP_LOST);
        }
        _ = terminate.recv() => Ok(client.delete(&format!("{directory}/{own}"), None).await?),
    }
}

/// Follows the leader, and leads when it is this candidate's turn. Fails when its node is gone.
async fn stand(
    settings: &Arc<Settings>,
    client: &zk::Client,
    path: &str,
    directory: &str,
    own: &str,
    role: &watch::Sender<Role>,
) -> Result<()> {
    let mut is_elected = false;
    loop {
        let (mut names, watcher) = client.list_and_watch_children(directory).await?;
        // ZooKeeper 3.4 closes the connection if a watch is removed.
        let changed = tokio::spawn(watcher.changed());
        ensure!(names.iter().any(|name| name == own), "the election node is gone");
        names.sort_by_key(|name| name.rsplit(['-', '_']).next().map(str::to_owned));
        if names[0] != own {
            if let Ok((address, _)) = client.get_data(&format!("{directory}/{}", names[0])).await {
                role.send_replace(Role::Standby(String::from_utf8(address)?));
            }
        } else if !std::mem::replace(&mut is_elected, true) {
            role.send_replace(Role::Unknown);
            if let Some(leader) = Leader::start(Arc::clone(settings), client.clone(), path).await? {
                tokio::spawn(scheduler::run(Arc::clone(&leader)));
                role.send_replace(Role::Leading(leader));
            } else {
                eprintln!("Fatal error while starting leadership: the migration has failed");
                // Version 1.1.1 stays elected, and responds with 503 for ever.
                if !settings.is_old {
                    exit(EXIT_MIGRATION_FAILED);
                }
            }
        }
        changed.await?;
    }
}
