//! Does the memory of a group or transaction coordinator match its log? (`WB-CoordReplay`)

use std::collections::BTreeMap;

use trial_model::{
    broker::Broker,
    event::{Event, EventKind},
    group::{
        Coordinator,
        image::Groups,
        record::{GroupRecord, StoredOffset},
    },
    log::markers::EndMarker,
    node::Node,
    protocol::{NamedPartition, transactions::TransactionResult},
    replicated::Replicated,
    units::{GroupId, Offset, ProducerId},
};

use super::{Finding, Found, Inside, Inspect, Label, Name, Violation, declare};
use crate::replayed::ReplayedLogs;

declare! {
    safety(coordinator_state_matches_log, "WB-CoordReplay").about_groups();
    about "The committed state of a group or transaction coordinator is what replaying its log from the start gives.";
    judged_by Inspect: CoordinatorStateMatchesLog::default();
    leads_to [committed_offsets_are_kept generations_only_grow];
    finds CoordinatorDiffersFromLog "{node} has other groups than its log of {partition}" ["wrong" "applied"];
    finds TransactionsDifferFromLog "{node} has other transactions than its log of {partition}"
        as ChangedWithoutRecord;
}

#[derive(Default)]
struct CoordinatorStateMatchesLog {
    transactions: ReplayedLogs,
}

impl Inspect for CoordinatorStateMatchesLog {
    fn inspects(&self) -> &'static [EventKind] {
        &[
            EventKind::CoordinatorLoaded,
            EventKind::GroupStateChanged,
            EventKind::TransactionsLoaded,
            EventKind::TransactionStateChanged,
        ]
    }

    fn inspect(&mut self, inside: Inside<'_>, found: &mut Found) {
        let Inside { node, state, events, .. } = inside;
        let Node::Broker(broker) = state else { return };
        self.transactions.look(INFO.name, node, broker, events, found);
        let told = |coordinator: &&Coordinator| {
            let partition = coordinator.partition();
            events.iter().any(|event| match event {
                Event::CoordinatorLoaded { partition: of, .. } => *of == partition,
                Event::GroupStateChanged { partition: of, .. } => *of == partition,
                _ => false,
            })
        };
        for coordinator in broker.coordinators().filter(|it| it.is_active()).filter(told) {
            let Some(read) = read_anew(broker, coordinator) else { continue };
            if read != *coordinator.committed() {
                let partition = coordinator.partition();
                let (applied, epoch) = (coordinator.applied(), coordinator.epoch());
                let (group, other) = difference(&read, coordinator.committed());
                found.report(INFO.name, |n| {
                    Violation::new(
                        Finding::CoordinatorDiffersFromLog,
                        format!("the groups on {} differ from its log {}", Name(n, node), Name(n, partition)),
                    )
                    .in_partition(partition)
                    .by(node)
                    .of_group(group.as_ref())
                    .line(Label::Wrong, other)
                    .line(Label::Applied, format!("up to @{applied}, in epoch {epoch}"))
                });
            }
        }
    }
}

/// The first difference between a coordinator's log and its memory, and the group that differs.
fn difference(log: &Groups, has: &Groups) -> (Option<GroupId>, String) {
    let mut names = log.names();
    names.extend(has.names());
    names.sort();
    names.dedup();
    for group in &names {
        let mut partitions: Vec<_> = log.offsets(group).chain(has.offsets(group)).map(|(it, _)| it).collect();
        partitions.sort();
        partitions.dedup();
        let at = |it: Option<&StoredOffset>| {
            it.map_or("no offset".into(), |it| match it.expires {
                Some(expires) => format!("@{}, which expires at {}", it.committed.offset, expires.0),
                None => format!("@{}", it.committed.offset),
            })
        };
        let other = partitions.into_iter().find(|it| log.offset(group, it) != has.offset(group, it));
        if let Some(it) = other {
            let (log, has) = (at(log.offset(group, it)), at(has.offset(group, it)));
            let what =
                format!("group {group} in {}-{}: {has} in memory, {log} in the log", it.topic, it.partition);
            return (Some(group.clone()), what);
        }
        let generation = |groups: &Groups| {
            groups.classic(group).map_or("no members".into(), |it| format!("generation {}", it.generation))
        };
        if log.classic(group) != has.classic(group) {
            let what =
                format!("group {group}: {} in memory, {} in the log", generation(has), generation(log));
            return (Some(group.clone()), what);
        }
    }
    (None, "no group or offset with a name".into())
}

/// Replays a coordinator's log as far as the coordinator has applied it; `None` if the start of the log is no longer in
/// memory, or if the log is larger than 1 MiB.
fn read_anew(broker: &Broker, coordinator: &Coordinator) -> Option<Groups> {
    let log = &broker.replica(coordinator.partition())?.log;
    let mut replay = Replay::default();
    let mut cached = log.cached().peekable();
    let begins = cached.peek().map_or(log.end(), |first| first.base_offset());
    if begins > log.start() || log.size() > 1 << 20 {
        return None;
    }
    for batch in cached.take_while(|batch| batch.base_offset() < coordinator.applied()) {
        let producer = batch.header().producer.map(|stamp| stamp.id).filter(|_| batch.is_transactional());
        if let Some(producer) = producer.filter(|_| batch.is_control()) {
            let is_commit =
                EndMarker::of(batch).is_some_and(|marker| marker.result == TransactionResult::Commit);
            replay.end(producer, is_commit);
            continue;
        }
        for record in batch.decode_records().map_while(Result::ok) {
            if record.offset >= coordinator.applied() {
                break;
            }
            let said = record.key.as_deref().and_then(|key| GroupRecord::decode(key, record.value.as_ref()));
            match (said, producer) {
                (Some(said), Some(producer)) => replay.pending.push((producer, record.offset, said)),
                (Some(said), None) => replay.apply(record.offset, &said),
                (None, _) => {}
            }
        }
    }
    Some(replay.groups)
}

/// The state of a log so far.
#[derive(Default)]
struct Replay {
    groups: Groups,
    /// Offsets of transactions, which count once the transaction is committed.
    pending: Vec<(ProducerId, Offset, GroupRecord)>,
    /// Where the log has the record that counts for each committed offset.
    newest: BTreeMap<(GroupId, NamedPartition), Offset>,
}

impl Replay {
    /// Of two offset commits, the later record counts, whichever marker comes first.
    /// Kafka: `OffsetMetadataManager.replayEndTransactionMarker`.
    fn apply(&mut self, at: Offset, record: &GroupRecord) {
        if let GroupRecord::Offset { group, partition, .. } = record {
            let newest = self.newest.entry((group.clone(), partition.clone())).or_default();
            if at < *newest {
                return;
            }
            *newest = at;
        }
        self.groups.apply(at, record);
    }

    fn end(&mut self, producer: ProducerId, is_commit: bool) {
        let ended: Vec<_> = self.pending.extract_if(.., |it| it.0 == producer).collect();
        ended.iter().filter(|_| is_commit).for_each(|(_, at, record)| self.apply(*at, record));
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        config::BrokerConfig, protocol::offsets::CommittedOffset, record::codec::BatchBuilder,
        time::Timestamp, units::LeaderEpoch,
    };

    use super::*;

    fn record(offset: u64) -> GroupRecord {
        let committed = CommittedOffset { offset: Offset(offset), epoch: None, metadata: "".into() };
        GroupRecord::Offset {
            group: "billing".into(),
            partition: NamedPartition { topic: "orders".into(), partition: 0 },
            value: Some(StoredOffset { committed, at: Timestamp(1), expires: None, topic: None }),
        }
    }

    /// The state of a coordinator that has replayed these records.
    fn knows(records: &[GroupRecord]) -> Groups {
        let rng = trial_model::rng::Rng::named(1, "group");
        let mut coordinator = Coordinator::new(
            Default::default(),
            LeaderEpoch(1),
            Offset::ZERO,
            &BrokerConfig::default(),
            rng,
            trial_model::museum::Museum::CLOSED,
        );
        for (at, record) in (0..).map(Offset).zip(records) {
            let mut batch = BatchBuilder::new();
            batch.push(Timestamp(1), Some(&record.key()), record.value().as_deref(), &[]);
            let mut batch = batch.build();
            batch.assign(at, LeaderEpoch(1));
            coordinator.load(&batch);
        }
        coordinator.committed().clone()
    }

    /// Two transactions commit the offsets 3 and 5, in this order. The marker of the first comes last.
    #[test]
    fn the_later_record_counts_unless_it_is_aborted() {
        for (is_commit, offset) in [(true, 5), (false, 3)] {
            let pending = vec![(ProducerId(1), Offset(0), record(3)), (ProducerId(2), Offset(1), record(5))];
            let mut replay = Replay { pending, ..Replay::default() };
            replay.end(ProducerId(2), is_commit);
            replay.end(ProducerId(1), true);
            assert_eq!(replay.groups, knows(&[record(offset)]));
        }
    }

    #[test]
    fn replaying_a_log_gives_the_state_of_its_records() {
        let mut said = Groups::default();
        for (at, record) in (0..).map(Offset).zip([record(3), record(5)]) {
            said.apply(at, &record);
        }
        assert_eq!(knows(&[record(3), record(5)]), said);
        assert_ne!(knows(&[record(3)]), said);
    }
}
