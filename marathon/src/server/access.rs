//! Which requests are admitted. Whoever can change apps can run commands on the agents, so besides the password this keeps out the pages
//! of other sites, which a user's browser would otherwise let send requests.

use std::net::IpAddr;

use axum::http::request::Parts;
use axum::http::uri::Authority;
use axum::http::{HeaderMap, HeaderValue, StatusCode, Uri, header};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::cors::Cors;
use crate::error::ApiError;
use crate::settings::Settings;

/// Names that end in these cannot be registered in the public DNS, so no site can point them at Marathon.
const PRIVATE_DOMAINS: [&str; 4] = [".localhost", ".local", ".internal", ".svc"];

/// The rules by which requests are admitted.
#[derive(Debug)]
pub struct Access {
    /// The value that the `Authorization` header must have.
    authorization: Option<String>,
    /// All hosts are allowed if this is empty.
    allowed_hosts: Vec<String>,
    hostname: String,
    /// Where users open the page, which may be a proxy that does not pass this on.
    page: Option<Authority>,
    pub cors: Cors,
}

impl Access {
    pub fn new(settings: &Settings) -> Self {
        let credentials = settings.http_credentials.as_ref();
        let hosts = settings.http_allowed_hosts.iter().map(|host| normalize(host));
        Self {
            authorization: credentials.map(|credentials| format!("Basic {}", STANDARD.encode(credentials))),
            allowed_hosts: hosts.filter(|host| !host.is_empty()).collect(),
            hostname: normalize(&settings.hostname),
            page: authority_of(&settings.webui_url()),
            cors: Cors::new(settings),
        }
    }

    /// Rejects a request that may not be handled.
    pub fn check(&self, request: &Parts) -> Result<(), ApiError> {
        let headers = &request.headers;
        // After DNS rebinding, a page can add headers of its own, so every host that is named must be allowed.
        if let Some(host) = hosts(headers).find(|host| !self.allows_host(host)) {
            let message = format!("the host '{host}' is not listed in --http_allowed_hosts");
            return Err(ApiError::new(StatusCode::FORBIDDEN, message));
        }
        if !request.method.is_safe() && self.is_cross_origin(headers) && !self.cors.allows_change(request) {
            let message = "cross-origin requests cannot change anything, unless --access_control_allow_origin names their origin. If \
                 this request came from Marathon's own web UI, the proxy in front of Marathon must forward the Host header or set \
                 X-Forwarded-Host, or --webui_url must be the UI's address";
            return Err(ApiError::new(StatusCode::FORBIDDEN, message));
        }
        if !self.has_credentials(headers) && !self.cors.is_granted_preflight(request) {
            let message = "this Marathon requires a user name and a password";
            return Err(ApiError::new(StatusCode::UNAUTHORIZED, message));
        }
        Ok(())
    }

    fn allows_host(&self, host: &str) -> bool {
        if self.allowed_hosts.is_empty() {
            return true;
        }
        let Ok(authority) = host.parse::<Authority>() else {
            return false;
        };
        let name = normalize(authority.host());
        let is_listed = |allowed: &String| match allowed.strip_prefix('*') {
            Some(domain) => name.ends_with(domain),
            None => name == *allowed,
        };
        name.trim_matches(['[', ']']).parse::<IpAddr>().is_ok()
            || !name.contains('.')
            || PRIVATE_DOMAINS.iter().any(|domain| name.ends_with(domain))
            || name == self.hostname
            || self.page.iter().any(|page| name == normalize(page.host()))
            || self.allowed_hosts.iter().any(is_listed)
    }

    /// Browsers set these headers, and pages cannot change them. Other clients send neither.
    fn is_cross_origin(&self, headers: &HeaderMap) -> bool {
        if let Some(site) = headers.get("sec-fetch-site") {
            return site != "same-origin" && site != "none";
        }
        // Over plain HTTP, browsers send only this one.
        let Some(origin) = headers.get(header::ORIGIN) else {
            return false;
        };
        let Some(origin) = origin.to_str().ok().and_then(authority_of) else {
            return true;
        };
        let mut own = hosts(headers).chain(self.page.as_ref().map(Authority::as_str));
        !own.any(|own| without_default_port(own).eq_ignore_ascii_case(without_default_port(origin.as_str())))
    }

    fn has_credentials(&self, headers: &HeaderMap) -> bool {
        let Some(wanted) = &self.authorization else {
            return true;
        };
        let given = headers.get(header::AUTHORIZATION).map(HeaderValue::as_bytes);
        let given = given.unwrap_or_default();
        // The time that this takes does not reveal how much of it is right.
        let pairs = given.iter().zip(wanted.as_bytes());
        let difference = pairs.fold(0, |difference, (one, other)| difference | (one ^ other));
        given.len() == wanted.len() && difference == 0
    }
}

/// The hosts, with their ports, that the client and the proxies in between have addressed.
fn hosts(headers: &HeaderMap) -> impl Iterator<Item = &str> {
    let values = headers.get_all(header::HOST).into_iter();
    let values = values.chain(headers.get_all("x-forwarded-host"));
    let hosts = values.flat_map(|value| value.to_str().unwrap_or_default().split(','));
    hosts.map(str::trim)
}

fn authority_of(url: &str) -> Option<Authority> {
    let url = url.parse::<Uri>().ok()?.into_parts();
    url.scheme.and(url.authority)
}

fn without_default_port(host: &str) -> &str {
    host.trim_end_matches(":80").trim_end_matches(":443")
}

fn normalize(name: &str) -> String {
    name.trim().trim_end_matches('.').to_ascii_lowercase()
}

#[cfg(test)]
mod tests {
    use axum::http::Request;

    use super::*;

    /// The status of a request such as `POST host=a origin=b`, under these flags.
    fn status(flags: &str, request: &str) -> u16 {
        let flags = format!("--master m --hostname m1.example.com {flags}");
        let settings = Settings::read(std::iter::empty(), flags.split_whitespace().map(str::to_owned));
        let mut words = request.split(' ');
        let mut request = Request::builder().method(words.next().unwrap());
        for (name, value) in words.filter_map(|header| header.split_once('=')) {
            request = request.header(name, value);
        }
        let (parts, ()) = request.body(()).unwrap().into_parts();
        let result = Access::new(&settings.unwrap()).check(&parts);
        result.map_or_else(|error| error.status.as_u16(), |()| 200)
    }

    #[test]
    fn pages_of_other_sites_cannot_change_anything() {
        for (request, expected) in [
            ("POST host=m:8080", 200),
            ("POST host=m:8080 sec-fetch-site=cross-site", 403),
            ("DELETE host=m:8080 sec-fetch-site=same-site", 403),
            ("PUT host=m sec-fetch-site=cross-site origin=http://m", 403),
            ("GET host=m:8080 sec-fetch-site=cross-site", 200),
            ("POST host=m:8080 sec-fetch-site=none", 200),
            ("POST host=m sec-fetch-site=same-origin origin=https://a.org", 200),
            ("POST host=m:8080 origin=http://m:8080", 200),
            ("POST host=M:80 origin=http://m", 200),
            ("POST host=[::1]:8080 origin=http://[::1]:8080", 200),
            ("POST host=m:8080 origin=http://m:31000", 403),
            ("POST host=m:8080 origin=http://m", 403),
            ("PATCH host=m:8080 origin=http://a.org", 403),
            ("POST host=null origin=null", 403),
            ("POST origin=http://m", 403),
            // Behind proxies that rewrite the host.
            ("POST host=m x-forwarded-host=a.org,b origin=http://a.org", 200),
            ("POST host=m x-forwarded-host=a.org origin=http://b.org", 403),
            ("POST host=m origin=http://page.org", 200),
        ] {
            let found = status("--webui_url http://page.org/marathon", request);
            assert_eq!(found, expected, "{request}");
        }
    }

    #[test]
    fn pages_of_allowed_origins_can_change_things() {
        const ASKS: &str = "OPTIONS access-control-request-method=PUT";
        let listed = "http://a.org,https://b.org:8443";
        let with_password = "http://a.org --http_credentials u:p";
        for (allowed, request, origin, expected) in [
            (listed, "POST", "http://a.org", 200),
            (
                listed,
                "DELETE sec-fetch-site=cross-site",
                "https://B.org:8443",
                200,
            ),
            (listed, "POST", "https://a.org", 403),
            (listed, "POST", "https://b.org", 403),
            (listed, "PUT", "http://a.org.c.org", 403),
            (listed, "PUT", "null", 403),
            ("*", "PUT", "http://c.org", 200),
            ("*", "POST content-type=application/json", "http://c.org", 200),
            ("*", "POST content-type=text/plain", "http://c.org", 403),
            (with_password, ASKS, "http://a.org", 200),
            (with_password, ASKS, "http://c.org", 401),
            (with_password, "OPTIONS", "http://a.org", 401),
            (
                with_password,
                "PUT access-control-request-method=PUT",
                "http://a.org",
                401,
            ),
        ] {
            let flags = format!("--access_control_allow_origin {allowed}");
            let request = format!("{request} host=m origin={origin}");
            assert_eq!(status(&flags, &request), expected, "{allowed}: {request}");
        }
    }

    #[test]
    fn allowed_hosts_stop_dns_rebinding() {
        for (request, expected) in [
            ("GET host=a.org:8080", 403),
            ("POST host=a.org origin=http://a.org", 403),
            ("GET host=a.org x-forwarded-host=localhost", 403),
            ("GET host=localhost x-forwarded-host=a.org", 403),
            ("GET host=127.0.0.1.a.org", 403),
            ("GET host=marathon.org.a.org", 403),
            ("GET host=notcorp.org", 403),
            ("GET host=", 403),
            ("GET host=MARATHON.org.:8080", 200),
            ("GET host=a.b.corp.org", 200),
            ("GET host=m1.example.com:8080", 200),
            ("GET host=10.0.0.1:8080", 200),
            ("GET host=[::ffff:10.0.0.1]:8080", 200),
            ("GET host=marathon", 200),
            ("GET host=cloud-marathon.shop.svc.cluster.local:8080", 200),
        ] {
            let flags = "--http_allowed_hosts marathon.org,*.corp.org";
            assert_eq!(status(flags, request), expected, "{request}");
            assert_eq!(status("", request), 200, "{request}");
        }
    }
}
