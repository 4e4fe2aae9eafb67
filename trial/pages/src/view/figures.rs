//! The figures of a run that its events show, and its summary does not have: what happened to consumer groups, and how
//! often records were written and read.

use std::time::Duration;

use trial_model::{
    event::{Event, Payload},
    time::Instant,
    units::{GroupId, NodeId, Offset, TopicPartition},
};
use trial_sim::{
    judge::state::Lookup,
    trace::{
        causes::{CausalTrace, EventSource},
        world_event::{Phase, WorldEvent},
    },
    world::director::workload::BuiltInClients,
};

/// The figures of one run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Figures {
    /// How many offsets have a record that is at another offset of the partition, too.
    pub written_twice: u64,
    /// How many records a consumer group read again.
    pub read_again: u64,
    /// How often a group began to rebalance.
    pub rebalances: u64,
    /// How often a member that runs gave up a partition.
    pub revoked: u64,
    /// How long partitions had no owner, added up over all partitions of all groups. The time of a partition begins
    /// with its first owner, and ends when the run's audit begins.
    pub without_owner: Duration,
}

impl Figures {
    /// The figures of a recorded run.
    pub fn of(record: &CausalTrace) -> Figures {
        let mut reads = Reads::default();
        let mut owners = Owners::default();
        let (mut rebalances, mut revoked) = (0, 0);
        let mut end = None;
        for entry in &record.entries {
            match &entry.what {
                EventSource::Stated { node, event, .. } => match event {
                    Event::Delivered { partition, offset, value, .. } => {
                        reads.read(*node, *partition, *offset, value);
                    }
                    Event::PartitionsOwned { group, partitions, .. } if end.is_none() => {
                        reads.group_of.insert(*node, group);
                        revoked +=
                            owners.set(entry.at, *node, partitions.iter().map(|it| (group, *it)).collect());
                    }
                    Event::RebalanceStarted { .. } if !trial_sim::trace::is_echo(event) => rebalances += 1,
                    _ => {}
                },
                EventSource::Done(WorldEvent::NodeStopped { node, .. }) if end.is_none() => {
                    owners.set(entry.at, *node, Vec::new());
                }
                EventSource::Done(WorldEvent::PhaseBegan(Phase::Audit)) => end = Some(entry.at),
                EventSource::Done(_) => {}
            }
        }
        let end = end.or(record.entries.last().map(|entry| entry.at)).unwrap_or_default();
        let Reads { written_twice, read_again, .. } = reads;
        Figures { written_twice, read_again, rebalances, revoked, without_owner: owners.without(end) }
    }
}

/// What was read, and where.
#[derive(Default)]
struct Reads<'a> {
    /// The group of each member.
    group_of: Lookup<NodeId, &'a GroupId>,
    /// The offsets that each group has read.
    by_group: Lookup<(&'a GroupId, TopicPartition, Offset), ()>,
    /// The offsets that any client has read.
    seen: Lookup<(TopicPartition, Offset), ()>,
    /// The first offset of each record.
    first: Lookup<(TopicPartition, &'a Payload), Offset>,
    written_twice: u64,
    read_again: u64,
}

impl<'a> Reads<'a> {
    fn read(&mut self, node: NodeId, partition: TopicPartition, offset: Offset, value: &'a Payload) {
        if self.seen.insert((partition, offset), ()).is_none()
            && *self.first.entry((partition, value)).or_insert(offset) != offset
        {
            self.written_twice += 1;
        }
        let BuiltInClients { setup, auditor, prober } = BuiltInClients::NODES;
        let group = self.group_of.get(&node).filter(|_| ![setup, auditor, prober].contains(&node));
        if let Some(group) = group
            && self.by_group.insert((group, partition, offset), ()).is_some()
        {
            self.read_again += 1;
        }
    }
}

/// The owner of a partition within a group, as its members believe.
#[derive(Default)]
struct Owners<'a> {
    owned: Lookup<NodeId, Vec<(&'a GroupId, TopicPartition)>>,
    /// How many owners each partition has, and since when it has none.
    partitions: Lookup<(&'a GroupId, TopicPartition), (usize, Instant)>,
    without: Duration,
}

impl<'a> Owners<'a> {
    /// A client now owns exactly these partitions. Returns how many it has given up.
    fn set(&mut self, at: Instant, node: NodeId, now: Vec<(&'a GroupId, TopicPartition)>) -> u64 {
        // The new ones first: a partition that the client keeps always has an owner.
        for key in &now {
            let (count, since) = self.partitions.entry(*key).or_insert((0, at));
            if *count == 0 {
                self.without += at.since(*since);
            }
            *count += 1;
        }
        let before = self.owned.insert(node, now).unwrap_or_default();
        let now = &self.owned[&node];
        for key in &before {
            let Some((count, since)) = self.partitions.get_mut(key) else { continue };
            *count -= 1;
            if *count == 0 {
                *since = at;
            }
        }
        before.iter().filter(|key| !now.contains(key)).count() as u64
    }

    /// The time without an owner up to `end`.
    fn without(&self, end: Instant) -> Duration {
        let open = self.partitions.values().filter(|(count, _)| *count == 0);
        self.without + open.map(|(_, since)| end.since(*since)).sum::<Duration>()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::explain::recorded;

    fn figures(text: &str) -> Figures {
        let scenario = crate::scenario::load(text, &[]).expect("the scenario is valid");
        Figures::of(&recorded(&scenario, 1, None).1)
    }

    #[test]
    fn cooperative_members_keep_partitions_that_eager_members_give_up() {
        let eager = figures(include_str!("../../../../scenarios/groups/eager-rebalance.scenario.json"));
        let cooperative =
            figures(include_str!("../../../../scenarios/groups/cooperative-rebalance.scenario.json"));
        assert!(eager.rebalances >= 2 && cooperative.rebalances >= 2, "{eager:?} {cooperative:?}");
        assert!(eager.revoked > cooperative.revoked && cooperative.revoked > 0, "{eager:?} {cooperative:?}");
        assert!(cooperative.without_owner > Duration::from_secs(1), "a member crashes");
    }

    #[test]
    fn retries_without_idempotence_write_records_twice() {
        let twice = include_str!(
            "../../../../scenarios/producers/retry-without-idempotence-duplicates.scenario.json"
        );
        assert!(figures(twice).written_twice > 0);
        let once = include_str!("../../../../scenarios/producers/retry-with-idempotence.scenario.json");
        assert_eq!(figures(once).written_twice, 0);
    }

    #[test]
    fn a_partition_is_without_an_owner_between_two_owners() {
        let group = GroupId::from("g");
        let id = TopicPartition::METADATA;
        let (a, b) = (BuiltInClients::NODES.auditor, BuiltInClients::NODES.prober);
        let at = |second: u64| Instant(second * 1_000_000_000);
        let mut owners = Owners::default();
        owners.set(at(1), a, vec![(&group, id)]);
        assert_eq!(owners.set(at(2), a, vec![(&group, id)]), 0);
        assert_eq!(owners.set(at(3), a, Vec::new()), 1);
        owners.set(at(5), b, vec![(&group, id)]);
        owners.set(at(6), b, Vec::new());
        assert_eq!(owners.without(at(7)), Duration::from_secs(3));
    }
}
