//! Chooses the pod template of a workload: the running operator's, or the live one of an earlier operator.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{HostAlias, PodTemplateSpec};
use mesoscloud_common::cloud::hash::content_hash;

/// Annotations of a workload: hash of its pod template without the operator's image, and that image.
const CURRENT: Names = ("mesoscloud.io/template-hash", "mesoscloud.io/sidecar-image");
/// The same two for the previous template, while some of its pods exist.
const FORMER: Names = (
    "mesoscloud.io/former-template-hash",
    "mesoscloud.io/former-sidecar-image",
);
/// The same two for the template that waits for approval.
const OFFERED: Names = (
    "mesoscloud.io/offered-template-hash",
    "mesoscloud.io/offered-sidecar-image",
);
/// Annotation of a workload: [`cause_hash`](super::cause_hash) of its pods.
const CAUSE: &str = "mesoscloud.io/cause-hash";
/// Annotation of a workload whose update waits: hash of the template that it keeps until then, by which a manual change is noticed.
const KEPT: &str = "mesoscloud.io/kept-template-hash";

/// The operator's image in pod templates until one is chosen. Their hashes are those with this one.
pub const OPERATOR_IMAGE: &str = "mesoscloud-operator";
/// Replaces the operator's image if no annotation names it.
const EARLIER_OPERATOR: &str = "an earlier operator";

type Names = (&'static str, &'static str);

/// Identifies a pod template, and the operator that built it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Origin {
    /// Hash of the template without the operator's image.
    pub hash: String,
    /// The operator's image in it.
    pub image: String,
}

impl Origin {
    /// Reads a workload's annotations.
    pub fn of(annotations: &BTreeMap<String, String>) -> Option<Self> {
        Self::read(annotations, CURRENT)
    }

    fn read(annotations: &BTreeMap<String, String>, names: Names) -> Option<Self> {
        Some(Self {
            hash: annotations.get(names.0)?.clone(),
            image: annotations.get(names.1)?.clone(),
        })
    }

    fn write(self, annotations: &mut BTreeMap<String, String>, names: Names) {
        annotations.insert(names.0.to_owned(), self.hash);
        annotations.insert(names.1.to_owned(), self.image);
    }
}

/// The pod template of a live workload.
#[derive(Clone, Debug)]
pub struct LivePods<'a> {
    template: &'a PodTemplateSpec,
    current: Origin,
    /// The previous template, which some pods still have: if a change is reverted, it is used again.
    former: Option<Origin>,
    /// [`cause_hash`](super::cause_hash) of its template, which the first releases did not write.
    pub cause: Option<String>,
    /// Whether the template is the one that the operator has written.
    pub is_untouched: bool,
}

impl<'a> LivePods<'a> {
    /// Reads a live workload. `is_rolled_out`: all of its pods have its current template.
    ///
    /// The first releases did not annotate every workload, so one without annotations is from them.
    pub fn of(
        annotations: &BTreeMap<String, String>,
        template: &'a PodTemplateSpec,
        is_rolled_out: bool,
    ) -> Self {
        Self {
            template,
            current: Origin::of(annotations).unwrap_or_else(|| Origin {
                hash: content_hash(template),
                image: EARLIER_OPERATOR.to_owned(),
            }),
            former: Origin::read(annotations, FORMER).filter(|_| !is_rolled_out),
            cause: annotations.get(CAUSE).cloned(),
            is_untouched: annotations
                .get(KEPT)
                .is_none_or(|kept| *kept == content_hash(template)),
        }
    }

    /// Whether anything but the operator's version has changed that the template depends on.
    fn has_cause(&self, terms: Terms<'_>, cause: &str) -> bool {
        match &self.cause {
            Some(before) => before != cause || !self.is_untouched,
            None => terms.is_spec_new,
        }
    }
}

/// What the running operator may do to the pods of a workload.
#[derive(Clone, Copy, Debug)]
pub struct Terms<'a> {
    /// The operator's image.
    pub image: &'a str,
    /// Whether it may recreate them although only the operator has changed.
    pub updates: bool,
    /// Whether no operator has processed this version of the spec yet.
    pub is_spec_new: bool,
}

/// The pod template of a workload, and the annotations that the workload needs.
pub struct ChosenTemplate {
    /// The template.
    pub template: PodTemplateSpec,
    /// For the workload's metadata.
    pub annotations: BTreeMap<String, String>,
    /// Whether it is the live one, because the running operator's differs and is not approved yet.
    pub is_held_back: bool,
}

impl ChosenTemplate {
    /// Chooses between `live` and the template that the running operator has `built` with [`OPERATOR_IMAGE`]. `cause` is a hash of everything
    /// else that the template depends on.
    pub fn new(live: Option<&LivePods<'_>>, terms: Terms<'_>, cause: String, built: PodTemplateSpec) -> Self {
        let new = Origin {
            hash: content_hash(&built),
            image: terms.image.to_owned(),
        };
        let is_caused =
            live.is_some_and(|live| live.has_cause(terms, &cause) || have_hosts_moved(live.template, &built));
        let choice = choose(live, terms, is_caused, &new);
        let is_held_back = choice.current.hash != new.hash;
        let template = match live {
            Some(live) if is_held_back => live.template.clone(),
            _ => with_image(built, &choice.current.image),
        };
        let mut annotations = BTreeMap::from([(CAUSE.to_owned(), cause)]);
        if choice.current != new {
            new.write(&mut annotations, OFFERED);
        }
        if is_held_back {
            annotations.insert(KEPT.to_owned(), content_hash(&template));
        }
        choice.current.write(&mut annotations, CURRENT);
        if let Some(former) = choice.former {
            former.write(&mut annotations, FORMER);
        }
        Self {
            template,
            annotations,
            is_held_back,
        }
    }

    /// The template of a live workload with these annotations, whatever has changed.
    pub fn kept(template: &PodTemplateSpec, annotations: &BTreeMap<String, String>) -> Self {
        let names = [CURRENT, FORMER].into_iter().flat_map(<[&str; 2]>::from);
        let kept = names
            .chain([CAUSE, KEPT])
            .filter_map(|name| annotations.get_key_value(name));
        Self {
            template: template.clone(),
            annotations: kept.map(|(name, value)| (name.clone(), value.clone())).collect(),
            is_held_back: true,
        }
    }
}

/// Whether a name in the pods' hosts file has another address now.
fn have_hosts_moved(live: &PodTemplateSpec, built: &PodTemplateSpec) -> bool {
    fn aliases(template: &PodTemplateSpec) -> impl Iterator<Item = &HostAlias> {
        let pod = template.spec.as_ref();
        pod.and_then(|pod| pod.host_aliases.as_ref())
            .into_iter()
            .flatten()
    }
    aliases(built).any(|new| aliases(live).any(|old| old.hostnames == new.hostnames && old.ip != new.ip))
}

/// The same template with this image of the operator.
pub fn with_image(mut template: PodTemplateSpec, image: &str) -> PodTemplateSpec {
    let pod = template.spec.iter_mut();
    let containers = pod.flat_map(|pod| {
        pod.init_containers
            .iter_mut()
            .flatten()
            .chain(&mut pod.containers)
    });
    for container in containers {
        if container.image.as_deref() == Some(OPERATOR_IMAGE) {
            container.image = Some(image.to_owned());
        }
    }
    template
}

/// Whether an update of the workload with these annotations waits for approval.
pub fn is_offered(annotations: &BTreeMap<String, String>) -> bool {
    Origin::read(annotations, OFFERED).is_some()
}

#[derive(Debug, PartialEq, Eq)]
struct Choice {
    current: Origin,
    former: Option<Origin>,
}

/// Chooses the template when the running operator has built the `new` one.
///
/// - If only the operator's image differs, the pods keep theirs.
/// - If only a newer operator has changed the template, it waits for approval.
/// - If anything else has changed, the new template is used. If a change is reverted halfway, in the spec or by returning to the earlier
///   operator, the previous template is used again, so that pods which still have it are not recreated.
fn choose(live: Option<&LivePods<'_>>, terms: Terms<'_>, is_caused: bool, new: &Origin) -> Choice {
    let Some(live) = live else {
        return Choice {
            current: new.clone(),
            former: None,
        };
    };
    let reverted = live.former.clone().filter(|former| former.hash == new.hash);
    let current = if live.current == *new || terms.updates {
        new.clone()
    } else if live.current.hash == new.hash {
        live.current.clone()
    } else if let Some(former) = reverted {
        former
    } else if is_caused {
        new.clone()
    } else {
        live.current.clone()
    };
    let former = if current == live.current {
        live.former.clone()
    } else {
        Some(live.current.clone())
    };
    Choice { current, former }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// A letter for the template's hash, a digit for the operator's image.
    fn origin(text: &str) -> Origin {
        let (hash, image) = text.split_at(1);
        Origin {
            hash: hash.to_owned(),
            image: image.to_owned(),
        }
    }

    #[test]
    fn a_newer_operator_recreates_nothing_without_approval() {
        // Current and former template before; whether the cause differs; whether the update is approved; current and former template after
        // operator 2 has built `a`.
        let table = [
            (("a2", ""), false, false, ("a2", "")),
            // Only the image differs.
            (("a1", ""), false, false, ("a1", "")),
            (("a1", ""), true, false, ("a1", "")),
            (("a1", ""), false, true, ("a2", "a1")),
            // The operator builds another template from the same spec.
            (("b1", ""), false, false, ("b1", "")),
            (("b1", ""), false, true, ("a2", "b1")),
            // The spec has changed, with the operator or later.
            (("b1", ""), true, false, ("a2", "b1")),
            (("b2", ""), true, false, ("a2", "b2")),
            // A change that came with the newer operator is reverted halfway.
            (("b2", "a1"), true, false, ("a1", "b2")),
            // The earlier operator returns halfway.
            (("b3", "a2"), false, false, ("a2", "b3")),
        ];
        let template = PodTemplateSpec::default();
        for (before, is_caused, updates, expected) in table {
            let optional = |text: &str| (!text.is_empty()).then(|| origin(text));
            let live = LivePods {
                template: &template,
                current: origin(before.0),
                former: optional(before.1),
                cause: None,
                is_untouched: true,
            };
            let terms = Terms {
                image: "2",
                updates,
                is_spec_new: false,
            };
            let choice = choose(Some(&live), terms, is_caused, &origin("a2"));
            assert_eq!(
                (choice.current, choice.former),
                (origin(expected.0), optional(expected.1)),
                "{before:?}, other cause: {is_caused}, approved: {updates}"
            );
        }
    }

    fn labelled(label: &str) -> PodTemplateSpec {
        serde_json::from_value(json!({"metadata": {"labels": {"by": label}}})).unwrap()
    }

    /// The template that the operator with this image chooses while the spec stays the same.
    fn rebuilt(live: Option<&LivePods<'_>>, image: &str, updates: bool) -> ChosenTemplate {
        let terms = Terms {
            image,
            updates,
            is_spec_new: false,
        };
        ChosenTemplate::new(live, terms, "spec".to_owned(), labelled(image))
    }

    #[test]
    fn an_update_that_waits_changes_no_pods() {
        let before = rebuilt(None, "1", false);
        assert!(!is_offered(&before.annotations));
        let live = LivePods::of(&before.annotations, &before.template, true);
        let waits = rebuilt(Some(&live), "2", false);
        assert!(waits.is_held_back && is_offered(&waits.annotations));
        assert_eq!(waits.template, before.template);
        let edited = labelled("by hand");
        let live = LivePods::of(&waits.annotations, &edited, true);
        assert_eq!(rebuilt(Some(&live), "2", false).template, labelled("2"));
        let live = LivePods::of(&waits.annotations, &waits.template, true);
        assert_eq!(rebuilt(Some(&live), "2", true).template, labelled("2"));
    }

    #[test]
    fn a_workload_without_annotations_is_not_new() {
        let template = labelled("earlier");
        let mut annotations = BTreeMap::new();
        for _ in 0..2 {
            let live = LivePods::of(&annotations, &template, true);
            let waits = rebuilt(Some(&live), "2", false);
            assert!(waits.is_held_back && is_offered(&waits.annotations));
            assert_eq!(waits.template, template);
            assert_eq!(Origin::of(&waits.annotations).unwrap().image, EARLIER_OPERATOR);
            annotations = waits.annotations;
        }
        let live = LivePods::of(&annotations, &template, true);
        assert_eq!(rebuilt(Some(&live), "2", true).template, labelled("2"));
    }

    #[test]
    fn only_a_changed_address_recreates_pods_without_approval() {
        // The address in the live pods and the present one; whether the pods stay as they are until the update is approved.
        for (before, now, waits) in [
            (Some("10.0.0.1"), "10.0.0.1", false),
            (Some("10.0.0.1"), "10.0.0.2", false),
            // An earlier operator has created them.
            (None, "10.0.0.1", true),
        ] {
            let pods = |address: Option<&str>| -> PodTemplateSpec {
                let aliases = address.map(|ip| json!([{"ip": ip, "hostnames": ["blue-zk-0"]}]));
                serde_json::from_value(json!({"spec": {"containers": [], "hostAliases": aliases}})).unwrap()
            };
            let terms = Terms {
                image: "1",
                updates: false,
                is_spec_new: false,
            };
            let earlier = ChosenTemplate::new(None, terms, String::new(), pods(before));
            let live = LivePods::of(&earlier.annotations, &earlier.template, true);
            let chosen = ChosenTemplate::new(Some(&live), terms, String::new(), pods(Some(now)));
            assert_eq!(chosen.is_held_back, waits, "{before:?} {now}");
            assert_eq!(
                chosen.template,
                if waits { pods(before) } else { pods(Some(now)) }
            );
        }
    }
}
