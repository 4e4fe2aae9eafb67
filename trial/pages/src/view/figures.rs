//! The figures of a run that its events show, and its summary does not have: what happened to consumer groups, and how
//! often records were written and read.

use std::time::Duration;

use trial_model::{
    event::{Event, Payload},
    time::Instant,
    units::{GroupId, NodeId, Offset, TopicPartition},
};
use trial_sim::{
    judge::state::{Groups, Lookup},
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
                        let group = owners.groups.owner(*node).map(|owner| &owner.group);
                        reads.read(
                            group.filter(|_| !BuiltInClients::include(*node)),
                            *partition,
                            *offset,
                            value,
                        );
                    }
                    Event::PartitionsOwned { .. } if end.is_none() => {
                        revoked +=
                            owners.change(entry.at, *node, |groups| groups.apply(entry.at, *node, event));
                    }
                    Event::RebalanceStarted { .. } if !trial_sim::trace::is_echo(event) => rebalances += 1,
                    _ => {}
                },
                EventSource::Done(WorldEvent::NodeStopped { node, .. }) if end.is_none() => {
                    owners.change(entry.at, *node, |groups| groups.stopped(entry.at, *node));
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
    /// The offsets that each group has read.
    by_group: Lookup<(GroupId, TopicPartition, Offset), ()>,
    /// The offsets that any client has read.
    seen: Lookup<(TopicPartition, Offset), ()>,
    /// The first offset of each record.
    first: Lookup<(TopicPartition, &'a Payload), Offset>,
    written_twice: u64,
    read_again: u64,
}

impl<'a> Reads<'a> {
    fn read(
        &mut self,
        group: Option<&GroupId>,
        partition: TopicPartition,
        offset: Offset,
        value: &'a Payload,
    ) {
        if self.seen.insert((partition, offset), ()).is_none()
            && *self.first.entry((partition, value)).or_insert(offset) != offset
        {
            self.written_twice += 1;
        }
        if let Some(group) = group
            && self.by_group.insert((group.clone(), partition, offset), ()).is_some()
        {
            self.read_again += 1;
        }
    }
}

/// The times in which partitions had no owner within a group, as its members believe.
#[derive(Default)]
struct Owners {
    groups: Groups,
    /// Since when each partition that has had an owner has none.
    unowned: Lookup<(GroupId, TopicPartition), Instant>,
    without: Duration,
}

impl Owners {
    /// Makes a change to what a client owns. Returns how many partitions it has given up.
    fn change(&mut self, at: Instant, node: NodeId, change: impl FnOnce(&mut Groups)) -> u64 {
        let before = self.owned_by(node);
        change(&mut self.groups);
        let now = self.owned_by(node);
        for since in now.iter().filter_map(|key| self.unowned.remove(key)) {
            self.without += at.since(since);
        }
        let mut given_up = 0;
        for (group, partition) in before.into_iter().filter(|key| !now.contains(key)) {
            given_up += 1;
            if self.groups.holders(&group, partition).next().is_none() {
                self.unowned.insert((group, partition), at);
            }
        }
        given_up
    }

    fn owned_by(&self, node: NodeId) -> Vec<(GroupId, TopicPartition)> {
        let Some(owner) = self.groups.owner(node) else { return Vec::new() };
        owner.partitions.iter().map(|partition| (owner.group.clone(), *partition)).collect()
    }

    /// The time without an owner up to `end`.
    fn without(&self, end: Instant) -> Duration {
        self.without + self.unowned.values().map(|since| end.since(*since)).sum::<Duration>()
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
        let mut owns = |second, node, partitions| {
            let (group, member) = (group.clone(), "member".into());
            let event = Event::PartitionsOwned { group, member, generation: 1, partitions, lost: false };
            owners.change(at(second), node, |groups| groups.apply(at(second), node, &event))
        };
        owns(1, a, vec![id]);
        assert_eq!(owns(2, a, vec![id]), 0);
        assert_eq!(owns(3, a, Vec::new()), 1);
        owns(5, b, vec![id]);
        owns(6, b, Vec::new());
        assert_eq!(owners.without(at(7)), Duration::from_secs(3));
    }
}
