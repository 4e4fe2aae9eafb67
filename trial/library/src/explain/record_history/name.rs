//! The name of a record, and how to find one in a failure.

use std::{collections::BTreeSet, fmt, str::FromStr};

use trial_model::{
    protocol::NamedPartition,
    units::{Offset, TopicPartition},
};
use trial_sim::{
    check::{Label, Violation},
    trace::names::{RunNames, is_internal},
};

/// A place in a partition: `orders-0@181`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordName {
    /// The partition.
    pub partition: NamedPartition,
    /// The offset.
    pub offset: Offset,
}

impl fmt::Display for RecordName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.partition, self.offset)
    }
}

impl FromStr for RecordName {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<RecordName, Self::Err> {
        let name = text.split_once('@').and_then(|(partition, offset)| {
            Some(RecordName::new(topic_and_number(partition.trim())?, offset.trim().parse().ok()?))
        });
        name.ok_or("expected TOPIC-PARTITION@OFFSET, such as orders-0@181")
    }
}

impl RecordName {
    fn new((topic, partition): (&str, u32), offset: u64) -> RecordName {
        RecordName { partition: NamedPartition { topic: topic.into(), partition }, offset: Offset(offset) }
    }

    /// The record that a check names, or the message of a program's failure.
    pub(crate) fn in_violation(violation: &Violation, names: &RunNames) -> Option<RecordName> {
        if let (Some(id), Some(offset)) = (violation.partition, violation.offset) {
            let topic = names.topic(id.topic).filter(|it| !is_internal(it.as_str()))?;
            return Some(RecordName::new((topic.as_str(), id.partition), offset.0));
        }
        violation.evidence.failure.as_ref()?;
        // The last printed lines may be about any record.
        let causes = violation.lines.iter().filter(|it| it.0 == Label::Cause.text()).map(|it| &it.1);
        [&violation.headline].into_iter().chain(causes).find_map(|text| RecordName::in_text(text, names))
    }

    /// The first record of a text such as `orders-0@181`, `orders[0]@181` or `orders/0/181`. Otherwise the text needs exactly
    /// one partition and one `offset`: `orders-0 at offset 181`, `topic=orders, partition=0, offset=181`.
    pub(super) fn in_text(text: &str, names: &RunNames) -> Option<RecordName> {
        let known: Vec<_> = names.topics().map(|it| it.1).filter(|it| !is_internal(it.as_str())).collect();
        let known: BTreeSet<&str> = known.iter().map(|it| it.as_str()).collect();
        let text = text.replace("..", " ");
        let words = words(&text);
        let after =
            |nth: usize, gaps: &[&str]| words.get(nth + 1).filter(|it| gaps.contains(&it.0)).map(|it| it.1);
        let mut partitions = BTreeSet::new();
        for (nth, (_, word)) in words.iter().enumerate() {
            let apart =
                after(nth, &["[", " [", "/", ":"]).and_then(|it| Some(((*word, it.parse().ok()?), nth + 1)));
            let mut spellings = apart.into_iter().chain(topic_and_number(word).map(|it| (it, nth)));
            let Some((partition, last)) = spellings.find(|((topic, _), _)| known.contains(topic)) else {
                continue;
            };
            let offset = after(last, &["@", " @", " @ ", "]@", "] @", "] @ ", "/", ":"]);
            match offset.and_then(|it| it.parse().ok()) {
                Some(offset) => return Some(RecordName::new(partition, offset)),
                None => partitions.insert(partition),
            };
        }
        let values = |key: &'static str| {
            let is_assignment = |gap: &str| gap.chars().all(|it| " =:'\"".contains(it));
            let pairs = words
                .windows(2)
                .filter(move |it| it[0].1.eq_ignore_ascii_case(key) && is_assignment(it[1].0));
            pairs.map(|it| it[1].1)
        };
        for number in values("partition").filter_map(|it| it.parse().ok()) {
            let topic = match values("topic").next() {
                Some(_) => only(values("topic")).filter(|it| known.contains(it)),
                None => only(known.iter().copied()),
            };
            partitions.insert((topic?, number));
        }
        Some(RecordName::new(only(partitions)?, only(values("offset").filter_map(|it| it.parse().ok()))?))
    }

    pub(super) fn is_in(&self, id: TopicPartition, names: &RunNames) -> bool {
        id.partition == self.partition.partition
            && names.topic(id.topic).as_ref() == Some(&self.partition.topic)
    }
}

fn topic_and_number(partition: &str) -> Option<(&str, u32)> {
    let (topic, number) = partition.rsplit_once('-').filter(|it| !it.0.is_empty())?;
    Some((topic, number.parse().ok()?))
}

/// The value, if all are equal.
fn only<T: PartialEq>(values: impl IntoIterator<Item = T>) -> Option<T> {
    let mut values = values.into_iter();
    values.next().filter(|first| values.all(|it| it == *first))
}

/// The words of a text, each after the gap before it. A word has the characters of a topic's name.
fn words(mut text: &str) -> Vec<(&str, &str)> {
    let begins_word = |it: char| it.is_alphanumeric() || "_-".contains(it);
    let mut words = Vec::new();
    while let Some(begin) = text.find(begins_word) {
        let (gap, rest) = text.split_at(begin);
        let word =
            rest.split(|it| !begins_word(it) && it != '.').next().unwrap_or(rest).trim_end_matches('.');
        words.push((gap, word));
        text = &rest[word.len()..];
    }
    words
}
