//! Does a leader keep late requests out of transactions, and their records from readers? (`WB-TxnGuard`)

use trial_model::{
    event::{Event, EventKind, ReplicaRole},
    units::{LeaderEpoch, ProducerEpoch, ProducerId, TopicPartition},
};

use super::{Check, Finding, Found, Hears, Name, Scene, Violation, declare};
use crate::state::Lookup;

declare! {
    safety(leaders_guard_transactions, "WB-TxnGuard").early();
    about "A leader begins a transaction only if the coordinator counts the partition to one, adds only records of the same producer epoch to it, takes no marker of a former coordinator, and returns no record of an open one to a consumer with isolation.level=read_committed (KIP-98, KIP-890).";
    needs [TransactionLines];
    judged_by Check: LeadersGuardTransactions::default();
    leads_to [transactions_end_one_way producers_fail_for_a_reason no_uncommitted_reads];
    finds BeganEndedTransaction "{node} begins a transaction in {partition} that has ended"
        as BeganEndedTransaction;
    finds JoinedEndedTransaction "{node} adds records of {partition} to an earlier transaction"
        as JoinedEndedTransaction;
    finds AcceptedOldMarker "{node} takes a marker of a former coordinator in {partition}"
        as AcceptedOldMarker;
    finds ServedOpenTransaction "{node} returns records of an open transaction in {partition}"
        as ServedOpenTransaction;
}

#[derive(Default)]
struct LeadersGuardTransactions {
    /// The open transaction of each producer in each log: its producer epoch, and the leader epoch in which it began.
    open: Lookup<(TopicPartition, ProducerId), (ProducerEpoch, Option<LeaderEpoch>)>,
    /// The coordinator epoch of the last marker.
    markers: Lookup<(TopicPartition, ProducerId), LeaderEpoch>,
}

impl Check for LeadersGuardTransactions {
    fn hears(&self) -> Hears {
        use EventKind::*;
        Hears { before: &[TransactionBegan, Appended, MarkerAppended, ReadServed], ..Hears::default() }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Some((id, producer, finding, but)) = self.wrong(scene, event) else { return };
        let Some(partition) = scene.cluster.partition(id) else { return };
        // What a former leader appends is truncated.
        if partition.truth.as_ref().is_none_or(|it| it.leader != Some(scene.node)) {
            return;
        }
        let known = scene.cluster.transactions.of_producer(producer).map(|it| &it.id);
        // A replica that has begun anew at the start of its leader's log does not know an older transaction.
        let served =
            partition.transactions.first_open().filter(|_| finding == Finding::ServedOpenTransaction);
        let is_deleted = |it: Scene<'_>| served.is_some_and(|(_, first, _)| it.may_return_deleted(id, first));
        let excuse = scene.excuse(|it| {
            it.excuses_outcome_in(INFO.name, known, id) || is_deleted(it) || it.is_ambiguous(id.topic)
        });
        found.report_unless(excuse, INFO.name, |n| {
            let did =
                if finding == Finding::ServedOpenTransaction { "returned records of" } else { "appended to" };
            let what = format!("{did} a transaction of producer {producer} in {}", Name(n, id));
            Violation::of(finding, n, scene.node, what, but).in_partition(id)
        });
    }
}

impl LeadersGuardTransactions {
    fn wrong(
        &mut self,
        scene: Scene<'_>,
        event: &Event,
    ) -> Option<(TopicPartition, ProducerId, Finding, String)> {
        match *event {
            Event::TransactionBegan { partition: id, producer, epoch, .. } => {
                let led =
                    scene.cluster.partition(id).and_then(|it| it.replica(scene.node)).map(|it| it.epoch);
                self.open.insert((id, producer), (epoch, led));
                // A new coordinator reports only what it changes. After a quick restart it has the epoch of the old one.
                let known = scene.cluster.transactions.of_producer(producer)?;
                let is_known = known.partitions.contains(&id)
                    || scene.cluster.groups.is_former(known.by, known.coordinator)
                    || scene.cluster.groups.was_restarted(known.by, known.coordinator, known.at);
                let but =
                    || format!("{} is {} at its coordinator, without this partition", known.id, known.state);
                (!is_known).then(|| (id, producer, Finding::BeganEndedTransaction, but()))
            }
            Event::Appended {
                partition: id,
                role: ReplicaRole::Leader,
                epoch,
                producer: Some(stamp),
                control: false,
                ..
            } => {
                let (began, _) =
                    self.open.get(&(id, stamp.id)).filter(|it| it.0 < stamp.epoch && it.1 == Some(epoch))?;
                let but = format!(
                    "the transaction is of producer epoch {began}, and the records of {}",
                    stamp.epoch
                );
                Some((id, stamp.id, Finding::JoinedEndedTransaction, but))
            }
            Event::MarkerAppended { partition: id, producer, coordinator, first, .. } => {
                self.open.remove(&(id, producer));
                let newer = self
                    .markers
                    .insert((id, producer), coordinator)
                    .filter(|it| *it > coordinator && first.is_some())?;
                let but = format!(
                    "the marker is of coordinator epoch {coordinator}, and the one before of {newer}"
                );
                Some((id, producer, Finding::AcceptedOldMarker, but))
            }
            Event::ReadServed { partition: id, reader, replica: false, from, end, .. }
                if !self.open.is_empty() =>
            {
                let partition = scene.cluster.partition(id).filter(|_| from < end)?;
                let (producer, first, since) = partition.transactions.first_open().filter(|it| it.1 < end)?;
                let reader = scene.setup.client(reader).filter(|it| it.read_committed)?;
                let but = format!(
                    "it is open from @{first} since {since}s, and {} reads committed records only",
                    reader.name
                );
                Some((id, producer, Finding::ServedOpenTransaction, but))
            }
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use trial_model::protocol::transactions::TransactionResult::Commit;

    use super::*;
    use crate::testing::*;

    #[test]
    fn a_marker_of_a_former_coordinator_ends_no_transaction() {
        for (coordinator, fired) in [(2, 0), (1, 1)] {
            let mut bench = Bench::of(INFO.name).begun();
            bench.marker(1, 2, 5, 0, Commit, Some(0), 1).marker(1, coordinator, 5, 0, Commit, Some(2), 3);
            assert_eq!(bench.fired(), fired);
        }
    }
}
