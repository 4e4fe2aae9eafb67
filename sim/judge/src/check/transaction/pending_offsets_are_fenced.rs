//! Do the offsets of a transaction stay with the owner of their partition? (`WB-TxnOffsets`)

use trial_model::{
    event::{Event, EventKind},
    time::Instant,
    units::{GroupId, NodeId, ProducerId, TopicPartition},
};

use super::{Check, Cited, Finding, Found, Hears, Name, Scene, Violation, declare};
use crate::state::{Lookup, groups::OwnedPartitions};

declare! {
    safety(pending_offsets_are_fenced, "WB-TxnOffsets").about_groups().early();
    about "A coordinator takes no offsets of a transaction from a member whose partition has another owner, and tells no offset that a transaction is about to replace (KIP-447).";
    judged_by Check: PendingOffsetsAreFenced::default();
    leads_to [results_count_once groups_process_every_record committed_offsets_never_go_back];
    finds AcceptedFormerMember "{node} takes offsets of {partition} from a former owner"
        as AcceptedFormerMember;
    finds ToldUnstableOffset "{node} is told an offset of {partition} that is not stable"
        as ToldUnstableOffset;
}

#[derive(Default)]
struct PendingOffsetsAreFenced {
    clients: Lookup<ProducerId, NodeId>,
    /// The transaction that has committed each offset last, and when. A new coordinator may lack it.
    pending: Lookup<(GroupId, TopicPartition), (ProducerId, Instant)>,
    /// When each client last asked for committed offsets.
    asked: Lookup<(NodeId, TopicPartition), Instant>,
}

impl Check for PendingOffsetsAreFenced {
    fn hears(&self) -> Hears {
        use EventKind::*;
        let before = &[
            ProducerEpochRaised,
            OffsetPending,
            PendingOffsetsEnded,
            CoordinatorLoaded,
            CommittedAsked,
            CommittedTold,
        ];
        Hears { before, ..Hears::default() }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let (node, groups) = (scene.node, &scene.cluster.groups);
        match event {
            Event::ProducerEpochRaised { id, .. } => drop(self.clients.insert(*id, node)),
            Event::CoordinatorLoaded { .. } => self.pending.clear(),
            Event::PendingOffsetsEnded { group, producer, .. } => {
                self.pending.retain(|of, it| of.0 != *group || it.0 != *producer)
            }
            Event::CommittedAsked { partitions, .. } => {
                self.asked.extend(partitions.iter().map(|id| ((node, *id), scene.at)))
            }
            Event::OffsetPending { group, partition: id, offset, producer, .. } => {
                // What a former coordinator accepts is never committed.
                let log = groups.group(group).and_then(|it| scene.cluster.partition(it.coordinator.0));
                if log.and_then(|it| it.truth.as_ref()?.leader) != Some(node) {
                    return;
                }
                self.pending.insert((group.clone(), *id), (*producer, scene.at));
                let Some(client) = self.clients.get(producer) else { return };
                let own = groups.owner(*client);
                // A member that was paused learns late of the assignment of an old generation.
                let is_member = |it: &OwnedPartitions| {
                    groups.group(group).is_some_and(|known| known.members.contains(&it.member))
                };
                let is_later = |it: &OwnedPartitions| match own {
                    None => true,
                    Some(own) if it.since > own.since => it.generation >= own.generation,
                    Some(own) => {
                        it.generation > own.generation
                            && own.partitions.contains(id)
                            && is_member(it)
                            && !is_member(own)
                    }
                };
                let Some(now) = groups.holders(group, *id).find(|it| it.node != *client && is_later(it))
                else {
                    return;
                };
                let excuse =
                    scene.excuse(|it| it.excuses_count_of(INFO.name, group, (*id, *offset), [].into_iter()));
                found.report_unless(excuse, INFO.name, |n| {
                    let what = format!(
                        "accepted @{offset} of {} for {group} from {}",
                        Name(n, *id),
                        Name(n, *client)
                    );
                    let but = format!("{} owns the partition since {}s", Name(n, now.node), now.since);
                    Violation::of(Finding::AcceptedFormerMember, n, node, what, but)
                        .in_partition(*id)
                        .of_group(group)
                });
            }
            Event::CommittedTold { group, partition: id, offset } => {
                let asked = self.asked.remove(&(node, *id));
                let Some((_, at)) = self.pending.get(&(group.clone(), *id)).filter(|it| Some(it.1) < asked)
                else {
                    return;
                };
                let excuse = scene.excuse(|it| {
                    !it.setup.demands(INFO.name)
                        && asked.is_some_and(|asked| it.misses_pending_offset(group, (*id, *offset), asked))
                        || it.excuses_count_of(
                            INFO.name,
                            group,
                            (*id, offset.unwrap_or_default()),
                            [].into_iter(),
                        )
                });
                found.report_unless(excuse, INFO.name, |n| {
                    let headline = format!(
                        "{} receives an offset of {} that a transaction is about to replace",
                        Name(n, node),
                        Name(n, *id)
                    );
                    let what =
                        format!("sent {} the committed offset of {group} in {}", Name(n, node), Name(n, *id));
                    Violation::new(Finding::ToldUnstableOffset, headline)
                        .by(node)
                        .in_partition(*id)
                        .of_group(group)
                        .answered()
                        .against(Cited::last(&[EventKind::OffsetPending]).of(*id))
                        .told(what, format!("a transaction had sent another offset at {at}s"))
                });
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::GroupState,
        units::{Offset, ProducerEpoch},
    };

    use super::*;
    use crate::testing::*;

    /// The group has removed C1. It learns of its old assignment before or after the new owner learns of its own.
    #[test]
    fn only_the_offsets_of_the_removed_member_are_reported() {
        for assignments in [[(C1, 1), (C9, 2)], [(C9, 2), (C1, 1)]] {
            for (sender, fired) in [(C1, 1), (C9, 0)] {
                let mut bench = Bench::of(INFO.name).begun();
                bench.internal(G, "__consumer_offsets", false).coordinates(1, 1);
                bench.group(1, 1, GroupState::Stable, 1, &[C1]).group(1, 1, GroupState::Stable, 2, &[C9]);
                for (client, generation) in assignments {
                    bench.wait(1).owns(client, generation, &[P]);
                }
                let (group, producer, epoch) = (GROUP.into(), ProducerId(7), ProducerEpoch(0));
                bench.say(sender, Event::ProducerEpochRaised { id: producer, epoch });
                bench.say(
                    b(1),
                    Event::OffsetPending { group, partition: P, offset: Offset(1), producer, epoch },
                );
                assert_eq!(bench.fired(), fired, "{sender} after {assignments:?}");
            }
        }
    }
}
