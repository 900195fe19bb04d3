//! Lets the web pages of the origins in `--access_control_allow_origin` use the API (cross-origin resource sharing).

use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderValue, Method, header};

use crate::settings::Settings;

const ANY: &str = "*";
const METHODS: HeaderValue = HeaderValue::from_static("GET, HEAD, OPTIONS, POST, PUT, PATCH, DELETE");
/// How long a browser may reuse the response to a preflight request, in seconds.
const MAX_AGE: HeaderValue = HeaderValue::from_static("86400");

/// The origins whose pages may use the API.
#[derive(Debug)]
pub struct Cors {
    origins: Vec<String>,
}

impl Cors {
    pub fn new(settings: &Settings) -> Self {
        Self {
            origins: settings.allowed_origins().map(str::to_owned).collect(),
        }
    }

    /// The request's origin if it is listed, or else `*` if that is.
    fn allowed_origin(&self, headers: &HeaderMap) -> Option<HeaderValue> {
        let is_listed = |origin: &[u8]| {
            let mut listed = self.origins.iter();
            listed.any(|listed| listed.as_bytes().eq_ignore_ascii_case(origin))
        };
        let own = headers.get(header::ORIGIN).filter(|it| is_listed(it.as_bytes()));
        let any = || is_listed(ANY.as_bytes()).then(|| HeaderValue::from_static(ANY));
        own.cloned().or_else(any)
    }

    /// Whether a request from another origin may change something.
    pub fn allows_change(&self, request: &Parts) -> bool {
        let kind = request.headers.get(header::CONTENT_TYPE);
        let is_json = kind.is_some_and(|kind| kind.as_bytes().starts_with(b"application/json"));
        // A browser sends other POST requests without asking, and with the password that it has stored, which `*` does not permit.
        let was_asked = request.method != Method::POST || is_json;
        let origin = self.allowed_origin(&request.headers);
        origin.is_some_and(|origin| origin != ANY || was_asked)
    }

    /// Whether a browser asks for a permission that is granted. It sends no password with that request.
    pub fn is_granted_preflight(&self, request: &Parts) -> bool {
        let headers = &request.headers;
        request.method == Method::OPTIONS
            && headers.contains_key(header::ACCESS_CONTROL_REQUEST_METHOD)
            && self.allowed_origin(headers).is_some()
    }

    /// The headers to add to the response to a request.
    pub fn response_headers(&self, request: &Parts) -> HeaderMap {
        let mut headers = HeaderMap::new();
        if !self.origins.is_empty() {
            headers.insert(header::VARY, HeaderValue::from_static("Origin"));
        }
        if let Some(origin) = self.allowed_origin(&request.headers) {
            headers.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin);
        }
        if self.is_granted_preflight(request) {
            headers.insert(header::ACCESS_CONTROL_ALLOW_METHODS, METHODS);
            headers.insert(header::ACCESS_CONTROL_MAX_AGE, MAX_AGE);
            for names in request.headers.get_all(header::ACCESS_CONTROL_REQUEST_HEADERS) {
                headers.append(header::ACCESS_CONTROL_ALLOW_HEADERS, names.clone());
            }
        }
        headers
    }
}
