//! Leaders and ISRs: the rules of the controller, and how a new state is written.
//!
//! There are no eligible leader replicas: the last member stays in the ISR, and only it may lead again. Every change by a
//! rule raises the leader epoch, also if the leader stays. A write demands the version of the znode that the controller
//! knows.

use alloc::{vec, vec::Vec};
use core::time::Duration;

use super::{
    Active, Task, Then, ZooKeeperController,
    znodes::{self, StateData, TopicData},
};
use crate::{
    controller::{decide::View, image::PartitionImage, record::LeaderRecovery},
    flat::{FlatMap, FlatSet},
    machine::Effects,
    museum::Bug,
    protocol::ErrorCode,
    time::Now,
    units::{NodeId, NodeSet, TopicId, TopicPartition},
    zookeeper::{Answer, Operation, ZnodeRead, ZnodeWrite},
};

/// A reason to change partitions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Rule {
    /// A partition that is new, or whose leader is dead, gets a leader if it can.
    Online,
    /// A dead broker leaves the ISRs, and leads nothing.
    Remove(NodeId),
    /// A broker that shuts down hands its leaderships to other members of the ISR.
    HandOver(NodeId),
    /// It leaves the ISRs of the partitions that it does not lead.
    RemoveFollower(NodeId),
}

/// New states of partitions, in the order of the partitions.
#[derive(Clone, Debug)]
pub(super) struct NewStates {
    pub states: Vec<(TopicPartition, PartitionImage)>,
    pub told: Told,
}

/// The replicas that get LeaderAndIsr.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Told {
    All,
    /// A follower that was stopped must not begin to fetch again.
    AllBut(NodeId),
    /// A leader that has proposed an ISR gets its response instead.
    None,
}

/// The state with this leader and ISR in the next leader epoch.
pub(super) fn in_next_epoch(state: &PartitionImage, leader: Option<NodeId>, isr: NodeSet) -> PartitionImage {
    let (leader_epoch, partition_epoch) = (state.leader_epoch.next(), state.partition_epoch.next());
    PartitionImage { leader, isr, leader_epoch, partition_epoch, ..state.clone() }
}

impl Rule {
    /// The next state of a partition. `None` if it stays.
    fn next(
        self,
        view: View<'_>,
        partition: TopicPartition,
        state: &PartitionImage,
    ) -> Option<PartitionImage> {
        let active = || state.replicas.iter().copied().filter(|it| view.is_active(*it));
        let first_in_sync = || active().find(|it| state.isr.contains(*it));
        match self {
            Rule::Online if state.is_unborn() => Some(PartitionImage {
                leader: Some(active().next()?),
                isr: active().collect(),
                ..state.clone()
            }),
            Rule::Online if state.leader.is_some_and(|leader| view.image.is_live(leader)) => None,
            Rule::Online => match first_in_sync() {
                Some(leader) => Some(in_next_epoch(
                    state,
                    Some(leader),
                    state.isr.iter().filter(|it| view.is_active(*it)).collect(),
                )),
                None => {
                    let leader = active().next().filter(|_| view.settings(partition.topic).unclean)?;
                    let next = in_next_epoch(state, Some(leader), [leader].into_iter().collect());
                    Some(PartitionImage { recovery: LeaderRecovery::Recovering, ..next })
                }
            },
            Rule::HandOver(broker) if state.leader == Some(broker) => {
                let is_leaving = |it: NodeId| view.image.is_live(it) && !view.is_active(it);
                Some(in_next_epoch(
                    state,
                    Some(first_in_sync()?),
                    state.isr.iter().filter(|it| !is_leaving(*it)).collect(),
                ))
            }
            Rule::HandOver(_) => None,
            Rule::RemoveFollower(broker) if state.leader == Some(broker) => None,
            Rule::Remove(broker) | Rule::RemoveFollower(broker) => {
                let leader = state.leader.filter(|leader| *leader != broker);
                let isr = if state.isr.len() > 1 { state.isr.without(broker) } else { state.isr.clone() };
                (leader != state.leader || isr != state.isr).then(|| in_next_epoch(state, leader, isr))
            }
        }
    }
}

impl ZooKeeperController {
    pub(super) fn apply(&mut self, rule: Rule) {
        let Some(active) = &self.active else { return };
        let view = View { image: &active.image, config: &self.config, museum: self.museum };
        let states =
            active.image.partitions().filter_map(|(it, state)| Some((it, rule.next(view, it, state)?)));
        let told = if let Rule::RemoveFollower(broker) = rule { Told::AllBut(broker) } else { Told::All };
        self.write_states(NewStates { states: states.collect(), told });
    }

    /// Elects the preferred replicas of every broker that does not lead more than
    /// `leader.imbalance.per.broker.percentage` of the partitions that prefer it.
    pub(super) fn balance(&mut self, now: Now) {
        let Some(active) = &mut self.active else { return };
        let interval = Duration::from_secs(self.config.leader_imbalance_check_interval_seconds);
        active.balance_at = Some(now.monotonic + interval);
        let image = &active.image;
        let mut counts: FlatMap<Option<NodeId>, (u64, u64)> = FlatMap::new();
        for (_, state) in image.partitions() {
            let (all, elsewhere) = counts.entry(state.preferred()).or_default();
            (*all, *elsewhere) = (*all + 1, *elsewhere + u64::from(state.leader != state.preferred()));
        }
        let permitted = u64::from(self.config.leader_imbalance_per_broker_percentage);
        let moved = image.partitions().filter_map(|(partition, state)| {
            let (preferred, (all, elsewhere)) = (state.preferred()?, *counts.get(&state.preferred())?);
            let may_lead = state.isr.contains(preferred) && image.broker(preferred)?.is_active();
            let moves = may_lead && state.leader != Some(preferred) && elsewhere * 100 > all * permitted;
            moves.then(|| (partition, in_next_epoch(state, Some(preferred), state.isr.clone())))
        });
        let states = moved.collect();
        self.write_states(NewStates { states, told: Told::All });
    }

    /// Writes each state in a transaction of its own.
    pub(super) fn write_states(&mut self, new: NewStates) {
        let Some(active) = self.active.as_ref().filter(|_| !new.states.is_empty()) else { return };
        let is_new = |it: &TopicPartition| active.image.partition(*it).is_some_and(PartitionImage::is_unborn);
        let topics: FlatSet<TopicId> =
            new.states.iter().map(|it| it.0).filter(is_new).map(|it| it.topic).collect();
        let names = topics.iter().filter_map(|id| active.image.topic(*id));
        let parents = names.map(|topic| vec![ZnodeWrite::create(znodes::partitions(&topic.name), "")]);
        let mut assignments = FlatMap::new();
        let writes =
            new.states.iter().map(|(partition, state)| active.writes_of(*partition, state, &mut assignments));
        let writes: Vec<_> = parents.chain(writes).collect();
        self.write(writes, Then::WroteStates(new));
    }

    /// A refused write may have been carried out before its connection was lost. The znode shows it.
    pub(super) fn on_states_written(
        &mut self,
        mut new: NewStates,
        mut answers: Vec<Answer>,
        effects: &mut Effects,
    ) {
        // The first answers are for the parents of new partitions, which may exist.
        answers.drain(..answers.len() - new.states.len());
        // BUG(stale-zk-version, KAFKA-1382): takes a refusal for a failure, and keeps the old version of the znode. Every
        // later write of this partition is refused, too.
        if self.museum.has(Bug::StaleZkVersion) && answers.iter().any(|it| it.result.is_err()) {
            let mut are_written = answers.iter().map(|it| it.result.is_ok());
            new.states.retain(|_| are_written.next() == Some(true));
            answers.retain(|it| it.result.is_ok());
            if let Some(Task::Reply(_, response)) = self.tasks.front_mut() {
                **response = response.clone().refused(ErrorCode::InvalidUpdateVersion);
            }
        }
        let Some(active) = &self.active else { return };
        let refused = new.states.iter().zip(&answers).filter(|(_, answer)| answer.result.is_err());
        let path =
            |it: &TopicPartition| Some(znodes::state(&active.image.topic(it.topic)?.name, it.partition));
        let reads =
            refused.filter_map(|((it, _), _)| Some(Operation::Read(ZnodeRead::Data, path(it)?, false)));
        match reads.collect::<Vec<_>>() {
            reads if reads.is_empty() => self.on_states_reread(new, &answers, &[], effects),
            reads => self.call(reads, Then::RereadStates(new, answers)),
        }
    }

    pub(super) fn on_states_reread(
        &mut self,
        new: NewStates,
        written: &[Answer],
        read: &[Answer],
        effects: &mut Effects,
    ) {
        let Some(active) = &mut self.active else { return };
        let refused = new.states.iter().zip(written).filter(|(_, answer)| answer.result.is_err());
        let is_stored = |(((_, state), _), answer): ((&(_, PartitionImage), _), &Answer)| {
            let stored =
                answer.data().and_then(|(bytes, stat)| Some((znodes::decode::<StateData>(bytes)?, stat)));
            stored.is_some_and(|(it, stat)| it.state(&state.replicas, stat.version) == *state)
        };
        if !refused.zip(read).all(is_stored) {
            return self.next([Task::Abdicate]);
        }
        let partitions: Vec<TopicPartition> = new.states.iter().map(|it| it.0).collect();
        let mut removed = Vec::new();
        for ((partition, state), answer) in new.states.into_iter().zip(written) {
            let before = active.image.partition(partition).into_iter().flat_map(|it| &it.replicas);
            removed.extend(
                before
                    .filter(|it| !state.replicas.contains(it))
                    .map(|it| (*it, partition, state.leader_epoch)),
            );
            let change = active.image.put_partition(partition, state);
            active.report(&change, answer.zxid, effects);
        }
        active.tell_replicas(&partitions, new.told);
        active.update_metadata(&partitions, None);
        for (broker, partition, epoch) in removed {
            active.channels.stop_replicas(broker, true, vec![(partition, Some(epoch))]);
        }
        if active.reassignments.is_some() {
            self.enqueue(Task::ContinueReassignments);
        }
    }
}

impl Active {
    /// The transaction that stores a state. `assignments` has the topics whose replicas earlier transactions change.
    fn writes_of(
        &self,
        partition: TopicPartition,
        state: &PartitionImage,
        assignments: &mut FlatMap<TopicId, TopicData>,
    ) -> Vec<ZnodeWrite> {
        let (id, nth) = (partition.topic, partition.partition);
        let Some((topic, before)) = self.image.topic(id).zip(self.image.partition(partition)) else {
            return Vec::new();
        };
        let (path, data) =
            (znodes::state(&topic.name, nth), znodes::encode(&StateData::of(state, self.epoch)));
        if before.is_unborn() {
            return vec![
                ZnodeWrite::create(znodes::partition(&topic.name, nth), ""),
                ZnodeWrite::create(path, data),
            ];
        }
        let set_state = ZnodeWrite::set(path, data, Some(before.partition_epoch.0 as i32));
        if before.replicas == state.replicas {
            return vec![set_state];
        }
        let assignment = assignments.get_or_insert_with(id, || TopicData::of(id, topic));
        assignment.set_replicas(nth, &state.replicas);
        vec![ZnodeWrite::set(znodes::topic(&topic.name), znodes::encode(assignment), None), set_state]
    }
}
