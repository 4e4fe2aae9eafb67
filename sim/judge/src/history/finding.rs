//! Finds a record that a client has sent: by the number that the application gave it, or by its value, also under
//! another topic of the same name.

use trial_model::{
    event::{Payload, RecordTag},
    units::{NodeId, Offset, TopicId, TopicPartition},
};

use super::{History, SendOutcome, SentRecord};
use crate::state::Lookup;
pub use trial_trace::NAMED;

/// The value of a record, such as `p1/000042`: the text before the slash, and the number behind it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Value {
    /// The index of the text in `History::prefixes`.
    prefix: u32,
    /// The number of digits; 0 if the value does not have this form.
    width: u8,
    number: u64,
}

/// The `width` of the value of an `input`. Its `number` is the id.
const OF_INPUT: u8 = u8::MAX;

/// Finds records by number. Most numbers count up from 0 and index a list. Only numbers far beyond need a hash map.
#[derive(Clone, Debug, Default)]
pub(super) struct RecordIndex {
    /// The record's index plus one for each small number; 0 if there is none.
    close: Vec<u32>,
    /// The record's index for numbers far beyond those.
    far: Lookup<u64, u32>,
}

impl RecordIndex {
    /// How far a number may be beyond the known ones and still go into `close`.
    const LEAP: u64 = 256;

    pub(super) fn get(&self, number: u64) -> Option<u32> {
        match usize::try_from(number).ok().and_then(|at| self.close.get(at)) {
            Some(0) | None => self.far.get(&number).copied(),
            Some(place) => Some(place - 1),
        }
    }

    pub(super) fn set(&mut self, number: u64, place: u32) {
        let known = self.close.len() as u64;
        if number < known {
            self.close[number as usize] = place + 1;
        } else if number - known < RecordIndex::LEAP {
            self.close.resize(number as usize, 0);
            self.close.push(place + 1);
        } else {
            self.far.insert(number, place);
        }
    }
}

impl History {
    /// A value as text, without its padding: `"p1/001226"`. `…` marks one that goes on.
    pub fn show(&self, value: Value) -> String {
        let prefix = self
            .prefixes
            .get(value.prefix as usize)
            .map_or("".into(), |bytes| String::from_utf8_lossy(bytes));
        let cut = if self.cut_prefixes.binary_search(&value.prefix).is_ok() { "…" } else { "" };
        match value.width {
            0 => format!("\"{prefix}{cut}\""),
            OF_INPUT => format!("id {}", value.number),
            width => format!("\"{prefix}/{:0width$}{cut}\"", value.number, width = usize::from(width)),
        }
    }

    /// The record with this payload. All topics are searched.
    pub fn find(&self, payload: &Payload) -> Option<u32> {
        let (prefix, width, number) = History::split(payload);
        let kinds = self.by_value.get(*self.by_prefix.get(prefix)? as usize)?;
        kinds.iter().filter(|(_, of, _)| *of == width).find_map(|(.., records)| records.get(number))
    }

    /// Splits a value into the text before the first slash, the number of digits behind it, and their number. A value of
    /// another form is identified by its first bytes.
    #[inline]
    fn split(payload: &Payload) -> (&[u8], u8, u64) {
        let bytes = &payload.0[..payload.0.len().min(NAMED)];
        let named = bytes.iter().position(|byte| *byte == b'/').and_then(|slash| {
            let digits = bytes[slash + 1..].iter().take_while(|byte| byte.is_ascii_digit()).take(18).count();
            (digits > 0).then_some((slash, digits))
        });
        match named {
            Some((slash, digits)) => {
                let number = bytes[slash + 1..][..digits]
                    .iter()
                    .fold(0, |sum, byte| sum * 10 + u64::from(byte - b'0'));
                (&bytes[..slash], digits as u8, number)
            }
            None => (bytes, 0, 0),
        }
    }

    /// The value that a payload has. Its prefix is added if it is new.
    pub(super) fn value(&mut self, payload: &Payload) -> Value {
        let (prefix, width, number) = History::split(payload);
        let prefix = match self.by_prefix.get(prefix) {
            Some(at) => *at,
            None => {
                let at = self.prefixes.len() as u32;
                let goes_on = |next: &u8| next.is_ascii_alphanumeric() || b"+-/=_".contains(next);
                if prefix.len() == NAMED
                    || payload.0.get(prefix.len() + 1 + usize::from(width)).is_some_and(goes_on)
                {
                    self.cut_prefixes.push(at);
                }
                self.prefixes.push(prefix.to_vec());
                self.by_value.push(Vec::new());
                self.by_prefix.insert(prefix.to_vec(), at);
                at
            }
        };
        Value { prefix, width, number }
    }

    /// The value of the input with this id. Consumers' records with the same bytes have it, too.
    pub(super) fn input_value(&mut self, id: u64, payload: &Payload) -> Value {
        let value = Value { width: OF_INPUT, number: id, ..self.value(&Payload::default()) };
        self.inputs.insert(payload.0.clone(), value);
        value
    }

    /// The records of a producer with `input`, each with its id, in the order of sending.
    pub fn inputs_of(&self, node: NodeId) -> impl Iterator<Item = (u64, &SentRecord)> {
        let own = self.records.iter().filter(move |it| it.node == node && it.value.width == OF_INPUT);
        own.map(|it| (it.value.number, it))
    }

    /// The record to which the client gave this number.
    pub(crate) fn record_of(&self, node: NodeId, tag: RecordTag) -> Option<&SentRecord> {
        self.tagged(node, tag.0).map(|at| &self.records[at as usize])
    }

    /// The index of the record to which the client gave this number.
    pub fn index_of(&self, node: NodeId, tag: RecordTag) -> Option<u32> {
        self.tagged(node, tag.0)
    }

    /// The record with this tag.
    pub(super) fn tagged(&self, node: NodeId, tag: u64) -> Option<u32> {
        self.by_tag.get(node.nth() as usize)?.get(tag)
    }

    /// The record with this value that was sent to the topic.
    pub(super) fn valued(&self, topic: TopicId, value: Value) -> Option<u32> {
        let mut kinds = self.by_value.get(value.prefix as usize)?.iter();
        kinds.find(|(of, width, _)| (*of, *width) == (topic, value.width))?.2.get(value.number)
    }

    /// Whether one partition's topic was deleted and the other's created under the same name. Clients know topics by
    /// name. Until all brokers have heard of the change, clients may go back and forth between the two.
    pub(crate) fn are_namesakes(&self, one: TopicPartition, other: TopicPartition) -> bool {
        if one.topic == other.topic || one.partition != other.partition || !self.renewed {
            return false;
        }
        let of = |topic| self.topics.iter().find(|(known, _)| *known == topic).map(|(_, name)| name);
        of(one.topic).is_some_and(|name| of(other.topic) == Some(name))
    }

    /// Whether another topic has had the same name.
    pub(super) fn has_namesake(&self, id: TopicPartition) -> bool {
        let name = self.topics.iter().find(|(topic, _)| *topic == id.topic).map(|(_, name)| name);
        self.renewed && self.topics.iter().filter(|(_, known)| Some(known) == name).count() > 1
    }

    /// Finds a record with this value that was sent to another topic with the same name. A producer that knows its
    /// topic by name sends again to the new id. Records that were acknowledged or failed are not sent again. But before
    /// `transaction.version` 2 a transactional producer names only the topic, and does not know which one has acknowledged
    /// the record. And its first attempt may arrive at the new topic after the old one has acknowledged the second.
    ///
    /// Any producer may also try the new topic, learn of the old one again from a broker that lags, and get its
    /// acknowledgement there.
    pub(super) fn find_in_namesakes(
        &mut self,
        id: TopicPartition,
        value: Value,
        offset: Offset,
    ) -> Option<u32> {
        let former: Vec<TopicId> = self.topics.iter().map(|(topic, _)| *topic).collect();
        let at = former.into_iter().rev().find_map(|topic| {
            let at = self.valued(topic, value)?;
            let sent = &self.records[at as usize];
            let open = matches!(sent.outcome, SendOutcome::InFlight | SendOutcome::Unknown);
            let is_newer = topic < id.topic && sent.outcome == SendOutcome::Acked;
            let has_tried = is_newer && self.learned.get(&(sent.node, id)).is_some_and(|at| *at < sent.told);
            let by_name = sent.transaction.is_some() && (sent.acked_at == Some(offset) || is_newer);
            ((open || has_tried || by_name)
                && self.are_namesakes(id, self.partitions[sent.place as usize].id))
            .then_some(at)
        })?;
        let sent = &mut self.records[at as usize];
        if sent.outcome == SendOutcome::Acked && sent.acked_at != Some(offset) {
            // The acknowledgement says nothing about the new topic.
            (sent.outcome, sent.acked_at) = (SendOutcome::Unknown, None);
        }
        self.follow(at, id);
        Some(at)
    }

    /// The record was finally sent to `id`, whose topic has the same name as the first one.
    pub(super) fn follow(&mut self, at: u32, id: TopicPartition) {
        let place = self.place(id);
        let sent = &mut self.records[at as usize];
        (sent.place, sent.read_at, sent.audited, sent.read_as_committed) = (place, None, false, false);
        let value = sent.value;
        if sent.outcome == SendOutcome::InFlight {
            self.partitions[place as usize].pending.push_back(at);
        }
        self.name_value(id.topic, value, at);
    }

    pub(super) fn name_value(&mut self, topic: TopicId, value: Value, at: u32) {
        let kinds = &mut self.by_value[value.prefix as usize];
        match kinds.iter_mut().find(|(of, width, _)| (*of, *width) == (topic, value.width)) {
            Some((.., records)) => records.set(value.number, at),
            None => {
                let mut records = RecordIndex::default();
                records.set(value.number, at);
                kinds.push((topic, value.width, records));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_index_finds_small_and_large_numbers() {
        let mut numbered = RecordIndex::default();
        for (number, place) in [(3, 0), (1 << 40, 1), (4, 2), (3, 7), (900, 4), (u64::MAX, 5)] {
            numbered.set(number, place);
        }
        let found: Vec<_> = [0, 3, 4, 900, 1 << 40, u64::MAX, 5].map(|number| numbered.get(number)).into();
        assert_eq!(found, [None, Some(7), Some(2), Some(4), Some(1), Some(5), None]);
        // A large number is still found when the small ones have reached it.
        (5..=900).for_each(|number| numbered.set(number, 9));
        assert_eq!((numbered.get(900), numbered.get(899), numbered.close.len()), (Some(9), Some(9), 901));
    }
}
