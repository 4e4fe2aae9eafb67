//! Is every partition of a KIP-848 group assigned to one member, in a valid epoch? (`WB-PartEpoch`)

use std::collections::BTreeMap;

use trial_model::{
    controller::image::Image,
    event::{Event, EventKind},
    group::modern::ModernGroup,
    node::Node,
    units::{GroupId, MemberId, NodeId, TopicPartition},
};

use super::{Callers, Finding, Found, Inside, Inspect, Label, Name, Outside, Violation, declare};

declare! {
    safety(partition_epochs_are_valid, "WB-PartEpoch").about_groups();
    about "In a KIP-848 group a partition is assigned to one member, which is subscribed to its topic. No member is ahead of the target assignment, and the target assignment is not ahead of the group.";
    judged_by Inspect: PartitionEpochsAreValid;
    leads_to [one_owner_per_partition];
    finds AssignedWrongly "{node} has given out partitions of {partition} of {group} wrongly"
        ["wrong" "group"] as AssignedWrongly;
}

struct PartitionEpochsAreValid;

impl Inspect for PartitionEpochsAreValid {
    fn inspects(&self) -> &'static [EventKind] {
        &[EventKind::MemberReconciled, EventKind::GroupStateChanged]
    }

    fn inspect(&mut self, inside: Inside<'_>, found: &mut Found) {
        for (image, id, group) in groups(inside) {
            judge(inside.node, image, id, group, found);
        }
    }

    fn observes(&self) -> bool {
        true
    }

    fn observe(&mut self, outside: &Outside<'_>, _: Callers<'_>, found: &mut Found) {
        for (id, group) in shown_groups(outside) {
            judge(outside.node, outside.image, id, group, found);
        }
    }
}

/// The KIP-848 groups that the events of a step name, as their coordinator has them in memory.
pub(super) fn groups(inside: Inside<'_>) -> Vec<(&Image, &GroupId, &ModernGroup)> {
    let Node::Broker(broker) = inside.state else { return Vec::new() };
    let mut names: Vec<&GroupId> = Vec::new();
    for event in inside.events {
        let (Event::MemberReconciled { group, .. } | Event::GroupStateChanged { group, .. }) = event else {
            continue;
        };
        if !names.contains(&group) {
            names.push(group);
        }
    }
    let coordinators = broker.coordinators().filter(|it| it.is_active());
    let states = coordinators.filter_map(|it| it.state());
    states
        .flat_map(|state| names.iter().filter_map(|name| Some((*name, state.consumer(name)?))))
        .map(|(name, group)| (broker.image(), name, group))
        .collect()
}

/// The same on Apache Kafka, as the coordinator's log has them.
pub(super) fn shown_groups<'a>(outside: &Outside<'a>) -> Vec<(&'a GroupId, &'a ModernGroup)> {
    let is_named = |id: &GroupId| {
        outside.events.iter().any(|it| match it {
            Event::MemberReconciled { group, .. } | Event::GroupStateChanged { group, .. } => group == id,
            _ => false,
        })
    };
    outside.groups.iter().copied().flat_map(|it| it.consumers()).filter(|(id, _)| is_named(id)).collect()
}

/// The state and epochs of a group, for a report.
pub(super) fn describe_group(group: &ModernGroup) -> String {
    let (epoch, assignment) = (group.epoch(), group.assignment_epoch());
    format!(
        "{}, epoch {epoch}, assignment epoch {assignment}, {} members",
        group.state(),
        group.members().len()
    )
}

/// What is wrong with a group's assignment, and in which partition.
fn wrong(group: &ModernGroup, image: &Image) -> Option<(String, Option<TopicPartition>)> {
    if group.assignment_epoch() > group.epoch() {
        return Some(("the target assignment is newer than the group's epoch".into(), None));
    }
    let (mut owners, mut targets) = (BTreeMap::new(), BTreeMap::new());
    for (member, wants, current, target) in group.assignments() {
        if current.epoch > group.assignment_epoch() {
            return Some((
                format!("{member} is in epoch {}, which has no assignment yet", current.epoch),
                None,
            ));
        }
        for (at, since) in current.assigned.iter().chain(&current.revoking) {
            if *since > group.assignment_epoch() {
                return Some((
                    format!("{member} owns it since epoch {since}, which has no assignment yet"),
                    Some(*at),
                ));
            }
            if let Some(other) = owners.insert(*at, member) {
                return Some((twice("is assigned to", other, member), Some(*at)));
            }
        }
        let subscribed = std::cell::LazyCell::new(|| wants.ids_in(group.resolved(), image));
        for at in target.iter().copied() {
            if let Some(other) = targets.insert(at, member) {
                return Some((twice("is to be assigned to", other, member), Some(at)));
            }
            // The subscriptions to a deleted topic are unknown.
            let is_known = image.topic(at.topic).is_some();
            let newest = group.assignment_epoch() == group.epoch();
            if newest && is_known && !subscribed.contains(&at.topic) {
                return Some((format!("{member} is not subscribed to its topic"), Some(at)));
            }
        }
    }
    None
}

fn twice(what: &str, one: &MemberId, other: &MemberId) -> String {
    if one == other {
        return format!("it {what} {one}, and is being revoked from it");
    }
    format!("it {what} {one} and {other}")
}

fn judge(node: NodeId, image: &Image, id: &GroupId, group: &ModernGroup, found: &mut Found) {
    let Some((wrong, at)) = wrong(group, image) else { return };
    found.report(INFO.name, |n| {
        let of = at.map_or(String::new(), |at| format!(": {}", Name(n, at)));
        Violation::new(
            Finding::AssignedWrongly,
            format!("{} has assigned partitions of group {id} wrongly{of}", Name(n, node)),
        )
        .in_partition(at)
        .by(node)
        .of_group(id)
        .line(Label::Wrong, wrong)
        .line(Label::Group, describe_group(group))
    });
}

#[cfg(test)]
pub(super) mod tests {

    use trial_model::{
        group::{
            image::Groups,
            modern::{CurrentAssignment, GroupEpoch, MemberState, Subscription, TargetEpoch},
            record::GroupRecord,
        },
        replicated::Replicated,
        units::{Offset, TopicId},
    };

    use super::*;

    pub const HERE: TopicPartition = TopicPartition::new(TopicId(7), 0);

    fn computed_for(epoch: i32) -> Option<TargetEpoch> {
        Some(TargetEpoch { epoch, ..TargetEpoch::default() })
    }

    /// A group in `epoch` whose target assignment is of that epoch.
    pub fn group(epoch: i32, more: &[GroupRecord]) -> Groups {
        let mut groups = Groups::default();
        let value = Some(GroupEpoch { epoch, metadata_hash: 1 });
        groups.apply(Offset(0), &GroupRecord::Epoch { group: "billing".into(), value });
        groups.apply(
            Offset(1),
            &GroupRecord::TargetEpoch { group: "billing".into(), value: computed_for(epoch) },
        );
        more.iter().for_each(|record| groups.apply(Offset(2), record));
        groups
    }

    /// A member in `epoch` that owns a part of its target assignment and still has to revoke other partitions.
    pub fn member(name: &str, epoch: i32, own: [&[TopicPartition]; 3]) -> Vec<GroupRecord> {
        let (group, member): (GroupId, MemberId) = ("billing".into(), name.into());
        let [target, assigned, revoking] = own;
        let held = |of: &[TopicPartition]| of.iter().map(|at| (*at, epoch)).collect();
        let current = CurrentAssignment {
            epoch,
            previous: epoch,
            state: if revoking.is_empty() { MemberState::Stable } else { MemberState::UnrevokedPartitions },
            assigned: held(assigned),
            revoking: held(revoking),
        };
        let target = target.iter().copied().collect();
        vec![
            GroupRecord::Member {
                group: group.clone(),
                member: member.clone(),
                value: Some(Subscription::default()),
            },
            GroupRecord::Target { group: group.clone(), member: member.clone(), value: Some(target) },
            GroupRecord::Current { group, member, value: Some(current) },
        ]
    }

    fn judged(epoch: i32, members: &[Vec<GroupRecord>]) -> Option<String> {
        let groups = group(epoch, &members.concat());
        let (wrong, _) = wrong(groups.consumer(&"billing".into())?, &Image::default())?;
        Some(wrong)
    }

    #[test]
    fn one_member_has_a_partition_and_the_other_waits() {
        let (has, waits) = (member("a", 3, [&[], &[], &[HERE]]), member("b", 4, [&[HERE], &[], &[]]));
        assert_eq!(judged(4, &[has, waits]), None);
    }

    #[test]
    fn two_owners_are_reported() {
        let none: &[TopicPartition] = &[];
        for other in [[none, &[HERE], none], [none, none, &[HERE]]] {
            let (one, other) = (member("a", 4, [&[HERE], &[HERE], &[]]), member("b", 4, other));
            assert!(judged(4, &[one, other]).is_some_and(|it| it.contains("is assigned to a and b")));
        }
        let (one, other) = (member("a", 4, [&[HERE], &[], &[]]), member("b", 4, [&[HERE], &[], &[]]));
        assert!(judged(4, &[one, other]).is_some_and(|it| it.contains("is to be assigned to a and b")));
        let both = member("a", 4, [&[HERE], &[HERE], &[HERE]]);
        assert!(judged(4, &[both]).is_some_and(|it| it.contains("being revoked from it")));
    }

    #[test]
    fn a_member_ahead_of_the_assignment_is_reported() {
        assert!(judged(4, &[member("a", 5, [&[], &[], &[]])]).is_some_and(|it| it.contains("epoch 5")));
        let mut groups = group(4, &[]);
        groups
            .apply(Offset(3), &GroupRecord::TargetEpoch { group: "billing".into(), value: computed_for(5) });
        let ahead = groups.consumer(&"billing".into()).expect("the mirror knows the group");
        assert!(wrong(ahead, &Image::default()).is_some());
    }
}
