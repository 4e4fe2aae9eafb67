//! Does a member start at its group's committed offset? (`BB-dup-processing`)

use trial_model::{
    event::{CommitReason, Event, EventKind, SeekReason},
    units::{NodeId, Offset, TopicPartition},
};
use trial_trace::world_event::WorldEvent;

use super::{Check, Finding, Found, Hears, Label, Name, Scene, Violation, declare};
use crate::state::Lookup;

declare! {
    safety(groups_begin_where_they_committed, "BB-dup-processing").about_groups();
    about "A member starts to read a partition at the group's committed offset, and elsewhere only if there is none. An eager member reads nothing more between its last commit and the rebalance.";
    judged_by Check: GroupsBeginWhereTheyCommitted::default();
    leads_to [];
    finds ReadsAfterLastCommit "{node} reads on in {partition}, which it gives up" ["wrong" "read"];
    finds ReadsWithoutAsking "{node} reads {partition} from anywhere" ["wrong" "read"];
    finds BeginsElsewhere "{node} begins at of {partition}" ["told"];
}

/// The committed offset that each consumer was told last.
#[derive(Default)]
struct GroupsBeginWhereTheyCommitted {
    told: Lookup<(NodeId, TopicPartition), Option<Offset>>,
    /// The partitions that each consumer owns.
    owned: Vec<(NodeId, Vec<TopicPartition>)>,
    /// The partitions that each consumer was assigned and has no position in yet.
    unplaced: Lookup<NodeId, Vec<TopicPartition>>,
    /// The partitions that eager members are giving up, with the last offset that they committed.
    leaving: Vec<(NodeId, TopicPartition, Offset)>,
}

impl GroupsBeginWhereTheyCommitted {
    fn owns(&mut self, node: NodeId, partitions: &[TopicPartition]) {
        let before = self.owned.iter().find(|(known, _)| *known == node).map(|(_, owned)| owned.as_slice());
        let new = partitions.iter().filter(|it| !before.unwrap_or_default().contains(it));
        let unplaced = self.unplaced.entry(node).or_default();
        unplaced.retain(|it| partitions.contains(it));
        unplaced.extend(new);
        self.owned.retain(|(known, _)| *known != node);
        self.owned.push((node, partitions.to_vec()));
        self.leaving.retain(|(known, ..)| *known != node);
    }
}

impl GroupsBeginWhereTheyCommitted {
    fn is_unplaced(&self, node: NodeId, partition: TopicPartition) -> bool {
        self.unplaced.get(&node).is_some_and(|unplaced| unplaced.contains(&partition))
    }

    fn placed(&mut self, node: NodeId, partition: TopicPartition) {
        if let Some(unplaced) = self.unplaced.get_mut(&node) {
            unplaced.retain(|it| *it != partition);
        }
    }

    /// Reports a record that an eager member reads after its last commit, while it gives up the partition. The next
    /// owner will read this record again.
    fn delivered_late(
        &mut self,
        scene: Scene<'_>,
        partition: TopicPartition,
        offset: Offset,
        found: &mut Found,
    ) {
        let node = scene.node;
        let here = |(who, what, upto): &&(NodeId, TopicPartition, Offset)| {
            (*who, *what) == (node, partition) && offset >= *upto
        };
        let Some((.., upto)) = self.leaving.iter().find(here).copied() else { return };

        let excuse = scene.excuse(|scene| scene.is_ambiguous(partition.topic));
        found.report_unless(excuse, INFO.name, |n| {
            Violation::new(
                Finding::ReadsAfterLastCommit,
                format!(
                    "{} keeps reading {} after its last commit, while it gives the partition up",
                    Name(n, node),
                    Name(n, partition)
                ),
            )
            .in_partition(partition)
            .by(node)
            .of_record(upto)
            .line(
                Label::Wrong,
                format!("its last commit is @{upto}: the next owner reads the following records again"),
            )
            .line(Label::Read, format!("@{offset}"))
        });
    }
}

impl Check for GroupsBeginWhereTheyCommitted {
    fn hears(&self) -> Hears {
        Hears {
            after: &[
                EventKind::CommittedTold,
                EventKind::CommittedAsked,
                EventKind::PositionMoved,
                EventKind::PartitionsOwned,
                EventKind::CommitSent,
                EventKind::MembershipLost,
                EventKind::Delivered,
            ],
            ..Hears::default()
        }
    }

    fn world(&mut self, _scene: Scene<'_>, event: &WorldEvent, _found: &mut Found) {
        if let WorldEvent::NodeStopped { node, .. } = event {
            self.owns(*node, &[]);
        }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        match event {
            Event::CommittedTold { partition, offset, .. } => {
                self.told.insert((scene.node, *partition), *offset);
            }
            Event::CommittedAsked { partitions, .. } => {
                for partition in partitions {
                    self.told.remove(&(scene.node, *partition));
                }
            }
            Event::PartitionsOwned { partitions, .. } => self.owns(scene.node, partitions),
            // A member that has lost its partitions need not commit them.
            Event::MembershipLost { .. } => self.leaving.retain(|(known, ..)| *known != scene.node),
            Event::CommitSent { partition, offset, why: CommitReason::Revoked, .. } => {
                let member = scene.setup.client(scene.node).and_then(|client| client.member.as_ref());
                if member.is_some_and(|member| member.eager) {
                    self.leaving.push((scene.node, *partition, *offset));
                }
            }
            Event::Delivered { partition, offset, .. } if !self.leaving.is_empty() => {
                self.delivered_late(scene, *partition, *offset, found);
            }
            Event::Delivered { partition, offset, .. } if self.is_unplaced(scene.node, *partition) => {
                self.placed(scene.node, *partition);
                read_without_asking(scene, *partition, *offset, found);
            }
            Event::PositionMoved { partition, to, why, from } => {
                self.placed(scene.node, *partition);
                let told = self.told.get(&(scene.node, *partition)).copied();
                let wrong = match (why, told) {
                    (SeekReason::Committed, told) => told != Some(Some(*to)),
                    (SeekReason::Reset, Some(Some(_))) => from.is_none(),
                    _ => false,
                };
                if !wrong {
                    return;
                }
                let node = scene.node;
                let excuse = scene.excuse(|scene| scene.is_ambiguous(partition.topic));
                found.report_unless(excuse, INFO.name, |n| {
                    let record = told.flatten().unwrap_or(*to);
                    let told = match told {
                        Some(Some(offset)) => format!("the group's committed offset is @{offset}"),
                        Some(None) => "the group has no committed offset".into(),
                        None => "no response yet".into(),
                    };
                    Violation::new(
                        Finding::BeginsElsewhere,
                        format!(
                            "{} starts at @{to} of {} instead of the committed offset",
                            Name(n, node),
                            Name(n, *partition)
                        ),
                    )
                    .in_partition(*partition)
                    .by(node)
                    .of_record(record)
                    .line(Label::Told, told)
                });
            }
            _ => {}
        }
    }
}

fn read_without_asking(scene: Scene<'_>, partition: TopicPartition, offset: Offset, found: &mut Found) {
    let owner = scene.cluster.groups.owner(scene.node);
    let excuse = scene.excuse(|scene| scene.is_ambiguous(partition.topic));
    found.report_unless(excuse, INFO.name, |n| {
        let group = owner.map_or("its group", |owner| owner.group.as_str());
        Violation::new(
            Finding::ReadsWithoutAsking,
            format!(
                "{} reads {} without asking for the committed offset",
                Name(n, scene.node),
                Name(n, partition)
            ),
        )
        .in_partition(partition)
        .by(scene.node)
        .of_group(owner.map(|owner| &owner.group))
        .of_record(offset)
        .line(Label::Wrong, format!("it has not asked for the committed offset of {group}"))
        .line(Label::Read, format!("@{offset}"))
    });
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::{Event, SeekReason},
        units::Offset,
    };

    use super::INFO;
    use crate::testing::*;

    fn moved(from: Option<u64>, to: u64, why: SeekReason) -> Event {
        Event::PositionMoved { partition: P, from: from.map(Offset), to: Offset(to), why }
    }

    #[test]
    fn starting_at_another_offset_is_reported() {
        let mut bench = Bench::of(INFO.name);
        bench.committed_asked(C1).committed_told(C1, Some(10));
        bench.say(C1, moved(None, 9, SeekReason::Committed));
        assert_eq!(bench.fired(), 1);
        bench.say(C1, moved(None, 0, SeekReason::Reset));
        assert_eq!(bench.fired(), 2);
        bench.committed_asked(C1).say(C1, moved(None, 10, SeekReason::Committed));
        assert_eq!(bench.fired(), 3, "the committed offset was not requested again");
    }

    #[test]
    fn resuming_at_the_old_position_is_reported() {
        let mut bench = Bench::of(INFO.name);
        bench.send(P1, 0).send(P1, 1).owns(C1, 3, &[P]).say(C1, moved(None, 0, SeekReason::Reset));
        bench.read(C1, 0, P1, 0).owns(C1, 4, &[P]).read(C1, 1, P1, 1);
        assert_eq!(bench.fired(), 0, "a member may go on where it was in a partition that it keeps");
        bench.owns(C1, 5, &[]).owns(C1, 6, &[P]).read(C1, 1, P1, 1);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn reading_after_the_last_commit_is_reported() {
        let mut bench = Bench::of(INFO.name);
        bench
            .send(P1, 0)
            .send(P1, 1)
            .send(P1, 2)
            .owns(C1, 3, &[P])
            .say(C1, moved(None, 0, SeekReason::Reset));
        bench.read(C1, 0, P1, 0).commit_revoked(C1, 1);
        assert_eq!(bench.fired(), 0);
        bench.read(C1, 1, P1, 1);
        assert_eq!(bench.fired(), 1);
        bench.owns(C1, 3, &[]).owns(C1, 4, &[P]).committed_asked(C1).committed_told(C1, Some(1));
        bench.say(C1, moved(None, 1, SeekReason::Committed)).read(C1, 1, P1, 1);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn starting_at_the_committed_offset_passes() {
        let mut bench = Bench::of(INFO.name);
        bench.committed_asked(C1).committed_told(C1, Some(10));
        bench.say(C1, moved(None, 10, SeekReason::Committed));
        bench.say(C1, moved(Some(10), 20, SeekReason::OutOfRange));
        bench.committed_asked(C9).committed_told(C9, None).say(C9, moved(None, 0, SeekReason::Reset));
        assert_eq!(bench.fired(), 0);
    }
}
