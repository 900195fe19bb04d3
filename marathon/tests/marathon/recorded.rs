//! Asks MesosCloud's Marathon what a real Marathon 1.11.24 was asked, and compares the answers.
//!
//! The real one was built from its sources and had a Mesos 1.11.0 with two agents. Its answers are in
//! `../recorded/marathon-1.11.24.jsonl`, in the order in which they were given: section by section, each beginning without
//! apps. Objects there that are `like` a template in the first line only have what differs from it. `answered` are the
//! headers of an answer that is not plain JSON. `save` keeps a part of an answer for later requests, `until` repeats a request
//! until a part of the answer has a value and the answer is `without` a text, and `only` is the part of the answer that was
//! kept, or a list of parts. Of an error without an `answer`, the body is not compared.

use std::collections::BTreeMap;
use std::sync::LazyLock;
use std::time::Duration;

use http_body_util::BodyExt as _;
use hyper::body::Incoming;
use mesoscloud_support::mesos::Mesos;
use mesoscloud_support::wait::poll;
use mesoscloud_support::{eventually, http, seconds};
use regex::Regex;
use serde_json::{Map, Value, json};
use tokio::time::timeout;

/// Where the answers differ, and why: the section and number of the request and the place in the answer; the reason.
const DIFFERENCES: &[(&str, &str)] = &[
    ("empty 2/body/buildref", "it names this program and its version"),
    ("empty 2/body/http_config", SETTINGS),
    ("empty 2/body/marathon_config", SETTINGS),
    ("empty 2/body/zookeeper_config", SETTINGS),
    ("empty 14/headers/location", REDIRECT),
    ("standby 7/headers", REDIRECT),
    ("empty 15/", "there are no pages of help"),
    ("empty 16/", "there are no loggers of Java"),
    ("forms 13/body/details", "secrets have another setting"),
    ("forms 42/", "the original answers as if the fault were its own"),
    ("ids 14/body/details", PARSER),
    ("ids 15/body/details", PARSER),
    ("ids 16/body/details", PARSER),
    ("standby 11/body/details", PARSER),
    ("failures 8/body/0/healthCheckResults/0/lastFailureCause", CAUSE),
    ("failures 9/body/message", CAUSE),
    ("failures/events/unhealthy_instance_kill_event/reason", CAUSE),
    ("ids 18/body/id", ORDER),
    (
        "tasks/order/1",
        "the replay waits for a killed task's successor before it restarts the app",
    ),
    (
        "failures 3/body/queue/0",
        "offers are counted from the moment at which an app begins to wait",
    ),
    (
        "failures/events/event_stream_detached",
        "the stream before was not closed while the original was recorded",
    ),
    (
        "fits nowhere 15/body",
        "a deployment that was given up leaves no second instance behind",
    ),
    ("more forms 8/", "an app cannot join several networks"),
    (
        "more forms 23/",
        "the first release accepted half an upgradeStrategy",
    ),
    ("more forms 24/", "an app cannot have its own executor"),
    ("more forms 25/", "`check` is not supported"),
    ("more forms 32/", "`linuxInfo` is not supported"),
    ("pods 1/", PODS),
    ("pods 2/", PODS),
    ("pods 3/", PODS),
    ("pods 4/", PODS),
    ("pods 5/", PODS),
    ("pods 7/", PODS),
    ("pods 8/", PODS),
];

const REDIRECT: &str = "a relative address also works behind a proxy with TLS";
const CAUSE: &str = "another HTTP client has other words for what failed";
const PODS: &str = "there are no pods";
const SETTINGS: &str = "it is a setting, and the recorded Marathon had another one";
const PARSER: &str = "another parser has other words for what is wrong in JSON";
const ORDER: &str = "the original lists apps in the order of a hash, this one by their ids";

/// The headers that are compared.
const HEADERS: [&str; 7] = [
    "content-type",
    "location",
    "allow",
    "marathon-deployment-id",
    "x-marathon-leader",
    "x-marathon-via",
    "cache-control",
];

/// How long a request is repeated.
const PATIENCE: Duration = seconds(30);

/// How many offers an app was compared with.
const COUNTS: [&str; 4] = [
    "processed",
    "declined",
    "processedOffersCount",
    "unusedOffersCount",
];

const RECORDED: &str = include_str!("../recorded/marathon-1.11.24.jsonl");

/// What is another each time, and what stands for it.
static PLAIN: LazyLock<Vec<(Regex, &str)>> = LazyLock::new(|| {
    let patterns = [
        (r"127\.0\.0\.\d:\d{5}|<marathon-\d>", "<address>"),
        (r"127\.0\.0\.\d|agent-\d", "<host>"),
        (r"[0-9a-f]{8}([-_][0-9a-f]{4}){3}[-_][0-9a-f]{12}", "<uuid>"),
        (r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z", "<time>"),
        (r"<uuid>-S\d+", "<slave>"),
        (r"<uuid>-\d{4}", "<framework>"),
    ];
    patterns
        .map(|(pattern, name)| (Regex::new(pattern).unwrap(), name))
        .into()
});

#[tokio::test]
async fn it_answers_like_the_original() {
    let mesos = Mesos::shared().await;
    let (marathon, standby) = mesos.site().await.start_pair().await;
    marathon.framework_id().await;
    let mut lines = RECORDED
        .lines()
        .map(|line| serde_json::from_str::<Value>(line).unwrap());
    let templates = lines.next().unwrap()["templates"].take();
    let lines: Vec<Value> = lines.map(|line| expand(line, &templates)).collect();
    let mut replay = Replay {
        marathons: [marathon.port, standby.port],
        saved: BTreeMap::new(),
        differences: Vec::new(),
    };
    let mut listener = None;
    for section in lines.chunk_by(|one, next| one["section"] == next["section"]) {
        replay.clean().await;
        if section.iter().any(|line| line["events"].is_object()) {
            let (port, headers) = (replay.leader().await, [("accept", "text/event-stream")]);
            // The one before is heard to leave.
            let stream = http::open("GET", port, "/v2/events", &headers, "").await;
            listener = Some(stream.unwrap().into_body());
        }
        for line in section {
            match &mut listener {
                Some(listener) if line["events"].is_object() => {
                    replay.compare_events(line, &read_events(listener).await);
                }
                _ => replay.send(line).await,
            }
        }
    }
    let found = replay.differences;
    let is_known = |found: &&String| DIFFERENCES.iter().any(|(place, _)| found.starts_with(place));
    let unknown: Vec<&String> = found.iter().filter(|found| !is_known(found)).collect();
    assert!(unknown.is_empty(), "{unknown:#?}");
    for (place, reason) in DIFFERENCES {
        let differs = found.iter().any(|found| found.starts_with(place));
        assert!(differs, "{place} no longer differs: {reason}");
    }
}

/// The events of a stream until nothing happens.
async fn read_events(stream: &mut Incoming) -> Vec<Value> {
    let mut received = Vec::new();
    while let Ok(Some(frame)) = timeout(Duration::from_millis(300), stream.frame()).await {
        received.extend(frame.unwrap().into_data().unwrap_or_default());
    }
    let lines = std::str::from_utf8(&received).unwrap().lines();
    let events = lines.filter_map(|line| line.strip_prefix("data: "));
    events.map(|event| serde_json::from_str(event).unwrap()).collect()
}

/// Puts the fields of a template where an object says that it is `like` it.
fn expand(value: Value, templates: &Value) -> Value {
    match value {
        Value::Object(mut fields) => {
            let like = fields.remove("like");
            let template = like.and_then(|name| templates[name.as_str()?].as_object().cloned());
            let mut whole = template.unwrap_or_default();
            whole.extend(
                fields
                    .into_iter()
                    .map(|(name, value)| (name, expand(value, templates))),
            );
            Value::Object(whole)
        }
        Value::Array(values) => values.into_iter().map(|value| expand(value, templates)).collect(),
        value => value,
    }
}

/// The part of a value at a path such as `apps.0.id`. `*` stands for every item of a list, in any order, and `#` for their number.
fn at(value: &Value, path: &str) -> Value {
    let (key, rest) = path.split_once('.').unwrap_or((path, ""));
    match (key, value.as_array()) {
        ("", _) => value.clone(),
        ("#", Some(items)) => json!(items.len()),
        ("*", Some(items)) => {
            let mut parts: Vec<Value> = items.iter().map(|item| at(item, rest)).collect();
            parts.sort_by_key(Value::to_string);
            json!(parts)
        }
        (index, Some(_)) => at(&value[index.parse::<usize>().unwrap()], rest),
        (name, None) => at(&value[name], rest),
    }
}

/// Whether an answer is the one for which a request is repeated.
fn is_awaited(until: &Value, body: &str) -> bool {
    if until["without"].as_str().is_some_and(|text| body.contains(text)) {
        return false;
    }
    let answer = serde_json::from_str(body).unwrap_or(Value::Null);
    let value = at(&answer, until["path"].as_str().unwrap());
    until
        .get("is")
        .map_or(!value.is_null(), |wanted| *wanted == value)
}

struct Replay {
    marathons: [u16; 2],
    saved: BTreeMap<String, String>,
    /// Request and place, what was answered and what was recorded.
    differences: Vec<String>,
}

impl Replay {
    async fn leader(&self) -> u16 {
        eventually("a Marathon leads", seconds(30), async || {
            let reply = http::get(self.marathons[0], "/v2/leader").await.ok()?;
            let leader = serde_json::from_str::<Value>(&reply.body).ok()?["leader"].clone();
            leader.as_str()?.rsplit(':').next()?.parse().ok()
        })
        .await
    }

    /// Removes all apps and groups.
    async fn clean(&self) {
        let port = self.leader().await;
        let removed = http::send("DELETE", port, "/v2/groups?force=true", &[], "").await;
        assert_eq!(removed.unwrap().status, 200);
        eventually("nothing is left", seconds(60), async || {
            let deployments = http::get(port, "/v2/deployments").await.ok()?;
            (deployments.body == "[]").then_some(())
        })
        .await;
    }

    fn fill(&self, text: &str) -> String {
        let saved = self.saved.iter();
        saved.fold(text.to_owned(), |text, (name, value)| {
            text.replace(&format!("${name}"), value)
        })
    }

    async fn send(&mut self, line: &Value) {
        let leader = self.leader().await;
        let port = match line["to"].as_str() {
            Some(_) => self.marathons.into_iter().find(|port| *port != leader).unwrap(),
            None => leader,
        };
        let (method, path) = line["do"].as_str().unwrap().split_once(' ').unwrap();
        let path = self.fill(path);
        let body = match (line["raw"].as_str(), line.get("body")) {
            (Some(raw), _) => raw.to_owned(),
            (None, Some(body)) => self.fill(&body.to_string()),
            (None, None) => String::new(),
        };
        let mut headers = BTreeMap::from([
            ("Content-Type", "application/json"),
            ("Accept", "application/json"),
        ]);
        let given = line["headers"].as_object().into_iter().flatten();
        headers.extend(given.map(|(name, value)| (name.as_str(), value.as_str().unwrap())));
        let headers: Vec<(&str, &str)> = headers.into_iter().collect();

        let until = line.get("until").map(|until| self.fill(&until.to_string()));
        let until: Option<Value> = until.map(|until| serde_json::from_str(&until).unwrap());
        let mut last = None;
        let send = async || {
            let reply = last.insert(http::send(method, port, &path, &headers, &body).await.unwrap());
            let is_awaited = until.as_ref().is_none_or(|until| is_awaited(until, &reply.body));
            is_awaited.then_some(()).ok_or_else(String::new)
        };
        // What never comes is a difference, so the last response is compared after a timeout too.
        let waited = poll(&path, PATIENCE, Duration::from_millis(50), send).await;
        let reply = last.unwrap_or_else(|| panic!("{waited:?}"));
        // It answers before it steps down, and would pass on the next request.
        if (method, path.as_str(), reply.status) == ("DELETE", "/v2/leader", 200) {
            eventually("the other Marathon leads", PATIENCE, async || {
                (self.leader().await != leader).then_some(())
            })
            .await;
        }
        let answer = serde_json::from_str(&reply.body).unwrap_or_else(|_| json!(reply.body));
        for (name, place) in line["save"].as_object().into_iter().flatten() {
            let value = at(&answer, place.as_str().unwrap());
            self.saved
                .insert(name.clone(), value.as_str().unwrap_or_default().to_owned());
        }
        let answer = match &line["only"] {
            _ if line.get("answer").is_none() => Value::Null,
            Value::Array(paths) => {
                let paths = paths.iter().filter_map(Value::as_str);
                paths.map(|path| (path, at(&answer, path))).collect()
            }
            path => at(&answer, path.as_str().unwrap_or_default()),
        };
        let expected: Value = serde_json::from_str(&self.fill(&line["answer"].to_string())).unwrap();
        let plain = json!({"content-type": "application/json"});
        let mut answered = line.get("answered").unwrap_or(&plain).clone();
        answered["x-marathon-leader"] = json!("http://<marathon-1>");
        answered["cache-control"] = json!("no-cache, no-store, must-revalidate");
        let recorded = json!({"status": line["status"], "headers": answered, "body": expected});
        let headers = HEADERS.into_iter();
        let headers: Map<String, Value> = headers
            .filter_map(|name| Some((name.to_owned(), json!(reply.header(name)?))))
            .collect();
        let answered = json!({"status": reply.status, "headers": headers, "body": answer});
        let request = format!("{} {}", line["section"].as_str().unwrap(), line["number"]);
        self.compare(&request, &recorded, &answered);
    }

    fn compare(&mut self, request: &str, recorded: &Value, answered: &Value) {
        let (recorded, answered) = (plain(recorded, ""), plain(answered, ""));
        for difference in json_patch::diff(&recorded, &answered).0 {
            let (place, was) = (difference.path(), recorded.pointer(difference.path().as_str()));
            let was = was.unwrap_or(&Value::Null);
            self.differences
                .push(format!("{request}{place}: {difference}, but recorded is {was}"));
        }
    }

    /// Compares the first event of each kind, and the order of those that deployments and tasks cause.
    fn compare_events(&mut self, line: &Value, heard: &[Value]) {
        let kind = |event: &Value| event["eventType"].as_str().unwrap_or_default().to_owned();
        let (mut first, mut order) = (Map::new(), Vec::new());
        for event in heard {
            first.entry(kind(event)).or_insert_with(|| event.clone());
            let ordered = ["deployment_", "status_update_", "app_terminated_"];
            if ordered.iter().any(|start| kind(event).starts_with(start)) {
                let status = event["taskStatus"].as_str().map(|status| format!(" {status}"));
                order.push(kind(event) + &status.unwrap_or_default());
            }
        }
        let answered = json!({"events": first, "order": line["order"].as_array().map(|_| order)});
        let recorded = json!({"events": line["events"], "order": line["order"]});
        self.compare(line["section"].as_str().unwrap(), &recorded, &answered);
    }
}

/// The value without what is another each time: times, ids, ports, addresses and the order of sets. A list of things with
/// an id, a path or an app has no order in the original.
fn plain(value: &Value, key: &str) -> Value {
    match value {
        Value::Object(fields) => fields
            .iter()
            .map(|(name, value)| (name.clone(), plain(value, name)))
            .collect(),
        Value::Array(values) => {
            let mut values: Vec<Value> = values.iter().map(|value| plain(value, key)).collect();
            values.sort_by_key(|value| {
                let mut names = ["id", "path", "app"].into_iter();
                let name = names.find_map(|name| value[name].as_str());
                name.unwrap_or_default().to_owned()
            });
            json!(values)
        }
        Value::String(text) => {
            let patterns = PLAIN.iter();
            json!(patterns.fold(text.clone(), |text, (pattern, name)| {
                pattern.replace_all(&text, *name).into_owned()
            }))
        }
        Value::Number(_) if key == "averageSeconds" || key == "medianSeconds" => json!("<seconds>"),
        // It depends on the number of agents how many offers there are.
        Value::Number(count) if COUNTS.contains(&key) && count.as_u64() != Some(0) => json!("<some>"),
        Value::Number(number) => match number.as_u64() {
            Some(10_000..20_000) if key.to_lowercase().contains("port") => json!("<service port>"),
            Some(31_000..=32_000) if key.to_lowercase().contains("port") => json!("<host port>"),
            _ => json!(number.as_f64()),
        },
        value => value.clone(),
    }
}
