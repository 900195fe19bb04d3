//! Proves in Chromium that the page of `kubectl mesos ui` shows the sample cloud and follows what happens to it, on wide screens and
//! narrow ones, light and dark.

mod browser;
mod marathon;
mod mesos;
mod playback;

use std::path::Path;
use std::process::Stdio;

use mesoscloud_e2e::command::kubectl;
use mesoscloud_e2e::{CONTEXT, Context as _, MARATHON, MESOS, Result, SAMPLE_NAMESPACE, test};
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::process::Command;

use self::browser::Page;

#[test]
fn the_page_follows_a_cloud_on_any_screen() -> Result {
    test("kubectl_mesos_page", async |fixture| {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        let cloud = fixture.sample_cloud().await?;
        let app = root.join("manifests/app.yaml").display().to_string();
        let created = kubectl(&["apply", "-f", &app], "").await?;
        assert!(created.status.success(), "{created:?}");
        fixture.defer(async move { kubectl(&["delete", "-f", &app], "").await.map(drop) });

        let mut program = Command::new(env!("CARGO_BIN_EXE_kubectl-mesos"));
        program.args(["--context", CONTEXT, "--namespace", SAMPLE_NAMESPACE, "ui"]);
        let mut program = program.stdout(Stdio::piped()).kill_on_drop(true).spawn()?;
        let mut lines = BufReader::new(program.stdout.take().context("it prints nothing")?).lines();
        let url = lines.next_line().await?.context("it prints no address")?;
        let mut page = Page::open(&url).await?;
        page.wait_until("/\\/hello\\s+ready\\s+1\\/1/.test(document.body.innerText)")
            .await?;

        let old = cloud.mesos_leader().await?.name;
        cloud.delete_pod(&old, true).await?;
        let another_leads = format!(
            "[...document.querySelectorAll('.leader')].some(e => /^cloud-master-. leader since/.test(e.innerText) && !e.innerText.startsWith('{old}'))"
        );
        page.wait_until(&another_leads).await?;
        page.wait_until("document.querySelector('h1 .good')?.innerText === 'ready'")
            .await?;

        let pictures = root.join("target/e2e");
        tokio::fs::create_dir_all(&pictures).await?;
        for (width, is_dark, name) in [
            (1100, false, "page.png"),
            (1100, true, "page-dark.png"),
            (390, false, "page-narrow.png"),
        ] {
            page.show(width, is_dark, &pictures.join(name)).await?;
            let fits = "document.documentElement.scrollWidth <= document.documentElement.clientWidth";
            assert_eq!(
                page.evaluate(fits).await?,
                true,
                "{name} is wider than the screen"
            );
            let back = page
                .evaluate("getComputedStyle(document.body).backgroundColor")
                .await?;
            assert_eq!(
                back == "rgb(20, 22, 26)",
                is_dark,
                "{name} has the background {back}"
            );
        }

        // The pages to which it links.
        for (address, name) in [(MESOS, "mesos-ui.png"), (MARATHON, "marathon-ui.png")] {
            let mut page = Page::open(&format!("http://{address}/")).await?;
            page.wait_until("document.body.innerText.includes('hello')")
                .await?;
            page.show(1100, false, &pictures.join(name)).await?;
        }
        Ok(())
    })
}
