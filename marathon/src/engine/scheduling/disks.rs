//! An agent's disks other than the root disk, and which of them the persistent volumes of an instance take (`ResourceMatcher.scala`).

use std::cmp::Reverse;

use mesoscloud_marathon_api::definition::{DiskKind, PersistentVolume};

use crate::mesos::{Amount, DiskInfo, Offer, Owner, Portion};

/// The unreserved disks of an offer, each with its free space.
pub struct Disks(Vec<(DiskInfo, Amount)>);

pub fn size_of(volume: &PersistentVolume) -> Amount {
    f64::from(volume.size).into()
}

impl Disks {
    pub fn of(offer: &Offer) -> Self {
        let resources = offer.resources.iter().filter(|it| it.disk.is_some());
        let free = resources.filter(|it| it.provider_id.is_none() && it.owner().role.is_none());
        Self(
            free.filter_map(|it| Some((it.disk.as_deref()?.clone(), it.amount())))
                .collect(),
        )
    }

    /// For each volume, the index of its disk and the space that it takes there; `None` for one on the root disk. The volumes that are the
    /// hardest to place choose first, and each takes the smallest disk that fits.
    fn assign(&self, volumes: &[&PersistentVolume]) -> Option<Vec<Option<(usize, Amount)>>> {
        let mut free: Vec<Amount> = self.0.iter().map(|(_, space)| *space).collect();
        let mut assigned = vec![None; volumes.len()];
        let mut order: Vec<_> = volumes
            .iter()
            .enumerate()
            .filter(|(_, it)| it.kind != DiskKind::Root)
            .collect();
        order.sort_by_key(|(_, it)| (it.constraints.is_empty(), it.max_size.is_none(), Reverse(it.size)));
        for (index, volume) in order {
            let most = volume
                .max_size
                .map_or(Amount(u64::MAX), |most| f64::from(most).into());
            let fits = |disk: &usize| {
                let location = self.0[*disk].0.location();
                (size_of(volume)..=most).contains(&free[*disk])
                    && location.is_some_and(|(kind, path)| kind == volume.kind && volume.allows(path))
            };
            let disk = (0..free.len()).filter(fits).min_by_key(|disk| free[*disk])?;
            let taken = if volume.kind == DiskKind::Mount {
                free[disk]
            } else {
                size_of(volume)
            };
            free[disk].0 -= taken.0;
            assigned[index] = Some((disk, taken));
        }
        Some(assigned)
    }

    pub fn fit(&self, volumes: &[&PersistentVolume]) -> bool {
        volumes.is_empty() || self.assign(volumes).is_some()
    }

    /// Takes the space for volumes that fit, and returns that of each, in their order. The space on the root disk is not counted here.
    pub fn take(&mut self, volumes: &[&PersistentVolume], owner: &Owner) -> Vec<Portion> {
        let assigned = self.assign(volumes).unwrap_or_default();
        let portions = volumes.iter().zip(assigned).filter_map(|(volume, assigned)| {
            let Some((disk, taken)) = assigned else {
                return Portion::scalar("disk", size_of(volume), owner);
            };
            let (info, free) = &mut self.0[disk];
            free.0 -= taken.0;
            Some(Portion::scalar("disk", taken, owner)?.on_disk(Some(info)))
        });
        portions.collect()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn a_volume_takes_a_part_of_a_path_disk_or_all_of_a_mount_disk() {
        let disk = |kind: &str, root: &str, size: u32, role: &str| {
            let source = json!({"type": kind.to_uppercase(), kind: {"root": root}});
            json!({"name": "disk", "scalar": {"value": size}, "role": role, "disk": {"source": source}})
        };
        let resources = [
            disk("mount", "/big", 500, "*"),
            disk("mount", "/small", 50, "*"),
            disk("mount", "/reserved", 10, "prod"),
            disk("path", "/shared", 100, "*"),
        ];
        let offer = json!({"id": {"value": "O"}, "agent_id": {"value": "S"}, "hostname": "a", "resources": resources});
        let offer: Offer = serde_json::from_value(offer).unwrap();
        let (mount, path) = (
            json!({"type": "mount", "size": 10}),
            json!({"type": "path", "size": 50}),
        );
        let small = json!({"type": "mount", "size": 10, "constraints": [["path", "UNLIKE", "/b.*"]]});
        for (volumes, expected) in [
            (json!([mount]), "/small 50.0"),
            (json!([mount, small]), "/big 500.0, /small 50.0"),
            (json!([mount, mount, mount]), ""),
            (json!([{"type": "mount", "size": 60, "maxSize": 499}]), ""),
            (
                json!([path, {"size": 7}, path]),
                "/shared 50.0, root 7.0, /shared 50.0",
            ),
            (json!([path, path, path]), ""),
        ] {
            let read: Vec<PersistentVolume> = serde_json::from_value(volumes.clone()).unwrap();
            let (read, mut disks) = (read.iter().collect::<Vec<_>>(), Disks::of(&offer));
            assert_eq!(disks.fit(&read), !expected.is_empty(), "{volumes}");
            let describe = |portion: Value| {
                let source = &portion["disk"]["source"];
                let root = source["mount"]["root"]
                    .as_str()
                    .or(source["path"]["root"].as_str());
                format!("{} {}", root.unwrap_or("root"), portion["scalar"]["value"])
            };
            let taken = disks.take(&read, &Owner::default());
            let taken: Vec<String> = taken.iter().map(|it| describe(json!(it))).collect();
            assert_eq!(taken.join(", "), expected, "{volumes}");
        }
    }
}
