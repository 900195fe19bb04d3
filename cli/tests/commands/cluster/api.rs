//! The REST API of the fake cluster, which stores what it is sent.

use std::collections::BTreeMap;
use std::convert::Infallible;

use axum::Json;
use axum::body::Body;
use axum::extract::Query;
use axum::http::{Method, StatusCode, Uri};
use axum::response::{IntoResponse as _, Response};
use futures::stream;
use serde_json::{Value, json};

/// Objects by their path. A [`failure`] is the response to every request for its path, a string is sent as text, and null never arrives.
pub type Objects = BTreeMap<String, Value>;

pub fn failure(code: u16, reason: &str, message: &str) -> Value {
    json!({"kind": "Status", "status": "Failure", "message": message, "reason": reason, "code": code})
}

pub fn respond(objects: &mut Objects, method: &Method, uri: &Uri, body: &str) -> Response {
    let sent = serde_json::from_str(body).unwrap_or_default();
    match handle(objects, method, uri, sent) {
        Value::Null => Body::from_stream(stream::pending::<Result<String, Infallible>>()).into_response(),
        Value::String(text) => text.into_response(),
        object => {
            let success = if method == Method::POST { 201 } else { 200 };
            let code = object["code"].as_u64().unwrap_or(success).try_into().unwrap();
            (StatusCode::from_u16(code).unwrap(), Json(object)).into_response()
        }
    }
}

fn handle(objects: &mut Objects, method: &Method, uri: &Uri, mut sent: Value) -> Value {
    let Query(query) = Query::<BTreeMap<String, String>>::try_from_uri(uri).unwrap();
    let path = uri.path().trim_end_matches("/scale");
    // The path of a collection has an odd number of segments after the API's version.
    let is_collection = path.split('/').count().is_multiple_of(2) == path.starts_with("/api/");
    match (method, objects.get_mut(path)) {
        _ if path.contains("/namespaces/forbidden/") => failure(401, "Unauthorized", "Unauthorized"),
        (&Method::DELETE, Some(_)) => objects.remove(path).unwrap(),
        (&Method::PATCH, Some(object)) => {
            json_patch::merge(object, &sent);
            object.clone()
        }
        (_, Some(object)) => object.clone(),
        (&Method::POST, None) if query.contains_key("dryRun") => sent,
        (&Method::POST, None) => {
            let name = format!("{path}/{}", sent["metadata"]["name"].as_str().unwrap());
            if objects.contains_key(&name) {
                return failure(409, "AlreadyExists", path);
            }
            sent["metadata"]["namespace"] = json!("estate");
            if path.ends_with("/pods") {
                sent["status"] = json!({"phase": "Running"});
            }
            objects.insert(name, sent.clone());
            sent
        }
        _ if query.contains_key("watch") => Value::Null,
        _ if is_collection => {
            let items = objects
                .iter()
                .filter(|(own, object)| is_in(own, path) && is_selected(object, &query));
            let items: Vec<_> = items.map(|(_, object)| object).collect();
            json!({"apiVersion": "v1", "kind": "List", "metadata": {"resourceVersion": "1"}, "items": items})
        }
        _ => failure(404, "NotFound", path),
    }
}

/// Whether the object at this path is in a collection, which may be that of all namespaces.
fn is_in(path: &str, collection: &str) -> bool {
    let (parent, _) = path.rsplit_once('/').unwrap();
    parent == collection
        || matches!(parent.rsplitn(4, '/').collect::<Vec<_>>()[..],
        [kind, _, "namespaces", api] if collection == format!("{api}/{kind}"))
}

/// Only an object's name and its component are compared.
fn is_selected(object: &Value, query: &BTreeMap<String, String>) -> bool {
    let mut terms = query.values().flat_map(|selector| selector.split(','));
    terms.all(|term| match term.split_once('=') {
        Some(("metadata.name", name)) => object["metadata"]["name"] == name,
        Some((label @ "app.kubernetes.io/component", value)) => object["metadata"]["labels"][label] == value,
        _ => true,
    })
}
