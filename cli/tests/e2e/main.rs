//! Proves on the kind cluster that `kubectl mesos` shows the sample cloud, prints what an app writes and restarts it, that what it exports
//! can be applied, and that an app runs as a Deployment too.

mod leaving;
mod migrating;
mod soak;
mod tutorial;

use std::process::Stdio;
use std::time::Duration;

use kube::api::DeleteParams;
use mesoscloud_crds::MarathonApp;
use mesoscloud_e2e::command::{kubectl, kubectl_in, run};
use mesoscloud_e2e::marathon::SAMPLE_MARATHON;
use mesoscloud_e2e::node::load_image;
use mesoscloud_e2e::wait::{eventually, wait_for_object};
use mesoscloud_e2e::{CONTEXT, Context as _, Error, Result, SAMPLE_NAME, SAMPLE_NAMESPACE, test};
use mesoscloud_support::http::get;
use reqwest::header::{COOKIE, HeaderValue, LOCATION, SET_COOKIE};
use reqwest::redirect::Policy;
use reqwest::{Client, Url};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, BufReader, Lines};
use tokio::process::{Child, ChildStdout, Command};

const ID: &str = "/e2e-exported";

async fn mesos(arguments: &[&str]) -> Result<String> {
    mesos_anywhere(&[&["--namespace", SAMPLE_NAMESPACE], arguments].concat()).await
}

async fn mesos_anywhere(arguments: &[&str]) -> Result<String> {
    let arguments = [&["--context", CONTEXT], arguments].concat();
    run(env!("CARGO_BIN_EXE_kubectl-mesos"), &arguments, "").await
}

/// Starts `kubectl mesos` for the sample; returns it and what it prints.
fn start(arguments: &[&str]) -> Result<(Child, Lines<BufReader<ChildStdout>>)> {
    let mut program = Command::new(env!("CARGO_BIN_EXE_kubectl-mesos"));
    program.args(["--context", CONTEXT, "--namespace", SAMPLE_NAMESPACE]);
    program.args(arguments).stdout(Stdio::piped()).kill_on_drop(true);
    let mut program = program.spawn()?;
    let printed = program.stdout.take().context("it prints nothing")?;
    Ok((program, BufReader::new(printed).lines()))
}

/// A browser that has opened the address which `kubectl mesos ui` prints.
async fn browser(url: &str) -> Result<Client> {
    // The process needs one; it fails only if there is one already.
    let _ = rustls::crypto::ring::default_provider().install_default();
    let browser = || Client::builder().no_proxy().redirect(Policy::none());
    let opened = browser().build()?.get(url).send().await?;
    let cookie = opened.headers().get(SET_COOKIE).context("it sets no cookie")?;
    let cookie: HeaderValue = cookie.to_str()?.split(';').next().unwrap_or_default().parse()?;
    Ok(browser()
        .default_headers([(COOKIE, cookie)].into_iter().collect())
        .build()?)
}

/// What the page shows first.
async fn page_state(browser: &Client, page: &str) -> Result<Value> {
    let mut states = browser.get(format!("{page}/state")).send().await?;
    let mut read = Vec::new();
    // The objects arrive one kind after another.
    while let Some(part) = states.chunk().await? {
        read.extend(part);
        while let Some(end) = read.iter().position(|byte| *byte == b'\n') {
            let line: Vec<_> = read.drain(..=end).collect();
            let Some(state) = line.strip_prefix(b"data: ") else {
                continue;
            };
            let state: Value = serde_json::from_slice(state)?;
            if state["clouds"] != json!([]) && state["apps"] != json!([]) {
                return Ok(state);
            }
        }
    }
    Err(Error::new("the page ended".to_owned()))
}

#[test]
fn a_cloud_is_shown_and_its_apps_are_exported() -> Result {
    test("kubectl_mesos", async |fixture| {
        let cloud = fixture.sample_cloud().await?;
        let task = SAMPLE_MARATHON.start_app(fixture, ID).await?;
        let leader = cloud.mesos_leader().await?;
        assert_eq!(
            mesos(&["leader"]).await?.trim(),
            format!("{} {}", leader.name, leader.address)
        );

        let (_log, mut lines) = start(&["logs", ID, "--stderr", "--follow"])?;
        assert_eq!(get(&task.address(), "/health").await?.status, 200);
        while !lines
            .next_line()
            .await?
            .context("the log ended")?
            .contains("/health")
        {}
        eventually("the request is in the app's log", async || {
            let log = mesos(&["logs", ID, "--stderr"]).await?;
            Ok(log.contains("/health").then_some(()).ok_or(log))
        })
        .await?;

        let declared = fixture.cluster.api::<MarathonApp>(SAMPLE_NAMESPACE);
        let doomed = declared.clone();
        fixture.defer(async move {
            doomed.delete("e2e-exported", &DeleteParams::default()).await?;
            Ok(())
        });
        let exported = async || -> Result<String> {
            let apps = mesos(&["export"]).await?;
            let mut apps = apps.split("---\n");
            Ok(apps
                .find(|app| app.contains(ID))
                .context("it is not exported")?
                .to_owned())
        };
        let app = exported().await?;
        let apply = async || -> Result {
            kubectl_in(SAMPLE_NAMESPACE, "apply -f -", &app).await?;
            let timeout = Duration::from_secs(60);
            wait_for_object(declared.clone(), "e2e-exported", "is ready", timeout, |app| {
                app?.status.as_ref()?.is_ready().then_some(())
            })
            .await
        };
        apply().await?;
        // It is the same app, so its task went on.
        assert_eq!(SAMPLE_MARATHON.wait_for_healthy_task(ID, None).await?.id, task.id);
        declared.delete("e2e-exported", &DeleteParams::default()).await?;
        eventually("Marathon has deleted the app", async || {
            let apps = mesos(&["apps"]).await?;
            Ok((!apps.contains(ID)).then_some(()).ok_or(apps))
        })
        .await?;
        // A Marathon without it gets the same app.
        apply().await?;
        let task = SAMPLE_MARATHON.wait_for_healthy_task(ID, Some(&task.id)).await?;
        assert_eq!(exported().await?, app);

        load_image("mesoscloud/testapp:1").await?;
        let namespace = fixture.create_namespace().await?;
        // The testbed's only node has no more left beside the cloud, and the program does not end when it is asked to.
        let converted = mesos(&["convert", ID]).await?.replace("600m", "10m");
        let converted = converted.replace(
            "    spec:\n",
            "    spec:\n      terminationGracePeriodSeconds: 1\n",
        );
        let applied = kubectl(&["apply", "-n", &namespace, "-f", "-"], &converted).await?;
        assert!(applied.status.success(), "{applied:?}\n{converted}");
        let available = [
            "wait",
            "-n",
            &namespace,
            "--for=condition=Available",
            "deployment/e2e-exported",
            "--timeout=60s",
        ];
        let available = kubectl(&available, "").await?;
        assert!(available.status.success(), "{available:?}");

        let status = mesos(&["status"]).await?;
        assert!(status.starts_with("MesosCloud cloud is ready"), "{status}");
        assert!(status.contains("e2e-exported  1/1"), "{status}");
        let apps = mesos(&["apps"]).await?;
        assert!(apps.contains("/e2e-exported  1/1    e2e-exported"), "{apps}");
        let verified = mesos(&["verify", "--image", "mesoscloud/testapp:1", "--port", "8080"]).await?;
        assert_eq!(
            verified.lines().filter(|line| line.starts_with('✓')).count(),
            7,
            "{verified}"
        );
        let (_page, mut printed) = start(&["ui"])?;
        let url = printed.next_line().await?.context("it prints no address")?;
        let page = Url::parse(&url)?.origin().ascii_serialization();
        let browser = browser(&url).await?;
        let state = page_state(&browser, &page).await?;
        assert_eq!(state["clouds"][0]["metadata"]["name"], SAMPLE_NAME);
        let mut apps = state["apps"].as_array().into_iter().flatten();
        assert!(apps.any(|app| app["spec"]["app"]["id"] == ID), "{state}");
        let way = browser.get(format!("{page}/mesoscloud/cloud/marathon-proxy"));
        let way = way.send().await?;
        let marathon = way
            .headers()
            .get(LOCATION)
            .context("it leads nowhere")?
            .to_str()?;
        let marathon = marathon.trim_end_matches('/');
        let answer = browser.get(format!("{marathon}/ping")).send().await?;
        assert_eq!(answer.text().await?.trim(), "pong");

        let (_watch, mut screen) = start(&["status", "--watch"])?;
        mesos(&["restart", ID]).await?;
        SAMPLE_MARATHON.wait_for_healthy_task(ID, Some(&task.id)).await?;
        while let Some(line) = screen.next_line().await? {
            if line.starts_with("e2e-exported") && !line.contains("AppReady") {
                return Ok(());
            }
        }
        Err(Error::new("the screen ended".to_owned()))
    })
}

/// The testbed has one node: which slaves leave, and what is waited for, is decided by functions with tables of their own.
#[test]
fn a_node_is_drained_and_gets_its_slaves_back() -> Result {
    test("kubectl_mesos_drain", async |fixture| {
        const NODE: &str = "mesoscloud-control-plane";
        let cloud = fixture.sample_cloud().await?;
        let running = cloud.clone();
        fixture.defer(async move {
            mesos_anywhere(&["drain", NODE, "--undo"]).await?;
            running.wait_until_settled().await.map(drop)
        });
        let task = SAMPLE_MARATHON.start_app(fixture, "/e2e-drained").await?;
        let refused = mesos_anywhere(&["drain", NODE])
            .await
            .expect_err("the tasks have nowhere to go");
        assert!(refused.to_string().contains("--force"), "{refused}");
        assert_eq!(cloud.status().await?.slaves.ready, 2);

        mesos_anywhere(&["drain", NODE, "--force"]).await?;
        assert!(cloud.pods(Some("slave")).await?.is_empty());
        mesos_anywhere(&["drain", NODE, "--undo"]).await?;
        SAMPLE_MARATHON
            .wait_for_healthy_task("/e2e-drained", Some(&task.id))
            .await?;
        Ok(())
    })
}
