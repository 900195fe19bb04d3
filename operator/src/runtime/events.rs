//! Publishes Kubernetes events.

use k8s_openapi::api::events::v1 as events;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::MicroTime;
use k8s_openapi::jiff::Timestamp;
use kube::api::{ObjectMeta, PostParams};
use kube::runtime::events::{Event, EventType, Recorder, Reporter};
use kube::{Api, Client, Resource, ResourceExt as _};
use mesoscloud_common::cloud::names::MANAGER;
use mesoscloud_crds::TROUBLESHOOTING;

/// Longest note of an event, in bytes (the API server's limit is 1024).
const NOTE_LIMIT: usize = 1000;

/// Publishes events about an object.
#[derive(Clone)]
pub struct Publisher {
    client: Client,
    reporter: Reporter,
}

impl Publisher {
    /// Creates a publisher. `instance` identifies the operator's process, for example by its pod.
    pub fn new(client: Client, instance: Option<String>) -> Self {
        let reporter = Reporter {
            controller: MANAGER.to_owned(),
            instance,
        };
        Self { client, reporter }
    }

    /// Publishes an event. A warning leads to the page about troubles. Failures are only logged, because nothing depends on events.
    pub async fn publish(
        &self,
        about: &impl Resource<DynamicType = ()>,
        reason: &str,
        warns: bool,
        note: String,
    ) {
        let event = Event {
            type_: if warns {
                EventType::Warning
            } else {
                EventType::Normal
            },
            reason: reason.to_owned(),
            note: Some(with_help(note, warns)),
            action: "Reconcile".to_owned(),
            secondary: None,
        };
        // A Recorder treats an event with the same reason as a repetition, and keeps the first note, so each event needs a new one.
        let recorder = Recorder::new(self.client.clone(), self.reporter.clone());
        if let Err(error) = recorder.publish(&event, &about.object_ref(&())).await {
            tracing::warn!(%error, reason, "failed to publish an event");
        }
    }

    /// Publishes a warning if a status could not be written because the object is invalid. Before 1.33, Kubernetes checks the whole
    /// object then, including a spec that is older than one of its rules. The event is the only way to tell the user.
    pub async fn explain_refused_status(&self, about: &impl Resource<DynamicType = ()>, error: &kube::Error) {
        let kube::Error::Api(refusal) = error else { return };
        if refusal.code != 422 {
            return;
        }
        // With a fixed name, the retries of one generation create no further event until this one expires.
        let (uid, generation) = (about.uid(), about.meta().generation);
        let name = format!("{}.{}", uid.unwrap_or_default(), generation.unwrap_or_default());
        let note = format!(
            "the status is not updated until this is corrected: {}",
            refusal.message
        );
        let Reporter { controller, instance } = &self.reporter;
        let event = events::Event {
            metadata: ObjectMeta {
                name: Some(name),
                ..ObjectMeta::default()
            },
            type_: Some("Warning".to_owned()),
            reason: Some("StatusRefused".to_owned()),
            note: Some(with_help(note, true)),
            action: Some("Reconcile".to_owned()),
            regarding: Some(about.object_ref(&())),
            event_time: Some(MicroTime(Timestamp::now())),
            reporting_controller: Some(controller.clone()),
            reporting_instance: Some(instance.as_ref().unwrap_or(controller).clone()),
            ..events::Event::default()
        };
        let events = Api::namespaced(self.client.clone(), &about.namespace().unwrap_or_default());
        match events.create(&PostParams::default(), &event).await {
            Err(kube::Error::Api(status)) if status.code == 409 => {}
            Err(error) => tracing::warn!(%error, "failed to publish an event"),
            Ok(_) => {}
        }
    }
}

/// The note of an event, which is cut if it is too long. A warning ends with the address of the page about troubles.
fn with_help(mut note: String, warns: bool) -> String {
    let help = if warns {
        format!(" ({TROUBLESHOOTING})")
    } else {
        String::new()
    };
    while note.len() + help.len() > NOTE_LIMIT {
        note.pop();
    }
    note + &help
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_warning_leads_to_the_page_however_long_it_is() {
        assert_eq!(
            with_help("cloud-master-1 leads Mesos".to_owned(), false),
            "cloud-master-1 leads Mesos"
        );
        for length in [10, 2000] {
            let note = with_help("ü".repeat(length), true);
            assert!(
                note.len() <= NOTE_LIMIT && note.ends_with("/docs/troubleshooting.md)"),
                "{note}"
            );
        }
    }
}
