//! Runs `kubectl mesos` as its users do, against servers of this machine that stand for a cluster and a Marathon.

#![allow(clippy::unwrap_used)]

mod backup;
mod check;
mod cluster;
mod completion;
mod control;
mod create;
mod drain;
mod files;
mod install;
mod logs;
mod manifests;
mod meaning;
mod page;
mod report;
mod snapshots;
mod status;
mod targets;

use std::process::Output;

use mesoscloud_support::manifests::documents;
use serde_json::{Value, json};

use self::cluster::objects::{app_object, condition};
use self::cluster::{Cluster, Marathon, command, run};

/// Each ends a line for YAML or for a terminal.
const LINE_ENDS: [&str; 5] = ["\n", "\r", "\u{85}", "\u{2028}", "\u{2029}"];

/// What a command has printed.
fn printed(output: &Output) -> String {
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout.clone()).unwrap()
}

#[tokio::test]
async fn no_text_of_an_app_becomes_an_object_of_its_own() {
    for end in LINE_ENDS {
        let object = [
            "---",
            "apiVersion: v1",
            "kind: Namespace",
            "metadata: {name: taken-over}",
            "#",
        ];
        let text = format!("x{end}{}", object.join(end));
        let apps = json!([{
            "id": format!("/web{text}"), "container": {"docker": {"image": "web:1", "parameters": [{"key": text, "value": text}]}},
            "constraints": [[text, "UNIQUE"], [text, "MAX_PER", text]], "env": {text.clone(): {"secret": "x"}, "COLOR": text}, &text: 1,
            "labels": {text.clone(): text},
        }]);
        let marathon = format!("http://{}", Marathon::start(apps).await.address);
        for (arguments, expected) in [
            (
                &["convert", "--marathon", &marathon][..],
                &["Deployment", "Service"][..],
            ),
            (
                &["export", "--cloud", "cloud", "--marathon", &marathon],
                &["MarathonApp"],
            ),
        ] {
            let yaml = printed(&run(arguments).await);
            let kinds: Vec<_> = documents::<Value>(&yaml)
                .iter()
                .map(|object| object["kind"].clone())
                .filter(|kind| !kind.is_null())
                .collect();
            assert_eq!(kinds, expected, "{end:?}: {yaml}");
        }
    }
}

#[tokio::test]
async fn no_text_of_an_app_steers_the_terminal() {
    let text = "\u{1b}]0;taken over\u{7}\u{9b}2J\u{202e}";
    let marathon = Marathon::start(
        json!([{"id": format!("/{text}"), "tasks": [{"host": text, "ports": [1], "state": "TASK_RUNNING"}]}]),
    )
    .await;
    let condition = condition("Ready", "False", "TaskFailed", text);
    let mut declared = app_object("web", json!({"id": "/web"}));
    declared["status"] = json!({"summary": text, "addresses": [text], "conditions": [condition]});
    let cluster = Cluster::start(&marathon, json!([declared])).await;
    for (arguments, succeeds) in [(&["status"][..], true), (&["apps"], true), (&["convert"], false)] {
        let output = cluster.ask(arguments).await;
        assert_eq!(output.status.success(), succeeds, "{output:?}");
        let printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(printed.contains("taken over"), "{arguments:?}: {printed:?}");
        let steers = |c: char| c != '\n' && (c.is_control() || c == '\u{202e}');
        assert!(!printed.contains(steers), "{arguments:?}: {printed:?}");
    }
}

#[tokio::test]
async fn an_id_is_no_other_part_of_a_url() {
    let marathon = Marathon::start(json!([])).await;
    let cluster = Cluster::start(&marathon, json!([])).await;
    for id in ["web?force=true", "../../v2/groups", "web#", "/", "a//b", "WEB"] {
        for command in ["restart", "logs"] {
            let output = cluster.ask(&[command, id]).await;
            let error = String::from_utf8(output.stderr).unwrap();
            assert!(error.contains("/shop/web"), "{command} {id}: {error}");
        }
    }
    assert_eq!(marathon.asked(), [[""; 5]; 0]);
    printed(&cluster.ask(&["restart", "/shop/web.v2/"]).await);
    let asked = marathon.asked();
    assert_eq!(asked.len(), 1);
    assert_eq!(asked[0][..2], ["POST", "/v2/apps/shop/web.v2/restart"]);
}

#[tokio::test]
async fn a_proxy_is_not_asked_for_servers_of_this_machine() {
    let marathon = Marathon::start(json!([{"id": "/web"}])).await;
    let cluster = Cluster::start(&marathon, json!([])).await;
    let address = format!("http://{}", marathon.address);
    let export = ["export", "--cloud", "cloud", "--marathon", &address];
    let proxy = Marathon::start(json!([])).await;
    for arguments in [&["apps"][..], &export] {
        let mut command = cluster.command(arguments);
        for variable in ["HTTPS_PROXY", "HTTP_PROXY"] {
            command.env(variable, format!("http://{}", proxy.address));
        }
        assert!(printed(&command.output().await.unwrap()).contains("/web"));
        assert_eq!(proxy.asked(), [[""; 5]; 0]);
    }
}

#[tokio::test]
async fn the_password_of_a_marathon_is_taken_from_the_environment() {
    let marathon = Marathon::start(json!([])).await;
    // Of `ann:a%41:@ /` and `ann:url`.
    for (user, expected) in [
        ("ann", "Basic YW5uOmElNDE6QCAv"),
        ("ann:url", "Basic YW5uOnVybA=="),
    ] {
        let address = format!("http://{user}@{}", marathon.address);
        let mut export = command(&["export", "--cloud", "cloud", "--marathon", &address]);
        printed(
            &export
                .env("MARATHON_PASSWORD", "a%41:@ /")
                .output()
                .await
                .unwrap(),
        );
        assert_eq!(marathon.asked()[0][2], expected);
    }
}

/// What a command says on standard error.
fn told(output: &Output) -> String {
    String::from_utf8(output.stderr.clone()).unwrap()
}

#[tokio::test]
async fn passwords_go_into_secrets_unless_somebody_says_otherwise() {
    let env = json!({"DB_PASSWORD": "sesame", "COLOR": "red"});
    let marathon =
        Marathon::start(json!([{"id": "/web", "env": env, "container": {"docker": {"image": "web:1"}}}]))
            .await;
    let address = format!("http://{}", marathon.address);
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("secrets.yaml");
    let export = ["export", "--cloud", "cloud", "--marathon", &address];
    let convert = ["convert", "--marathon", &address];
    for arguments in [&export[..], &convert] {
        let both = printed(&run(arguments).await);
        assert!(
            both.contains("kind: Secret") && both.contains("DB_PASSWORD: sesame"),
            "{both}"
        );

        let to_file = [arguments, &["--secrets", file.to_str().unwrap()]].concat();
        let apart = run(&to_file).await;
        let (apps, secrets) = (printed(&apart), std::fs::read_to_string(&file).unwrap());
        assert!(
            apps.contains("name: web-env") && !apps.contains("sesame"),
            "{apps}"
        );
        assert_eq!(format!("{secrets}{apps}"), both);
        // It may be the only copy.
        let again = run(&to_file).await;
        assert!(told(&again).contains("already exists"), "{again:?}");
        assert_eq!(std::fs::read_to_string(&file).unwrap(), secrets);
        std::fs::remove_file(&file).unwrap();

        let plain = command(arguments).arg("--plain-secrets").output().await.unwrap();
        let apps = printed(&plain);
        assert!(
            apps.contains("sesame") && !apps.contains("kind: Secret"),
            "{apps}"
        );
        // It is named, for somebody may commit it: by `convert` in a comment.
        let named = told(&plain) + &apps;
        assert!(named.contains("DB_PASSWORD: this looks like a secret"), "{named}");
    }
}

#[tokio::test]
async fn old_addresses_in_a_secret_are_named_without_their_value() {
    let image =
        json!({"docker": {"image": "web:1", "network": "BRIDGE", "portMappings": [{"containerPort": 5432}]}});
    let url = "postgres://ann:sesame@db.shop.marathon.mesos:5432/x";
    let apps = json!([
        {"id": "/shop/web", "env": {"DB_URL": url, "LEVEL": "info"}, "container": image}, {"id": "/shop/db", "container": image},
    ]);
    let mut declared = app_object("web", json!({"id": "/shop/web", "env": {"LEVEL": "info"}}));
    declared["spec"]["configFrom"] = json!([{"secretRef": {"name": "web-env"}}]);
    let cluster = Cluster::start(&Marathon::start(apps).await, json!([declared])).await;
    let converted = printed(&cluster.ask(&["convert"]).await);
    let remark = "# - DB_URL: db.shop.marathon.mesos:5432 does not exist on Kubernetes: /shop/db is now at shop-db:5432; the value comes from \
                  a Secret or ConfigMap";
    assert!(
        converted.contains(remark) && converted.contains("name: web-env") && !converted.contains("sesame"),
        "{converted}"
    );
}

#[tokio::test]
async fn a_header_is_taken_from_a_variable_or_a_file() {
    let marathon = Marathon::start(json!([])).await;
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("token");
    std::fs::write(&file, "token=abc\n").unwrap();
    let from_file = format!("Authorization=@{}", file.display());
    let address = marathon.address.to_string();
    let run = async |header: &str| {
        let mut export = command(&[
            "export",
            "--cloud",
            "cloud",
            "--marathon",
            &address,
            "--header",
            header,
        ]);
        export.env("TOKEN", "token=abc").output().await.unwrap()
    };
    for header in ["Authorization=TOKEN", &from_file] {
        printed(&run(header).await);
        assert_eq!(marathon.asked()[0][2], "token=abc");
    }
    // Somebody writes the value itself, which no log should have.
    for header in ["Authorization: token=abc", "Authorization=abc", "abc"] {
        let output = run(header).await;
        let error = told(&output);
        assert!(
            !output.status.success() && error.contains("Authorization=VARIABLE"),
            "{error}"
        );
        assert!(!error.contains("abc"), "{error}");
    }
    assert_eq!(marathon.asked(), [[""; 5]; 0]);
}

#[tokio::test]
async fn pods_are_converted_and_otherwise_named() {
    let image = json!({"docker": {"image": "web:1"}});
    let apps = json!([{"id": "/web", "container": image}, {"id": "/shop/web", "container": image}]);
    let container = json!({"name": "store", "image": {"kind": "DOCKER", "id": "db:1"}});
    let pods =
        json!([{"id": "/shop/db", "instances": [], "spec": {"id": "/shop/db", "containers": [container]}}]);
    let marathon = Marathon::start_with_pods(apps, pods).await;
    let cluster = Cluster::start(&marathon, json!([])).await;
    let all = cluster.ask(&["export"]).await;
    let (named, apps) = (told(&all), printed(&all));
    assert_eq!(named.matches("/shop/db is a pod").count(), 1, "{named}");
    assert!(
        named.contains("/v2/pods") && apps.contains("name: web\n"),
        "{named}{apps}"
    );
    let all = printed(&cluster.ask(&["convert"]).await);
    assert!(
        all.contains("name: web\n") && all.contains("image: \"db:1\""),
        "{all}"
    );

    for command in ["export", "convert"] {
        let one = cluster.ask(&[command, "/shop/web/"]).await;
        let (named, app) = (told(&one), printed(&one));
        assert!(!named.contains("pod"), "{named}");
        assert!(
            app.contains("name: shop-web\n") && !app.contains("name: web\n"),
            "{app}"
        );
    }
    let unknown = cluster.ask(&["export", "/web", "/shop"]).await;
    assert!(unknown.stdout.is_empty() && !unknown.status.success());
    assert_eq!(told(&unknown), "error: there is no app /shop\n");
}

#[tokio::test]
async fn files_become_marathon_apps() {
    let folder = tempfile::tempdir().unwrap();
    let group = json!({"id": "farm", "apps": [{"id": "cow", "cmd": "moo", "env": {"PIN": {"secret": "x"}}}]});
    let file = folder.path().join("farm.json");
    std::fs::write(&file, group.to_string()).unwrap();
    let path = file.to_str().unwrap();
    let output = run(&["export", "--cloud", "cloud", "--from", path]).await;
    let apps = printed(&output);
    let (comment, app) = apps.split_once("---\n").unwrap();
    assert!(comment.starts_with("# /farm/cow: the variable PIN"), "{comment}");
    let app: Value = serde_yaml_ng::from_str(app).unwrap();
    assert_eq!(app["spec"]["app"], json!({"id": "/farm/cow", "cmd": "moo"}));
    assert!(told(&output).contains("comments"), "{output:?}");

    std::fs::write(&file, "{\n\"id\" \"cow\"}").unwrap();
    let output = run(&["export", "--cloud", "cloud", "--from", path]).await;
    assert!(output.stdout.is_empty() && !output.status.success());
    let error = told(&output);
    assert!(
        error.starts_with(&format!("error: {path}, line 2: ")) && error.lines().count() == 1,
        "{error}"
    );
}

#[tokio::test]
async fn what_is_unknown_in_a_pod_is_not_guessed() {
    let endpoint =
        |protocol: &[&str]| json!({"endpoints": [{"name": "e", "containerPort": 5, "protocol": protocol}]});
    for (change, expected) in [
        (endpoint(&[]), Ok("TCP")),
        (endpoint(&["tcp", "HTTP"]), Ok("TCP")),
        (endpoint(&[" UDP"]), Ok("UDP")),
        (endpoint(&["udp,tcp"]), Ok("UDP TCP")),
        (endpoint(&["sctp"]), Err("protocol \"sctp\"")),
        (endpoint(&["udp", "upd"]), Err("protocol \"upd\"")),
        (json!({"image": {"kind": "APPC"}}), Err("APPC")),
        (json!({"volumeMounts": [{"name": "x"}]}), Err("volume \"x\"")),
    ] {
        let mut container = json!({"name": "c", "image": {"id": "db:1"}});
        json_patch::merge(&mut container, &change);
        let pod = json!({"id": "/db", "containers": [container]});
        let folder = files::folder(&[("db.json", &pod.to_string())]);
        let output = run(&["convert", "--from", folder.path().to_str().unwrap()]).await;
        match expected {
            Ok(protocols) => {
                let service: Value = documents(&printed(&output)).pop().unwrap();
                let ports = service["spec"]["ports"].as_array().unwrap().iter();
                let found: Vec<_> = ports.filter_map(|port| port["protocol"].as_str()).collect();
                assert_eq!(found.join(" "), protocols, "{pod}");
            }
            Err(words) => assert!(
                !output.status.success() && told(&output).contains(words),
                "{output:?}"
            ),
        }
    }
}
