//! After a takeover, the definitions that the original ran restart nothing, however they are sent.

use mesoscloud_marathon_api::outgoing;
use mesoscloud_marathon_api::stored::own::OWN_DIRECTORY;
use mesoscloud_marathon_api::takeover::{Original, Responses};
use mesoscloud_marathon_api::validate::Policy;
use serde_json::{Value, json};

use super::recording::{BEFORE_TAKEOVER, Recording};
use crate::api::app_update::{Mode, Outcome, Update};
use crate::engine::apps::deployment::{ActionKind, Deployment};
use crate::engine::{Rules, State};
use crate::error::ApiError;

/// A Marathon that has taken over, and has the settings of the original.
struct Successor {
    original: Original,
    state: State,
}

impl Successor {
    fn of(recording: &Recording) -> Self {
        let original = Original::read(&recording.responses()).unwrap();
        let shown = &original.info.settings;
        let policy = Policy {
            default_role: original.info.role.clone().unwrap(),
            service_ports: shown.local_port_min.unwrap()..shown.local_port_max.unwrap(),
            new_groups_enforce_role: shown.new_group_enforce_role.as_deref() == Some("Top"),
            ..Policy::default()
        };
        let mut state = State::new(Rules {
            policy,
            ..Rules::default()
        });
        let nodes = recording.taken_over();
        for directory in ["groups", "apps"] {
            for (path, _) in nodes.below(&format!("{OWN_DIRECTORY}/{directory}")) {
                let record = nodes.record(path).unwrap();
                state.restore(&path[OWN_DIRECTORY.len() + 1..], &record).unwrap();
            }
        }
        assert_eq!(state.apps.len(), original.apps.len());
        state.now = Recording::now();
        Self { original, state }
    }

    /// What a request to `/v2/apps` or to an app would do.
    fn put(&self, updates: Vec<Update>) -> Result<Deployment, ApiError> {
        let state = &self.state;
        state.plan(|draft| {
            for update in updates {
                let (present, is_enforced) = (draft.app(&update.id), state.is_role_enforced(&update.id));
                match update.apply(present, state.policy(), is_enforced)? {
                    Outcome::Definition(app) => draft.put_app(*app)?,
                    Outcome::Version(version) => panic!("{} returns to {version}", update.id),
                }
            }
            Ok(())
        })
    }

    /// What each way to send a definition would do.
    fn send(&self, file: &Value) -> Vec<(&'static str, Result<Deployment, ApiError>)> {
        let id = file["id"].as_str().unwrap();
        let single = |body: &Value, mode| self.put(vec![Update::single(id.to_owned(), body.clone(), mode)]);
        let list = |body: &Value, mode| self.put(Update::list(json!([body]), mode)?);
        // The original does not accept a version in a partial update either.
        let partial = without(file.clone(), "version");
        let declared = outgoing::definition(file.as_object().unwrap(), &[].into());
        let (group, update) = (mesoscloud_marathon_api::id::parent(id), json!({"apps": [file]}));
        vec![
            ("PUT", single(&partial, Mode::Merge)),
            ("PUT of the whole", single(file, Mode::Replace)),
            ("PUT of a list", list(&partial, Mode::Merge)),
            ("PUT of a list of whole apps", list(file, Mode::Replace)),
            ("MarathonApp", single(&declared, Mode::Replace)),
            (
                "group",
                self.state.plan(|draft| Ok(draft.update_group(group, &update)?)),
            ),
        ]
    }

    /// The ways to send a definition that are rejected, or do something else to its app than `expected`.
    fn surprises(&self, file: &Value, expected: &[ActionKind]) -> Vec<String> {
        let results = self.send(file).into_iter();
        let surprises = results.filter_map(|(way, result)| match result {
            Ok(deployment) => {
                let actions = deployment.steps.iter().flat_map(|step| &step.actions);
                let own = actions.filter(|action| file["id"] == action.app);
                let kinds: Vec<ActionKind> = own.map(|action| action.kind).collect();
                (kinds != expected).then(|| format!("{} by {way}: {kinds:?}", file["id"]))
            }
            Err(error) => Some(format!("{} by {way}: {}", file["id"], error.body)),
        });
        surprises.collect()
    }
}

fn without(mut object: Value, field: &str) -> Value {
    object.as_object_mut().unwrap().remove(field);
    object
}

/// Removes the fields of an object that are null, or have the values in `defaults`.
fn remove_defaults(object: &mut Value, defaults: &Value) {
    if let Some(fields) = object.as_object_mut() {
        fields.retain(|name, value| {
            let is_same_number = value.is_number() && value.as_f64() == defaults[name].as_f64();
            !value.is_null() && *value != defaults[name] && !is_same_number
        });
    }
}

/// The file that a team would have written for an app that an original shows: without defaults and assigned ports, and in the oldest
/// formats that can express it.
fn short_file(shown: &Value, successor: &Successor) -> Value {
    let (mut file, policy) = (shown.clone(), successor.state.policy());
    let id = shown["id"].as_str().unwrap();
    let mut defaults = json!({
        "env": {}, "labels": {}, "secrets": {}, "constraints": [], "dependencies": [], "uris": [], "fetch": [], "storeUrls": [],
        "healthChecks": [], "readinessChecks": [], "disk": 0, "gpus": 0, "executor": "", "requirePorts": false,
        "backoffSeconds": 1, "backoffFactor": 1.15, "killSelection": "YOUNGEST_FIRST", "networks": [{"mode": "host"}],
        "unreachableStrategy": {"inactiveAfterSeconds": 0, "expungeAfterSeconds": 0},
        // An app that was created before 1.8 keeps the earlier default.
        "maxLaunchDelaySeconds": if shown["maxLaunchDelaySeconds"] == 300 { 300 } else { 3600 },
        "role": if successor.state.is_role_enforced(id) { id.split('/').nth(1).unwrap() } else { &policy.default_role },
    });
    for name in "version versionInfo tasks deployments lastTaskFailure residency ports".split(' ') {
        defaults[name] = shown[name].clone();
    }
    let usual = if shown["residency"].is_null() {
        [1.0, 1.0]
    } else {
        [0.5, 0.0]
    };
    let strategy =
        ["minimumHealthCapacity", "maximumOverCapacity"].map(|it| shown["upgradeStrategy"][it].as_f64());
    if strategy == usual.map(Some) {
        defaults["upgradeStrategy"] = shown["upgradeStrategy"].clone();
    }
    if !shown["residency"].is_null() {
        defaults["unreachableStrategy"] = json!("disabled");
    }
    remove_defaults(&mut file, &defaults);
    if let Some(files) = file["fetch"].as_array() {
        file["uris"] = files.iter().map(|it| it["uri"].clone()).collect();
        file = without(file, "fetch");
    }
    let check = json!({
        "gracePeriodSeconds": 300, "intervalSeconds": 60, "timeoutSeconds": 20, "maxConsecutiveFailures": 3, "delaySeconds": 15,
        "portIndex": 0, "protocol": "HTTP", "ipProtocol": "IPv4", "ignoreHttp1xx": false,
    });
    let checks = file.get_mut("healthChecks").and_then(Value::as_array_mut);
    checks
        .into_iter()
        .flatten()
        .for_each(|it| remove_defaults(it, &check));
    shorten_ports(&mut file, successor);
    if let Some(container) = file.get_mut("container") {
        remove_defaults(container, &json!({"type": "DOCKER", "volumes": []}));
        let options =
            json!({"privileged": false, "forcePullImage": false, "parameters": [], "portMappings": []});
        container
            .get_mut("docker")
            .into_iter()
            .for_each(|it| remove_defaults(it, &options));
    }
    file
}

fn shorten_ports(file: &mut Value, successor: &Successor) {
    let mut defaults = json!({"protocol": "tcp", "labels": {}, "containerPort": 0});
    for list in [
        "/portDefinitions",
        "/container/portMappings",
        "/container/docker/portMappings",
    ] {
        for port in file
            .pointer_mut(list)
            .and_then(Value::as_array_mut)
            .into_iter()
            .flatten()
        {
            let number = port["port"].as_u64().or(port["servicePort"].as_u64()).unwrap();
            let is_assigned = successor
                .state
                .policy()
                .service_ports
                .contains(&number.try_into().unwrap());
            defaults["port"] = json!(is_assigned.then_some(number));
            defaults["servicePort"] = defaults["port"].clone();
            remove_defaults(port, &defaults);
        }
    }
    let default_name = json!([{"name": "default"}]);
    let definitions = file["portDefinitions"].take();
    let has_mappings = file["container"]["docker"]["portMappings"][0].is_object();
    let is_default = definitions == default_name
        || definitions == json!([{}]) && successor.original.info.version == (1, 1);
    if let Some(ports) = definitions.as_array().filter(|_| !has_mappings && !is_default) {
        if ports
            .iter()
            .all(|port| without(port.clone(), "port") == json!({}))
        {
            file["ports"] = ports
                .iter()
                .map(|port| port["port"].as_u64().unwrap_or(0))
                .collect();
        } else {
            file["portDefinitions"] = definitions.clone();
        }
    }
    if file["networks"] == json!([{"mode": "container/bridge"}]) && file["container"]["type"] == "DOCKER" {
        let mappings = file["container"]["portMappings"].take();
        file["container"]["docker"]["portMappings"] =
            json!((mappings != json!([{"hostPort": 0, "name": "default"}])).then_some(mappings));
        file["container"]["docker"]["network"] = json!("BRIDGE");
        file["networks"].take();
    }
    remove_defaults(file, &json!({}));
}

#[test]
fn no_recorded_app_restarts_when_it_is_sent_again_or_scaled() {
    let (mut surprises, mut count) = (Vec::new(), 0);
    for name in BEFORE_TAKEOVER {
        let successor = Successor::of(&Recording::load(name));
        for read in &successor.original.apps {
            let shown = without(read.shown.clone(), "tasks");
            let only_instances = json!({"instances": u8::from(read.app.instances == 0)});
            let update = Update::single(read.app.id.clone(), only_instances, Mode::Merge);
            let scaled = successor.put(vec![update]).unwrap().target.apps[&read.app.id].clone();
            assert!(scaled.runs_like(&read.app), "{name}: {scaled:?}");
            for (form, mut file) in [("short", short_file(&shown, &successor)), ("shown", shown)] {
                let mut found = successor.surprises(&file, &[]);
                file["instances"] = json!(u8::from(read.app.instances == 0));
                found.extend(successor.surprises(&file, &[ActionKind::Scale]));
                // A real change is still one, and moves no service port.
                file["labels"]["changed"] = json!("yes");
                for (way, result) in successor.send(&file) {
                    let changed = result
                        .ok()
                        .map(|deployment| deployment.target.apps[&read.app.id].clone());
                    if changed.is_none_or(|it| {
                        it.runs_like(&read.app) || !it.service_ports().starts_with(&read.app.service_ports())
                    }) {
                        found.push(format!("{} changed by {way}", read.app.id));
                    }
                }
                surprises.extend(found.into_iter().map(|found| format!("{name}, {form}: {found}")));
                count += 1;
            }
        }
    }
    assert!(surprises.is_empty(), "{}", surprises.join("\n"));
    assert!(count > 200, "{count}");
}

#[test]
fn a_bridged_app_without_mappings_keeps_its_service_port() {
    for (name, id) in [
        ("1.1.1-cluster", "/m11-bridge0"),
        ("1.4.11-cluster", "/m14-bridge0"),
    ] {
        assert_eq!(
            Recording::load(name).state().apps[id].service_ports(),
            [10_009],
            "{name}"
        );
    }
}

#[test]
fn a_unique_constraint_with_an_empty_value_is_taken_over_and_accepted_again() {
    let apps = Recording::load("1.1.1-obstacles").responses().groups["apps"].take();
    let shown = apps
        .as_array()
        .unwrap()
        .iter()
        .find(|app| app["id"] == "/m11-unique")
        .unwrap();
    let mut recording = Recording::load("1.1.1-cluster");
    let apps = recording.api.get_mut(Responses::GROUPS).unwrap()["apps"].as_array_mut();
    let app = apps
        .unwrap()
        .iter_mut()
        .find(|app| app["id"] == "/m11-plain")
        .unwrap();
    app["constraints"] = shown["constraints"].clone();
    assert_eq!(app["constraints"], json!([["hostname", "UNIQUE", ""]]));
    let file = app.clone();
    assert_eq!(Successor::of(&recording).surprises(&file, &[]), [""; 0]);
}
