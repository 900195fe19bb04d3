//! The page of `kubectl mesos ui`, and what is behind it.

use std::time::Duration;

use reqwest::header::{COOKIE, HOST, LOCATION, ORIGIN, SET_COOKIE};
use reqwest::redirect::Policy;
use reqwest::{Client, StatusCode, Url};
use serde_json::{Value, json};
use tokio::time::timeout;

use crate::cluster::objects::app_object;
use crate::cluster::{Cluster, Marathon};

/// Longest wait for a cloud on the page.
const PATIENCE: Duration = Duration::from_secs(60);

/// What a client of this machine gets, by its own name for the server and with its cookie.
async fn get(url: &str, host: &str, cookie: &str) -> reqwest::Response {
    // The process needs one; it fails only if there is one already.
    let _ = rustls::crypto::ring::default_provider().install_default();
    let client = Client::builder().no_proxy().redirect(Policy::none()).build();
    let mut request = client.unwrap().get(url);
    if !host.is_empty() {
        request = request.header(HOST, host);
    }
    if !cookie.is_empty() {
        request = request.header(COOKIE, cookie);
    }
    request.send().await.unwrap()
}

#[tokio::test]
async fn only_its_user_gets_the_page_and_what_is_behind_it() {
    let marathon = Marathon::start(json!([])).await;
    let cluster = Cluster::start(&marathon, json!([])).await;
    let (_program, mut lines) = cluster.spawn(&["ui"]);
    let url = lines.next_line().await.unwrap().unwrap();
    let page = Url::parse(&url).unwrap().origin().ascii_serialization();
    let way = format!("{page}/estate/cloud/marathon-proxy");
    for stranger in [&page, &format!("{page}/state"), &way, &format!("{page}/?token=1")] {
        let answer = get(stranger, "", "").await;
        assert_eq!(answer.status(), StatusCode::FORBIDDEN, "{stranger}");
        assert!(answer.text().await.unwrap().contains("kubectl mesos ui"));
    }

    // The browser of its user, also one to which ssh has brought the port under another number.
    for name in ["127.0.0.1", "localhost"] {
        let host = format!("{name}:8000");
        let answer = get(&url, &host, "").await;
        let cookie = answer.headers()[SET_COOKIE].to_str().unwrap().to_owned();
        assert!(
            cookie.contains("HttpOnly") && cookie.contains("SameSite="),
            "{cookie}"
        );
        let cookie = cookie.split(';').next().unwrap();
        let answer = get(&page, &host, cookie).await;
        assert!(answer.text().await.unwrap().contains("<title>MesosClouds"));

        // Its clouds are known a moment later.
        let led = async {
            loop {
                let answer = get(&way, &host, cookie).await;
                match answer.headers().get(LOCATION) {
                    Some(location) => break location.to_str().unwrap().to_owned(),
                    None => assert_eq!(answer.status(), StatusCode::NOT_FOUND),
                }
            }
        };
        let marathons_page = timeout(PATIENCE, led).await.unwrap();
        let port = Url::parse(&marathons_page).unwrap().port().unwrap();
        assert_eq!(
            marathons_page.trim_end_matches('/'),
            format!("http://{name}:{port}")
        );

        // Another user of the machine, and a web page that has given the port a name of its own.
        let apps = format!("http://127.0.0.1:{port}/v2/apps?x=1");
        for host in ["", "evil.example"] {
            assert_eq!(
                get(&apps, host, "").await.status(),
                StatusCode::FORBIDDEN,
                "{host}"
            );
        }
        assert_eq!(marathon.asked(), [[""; 5]; 0]);
        let answer = get(&apps, "", &format!("theme=dark; {cookie}")).await;
        assert_eq!(answer.json::<Value>().await.unwrap(), json!({"apps": []}));
        assert_eq!(marathon.asked(), [["GET", "/v2/apps?x=1", "", "theme=dark", ""]]);

        // Marathon and its proxy refuse changes whose origin is not the host that they were sent to.
        let (host, origin) = (format!("{name}:{port}"), format!("http://{name}:{port}"));
        let client = Client::builder().no_proxy().build().unwrap();
        let change = client.post(format!("http://127.0.0.1:{port}/origin"));
        let change = change.header(HOST, &host).header(ORIGIN, &origin);
        let received = change.header(COOKIE, cookie).send().await.unwrap();
        assert_eq!(received.json::<Value>().await.unwrap(), json!([host, origin]));
        assert_eq!(marathon.asked().len(), 1);
    }
}

/// Opens the page, and waits until its state has these words. Returns what was sent until then.
async fn state_with(cluster: &Cluster, arguments: &[&str], words: &str) -> String {
    let (_program, mut lines) = cluster.spawn(arguments);
    let url = lines.next_line().await.unwrap().unwrap();
    let page = Url::parse(&url).unwrap().origin().ascii_serialization();
    let answer = get(&url, "", "").await;
    let cookie = answer.headers()[SET_COOKIE].to_str().unwrap().to_owned();
    let mut states = get(&format!("{page}/state"), "", cookie.split(';').next().unwrap()).await;
    let sent = async {
        let mut sent = String::new();
        while !sent.contains(words) {
            sent += &String::from_utf8_lossy(&states.chunk().await.unwrap().unwrap());
        }
        sent
    };
    timeout(PATIENCE, sent).await.unwrap()
}

#[tokio::test]
async fn it_says_why_it_cannot_read_the_clouds() {
    let cluster = Cluster::with_apps(json!([])).await;
    let arguments = ["ui", "--namespace", "forbidden"];
    state_with(&cluster, &arguments, "does not accept your credentials").await;
}

#[tokio::test]
async fn it_gets_only_what_it_shows_of_an_app() {
    let mut app = app_object("web", json!({"cmd": "a long command", "id": "/web"}));
    app["status"] = json!({"summary": "1/1"});
    let cluster = Cluster::start(&Marathon::start(json!([])).await, json!([app])).await;
    let sent = state_with(&cluster, &["ui"], "1/1").await;
    assert!(sent.contains("/web") && !sent.contains("command"), "{sent}");
}
