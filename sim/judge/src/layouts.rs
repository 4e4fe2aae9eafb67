//! The layouts of the values in Kafka's internal topics. They share no code with the model, whose readers skip what they do
//! not need.
//!
//! A digit is a number of so many bytes, `u` a UUID, `s` a string, `b` bytes, `t` tagged fields, and `[..]` an array. A layout
//! with tagged fields has compact lengths (KIP-482).

use trial_model::{
    group::OFFSETS_TOPIC, protocol::share::SHARE_STATE_TOPIC, transaction::TRANSACTIONS_TOPIC,
};

fn layout(topic: &str, kind: i16, version: i16) -> Option<&'static str> {
    Some(match (topic, kind, version) {
        (OFFSETS_TOPIC, 1, 1) => "8s88",
        (OFFSETS_TOPIC, 1, 3) => "84s8",
        (OFFSETS_TOPIC, 1, 4) => "84s8t",
        (OFFSETS_TOPIC, 2, 3) => "s4ss8[ssss44bb]",
        (OFFSETS_TOPIC, 2, 4) => "s4ss8[ssss44bbt]t",
        (OFFSETS_TOPIC, 3 | 6 | 12, 0) => "4t",
        (OFFSETS_TOPIC, 5, 0) => "ssss[s]s4st",
        (OFFSETS_TOPIC, 7 | 13, 0) => "[u[4]t]t",
        (OFFSETS_TOPIC, 8, 0) => "441[u[4]t][u[4]t]t",
        (OFFSETS_TOPIC, 10, 0) => "sss[s]t",
        (OFFSETS_TOPIC, 11, 0) => "48t",
        (OFFSETS_TOPIC, 14, 0) => "441[u[4]t]t",
        (OFFSETS_TOPIC, 15, 0) => "[us[4]t][us[4]t][ust]t",
        (OFFSETS_TOPIC, 16, 0) => "[s]88t",
        (TRANSACTIONS_TOPIC, 0, 0) => "8241[s[4]]88",
        (TRANSACTIONS_TOPIC, 0, 1) => "8241[s[4]t]88t",
        (SHARE_STATE_TOPIC, 0, 0) => "444888[8812t]t",
        (SHARE_STATE_TOPIC, 1, 0) => "448[8812t]t",
        _ => return None,
    })
}

/// Whether a record of an internal topic has exactly the fields of its kind and version.
pub(crate) fn is_well_formed(topic: &str, key: &[u8], value: &[u8]) -> bool {
    let (Some(kind), Some((version, rest))) = (key.first_chunk(), value.split_first_chunk()) else {
        return false;
    };
    layout(topic, i16::from_be_bytes(*kind), i16::from_be_bytes(*version)).is_some_and(|layout| {
        let mut fields = Fields { rest, is_compact: layout.ends_with('t') };
        fields.skip_all(layout.as_bytes()).is_some() && fields.rest.is_empty()
    })
}

struct Fields<'a> {
    rest: &'a [u8],
    is_compact: bool,
}

impl<'a> Fields<'a> {
    fn take(&mut self, count: usize) -> Option<&'a [u8]> {
        let (taken, rest) = self.rest.split_at_checked(count)?;
        self.rest = rest;
        Some(taken)
    }

    fn varint(&mut self) -> Option<usize> {
        let last = self.rest.iter().take(4).position(|it| *it < 0x80)?;
        Some(self.take(last + 1)?.iter().rev().fold(0_usize, |sum, it| (sum << 7) | usize::from(it & 0x7f)))
    }

    /// Null counts as empty.
    fn length(&mut self, width: usize) -> Option<usize> {
        if self.is_compact {
            return Some(self.varint()?.saturating_sub(1));
        }
        let bytes = self.take(width)?;
        Some(if bytes[0] == 0xff {
            0
        } else {
            bytes.iter().fold(0_usize, |sum, it| (sum << 8) | usize::from(*it))
        })
    }

    fn skip_all(&mut self, mut layout: &[u8]) -> Option<()> {
        while let Some((field, rest)) = layout.split_first() {
            layout = rest;
            let size = match *field {
                b'u' => 16,
                b's' => self.length(2)?,
                b'b' => self.length(4)?,
                b't' => {
                    for _ in 0..self.varint()? {
                        let (_tag, size) = (self.varint()?, self.varint()?);
                        self.take(size)?;
                    }
                    continue;
                }
                b'[' => {
                    let mut depth = 1;
                    let end = rest.iter().position(|it| {
                        depth += i32::from(*it == b'[') - i32::from(*it == b']');
                        depth == 0
                    })?;
                    for _ in 0..self.length(4)? {
                        self.skip_all(&rest[..end])?;
                    }
                    layout = &rest[end + 1..];
                    continue;
                }
                digit => usize::from(digit - b'0'),
            };
            self.take(size)?;
        }
        Some(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_has_no_byte_too_few_or_too_many() {
        // A target assignment with partition 5 of one topic, and one byte more.
        let value = [&[0, 0, 2][..], &[7; 16], &[2, 0, 0, 0, 5, 0, 0, 0]].concat();
        let fitting = (0..=value.len()).filter(|end| is_well_formed(OFFSETS_TOPIC, &[0, 7], &value[..*end]));
        assert_eq!(fitting.collect::<Vec<_>>(), [value.len() - 1]);
    }
}
