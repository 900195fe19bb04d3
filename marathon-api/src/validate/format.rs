//! Patterns, lengths and required fields of the original's RAML types. It reports them as invalid JSON, but they are not in the schema,
//! because stored apps can break them.

use serde_json::json;

use super::network::ports_path;
use super::report::Report;
use crate::app::App;
use crate::error::undefined;
use crate::id;
use crate::limits::MAX_PATH_CHARS;

pub(super) fn check(app: &App, report: &mut Report<'_>) {
    for (index, port) in app.ports().iter().enumerate() {
        let problem = port.name.and_then(name_problem);
        report.add(
            problem,
            format_args!("{}({index})/name", ports_path(app)),
            port.name,
        );
    }
    for (index, network) in app.networks.iter().enumerate() {
        let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
        let holds = network.name.iter().all(|name| name.bytes().all(is_allowed));
        report.require(
            holds,
            format_args!("/networks({index})/name"),
            "error.pattern",
            &network.name,
        );
    }
    for (index, volume) in app.volumes().iter().enumerate() {
        for (field, is_missing) in [
            (
                "hostPath",
                volume.host_path.is_none() && volume.persistent.is_none(),
            ),
            ("mode", volume.mode.is_none()),
        ] {
            let problem = (is_missing && volume.secret.is_none()).then(|| undefined(field, &json!(volume)));
            report.add(
                problem,
                format_args!("/container/volumes({index})/{field}"),
                volume,
            );
        }
    }
    for (index, file) in app.fetch.iter().enumerate() {
        for (field, path) in [("uri", Some(&file.uri)), ("destPath", file.dest_path.as_ref())] {
            let problem = path.and_then(|path| path_problem(path));
            report.add(problem, format_args!("/fetch({index})/{field}"), path);
        }
    }
    for (index, check) in app.readiness_checks.iter().enumerate() {
        let codes = &check.http_status_codes_for_ready;
        for (field, problem) in [
            ("path", path_problem(&check.path)),
            ("portName", name_problem(&check.port_name)),
            (
                "timeoutSeconds",
                (check.timeout_seconds == 0).then_some("error.min"),
            ),
            (
                "httpStatusCodesForReady",
                codes.is_empty().then_some("error.minLength"),
            ),
            (
                "httpStatusCodesForReady",
                codes.iter().any(|code| *code < 100).then_some("error.min"),
            ),
        ] {
            report.add(problem, format_args!("/readinessChecks({index})/{field}"), check);
        }
    }
}

fn name_problem(name: &str) -> Option<&'static str> {
    (!id::is_name(name, b"-")).then_some("error.pattern")
}

fn path_problem(path: &str) -> Option<&'static str> {
    match path.chars().count() {
        0 => Some("error.minLength"),
        1..=MAX_PATH_CHARS => None,
        _ => Some("error.maxLength"),
    }
}
