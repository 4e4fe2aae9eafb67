//! Which topics a program reads and writes, and so whether new records need it.

use std::collections::{BTreeMap, BTreeSet};

use trial_judge::wire::WireFact;
use trial_model::units::{Offset, TopicId, TopicPartition};
use trial_trace::names::RunNames;

use crate::programs::guest::Guest;

/// The topics whose records a program has got or sent, in all its lives.
#[derive(Default)]
pub struct UsedTopics {
    read: BTreeSet<TopicId>,
    written: BTreeSet<TopicId>,
    /// The end of what it has fetched.
    fetched: BTreeMap<TopicPartition, Offset>,
}

impl UsedTopics {
    /// Whether it has fetched further than `other` in a partition that both read.
    pub fn has_overtaken(&self, other: &UsedTopics) -> bool {
        other.fetched.iter().any(|(partition, end)| self.fetched.get(partition).is_some_and(|own| own > end))
    }

    pub fn note(&mut self, facts: &[WireFact], names: &RunNames) {
        for fact in facts {
            match fact {
                WireFact::Fetched { partition, offsets, .. } if !offsets.is_empty() => {
                    self.read.insert(partition.topic);
                    let end = self.fetched.entry(*partition).or_insert(offsets.end);
                    *end = offsets.end.max(*end);
                }
                WireFact::Shares { topics, .. } => {
                    self.read.extend(topics.iter().filter_map(|it| names.topic_named(it.as_str())));
                }
                WireFact::Sends { topic, .. } => {
                    self.written.insert(*topic);
                }
                _ => {}
            }
        }
    }
}

/// The programs that read the `fed` topics, or a topic that such a program writes.
pub fn consumers_of(mut fed: BTreeSet<TopicId>, guests: &[Guest]) -> Vec<&Guest> {
    loop {
        let consumers: Vec<&Guest> = guests.iter().filter(|it| !it.topics.read.is_disjoint(&fed)).collect();
        let known = fed.len();
        fed.extend(consumers.iter().flat_map(|it| &it.topics.written));
        if fed.len() == known {
            return consumers;
        }
    }
}
