//! Does every consumer catch up with its partitions? (`L-consume`)

use std::{collections::BTreeSet, ops::Range};

use trial_model::{
    event::{Event, EventKind, ReadFailure},
    units::{NodeId, Offset, TopicPartition},
};
use trial_trace::world_event::{Phase, WorldEvent};

use super::{
    Check, Cited, ClientKind, Finding, Found, Hears, Label, Scene, Violation, acked_records_are_read::is_due,
    declare, partitions_have_leaders::is_led,
};
use crate::{
    lag::Lag,
    state::{Lookup, Partition},
};

declare! {
    liveness(consumers_reach_the_end, "L-consume").waiting_for_clients();
    about "Once faults are over, every running consumer reads all committed records of its partitions that its isolation level shows, and the audit reads all records from before it.";
    judged_by Check: ConsumersReachTheEnd::default();
    leads_to [];
    finds ReadsNothing "{node} has not begun to read {partition}";
    finds StopsBeforeTheEnd "{node} has read {partition} to of" ["consumer" "committed"] as DidNotRead;
}

#[derive(Default)]
struct ConsumersReachTheEnd {
    /// The high watermark of each partition as it was `patience.lag` ago.
    committed: Lag<Vec<Offset>>,
    /// The high watermark of each partition when the audit began.
    before_audit: Vec<Offset>,
    /// The error of each consumer that waits for its application to seek.
    failed: Lookup<(NodeId, TopicPartition), ReadFailure>,
    /// The inputs whose store a processor has restored.
    restored: BTreeSet<(NodeId, TopicPartition)>,
}

impl Check for ConsumersReachTheEnd {
    fn hears(&self) -> Hears {
        use EventKind::{PositionMoved, ReadFailed, StoreClosed, StoreRestored};
        Hears {
            after: &[ReadFailed, PositionMoved, StoreRestored, StoreClosed],
            ticks: true,
            ..Hears::default()
        }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, _found: &mut Found) {
        match *event {
            Event::ReadFailed { partition, error } => _ = self.failed.insert((scene.node, partition), error),
            Event::StoreRestored { partition, .. } => _ = self.restored.insert((scene.node, partition)),
            Event::StoreClosed { partition, .. } => _ = self.restored.remove(&(scene.node, partition)),
            _ => self.failed.retain(|(node, id), _| (*node, Some(*id)) != (scene.node, event.partition())),
        }
    }

    fn tick(&mut self, scene: Scene<'_>, _found: &mut Found) {
        let partitions = &scene.cluster.partitions;
        let look = || partitions.iter().map(|partition| partition.high_watermark).collect();
        self.committed.look(scene.at, scene.setup.patience.lag, look);
    }

    fn world(&mut self, scene: Scene<'_>, event: &WorldEvent, _found: &mut Found) {
        if let WorldEvent::NodeStarted { node } = event {
            self.restored.retain(|it| it.0 != *node);
        }
        if let WorldEvent::PhaseBegan(Phase::Audit) = event {
            self.before_audit =
                scene.cluster.partitions.iter().map(|partition| partition.high_watermark).collect();
        }
    }

    fn unsettled(&self, scene: Scene<'_>) -> Option<Violation> {
        let marks = self.committed.then(scene.at, scene.setup.patience.lag)?;
        for client in scene.setup.clients.iter().filter(|client| client.kind == ClientKind::Consumer) {
            if !scene.cluster.process(client.node).is_some_and(|process| process.is_running()) {
                continue;
            }
            if scene.commits_to_deleted_topic(client.node)
                || scene.excuses_waiting(INFO.name, client.node)
                || scene.commits_after_expiry(INFO.name, client.node)
            {
                continue;
            }
            let mut reads = scene.history.positions(client.node).filter(|(_, position)| position.assigned);
            if client.auditor
                && reads.next().is_none()
                && let Some(unread) = self.to_be_audited(scene)
            {
                return Some(
                    Violation::new(
                        Finding::ReadsNothing,
                        format!("{} has not started to read {}", client.name, scene.cluster.called(unread)),
                    )
                    .by(client.node)
                    .in_partition(unread)
                    .waiting(scene.wait_of(client.node, unread)),
                );
            }
            for (partition, position) in
                scene.history.positions(client.node).filter(|(_, position)| position.assigned)
            {
                let place = scene.cluster.place(partition.id);
                let Some(at) = place else { continue };
                let audited = self.before_audit.get(at).filter(|_| client.auditor);
                let Some(mark) = marks.get(at).max(audited) else { continue };
                let known = &scene.cluster.partitions[at];
                // Records that have been lost since then cannot be read.
                let mark = (*mark).min(known.high_watermark);
                let at = position.next.unwrap_or(Offset::ZERO);
                // Markers at the end are never delivered, nor is what the isolation level hides.
                let unread =
                    known.transactions.next_readable(at, mark, client.read_committed).or_else(|| {
                        let asks = client.auditor && known.transactions.has_gaps();
                        asks.then(|| next_due(scene, partition.id, at..mark)).flatten()
                    });
                let is_hidden =
                    client.read_committed && scene.excuses_outcome_in(INFO.name, None, partition.id);
                // `partitions_have_leaders` judges a partition without a leader, also a changelog.
                let changelog = scene.changelog_of(client.node, partition.id);
                let cannot_restore = changelog.is_some_and(|it| !is_led(scene, it))
                    && !self.restored.contains(&(client.node, partition.id));
                if known.deleted
                    || cannot_restore
                    || scene.stops_consumers(known, at)
                    || unread.is_none()
                    || is_hidden
                    || scene.waits_for_half_a_batch(known, at)
                    || scene.excuses_restoration(INFO.name, client.node, partition.id)
                    || !is_led(scene, known)
                    || scene.waits_for_former_epoch(client.node, known)
                {
                    continue;
                }
                let called = scene.cluster.called(partition.id);
                let stops = Violation::new(
                    Finding::StopsBeforeTheEnd,
                    format!("{} has read {called} only up to {at} of {mark}", client.name),
                );
                return Some(
                    self.with_cause(scene, stops, client.node, partition.id)
                        .by(client.node)
                        .in_partition(partition.id)
                        .line(
                            Label::Consumer,
                            format!(
                                "{}, next {}",
                                client.name,
                                position.next.map_or("unknown".into(), |next| next.to_string())
                            ),
                        )
                        .line(
                            Label::Committed,
                            format!("up to {mark} for at least {:?}", scene.setup.patience.lag),
                        ),
                );
            }
        }
        None
    }
}

/// The offset of the first acknowledged record in this range that the audit still has to read.
fn next_due(scene: Scene<'_>, partition: TopicPartition, among: Range<Offset>) -> Option<Offset> {
    let (_, since) = scene.cluster.phase;
    let of_partition =
        scene.history.records.iter().filter(|sent| {
            scene.history.partitions[sent.place as usize].id == partition && sent.told < since
        });
    let due = of_partition.filter(|sent| sent.acked_at.is_some_and(|at| among.contains(&at)));
    due.filter(|sent| is_due(scene, sent)).filter_map(|sent| sent.acked_at).min()
}

impl ConsumersReachTheEnd {
    /// A consumer waits for its application, or for the leader.
    fn with_cause(&self, scene: Scene<'_>, stops: Violation, node: NodeId, id: TopicPartition) -> Violation {
        let called = scene.cluster.called(id);
        let what = match self.failed.get(&(node, id)) {
            None => return stops.waiting(scene.wait_of(node, id)),
            Some(ReadFailure::NoOffsetForPartition) => format!("had no offset to start from in {called}"),
            Some(ReadFailure::OffsetOutOfRange) => format!("had an offset that {called} does not have"),
            Some(ReadFailure::LogTruncation) => format!("had read records that {called} has lost"),
        };
        let failure = Cited::last(&[EventKind::ReadFailed]).by(node).of(id);
        stops.decided(failure).told(what, "`auto.offset.reset` is none, and its application did not seek")
    }

    /// A readable partition that had records before the audit began.
    fn to_be_audited(&self, scene: Scene<'_>) -> Option<TopicPartition> {
        let before = self.before_audit.iter().zip(&scene.cluster.partitions);
        let unread = |(mark, known): &(&Offset, &Partition)| {
            (**mark).min(known.high_watermark) > known.committed_log.start
                && !known.deleted
                && !known.id.is_metadata()
                && !scene.cluster.is_internal(known.id.topic)
                && is_led(scene, known)
        };
        before.into_iter().find(unread).map(|(_, known)| known.id)
    }
}

#[cfg(test)]
mod tests {

    use trial_model::event::Event;
    use trial_trace::world_event::Phase;

    use super::INFO;
    use crate::testing::*;

    #[test]
    fn a_consumer_that_reads_nothing_is_reported() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.say(C1, Event::Assigned { partitions: vec![P] }).send(P1, 0);
        bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]).phase(Phase::Settle);
        assert!(bench.unsettled().is_empty(), "the records were committed just now");
        bench.wait(5);
        assert_eq!(bench.unsettled().len(), 1);
        bench.finish();
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn a_member_of_a_group_is_a_consumer_too() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.owns(C1, 3, &[P]).send(P1, 0);
        bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]).phase(Phase::Settle).wait(5);
        assert_eq!(bench.unsettled().len(), 1);
        bench.owns(C1, 4, &[]);
        assert!(
            bench.unsettled().is_empty(),
            "another member owns the partition now, so this one need not reach the end"
        );
    }

    #[test]
    fn the_audit_reads_all_records_from_before_it() {
        let assigned = Event::Assigned { partitions: vec![P] };
        let mut bench = Bench::of(INFO.name).begun();
        bench.phase(Phase::Settle).wait(5).say(C1, assigned.clone()).say(C9, assigned);
        bench.send(P1, 0).replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]);
        assert!(bench.unsettled().is_empty(), "the records were committed just now");
        bench.phase(Phase::Audit);
        assert_eq!(bench.unsettled().len(), 1, "the audit must read older records at once");
        bench.read(C9, 0, P1, 0);
        assert!(bench.unsettled().is_empty());
    }

    #[test]
    fn an_audit_that_has_not_started_is_reported() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.send(P1, 0).replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]).phase(Phase::Settle);
        bench.wait(5);
        assert!(bench.unsettled().is_empty());
        bench.phase(Phase::Audit);
        assert_eq!(bench.unsettled().len(), 1);
        bench.say(C9, Event::Assigned { partitions: vec![P] }).read(C9, 0, P1, 0);
        assert!(bench.unsettled().is_empty());
    }

    #[test]
    fn a_consumer_that_has_read_everything_passes() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.say(C1, Event::Assigned { partitions: vec![P] }).send(P1, 0);
        bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]).read(C1, 0, P1, 0).phase(Phase::Settle);
        bench.wait(5).finish();
        assert_eq!(bench.fired(), 0);
    }
}
