//! Finds the step that cost the user's system records although Kafka kept its promises: a broker without them was
//! elected, a file was damaged, they were deleted unread, or an application got them again.

use std::collections::BTreeMap;

use trial_model::{
    disk::FileKind,
    event::{Event, LogStartReason, Payload},
    protocol::transactions::TransactionResult,
    time::Instant,
    units::{GroupId, NodeId, NodeRole, Offset, TopicPartition},
};
use trial_sim::{
    acted::ActedSetting,
    check::{Finding, Violation},
    clock::EPOCH,
    trace::{names::RunNames, world_event::WorldEvent},
};

use super::{Mistake, Place, Wrong, committed_at};
use crate::{
    explain::record::{CausalTrace, EventSource},
    report::words::{long, seconds},
};

/// The loss of the record that the violation is about.
pub(in crate::explain) fn lost(
    record: &CausalTrace,
    names: &RunNames,
    violation: &Violation,
) -> Option<Wrong> {
    let of = || {
        let (partition, offset) = (violation.partition?, violation.offset?);
        Some(LostRecord { record, names, partition, offset })
    };
    match violation.finding {
        Finding::AcknowledgedRecordsLost => {
            of()?.by_election().or_else(|| of()?.by_damage()).or_else(|| of()?.by_checkpoint())
        }
        Finding::RecordsNeverProcessed => of()?.by_deletion(),
        Finding::RecordsProcessedAgain => {
            of()?.by_repetition().or_else(|| of()?.by_abort()).or_else(|| of()?.by_copy())
        }
        _ => None,
    }
}

/// The loss of an acknowledged record that Kafka's rules permit, if no decision before it was wrong.
pub(in crate::explain) fn permitted(
    record: &CausalTrace,
    names: &RunNames,
    violation: &Violation,
) -> Option<Wrong> {
    let (partition, offset) = (violation.partition?, violation.offset?);
    let lost = LostRecord { record, names, partition, offset };
    (violation.finding == Finding::AckedRecordGone)
        .then(|| lost.by_election().or_else(|| lost.by_checkpoint()))
        .flatten()
}

/// Why retention deleted an unread record before its time, if the cause is an old timestamp.
pub(in crate::explain) fn backdated(
    record: &CausalTrace,
    violation: &Violation,
    acted: &[ActedSetting],
) -> Option<String> {
    let (partition, offset) = (violation.partition?, violation.offset?);
    let setting = acted
        .iter()
        .find(|it| it.key == "retention.ms" && it.bears_on.iter().any(|check| check == violation.check))?;
    let retention: u64 = setting.value.parse().ok()?;
    let events = || {
        let all = record.entries.iter().filter_map(|it| Some((it.at.0 / 1_000_000, it.event()?)));
        all.filter(|(_, (_, event))| event.partition() == Some(partition))
    };
    let (deleted, why) = events().find_map(|(at, (_, event))| match event {
        Event::LogStartMoved { to, why, .. } if *to > offset => Some((at, *why)),
        _ => None,
    })?;
    let acked = events().find_map(|(_, (node, event))| match event {
        Event::RecordAcked { tag, offset: Some(it), .. } if *it == offset => Some((node, *tag)),
        _ => None,
    })?;
    let (sent, timestamp) = events().find_map(|(at, (node, event))| match event {
        Event::RecordSent { tag, timestamp, .. } if (node, *tag) == acked => Some((at, *timestamp)),
        _ => None,
    })?;
    let age = sent.checked_add_signed(EPOCH.0.saturating_sub(timestamp.0))?;
    let kept = deleted.saturating_sub(sent);
    (why == LogStartReason::Retention && (kept + 1..=kept + age).contains(&retention)).then(|| {
        format!(
            "@{offset} was sent with a timestamp {} in the past, and retention.ms ({}) counts from that",
            long(age),
            long(retention)
        )
    })
}

struct LostRecord<'a> {
    record: &'a CausalTrace,
    names: &'a RunNames,
    partition: TopicPartition,
    offset: Offset,
}

impl LostRecord<'_> {
    /// The events about the partition, with their positions, times and nodes.
    fn events(&self) -> impl DoubleEndedIterator<Item = (usize, Instant, NodeId, &Event)> {
        let entries = self.record.entries.iter().enumerate();
        entries.filter_map(|(nth, entry)| {
            let (node, event) = entry.event()?;
            (event.partition() == Some(self.partition)).then_some((nth, entry.at, node, event))
        })
    }

    /// The election of a broker whose log ends before the record.
    fn by_election(&self) -> Option<Wrong> {
        let acked = self.events().find_map(|(nth, _, _, event)| match event {
            Event::RecordAcked { offset: Some(offset), .. } if *offset == self.offset => Some(nth),
            _ => None,
        })?;
        let (began, leader, end) = self.events().find_map(|(nth, _, node, event)| match event {
            Event::LeaderStarted { log_end, .. } if nth > acked && *log_end <= self.offset => {
                Some((nth, node, *log_end))
            }
            _ => None,
        })?;
        let before = || self.events().rev().skip_while(|(nth, ..)| *nth >= began);
        let (.., election) = before().find(|(.., event)| match event {
            Event::LeaderElected { state, .. } => state.leader == Some(leader),
            _ => false,
        })?;
        // Every controller reports it. The first one decided it.
        let committed = committed_at(election);
        let (elected, at, controller, _) =
            self.events().find(|(.., event)| committed_at(event) == committed)?;
        // Where its log lost the record. A follower that lagged never had it.
        let shortened = before().find(|(_, _, node, event)| {
            let to = match event {
                Event::Recovered { end, .. } => *end,
                Event::Truncated { to, .. } => *to,
                _ => return false,
            };
            *node == leader && to <= self.offset
        });
        let had_it = before().any(|(_, _, node, event)| {
            node == leader && matches!(event, Event::Appended { end, .. } if *end > self.offset)
        });
        let shortened = shortened.filter(|(nth, ..)| had_it && *nth > acked);
        let by = self.names.node_name(leader);
        let but = match shortened {
            Some((_, when, ..)) => {
                format!("{by} had lost them by {}s: its log ended at @{end}", seconds(when.0, 3))
            }
            None => format!("{by} did not have them: its log ended at @{end}"),
        };
        Some(Wrong {
            mistake: Mistake::LostRecords,
            place: Place::Entry(elected),
            at,
            node: controller,
            partition: Some(self.partition),
            what: format!(
                "{} elected {by} for {}, which lost records from @{end} on",
                self.names.node_name(controller),
                self.names.partition_name(self.partition)
            ),
            but,
            mark: format!("its log ends at @{end}"),
            against: shortened.map(|(nth, ..)| nth),
        })
    }

    /// The recovery that found the record damaged.
    fn by_damage(&self) -> Option<Wrong> {
        let (nth, at, node, end) = self.events().find_map(|(nth, at, node, event)| match event {
            Event::Recovered { damage, end, .. } => {
                let covers = damage
                    .0
                    .iter()
                    .any(|it| it.from <= self.offset && it.to.is_none_or(|to| self.offset < to));
                covers.then_some((nth, at, node, *end))
            }
            _ => None,
        })?;
        let (by, part) = (self.names.node_name(node), self.names.partition_name(self.partition));
        Some(Wrong {
            mistake: Mistake::LostRecords,
            place: Place::Entry(nth),
            at,
            node,
            partition: Some(self.partition),
            what: format!("{by} recovered {part} up to @{end} without @{}", self.offset),
            but: "a file of its log was damaged".into(),
            mark: format!("@{} was damaged", self.offset),
            against: None,
        })
    }

    /// The recovery that took a log start behind the record from a damaged checkpoint.
    fn by_checkpoint(&self) -> Option<Wrong> {
        let (nth, at, node, start) = self.events().find_map(|(nth, at, node, event)| match event {
            Event::Recovered { start, .. } if *start > self.offset => Some((nth, at, node, *start)),
            _ => None,
        })?;
        let damaged = self.record.entries[..nth].iter().rfind(|it| match &it.what {
            EventSource::Done(WorldEvent::DiskDamaged { node: of, hit: Some((file, _)), .. }) => {
                *of == node && file.kind == FileKind::LogStarts
            }
            _ => false,
        })?;
        let (by, part) = (self.names.node_name(node), self.names.partition_name(self.partition));
        Some(Wrong {
            mistake: Mistake::LostRecords,
            place: Place::Entry(nth),
            at,
            node,
            partition: Some(self.partition),
            what: format!("{by} recovered {part} with the log start offset {start}"),
            but: format!("its log-start-offset-checkpoint was damaged at {}s", time(damaged.at)),
            mark: format!("@{} is before the log start", self.offset),
            against: None,
        })
    }

    /// The deletion of a record that a group had not read.
    fn by_deletion(&self) -> Option<Wrong> {
        let (nth, at, node, to) = self.events().find_map(|(nth, at, node, event)| match event {
            Event::LogStartMoved { to, .. } if *to > self.offset => Some((nth, at, node, *to)),
            _ => None,
        })?;
        let (by, part) = (self.names.node_name(node), self.names.partition_name(self.partition));
        Some(Wrong {
            mistake: Mistake::LostRecords,
            place: Place::Entry(nth),
            at,
            node,
            partition: Some(self.partition),
            what: format!("{by} deleted the records of {part} before @{to}"),
            but: format!("@{} was not read yet", self.offset),
            mark: format!("@{} was unread", self.offset),
            against: None,
        })
    }

    /// The second time that members of a group read the record.
    fn by_repetition(&self) -> Option<Wrong> {
        let mut first: BTreeMap<String, usize> = BTreeMap::new();
        let is_it = |partition, offset| (partition, offset) == (self.partition, self.offset);
        let reads = self.reads();
        let again = reads.iter().filter(|read| is_it(read.partition, read.offset) && read.is_member);
        let (nth, before) =
            again.filter_map(|read| Some((read.nth, first.insert(read.by.clone(), read.nth)?))).next()?;
        Some(self.read_again(nth, before, "read again"))
    }

    /// The end of a transaction that aborts the record, or the reading of a record that was aborted before.
    fn by_abort(&self) -> Option<Wrong> {
        let (ended, at, leader, _) = self.events().find(|(.., event)| match event {
            Event::MarkerAppended { result: TransactionResult::Abort, first: Some(first), at, .. } => {
                (*first..*at).contains(&self.offset)
            }
            _ => false,
        })?;
        let reads = self.reads();
        let read = reads.iter().find(|it| (it.partition, it.offset) == (self.partition, self.offset))?;
        let part = self.names.partition_name(self.partition);
        let (by, when) = (self.names.node_name(read.node), self.record.entries[read.nth].at);
        let wrong = |nth, at, node, against, what, but, mark: &str| Wrong {
            mistake: Mistake::LostRecords,
            place: Place::Entry(nth),
            at,
            node,
            partition: Some(self.partition),
            what,
            but,
            mark: mark.into(),
            against: Some(against),
        };
        Some(if read.nth < ended {
            let what = format!(
                "{} aborted the transaction of {part} @{}",
                self.names.node_name(leader),
                self.offset
            );
            let but = format!("{by} had read it at {}s, without isolation.level=read_committed", time(when));
            wrong(ended, at, leader, read.nth, what, but, "it was read already")
        } else {
            let what = format!("{by} read {part} @{}, without isolation.level=read_committed", self.offset);
            let but = format!("its transaction was aborted at {}s", time(at));
            wrong(read.nth, when, read.node, ended, what, but, "it was aborted")
        })
    }

    /// The reading of a second copy: a retry has sent it, or another instance of an application has processed its input
    /// again.
    fn by_copy(&self) -> Option<Wrong> {
        let reads = self.reads();
        let is_it = |read: &&Read| (read.partition, read.offset) == (self.partition, self.offset);
        let (one, other) = reads.iter().filter(is_it).find_map(|one| {
            let is_copy = |it: &&Read| !is_it(it) && it.by == one.by && it.origin == one.origin;
            one.origin.as_ref().and_then(|_| Some((one, reads.iter().find(is_copy)?)))
        })?;
        Some(self.read_again(one.nth.max(other.nth), one.nth.min(other.nth), "a copy of it was read"))
    }

    fn read_again(&self, nth: usize, before: usize, mark: &str) -> Wrong {
        let entry = &self.record.entries[nth];
        let (node, what) = match entry.event() {
            Some((node, Event::Delivered { partition, offset, value, .. })) => {
                let part = self.names.partition_name(*partition);
                (node, format!("{} read {value} in {part} @{offset}", self.names.node_name(node)))
            }
            _ => (NodeId::client(0), String::new()),
        };
        Wrong {
            mistake: Mistake::LostRecords,
            place: Place::Entry(nth),
            at: entry.at,
            node,
            partition: Some(self.partition),
            what,
            but: format!("its group had read it at {}s", time(self.record.entries[before].at)),
            mark: mark.into(),
            against: Some(before),
        }
    }

    /// Everything that consumers have read, in order.
    fn reads(&self) -> Vec<Read> {
        let mut groups: BTreeMap<NodeId, &GroupId> = BTreeMap::new();
        let mut reads = Vec::new();
        for (nth, entry) in self.record.entries.iter().enumerate() {
            let Some((node, event)) = entry.event() else { continue };
            if node.role() == NodeRole::Client
                && let Some(group) = event.group()
            {
                groups.insert(node, group);
            }
            if let Event::Delivered { partition, offset, value, .. } = event
                && self.names.node_name(node) != "auditor"
            {
                let group = groups.get(&node);
                let by = group.map_or_else(|| self.names.node_name(node), |group| group.to_string());
                let (partition, offset, origin) = (*partition, *offset, origin(value));
                reads.push(Read { nth, node, by, is_member: group.is_some(), partition, offset, origin });
            }
        }
        reads
    }
}

/// A record that a consumer has read.
struct Read {
    nth: usize,
    node: NodeId,
    /// Its group, or the consumer itself.
    by: String,
    is_member: bool,
    partition: TopicPartition,
    offset: Offset,
    /// What the record goes back to. `None` if its value is too long to tell.
    origin: Option<String>,
}

/// The record that a value goes back to: `shop/000104` for `app-1/37 of shop/000104`.
fn origin(value: &Payload) -> Option<String> {
    let shown = value.to_string();
    let whole = shown.strip_suffix('"')?.strip_prefix('"').filter(|text| !text.ends_with('…'))?;
    // A processor's result begins with its name. The text of an `input` may have an "of", too.
    let mut origin = whole;
    while let Some((_, rest)) =
        origin.split_once(" of ").filter(|it| it.0.contains('/') && !it.0.contains('"'))
    {
        origin = rest;
    }
    Some(origin.into())
}

fn time(at: Instant) -> String {
    seconds(at.0, 3)
}
