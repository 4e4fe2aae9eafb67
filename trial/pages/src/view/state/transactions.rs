//! What the events of transactions change: the state of each transactional id, which records belong to its
//! transactions, the last stable offsets, and what producers and groups know.

use std::collections::BTreeMap;

use trial_model::{
    event::{Event, ReplicaRole},
    protocol::transactions::TransactionResult,
    units::{GroupId, NodeId, Offset, ProducerEpoch, ProducerId, TopicPartition, TransactionalId},
};
use trial_sim::judge::state::{CoordinatedTransaction, Lookup};

use super::{Numbered, Series, States};

/// What the page needs to know of transactions beside the mirror.
#[derive(Default)]
pub(super) struct Transactions {
    /// The transactional ids that are mentioned.
    pub(super) ids: Numbered<TransactionalId>,
    /// The last writer of each partition that has had a transaction, and the first offset that it wrote.
    writers: Lookup<TopicPartition, (Offset, Option<Writer>)>,
    /// What each producer knows of its id and epoch, and whether it has begun a transaction.
    producers: BTreeMap<NodeId, (ProducerId, ProducerEpoch, bool)>,
    /// The partitions in which open transactions commit offsets of groups.
    pending: Vec<(GroupId, ProducerId, TopicPartition)>,
}

/// A transactional id by its number, and how the transaction ends if the record is a marker.
type Writer = (u32, Option<TransactionResult>);

impl States {
    /// Takes in an event after the mirror has done so. Most runs have no transactions.
    pub(super) fn transactional(&mut self, node: NodeId, event: &Event) {
        match event {
            Event::Appended {
                partition, role: ReplicaRole::Leader, base, producer, control: false, ..
            } if !self.cluster.transactions.all.is_empty() => {
                let writer = producer.and_then(|stamp| self.writer(stamp.id));
                self.written(*partition, *base, writer.map(|id| (id, None)));
            }
            Event::MarkerAppended { partition, producer, result, at, .. } => {
                let writer = self.writer(*producer);
                self.written(*partition, *at, writer.map(|id| (id, Some(*result))));
            }
            Event::TransactionBegan { partition, first, .. } if !self.has_stable_offset(node, *partition) => {
                // A leader reports the last stable offset when it moves. This is the first transaction.
                let replica = self.cluster.partition(*partition).and_then(|it| it.replica(node));
                let committed = replica.and_then(|replica| replica.high_watermark).unwrap_or_default();
                let stable = committed.min(*first).0;
                self.number("lso", Some(node), Some(*partition), None, Some(stable));
            }
            Event::LastStableOffsetAdvanced { partition, to, .. } => {
                self.number("lso", Some(node), Some(*partition), None, Some(to.0));
            }
            Event::FollowerStarted { partition, .. } | Event::ReplicaStopped { partition, .. }
                if self.has_stable_offset(node, *partition) =>
            {
                self.number("lso", Some(node), Some(*partition), None, None);
            }
            Event::TransactionStateChanged { transactional_id, .. } => self.coordinated(transactional_id),
            Event::TransactionsLoaded { .. } | Event::TransactionsUnloaded { .. } => self.coordinators(),
            Event::OffsetPending { group, partition, offset, producer, .. } => {
                self.transactions.pending.push((group.clone(), *producer, *partition));
                self.number("pending", None, Some(*partition), Some(group), Some(offset.0));
            }
            Event::PendingOffsetsEnded { group, producer, result } => self.settled(group, *producer, *result),
            _ => self.producer(node, event),
        }
    }

    /// What a producer itself knows of its transaction.
    fn producer(&mut self, node: NodeId, event: &Event) {
        let (id, nth, phase) = match event {
            Event::ProducerEpochRaised { id, epoch } => {
                let known = self.transactions.producers.entry(node).or_insert((*id, *epoch, false));
                (known.0, known.1) = (*id, *epoch);
                return self.own_epoch(node);
            }
            Event::TransactionOpened { transactional_id, nth } => (transactional_id, nth, "open"),
            Event::TransactionEnding { transactional_id, nth, result } => match result {
                TransactionResult::Commit => (transactional_id, nth, "commits"),
                TransactionResult::Abort => (transactional_id, nth, "aborts"),
            },
            Event::TransactionEnded { transactional_id, nth, result } => match result {
                TransactionResult::Commit => (transactional_id, nth, "committed"),
                TransactionResult::Abort => (transactional_id, nth, "aborted"),
            },
            Event::TransactionFailed { transactional_id, nth, error, .. } => {
                (transactional_id, nth, error.name())
            }
            _ => return,
        };
        if let Some(known) = self.transactions.producers.get_mut(&node) {
            known.2 = true;
        }
        self.own_epoch(node);
        let id = self.transactions.ids.number(id);
        self.number("transactional_id", Some(node), None, None, Some(id.into()));
        self.number("transaction", Some(node), None, None, Some(*nth));
        self.text("transaction_phase", Some(node), None, Some(phase));
    }

    /// Sets the epoch that a producer believes to have, if it sends transactions.
    fn own_epoch(&mut self, node: NodeId) {
        if let Some((id, epoch, true)) = self.transactions.producers.get(&node).copied() {
            self.number("own_producer_id", Some(node), None, None, Some(id.0));
            self.number("own_producer_epoch", Some(node), None, None, Some(u64::from(epoch.0)));
        }
    }

    /// The number of the transactional id that a producer has. `None` if it sends no transactions.
    fn writer(&mut self, producer: ProducerId) -> Option<u32> {
        let known = self.cluster.transactions.of_producer(producer)?;
        Some(self.transactions.ids.number(&known.id))
    }

    /// A leader appends records from `from` on. Sets the writer if it is another one than before.
    fn written(&mut self, partition: TopicPartition, from: Offset, writer: Option<Writer>) {
        let before = self.transactions.writers.get(&partition).copied();
        let (since, last) = before.unwrap_or_default();
        // A new leader may begin before the records of the last writer, which were truncated.
        let goes_on = from >= since && last == writer && writer.is_none_or(|(_, marker)| marker.is_none());
        if goes_on {
            return;
        }
        self.transactions.writers.insert(partition, (from, writer));
        let text = writer.map(|(id, marker)| match marker {
            Some(result) => format!("{id} {result}"),
            None => id.to_string(),
        });
        self.text("written_by", None, Some(partition), text.as_deref());
        self.number("written_from", None, Some(partition), None, Some(from.0));
    }

    fn has_stable_offset(&self, node: NodeId, partition: TopicPartition) -> bool {
        let Some(partition) = self.partitions.1.get(&partition) else { return false };
        let series = Series::new("lso", Some(self.lanes.of(node)), Some(*partition), None);
        self.series.1.get(&series).is_some_and(|at| self.values[*at as usize] > 0)
    }

    /// The state of a transactional id, according to its coordinator.
    fn coordinated(&mut self, id: &TransactionalId) {
        let Some(known) = self.cluster.transactions.get(id).cloned() else { return };
        let partitions = known.partitions.iter().map(|it| self.partitions.number(it).to_string());
        let partitions = partitions.collect::<Vec<_>>().join(" ");
        self.text_of_id("transaction_state", id, Some(&known.state.to_string()));
        self.text_of_id("transaction_partitions", id, Some(&partitions));
        self.number_of_id("producer_id", id, Some(known.producer.0));
        self.number_of_id("producer_epoch", id, Some(u64::from(known.epoch.0)));
        let coordinator = self.coordinator_of(&known);
        self.text_of_id("transaction_coordinator", id, coordinator.as_deref());
    }

    /// A broker has begun or ceased to coordinate transactional ids.
    pub(super) fn coordinators(&mut self) {
        let all = self.cluster.transactions.all.iter();
        let brokers: Vec<_> = all.map(|known| (known.id.clone(), self.coordinator_of(known))).collect();
        for (id, broker) in brokers {
            self.text_of_id("transaction_coordinator", &id, broker.as_deref());
        }
    }

    /// The broker that coordinates a transactional id now. `None` if there is none.
    fn coordinator_of(&self, known: &CoordinatedTransaction) -> Option<String> {
        let hosted = self.cluster.groups.hosted.iter();
        let now = hosted.filter(|it| it.partition == known.by && it.until.is_none());
        now.max_by_key(|it| it.epoch).map(|it| self.names.node_name(it.node))
    }

    /// A transaction with offsets of a group has ended.
    fn settled(&mut self, group: &GroupId, producer: ProducerId, result: TransactionResult) {
        let its = |it: &mut (GroupId, ProducerId, TopicPartition)| it.0 == *group && it.1 == producer;
        let ended: Vec<_> = self.transactions.pending.extract_if(.., its).collect();
        for (_, _, partition) in ended {
            self.number("pending", None, Some(partition), Some(group), None);
            if result == TransactionResult::Commit {
                // A later commit may have replaced this one.
                let progress = self.cluster.groups.group(group).and_then(|it| it.progress_in(partition));
                let last = progress.and_then(|it| it.commits.last()).filter(|it| !it.forgotten);
                let offset = last.map(|it| it.offset.0);
                self.number("committed", None, Some(partition), Some(group), offset);
            }
        }
    }

    fn number_of_id(&mut self, fact: &'static str, id: &TransactionalId, value: Option<u64>) {
        let id = self.transactions.ids.number(id);
        let series = Series { transactional_id: Some(id), ..Series::new(fact, None, None, None) };
        self.set(series, value.map_or(0, |value| value + 1));
    }

    fn text_of_id(&mut self, fact: &'static str, id: &TransactionalId, value: Option<&str>) {
        let value = value.map(|value| u64::from(self.texts.number(&*super::visible(value))));
        self.number_of_id(fact, id, value);
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{time::Instant, units::TopicId};
    use trial_sim::{check::JudgeSetup, trace::names::RunNames};

    use super::*;
    use crate::view::lanes::Lanes;

    #[test]
    fn the_committed_offset_is_that_of_the_later_record() {
        let (node, partition) = (NodeId::broker(1), TopicPartition::new(TopicId(2), 0));
        let mut states =
            States::new(&JudgeSetup::default(), RunNames::default(), Lanes::of_nodes(vec![node]));
        let group = GroupId::from("billing");
        for (producer, offset) in [(ProducerId(1), Offset(3)), (ProducerId(2), Offset(5))] {
            let (group, epoch) = (group.clone(), ProducerEpoch(0));
            states.event(
                Instant::ZERO,
                node,
                &Event::OffsetPending { group, partition, offset, producer, epoch },
            );
        }
        for producer in [ProducerId(2), ProducerId(1)] {
            let (group, result) = (group.clone(), TransactionResult::Commit);
            states.event(Instant::ZERO, node, &Event::PendingOffsetsEnded { group, producer, result });
        }
        let committed = states.series.0.iter().position(|it| it.fact == "committed").unwrap();
        assert_eq!(states.values[committed] - 1, 5);
    }
}
