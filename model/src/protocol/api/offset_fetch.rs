//! OffsetFetch, key 9: returns the committed offsets of groups. KIP-447 (open transactions), KIP-709 (several
//! groups), KIP-848 (member epochs).

use alloc::vec::Vec;

use super::{Exchange, OffsetFetch, PER_PARTITION};
use crate::{
    protocol::rights::{NeedsRights, Rights, Sees, Verdict, insert_at, verdict},
    security::{Operation, Resource},
};
use crate::{
    protocol::{ErrorCode, NamedPartition, offsets::CommittedOffset},
    units::{GroupId, MemberId},
};

/// Asks for the committed offsets of one group.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct GroupOffsetFetch {
    /// The group.
    pub group: GroupId,
    /// The member that asks, if the coordinator should check its epoch (KIP-848).
    pub member: Option<MemberId>,
    /// The member epoch; -1 without a check.
    pub epoch: i32,
    /// The partitions; `None` for all with a committed offset.
    pub partitions: Option<Vec<NamedPartition>>,
}

/// Asks for the committed offsets of groups.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct OffsetFetchRequest {
    /// The groups.
    pub groups: Vec<GroupOffsetFetch>,
    /// Whether to wait for offsets of open transactions (KIP-447), and for commits that are not replicated yet.
    pub require_stable: bool,
}

/// The committed offsets of one group.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct GroupOffsets {
    /// The group.
    pub group: GroupId,
    /// The error, if there are no offsets for the whole group.
    pub error: Option<ErrorCode>,
    /// The offset of each partition. The inner `None` means that none was committed.
    pub partitions: Vec<(NamedPartition, Result<Option<CommittedOffset>, ErrorCode>)>,
}

/// One result for each group, in order.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct OffsetFetchResponse {
    /// The results.
    pub groups: Vec<GroupOffsets>,
}

impl Exchange for OffsetFetch {
    type Request = OffsetFetchRequest;
    type Response = OffsetFetchResponse;

    fn refused(request: &OffsetFetchRequest, error: ErrorCode) -> OffsetFetchResponse {
        let refused = |wanted: &GroupOffsetFetch| GroupOffsets {
            group: wanted.group.clone(),
            error: Some(error),
            partitions: Vec::new(),
        };
        OffsetFetchResponse { groups: request.groups.iter().map(refused).collect() }
    }

    /// Consumers before 3.9 do not retry after `CoordinatorNotAvailable`, so a timeout is `NotCoordinator`, too.
    fn refuse(response: &mut OffsetFetchResponse, error: ErrorCode) {
        let error =
            if error == ErrorCode::CoordinatorNotAvailable { ErrorCode::NotCoordinator } else { error };
        for group in &mut response.groups {
            (group.error, group.partitions) = (Some(error), Vec::new());
        }
    }

    fn size_of_response(response: &OffsetFetchResponse) -> usize {
        response.groups.iter().map(|group| (1 + group.partitions.len()) * PER_PARTITION).sum()
    }
}

impl NeedsRights for OffsetFetch {
    /// The coordinator looks up all partitions. `conceal` takes out those that the client may not see, and `insert` refuses
    /// those of them that it has named.
    fn authorize(request: &mut OffsetFetchRequest, rights: &mut Rights<'_>) -> Verdict<OffsetFetchResponse> {
        let (mut refused, mut at) = (Vec::new(), 0);
        request.groups.retain(|asked| {
            let error = rights.group(Operation::Describe, &asked.group).err();
            let named = asked.partitions.iter().flatten().filter(|_| error.is_none());
            let hidden = named.filter_map(|it| {
                Some((it.clone(), Err(rights.topic(Operation::Describe, &it.topic).err()?)))
            });
            let answer = GroupOffsets { group: asked.group.clone(), error, partitions: hidden.collect() };
            if error.is_some() || !answer.partitions.is_empty() {
                refused.push((at, OffsetFetchResponse { groups: [answer].into() }));
            }
            at += 1;
            error.is_none()
        });
        verdict::<Self>(refused, request.groups.is_empty())
    }

    fn insert(response: &mut OffsetFetchResponse, at: usize, mut refused: OffsetFetchResponse) {
        match (refused.groups.first_mut().filter(|it| it.error.is_none()), response.groups.get_mut(at)) {
            (None, _) => insert_at(&mut response.groups, at, refused.groups),
            (Some(hidden), Some(group)) if group.error.is_none() => {
                group.partitions.append(&mut hidden.partitions)
            }
            (Some(_), _) => {}
        }
    }

    fn conceal(response: &mut OffsetFetchResponse, sees: Sees<'_>) {
        for group in &mut response.groups {
            group.partitions.retain(|(it, _)| sees(Operation::Describe, &Resource::topic(&it.topic)));
        }
    }
}
