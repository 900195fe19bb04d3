//! Reads the responses of an original from 1.1 to 1.11, and finds what stands in the way of taking it over.

use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

use super::definition::read_definition;
use super::deployment::OriginalDeployment;
use super::info::Info;
use super::obstacle::Obstacle;
use crate::app::App;
use crate::error::ValidationError;
use crate::time::Timestamp;
use crate::validate::check_app;
use crate::{id, schema};

/// The bodies of the original's responses to `GET`.
#[derive(Debug, Clone, Default)]
pub struct Responses {
    /// Of [`Self::INFO`].
    pub info: Value,
    /// Of [`Self::GROUPS`].
    pub groups: Value,
    /// Of [`Self::PODS`]. `None` after a 404, with which versions before 1.4 respond.
    pub pods: Option<Value>,
    /// Of [`Self::DEPLOYMENTS`].
    pub deployments: Value,
}

impl Responses {
    /// The version, the framework and the settings.
    pub const INFO: &str = "/v2/info";
    /// All groups and apps, with their tasks.
    pub const GROUPS: &str = "/v2/groups?embed=group.groups&embed=group.apps&embed=group.apps.tasks&embed=group.apps.lastTaskFailure";
    /// All pods.
    pub const PODS: &str = "/v2/pods";
    /// The deployments that are under way. Ask for them last, so that none of the apps that were read is missed.
    pub const DEPLOYMENTS: &str = "/v2/deployments";
}

/// An original against which nothing speaks.
#[derive(Debug, Clone, Default)]
pub struct Original {
    /// Its version, its framework and its settings.
    pub info: Info,
    /// Its groups, the root first.
    pub groups: Vec<OriginalGroup>,
    /// Its apps.
    pub apps: Vec<OriginalApp>,
    /// Its deployments that are in progress, or stuck.
    pub deployments: Vec<OriginalDeployment>,
}

/// A group without its contents.
#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct OriginalGroup {
    /// The absolute id.
    pub id: String,
    /// Absolute ids.
    #[serde(default)]
    pub dependencies: Vec<String>,
    /// The time of the last change.
    pub version: Timestamp,
    /// Whether the apps in it must have its role.
    #[serde(default)]
    pub enforce_role: Option<bool>,
}

/// An app of the original.
#[derive(Debug, Clone)]
pub struct OriginalApp {
    /// The definition, with the original's version.
    pub app: App,
    /// The whole app as the original shows it, with its tasks.
    pub shown: Value,
}

#[derive(Deserialize)]
struct Pod {
    id: String,
}

/// Everything in these responses that stands in the way of a takeover. Obstacles that need the user come first.
pub fn obstacles(responses: &Responses) -> Vec<Obstacle> {
    Original::read(responses).err().unwrap_or_default()
}

impl Original {
    /// Reads the responses, or names all [`obstacles`].
    pub fn read(responses: &Responses) -> Result<Self, Vec<Obstacle>> {
        Self::read_with(responses, |_| Vec::new())
    }

    /// Like [`Self::read`], but also names the obstacles that `check` finds in the parts that can be read.
    pub fn read_with(
        responses: &Responses,
        check: impl FnOnce(&Self) -> Vec<Obstacle>,
    ) -> Result<Self, Vec<Obstacle>> {
        let mut found = Vec::new();
        let info = parse(Responses::INFO, &responses.info).map_err(|obstacle| vec![obstacle])?;
        let mut original = Self {
            info: Info::read(info, &mut found),
            ..Self::default()
        };
        original.add_group(&responses.groups, &mut found);
        if let Some(pods) = &responses.pods {
            let reason = "MesosCloud's Marathon does not support pods; turn each container into a separate app, and delete the pod";
            match parse::<Vec<Pod>>(Responses::PODS, pods) {
                Ok(pods) => found.extend(pods.iter().map(|pod| Obstacle::lasting(reason).of(&pod.id))),
                Err(obstacle) => found.push(obstacle),
            }
        }
        match parse(Responses::DEPLOYMENTS, &responses.deployments) {
            Ok(deployments) => original.deployments = deployments,
            Err(obstacle) => found.push(obstacle),
        }
        found.extend(check(&original));
        found.sort_by(|one, other| (one.is_transient, &one.app).cmp(&(other.is_transient, &other.app)));
        if found.is_empty() {
            Ok(original)
        } else {
            Err(found)
        }
    }

    fn add_group(&mut self, shown: &Value, found: &mut Vec<Obstacle>) {
        let group = OriginalGroup::deserialize(shown);
        let (Ok(mut group), Some(apps), Some(groups)) =
            (group, shown["apps"].as_array(), shown["groups"].as_array())
        else {
            return found.push(unexpected("/v2/groups"));
        };
        let own = shown.as_object().into_iter().flatten();
        let own = own.filter(|(name, _)| !matches!(name.as_str(), "id" | "apps" | "groups" | "pods"));
        let own: Map<String, Value> = own.map(|(name, value)| (name.clone(), value.clone())).collect();
        if let Err(error) = schema::GROUP.check(&own.into()) {
            found.extend(rejections(&group.id, "group", &error));
        }
        for dependency in &mut group.dependencies {
            *dependency = id::resolve(id::parent(&group.id), dependency);
        }
        self.groups.push(group);
        for shown in apps {
            let read = read_definition(shown, self.info.role.as_deref());
            match read.and_then(|app| check_app(&app, None).map(|()| app)) {
                Ok(app) => self.apps.push(OriginalApp {
                    app,
                    shown: shown.clone(),
                }),
                Err(error) => found.extend(rejections(shown["id"].as_str().unwrap_or("/"), "app", &error)),
            }
        }
        for inner in groups {
            self.add_group(inner, found);
        }
    }
}

fn rejections(id: &str, kind: &str, error: &ValidationError) -> Vec<Obstacle> {
    let reasons = error.violations.iter().map(|violation| {
        let errors = violation.errors.join(", ");
        format!(
            "{} is rejected ({errors}); change or delete the {kind}",
            match violation.path.as_str() {
                "" | "/" => "its definition".to_owned(),
                path => format!("its field {}", path.trim_start_matches('/')),
            }
        )
    });
    reasons.map(|reason| Obstacle::lasting(reason).of(id)).collect()
}

fn parse<T: DeserializeOwned>(path: &str, body: &Value) -> Result<T, Obstacle> {
    T::deserialize(body).map_err(|_| unexpected(path))
}

/// It does not quote the response, which may contain passwords.
fn unexpected(path: &str) -> Obstacle {
    Obstacle::lasting(format!(
        "the response to GET {path} does not look like one from Marathon 1.1 to 1.11; check what responds at its address"
    ))
}
