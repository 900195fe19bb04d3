//! Content negotiation.

use axum::http::{HeaderMap, header};

pub const JSON: &str = "application/json";

/// The media ranges in `Accept` with their weights.
fn ranges(headers: &HeaderMap) -> impl Iterator<Item = (&str, f32)> {
    let values = headers.get_all(header::ACCEPT).into_iter();
    let ranges = values
        .filter_map(|value| value.to_str().ok())
        .flat_map(|value| value.split(','));
    ranges.filter(|range| !range.trim().is_empty()).map(|range| {
        let mut parts = range.split(';').map(str::trim);
        let name = parts.next().unwrap_or_default();
        let weight = parts.find_map(|parameter| parameter.strip_prefix("q=")?.parse().ok());
        (name, weight.unwrap_or(1.0))
    })
}

/// Whether the client accepts this media type. Without the header it accepts everything.
pub fn accepts(headers: &HeaderMap, kind: &str) -> bool {
    let main = kind.split('/').next();
    let mut names = ranges(headers).map(|(name, _)| name).peekable();
    names.peek().is_none()
        || names
            .any(|name| name.eq_ignore_ascii_case(kind) || name == "*/*" || name.strip_suffix("/*") == main)
}

/// Whether a client of `/metrics` wants the original's JSON rather than the text for Prometheus.
pub fn wants_json_metrics(headers: &HeaderMap) -> bool {
    if ranges(headers).next().is_none() {
        // marathon_exporter sends only the default headers of Go. Programs in Go that scrape Prometheus' formats all ask for them.
        let agent = headers.get(header::USER_AGENT);
        return agent.is_some_and(|agent| agent.as_bytes().starts_with(b"Go-http-client/"));
    }
    let weight = |kind: &str| {
        let named = ranges(headers).filter(|(name, _)| name.eq_ignore_ascii_case(kind));
        named.map(|(_, weight)| weight).fold(0.0, f32::max)
    };
    let json = weight(JSON);
    json > 0.0 && json >= weight("text/plain").max(weight("application/openmetrics-text"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_client_gets_metrics_that_it_can_read() {
        let prometheus =
            "application/openmetrics-text;version=1.0.0,text/plain;version=0.0.4;q=0.5,*/*;q=0.1";
        for (accept, agent, expected) in [
            (prometheus, "Prometheus/2.34.0", false),
            ("text/plain;version=0.0.4", "Go-http-client/1.1", false),
            ("*/*", "curl/8.14.1", false),
            ("", "", false),
            ("", "Go-http-client/1.1", true),
            ("application/json", "", true),
            ("application/json, text/plain, */*", "", true),
            ("application/json;q=0.2, text/plain", "", false),
            ("application/json;q=0", "", false),
        ] {
            let headers = [(header::ACCEPT, accept), (header::USER_AGENT, agent)].into_iter();
            let headers = headers.filter(|(_, value)| !value.is_empty());
            let headers = headers
                .map(|(name, value)| (name, value.parse().unwrap()))
                .collect();
            assert_eq!(wants_json_metrics(&headers), expected, "{accept} {agent}");
        }
    }
}
