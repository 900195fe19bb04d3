//! A restore is killed after each of its writes, in Kubernetes, ZooKeeper and Mesos. That takes a while, but only the real program with a
//! real ZooKeeper shows what is left when its requests were under way.

use serde_json::json;
use zookeeper_client::Acls;

use super::cluster::marathon_app;
use super::create;
use super::state::Site;
use crate::cluster::objects::APPS;
use crate::{printed, told};

const ARCHIVED: [(&str, &str); 2] = [("web", "first"), ("db", "first")];
const NEWER: [(&str, &str); 2] = [("web", "second"), ("new", "second")];

/// A cloud with an archive, which has a MarathonApp.
async fn site() -> Site {
    let site = Site::start(json!({}), vec![marathon_app("db")]).await;
    site.hold("archived", &ARCHIVED).await;
    site.back_up().await;
    site
}

/// Takes back what the last restore has done outside of ZooKeeper.
fn reset(site: &Site) {
    site.cluster.remove(&format!("{APPS}/db"));
    site.cluster.writes.torn_down.lock().unwrap().clear();
    site.copies()
        .into_iter()
        .for_each(|copy| std::fs::remove_file(copy).unwrap());
}

#[tokio::test]
async fn the_same_command_finishes_it_also_in_a_cloud_that_somebody_has_paused() {
    let site = site().await;
    let archived = site.content().await;
    let restore = ["restore", "--replace"];
    printed(&site.cluster.ask(&["pause"]).await);
    for writes in 1.. {
        let newer = site.hold("newer", &NEWER).await;
        reset(&site);
        let Some(killed) = site.kill_after(writes, &restore).await else {
            assert!(writes > 10, "only {writes} writes");
            break;
        };
        if site.content().await != newer {
            let copy = site.copies()[0].display().to_string();
            assert!(
                String::from_utf8_lossy(&killed.stderr).contains(&copy),
                "{writes}: {killed:?}"
            );
        }
        printed(&site.run(&restore).await);
        assert_eq!(site.content().await, archived, "{writes}");
        assert!(site.marathon_runs(), "{writes}");
        assert_eq!(
            site.annotations(),
            json!({"mesoscloud.io/paused": "true"}),
            "{writes}"
        );
        assert_eq!(
            *site.cluster.writes.torn_down.lock().unwrap(),
            ["newer"],
            "{writes}"
        );
        assert!(site.cluster.get(&format!("{APPS}/db")).is_some(), "{writes}");
    }
}

#[tokio::test]
async fn a_restore_that_loses_nothing_is_finished_without_replace() {
    let site = site().await;
    let archived = site.content().await;
    for writes in 1.. {
        site.hold("of-an-empty-marathon", &[]).await;
        reset(&site);
        if site.kill_after(writes, &["restore"]).await.is_none() {
            assert!(writes > 10, "only {writes} writes");
            break;
        }
        // Marathon may have started, and gone on from there.
        let mut expected = archived.clone();
        if site.marathon_runs() && site.content().await == archived && site.annotations() != json!({}) {
            site.post("web", "restarted").await;
            expected = site.content().await;
        }
        printed(&site.run(&["restore"]).await);
        assert_eq!(site.content().await, expected, "{writes}");
        assert!(site.is_in_service(), "{writes}");
    }
}

#[tokio::test]
async fn it_is_named_and_can_be_given_up() {
    let site = site().await;
    for writes in 1.. {
        let newer = site.hold("newer", &NEWER).await;
        reset(&site);
        site.kill_after(writes, &["restore", "--replace"]).await.unwrap();
        if site.annotations() == json!({}) {
            assert!(writes > 10, "only {writes} writes");
            let refused = site.cluster.ask(&["restore", "--abort"]).await;
            assert!(
                told(&refused).contains("this cloud has no unfinished restore"),
                "{refused:?}"
            );
            break;
        }
        let unfinished = format!("the restore of {} has not finished", site.file.display());
        assert!(printed(&site.cluster.ask(&["status", "-o", "json"]).await).contains(&unfinished));
        assert!(told(&site.cluster.ask(&["resume"]).await).contains(&unfinished));
        assert!(told(&site.cluster.ask(&["backup", "-"]).await).contains(&unfinished));
        printed(&site.cluster.ask(&["restore", "--abort"]).await);
        assert_eq!(site.content().await, newer, "{writes}");
        assert!(site.is_in_service(), "{writes}");
        assert!(
            !site
                .cluster
                .writes
                .torn_down
                .lock()
                .unwrap()
                .contains(&"archived".to_owned())
        );
    }
}

#[tokio::test]
async fn giving_up_can_be_interrupted_too() {
    let site = site().await;
    for writes in 1.. {
        let newer = site.hold("newer", &NEWER).await;
        reset(&site);
        // Marathon has started with the archive.
        site.kill_after(15, &["restore", "--replace"]).await.unwrap();
        assert!(site.marathon_runs() && site.content().await != newer);
        site.cluster
            .kill_after(writes, &["restore", "--abort"], &site.copies()[0])
            .await
            .unwrap();
        let is_over = site.annotations() == json!({});
        if !is_over {
            printed(&site.cluster.ask(&["restore", "--abort"]).await);
        }
        assert_eq!(site.content().await, newer, "{writes}");
        assert!(site.is_in_service(), "{writes}");
        if is_over {
            break;
        }
    }
}

#[tokio::test]
async fn giving_up_undoes_only_what_the_restore_has_done() {
    let site = Site::start(json!({}), Vec::new()).await;
    site.hold("a", &ARCHIVED).await;
    create(&site.client, "/chronos", "jobs", Acls::anyone_all()).await;
    site.back_up().await;
    site.hold("a", &ARCHIVED[..1]).await;
    create(&site.client, "/other", "before", Acls::anyone_all()).await;
    // Marathon has started with the archive.
    site.kill_after(8, &["restore"]).await.unwrap();
    assert!(site.marathon_runs() && site.annotations() != json!({}));
    let of_part = site.run(&["restore", "--replace", "--path", "/marathon"]).await;
    assert!(told(&of_part).contains("has not finished"), "{of_part:?}");
    site.client.set_data("/other", b"since", None).await.unwrap();
    site.post("acknowledged", "first").await;
    let changed = site.content().await;

    let refused = site.cluster.ask(&["restore", "--abort"]).await;
    assert!(
        told(&refused).contains("add --replace") && site.marathon_runs(),
        "{refused:?}"
    );
    assert!(
        String::from_utf8_lossy(&refused.stdout).contains("2 apps: /acknowledged, /db"),
        "{refused:?}"
    );
    assert_eq!(site.content().await, changed);
    printed(&site.cluster.ask(&["restore", "--abort", "--replace"]).await);
    let undone = site.content().await;
    site.hold("a", &ARCHIVED[..1]).await;
    create(&site.client, "/other", "since", Acls::anyone_all()).await;
    assert_eq!(undone, site.content().await);
}
