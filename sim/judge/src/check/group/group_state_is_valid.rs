//! Do the parts of a group's state fit together? (`WB-GroupState`)
//!
//! The next rebalance repairs most contradictions, so members seldom notice them.

use trial_model::{
    event::{Event, EventKind, GroupState},
    group::classic::ClassicGroup,
    node::Node,
    units::{GroupId, InstanceId, MemberId},
};

use super::{Finding, Found, Inside, Inspect, Violation, declare};

declare! {
    safety(group_state_is_valid, "WB-GroupState").about_groups().early();
    about "The state of a classic group fits its members, its leader, its protocol, its static instances and the requests that it waits for.";
    judged_by Inspect: GroupStateIsValid;
    leads_to [];
    finds GroupStateInvalid "{node} has an invalid state of {group}: {detail}";
}

struct GroupStateIsValid;

impl Inspect for GroupStateIsValid {
    fn inspects(&self) -> &'static [EventKind] {
        &[
            EventKind::GroupStateChanged,
            EventKind::MemberAdded,
            EventKind::MemberRemoved,
            EventKind::CoordinatorLoaded,
        ]
    }

    fn inspect(&mut self, inside: Inside<'_>, found: &mut Found) {
        let Node::Broker(broker) = inside.state else { return };
        let mut changed: Vec<&GroupId> = Vec::new();
        for event in inside.events {
            match event {
                Event::GroupStateChanged { group, .. }
                | Event::MemberAdded { group, .. }
                | Event::MemberRemoved { group, .. } => changed.push(group),
                Event::CoordinatorLoaded { partition, .. } => {
                    let loaded = broker.coordinators().filter(|it| it.partition() == *partition);
                    changed.extend(loaded.flat_map(|it| it.committed().classic_groups()).map(|it| it.0));
                }
                _ => {}
            }
        }
        changed.dedup();
        for id in changed {
            let Some(but) = broker.coordinators().find_map(|it| contradiction(it.classic(id)?)) else {
                continue;
            };
            found.report(INFO.name, |n| {
                let what = format!("has an invalid state of group {id}");
                Violation::of(Finding::GroupStateInvalid, n, inside.node, what, but.into())
                    .of_group(id)
                    .detailed(but)
            });
        }
    }
}

fn contradiction(group: &ClassicGroup) -> Option<&'static str> {
    let (members, state) = (&group.members, group.state);
    let has_joined = matches!(state, GroupState::CompletingRebalance | GroupState::Stable);
    let is_static = |id: &MemberId, instance: &InstanceId| {
        members.get(id).is_some_and(|it| it.instance.as_ref() == Some(instance))
    };
    let rules = [
        (state != GroupState::Empty || members.is_empty(), "it is empty, and has members"),
        (
            !has_joined || group.leader.as_ref().is_some_and(|it| members.contains_key(it)),
            "its leader is no member",
        ),
        (!has_joined || group.protocol.is_some(), "it has no protocol"),
        (members.is_empty() || group.protocol_type.is_some(), "it has no protocol type"),
        (group.instances.iter().all(|(instance, id)| is_static(id, instance)), "an instance has no member"),
        (
            members.values().filter_map(|it| it.instance.as_ref()).all(|it| group.instances.contains_key(it)),
            "a static member has no instance",
        ),
        (group.pending.iter().all(|id| !members.contains_key(id)), "a member is still pending"),
        (group.unsynced.iter().all(|id| members.contains_key(id)), "it waits for a former member"),
        (
            state != GroupState::CompletingRebalance
                || members.iter().all(|(id, it)| it.awaiting_sync.is_some() || group.unsynced.contains(id)),
            "it does not wait for the SyncGroup request of a member",
        ),
    ];
    rules.into_iter().find(|(holds, _)| !holds).map(|it| it.1)
}

#[cfg(test)]
mod tests {
    use trial_model::time::Timestamp;

    use super::*;

    #[test]
    fn a_group_without_members_has_nothing_that_needs_one() {
        let with = |change: fn(&mut ClassicGroup)| {
            let mut group = ClassicGroup::new(Timestamp(0));
            change(&mut group);
            contradiction(&group)
        };
        assert_eq!(with(|it| _ = it.pending.insert("m".into())), None);
        assert_eq!(with(|it| it.state = GroupState::Stable), Some("its leader is no member"));
        assert_eq!(with(|it| _ = it.unsynced.insert("m".into())), Some("it waits for a former member"));
        assert_eq!(
            with(|it| _ = it.instances.insert("i".into(), "m".into())),
            Some("an instance has no member")
        );
    }
}
