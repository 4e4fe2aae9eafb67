//! Does a consumer notice that the records it has read are gone? (`BB-Truncation`)
//!
//! After an unclean election, new records take the offsets of lost ones. A consumer that reads on at its position skips them.
//! So after each change of the leader, Kafka's `SubscriptionState.maybeValidatePositionForCurrentLeader` lets it ask where the
//! epoch of its last record ends (KIP-320).

use trial_model::{
    event::{Event, EventKind},
    time::Instant,
    units::{LeaderEpoch, NodeId, Offset, TopicPartition},
};

use super::{Check, Finding, Found, Hears, Label, Name, Scene, Violation, declare};
use crate::state::Lookup;

declare! {
    safety(consumers_notice_truncation, "BB-Truncation");
    about "A consumer whose last record was lost in an election does not read on behind it in the new leader's log (KIP-320).";
    judged_by Check: ConsumersNoticeTruncation::default();
    leads_to [no_skipped_records];
    relies_on OwnTopic;
    finds MissedTruncation "{node} reads on in {partition} although its last records are lost";
}

/// The record that a consumer read last.
#[derive(Clone, Copy)]
struct LastRead {
    offset: Offset,
    epoch: LeaderEpoch,
    at: Instant,
}

#[derive(Default)]
struct ConsumersNoticeTruncation {
    /// Only since the position was last moved. A new process and a new owner begin with such a move.
    last: Lookup<(NodeId, TopicPartition), LastRead>,
}

impl Check for ConsumersNoticeTruncation {
    fn hears(&self) -> Hears {
        let after = &[EventKind::Delivered, EventKind::PositionMoved, EventKind::TruncationDetected];
        Hears { after, ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Event::Delivered { partition: id, offset, epoch, .. } = *event else {
            event.partition().and_then(|id| self.last.remove(&(scene.node, id)));
            return;
        };
        let last = self.last.insert((scene.node, id), LastRead { offset, epoch, at: scene.at });
        let Some(last) = last.filter(|last| last.epoch < epoch) else { return };
        let Some(partition) = scene.cluster.partition(id) else { return };
        // A leader cannot tell where an epoch ends if it has lost the records or the file that say so.
        let log = &partition.committed_log;
        if log.start.max(log.cleaned) > Offset::ZERO || scene.has_damaged_epochs(partition) {
            return;
        }
        // A late response of the former leader may move the position after the consumer has asked.
        let led = partition.leaderships.iter().find(|led| led.epoch == epoch && led.at > last.at);
        let Some(led) = led.filter(|led| led.log_end <= last.offset && led.log_end < offset) else { return };
        found.report(INFO.name, |n| {
            let what = format!(
                "{} reads on in {} although its last records are lost",
                Name(n, scene.node),
                Name(n, id)
            );
            Violation::new(Finding::MissedTruncation, what)
                .in_partition(id)
                .by(scene.node)
                .of_record(offset)
                .line(
                    Label::Read,
                    format!("@{} of epoch {}, then @{offset} of epoch {epoch}", last.offset, last.epoch),
                )
                .line(Label::Leader, format!("{} began epoch {epoch} at @{}", Name(n, led.node), led.log_end))
        });
    }
}

#[cfg(test)]
mod tests {
    use trial_model::time::Timestamp;

    use super::*;
    use crate::testing::*;

    fn read(offset: u64, epoch: u32) -> Event {
        let (value, timestamp) = (value(P1, offset), Timestamp(0));
        Event::Delivered { partition: P, offset: Offset(offset), epoch: LeaderEpoch(epoch), timestamp, value }
    }

    /// The consumer reads record 0. Then broker 2 leads, and it reads the record at `next`.
    fn fired(copied_by: &[u32], next: u64) -> u64 {
        let mut bench = Bench::of(INFO.name).begun();
        bench.replicated(0, 1, 7, copied_by).say(C1, read(0, 1)).wait(1);
        bench.elected(2, 2, &[2], true).leads(2, 2).say(C1, read(next, 2)).fired()
    }

    #[test]
    fn a_consumer_reads_on_only_if_the_new_leader_has_its_last_record() {
        assert_eq!((fired(&[2], 1), fired(&[], 0), fired(&[], 1)), (0, 0, 1));
    }
}
