//! Kubernetes' syntax for labels and annotations.

/// Whether a label can have this value, and it is not empty.
pub fn is_label_value(value: &str) -> bool {
    value.len() <= 63 && is_segment(value, "-_.")
}

/// Whether an annotation can have this name: an optional domain and a slash, followed by a valid label value.
pub fn is_annotation_name(name: &str) -> bool {
    let (domain, name) = name.split_once('/').unwrap_or(("any", name));
    let is_domain = domain.len() <= 253 && domain.split('.').all(|label| is_segment(label, "-"));
    is_domain && is_label_value(name)
}

/// Whether a text consists of letters and digits, with this punctuation only between them.
fn is_segment(text: &str, punctuation: &str) -> bool {
    let is_end = |c: char| c.is_ascii_alphanumeric();
    let is_allowed = |c| is_end(c) || punctuation.contains(c);
    text.starts_with(is_end) && text.ends_with(is_end) && text.chars().all(is_allowed)
}
