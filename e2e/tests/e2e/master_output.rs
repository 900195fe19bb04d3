//! Collects everything that a cloud's leading master publishes.

use std::collections::BTreeMap;
use std::process::Stdio;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD_NO_PAD;
use mesoscloud_e2e::pod::pod_address;
use mesoscloud_e2e::{Cloud, Context as _, Result, node};
use tokio::io::{AsyncBufReadExt as _, BufReader, Lines};
use tokio::process::{Child, ChildStdout, Command};

/// The endpoints that can be read.
const ENDPOINTS: &str = "state state-summary tasks frameworks slaves roles flags weights quota maintenance/schedule maintenance/status \
    metrics/snapshot registrar(1)/registry files/debug";
/// The calls of the operator API that can be made without arguments, after `GET_`.
const CALLS: &str = "STATE TASKS EXECUTORS FRAMEWORKS AGENTS OPERATIONS ROLES WEIGHTS QUOTA FLAGS MASTER MAINTENANCE_STATUS \
    MAINTENANCE_SCHEDULE";

/// A subscription to the master's event stream.
pub struct MasterOutput {
    cloud: Cloud,
    pod: String,
    url: String,
    events: Lines<BufReader<ChildStdout>>,
    _client: Child,
}

impl MasterOutput {
    pub async fn subscribe(cloud: &Cloud) -> Result<Self> {
        let pod = cloud.mesos_leader().await?.name;
        let url = format!("http://{}:5050", pod_address(&cloud.pod_api().get(&pod).await?)?);
        let mut client = Command::new("docker")
            .args(["exec", node::NAME])
            .args(call(&url, "SUBSCRIBE"))
            .stdout(Stdio::piped())
            .kill_on_drop(true)
            .spawn()?;
        let mut events = BufReader::new(client.stdout.take().context("curl's output")?).lines();
        events
            .next_line()
            .await?
            .context("the master accepts the subscription")?;
        Ok(Self {
            cloud: cloud.clone(),
            pod,
            url,
            events,
            _client: client,
        })
    }

    /// Panics if the master shows this text anywhere, even in Base64. Reads the events until one has a container's inspection.
    pub async fn assert_lacks(mut self, secret: &str) -> Result {
        let mut events = String::new();
        while !decode_base64(&events).contains("NetworkSettings") {
            events += &self
                .events
                .next_line()
                .await?
                .context("an event with an inspection")?;
        }
        let log = self.cloud.log(&self.pod, "master").await?;
        let mut sources = BTreeMap::from([("events", events), ("log", log)]);
        for path in ENDPOINTS.split_whitespace() {
            sources.insert(path, node::curl(&format!("{}/{path}", self.url)).await?);
        }
        for name in CALLS.split_whitespace() {
            let curl = call(&self.url, &format!("GET_{name}"));
            sources.insert(name, node::run(&curl.each_ref().map(String::as_str), "").await?);
        }
        for (source, text) in sources {
            assert!(
                !(decode_base64(&text) + &text).contains(secret),
                "the master shows the secret in: {source}"
            );
        }
        Ok(())
    }
}

fn call(master: &str, name: &str) -> [String; 7] {
    let (url, body) = (format!("{master}/api/v1"), format!(r#"{{"type": "{name}"}}"#));
    [
        "curl",
        "-fsSN",
        "-m300",
        "-HContent-Type:application/json",
        "-d",
        &body,
        &url,
    ]
    .map(str::to_owned)
}

/// The content of every word that is valid Base64. Mesos escapes slashes in JSON.
fn decode_base64(text: &str) -> String {
    let text = text.replace("\\/", "/");
    let words = text.split(|c: char| !c.is_ascii_alphanumeric() && !"+/".contains(c));
    let decoded = words.filter_map(|word| BASE64_STANDARD_NO_PAD.decode(word).ok());
    String::from_utf8_lossy(&decoded.flatten().collect::<Vec<_>>()).into_owned()
}
