//! Does a broker maintain its logs in the time that its settings give it? (`WB-Chores`)
//!
//! Other checks ask that retention, compaction and expiry take nothing too early. This one asks that they happen.

use std::{collections::BTreeMap, time::Duration};

use trial_model::{
    broker::Broker,
    config::BrokerConfig,
    disk::{FileKind, FileName},
    event::{Event, EventKind},
    flat::FlatMap,
    log::checkpoints::decode_offsets,
    node::Node,
    partition::Partition,
    record::batch::Batch,
    time::{Now, Timestamp},
    units::{NodeId, Offset, TopicPartition},
};
use trial_trace::{stored::DiskFiles, world_event::WorldEvent};

use super::{
    Callers, Finding, Found, Inside, Inspect, Label, Name, Outside, Rest, ShownLog, Violation, declare,
};
use crate::{outside::MARGIN, overdue::Overdue};

declare! {
    safety(logs_are_maintained, "WB-Chores").early();
    about "Within the intervals of its settings, a broker writes its checkpoints, flushes its logs, deletes old segments, compacts dirty logs and forgets silent producers.";
    needs [ShutdownLines];
    judged_by Inspect: LogsAreMaintained::default();
    leads_to [];
    relies_on Nothing;
    finds ChoreUndone "{node} does not {detail} of {partition}";
}

/// A log, what is to be done with it, and a number that changes once that is done.
type Chore = (TopicPartition, &'static str, Option<u64>);

const SAVE_HIGH_WATERMARK: &str = "save the high watermark";

#[derive(Default)]
struct LogsAreMaintained {
    overdue: Overdue<(Chore, u64)>,
    /// The longest `log.cleaner.backoff.ms` of each broker so far. A change does not shorten a wait that has begun.
    backoffs: BTreeMap<NodeId, Duration>,
    /// How often each broker has begun a cleaning or cut a log at either end. After that a chore may look the same, although
    /// it was not due all the time.
    changes: BTreeMap<NodeId, u64>,
    /// How often each replica was stopped. That is such a change for its own chores.
    stops: BTreeMap<(NodeId, TopicPartition), u64>,
    /// Where and when Apache Kafka has truncated each replica.
    truncations: BTreeMap<(NodeId, TopicPartition), Vec<(Offset, Timestamp)>>,
}

impl LogsAreMaintained {
    /// A new leader may lower the high watermark of a follower to the saved one. The next checkpoint then looks the same.
    fn adopts(&mut self, node: NodeId, partition: TopicPartition, to: Offset) {
        self.overdue.release(node, |&((id, chore, saved), _)| {
            id == partition && Some(to.0) <= saved && chore == SAVE_HIGH_WATERMARK
        });
    }
}

impl Inspect for LogsAreMaintained {
    fn inspects(&self) -> &'static [EventKind] {
        &[
            EventKind::LogCleaning,
            EventKind::Truncated,
            EventKind::LogStartMoved,
            EventKind::ReplicaStopped,
            EventKind::HighWatermarkAdopted,
        ]
    }

    fn inspect(&mut self, inside: Inside<'_>, _: &mut Found) {
        let kinds = self.inspects();
        for event in inside.events.iter().filter(|it| kinds.contains(&it.kind())) {
            match (event, event.partition().filter(|id| *id != TopicPartition::METADATA)) {
                (_, None) => {}
                (Event::HighWatermarkAdopted { to, .. }, Some(id)) => self.adopts(inside.node, id, *to),
                (Event::ReplicaStopped { .. }, Some(id)) => {
                    *self.stops.entry((inside.node, id)).or_default() += 1
                }
                _ => *self.changes.entry(inside.node).or_default() += 1,
            }
        }
    }

    fn world(&mut self, event: &WorldEvent) {
        self.overdue.world(event);
    }

    fn at_rest(&mut self, inside: Inside<'_>, rest: Rest<'_>, found: &mut Found) {
        let (node, Node::Broker(broker)) = (inside.node, inside.state) else { return };
        let backoff = self.backoffs.entry(node).or_insert(broker.first_config().log_cleaner_backoff_ms);
        *backoff = broker.config().log_cleaner_backoff_ms.max(*backoff);
        let mut due = Vec::new();
        if broker.is_serving() {
            broker.replicas().for_each(|it| of_log(it, broker.config(), *backoff, inside.now, &mut due));
            for (nth, disk) in inside.disks().enumerate() {
                of_checkpoints(broker, nth, rest.are_disks_sound.then_some(disk), &mut due);
            }
        }
        let changes = self.changes.get(&node).copied().unwrap_or(0);
        let stops = |id| self.stops.get(&(node, id)).copied().unwrap_or(0);
        let due = due.into_iter().map(|(chore, patience)| ((chore, changes + stops(chore.0)), patience));
        let Some((((id, chore, _), _), waited)) = self.overdue.look(node, inside.now.monotonic, due) else {
            return;
        };
        tell(node, id, chore, waited, found);
    }

    fn observes(&self) -> bool {
        true
    }

    fn observe(&mut self, outside: &Outside<'_>, _: Callers<'_>, found: &mut Found) {
        let node = outside.node;
        let is_cut = |it: &&Event| {
            matches!(it, Event::Truncated { .. } | Event::ReplicaStopped { .. } | Event::LogPlaced { .. })
        };
        let changes = self.changes.entry(node).or_default();
        *changes += outside.events.iter().filter(is_cut).count() as u64;
        let changes = *changes;
        for event in outside.events {
            if let Event::Truncated { partition, to, .. } = *event {
                self.truncations.entry((node, partition)).or_default().push((to, outside.now.wall));
            }
            if let Event::HighWatermarkAdopted { partition, to, .. } = *event {
                self.adopts(node, partition, to);
            }
        }
        let Some(now) = outside.rest else { return };
        let truncations = |id| self.truncations.get(&(node, id)).map_or(&[][..], Vec::as_slice);
        let logs = outside.logs.iter().filter(|it| it.high_watermark > it.start);
        let due = logs
            .flat_map(|it| {
                [unsaved_high_watermark(outside, it), expired_segment(outside, it, truncations(it.id))]
            })
            .flatten();
        let due = due.map(|(chore, patience)| ((chore, changes), patience.saturating_add(MARGIN)));
        if let Some((((id, chore, _), _), waited)) = self.overdue.look(node, now, due) {
            tell(node, id, chore, waited, found);
        }
    }
}

fn of_log(
    it: &Partition,
    config: &BrokerConfig,
    backoff: Duration,
    now: Now,
    due: &mut Vec<(Chore, Duration)>,
) {
    let (log, committed) = (&it.log, it.high_watermark());
    let mut add = |is_due: bool, chore, mark: u64, patience| {
        due.extend(is_due.then_some(((it.id(), chore, Some(mark)), patience)));
    };
    let is_older =
        |time: Timestamp, age: Duration| i128::from(now.wall.0 - time.0) > age.as_millis().cast_signed();
    let (own, Some(first)) = (log.config(), log.whole_segments().first()) else { return };
    // These go on with each reply of the disk.
    add(log.is_cleaning(), "finish the cleaning", log.cleaned().0, Duration::ZERO);
    add(log.is_truncating(), "finish the truncation", log.end().0, Duration::ZERO);
    add(log.written() < log.end(), "write the records", log.written().0, Duration::ZERO);
    // After a truncation below the checkpoint the whole log is dirty, but only until it is that long again.
    let dirty = log.cleanable(now, committed).map(|it| it.from.0);
    add(dirty.is_some(), "compact the records", dirty.unwrap_or_default(), backoff);

    let is_old = first.newest_time().zip(own.retention_ms).is_some_and(|(time, age)| is_older(time, age));
    let is_excess = own.retention_bytes.is_some_and(|most| log.size() - u64::from(first.size) >= most);
    let may_go =
        own.cleanup_policy.deletes() && first.size > 0 && first.end <= committed && !log.is_uncleanable();
    let interval =
        if own.cleanup_policy.compacts() { backoff } else { config.log_retention_check_interval_ms };
    add(may_go && (is_old || is_excess), "delete the oldest segment", first.base.0, interval);

    if let Some((wait, interval)) = own.flush_ms.zip(config.log_flush_scheduler_interval()) {
        let patience = wait.saturating_add(interval).saturating_add(config.log_initial_task_delay_ms);
        add(log.flushed() < log.end(), "flush the records", log.flushed().0, patience);
    }
    for (id, producer) in log.producers().iter() {
        let is_silent = is_older(producer.last_timestamp, own.producer_id_expiration_ms)
            && log.producers().transactions.open(id).is_none();
        // A broker whose clock is far ahead forgets an active producer at each check, and its next batch brings it back.
        let last = producer.batches.last().map_or(producer.last_timestamp.0.cast_unsigned(), |it| it.end().0);
        add(is_silent, "forget a silent producer", last, config.producer_id_expiration_check_interval_ms);
    }
}

/// Compares the checkpoint files of the disk with this index with the logs there.
fn of_checkpoints(
    broker: &Broker,
    index: usize,
    disk: Option<&dyn DiskFiles>,
    due: &mut Vec<(Chore, Duration)>,
) {
    let (config, Some(disk)) = (broker.config(), disk) else { return };
    let files: [(FileKind, &'static str, fn(&Partition) -> Offset, Duration); 3] = [
        (
            FileKind::HighWatermarks,
            SAVE_HIGH_WATERMARK,
            Partition::high_watermark,
            config.replica_high_watermark_checkpoint_interval_ms,
        ),
        (
            FileKind::RecoveryPoints,
            "save the recovery point",
            |it| it.log.flushed(),
            config.log_flush_offset_checkpoint_interval_ms,
        ),
        (
            FileKind::LogStarts,
            "save the log start",
            // The name of the first segment tells a start there.
            |it| {
                Some(it.log.start())
                    .filter(|start| it.log.segments().next() < Some(*start))
                    .unwrap_or_default()
            },
            config.log_flush_start_offset_checkpoint_interval_ms,
        ),
    ];
    for (kind, chore, value, interval) in files {
        let is_here = |it: &Partition| broker.disk_of(it.id()).index() == index;
        let mut replicas = broker.replicas().filter(|it| value(it) > Offset::ZERO && is_here(it)).peekable();
        if replicas.peek().is_none() {
            continue;
        }
        let saved = disk.read_raw(FileName::of_root(kind)).and_then(|bytes| decode_offsets(&bytes));
        let saved: FlatMap<TopicPartition, Offset> = saved.unwrap_or_default();
        for it in replicas {
            let saved = saved.get(&it.id()).copied();
            if saved.unwrap_or_default() < value(it) {
                due.push(((it.id(), chore, saved.map(|it| it.0)), interval));
            }
        }
    }
}

fn tell(node: NodeId, id: TopicPartition, chore: &str, waited: Duration, found: &mut Found) {
    found.report(INFO.name, |n| {
        let what = format!("does not {chore} of {}", Name(n, id));
        Violation::of(Finding::ChoreUndone, n, node, what, "the time for that is over".into())
            .in_partition(id)
            .detailed(chore)
            .line(Label::Waited, format!("at least {} ms", waited.as_millis()))
    });
}

/// The chore of Apache Kafka whose checkpoint has a lower high watermark than the log.
fn unsaved_high_watermark(outside: &Outside<'_>, log: &ShownLog<'_>) -> Option<(Chore, Duration)> {
    outside.image.partition(log.id).filter(|it| it.replicas.contains(&outside.node))?;
    let row = format!("{} {} ", outside.image.topic(log.id.topic)?.name, log.id.partition);
    let file = String::from_utf8(log.read("../replication-offset-checkpoint")?).ok()?;
    let saved: Option<u64> = file.lines().find_map(|it| it.strip_prefix(&row)?.parse().ok());
    let interval = outside.first_config.replica_high_watermark_checkpoint_interval_ms;
    (saved < Some(log.high_watermark.0)).then_some(((log.id, SAVE_HIGH_WATERMARK, saved), interval))
}

/// The chore of Apache Kafka whose oldest segment is past its retention.
fn expired_segment(
    outside: &Outside<'_>,
    log: &ShownLog<'_>,
    truncations: &[(Offset, Timestamp)],
) -> Option<(Chore, Duration)> {
    /// The default of `log.initial.task.delay.ms`. Older releases have no such key.
    const FIRST_CHECK: Duration = Duration::from_secs(30);
    let own = outside
        .config_of(log.id)
        .filter(|it| it.cleanup_policy.deletes() && !it.cleanup_policy.compacts())?;
    let retention = own.retention_ms?.as_millis().cast_signed();
    let has_expired = |time: Timestamp| i128::from(outside.now.wall.0) - i128::from(time.0) > retention;
    let is_old = |it: &Batch| has_expired(it.header().max_timestamp);
    log.batches.first().filter(|it| is_old(it))?;
    let end = log.end_of_first_segment().filter(|end| *end <= log.high_watermark)?;
    // A truncation can empty the time index. The segment is then as old as its file.
    if truncations.iter().any(|(to, at)| *to == end && !has_expired(*at)) {
        return None;
    }
    let config = outside.first_config;
    let first = if outside.is_older { FIRST_CHECK } else { config.log_initial_task_delay_ms };
    let chore = (log.id, "delete the oldest segment", Some(end.0));
    log.between(Offset::ZERO, end)
        .iter()
        .all(is_old)
        .then_some((chore, config.log_retention_check_interval_ms.max(first)))
}

#[cfg(test)]
mod tests {
    use trial_model::time::Instant;

    use super::*;
    use crate::testing::{P, b};

    #[test]
    fn only_a_high_watermark_that_falls_to_the_saved_one_ends_the_chore() {
        for (chore, adopted, is_overdue) in [
            (SAVE_HIGH_WATERMARK, 43, false),
            (SAVE_HIGH_WATERMARK, 44, true),
            ("flush the records", 43, true),
        ] {
            let (mut check, second) = (LogsAreMaintained::default(), Duration::from_secs(1));
            let due = [(((P, chore, Some(43)), 0), second)];
            check.overdue.look(b(1), Instant::ZERO, due);
            check.adopts(b(1), P, Offset(adopted));
            let found = check.overdue.look(b(1), Instant::ZERO + second * 2, due);
            assert_eq!(found.is_some(), is_overdue, "{chore}, {adopted}");
        }
    }
}
