//! Whether tasks can run. No pod shows that, but the leading Marathon and the leading master do.

use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::jiff::{SignedDuration, Timestamp};
use kube::ResourceExt as _;
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_common::cloud::names::{MARATHON_PORT, MASTER_PORT, ordinal};
use mesoscloud_common::cloud::reason;
use mesoscloud_common::election::elected::Known;
use mesoscloud_crds::MesosCloud;

use super::task_trouble::task_trouble;
use crate::objects::marathon::TASK_USER;
use crate::state::action::{Action, Reference};
use crate::state::leaders::Leading;
use crate::state::member::{address, program_of, variable};
use crate::state::validate::ValidatedCloud;
use crate::state::world::{Question, WaitingApp, World};
use crate::status::conditions::STALLED;

/// A failure counts as resolved if there was no other one for this long.
const FAILURE_IS_OVER: SignedDuration = SignedDuration::from_secs(60);

/// Annotation of Marathon's StatefulSet: the user for which a leading master was last replaced, and the UID of that master's pod.
const SUCCEEDED_FOR_ANNOTATION: &str = "mesoscloud.io/master-succeeded-for";

/// What keeps the tasks of all apps from running, if only a person can resolve it. While the leader or its waiting apps are not known, the
/// previous answer stays.
pub fn trouble(object: &MesosCloud, world: &World, leading: &Leading) -> Result<Option<Finding>, Question> {
    let before = || {
        let mut conditions = object.status.iter().flat_map(|status| &status.conditions);
        let before = conditions.find(|c| c.type_ == STALLED && c.reason == reason::TASKS_CANNOT_RUN);
        before.map(|before| refused(before.message.clone()))
    };
    if leading.of(Component::Marathon) == Known::Unknown {
        return Ok(before());
    }
    let marathon = leader_pod(world, leading, Component::Marathon);
    let Some(marathon) = marathon.and_then(|pod| address(pod, MARATHON_PORT)) else {
        return Ok(None);
    };
    match &world.answers.waiting_apps {
        None => Err(Question::WaitingApps(marathon)),
        Some(Known::Unknown) => Ok(before()),
        Some(Known::Known(waiting)) => Ok(waiting.iter().find_map(|app| refusal(app, world.now))),
    }
}

fn refusal(app: &WaitingApp, now: Timestamp) -> Option<Finding> {
    let is_over = |at: Timestamp| now.duration_since(at) >= FAILURE_IS_OVER;
    if app.failed_at.is_none_or(is_over) && !app.is_delayed {
        return None;
    }
    let what = task_trouble(&app.message, app.user.as_deref())?;
    Some(refused(format!(
        "tasks of {id} cannot run on {}: {what}. Marathon tries again automatically, or at once after DELETE \
         /v2/queue{id}/delay. The last task failed with: {}",
        app.host.as_deref().unwrap_or("the slaves"),
        app.message,
        id = app.id,
    )))
}

fn refused(message: String) -> Finding {
    Finding::new(reason::TASKS_CANNOT_RUN, message)
}

/// Whether the leading master has to be replaced so that tasks run as the user that is now in Marathon's environment: a master keeps the
/// user that a framework first registered with (Mesos 0.28.1, `updateFrameworkInfo`), and the next master starts without one.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Succession {
    /// Name of the master's pod, if it has to be replaced.
    pub outdated: Option<String>,
    /// Sets an annotation of Marathon's StatefulSet before, and removes it afterwards: a single change of leader is tried.
    pub note: Option<Action>,
    /// What the annotation begins.
    pub under_way: Option<Finding>,
}

/// Compares the user that Marathon is registered with to the one in its environment.
pub fn succession(cloud: &ValidatedCloud, world: &World, leading: &Leading) -> Result<Succession, Question> {
    let master = leader_pod(world, leading, Component::Master);
    let marathon = leader_pod(world, leading, Component::Marathon);
    let set = world.objects.stateful_set(Component::Marathon);
    let (Some(master), Some(marathon), Some(set)) = (master, marathon, set) else {
        return Ok(Succession::default());
    };
    let (Some(user), Some(uid), Some(question)) = (
        task_user(marathon),
        master.uid(),
        registered_user(cloud, master, marathon),
    ) else {
        return Ok(Succession::default());
    };
    let Some(registered) = &world.answers.registered_user else {
        return Err(question);
    };
    let noted = set.annotations().get(SUCCEEDED_FOR_ANNOTATION);
    let now = format!("{user} {uid}");
    let note = |value| Action::Annotate(Reference::to(set), SUCCEEDED_FOR_ANNOTATION, value);
    Ok(match registered {
        None => Succession::default(),
        Some(registered) if registered == user => Succession {
            note: noted.map(|_| note(None)),
            ..Succession::default()
        },
        Some(_) if noted == Some(&now) => Succession {
            outdated: Some(master.name_any()),
            ..Succession::default()
        },
        Some(_) if is_in_vain(noted, &now) => Succession::default(),
        Some(_) => Succession {
            note: Some(note(Some(now))),
            under_way: Some(Finding::under_way(
                Component::Master,
                format!(
                    "{} gives up its leadership, so that tasks run as {user}",
                    master.name_any()
                ),
            )),
            ..Succession::default()
        },
    })
}

/// Whether another master was already replaced for the same user. Then Marathon does not register with the user in its environment, and
/// replacing one more would not help.
fn is_in_vain(before: Option<&String>, now: &str) -> bool {
    let user = |note: &str| note.split(' ').next().map(str::to_owned);
    before.is_some_and(|before| before != now && user(before) == user(now))
}

/// The leading pod of this component, if it is known and exists.
pub fn leader_pod<'a>(world: &'a World, leading: &Leading, component: Component) -> Option<&'a Pod> {
    match leading.of(component) {
        Known::Known(Some(name)) => world.objects.pod(name),
        _ => None,
    }
}

/// As which user this Marathon is registered with this master.
fn registered_user(cloud: &ValidatedCloud, master: &Pod, marathon: &Pod) -> Option<Question> {
    let ordinal = ordinal(&marathon.name_any())?;
    Some(Question::RegisteredUser {
        master: address(master, MASTER_PORT)?,
        marathon: cloud.id.member_host(Component::Marathon, ordinal),
        pods: [master.uid()?, marathon.uid()?],
    })
}

/// The user as which the tasks of this Marathon run.
fn task_user(marathon: &Pod) -> Option<&str> {
    let program = program_of(Component::Marathon, marathon.spec.as_ref()?)?;
    variable(program, TASK_USER)
}

#[cfg(test)]
mod tests {
    use mesoscloud_crds::status::Leader;
    use serde_json::json;

    use super::*;
    use crate::state::fixtures::{condition, live, reported_cloud};

    #[test]
    fn the_previous_answer_stays_until_the_waiting_apps_are_known() {
        let stalled = condition(STALLED, "True", reason::TASKS_CANNOT_RUN, "no user");
        let cloud = reported_cloud(json!({}), json!({"conditions": [stalled]}));
        let leader = Leader {
            name: "blue-marathon-0".to_owned(),
            ..Leader::default()
        };
        let leading = Leading {
            marathon: Known::Known(Some(leader)),
            ..Leading::default()
        };
        let pod = json!({"metadata": {"name": "blue-marathon-0"}, "status": {"podIP": "10.0.0.7"}});
        let mut world = World::default();
        world.objects.pods = vec![live(pod)];
        let unknown = trouble(&cloud, &world, &leading);
        assert!(matches!(unknown, Err(Question::WaitingApps(_))));
        for (answer, expected) in [
            (Known::Unknown, Some("no user")),
            (Known::Known(Vec::new()), None),
        ] {
            world.answers.waiting_apps = Some(answer);
            let reported = trouble(&cloud, &world, &leading).unwrap();
            assert_eq!(reported.map(|refusal| refusal.message).as_deref(), expected);
        }
    }

    #[test]
    fn only_one_change_of_leader_is_tried() {
        for (before, expected) in [
            (None, false),
            // That master still exists.
            (Some("root uid-1"), false),
            (Some("root uid-0"), true),
            (Some("nobody uid-0"), false),
        ] {
            let before = before.map(str::to_owned);
            assert_eq!(is_in_vain(before.as_ref(), "root uid-1"), expected, "{before:?}");
        }
    }

    #[test]
    fn a_failure_counts_until_the_next_start_has_lasted() {
        let now = Timestamp::from_second(1000).unwrap();
        let app = |failed: Option<i64>, is_delayed| WaitingApp {
            failed_at: failed.map(|at| Timestamp::from_second(at).unwrap()),
            is_delayed,
            message: "Failed to get user information for '?'".to_owned(),
            ..WaitingApp::default()
        };
        for (failed, is_delayed, expected) in [
            (Some(990), false, true),
            (Some(900), false, false),
            (Some(900), true, true),
            (None, false, false),
        ] {
            assert_eq!(refusal(&app(failed, is_delayed), now).is_some(), expected);
        }
    }
}
