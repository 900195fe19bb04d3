//! The watch cache for one kind of objects.

use std::collections::{BTreeMap, HashMap};
use std::fmt::Debug;
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

use kube::core::NamespaceResourceScope;
use kube::runtime::reflector::ObjectRef;
use kube::{Api, Client, Resource, ResourceExt};
use mesoscloud_common::cloud::ownership::cloud_of;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::sync::watch;

use crate::runtime::compression::{Compressed, Dictionary};
use crate::runtime::pages::read_object;
use crate::runtime::written::{CloudRef, Written, weight};

/// Heaviest object that is kept whether or not its cloud exists, by its [`weight`]. The operator's own are lighter, unless there are
/// thousands of nodes.
const LIGHT: usize = 64 * 1024;

/// An object as a watch delivers it.
pub type Watched<K> = Written<K, LIGHT>;
/// An object that a pass needs.
type Needed<K> = Written<K, { usize::MAX }>;
/// Objects by namespace and name.
pub type ByNamespace = HashMap<String, BTreeMap<Box<str>, Arc<Stored>>>;

/// An object as compressed JSON, because the API's types take many times as much memory.
pub struct Stored {
    /// Name of the cloud that it belongs to.
    cloud: Option<Box<str>>,
    pub resource_version: Option<Box<str>>,
    /// In seconds since 1970.
    created: i64,
    weight: usize,
    /// Whether this is only an outline, because the object is too large or invalid.
    is_outline: bool,
    json: Compressed,
}

impl Stored {
    /// Stores an object, or its outline.
    pub fn new<K: Object, const MOST: usize>(
        written: &Written<K, MOST>,
        forget: fn(&mut K),
        dictionary: &mut Dictionary,
    ) -> Self {
        let (object, is_outline) = match written.read() {
            Ok(mut object) => {
                forget(&mut object);
                (Some(object), false)
            }
            Err(error) => {
                let object = ObjectRef::from_obj(written);
                tracing::warn!(kind = %K::kind(&()), %object, error, "skipped an object that cannot be read");
                (written.outline(), true)
            }
        };
        // The API's own types always are JSON.
        let json = serde_json::to_string(&object).unwrap_or_default();
        Self {
            cloud: written
                .cloud
                .as_deref()
                .or_else(|| cloud_of(written))
                .map(Into::into),
            resource_version: written.resource_version().map(Into::into),
            created: written.creation_timestamp().map_or(0, |time| time.0.as_second()),
            weight: if is_outline { written.weight } else { weight(&json) },
            is_outline,
            json: dictionary.compress(json.as_bytes()),
        }
    }

    /// The cloud that it belongs to.
    pub fn cloud(&self, namespace: &str) -> Option<CloudRef> {
        Some(CloudRef::new(self.cloud.as_ref()?).within(namespace))
    }

    fn outline<K: Object>(&self) -> Option<K> {
        let written: Written<K, 0> = serde_json::from_slice(&self.json.text()).ok()?;
        written.outline()
    }

    fn parse<K: DeserializeOwned>(&self) -> Option<Arc<K>> {
        serde_json::from_slice(&self.json.text()).ok().map(Arc::new)
    }
}

/// A kind of objects that can be stored.
pub trait Object:
    Resource<DynamicType = (), Scope = NamespaceResourceScope>
    + Serialize
    + DeserializeOwned
    + Clone
    + Debug
    + 'static
{
}

impl<K> Object for K where
    K: Resource<DynamicType = (), Scope = NamespaceResourceScope>
        + Serialize
        + DeserializeOwned
        + Clone
        + Debug
        + 'static
{
}

/// The objects of one kind, by namespace. kube's own store would have to be searched as a whole, for every cloud and kind.
///
/// Anybody can give objects the operator's labels. Large ones are only kept if a pass for their cloud has [asked](Self::complete) for them,
/// and only as long as all of that cloud fit into its `room`.
pub struct Store<K> {
    objects: Arc<RwLock<ByNamespace>>,
    /// Drops fields that are not read, to save memory.
    pub forget: fn(&mut K),
    /// What the objects of one cloud may need in memory, by their [`weight`].
    room: usize,
    /// Whether the initial list is complete. Until then, objects would seem to be deleted.
    pub is_listed: watch::Sender<bool>,
}

/// The objects of one cloud at one moment.
pub struct Fitting<K> {
    /// Those for which there is room, oldest first.
    pub objects: Vec<Arc<K>>,
    /// Outlines of those for which there is none.
    pub others: Vec<Arc<K>>,
    /// Outlines of all that are missing in `objects`, and of those in the same namespace that are not read: their cloud may be unknown.
    pub missing: Vec<Arc<K>>,
}

impl<K> Clone for Store<K> {
    fn clone(&self) -> Self {
        Self {
            objects: self.objects.clone(),
            is_listed: self.is_listed.clone(),
            ..*self
        }
    }
}

impl<K> Store<K> {
    /// An empty store.
    pub fn new(forget: fn(&mut K), room: usize) -> Self {
        Self {
            objects: Arc::default(),
            forget,
            room,
            is_listed: watch::Sender::new(false),
        }
    }

    /// The objects of one cloud, by name.
    fn stored(&self, cloud: &CloudRef) -> Vec<(Box<str>, Arc<Stored>)> {
        let all = self.read();
        let there = all.get(namespace(cloud)).into_iter().flatten();
        let ours = there.filter(|(_, object)| object.cloud.as_deref() == Some(&cloud.name));
        ours.map(|(name, object)| (name.clone(), object.clone()))
            .collect()
    }

    fn read(&self) -> RwLockReadGuard<'_, ByNamespace> {
        self.objects.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// The objects, to change them.
    pub fn write(&self) -> RwLockWriteGuard<'_, ByNamespace> {
        self.objects.write().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<K: Object> Store<K> {
    /// The objects of one cloud; `None` if not all of them are kept: see [`Self::complete`].
    pub fn of_cloud(&self, cloud: &CloudRef) -> Option<Vec<Arc<K>>> {
        let stored = self.stored(cloud);
        let needed: usize = stored.iter().map(|(_, object)| object.weight).sum();
        let is_complete = needed <= self.room && stored.iter().all(|(_, object)| !object.is_outline);
        is_complete.then(|| stored.iter().filter_map(|(_, object)| object.parse()).collect())
    }

    /// The objects of one cloud for which there is room. The oldest come first, so that a new one does not displace others.
    pub fn fitting(&self, cloud: &CloudRef) -> Fitting<K> {
        let is_ours = |object: &Stored| object.cloud.as_deref() == Some(&cloud.name);
        let all = self.read();
        let there = all.get(namespace(cloud)).into_iter().flatten();
        let there = there.filter(|(_, object)| object.is_outline || is_ours(object));
        let mut there: Vec<_> = there
            .map(|(name, object)| (name.clone(), object.clone()))
            .collect();
        drop(all);
        there.sort_by(|(name, object), (other_name, other)| {
            (object.created, name).cmp(&(other.created, other_name))
        });
        let kept = there.iter().filter(|(_, object)| !object.is_outline);
        let kept: usize = kept.map(|(_, object)| object.weight).sum();
        let mut room = self.room;
        let mut fitting = Fitting {
            objects: Vec::new(),
            others: Vec::new(),
            missing: Vec::new(),
        };
        for (_, object) in there {
            if !object.is_outline && object.weight <= room {
                room -= object.weight;
                fitting.objects.extend(object.parse());
                continue;
            }
            let outline = object.outline::<K>().map(Arc::new);
            fitting.missing.extend(outline.clone());
            // If there is room for it, it is read by the next pass, or invalid.
            let has_room = object.is_outline && kept + object.weight <= self.room;
            if is_ours(&object) && !has_room {
                fitting.others.extend(outline);
            }
        }
        fitting
    }

    /// Reads the large objects of a cloud, as far as there is room. Returns the kind and the name of one that is still missing.
    pub async fn complete(&self, client: &Client, cloud: &CloudRef) -> kube::Result<Option<String>> {
        let stored = self.stored(cloud).into_iter();
        let (outlines, kept): (Vec<_>, Vec<_>) = stored.partition(|(_, object)| object.is_outline);
        let mut needed: usize = kept.iter().map(|(_, object)| object.weight).sum();
        let heaviest = kept.into_iter().max_by_key(|(_, object)| object.weight);
        let mut missing = heaviest.filter(|_| needed > self.room).map(|(name, _)| name);
        for (name, outline) in outlines {
            // A light one is invalid.
            if outline.weight <= LIGHT || needed + outline.weight > self.room {
                missing = Some(name);
                continue;
            }
            let objects = Api::<Needed<K>>::namespaced(client.clone(), namespace(cloud));
            let Some(found) = read_object(&objects, &name).await? else {
                continue;
            };
            let read = Stored::new(&found, self.forget, &mut Dictionary::default());
            needed += read.weight;
            if read.is_outline {
                missing = Some(name.clone());
            }
            // Unless the watch has delivered another version meanwhile.
            let mut all = self.write();
            let current = all
                .get_mut(namespace(cloud))
                .and_then(|there| there.get_mut(&name));
            if let Some(current) = current.filter(|current| Arc::ptr_eq(current, &outline)) {
                *current = Arc::new(read);
            }
        }
        Ok(missing.map(|name| format!("{} {name}", K::kind(&()))))
    }
}

fn namespace(cloud: &CloudRef) -> &str {
    cloud.namespace.as_deref().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use k8s_openapi::api::rbac::v1::Role;
    use kube::runtime::watcher::Event;
    use mesoscloud_common::cloud::names::INSTANCE_LABEL;
    use mesoscloud_support::objects::typed;
    use serde_json::json;

    use super::*;
    use crate::runtime::writer::Writer;

    fn roles(store: &Store<Role>) -> Option<Vec<String>> {
        let roles = store.of_cloud(&blue())?;
        Some(roles.iter().map(|role| role.name_any()).collect())
    }

    fn blue() -> CloudRef {
        CloudRef::new("blue").within("estate")
    }

    #[tokio::test]
    async fn a_large_object_is_read_when_its_cloud_needs_it_and_has_room() {
        let store = Store::<Role>::new(|_| {}, 3 * LIGHT);
        let mut writer = Writer::new(store.clone());
        let role = |name: &str, created: &str, length: usize| {
            json!({
                "metadata": {"namespace": "estate", "name": name, "creationTimestamp": created, "labels": {INSTANCE_LABEL: "blue"}},
                "rules": [{"verbs": ["x".repeat(length)]}],
            })
        };
        let early = "2026-01-01T00:00:00Z";
        let large = role("large", "2026-01-02T00:00:00Z", 2 * LIGHT);
        for role in [&large, &role("small", early, 1)] {
            writer.process(Event::Apply(typed(role.clone())));
        }
        assert_eq!(roles(&store), None);
        let list = json!({"kind": "RoleList", "apiVersion": "v1", "metadata": {}, "items": [large]});
        let client = Client::new(
            axum::Router::new().fallback(async move || axum::Json(list)),
            "estate",
        );
        assert_eq!(store.complete(&client, &blue()).await.unwrap(), None);
        assert_eq!(roles(&store).unwrap(), ["large", "small"]);

        // Another has no room, though it is the first by name.
        writer.process(Event::Apply(typed(role("another", early, 2 * LIGHT))));
        let missing = store.complete(&client, &blue()).await.unwrap();
        assert_eq!(missing.as_deref(), Some("Role another"));
        assert_eq!(roles(&store), None);
        let names = |roles: &[Arc<Role>]| roles.iter().map(|role| role.name_any()).collect::<Vec<_>>();
        let fitting = store.fitting(&blue());
        assert_eq!(
            (names(&fitting.objects), names(&fitting.others)),
            (
                vec!["small".to_owned(), "large".to_owned()],
                vec!["another".to_owned()]
            )
        );
    }
}
