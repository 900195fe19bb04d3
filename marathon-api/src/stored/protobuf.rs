//! Reads single fields of protobuf messages.

/// The fields of a message, in their order.
#[derive(Debug, Default)]
pub struct Message<'a>(Vec<(u64, Field<'a>)>);

#[derive(Debug, Clone, Copy)]
enum Field<'a> {
    Number(u64),
    Bytes(&'a [u8]),
}

impl<'a> Message<'a> {
    /// `None` if the bytes are no message.
    pub fn parse(mut bytes: &'a [u8]) -> Option<Self> {
        let mut fields = Vec::new();
        while !bytes.is_empty() {
            let key = varint(&mut bytes)?;
            let field = match key & 7 {
                0 => Field::Number(varint(&mut bytes)?),
                1 => Field::Number(u64::from_le_bytes(bytes.split_off(..8)?.try_into().ok()?)),
                2 => {
                    let length = usize::try_from(varint(&mut bytes)?).ok()?;
                    Field::Bytes(bytes.split_off(..length)?)
                }
                5 => Field::Number(u32::from_le_bytes(bytes.split_off(..4)?.try_into().ok()?).into()),
                _ => return None,
            };
            fields.push((key >> 3, field));
        }
        Some(Self(fields))
    }

    /// The values of a repeated number. Those of a `double` are its bits.
    pub fn numbers(&self, number: u64) -> impl Iterator<Item = u64> {
        self.0.iter().filter_map(move |field| match *field {
            (found, Field::Number(value)) if found == number => Some(value),
            _ => None,
        })
    }

    /// The values of a repeated string or message.
    pub fn slices(&self, number: u64) -> impl Iterator<Item = &'a [u8]> {
        self.0.iter().filter_map(move |field| match *field {
            (found, Field::Bytes(value)) if found == number => Some(value),
            _ => None,
        })
    }

    /// The values of a repeated string.
    pub fn texts(&self, number: u64) -> impl Iterator<Item = String> {
        self.slices(number)
            .map(|text| String::from_utf8_lossy(text).into_owned())
    }

    /// The value of a number.
    pub fn number(&self, number: u64) -> Option<u64> {
        self.numbers(number).last()
    }

    /// The value of a string.
    pub fn text(&self, number: u64) -> Option<String> {
        self.texts(number).last()
    }

    /// A nested message.
    pub fn message(&self, number: u64) -> Option<Self> {
        Self::parse(self.slices(number).last()?)
    }
}

fn varint(bytes: &mut &[u8]) -> Option<u64> {
    let mut value = 0;
    for shift in (0..u64::BITS).step_by(7) {
        let byte = *bytes.split_off_first()?;
        value |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(value);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::stored::original::FENCE;

    #[test]
    fn fields_are_found_by_their_numbers() {
        let message = Message::parse(b"\x18\xac\x02\x0a\x02ab\x18\x01\x12\x02\x08\x07").unwrap();
        assert_eq!(message.numbers(3).collect::<Vec<_>>(), [300, 1]);
        assert_eq!(message.text(1).as_deref(), Some("ab"));
        assert_eq!(message.message(2).unwrap().number(1), Some(7));
        assert_eq!(message.number(1), None);
    }

    #[test]
    fn damaged_messages_and_the_fence_are_rejected() {
        for bytes in [&b"\x0a\x03ab"[..], b"\x08", b"\x09\x00", &[0xff; 11], FENCE] {
            assert!(Message::parse(bytes).is_none(), "{bytes:?}");
        }
    }
}
