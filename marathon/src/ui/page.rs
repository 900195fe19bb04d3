//! The page: one document, put together from the files in this folder.

use axum::http::header;
use axum::response::{IntoResponse, Response};
use uuid::Uuid;

const SCRIPT: &str = concat!(
    include_str!("dom.js"),
    include_str!("api.js"),
    include_str!("status.js"),
    include_str!("forms.js"),
    include_str!("editor.js"),
    include_str!("output.js"),
    include_str!("apps.js"),
    include_str!("app.js"),
    include_str!("versions.js"),
    include_str!("links.js"),
    include_str!("main.js"),
);

/// The page. Its addresses are relative, so that proxies can serve it below any path.
pub fn page() -> Response {
    // Browsers run only the scripts that know this word, so nothing that an app's text could bring along.
    let nonce = Uuid::new_v4().simple().to_string();
    let html = include_str!("page.html").replace("{nonce}", &nonce);
    let html = html
        .replace("{style}", include_str!("style.css"))
        .replace("{script}", SCRIPT);
    let policy = format!(
        "default-src 'none'; script-src 'nonce-{nonce}'; style-src 'nonce-{nonce}'; img-src data:; connect-src 'self'; \
         base-uri 'none'; form-action 'none'; frame-ancestors 'self'"
    );
    let headers = [
        (header::CONTENT_TYPE, "text/html; charset=utf-8"),
        (header::CACHE_CONTROL, "no-store"),
        // With `no-referrer`, some browsers would hide the page's origin from Marathon, which checks it.
        (header::REFERRER_POLICY, "same-origin"),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::CONTENT_SECURITY_POLICY, policy.as_str()),
    ];
    (headers, html).into_response()
}
