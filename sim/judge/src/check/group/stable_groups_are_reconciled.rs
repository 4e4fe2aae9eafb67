//! Does every member of a stable KIP-848 group own its target assignment? (`WB-Group848`)

use trial_model::{
    controller::image::Image,
    event::{EventKind, GroupState},
    group::modern::ModernGroup,
    units::{GroupId, NodeId, TopicPartition},
};

use super::{
    Callers, Finding, Found, Inside, Inspect, Label, Name, Outside, Violation, declare,
    partition_epochs_are_valid::{describe_group, groups, shown_groups},
};

declare! {
    safety(stable_groups_are_reconciled, "WB-Group848").about_groups();
    about "In a stable KIP-848 group every member is in the group's epoch and owns its target assignment. An empty group has no assignment pending.";
    judged_by Inspect: StableGroupsAreReconciled;
    leads_to [groups_become_stable];
    finds NotReconciled "{node} calls {group} {detail} and it is not" ["wrong" "group"] as AssignedWrongly;
}

struct StableGroupsAreReconciled;

impl Inspect for StableGroupsAreReconciled {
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
        // In every supported release, the assignment epoch of an empty group stays behind (KAFKA-20442).
        let groups = shown_groups(outside).into_iter();
        for (id, group) in groups.filter(|(_, it)| it.state() != GroupState::Empty) {
            judge(outside.node, outside.image, id, group, found);
        }
    }
}

/// What a group that is reported as stable or empty still has to do, and in which partition.
fn wrong(group: &ModernGroup, image: &Image) -> Option<(String, Option<TopicPartition>)> {
    match group.state() {
        // KAFKA-20442.
        GroupState::Empty if group.epoch() != group.assignment_epoch() => {
            return Some((
                "the group has no members, but its newest epoch has no assignment yet".into(),
                None,
            ));
        }
        GroupState::Stable => {}
        _ => return None,
    }
    for (member, wants, current, target) in group.assignments() {
        if current.epoch != group.epoch() {
            return Some((format!("{member} is still in epoch {}", current.epoch), None));
        }
        if let Some(at) = current.revoking.keys().next() {
            return Some((format!("{member} still has to revoke a partition"), Some(*at)));
        }
        if let Some(at) = current.assigned.keys().find(|at| !target.contains(at)) {
            return Some((
                format!("{member} owns a partition that is not in its target assignment"),
                Some(*at),
            ));
        }
        // Partitions of topics that were deleted or that the member no longer subscribes to need not be assigned.
        let wanted = std::cell::LazyCell::new(|| wants.ids_in(group.resolved(), image));
        let missing = target.iter().filter(|at| wanted.contains(&at.topic));
        if let Some(at) = missing.into_iter().find(|at| !current.assigned.contains_key(at)) {
            return Some((format!("{member} does not own a partition of its target assignment"), Some(*at)));
        }
    }
    None
}

fn judge(node: NodeId, image: &Image, id: &GroupId, group: &ModernGroup, found: &mut Found) {
    let Some((wrong, at)) = wrong(group, image) else { return };
    found.report(INFO.name, |n| {
        let of = at.map_or(String::new(), |at| format!(", of {}", Name(n, at)));
        Violation::new(
            Finding::NotReconciled,
            format!("{} reports group {id} as {}, which it is not yet", Name(n, node), group.state()),
        )
        .in_partition(at)
        .by(node)
        .of_group(id)
        .detailed(group.state())
        .line(Label::Wrong, format!("{wrong}{of}"))
        .line(Label::Group, describe_group(group))
    });
}

#[cfg(test)]
mod tests {
    use trial_model::{
        controller::record::{Record, TopicRecord},
        group::{
            modern::{GroupEpoch, Subscription},
            record::GroupRecord,
        },
        units::Offset,
    };

    use super::{
        super::partition_epochs_are_valid::tests::{HERE, group, member},
        *,
    };

    /// The verdict on a group with these records in a cluster with one topic.
    fn judged(epoch: i32, records: &[GroupRecord]) -> Option<String> {
        let mut image = Image::default();
        let topic = Record::Topic(TopicRecord { topic: HERE.topic, name: "orders".into() });
        image.apply(Offset(0), &topic);
        let groups = group(epoch, records);
        Some(wrong(groups.consumer(&"billing".into())?, &image)?.0)
    }

    /// A member that is subscribed to the topic.
    fn reader(epoch: i32, own: [&[TopicPartition]; 3]) -> Vec<GroupRecord> {
        let mut records = member("a", epoch, own);
        if let Some(GroupRecord::Member { value, .. }) = records.first_mut() {
            *value = Some(Subscription { topics: vec!["orders".into()], ..Subscription::default() });
        }
        records
    }

    #[test]
    fn a_reconciled_group_passes() {
        assert_eq!(judged(4, &reader(4, [&[HERE], &[HERE], &[]])), None);
        // It is no longer subscribed to the topic.
        assert_eq!(judged(4, &member("a", 4, [&[HERE], &[], &[]])), None);
        // The group is not reported as stable.
        assert_eq!(judged(4, &reader(3, [&[HERE], &[], &[]])), None);
    }

    #[test]
    fn a_missing_partition_in_a_stable_group_is_reported() {
        let missing = judged(4, &reader(4, [&[HERE], &[], &[]]));
        assert!(missing.is_some_and(|it| it.contains("does not own a partition of its target assignment")));
        let more = judged(4, &reader(4, [&[], &[HERE], &[]]));
        assert!(more.is_some_and(|it| it.contains("not in its target assignment")));
    }

    #[test]
    fn an_empty_group_with_a_pending_assignment_is_reported() {
        let value = Some(GroupEpoch { epoch: 5, metadata_hash: 0 });
        let ahead = GroupRecord::Epoch { group: "billing".into(), value };
        assert!(judged(4, &[ahead]).is_some_and(|it| it.contains("has no members")));
        assert_eq!(judged(4, &[]), None);
    }
}
