//! Finds what went wrong if only the end of the run shows it: a consumer skipped a record, a record was appended behind a
//! later one, or an application processed a record again.

use trial_model::{
    event::{Event, Payload, ReplicaRole},
    units::{NodeId, Offset, TopicPartition},
};
use trial_sim::{
    check::{Finding, Violation},
    trace::names::RunNames,
};

use super::{Mistake, Place, Wrong};
use crate::explain::record::CausalTrace;

/// An event that shows a mistake, with its position, and the position of the earlier event that it contradicts.
struct Shown<'a> {
    nth: usize,
    node: NodeId,
    event: &'a Event,
    against: Option<usize>,
}

/// The position of the event that shows the mistake.
pub(in crate::explain) fn place(record: &CausalTrace, violation: &Violation) -> Option<usize> {
    shown(record, violation).map(|shown| shown.nth)
}

/// A skip that no decision of another node can explain.
pub(super) fn proven(record: &CausalTrace, names: &RunNames, violation: &Violation) -> Option<Wrong> {
    let is_skip = violation.finding == Finding::ConsumerSkipsRecord;
    let was_fetched = is_skip && is_inside_batch(record, violation.partition?, violation.offset?);
    was_fetched.then(|| wrong(record, names, violation)).flatten()
}

/// The mistake, in words.
pub(super) fn wrong(record: &CausalTrace, names: &RunNames, violation: &Violation) -> Option<Wrong> {
    let Shown { nth, node, event, against } = shown(record, violation)?;
    let (id, first) = (violation.partition?, violation.offset?);
    let (by, part) = (names.node_name(node), names.partition_name(id));
    let (mistake, what, but, mark) = match event {
        Event::Delivered { offset, .. } => (
            Mistake::SkippedRecords,
            format!("{by} read @{offset} of {part}"),
            format!("its next offset was @{first}"),
            format!("it skips @{first}"),
        ),
        Event::Appended { .. } => {
            let before = against.and_then(|nth| match record.entries[nth].event()?.1 {
                Event::Appended { base, .. } => Some(*base),
                _ => None,
            })?;
            let sender = violation.node.map(|node| names.node_name(node)).unwrap_or_default();
            (
                Mistake::AppendedOutOfOrder,
                format!("{by} appended a record of {sender} to {part}, @{first}"),
                format!("{sender} sent it before the one @{before}"),
                format!("sent before @{before}"),
            )
        }
        _ => {
            let at = against.map(|nth| record.entries[nth].at)?;
            (
                Mistake::ProcessedAgain,
                format!("{by} processed {part} @{first} again"),
                format!("it has had a result since {at}s"),
                "it has a result already".to_string(),
            )
        }
    };
    let (at, place) = (record.entries[nth].at, Place::Entry(nth));
    Some(Wrong { mistake, place, at, node, partition: Some(id), what, but, mark, against })
}

fn shown<'a>(record: &'a CausalTrace, violation: &Violation) -> Option<Shown<'a>> {
    let (id, offset) = (violation.partition?, violation.offset?);
    match violation.finding {
        Finding::ConsumerSkipsRecord => skipped(record, violation.node?, id, offset),
        Finding::AckedRecordGone => unread(record, id, offset),
        Finding::SentInOtherOrder => out_of_order(record, violation.node?, id, offset),
        Finding::TwoResults => again(record, id, offset),
        _ => None,
    }
}

/// The first record that the consumer read instead of the one at `next`.
fn skipped(record: &CausalTrace, reader: NodeId, id: TopicPartition, next: Offset) -> Option<Shown<'_>> {
    let mut position = None;
    record.entries.iter().enumerate().find_map(|(nth, entry)| {
        let (node, event) = entry.event().filter(|(node, _)| *node == reader)?;
        match event {
            Event::PositionMoved { partition, to, .. } if *partition == id => position = Some(*to),
            Event::Delivered { partition, offset, .. } if *partition == id => {
                let expected = position.replace(offset.next());
                if expected == Some(next) && *offset > next {
                    return Some(Shown { nth, node, event, against: None });
                }
            }
            _ => {}
        }
        None
    })
}

/// The last reader of a partition, the audit, has passed over a record that the log has.
fn unread(record: &CausalTrace, id: TopicPartition, missed: Offset) -> Option<Shown<'_>> {
    let (last_reader, _) =
        latest_about(record, id).find(|(_, event)| matches!(event, Event::Delivered { .. }))?;
    skipped(record, last_reader, id, missed).filter(|_| is_inside_batch(record, id, missed))
}

/// Whether a consumer that got the record before `offset` got this one, too: both are in one batch, which was never compacted.
fn is_inside_batch(record: &CausalTrace, id: TopicPartition, offset: Offset) -> bool {
    let base = latest_about(record, id).find_map(|(_, event)| match event {
        Event::Appended { base, end, .. } if (*base..*end).contains(&offset) => Some(*base),
        _ => None,
    });
    base.is_some_and(|base| base < offset)
        && !latest_about(record, id).any(|(_, it)| matches!(it, Event::LogCleaned { .. }))
}

/// The events about a partition, the latest first.
fn latest_about(record: &CausalTrace, id: TopicPartition) -> impl Iterator<Item = (NodeId, &Event)> {
    record.entries.iter().rev().filter_map(|it| it.event()).filter(move |(_, it)| it.partition() == Some(id))
}

/// The append of the record at `late`, which stands behind a record that its producer sent later.
fn out_of_order(record: &CausalTrace, sender: NodeId, id: TopicPartition, late: Offset) -> Option<Shown<'_>> {
    let sent: Vec<&Payload> = record
        .entries
        .iter()
        .filter_map(|entry| match entry.event()? {
            (node, Event::RecordSent { partition, value, .. }) if node == sender && *partition == id => {
                Some(value)
            }
            _ => None,
        })
        .collect();
    let order = |value: &Payload| sent.iter().position(|other| *other == value);
    let mut read: Vec<(Offset, usize)> = Vec::new();
    for entry in &record.entries {
        if let Some((_, Event::Delivered { partition, offset, value, .. })) = entry.event()
            && *partition == id
            && *offset <= late
            && let Some(nth) = order(value)
        {
            read.push((*offset, nth));
        }
    }
    let (_, own) = *read.iter().find(|(offset, _)| *offset == late)?;
    let (before, _) = *read.iter().filter(|(_, nth)| *nth > own).max_by_key(|(offset, _)| *offset)?;
    let append = |of: Offset| {
        record.entries.iter().enumerate().find_map(|(nth, entry)| match entry.event()? {
            (node, event @ Event::Appended { partition, role: ReplicaRole::Leader, base, end, .. })
                if *partition == id && (*base..*end).contains(&of) =>
            {
                Some((nth, node, event))
            }
            _ => None,
        })
    };
    let (nth, node, event) = append(late)?;
    Some(Shown { nth, node, event, against: append(before).map(|(nth, ..)| nth) })
}

/// The second time that an application processed the record at `offset`.
fn again(record: &CausalTrace, id: TopicPartition, offset: Offset) -> Option<Shown<'_>> {
    let mut times = record.entries.iter().enumerate().filter_map(|(nth, entry)| match entry.event()? {
        (node, event @ Event::RecordForwarded { partition, offset: of, .. })
            if (*partition, *of) == (id, offset) =>
        {
            Some((nth, node, event))
        }
        _ => None,
    });
    let (first, ..) = times.next()?;
    let (nth, node, event) = times.next()?;
    Some(Shown { nth, node, event, against: Some(first) })
}
