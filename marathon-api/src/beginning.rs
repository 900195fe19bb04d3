//! Lists that are truncated while they are parsed.

use std::fmt::{Formatter, Result as Written};
use std::marker::PhantomData;
use std::ops::Deref;

use serde::de::{IgnoredAny, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};

/// The first `N` items of a list. The others are skipped while parsing: otherwise an answer with a million empty items could fill the
/// memory, because each needs much more than its two characters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Beginning<T, const N: usize>(Vec<T>);

impl<T, const N: usize> Default for Beginning<T, N> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<T, const N: usize> Deref for Beginning<T, N> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        &self.0
    }
}

impl<T, const N: usize> IntoIterator for Beginning<T, N> {
    type Item = T;
    type IntoIter = std::vec::IntoIter<T>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter()
    }
}

impl<'de, T: Deserialize<'de>, const N: usize> Deserialize<'de> for Beginning<T, N> {
    fn deserialize<D: Deserializer<'de>>(list: D) -> Result<Self, D::Error> {
        struct Items<T, const N: usize>(PhantomData<T>);
        impl<'de, T: Deserialize<'de>, const N: usize> Visitor<'de> for Items<T, N> {
            type Value = Beginning<T, N>;

            fn expecting(&self, f: &mut Formatter<'_>) -> Written {
                f.write_str("a list")
            }

            /// Marathon writes some empty lists as `null`.
            fn visit_unit<E>(self) -> Result<Self::Value, E> {
                Ok(Beginning::default())
            }

            fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Self::Value, A::Error> {
                let mut items = Vec::new();
                while items.len() < N {
                    match list.next_element()? {
                        Some(item) => items.push(item),
                        None => return Ok(Beginning(items)),
                    }
                }
                while list.next_element::<IgnoredAny>()?.is_some() {}
                Ok(Beginning(items))
            }
        }
        list.deserialize_any(Items(PhantomData))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rest_is_skipped() {
        for (list, expected) in [
            ("[]", &[][..]),
            ("null", &[]),
            ("[1]", &[1]),
            ("[1, 2]", &[1, 2]),
            ("[1, 2, {\"three\": []}, 4]", &[1, 2]),
        ] {
            let beginning: Beginning<i32, 2> = serde_json::from_str(list).unwrap();
            assert_eq!(&*beginning, expected, "{list}");
        }
    }
}
