//! Resources, as agents offer them and as operations name them. A framework without the capability `RESERVATION_REFINEMENT` uses the
//! form with `role` and `reservation`.

use mesoscloud_marathon_api::app::ANY_ROLE;
use mesoscloud_marathon_api::definition::{DiskKind, VolumeMode};
use serde::{Deserialize, Serialize};

use super::values::{Amount, Range, Ranges, Scalar, Set};

/// The labels of a reservation that a Marathon has made (`TaskLabels.scala`).
const FRAMEWORK_LABEL: &str = "marathon_framework_id";
const INSTANCE_LABEL: &str = "marathon_task_id";

/// A resource that an agent offers.
#[derive(Debug, Clone, Deserialize)]
pub struct Resource {
    pub name: String,
    pub role: Option<String>,
    reservation: Option<Box<ReservationInfo>>,
    pub scalar: Option<Scalar>,
    pub ranges: Option<Ranges>,
    pub set: Option<Set>,
    /// Present for persistent volumes, and for other disks than the root disk.
    pub disk: Option<Box<DiskInfo>>,
    /// Present if it belongs to a resource provider, whose disks have to be converted before they can be used.
    pub provider_id: Option<serde::de::IgnoredAny>,
}

impl Resource {
    pub fn owner(&self) -> Owner {
        Owner {
            role: self.role.clone().filter(|role| role != ANY_ROLE),
            reservation: self.reservation.clone(),
        }
    }

    pub fn amount(&self) -> Amount {
        self.scalar.map_or(Amount(0), |scalar| scalar.value.into())
    }

    /// The instance for which a Marathon has reserved it.
    pub fn instance(&self) -> Option<&str> {
        self.label(INSTANCE_LABEL)
    }

    /// The id of the framework of that Marathon.
    pub fn framework(&self) -> Option<&str> {
        self.label(FRAMEWORK_LABEL)
    }

    fn label(&self, key: &str) -> Option<&str> {
        let labels = &self.reservation.as_ref()?.labels.as_ref()?.labels;
        labels.iter().find(|label| label.key == key)?.value.as_deref()
    }

    /// Its id, if it is a persistent volume.
    pub fn persistence_id(&self) -> Option<&str> {
        Some(&self.disk.as_ref()?.persistence.as_ref()?.id)
    }
}

/// For whom a resource is reserved. By default for nobody.
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
pub struct Owner {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub role: Option<String>,
    /// Absent if the agent's configuration reserves it.
    #[serde(skip_serializing_if = "Option::is_none")]
    reservation: Option<Box<ReservationInfo>>,
}

impl Owner {
    /// One instance of a Marathon's app.
    pub fn instance(role: &str, principal: Option<String>, framework: &str, instance: &str) -> Self {
        let labels = [(FRAMEWORK_LABEL, framework), (INSTANCE_LABEL, instance)].map(|(key, value)| Label {
            key: key.to_owned(),
            value: Some(value.to_owned()),
        });
        let labels = Some(ReservationLabels {
            labels: labels.into(),
        });
        Self {
            role: Some(role.to_owned()),
            reservation: Some(Box::new(ReservationInfo { principal, labels })),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
struct ReservationInfo {
    principal: Option<String>,
    labels: Option<ReservationLabels>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
struct ReservationLabels {
    #[serde(default)]
    labels: Vec<Label>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
struct Label {
    key: String,
    value: Option<String>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct DiskInfo {
    persistence: Option<Persistence>,
    volume: Option<Mount>,
    /// Absent for the root disk.
    source: Option<DiskSource>,
}

impl DiskInfo {
    /// The kind and the path of a disk other than the root disk.
    pub fn location(&self) -> Option<(DiskKind, &str)> {
        let source = self.source.as_ref()?;
        let (kind, place) = match source.kind.as_str() {
            "PATH" => (DiskKind::Path, &source.path),
            "MOUNT" => (DiskKind::Mount, &source.mount),
            _ => return None,
        };
        Some((kind, place.as_ref()?.root.as_deref()?))
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct Persistence {
    id: String,
    principal: Option<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct Mount {
    container_path: String,
    mode: VolumeMode,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct DiskSource {
    #[serde(rename = "type")]
    kind: String,
    path: Option<DiskRoot>,
    mount: Option<DiskRoot>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct DiskRoot {
    root: Option<String>,
}

/// A part of an offer that an operation uses. One that Mesos finds invalid fails all operations on the offer, also those for other apps
/// (`validateAndUpgradeResources`), so no empty one can be made.
#[derive(Debug, Clone, Serialize)]
pub struct Portion {
    name: String,
    #[serde(flatten)]
    value: PortionValue,
    #[serde(flatten)]
    pub owner: Owner,
    #[serde(skip_serializing_if = "Option::is_none")]
    disk: Option<Box<DiskInfo>>,
}

#[derive(Debug, Clone, Serialize)]
#[serde(tag = "type", rename_all = "SCREAMING_SNAKE_CASE")]
enum PortionValue {
    Scalar { scalar: Scalar },
    Ranges { ranges: Ranges },
}

impl Portion {
    fn new(name: &str, value: PortionValue, owner: &Owner) -> Self {
        Self {
            name: name.to_owned(),
            value,
            owner: owner.clone(),
            disk: None,
        }
    }

    /// An amount, unless it is nothing.
    pub fn scalar(name: &str, amount: Amount, owner: &Owner) -> Option<Self> {
        let scalar = Scalar { value: amount.into() };
        (amount > Amount(0)).then(|| Self::new(name, PortionValue::Scalar { scalar }, owner))
    }

    /// Host ports, if there are any. They must be distinct.
    pub fn ports(ports: &[u16], owner: &Owner) -> Option<Self> {
        let range = ports.iter().map(|port| Range {
            begin: (*port).into(),
            end: (*port).into(),
        });
        let ranges = Ranges {
            range: range.collect(),
        };
        (!ports.is_empty()).then(|| Self::new("ports", PortionValue::Ranges { ranges }, owner))
    }

    /// All of a resource.
    pub fn whole(resource: &Resource) -> Option<Self> {
        let value = match (resource.scalar, resource.ranges.clone()) {
            (Some(scalar), _) => PortionValue::Scalar { scalar },
            (_, ranges) => PortionValue::Ranges { ranges: ranges? },
        };
        Some(Self::new(&resource.name, value, &resource.owner()).on_disk(resource.disk.as_deref()))
    }

    /// The same amount of another disk than the root disk.
    pub fn on_disk(mut self, disk: Option<&DiskInfo>) -> Self {
        self.disk = disk.cloned().map(Box::new);
        self
    }

    /// The persistent volume that this reserved disk space becomes.
    pub fn with_volume(mut self, id: &str, container_path: &str) -> Self {
        let reservation = self.owner.reservation.as_ref();
        let disk = self.disk.get_or_insert_default();
        disk.persistence = Some(Persistence {
            id: id.to_owned(),
            principal: reservation.and_then(|it| it.principal.clone()),
        });
        disk.volume = Some(Mount {
            container_path: container_path.to_owned(),
            mode: VolumeMode::Rw,
        });
        self
    }

    /// What remains when a persistent volume has been destroyed.
    pub fn without_volume(mut self) -> Self {
        let source = self.disk.take().and_then(|disk| disk.source);
        self.disk = source.map(|source| {
            Box::new(DiskInfo {
                source: Some(source),
                ..DiskInfo::default()
            })
        });
        self
    }
}
