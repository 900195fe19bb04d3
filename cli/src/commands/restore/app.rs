//! Restores one app through Marathon's API, which leaves everything else running and checks the app against the others.

use std::env::temp_dir;

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use mesoscloud_marathon_api::responses::envelopes::Deployment;
use mesoscloud_marathon_api::stored::inventory::{Inventory, Writer};
use mesoscloud_marathon_api::stored::own;
use reqwest::Method;
use serde_json::{Map, Value};

use super::copy::Copier;
use super::plan::{self, Consent, Lines, Outlook};
use crate::backup::archive::Archive;
use crate::backup::inventory::inventory;
use crate::backup::save;
use crate::backup::session::Route;
use crate::backup::snapshot::Snapshot;
use crate::backup::{marathon, objects};
use crate::cluster::cloud::{Cloud, request_json};
use crate::output::text::{escaped, escaped_lines};

pub async fn restore(
    cloud: &Cloud,
    archive: &Archive,
    id: &str,
    copier: &Copier<'_>,
    consent: Consent,
    is_dry_run: bool,
) -> Result<()> {
    if let Some(obstacle) = save::wrong_state(&cloud.object) {
        bail!("cannot restore a single app, because {obstacle}");
    }
    let archived = inventory(archive.nodes()?, marathon::path(&archive.cloud()?))?;
    let wanted = definition(&archived, id)?.with_context(|| format!("the archive has no app {id}"))?;
    let path = marathon::path(&cloud.object);
    let nodes = Snapshot::read(Route::Forwarded(cloud), path, &temp_dir()).await?;
    let now = inventory(nodes.nodes(), path)?;
    let exists = now.apps.contains_key(id);
    let differs = definition(&now, id).ok().flatten().as_ref() != Some(&wanted);
    let created = objects::of_app(objects::missing(&cloud.client, &cloud.object, archive).await?, id);
    let outlook = Outlook::of(cloud, archive, &created).await?;

    let mut lines = Lines::new(true);
    if differs {
        lines.say(
            if exists { "reverts" } else { "recreates" },
            &format!("the app {id}"),
        );
    }
    lines.add("creates", "object", outlook.created.iter());
    let changes = if lines.text.is_empty() {
        format!("{id} is already the same in the cloud as in the archive.\n")
    } else {
        format!("Restoring {id} into {}\n{}", outlook.cloud, lines.text)
    };
    print!(
        "{}",
        escaped_lines(&(plan::origin(&archive.manifest, &archived) + &changes))
    );
    ensure!(
        !differs || !outlook.resends(id, false),
        "{id} has a MarathonApp with drift: Correct, so the operator would undo this at once: change the MarathonApp instead"
    );
    let is_refused = differs && exists && !consent.replace;
    let refusal =
        format!("the cloud has a different definition of {id}: add --replace to save it and then replace it");
    if is_dry_run {
        if is_refused {
            println!("This would be refused, because {refusal}");
        }
        return Ok(());
    }
    ensure!(!is_refused, refusal);
    if differs {
        // POST fails if somebody has created the app meanwhile.
        let (method, route) = if exists {
            let force = cancels_deployment(cloud, id).await?;
            copier.save(path, &nodes, Some(id)).await?;
            (
                Method::PUT,
                format!("/v2/apps{id}?partialUpdate=false&force={force}"),
            )
        } else {
            (Method::POST, "/v2/apps".to_owned())
        };
        let (_forward, request) = cloud.marathon(method, &route)?;
        let sent = request_json(request.json(&wanted)).await;
        sent.with_context(|| format!("Marathon did not accept {id}"))?;
        println!("{}", escaped(&format!("Marathon is deploying {id}")));
    }
    objects::create(&cloud.client, &created).await
}

/// Whether a deployment of the app has to be cancelled, such as that of a bad release. One that changes other apps too is left alone.
async fn cancels_deployment(cloud: &Cloud, id: &str) -> Result<bool> {
    let deployments = cloud.request_marathon(Method::GET, "/v2/deployments").await?;
    let mut own: Vec<Deployment> = serde_json::from_value(deployments)?;
    own.retain(|it| it.affected_apps.iter().any(|app| app == id));
    ensure!(
        own.iter().all(|it| it.affected_apps.len() == 1),
        "Marathon is deploying {id} together with other apps: wait for that deployment, or cancel it in Marathon"
    );
    Ok(!own.is_empty())
}

/// The definition of an app, as a request has it.
fn definition(inventory: &Inventory, id: &str) -> Result<Option<Map<String, Value>>> {
    let Some(stored) = inventory.apps.get(id) else {
        return Ok(None);
    };
    ensure!(
        inventory.writers.contains(&Writer::MesosCloud),
        "only the original Marathon can read the apps in this archive: restore the archive into another cloud, and use `kubectl mesos \
         export` there"
    );
    let app = own::definition(stored).map_err(|why| anyhow!("{id} cannot be read, because {why}"))?;
    Ok(Some(app))
}
