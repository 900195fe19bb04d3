//! The record of the apps that Marathon was given, in ConfigMaps of each cloud. It allows the operator to delete an app whose MarathonApp
//! was deleted while no operator was running. A finalizer would do that too, but then neither MarathonApps nor their namespace could be
//! deleted after the operator is uninstalled.

use std::array::from_fn;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Mutex;
use std::time::Duration;

use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{ListParams, Patch, PatchParams};
use kube::core::PartialObjectMeta;
use kube::runtime::reflector::ObjectRef;
use kube::{Api, Client, Resource, ResourceExt as _};
use mesoscloud_common::cloud::hash::content_hash;
use mesoscloud_common::cloud::names::APPS_RECORD_LABEL;
use mesoscloud_common::lock;
use mesoscloud_crds::spec::Reclaim;
use mesoscloud_crds::{MarathonApp, MesosCloud};
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::time::sleep;

use super::error::Error;
use crate::runtime::pages::list;
use crate::runtime::written::CloudRef;

/// Field manager of these ConfigMaps, and of the status of MarathonApps.
pub const FIELD_MANAGER: &str = "mesoscloud-operator/apps";
const KEY: &str = "apps.json";
/// Longest record in bytes that is stored in a single ConfigMap, which can have 1 MiB. A longer one is divided, and stays divided.
const LONGEST: usize = 512 * 1024;
/// Pause before a failed request is retried.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// The apps of a cloud that Marathon was sent, by id.
pub type Record = BTreeMap<String, Sent>;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Sent {
    /// UID of its MarathonApp.
    pub by: String,
    /// The `metadata.generation` of the MarathonApp that was sent last.
    pub generation: i64,
    /// The app's versions in Marathon that result from it. Empty until Marathon's answer is known.
    pub versions: Vec<String>,
    /// The versions of the ConfigMaps and Secrets with its variables. The variables themselves are not stored, because they may be secret.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub config: BTreeSet<String>,
    /// Whether the app is deleted with its MarathonApp.
    pub ends_with_it: bool,
}

impl Sent {
    pub fn is_from(&self, app: &MarathonApp) -> bool {
        app.metadata.uid.as_ref() == Some(&self.by)
    }
}

/// The records of all clouds, by ConfigMap; `None` until one is read. Only one operator works at a time, so they match the ConfigMaps.
#[derive(Default)]
pub struct Records(Mutex<HashMap<ObjectRef<ConfigMap>, Option<Part>>>);

/// The content of a ConfigMap.
#[derive(Clone, Debug, PartialEq)]
struct Part {
    /// UID of the cloud that owns the ConfigMap. There is no owner if ZooKeeper's disks, and so Marathon's apps, outlive the cloud.
    owner: Option<String>,
    record: Record,
}

/// Whether a ConfigMap contains a record.
pub fn is_record(map: &impl Resource) -> bool {
    map.labels()
        .get(APPS_RECORD_LABEL.0)
        .is_some_and(|value| value == APPS_RECORD_LABEL.1)
}

/// Where the record of a cloud is. A short one is only in the first ConfigMap.
fn places(namespace: &str, cloud: &str) -> [ObjectRef<ConfigMap>; 16] {
    from_fn(|digit| {
        let name = match digit {
            0 => format!("{cloud}-apps"),
            _ => format!("{cloud}-apps-{digit:x}"),
        };
        ObjectRef::new(&name).within(namespace)
    })
}

impl Records {
    /// Finds the records of earlier operators.
    pub async fn find(client: &Client, namespace: Option<&str>) -> Self {
        let maps: Api<PartialObjectMeta<ConfigMap>> = match namespace {
            Some(namespace) => Api::namespaced(client.clone(), namespace),
            None => Api::all(client.clone()),
        };
        let ours = ListParams::default().labels(&format!("{}={}", APPS_RECORD_LABEL.0, APPS_RECORD_LABEL.1));
        let maps = loop {
            match list(&maps, ours.clone(), usize::MAX).await {
                Ok(maps) => break maps,
                Err(error) => tracing::warn!(%error, "cannot find the records of the apps yet"),
            }
            sleep(RETRY_INTERVAL).await;
        };
        let found = maps
            .iter()
            .map(|map| ObjectRef::from_obj(map).into_kind_unchecked(()));
        Self(Mutex::new(found.map(|map| (map, None)).collect()))
    }

    /// The record of one cloud. Anybody can give their own ConfigMaps the same label, so only those of existing clouds are read.
    pub async fn read(&self, client: &Client, cloud: &MesosCloud) -> kube::Result<Record> {
        let namespace = cloud.namespace().unwrap_or_default();
        let maps = Api::<ConfigMap>::namespaced(client.clone(), &namespace);
        let mut record = Record::new();
        for place in places(&namespace, &cloud.name_any()) {
            let Some(mut part) = lock(&self.0).get(&place).cloned() else {
                continue;
            };
            if part.is_none() {
                part = maps.get_opt(&place.name).await?.as_ref().and_then(content);
                let mut all = lock(&self.0);
                match &part {
                    Some(_) => all.insert(place, part.clone()),
                    None => all.remove(&place),
                };
            }
            // That of a deleted cloud of the same name may still be there.
            let ours = part.filter(|part| part.owner.is_none() || part.owner == cloud.uid());
            // The first one may still contain older entries from before the record was divided, which the others replace.
            record.extend(ours.into_iter().flat_map(|part| part.record));
        }
        Ok(record)
    }

    /// Forgets what a deleted cloud's record contains. If it is still there, the next cloud of this name reads it again.
    pub fn forget(&self, cloud: &CloudRef) {
        let mut all = lock(&self.0);
        for place in places(cloud.namespace.as_deref().unwrap_or_default(), &cloud.name) {
            all.entry(place).and_modify(|part| *part = None);
        }
    }

    /// Writes the record of one cloud if it has changed, unless a ConfigMap of that name belongs to somebody else.
    pub async fn write(&self, client: &Client, cloud: &MesosCloud, record: &Record) -> Result<(), Error> {
        // An external estate has its apps before the cloud and after it. A later cloud must not take them for deleted.
        let is_deleted_with_it =
            cloud.spec.external.is_some() || cloud.spec.zookeeper.storage.reclaim == Reclaim::Delete;
        let owner = cloud.uid().filter(|_| is_deleted_with_it);
        let places = places(&cloud.namespace().unwrap_or_default(), &cloud.name_any());
        let is_divided = places[1..].iter().any(|place| lock(&self.0).contains_key(place));
        // The first one is written last, because until then it still contains the entries of the others.
        for (place, record) in places.into_iter().zip(divide(record, is_divided)).rev() {
            let new = Part {
                owner: owner.clone(),
                record,
            };
            let is_unchanged = match lock(&self.0).get(&place) {
                Some(before) => before.as_ref() == Some(&new),
                None => new.record.is_empty(),
            };
            if !is_unchanged {
                write_part(client, cloud, &place.name, &new).await?;
                lock(&self.0).insert(place, Some(new));
            }
        }
        Ok(())
    }
}

/// Divides a record among ConfigMaps if it is too long for one. Once divided, it stays so.
fn divide(record: &Record, is_divided: bool) -> Vec<Record> {
    if !is_divided && json!(record).to_string().len() <= LONGEST {
        return vec![record.clone()];
    }
    let mut parts = vec![Record::new(); 16];
    for (id, sent) in record {
        let digit = usize::from_str_radix(&content_hash(id)[..1], 16).unwrap_or_default();
        parts[digit].insert(id.clone(), sent.clone());
    }
    parts
}

async fn write_part(client: &Client, cloud: &MesosCloud, name: &str, part: &Part) -> Result<(), Error> {
    let maps = Api::<ConfigMap>::namespaced(client.clone(), &cloud.namespace().unwrap_or_default());
    let found = maps.get_metadata_opt(name).await?;
    if found.is_some_and(|found| !is_record(&found)) {
        return Err(Error::ForeignRecord(name.to_owned()));
    }
    let owner = cloud.owner_ref(&()).filter(|_| part.owner.is_some());
    let map = json!({
        "apiVersion": "v1", "kind": "ConfigMap",
        "metadata": {"name": name, "labels": {APPS_RECORD_LABEL.0: APPS_RECORD_LABEL.1}, "ownerReferences": Vec::from_iter(owner)},
        "data": {KEY: json!(part.record).to_string()},
    });
    let params = PatchParams::apply(FIELD_MANAGER).force();
    maps.patch(name, &params, &Patch::Apply(&map)).await?;
    Ok(())
}

/// The content of a ConfigMap with a record.
fn content(map: &ConfigMap) -> Option<Part> {
    let record = serde_json::from_str(map.data.as_ref()?.get(KEY)?);
    let record = record
        .inspect_err(|error| tracing::warn!(map = map.name_any(), %error, "invalid record of the apps"));
    Some(Part {
        owner: map.owner_references().first().map(|owner| owner.uid.clone()),
        record: record.ok()?,
    })
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use axum::extract::State;
    use axum::http::{Method, StatusCode, Uri};
    use axum::{Json, Router};
    use serde_json::Value;

    use super::*;
    use crate::state::fixtures;

    fn cloud() -> MesosCloud {
        fixtures::cloud(json!({}))
    }

    fn map(name: &str, record: &str) -> Value {
        let metadata =
            json!({"name": name, "namespace": "estate", "labels": {"mesoscloud.io/record": "apps"}});
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"apps.json": record}})
    }

    /// An API server that only has ConfigMaps, and accepts every change.
    #[derive(Clone, Default)]
    struct ApiServer {
        maps: Arc<Mutex<BTreeMap<String, Value>>>,
        /// The names of those that were read.
        read: Arc<Mutex<Vec<String>>>,
    }

    impl ApiServer {
        fn new(maps: impl IntoIterator<Item = Value>) -> Self {
            let server = Self::default();
            let named = maps.into_iter();
            let named = named.map(|map| (map["metadata"]["name"].as_str().unwrap().to_owned(), map));
            lock(&server.maps).extend(named);
            server
        }

        fn client(&self) -> Client {
            Client::new(Router::new().fallback(answer).with_state(self.clone()), "estate")
        }

        /// The record that the next operator reads.
        async fn record(&self) -> Record {
            let records = Records::find(&self.client(), None).await;
            records.read(&self.client(), &cloud()).await.unwrap()
        }
    }

    async fn answer(
        State(server): State<ApiServer>,
        method: Method,
        uri: Uri,
        body: String,
    ) -> (StatusCode, Json<Value>) {
        let (_, name) = uri.path().rsplit_once('/').unwrap();
        let mut maps = lock(&server.maps);
        if name == "configmaps" {
            let maps: Vec<_> = maps.values().collect();
            let list = json!({"kind": "PartialObjectMetadataList", "apiVersion": "meta.k8s.io/v1", "metadata": {}, "items": maps});
            return (StatusCode::OK, Json(list));
        }
        if method == Method::PATCH {
            let mut map: Value = serde_json::from_str(&body).unwrap();
            map["metadata"]["namespace"] = json!("estate");
            maps.insert(name.to_owned(), map);
        } else {
            lock(&server.read).push(name.to_owned());
        }
        let missing = json!({"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": "NotFound", "code": 404});
        match maps.get(name) {
            Some(map) => (StatusCode::OK, Json(map.clone())),
            None => (StatusCode::NOT_FOUND, Json(missing)),
        }
    }

    #[tokio::test]
    async fn a_record_of_the_first_release_is_read_and_written_as_it_is() {
        // Written by 0.1.0 for two apps.
        let text = r#"{"/cart":{"by":"2c1f","config":["m/7"],"endsWithIt":false,"generation":1,"versions":[]},"/shop":{"by":"8a0e","endsWithIt":true,"generation":3,"versions":["2016-05-01T10:00:00.000Z","2016-05-01T10:00:01.000Z"]}}"#;
        let record = ApiServer::new([map("blue-apps", text)]).record().await;
        assert_eq!((record.len(), record["/shop"].generation), (2, 3));
        let server = ApiServer::default();
        let records = Records::default();
        records.write(&server.client(), &cloud(), &record).await.unwrap();
        let written = lock(&server.maps);
        assert_eq!(written.len(), 1);
        assert_eq!(written["blue-apps"]["data"], json!({"apps.json": text}));
    }

    #[tokio::test]
    async fn a_long_record_is_divided() {
        let sent = |n: i64| Sent {
            by: "2c1f7a52-7d0f-4a36-9b8e-0f6f3f1f7d11".to_owned(),
            generation: n,
            versions: vec!["2016-05-01T10:00:00.000Z".to_owned(); 2],
            config: ["2c1f7a52-7d0f-4a36-9b8e-0f6f3f1f7d11/123456789".to_owned()].into(),
            ends_with_it: true,
        };
        let record = |count| -> Record { (0..count).map(|n| (format!("/shop/app-{n}"), sent(n))).collect() };
        let parts = divide(&record(20_000), false);
        let longest = parts.iter().map(|part| json!(part).to_string().len()).max();
        assert!(longest.unwrap() < 1000 * 1000, "{longest:?}");

        let record = record(3_000);
        let (server, records) = (ApiServer::default(), Records::default());
        records.write(&server.client(), &cloud(), &record).await.unwrap();
        assert_eq!(lock(&server.maps).len(), 16);
        assert_eq!(server.record().await, record);

        // The operator stopped halfway, and the first one still contains the old entries of all.
        let old: Record = record.keys().map(|id| (id.clone(), sent(-1))).collect();
        let first = map("blue-apps", &json!(old).to_string());
        let mut maps = lock(&server.maps).clone();
        let written = maps.split_off("blue-apps-8");
        let half = ApiServer::new(written.values().cloned().chain([first]))
            .record()
            .await;
        assert_eq!(half.len(), record.len());
        let newer = half.iter().filter(|(_, sent)| sent.generation >= 0);
        let newer: Record = newer.map(|(id, sent)| (id.clone(), sent.clone())).collect();
        let written = written
            .values()
            .map(|map| map["data"]["apps.json"].as_str().unwrap());
        let written = written.flat_map(|text| serde_json::from_str::<Record>(text).unwrap());
        assert_eq!(newer, written.collect::<Record>());
        assert_eq!(divide(&Record::new(), true).len(), 16, "it stays divided");
    }

    #[tokio::test]
    async fn a_config_map_of_another_user_is_not_changed() {
        let record = Record::from([("/shop".to_owned(), Sent::default())]);
        for (labels, is_written) in [
            (json!({}), false),
            (json!({"mesoscloud.io/record": "apps"}), true),
        ] {
            let mut theirs = map("blue-apps", "{}");
            theirs["metadata"]["labels"] = labels;
            let server = ApiServer::new([theirs.clone()]);
            let written = Records::default()
                .write(&server.client(), &cloud(), &record)
                .await;
            assert_eq!(written.is_ok(), is_written, "{written:?}");
            assert_eq!(lock(&server.maps)["blue-apps"] != theirs, is_written);
        }
    }

    #[tokio::test]
    async fn only_the_records_of_existing_clouds_are_read_and_each_once() {
        let maps = ["blue-apps", "blue-apps-f", "blue-apps-x", "red-apps"].map(|name| map(name, "{}"));
        let server = ApiServer::new(maps);
        let records = Records::find(&server.client(), None).await;
        for _ in 0..2 {
            records.read(&server.client(), &cloud()).await.unwrap();
        }
        assert_eq!(*lock(&server.read), ["blue-apps", "blue-apps-f"]);
        // Another cloud of the same name reads what is left.
        records.forget(&CloudRef::new("blue").within("estate"));
        records.read(&server.client(), &cloud()).await.unwrap();
        assert_eq!(lock(&server.read).len(), 4);
    }
}
