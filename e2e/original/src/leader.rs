//! The state of the one that leads, which is stored before anybody hears of a change.

use std::collections::BTreeMap;
use std::process::exit;
use std::sync::Arc;

use anyhow::Result;
use serde_json::{Value, json};
use tokio::sync::{Mutex, MutexGuard, broadcast};
use zookeeper_client as zk;

use crate::nodes::{self, MIGRATION, STORAGE_VERSION};
use crate::settings::Settings;
use crate::state::{State, merged, shown};

/// `CrashStrategy.scala`.
const EXIT_ZOOKEEPER_LOST: i32 = 101;
pub const EXIT_LEADERSHIP_LOST: i32 = 103;
/// The whole state as JSON, so that the stand-in need not read the original's formats.
const OWN_NODE: &str = "state/internal:stand-in";

pub struct Leader {
    pub settings: Arc<Settings>,
    pub events: broadcast::Sender<Value>,
    client: zk::Client,
    path: String,
    state: Mutex<State>,
}

impl Leader {
    /// `None` if the migration fails (`Migration.scala`).
    pub async fn start(settings: Arc<Settings>, client: zk::Client, path: &str) -> Result<Option<Arc<Self>>> {
        let leader = Self {
            settings,
            events: broadcast::Sender::new(1000),
            client,
            path: path.to_owned(),
            state: Mutex::default(),
        };
        if !leader.settings.is_old && leader.read(MIGRATION).await?.is_some() {
            return Ok(None);
        }
        let version = nodes::storage_version(&leader.settings);
        if leader
            .read(STORAGE_VERSION)
            .await?
            .is_some_and(|stored| stored != version)
        {
            // It has created this node before it read the version.
            if leader.settings.version == "1.4.11" {
                leader
                    .write(MIGRATION, leader.settings.hostname.as_bytes())
                    .await?;
            }
            return Ok(None);
        }
        if let Some(stored) = leader.read(OWN_NODE).await? {
            let mut state: State = serde_json::from_slice(&stored)?;
            for (id, app) in std::mem::take(&mut state.waiting) {
                if leader
                    .read(&format!("state/instance/{}", nodes::bucket(&id)))
                    .await?
                    .is_some()
                {
                    state.waiting.insert(id, app);
                }
            }
            *leader.state().await = state;
        }
        leader.write(STORAGE_VERSION, &version).await?;
        Ok(Some(Arc::new(leader)))
    }

    async fn read(&self, name: &str) -> Result<Option<Vec<u8>>> {
        match self.client.get_data(&format!("{}/{name}", self.path)).await {
            Err(zk::Error::NoNode) => Ok(None),
            read => Ok(Some(read?.0)),
        }
    }

    pub async fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().await
    }

    /// Changes the state, and stores it.
    pub async fn change<T>(&self, change: impl FnOnce(&mut State) -> T) -> T {
        let mut state = self.state.lock().await;
        let (before, deployments) = (self.nodes(&state), state.deployments.clone());
        let result = change(&mut state);
        state.settle();
        if let Err(error) = self.store(&before, &self.nodes(&state)).await {
            eprintln!("cannot store the state: {error}");
            exit(EXIT_ZOOKEEPER_LOST);
        }
        for (id, deployment) in &state.deployments {
            if let Some(app) = state.app(id).filter(|_| deployments.get(id) != Some(deployment)) {
                self.publish(
                    "api_post_event",
                    &json!({"uri": format!("/v2/apps{id}"), "appDefinition": app}),
                );
            }
        }
        for id in deployments
            .keys()
            .filter(|id| state.app(id).is_none() && !state.deployments.contains_key(*id))
        {
            self.publish("app_terminated_event", &json!({"appId": id}));
        }
        result
    }

    pub fn publish(&self, kind: &str, fields: &Value) {
        let event = json!({"eventType": kind, "timestamp": shown(jiff::Timestamp::now())});
        // There may be no client.
        let _ = self.events.send(merged(event, fields));
    }

    fn nodes(&self, state: &State) -> BTreeMap<String, Vec<u8>> {
        let mut nodes = nodes::of(state, &self.settings);
        nodes.insert(OWN_NODE.to_owned(), json!(state).to_string().into());
        nodes
    }

    async fn store(
        &self,
        before: &BTreeMap<String, Vec<u8>>,
        after: &BTreeMap<String, Vec<u8>>,
    ) -> Result<()> {
        for (name, data) in after
            .iter()
            .filter(|(name, data)| before.get(*name) != Some(data))
        {
            self.write(name, data).await?;
        }
        for name in before.keys().filter(|name| !after.contains_key(*name)) {
            match self.client.delete(&format!("{}/{name}", self.path), None).await {
                Ok(()) | Err(zk::Error::NoNode) => {}
                Err(error) => return Err(error.into()),
            }
        }
        Ok(())
    }

    async fn write(&self, name: &str, data: &[u8]) -> Result<()> {
        let path = format!("{}/{name}", self.path);
        match self.client.set_data(&path, data, None).await {
            Err(zk::Error::NoNode) => {
                let options = zk::CreateMode::Persistent.with_acls(zk::Acls::anyone_all());
                let (directory, _) = path.rsplit_once('/').unwrap_or_default();
                self.client.mkdir(directory, &options).await?;
                self.client.create(&path, data, &options).await?;
            }
            set => drop(set?),
        }
        Ok(())
    }
}
