//! The Marathon proxy refuses what the page of another site makes a browser send.

use mesoscloud_sidecars::haproxy::Kind;

use crate::proxy_lab::{Lab, request_with};

#[tokio::test(flavor = "multi_thread")]
async fn other_sites_cannot_make_changes_without_marathons_consent() {
    let lab = Lab::start(Kind::Marathon, 1).await;
    let (own, other) = ("Origin: http://cloud.example", "Origin: https://other.example");
    let table: [(&str, &[&str], u16); 16] = [
        ("POST", &[], 200),
        ("POST", &[own], 200),
        ("POST", &[own, "Sec-Fetch-Site: same-origin"], 200),
        // An ingress has replaced the host.
        ("POST", &[other, "X-Forwarded-Host: other.example"], 200),
        ("POST", &[other, "Sec-Fetch-Site: same-origin"], 200),
        ("POST", &[other], 403),
        ("POST", &[other, "Content-Type: text/plain"], 403),
        (
            "POST",
            &[other, "Content-Type: text/plain, application/json"],
            403,
        ),
        ("POST", &["Origin: null"], 403),
        ("POST", &["Origin: http://cloud.example:81"], 403),
        ("POST", &["Sec-Fetch-Site: cross-site"], 403),
        ("POST", &[own, "Sec-Fetch-Site: same-site"], 403),
        ("GET", &[other, "Sec-Fetch-Site: cross-site"], 200),
        // A browser only sends these after Marathon has agreed to its preflight request.
        ("OPTIONS", &[other], 200),
        (
            "POST",
            &[other, "Content-Type: application/json; charset=utf-8"],
            200,
        ),
        ("DELETE", &[other], 200),
    ];
    for (method, headers, expected) in table {
        let lines: String = headers.iter().flat_map(|header| [header, "\r\n"]).collect();
        let response = request_with(lab.port, method, "/headers", &lines).await.unwrap();
        assert_eq!(response.status, expected, "{method} {headers:?}");
        assert_eq!(response.server().is_some(), expected == 200, "{response:?}");
        // Marathon needs them for its own decision.
        for header in headers.iter().chain(&["Host: cloud.example"]) {
            let is_forwarded = response
                .body
                .lines()
                .any(|line| line.eq_ignore_ascii_case(header));
            assert_eq!(is_forwarded, expected == 200, "{header} in {response:?}");
        }
    }
}
