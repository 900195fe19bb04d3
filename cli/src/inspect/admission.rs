//! Whether a namespace admits the slaves' pods, which are privileged. The API server is asked with a pod that it does not create.

use k8s_openapi::api::core::v1::{Namespace, Pod};
use kube::api::PostParams;
use kube::{Api, Client, Error, ResourceExt as _};
use mesoscloud_crds::spec::{Containerizer, Engine, MesosCloudSpec};
use serde_json::json;
use tokio::join;

use super::answer::{Answer, answer};
use super::finding::Finding;
use super::subject::Subject;

/// The label of a namespace that decides which pods it admits.
pub const LABEL: &str = "pod-security.kubernetes.io/enforce";
/// What the API server says if a rule refuses a pod: Pod Security, a webhook or policy, OpenShift, or a quota.
const REFUSALS: [&str; 4] = [
    "violates PodSecurity",
    "denied",
    "unable to validate against any security context constraint",
    "exceeded quota",
];

/// What the API server has said to a pod.
#[derive(Debug)]
enum Outcome {
    Admitted,
    /// There is no such namespace.
    NoNamespace,
    Refused(String),
}

/// Asks for a pod that is like a slave.
pub async fn check(client: &Client, subject: &Subject) -> Finding {
    let pods = Api::<Pod>::namespaced(client.clone(), &subject.namespace);
    let namespaces = Api::<Namespace>::all(client.clone());
    let tried = async {
        let params = PostParams {
            dry_run: true,
            ..PostParams::default()
        };
        let created = pods.create(&params, &pod(&subject.spec)?).await;
        anyhow::Ok(outcome(created.map(drop))?)
    };
    let (tried, namespace) = join!(answer(tried), answer(namespaces.get_opt(&subject.namespace)));
    let labelled = namespace
        .ok()
        .flatten()
        .and_then(|namespace| enforced(&namespace));
    let declared = subject.declared.as_ref().and_then(enforced);
    judge(
        &subject.namespace,
        tried,
        labelled.as_deref(),
        declared.as_deref(),
    )
}

/// A pod with what rules may forbid in a slave's.
fn pod(spec: &MesosCloudSpec) -> serde_json::Result<Pod> {
    let is_on_host = spec.slaves.engine == Engine::Node;
    let with_docker = spec.slaves.containerizers.contains(&Containerizer::Docker);
    serde_json::from_value(json!({
        "metadata": {"generateName": "mesoscloud-check-"},
        "spec": {
            "hostNetwork": is_on_host,
            "hostPID": is_on_host && with_docker,
            "shareProcessNamespace": !is_on_host && with_docker,
            "containers": [{
                "name": "slave",
                "image": spec.slaves.image,
                "resources": spec.slaves.resources,
                "securityContext": {"privileged": true, "runAsUser": 0},
            }],
            "volumes": is_on_host.then(|| json!([{"name": "host-run", "hostPath": {"path": "/var/run"}}])),
        },
    }))
}

/// What the answer means; an error if it is about something else than the pod.
fn outcome(created: kube::Result<()>) -> kube::Result<Outcome> {
    match created {
        Ok(()) => Ok(Outcome::Admitted),
        Err(Error::Api(status)) if status.is_not_found() => Ok(Outcome::NoNamespace),
        Err(Error::Api(status)) if REFUSALS.iter().any(|refusal| status.message.contains(refusal)) => {
            Ok(Outcome::Refused(status.message.clone()))
        }
        Err(other) => Err(other),
    }
}

fn enforced(namespace: &Namespace) -> Option<String> {
    namespace.labels().get(LABEL).cloned()
}

/// The label decides where the API server has not: `labelled` is that of the namespace, `declared` that which the cloud's file gives it.
fn judge(name: &str, tried: Answer<Outcome>, labelled: Option<&str>, declared: Option<&str>) -> Finding {
    let admits = Finding::Good(format!("namespace {name} allows privileged pods"));
    let will_admit = declared == Some("privileged");
    let label = format!("kubectl label namespace {name} {LABEL}=privileged --overwrite");
    let refuses = format!("namespace {name} does not allow the slaves' pods, which are privileged");
    match tried {
        Ok(Outcome::Admitted) => admits,
        Ok(Outcome::NoNamespace) if will_admit => Finding::Good(format!(
            "the file creates namespace {name}, which will allow privileged pods"
        )),
        Ok(Outcome::NoNamespace) => Finding::Doubt(
            format!("there is no namespace {name} yet"),
            format!("kubectl create namespace {name}; {label}"),
        ),
        Ok(Outcome::Refused(why)) if why.contains(REFUSALS[0]) => {
            if will_admit {
                Finding::Good(format!(
                    "the file labels namespace {name} to allow privileged pods"
                ))
            } else {
                Finding::Bad(refuses, label)
            }
        }
        Ok(Outcome::Refused(why)) => {
            Finding::Bad(refuses, format!("change the rule that rejects them: {why}"))
        }
        Err(why) => match labelled {
            Some("privileged") => admits,
            Some(_) if !will_admit => Finding::Bad(refuses, label),
            _ => Finding::unknown(&format!("whether namespace {name} allows privileged pods"), &why),
        },
    }
}

#[cfg(test)]
mod tests {
    use kube::core::Status;

    use super::*;

    #[test]
    fn the_api_server_decides_and_then_the_label() {
        let refused = |code, message: &str| {
            let reason = if code == 404 { "NotFound" } else { "Forbidden" };
            let status = Status::failure(message, reason).with_code(code);
            Err(Error::Api(status.boxed()))
        };
        let security = r#"pods "a" is forbidden: violates PodSecurity "baseline:latest": privileged"#;
        let webhook = r#"admission webhook "warden" denied the request: no privileged pods"#;
        let rights = r#"pods is forbidden: User "ann" cannot create resource "pods" in API group "" in the namespace "x""#;
        for (created, labelled, declared, expected) in [
            (Ok(()), None, None, "✓ namespace x allows"),
            (refused(403, security), None, None, "✗ namespace x does not allow"),
            (
                refused(403, security),
                None,
                Some("privileged"),
                "✓ the file labels",
            ),
            (
                refused(400, webhook),
                None,
                Some("privileged"),
                "✗ namespace x does not allow",
            ),
            (refused(404, "no x"), None, None, "! there is no namespace x yet"),
            (
                refused(404, "no x"),
                None,
                Some("privileged"),
                "✓ the file creates",
            ),
            (refused(403, rights), None, None, "! not known: whether"),
            (
                refused(403, rights),
                Some("privileged"),
                None,
                "✓ namespace x allows",
            ),
            (
                refused(403, rights),
                Some("baseline"),
                None,
                "✗ namespace x does not allow",
            ),
            (
                refused(403, rights),
                Some("baseline"),
                Some("privileged"),
                "! not known",
            ),
        ] {
            let tried = outcome(created).map_err(|error| error.to_string());
            let found = judge("x", tried, labelled, declared).to_string();
            assert!(found.starts_with(expected), "{found} instead of {expected}");
        }
    }
}
