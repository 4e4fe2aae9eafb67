//! Finds where a record had to wait, if its acknowledgement or its reader came too late.

use trial_model::{
    event::{Event, ReplicaRole},
    units::{NodeId, NodeSet, Offset, TopicPartition},
};
use trial_sim::{
    check::{Finding, Violation},
    judge::totals::queued::RecordWait,
    trace::names::RunNames,
};

use super::{
    Mistake, Place, Wrong,
    queues::{self, FencedInQueue},
};
use crate::{explain::record::CausalTrace, report::words::brief};

/// A moment in the life of a record.
struct Reached<'a> {
    nth: usize,
    node: NodeId,
    /// What happened to the record, after the name of the node.
    what: &'a str,
    /// The same, as the end of `3.1 s after …`.
    after: &'a str,
}

/// The longest wait of the record that the violation is about.
pub(in crate::explain) fn longest(
    record: &CausalTrace,
    names: &RunNames,
    violation: &Violation,
) -> Option<Wrong> {
    if violation.offset.is_none() {
        return refused(record, names, violation);
    }
    let (partition, offset) = (violation.partition?, violation.offset?);
    let life = match violation.finding {
        Finding::AcknowledgementsTooLate => life(record, partition, offset, None),
        Finding::GroupLags => life(record, partition, offset, Some(&violation.named)),
        _ => return None,
    };
    // No event shows when a program has read a record. The other steps need not be the long one.
    if violation.finding == Finding::GroupLags && !life.iter().any(|it| [READ, PROCESSED].contains(&it.what))
    {
        return None;
    }
    let took = |pair: &[Reached<'_>]| {
        let [from, to] = [&pair[0], &pair[1]].map(|it| record.entries[it.nth].at);
        to.0.saturating_sub(from.0)
    };
    let pair = life.windows(2).max_by_key(|pair| took(pair))?;
    let (from, to) = (&pair[0], &pair[1]);
    let waited = brief(took(pair));
    let held = held_back(record, partition, offset, from.nth..to.nth).filter(|_| to.what == READ);
    let history = queues::history(record);
    let wait = wait_of(record, partition, &life);
    let whole = record.entries[life[0].nth].at..record.entries[life[life.len() - 1].nth].at;
    let (because, mark) = match (held, wait.and_then(|wait| history.part_of(&wait))) {
        (Some(_), _) => (", when a transaction before it had ended".to_string(), String::new()),
        (None, Some(part)) => {
            let place = if part.queue >= part.handlers { "queue" } else { "handlers" };
            let whole = brief(whole.end.0.saturating_sub(whole.start.0));
            (format!(". It waited {whole}: {part}"), format!(", behind the {place} of {}", part.server))
        }
        (None, None) => (String::new(), String::new()),
    };
    let late = Wrong {
        mistake: Mistake::LostRecords,
        place: Place::Entry(to.nth),
        at: record.entries[to.nth].at,
        node: to.node,
        partition: Some(partition),
        what: format!(
            "{} {} {} @{offset}",
            names.node_name(to.node),
            to.what,
            names.partition_name(partition)
        ),
        but: format!("{waited} after {}{because}", from.after),
        mark: format!("{waited} later{mark}"),
        against: Some(held.unwrap_or(from.nth)),
    };
    let Some(fenced) = FencedInQueue::before(record, &history, partition, &whole) else { return Some(late) };
    let ([what, but, mark], at) = (fenced.words(names), record.entries[fenced.entry].at);
    let (place, node) = (Place::Entry(fenced.entry), fenced.controller);
    Some(Wrong { place, at, node, what, but, mark, against: None, ..late })
}

/// The first error that an application got in place of an acknowledgement.
fn refused(record: &CausalTrace, names: &RunNames, violation: &Violation) -> Option<Wrong> {
    if violation.finding != Finding::AcknowledgementsTooLate {
        return None;
    }
    record.entries.iter().enumerate().find_map(|(nth, entry)| match entry.event()? {
        (node, Event::RecordFailed { partition, error, .. }) if violation.named.contains(node) => {
            Some(Wrong {
                mistake: Mistake::LostRecords,
                place: Place::Entry(nth),
                at: entry.at,
                node,
                partition: *partition,
                what: format!("{} failed to send a record", names.node_name(node)),
                but: format!("the send failed with {error}"),
                mark: "the first failed send".into(),
                against: None,
            })
        }
        _ => None,
    })
}

/// The wait of a record with this life. `None` if it is not known when the record was sent.
fn wait_of(record: &CausalTrace, partition: TopicPartition, life: &[Reached<'_>]) -> Option<RecordWait> {
    let sent = life.first().filter(|it| it.what == SENT)?;
    let at = |it: &Reached<'_>| record.entries[it.nth].at;
    let reading = life.iter().find(|it| it.what == READ).map(|it| ([it.node].into_iter().collect(), at(it)));
    // A consumer can have the record once all replicas in sync have it.
    let acknowledged = life.iter().rfind(|it| ![READ, PROCESSED].contains(&it.what))?;
    Some(RecordWait { partition, producer: sent.node, sending: at(sent)..at(acknowledged), reading })
}

const SENT: &str = "sent";
const READ: &str = "read";
const PROCESSED: &str = "processed";

/// What happened to a record, from `send` until one of `readers` had processed it. Without them: until its acknowledgement.
fn life(
    record: &CausalTrace,
    id: TopicPartition,
    offset: Offset,
    readers: Option<&NodeSet>,
) -> Vec<Reached<'static>> {
    let events = || {
        let all = record.entries.iter().enumerate();
        let stated = all.filter_map(|(nth, entry)| entry.event().map(|(node, event)| (nth, node, event)));
        stated.filter(|(.., event)| event.partition() == Some(id))
    };
    let acked = events().find_map(|(nth, node, event)| match event {
        Event::RecordAcked { tag, offset: Some(at), .. } if *at == offset => Some((nth, node, *tag)),
        _ => None,
    });
    let sent = acked.and_then(|(_, producer, own)| {
        events().find_map(|(nth, node, event)| match event {
            Event::RecordSent { tag, .. } if (node, *tag) == (producer, own) => Some((nth, node)),
            _ => None,
        })
    });
    let appended = events().find_map(|(nth, node, event)| match event {
        Event::Appended { role: ReplicaRole::Leader, base, end, .. } => {
            (*base..*end).contains(&offset).then_some((nth, node))
        }
        _ => None,
    });
    let committed = events().find_map(|(nth, node, event)| match event {
        Event::HighWatermarkAdvanced { from, to, .. } => {
            (*from..*to).contains(&offset).then_some((nth, node))
        }
        _ => None,
    });
    let of_readers = || events().filter(|(_, node, _)| readers.is_some_and(|it| it.contains(*node)));
    let delivered = of_readers().find_map(|(nth, node, event)| match event {
        Event::Delivered { offset: at, .. } if *at == offset => Some((nth, node)),
        _ => None,
    });
    let processed = of_readers().find_map(|(nth, node, event)| match event {
        Event::Processed { from, to, .. } => (*from..*to).contains(&offset).then_some((nth, node)),
        Event::ShareProcessed { offset: at, has_failed: false, .. } if *at == offset => Some((nth, node)),
        _ => None,
    });
    let acked = acked.filter(|_| readers.is_none()).map(|(nth, node, _)| (nth, node));
    let all = [
        (sent, SENT, "it was sent"),
        (appended, "appended", "its leader had it"),
        (committed, "had on all replicas in sync", "all replicas in sync had it"),
        (acked, "got the acknowledgement of", "it was acknowledged"),
        (delivered, READ, "it was read"),
        (processed, PROCESSED, "it was processed"),
    ];
    let mut life: Vec<Reached<'static>> = all
        .into_iter()
        .filter_map(|(found, what, after)| found.map(|(nth, node)| Reached { nth, node, what, after }))
        .collect();
    life.sort_by_key(|it| it.nth);
    life
}

/// The end of a transaction that began before the record and was open behind it: until then, a consumer with
/// `read_committed` does not get the record.
fn held_back(
    record: &CausalTrace,
    id: TopicPartition,
    offset: Offset,
    within: std::ops::Range<usize>,
) -> Option<usize> {
    within.rev().find(|nth| match record.entries[*nth].event() {
        Some((_, Event::MarkerAppended { partition, first: Some(first), at, .. })) => {
            *partition == id && (*first..*at).contains(&offset)
        }
        _ => false,
    })
}
