//! Who gets responses: passwords, HTTPS, metrics, and the pages of other sites.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use mesoscloud_support::mesos::Mesos;
use mesoscloud_support::{free_port, http, seconds};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::timeout;

#[tokio::test]
async fn a_password_and_a_certificate_protect_all_but_ping_and_metrics() {
    let mesos = Mesos::shared().await;
    let (site, folder) = (mesos.site().await, TempDir::new().unwrap());
    let certified = rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
    let write = |name: &str, text: String| {
        let path = folder.path().join(name).display().to_string();
        std::fs::write(&path, text).unwrap();
        path
    };
    let certificate = write("tls.crt", certified.cert.pem());
    let key = write("tls.key", certified.signing_key.serialize_pem());
    let https = free_port();
    let settings = [
        ("MARATHON_HTTP_CREDENTIALS", "ann:open:sesame"),
        ("MARATHON_SSL_CERTIFICATE_PATH", &certificate),
        ("MARATHON_SSL_KEY_PATH", &key),
        ("MARATHON_HTTPS_PORT", &https.to_string()),
    ];
    let marathon = site.start_at(free_port(), &settings);
    marathon.wait_until_ready().await;
    let login = |text: &str| format!("Basic {}", STANDARD.encode(text));
    for (path, login, status) in [
        ("/v2/apps", login("ann:open:sesame"), 200),
        ("/v2/apps", login("ann:open:sesam"), 401),
        ("/v2/apps", String::new(), 401),
        ("/ping", String::new(), 200),
        ("/metrics", String::new(), 200),
    ] {
        let headers = [("authorization", login.as_str())];
        let reply = http::send("GET", marathon.port, path, &headers, "")
            .await
            .unwrap();
        assert_eq!(reply.status, status, "{path} {login}");
    }
    let metrics = http::get(marathon.port, "/metrics").await.unwrap().body;
    for line in [
        "marathon_leading 1",
        "marathon_apps 0",
        "\nmarathon_subscribed ",
        "marathon_apps_active_gauge 0",
        "marathon_tasks{state=\"running\"} 0",
        "marathon_instances_running_gauge 0",
        "marathon_http_requests_total{code=\"401\"} 2",
    ] {
        assert!(metrics.contains(line), "{line}: {metrics}");
    }

    let headers = [("accept", "application/json")];
    let metrics = http::send("GET", marathon.port, "/metrics", &headers, "").await;
    let metrics = metrics.unwrap().json();
    assert_eq!(metrics["gauges"]["marathon.apps.active.gauge"]["value"], 0);
    assert_eq!(metrics["counters"]["marathon.http_requests.401"]["count"], 2);

    let stranger = http::User::new("", "", certified.cert.der().clone()).unwrap();
    let connection = http::Connection::open(format!("localhost:{https}"), Some(&stranger)).await;
    let reply = connection.unwrap().request("GET", "/ping", None).await.unwrap();
    assert_eq!(reply.status, 200, "{reply:?}");
}

#[tokio::test]
async fn leader_and_standby_reject_other_sites_and_wait_for_no_needless_body() {
    let mesos = Mesos::shared().await;
    let (leader, standby) = mesos.site().await.start_pair().await;
    for port in [leader.port, standby.port] {
        let app = format!(r#"{{"id": "/at-{port}", "cmd": "true", "instances": 0}}"#);
        for (header, status) in [
            (("origin", "http://other.example".to_owned()), 403),
            (("sec-fetch-site", "cross-site".to_owned()), 403),
            (("origin", format!("http://127.0.0.1:{port}")), 201),
        ] {
            let response = http::send("POST", port, "/v2/apps", &[(header.0, &header.1)], &app).await;
            assert_eq!(response.unwrap().status, status, "{header:?}");
        }
        // These bodies never arrive.
        for (request, length, status) in [
            ("GET /ping", 1000, 200),
            ("POST /ping", 1000, 405),
            ("GET /metrics", 1000, 200),
            ("POST /v2/apps", 1 << 30, 413),
        ] {
            let mut stream = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
            let head = format!("{request} HTTP/1.1\r\nhost: localhost\r\ncontent-length: {length}\r\n\r\n");
            stream.write_all(head.as_bytes()).await.unwrap();
            let mut line = [0; 12];
            let read = timeout(seconds(30), stream.read_exact(&mut line)).await;
            read.expect(request).unwrap();
            assert_eq!(
                String::from_utf8_lossy(&line),
                format!("HTTP/1.1 {status}"),
                "{request}"
            );
        }
    }
}

#[tokio::test]
async fn the_page_of_an_allowed_origin_can_use_the_api() {
    const ALLOWED: &str = "http://dashboard.example";
    let site = Mesos::shared().await.site().await;
    let origins = format!("{ALLOWED}, http://second.example");
    let marathon = site.start_at(free_port(), &[("MARATHON_ACCESS_CONTROL_ALLOW_ORIGIN", &origins)]);
    marathon.wait_until_ready().await;
    let app = r#"{"cmd": "true", "instances": 0}"#;
    for (origin, method, body, status) in [
        (ALLOWED, "OPTIONS", "", 204),
        (ALLOWED, "GET", "", 404),
        (ALLOWED, "PUT", app, 201),
        ("http://other.example", "OPTIONS", "", 405),
        ("http://other.example", "GET", "", 200),
        ("http://other.example", "DELETE", "", 403),
    ] {
        let headers = [
            ("origin", origin),
            ("access-control-request-method", "PUT"),
            ("access-control-request-headers", "content-type"),
        ];
        let reply = http::send(method, marathon.port, "/v2/apps/a", &headers, body).await;
        let reply = reply.unwrap();
        let granted = |what: &str| reply.header(&format!("access-control-allow-{what}"));
        assert_eq!(reply.status, status, "{origin} {method}");
        assert_eq!(granted("origin"), (origin == ALLOWED).then_some(ALLOWED));
        assert_eq!(granted("headers"), (status == 204).then_some("content-type"));
        assert_eq!(
            granted("methods").is_some_and(|it| it.contains("PUT")),
            status == 204
        );
    }
}

#[tokio::test]
async fn the_metrics_port_serves_what_the_alerts_need_and_nothing_else() {
    let (site, port) = (Mesos::shared().await.site().await, free_port());
    let marathon = site.start_at(free_port(), &[("MARATHON_METRICS_PORT", &port.to_string())]);
    marathon.wait_until_ready().await;
    let metrics = http::send("GET", port, "/metrics", &[], "").await.unwrap().body;
    let alerts = include_str!("../../../charts/mesoscloud/alerts.yaml").split_whitespace();
    let names: Vec<_> = alerts.filter(|word| word.starts_with("marathon_")).collect();
    let is_served = |name: &&str| metrics.contains(&format!("\n{name} "));
    assert!(
        !names.is_empty() && names.iter().all(is_served),
        "{names:?} {metrics}"
    );
    for (method, path) in [
        ("GET", "/v2/apps"),
        ("DELETE", "/v2/leader"),
        ("GET", "/metrics/../v2/info"),
    ] {
        let reply = http::send(method, port, path, &[], "").await.unwrap();
        assert_eq!(reply.status, 404, "{method} {path}");
    }
}
