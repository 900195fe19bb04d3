//! A web page with the clouds of one or all namespaces, their apps and recent events. It is served on this machine, only to its user, and reads
//! the API server with the user's permissions.

mod access;
mod pages;

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::net::Ipv4Addr;
use std::sync::{Arc, PoisonError};
use std::time::Duration;

use anyhow::Result;
use axum::extract::{Path, State};
use axum::http::uri::Authority;
use axum::http::{HeaderMap, StatusCode, header};
use axum::middleware::from_fn_with_state;
use axum::response::sse::{Event as Message, KeepAlive, Sse};
use axum::response::{Html, IntoResponse as _, Redirect, Response};
use axum::routing::get;
use axum::{Router, serve};
use futures::stream::{BoxStream, select_all, unfold};
use futures::{Stream, StreamExt as _};
use k8s_openapi::api::core::v1::Event;
use kube::runtime::reflector::{Lookup, ObjectRef, Store, store};
use kube::runtime::{WatchStreamExt as _, watcher};
use kube::{Api, Client, Resource, ResourceExt as _};
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::names::{MARATHON_PORT, MASTER_PORT};
use mesoscloud_crds::{MarathonApp, MesosCloud};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::sync::{Mutex, watch};
use tokio::time::{MissedTickBehavior, interval};

use self::access::{Token, admit};
use self::pages::serve_pages;
use crate::cluster::cloud::{Cloud, Selection};
use crate::cluster::forward::{Destination, Forward};
use crate::output::text::{described, escaped};

/// Shortest time between two states that are sent: each has all apps.
const INTERVAL: Duration = Duration::from_secs(1);
/// How long a watch lasts, and so a lost connection may go unnoticed, in seconds.
const WATCH: u32 = 45;

/// What is wrong, by kind of object.
type Errors = Arc<std::sync::Mutex<BTreeMap<String, String>>>;

/// The state behind the page.
struct Page {
    client: Client,
    token: Token,
    clouds: Store<MesosCloud>,
    apps: Store<MarathonApp>,
    events: Store<Event>,
    /// Why objects of a kind are not known, or no longer up to date.
    errors: Errors,
    changed: watch::Receiver<()>,
    /// Local ports that serve the pages of Mesos and Marathon, by namespace and labels of the proxy.
    ports: Mutex<BTreeMap<String, u16>>,
}

/// Serves the page until it is interrupted.
pub async fn run(selection: &Selection, all_namespaces: bool) -> Result<()> {
    let client = selection.client().await?;
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    let address = listener.local_addr()?;
    let token = Token::new(address.port());
    let (change, changed) = watch::channel(());
    let ours = watcher::Config::default().fields("involvedObject.apiVersion=mesoscloud.io/v1alpha1");
    let errors = Errors::default();
    let all = watcher::Config::default();
    let (clouds, cloud_changes) = follow(&client, all_namespaces, all.clone(), errors.clone());
    let (apps, app_changes) = follow(&client, all_namespaces, all, errors.clone());
    let (events, event_changes) = follow(&client, all_namespaces, ours, errors.clone());
    let page = Arc::new(Page {
        client,
        token: token.clone(),
        clouds,
        apps,
        events,
        errors,
        changed,
        ports: Mutex::default(),
    });
    let router = Router::new()
        .route("/", get(async || Html(include_str!("page.html"))))
        .route("/state", get(state))
        .route("/{namespace}/{cloud}/{proxy}", get(open))
        .layer(from_fn_with_state(token.clone(), admit))
        .with_state(page);
    println!("http://{address}/?{}", token.query);
    let follow = select_all([cloud_changes, app_changes, event_changes]).for_each(async |()| {
        change.send_replace(());
    });
    tokio::select! {
        served = async { serve(listener, router).await } => served?,
        () = follow => {}
        interrupted = tokio::signal::ctrl_c() => interrupted?,
    }
    Ok(())
}

/// All objects of a kind, in the client's namespace or in all, and a stream of their changes.
fn follow<K>(
    client: &Client,
    all_namespaces: bool,
    which: watcher::Config,
    errors: Errors,
) -> (Store<K>, BoxStream<'static, ()>)
where
    K: Resource<DynamicType = (), Scope = kube::core::NamespaceResourceScope>
        + Lookup<DynamicType = ()>
        + DeserializeOwned
        + Clone
        + std::fmt::Debug
        + Send
        + Sync
        + 'static,
{
    let (known, writer) = store();
    let objects = if all_namespaces {
        Api::<K>::all(client.clone())
    } else {
        Api::default_namespaced(client.clone())
    };
    let changes = watcher(objects, which.timeout(WATCH)).default_backoff();
    let changes = changes.modify(|object| {
        object.managed_fields_mut().clear();
        // One has a copy of the whole object.
        object.annotations_mut().clear();
    });
    let changes = changes.reflect(writer).map(move |change| {
        let (kind, mut errors) = (
            <K as Resource>::kind(&()).into_owned(),
            errors.lock().unwrap_or_else(PoisonError::into_inner),
        );
        match change {
            // It has only begun to read.
            Ok(watcher::Event::Init) => {}
            Ok(_) => drop(errors.remove(&kind)),
            Err(error) => {
                let error = described(&error.into());
                if errors.get(&kind) != Some(&error) {
                    eprintln!("{kind}: {}", escaped(&error));
                    errors.insert(kind, error);
                }
            }
        }
    });
    (known, changes.boxed())
}

/// Sends the whole state, at first and after changes.
async fn state(State(page): State<Arc<Page>>) -> Sse<impl Stream<Item = Result<Message, Infallible>>> {
    let mut changed = page.changed.clone();
    changed.mark_changed();
    let mut ticks = interval(INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let states = unfold((page, changed, ticks), async |(page, mut changed, mut ticks)| {
        changed.changed().await.ok()?;
        ticks.tick().await;
        changed.mark_unchanged();
        let message = Message::default().data(page.state().to_string());
        Some((Ok(message), (page, changed, ticks)))
    });
    Sse::new(states).keep_alive(KeepAlive::default())
}

/// Redirects to the page of a cloud's Mesos or Marathon, through the cloud's proxy, which follows the leader and may ask for a password.
async fn open(
    State(page): State<Arc<Page>>,
    Path((namespace, name, proxy)): Path<(String, String, String)>,
    headers: HeaderMap,
) -> Response {
    let found = page.clouds.get(&ObjectRef::new(&name).within(&namespace));
    let proxy = match Component::from_label(&proxy) {
        Some(proxy @ Component::MesosProxy) => Some((proxy, MASTER_PORT)),
        Some(proxy @ Component::MarathonProxy) => Some((proxy, MARATHON_PORT)),
        _ => None,
    };
    let Some((object, (proxy, port))) = found.zip(proxy) else {
        return StatusCode::NOT_FOUND.into_response();
    };
    let cloud = Cloud {
        client: page.client.clone(),
        object: (*object).clone(),
    };
    let scheme = cloud.proxy_scheme();
    let labels = cloud.selector(proxy);
    let key = format!("{namespace}/{labels}");
    let mut ports = page.ports.lock().await;
    if !ports.contains_key(&key) {
        let served = async {
            let forward = Forward::open(cloud.api(), Destination::Selected(labels), port)?;
            serve_pages(forward, scheme, page.token.clone()).await
        };
        match served.await {
            Ok(port) => drop(ports.insert(key.clone(), port)),
            Err(error) => return (StatusCode::BAD_GATEWAY, described(&error)).into_response(),
        }
    }
    // The browser's cookie is bound to the host name that it uses for this machine.
    let host = headers.get(header::HOST).and_then(|host| host.to_str().ok());
    let host = host.and_then(|host| host.parse::<Authority>().ok());
    let host = host.as_ref().map_or("127.0.0.1", Authority::host);
    Redirect::temporary(&format!("http://{host}:{}", ports[&key])).into_response()
}

impl Page {
    fn state(&self) -> Value {
        let mut apps = objects(&self.apps);
        for app in apps.as_array_mut().into_iter().flatten() {
            // The page shows nothing else of it.
            app["spec"]["app"] = json!({"id": app["spec"]["app"]["id"]});
        }
        let errors = &*self.errors.lock().unwrap_or_else(PoisonError::into_inner);
        json!({"clouds": objects(&self.clouds), "apps": apps, "events": objects(&self.events), "errors": errors})
    }
}

fn objects<K: Lookup<DynamicType = ()> + Serialize + Clone + 'static>(known: &Store<K>) -> Value {
    known
        .state()
        .iter()
        .map(|object| json!(object.as_ref()))
        .collect()
}
