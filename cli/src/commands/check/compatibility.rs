//! Which apps ask for something that the cloud's slaves cannot do.

use std::collections::BTreeMap;

use mesoscloud_common::app::compatibility::Incompatibility;
use mesoscloud_crds::MarathonApp;
use mesoscloud_crds::spec::MesosCloudSpec;

use crate::cluster::conditions::is_problem;
use crate::inspect::finding::Finding;
use crate::marathon::apps::App;

/// How many apps a finding names.
const MAX_NAMED_APPS: usize = 10;

/// One finding for each problem, with the apps that have it. `spec` can be that of a file, so a change is checked before it is applied.
pub fn check(spec: &MesosCloudSpec, declared: &[MarathonApp], in_marathon: &[App]) -> Vec<Finding> {
    let shown = in_marathon
        .iter()
        .filter_map(|app| Some((app.id().to_owned(), (app.shown.as_object()?, None))));
    let definitions: BTreeMap<_, _> = shown
        .chain(
            declared
                .iter()
                .map(|app| (app.app_id(), (&app.spec.app, Some(app)))),
        )
        .collect();
    let mut affected = BTreeMap::<_, Vec<_>>::new();
    for (id, (definition, declared)) in definitions {
        if let Some(found) = Incompatibility::of(definition, spec)
            && !declared.is_some_and(|app| is_reported(app, &found.problem))
        {
            affected
                .entry((found.problem, found.remedy))
                .or_default()
                .push(id);
        }
    }
    let findings = affected.into_iter().map(|((problem, remedy), mut ids)| {
        if ids.len() > MAX_NAMED_APPS {
            let more = ids.split_off(MAX_NAMED_APPS).len();
            ids.push(format!("and {more} more"));
        }
        Finding::Doubt(format!("{}: {problem}", ids.join(", ")), remedy)
    });
    findings.collect()
}

/// Whether the app is already listed with this problem, among those that are not ready.
fn is_reported(app: &MarathonApp, problem: &str) -> bool {
    let mut conditions = app.status.iter().flat_map(|status| &status.conditions);
    conditions.any(|it| it.type_ == "Ready" && is_problem(it) && it.message.contains(problem))
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn apps_with_and_without_a_marathon_app_are_named_once() {
        let app =
            |id: &str, kind: &str| json!({"id": id, "container": {"type": kind, "docker": {"image": "i"}}});
        let declared = [app("a", "MESOS"), app("/corrected", "DOCKER")].map(|app| {
            from_value(json!({"metadata": {}, "spec": {"cloudRef": {"name": "c"}, "app": app}})).unwrap()
        });
        let in_marathon = ["/a", "/b", "/corrected"].map(|id| app(id, "MESOS").into());
        let expected = Finding::Doubt(
            "/a, /b: the slaves cannot run a container of type MESOS with an image".to_owned(),
            "set container.type to DOCKER".to_owned(),
        );
        assert_eq!(
            check(&MesosCloudSpec::default(), &declared, &in_marathon),
            [expected]
        );
    }
}
