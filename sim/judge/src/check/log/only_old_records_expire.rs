//! Does retention delete only records that are old enough? (`WB-Retention`)
//!
//! Kafka's documentation, "Log", "Deletes": "For time-based policies, the record timestamps are considered, with the largest
//! timestamp in a segment file (order of records is not relevant) defining the retention time for the entire segment."

use std::{collections::VecDeque, time::Duration};

use trial_model::{
    event::{Event, EventKind, LogStartReason},
    node::Node,
    time::Timestamp,
    units::{NodeId, Offset, TopicPartition},
};

use super::{Callers, Finding, Found, Inside, Inspect, Label, Name, Outside, Violation, declare};
use crate::state::Lookup;

declare! {
    safety(only_old_records_expire, "WB-Retention");
    about "Without retention.bytes, retention deletes no record that is younger than retention.ms by the broker's clock.";
    judged_by Inspect: OnlyOldRecordsExpire::default();
    leads_to [];
    relies_on Nothing;
    finds YoungRecordsExpire "{node} deletes records of {partition} before their retention is over"
        as ExpiredYoungRecords at [LogStartMoved] but "the newest record counts";
}

/// Logs with a longer retention are not followed. That would need memory for every batch of most runs.
const LONGEST: Duration = Duration::from_secs(3_600);

#[derive(Default)]
struct OnlyOldRecordsExpire {
    /// The end and the greatest timestamp of each batch that a replica has appended since it was last truncated.
    batches: Lookup<(NodeId, TopicPartition), VecDeque<(Offset, Timestamp)>>,
}

impl Inspect for OnlyOldRecordsExpire {
    fn inspects(&self) -> &'static [EventKind] {
        &[
            EventKind::Appended,
            EventKind::LogStartMoved,
            EventKind::Truncated,
            EventKind::Recovered,
            EventKind::ReplicaStopped,
        ]
    }

    fn inspect(&mut self, inside: Inside<'_>, found: &mut Found) {
        let Node::Broker(broker) = inside.state else { return };
        // The cleaner may remove the newest record of a segment.
        let retention = |partition| {
            let config = broker.replica(partition)?.log.config();
            config.retention_ms.filter(|it| {
                *it <= LONGEST && config.retention_bytes.is_none() && !config.cleanup_policy.compacts()
            })
        };
        for event in inside.events {
            match *event {
                Event::Appended { partition, end, max_timestamp, .. } if retention(partition).is_some() => {
                    let batches = self.batches.entry((inside.node, partition)).or_default();
                    // A replica on a new disk begins again at offset 0, without an event.
                    if batches.back().is_some_and(|(last, _)| *last >= end) {
                        batches.clear();
                    }
                    batches.push_back((end, max_timestamp));
                }
                Event::Truncated { partition, .. }
                | Event::Recovered { partition, .. }
                | Event::ReplicaStopped { partition, .. } => {
                    self.batches.remove(&(inside.node, partition));
                }
                Event::LogStartMoved { partition, to, why, .. } => {
                    let Some(batches) = self.batches.get_mut(&(inside.node, partition)) else { continue };
                    let gone = batches.partition_point(|(end, _)| *end <= to);
                    let newest = batches.drain(..gone).max_by_key(|(_, time)| *time);
                    if let (Some(newest), Some(retention), LogStartReason::Retention) =
                        (newest, retention(partition), why)
                    {
                        judge((inside.node, inside.now.wall), partition, newest, retention, found);
                    }
                }
                _ => {}
            }
        }
    }

    fn observes(&self) -> bool {
        true
    }

    fn observe(&mut self, outside: &Outside<'_>, _: Callers<'_>, found: &mut Found) {
        for event in outside.events {
            if let Event::LogStartMoved { partition, from, to, why: LogStartReason::Retention } = *event
                && let Some((log, config)) = outside.log(partition).zip(outside.config_of(partition))
                && config.retention_bytes.is_none()
                && !config.cleanup_policy.compacts()
                && let Some(retention) = config.retention_ms
                && let Some(newest) = log.between(from, to).iter().max_by_key(|it| it.header().max_timestamp)
                && outside.are_disks_sound
            {
                let newest = (newest.end_offset(), newest.header().max_timestamp);
                judge((outside.node, outside.now.wall), partition, newest, retention, found);
            }
        }
    }
}

/// Reports the newest of the deleted batches if it is too young.
fn judge(
    (node, now): (NodeId, Timestamp),
    partition: TopicPartition,
    (end, time): (Offset, Timestamp),
    retention: Duration,
    found: &mut Found,
) {
    let (age, retention) = (i128::from(now.0) - i128::from(time.0), retention.as_millis());
    if age >= retention.cast_signed() {
        return;
    }
    found.report(INFO.name, |n| {
        let (broker, of) = (Name(n, node), Name(n, partition));
        Violation::new(
            Finding::YoungRecordsExpire,
            format!("{broker} deletes records of {of} before their retention is over"),
        )
        .in_partition(partition)
        .by(node)
        .line(Label::Batch, format!("the one before @{end} is {age} ms old"))
        .line(Label::Allowed, format!("after {retention} ms (retention.ms)"))
    });
}
