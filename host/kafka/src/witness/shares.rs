//! Share groups. A leader's line tells that it has loaded a share partition, and its responses tell what it has acquired.
//! `__share_group_state` tells what has become of the records. Locks cannot be seen.

use std::collections::{BTreeMap, BTreeSet};

use trial_model::{
    config::BrokerConfig,
    controller::image::Image,
    event::Event,
    museum::Museum,
    protocol::share::{ShareResponse, StateBatch},
    record::batch::Batch,
    share::{ShareRules, record::StateRecord},
    units::{GroupId, LeaderEpoch, NodeId, Offset, TopicPartition},
};

use super::metadata::Metadata;

#[derive(Default)]
pub struct Shares {
    /// The settings of the brokers.
    pub config: BrokerConfig,
    /// The share partitions that were loaded without a start. Their first delivery shows it.
    unstarted: BTreeSet<(NodeId, GroupId, TopicPartition)>,
    /// The last start that was committed for each group and partition.
    starts: BTreeMap<(GroupId, TopicPartition), Option<Offset>>,
    /// The open ShareFetch of each leader and member, with the final states that were written since it arrived.
    waiting: BTreeMap<(NodeId, NodeId), Vec<(GroupId, TopicPartition, StateBatch)>>,
}

fn written(group: &GroupId, partition: TopicPartition, records: StateBatch) -> Event {
    Event::ShareWritten { group: group.clone(), partition, records, error: None, is_late: true }
}

impl Shares {
    /// A broker was the coordinator of a partition of `__share_group_state` in one epoch, and now is in another.
    pub fn coordinates(
        &self,
        partition: TopicPartition,
        before: Option<LeaderEpoch>,
        now: Option<LeaderEpoch>,
    ) -> impl Iterator<Item = Event> {
        let prunes_every = self.config.share_coordinator_state_topic_prune_interval_ms;
        let unloaded = before.map(|epoch| Event::ShareCoordinatorUnloaded { partition, epoch });
        unloaded.into_iter().chain(now.map(|epoch| Event::ShareCoordinatorLoaded {
            partition,
            epoch,
            prunes_every,
        }))
    }

    /// A leader has read the state of a group.
    pub fn loaded(
        &mut self,
        leader: NodeId,
        group: GroupId,
        partition: TopicPartition,
        start: Option<Offset>,
    ) -> Option<Event> {
        let key = (leader, group.clone(), partition);
        match start {
            Some(_) => self.unstarted.remove(&key),
            None => self.unstarted.insert(key),
        };
        Some(Event::SharePartitionLoaded { group, partition, start: start?, is_reset: false })
    }

    /// The ShareFetch of a member reaches a leader.
    pub fn asked(&mut self, leader: NodeId, client: NodeId) {
        self.waiting.insert((leader, client), Vec::new());
    }

    /// A leader answers the ShareFetch of a member. The response has waited for the write of its acknowledgements, so its
    /// records may be done by now. Their final state is then told again.
    pub fn fetched(
        &mut self,
        (leader, client): (NodeId, NodeId),
        (group, response): (&GroupId, &ShareResponse),
        image: &Image,
        events: &mut Vec<Event>,
    ) {
        let limit = ShareRules::of(group, image, &self.config, Museum::default()).most_deliveries;
        let meanwhile = self.waiting.remove(&(leader, client)).unwrap_or_default();
        for (partition, records) in response
            .partitions
            .iter()
            .flat_map(|it| it.acquired.iter().map(|records| (it.partition, *records)))
        {
            if self.unstarted.remove(&(leader, group.clone(), partition)) {
                let (group, start) = (group.clone(), records.first);
                events.push(Event::SharePartitionLoaded { group, partition, start, is_reset: true });
            }
            let lock = response.lock;
            events.push(Event::ShareAcquired {
                group: group.clone(),
                partition,
                client,
                records,
                lock,
                limit,
            });
            let own = meanwhile.iter().filter(|it| it.0 == *group && it.1 == partition);
            events.extend(own.filter_map(|it| ending(it.2, records)).map(|it| written(group, partition, it)));
        }
    }

    /// A share coordinator has committed a batch of its log.
    pub fn committed(
        &mut self,
        (log, batch): (TopicPartition, &Batch),
        metadata: &Metadata,
        events: &mut Vec<Event>,
    ) {
        for stored in batch.decode_records().map_while(Result::ok).filter(|_| !batch.is_control()) {
            let read = stored
                .key
                .and_then(|key| StateRecord::decode(&metadata.numbered(&key), stored.value.as_deref()));
            let Some(StateRecord { group, partition, value }) = read else { continue };
            let start = value.as_ref().and_then(|it| it.state.start);
            let before = self.starts.insert((group.clone(), partition), start).flatten();
            // A late write takes the start back, or else an initialisation or a deletion.
            let is_write =
                value.as_ref().is_some_and(|it| it.times.is_none() || !it.state.batches.is_empty());
            if let Some((from, to)) = before.zip(start).filter(|(from, to)| is_write && to < from) {
                events.push(Event::ShareStartRewound { group: group.clone(), partition, from, to });
            } else if start < before && !is_write {
                let (group, at) = (group.clone(), value.as_ref().map(|_| stored.offset));
                events.push(Event::ShareSnapshotKept { group, partition, log, at, is_reset: true });
            }
            for records in value.into_iter().flat_map(|it| it.state.batches) {
                events.push(self.wrote(&group, partition, records));
            }
        }
    }

    fn wrote(&mut self, group: &GroupId, partition: TopicPartition, records: StateBatch) -> Event {
        if records.state.is_final() {
            self.waiting.values_mut().for_each(|it| it.push((group.clone(), partition, records)));
        }
        written(group, partition, records)
    }
}

/// The part of a final state that ends this delivery, or a later one.
fn ending(done: StateBatch, delivery: StateBatch) -> Option<StateBatch> {
    let (first, last) = (done.first.max(delivery.first), done.last.min(delivery.last));
    (first <= last && done.deliveries >= delivery.deliveries).then_some(StateBatch { first, last, ..done })
}

#[cfg(test)]
mod tests {
    use trial_model::{
        protocol::share::{RecordState, SharedPartition},
        units::TopicId,
    };

    use super::*;

    #[test]
    fn a_record_that_is_done_while_its_response_waits_stays_done() {
        let (group, partition) = (GroupId::from("workers"), TopicPartition::new(TopicId(1), 0));
        let (leader, client) = (NodeId::broker(1), NodeId(900));
        let batch = |first, last, state, deliveries| StateBatch {
            first: Offset(first),
            last: Offset(last),
            state,
            deliveries,
        };
        let fetched = SharedPartition {
            partition,
            error: None,
            acknowledge_error: None,
            leader: None,
            batches: Default::default(),
            acquired: vec![batch(4, 6, RecordState::Acquired, 2)],
        };
        let response = ShareResponse { error: None, lock: Default::default(), partitions: vec![fetched] };
        let (mut shares, mut events) = (Shares::default(), Vec::new());
        shares.wrote(&group, partition, batch(4, 4, RecordState::Archived, 2));
        shares.asked(leader, client);
        shares.wrote(&group, partition, batch(5, 5, RecordState::Archived, 1));
        shares.wrote(&group, partition, batch(6, 9, RecordState::Archived, 2));
        shares.fetched((leader, client), (&group, &response), &Image::new(), &mut events);
        assert_eq!(events[1..], [written(&group, partition, batch(6, 6, RecordState::Archived, 2))]);
    }
}
