//! How much CPU and memory pods request.

use std::fmt::{self, Display, Formatter};
use std::iter::Sum;
use std::ops::Add;

use k8s_openapi::api::core::v1::{PodSpec, ResourceRequirements};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use mesoscloud_crds::quantity::{NANO, nano_units};

/// An amount of both.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Size {
    /// Billionths of a processor.
    pub cpu: u128,
    /// Billionths of a byte.
    pub memory: u128,
}

impl Size {
    /// The quantities of these names.
    pub fn new<'a>(quantity: impl Fn(&str) -> Option<&'a Quantity>) -> Self {
        let amount = |name| quantity(name).and_then(|quantity| nano_units(&quantity.0));
        Self {
            cpu: amount("cpu").unwrap_or_default(),
            memory: amount("memory").unwrap_or_default(),
        }
    }

    /// What a container requests. Where it has only a limit, it requests as much.
    pub fn requested(resources: &ResourceRequirements) -> Self {
        Self::new(|name| {
            let requests = resources
                .requests
                .as_ref()
                .and_then(|requests| requests.get(name));
            requests.or_else(|| resources.limits.as_ref()?.get(name))
        })
    }

    pub fn times(self, count: i32) -> Self {
        let count = u128::try_from(count).unwrap_or_default();
        Self {
            cpu: self.cpu.saturating_mul(count),
            memory: self.memory.saturating_mul(count),
        }
    }

    /// What is left of it, if it is enough.
    pub fn minus(self, other: Self) -> Option<Self> {
        Some(Self {
            cpu: self.cpu.checked_sub(other.cpu)?,
            memory: self.memory.checked_sub(other.memory)?,
        })
    }

    /// The smaller amount of each.
    pub fn min(self, other: Self) -> Self {
        Self {
            cpu: self.cpu.min(other.cpu),
            memory: self.memory.min(other.memory),
        }
    }

    fn max(self, other: Self) -> Self {
        Self {
            cpu: self.cpu.max(other.cpu),
            memory: self.memory.max(other.memory),
        }
    }
}

impl Add for Size {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self {
            cpu: self.cpu.saturating_add(other.cpu),
            memory: self.memory.saturating_add(other.memory),
        }
    }
}

impl Sum for Size {
    fn sum<I: Iterator<Item = Self>>(sizes: I) -> Self {
        sizes.fold(Self::default(), Add::add)
    }
}

impl Display for Size {
    fn fmt(&self, formatter: &mut Formatter<'_>) -> fmt::Result {
        let cpu = self.cpu.div_ceil(NANO / 1000);
        let memory = self.memory.div_ceil(NANO << 20);
        write!(formatter, "{cpu}m of CPU and {memory}Mi of memory")
    }
}

/// What a pod requests. Containers that prepare its start have ended when the others start, except for sidecars.
pub fn requested_by(pod: &PodSpec) -> Size {
    let requested = |resources: &Option<ResourceRequirements>| {
        resources.as_ref().map(Size::requested).unwrap_or_default()
    };
    let (mut sidecars, mut first) = (Size::default(), Size::default());
    for container in pod.init_containers.iter().flatten() {
        let with_it = sidecars + requested(&container.resources);
        first = first.max(with_it);
        if container.restart_policy.as_deref() == Some("Always") {
            sidecars = with_it;
        }
    }
    let containers = pod.containers.iter();
    let running: Size = containers.map(|container| requested(&container.resources)).sum();
    let overhead = pod.overhead.as_ref();
    let overhead = overhead.map(|overhead| Size::new(|name| overhead.get(name)));
    first.max(running + sidecars) + overhead.unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn a_pod_requests_what_it_needs_at_once() {
        let container = |name: &str, cpu: &str, restart: Value| json!({"name": name, "restartPolicy": restart, "resources": {"requests": {"cpu": cpu}}});
        let sidecar = |cpu| container("sidecar", cpu, json!("Always"));
        let before = |cpu| container("before", cpu, Value::Null);
        let limited = json!({"name": "a", "resources": {"limits": {"cpu": "1", "memory": "1Gi"}, "requests": {"cpu": "100m"}}});
        for (first, expected) in [
            (json!([]), "100m of CPU and 1024Mi of memory"),
            (json!([sidecar("50m")]), "150m of CPU and 1024Mi of memory"),
            (json!([before("50m")]), "100m of CPU and 1024Mi of memory"),
            (
                json!([sidecar("50m"), before("500m")]),
                "550m of CPU and 1024Mi of memory",
            ),
            (
                json!([before("500m"), sidecar("50m")]),
                "500m of CPU and 1024Mi of memory",
            ),
        ] {
            let pod = json!({"initContainers": first, "containers": [limited]});
            let pod = serde_json::from_value(pod).unwrap();
            assert_eq!(requested_by(&pod).to_string(), expected, "{first}");
        }
    }
}
