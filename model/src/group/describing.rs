//! Serves ListGroups, DescribeGroups and DeleteGroups.

use alloc::vec::Vec;

use super::{
    Coordinator, CoordinatorContext,
    classic::ClassicGroup,
    image::{AfterCommit, GroupWrite},
    spelling::Reader,
};
use crate::{
    event::GroupState,
    flat::FlatSet,
    machine::Caller,
    protocol::{
        ErrorCode, Response, TopicName,
        group_admin::{DeleteGroupsResponse, DescribedGroup, DescribedMember, ListedGroup},
    },
    units::GroupId,
};

/// The name of a state in Kafka's responses.
pub(super) fn spelled(state: GroupState) -> &'static str {
    match state {
        GroupState::Empty => "Empty",
        GroupState::PreparingRebalance => "PreparingRebalance",
        GroupState::CompletingRebalance => "CompletingRebalance",
        GroupState::Stable => "Stable",
        GroupState::Dead => "Dead",
        GroupState::Assigning => "Assigning",
        GroupState::Reconciling => "Reconciling",
    }
}

/// The topics that the members of a classic group are subscribed to. `None` if the members are not consumers, or
/// if a subscription cannot be read.
pub(super) fn subscribed(group: &ClassicGroup) -> Option<FlatSet<TopicName>> {
    if group.protocol_type.as_deref() != Some("consumer") {
        return None;
    }
    let mut topics = FlatSet::new();
    for member in group.members.values() {
        let metadata = group.agreed_subscription(member);
        let mut from = Reader::new(&metadata);
        let (_version, count) = (from.i16()?, from.i32()?);
        for _ in 0..count.max(0) {
            topics.insert(TopicName(from.string()?));
        }
    }
    Some(topics)
}

impl Coordinator {
    /// Serves DescribeGroups for one group. Unknown and modern groups are reported as `Dead`, as in Kafka.
    pub fn describe(&self, group_id: &GroupId) -> DescribedGroup {
        let described = |error, state, group: Option<&ClassicGroup>| DescribedGroup {
            group: group_id.clone(),
            error,
            state,
            protocol_type: group.and_then(|it| it.protocol_type.clone()).unwrap_or_else(|| "".into()),
            // Only a stable group has agreed on an assignor.
            protocol: group
                .filter(|it| it.state == GroupState::Stable)
                .and_then(|it| it.protocol.clone())
                .unwrap_or_else(|| "".into()),
            members: group.map(described_members).unwrap_or_default(),
        };
        if !self.active {
            return described(Some(ErrorCode::CoordinatorLoadInProgress), "", None);
        }
        match self.classic.get(group_id) {
            Some(group) => described(None, spelled(group.state), Some(group)),
            // ConsumerGroupDescribe is the request for modern groups.
            None if self.shard.committed().consumer(group_id).is_some() => described(None, "Dead", None),
            None if self.has_committed_simple_group(group_id) => described(None, "Empty", None),
            None => described(None, "Dead", None),
        }
    }

    /// Serves ListGroups. Refuses with `CoordinatorLoadInProgress`.
    pub fn list(&self) -> Result<Vec<ListedGroup>, ErrorCode> {
        if !self.active {
            return Err(ErrorCode::CoordinatorLoadInProgress);
        }
        let mut names = self.committed_groups();
        names.extend(self.classic.keys().cloned());
        names.sort();
        names.dedup();
        let listed = names.into_iter().map(|group| {
            let it = self.classic.get(&group);
            match self.shard.committed().consumer(&group) {
                Some(modern) => ListedGroup {
                    protocol_type: "consumer".into(),
                    state: spelled(modern.state()),
                    kind: "consumer",
                    group,
                },
                None => ListedGroup {
                    protocol_type: it.and_then(|it| it.protocol_type.clone()).unwrap_or_else(|| "".into()),
                    state: it.map_or("Empty", |it| spelled(it.state)),
                    kind: "classic",
                    group,
                },
            }
        });
        let shared = self.shard.committed().share_groups().map(|(group, it)| ListedGroup {
            group: group.clone(),
            protocol_type: "share".into(),
            state: it.state(),
            kind: "share",
        });
        Ok(listed.chain(shared).collect())
    }

    /// Serves DeleteGroups for one group. Refuses with `NonEmptyGroup` and `GroupIdNotFound`.
    pub fn delete_group(&mut self, caller: Caller, group_id: &GroupId, cx: &mut CoordinatorContext<'_>) {
        let answer = |error| {
            Response::DeleteGroups(DeleteGroupsResponse { groups: [(group_id.clone(), error)].into() })
        };
        if !self.active {
            return cx.answer(caller, answer(Some(ErrorCode::CoordinatorLoadInProgress)));
        }
        if let Some(result) = self.delete_share_group(caller, group_id, cx) {
            return result.unwrap_or_else(|error| cx.answer(caller, answer(Some(error))));
        }
        let modern = self.shard.state().and_then(|state| state.consumer(group_id));
        let refused = match self.classic.get(group_id) {
            Some(group) if group.state == GroupState::Empty => None,
            Some(_) => Some(ErrorCode::NonEmptyGroup),
            None if modern.is_some_and(|it| !it.members().is_empty()) => Some(ErrorCode::NonEmptyGroup),
            None if modern.is_some() => None,
            None if self.simple.contains(group_id) => None,
            None => Some(ErrorCode::GroupIdNotFound),
        };
        if refused.is_some() {
            return cx.answer(caller, answer(refused));
        }
        self.forget_pending(group_id, |_| true, cx);
        let change =
            GroupWrite::DeleteGroup { group: group_id.clone(), then: AfterCommit::Respond(answer(None)) };
        match self.write(Some(caller), &change, cx) {
            Ok(()) => {
                self.set_state(group_id, GroupState::Dead, cx);
                self.classic.remove(group_id);
                self.report_modern_group_end(group_id, cx);
            }
            Err(error) => cx.answer(caller, answer(Some(error))),
        }
    }
}

/// The members of a classic group as DescribeGroups returns them.
fn described_members(group: &ClassicGroup) -> Vec<DescribedMember> {
    let stable = group.state == GroupState::Stable;
    let described = group.members.iter().map(|(id, member)| DescribedMember {
        member: id.clone(),
        instance: member.instance.clone(),
        client: member.client.clone(),
        host: member.host.clone(),
        // During a rebalance only the former assignments are known, and no subscription is agreed yet.
        metadata: if stable { group.agreed_subscription(member) } else { Default::default() },
        assignment: member.assignment.clone(),
    });
    described.collect()
}
