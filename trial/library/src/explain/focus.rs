//! What a violation is about: the partition, the record, the group and the nodes.

use trial_model::{
    event::Event,
    units::{GroupId, NodeSet, Offset, TopicPartition},
};
use trial_sim::check::{Finding, Violation};

use super::{blame, record::CausalTrace};

/// The subject of a violation. An explanation looks for events about the same subject.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Focus {
    /// The partition, if the violation is about one. The metadata log counts as a partition.
    pub partition: Option<TopicPartition>,
    /// The offset of the record, if the violation is about one.
    pub offset: Option<Offset>,
    /// The consumer group, if the violation is about one.
    pub group: Option<GroupId>,
    /// The nodes that the violation names.
    pub nodes: NodeSet,
    /// The position in the trace of the event at which the check noticed the violation. A lost record may have no such
    /// event: then `missed_at` chooses another.
    pub anchor: Option<usize>,
}

impl Focus {
    /// What `violation` is about.
    pub(super) fn of(record: &CausalTrace, violation: &Violation) -> Focus {
        let anchor = blame::noticed(record, violation).or_else(|| blame::shown(record, violation));
        let offset = violation.offset;
        let offset = offset.or_else(|| anchor.and_then(|entry| offset_of(record.entries[entry].event()?.1)));
        let mut nodes = violation.named.clone();
        if let Some((node, _)) = anchor.and_then(|entry| record.entries[entry].event()) {
            nodes.insert(node);
        }
        let partition = violation.partition;
        let group = anchor.and_then(|entry| record.entries[entry].event()?.1.group().cloned());
        let group = group.or_else(|| violation.group.clone());
        // Only the end of the run shows that records were late.
        let is_late = matches!(violation.finding, Finding::AcknowledgementsTooLate | Finding::GroupLags);
        let anchor = anchor.or_else(|| missed_at(record, partition, offset).filter(|_| !is_late));
        Focus { partition, offset, group, nodes, anchor }
    }
}

/// For an acknowledged record that was lost: the event at which a consumer first read that offset or a later one. Of
/// several consumers, the one with the latest such read counts. If no consumer read that far: the acknowledgement of
/// the record.
fn missed_at(
    record: &CausalTrace,
    partition: Option<TopicPartition>,
    offset: Option<Offset>,
) -> Option<usize> {
    let (id, at) = (partition?, offset?);
    let there = |event: &Event| match event {
        Event::Delivered { partition, offset, .. } => *partition == id && *offset >= at,
        _ => false,
    };
    let acked = record.entries.iter().rposition(|entry| {
        matches!(entry.event(), Some((_, Event::RecordAcked { partition, offset: Some(offset), .. }))
            if *partition == id && *offset == at)
    })?;
    let after = &record.entries[acked..];
    let read = after.iter().rposition(|entry| entry.event().is_some_and(|(_, event)| there(event)));
    // The first record that this consumer read at or after the offset.
    let reader = read.and_then(|nth| after[nth].event()).map(|(node, _)| node);
    let first = after
        .iter()
        .position(|entry| entry.event().is_some_and(|(node, event)| Some(node) == reader && there(event)));
    Some(first.map_or(acked, |nth| acked + nth))
}

/// The offset of the record that an event is mainly about, if there is one.
pub fn offset_of(event: &Event) -> Option<Offset> {
    match event {
        Event::HighWatermarkAdvanced { to, .. } => to.before(),
        Event::Truncated { to, .. } => Some(*to),
        Event::Appended { base, .. } | Event::DuplicateAnswered { base, .. } => Some(*base),
        Event::Delivered { offset, .. } => Some(*offset),
        Event::RecordAcked { offset, .. } => *offset,
        Event::ReadServed { end, .. } => end.before(),
        Event::LeaderStarted { log_end, .. } => Some(*log_end),
        Event::ProduceAnswered { base, .. } => *base,
        _ => None,
    }
}
