//! DescribeShareGroupOffsets. For one group after the other, the broker asks the share coordinators for the start offsets,
//! and then the leaders for the ends of their logs.

use alloc::{boxed::Box, collections::VecDeque, vec::Vec};

use super::persister::{Job, Question};
use crate::{
    broker::Broker,
    machine::{Caller, Effects},
    protocol::{
        ApiKey, ErrorCode, NamedPartition, Response,
        share::{
            DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse, ShareOffset, ShareState,
            ShareStateCall, ShareStateRequest, ShareStateResponse,
        },
    },
    security::{Asking, Operation},
    time::Now,
    units::{GroupId, TopicPartition},
};

/// A request that is not finished. The last group of its response is the one that is being described.
#[derive(Clone, Debug)]
pub(super) struct Describing {
    caller: Caller,
    ahead: VecDeque<(GroupId, Option<Vec<NamedPartition>>)>,
    response: DescribeShareGroupOffsetsResponse,
    /// The states of that group, once they are known.
    states: Option<ShareStateResponse>,
}

fn id_of(offset: &ShareOffset) -> Option<TopicPartition> {
    offset.topic.map(|topic| TopicPartition::new(topic, offset.partition.partition))
}

impl Broker {
    pub(super) fn describe_share_offsets(
        &mut self,
        now: Now,
        caller: Caller,
        request: DescribeShareGroupOffsetsRequest,
        effects: &mut Effects,
    ) {
        let describing =
            Describing { caller, ahead: request.groups.into(), response: Default::default(), states: None };
        self.describe_next_group(now, Box::new(describing), effects);
    }

    fn describe_next_group(&mut self, now: Now, mut it: Box<Describing>, effects: &mut Effects) {
        while let Some((group, named)) = it.ahead.pop_front() {
            let offsets = self.offsets_to_describe(it.caller, &group, named, effects);
            let known = offsets.iter().flatten().filter_map(id_of);
            let partitions: Vec<_> = known.map(|it| (it, ShareState::default())).collect();
            it.response.groups.push((group.clone(), offsets));
            if !partitions.is_empty() {
                let request = ShareStateRequest { group, partitions };
                return self.ask_state(
                    now,
                    ShareStateCall::Summarize.into(),
                    request,
                    Job::Describe(it),
                    effects,
                );
            }
        }
        self.answer(it.caller, Response::DescribeShareGroupOffsets(it.response), effects);
    }

    /// The partitions of a group, without their offsets. Only its coordinator knows which are all.
    fn offsets_to_describe(
        &mut self,
        caller: Caller,
        group: &GroupId,
        named: Option<Vec<NamedPartition>>,
        effects: &mut Effects,
    ) -> Result<Vec<ShareOffset>, ErrorCode> {
        let (image, wants_all) = (&self.metadata.image, named.is_none());
        let partitions = match named {
            Some(named) => named,
            None => {
                let coordinator = self.coordinators.hosted.by_slot.get(&self.coordinator_of(group)?);
                let coordinator =
                    coordinator.filter(|it| it.is_active()).ok_or(ErrorCode::CoordinatorLoadInProgress)?;
                let all = coordinator.committed().share(group).into_iter().flat_map(|it| it.initialized());
                all.filter_map(|it| {
                    Some(NamedPartition {
                        topic: image.topic(it.topic)?.name.clone(),
                        partition: it.partition,
                    })
                })
                .collect()
            }
        };
        let asking = Asking { caller, on_behalf_of: None, image, creates_topics: false };
        let mut rights = self
            .access
            .as_mut()
            .and_then(|it| it.rights(asking, ApiKey::DescribeShareGroupOffsets, &mut effects.events));
        let offsets = partitions.into_iter().map(|partition| {
            let error = rights.as_mut().and_then(|it| it.topic(Operation::Describe, &partition.topic).err());
            let topic = image.topic_id(&partition.topic).filter(|_| error.is_none());
            ShareOffset { partition, topic, start: None, leader_epoch: 0, lag: -1, error }
        });
        Ok(offsets.filter(|it| !wants_all || it.error.is_none()).collect())
    }

    /// The share coordinators have answered for a group, or then the leaders.
    pub(super) fn on_offsets_answered(
        &mut self,
        now: Now,
        mut it: Box<Describing>,
        answers: ShareStateResponse,
        effects: &mut Effects,
    ) {
        let Some((group, Ok(offsets))) = it.response.groups.last_mut() else { return };
        let Some(states) = it.states.take() else {
            let has_lag = |(_, state): &&(_, Result<ShareState, _>)| {
                state.as_ref().is_ok_and(|it| it.start.is_some() && it.done >= 0)
            };
            let partitions = answers
                .partitions
                .iter()
                .filter(has_lag)
                .map(|(it, _)| (*it, ShareState::default()))
                .collect();
            let request = ShareStateRequest { group: group.clone(), partitions };
            it.states = Some(answers);
            return self.ask_state(now, Question::End, request, Job::Describe(it), effects);
        };
        for (offset, (partition, state)) in
            offsets.iter_mut().filter(|it| it.topic.is_some()).zip(states.partitions)
        {
            let state = state.unwrap_or_default();
            match answers.partitions.iter().find(|(it, _)| *it == partition).map(|(_, end)| end) {
                Some(Err(error)) => offset.error = Some(*error),
                end => {
                    (offset.start, offset.leader_epoch) = (state.start, state.leader_epoch);
                    let ends = end.and_then(|it| it.as_ref().ok()?.start).zip(state.start);
                    offset.lag = ends.map_or(-1, |(end, start)| {
                        end.0.cast_signed() - start.0.cast_signed() - i64::from(state.done)
                    });
                }
            }
        }
        self.describe_next_group(now, it, effects);
    }
}
