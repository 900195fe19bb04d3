//! Pauses and resumes a cloud, and approves its updates. All of these are annotations that the operator reads.

use anyhow::{Context as _, Result, bail};
use clap::Args;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::ResourceExt as _;
use mesoscloud_common::cloud::condition::UPDATE_AVAILABLE;
use mesoscloud_common::cloud::names::{PAUSED_ANNOTATION, UPDATE_ANNOTATION, UPDATE_SLAVES_ANNOTATION};
use serde_json::json;

use crate::backup::mark::{Mark, RESTORING};
use crate::cluster::annotations::{annotate, is_paused};
use crate::cluster::cloud::Cloud;
use crate::output::text::escaped;

/// Makes the operator leave the cloud as it is.
pub async fn pause(cloud: &Cloud) -> Result<()> {
    let name = cloud.object.name_any();
    if is_paused(&cloud.object) {
        println!("MesosCloud {name} is already paused");
        return Ok(());
    }
    let mut annotations = json!({PAUSED_ANNOTATION: "true"});
    // The mark of an abandoned restore would count again.
    if cloud.object.annotations().contains_key(RESTORING) {
        annotations[RESTORING] = json!(null);
    }
    annotate(cloud, annotations).await?;
    println!(
        "MesosCloud {name} is paused: the operator reports its state, but changes nothing until you run `kubectl mesos resume`"
    );
    Ok(())
}

/// Ends the pause.
pub async fn resume(cloud: &Cloud) -> Result<()> {
    let name = cloud.object.name_any();
    if !is_paused(&cloud.object) {
        println!("MesosCloud {name} is not paused");
        return Ok(());
    }
    if let Some(mark) = Mark::of(&cloud.object) {
        bail!(
            "MesosCloud {name} is paused because {}: {}",
            mark.problem(),
            Mark::REMEDY
        );
    }
    annotate(cloud, json!({PAUSED_ANNOTATION: null})).await?;
    println!("MesosCloud {name} is resumed: the operator applies the pending changes");
    Ok(())
}

/// Options of `update`.
#[derive(Debug, Args)]
pub struct Update {
    /// Updates only the slaves. Their tasks stop, and Marathon starts them again.
    #[arg(long)]
    slaves: bool,
}

impl Update {
    /// Approves the update that the operator offers, if there is one.
    pub async fn run(&self, cloud: &Cloud) -> Result<()> {
        let name = cloud.object.name_any();
        let mut conditions = cloud.object.status.iter().flat_map(|status| &status.conditions);
        let condition = conditions.find(|condition| condition.type_ == UPDATE_AVAILABLE);
        let condition = condition.with_context(|| {
            format!(
                "it is not known yet whether there is an update for MesosCloud {name}: `kubectl mesos check` shows whether the operator is \
                 running"
            )
        })?;
        let (approval, told) = decide(condition, self.slaves)?;
        if let Some((annotation, image)) = approval {
            annotate(cloud, json!({annotation: image})).await?;
        }
        println!("{}", escaped(&told));
        if approval.is_some() && is_paused(&cloud.object) {
            println!("MesosCloud {name} is paused: the update begins after `kubectl mesos resume`");
        }
        Ok(())
    }
}

/// The annotation that approves the offered update of the slaves, or of everything else, with its value; none if nothing is offered. And
/// what that means for the cloud.
fn decide(condition: &Condition, slaves: bool) -> Result<(Option<(&'static str, &str)>, String)> {
    if condition.status != "True" {
        return Ok((
            None,
            "nothing to update: the operator would create the same pods again".to_owned(),
        ));
    }
    let message = &condition.message;
    let (of_members, of_slaves) = (
        offered(message, UPDATE_ANNOTATION),
        offered(message, UPDATE_SLAVES_ANNOTATION),
    );
    let is_updating = condition.reason == "Updating";
    if of_members.is_none() && of_slaves.is_none() && !is_updating {
        bail!("this release does not understand the update that the operator offers: {message}");
    }
    let members_wait = "`kubectl mesos update` updates members and proxies; tasks keep running";
    let slaves_wait = "`kubectl mesos update --slaves` updates the slaves, which stops their tasks";
    let (approval, mut told, other) = if slaves {
        let approval = of_slaves.map(|image| (UPDATE_SLAVES_ANNOTATION, image));
        let told = of_slaves.map_or("nothing to update: the slaves are up to date".to_owned(), |image| {
            format!("the slaves will be updated to {image}. Their tasks will stop, and Marathon will start them again")
        });
        (approval, told, of_members.map(|_| members_wait))
    } else {
        let approval = of_members.map(|image| (UPDATE_ANNOTATION, image));
        let told = match of_members {
            Some(image) => format!(
                "members and proxies will be updated to {image}, one after another. Tasks keep running"
            ),
            None if is_updating => "members and proxies are already being updated".to_owned(),
            None => "nothing to update: members and proxies are up to date".to_owned(),
        };
        (approval, told, of_slaves.map(|_| slaves_wait))
    };
    if let Some(other) = other {
        told = format!("{told}. {other}");
    }
    Ok((approval, told))
}

/// The operator's image that this annotation would approve: the message has the command that sets it.
fn offered<'a>(message: &'a str, annotation: &str) -> Option<&'a str> {
    let mut words = message.split([' ', ';']);
    words.find_map(|word| word.strip_prefix(annotation)?.strip_prefix('='))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_the_operator_offers_is_approved() {
        let members = "members and proxies were created by operator:1, but the operator is now operator:2. To update them one after \
                       another: kubectl annotate mesoscloud -n estate blue --overwrite --field-manager=manual mesoscloud.io/update=operator:2";
        let slaves = "slaves were created by operator:1, but the operator is now operator:2. To update them, which ends their tasks: \
                      kubectl annotate mesoscloud -n estate blue --overwrite --field-manager=manual mesoscloud.io/update-slaves=operator:2";
        let both = format!("{members}; {slaves}");
        let updating = format!("members and proxies are updated to operator:2, one after another; {slaves}");
        let of_members = Some((UPDATE_ANNOTATION, "operator:2"));
        let of_slaves = Some((UPDATE_SLAVES_ANNOTATION, "operator:2"));
        let other = "MadeByAnotherOperator";
        for (status, reason, message, with_slaves, expected) in [
            ("False", "UpToDate", "", false, Some((None, "nothing to update"))),
            ("False", "UpToDate", "", true, Some((None, "nothing to update"))),
            (
                "True",
                other,
                &both,
                false,
                Some((of_members, "update --slaves`")),
            ),
            (
                "True",
                other,
                &both,
                true,
                Some((of_slaves, "`kubectl mesos update` ")),
            ),
            (
                "True",
                other,
                members,
                false,
                Some((of_members, "Tasks keep running")),
            ),
            (
                "True",
                other,
                members,
                true,
                Some((None, "the slaves are up to date")),
            ),
            (
                "True",
                other,
                slaves,
                false,
                Some((None, "proxies are up to date")),
            ),
            (
                "True",
                other,
                slaves,
                true,
                Some((of_slaves, "Their tasks will stop")),
            ),
            (
                "True",
                "Updating",
                &updating,
                false,
                Some((None, "already being updated")),
            ),
            (
                "True",
                "Updating",
                &updating,
                true,
                Some((of_slaves, "Their tasks will stop")),
            ),
            ("True", other, "in other words", false, None),
        ] {
            let condition = json!({
                "type": "UpdateAvailable", "status": status, "reason": reason, "message": message,
                "lastTransitionTime": "2026-01-01T00:00:00Z",
            });
            let condition = serde_json::from_value(condition).unwrap();
            match (decide(&condition, with_slaves), expected) {
                (Ok((approval, told)), Some((expected, words))) => {
                    assert_eq!(approval, expected, "{message}");
                    assert!(told.contains(words), "{told}");
                }
                (Err(error), None) => assert!(error.to_string().contains(message), "{error}"),
                (decided, expected) => panic!("{decided:?} instead of {expected:?}"),
            }
        }
    }
}
