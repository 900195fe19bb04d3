//! Where a task runs or could run, as constraints see it.

use std::collections::BTreeMap;

use crate::mesos::{Attribute, Offer};

pub const REGION: &str = "@region";
pub const ZONE: &str = "@zone";

/// An agent's attributes, with `hostname`, `@hostname`, `@region` and `@zone`.
pub type Place = BTreeMap<String, String>;

/// The place of the agent that makes an offer.
pub fn of_offer(offer: &Offer) -> Place {
    of_agent(&offer.hostname, &offer.attributes, offer.fault_domain())
}

/// The place of an agent. `domain` is its region and its zone.
pub fn of_agent(hostname: &str, attributes: &[Attribute], domain: Option<(&str, &str)>) -> Place {
    let attributes = attributes.iter();
    let mut place: Place = attributes
        .filter_map(|it| Some((it.name.clone(), attribute_text(it)?)))
        .collect();
    let mut own = vec![("hostname", hostname), ("@hostname", hostname)];
    if let Some((region, zone)) = domain {
        own.extend([(REGION, region), (ZONE, zone)]);
    }
    place.extend(
        own.into_iter()
            .map(|(name, value)| (name.to_owned(), value.to_owned())),
    );
    place
}

/// `rack1`, `1.5`, `[1-2,4-4]` or `{a,b}`.
fn attribute_text(attribute: &Attribute) -> Option<String> {
    if let Some(text) = &attribute.text {
        return Some(text.value.clone());
    }
    if let Some(scalar) = attribute.scalar {
        return Some(number_text(scalar.value));
    }
    if let Some(ranges) = &attribute.ranges {
        let ranges = ranges
            .range
            .iter()
            .map(|range| format!("{}-{}", range.begin, range.end));
        return Some(format!("[{}]", ranges.collect::<Vec<_>>().join(",")));
    }
    let mut items = attribute.set.as_ref()?.item.clone();
    items.sort_unstable();
    Some(format!("{{{}}}", items.join(",")))
}

/// At most three decimals, as in Mesos.
pub fn number_text(number: f64) -> String {
    format!("{}", (number * 1000.0).round() / 1000.0)
}
