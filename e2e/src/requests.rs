//! Clients of a Service, on the node.

use k8s_openapi::api::core::v1::Service;

use crate::wait::eventually;
use crate::{Context as _, Fixture, Result, SAMPLE_NAMESPACE, node};

/// Two clients of the URL `$0` that send `$2` requests a second each: one keeps its connection, and one opens a new one for each request.
/// They append the status of each response to the file `$1`, for as long as that exists.
const CLIENTS: &str = r#"
    : >"$1"
    for header in "Connection: keep-alive" "Connection: close"; do
        while [ -e "$1" ]; do
            curl -s -m 20 --rate "$2/s" -H "$header" -o /dev/null -w '%{http_code} %{errormsg}\n' "$0?[1-100]"
        done >>"$1" 2>&1 </dev/null &
    done >/dev/null 2>&1"#;

/// Clients that send GET requests until they are ended.
pub struct Requests {
    log: String,
}

impl Requests {
    /// Starts clients of the first port of this Service of the sample cloud's namespace, when that responds.
    pub async fn start(fixture: &Fixture, service: &str) -> Result<Self> {
        Self::start_at(fixture, (SAMPLE_NAMESPACE, service), "/", 20).await
    }

    /// The same for a Service in any namespace, and a path. Each client sends up to `rate` requests a second.
    pub async fn start_at(
        fixture: &Fixture,
        (namespace, name): (&str, &str),
        path: &str,
        rate: u32,
    ) -> Result<Self> {
        let service = fixture.cluster.api::<Service>(namespace).get(name).await?;
        let spec = service.spec.context("a Service has a spec")?;
        let port = spec.ports.context("it has ports")?[0].port;
        let url = format!(
            "http://{}:{port}{path}",
            spec.cluster_ip.context("it has an address")?
        );
        eventually("the Service responds", async || {
            let response = node::curl(&url).await;
            Ok(response.map_err(|error| error.to_string()))
        })
        .await?;
        let log = format!("/tmp/e2e-requests-{name}");
        let doomed = log.clone();
        fixture.defer(async move { node::run(&["rm", "-f", &doomed], "").await.map(drop) });
        node::run(&["sh", "-c", CLIENTS, &url, &log, &rate.to_string()], "").await?;
        Ok(Self { log })
    }

    /// Waits for some more responses. Returns how many requests have ended so far, and the results of those that have failed.
    pub async fn results(&self) -> Result<(usize, Vec<String>)> {
        let log = async || node::run(&["cat", &self.log], "").await;
        // Each client writes its results in blocks of a hundred.
        let needed = log().await?.lines().count() + 200;
        let log = eventually("the clients go on", async || {
            let log = log().await?;
            Ok(Some(log)
                .filter(|log| log.lines().count() >= needed)
                .ok_or_else(String::new))
        })
        .await?;
        let failures = log.lines().filter(|line| !line.starts_with("200"));
        Ok((log.lines().count(), failures.map(str::to_owned).collect()))
    }

    /// Fails the test if any request has failed so far.
    pub async fn assert_none_failed(&self, during: &str) -> Result {
        let (sent, failures) = self.results().await?;
        println!(
            "{during}: {} of {sent} requests have failed so far",
            failures.len()
        );
        assert!(failures.is_empty(), "{during}: {failures:?}");
        Ok(())
    }
}
