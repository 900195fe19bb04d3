//! Fields of apps that others have written.

use serde::de::IgnoredAny;
use serde::{Deserialize, Deserializer};

/// Reads a field, which has its default if it is null or of another type. Use it with `deserialize_with`.
pub fn or_default<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(field: D) -> Result<T, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged)]
    enum Field<T> {
        Valid(T),
        Invalid(IgnoredAny),
    }
    Ok(match Field::deserialize(field)? {
        Field::Valid(value) => value,
        Field::Invalid(_) => T::default(),
    })
}

/// Reads a field, which has its default if it is null. Unlike [`or_default`], this needs no buffer.
pub(crate) fn nullable<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(
    field: D,
) -> Result<T, D::Error> {
    Option::deserialize(field).map(Option::unwrap_or_default)
}
