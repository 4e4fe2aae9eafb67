//! How the partitions of a share group get their state at share coordinators, and lose it.
//!
//! Each change has three steps. The group coordinator writes down what it is about to do, its broker asks the share
//! coordinators, and the group coordinator writes down the result. A change that was cut short is begun again: by a heartbeat,
//! or by the operator.

use alloc::{boxed::Box, vec, vec::Vec};

use super::{
    ShareGroup,
    record::{ShareRecord, StatePartitions},
};
use crate::{
    controller::image::Image,
    flat::FlatSet,
    group::{Coordinator, CoordinatorContext, image::AfterCommit},
    machine::Caller,
    protocol::{
        ErrorCode, NamedPartition, Response, TopicName,
        group_admin::DeleteGroupsResponse,
        share::{
            AlterShareGroupOffsetsRequest, DeleteShareGroupOffsetsRequest, ShareOffsetsChanged, ShareState,
            ShareStateCall, ShareStateRequest, ShareStateResponse,
        },
    },
    units::{GroupId, Offset, TopicId, TopicPartition},
};

/// What a group coordinator needs of share coordinators.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StateChange {
    /// Whether states are initialised or deleted.
    pub call: ShareStateCall,
    /// The group and the partitions.
    pub request: ShareStateRequest,
    /// The operator that waits, and his response if all goes well.
    pub waiting: Option<(Caller, Response)>,
}

impl StateChange {
    fn initialize(
        id: &GroupId,
        state_epoch: i32,
        starts: impl Iterator<Item = (TopicPartition, Option<Offset>)>,
    ) -> Self {
        let partitions =
            starts.map(|(it, start)| (it, ShareState { state_epoch, start, ..ShareState::default() }));
        let request = ShareStateRequest { group: id.clone(), partitions: partitions.collect() };
        StateChange { call: ShareStateCall::Initialize, request, waiting: None }
    }
}

impl StatePartitions {
    fn begin_initializing(&mut self, change: &StateChange, metadata: &Image) {
        for (partition, _) in &change.request.partitions {
            self.names.extend(metadata.topic(partition.topic).map(|it| (partition.topic, it.name.clone())));
            self.initializing.insert(*partition);
            self.deleting.remove(&partition.topic);
        }
    }

    /// Returns the partitions of the topic that may have a state. A deletion that has failed has forgotten which they are.
    fn begin_deleting(&mut self, topic: TopicId, metadata: &Image) -> FlatSet<TopicPartition> {
        let mut partitions = self.take_topic(topic);
        if !self.deleting.insert(topic) {
            partitions.extend(partitions_of(topic, metadata));
        }
        partitions
    }
}

fn partitions_of(topic: TopicId, metadata: &Image) -> impl Iterator<Item = TopicPartition> + use<> {
    (0..metadata.topic(topic).map_or(0, |it| it.partitions.len() as u32))
        .map(move |it| TopicPartition::new(topic, it))
}

impl Coordinator {
    /// The record and the change that give a state to the partitions of `topics` that have none. They have no start, so their
    /// leaders apply `share.auto.offset.reset`: also to a partition that was added to a known topic (KAFKA-20742).
    pub(super) fn first_states(
        &self,
        (id, group): (&GroupId, &ShareGroup),
        epoch: i32,
        topics: &FlatSet<TopicName>,
        cx: &CoordinatorContext<'_>,
    ) -> Option<(ShareRecord, StateChange)> {
        let since = self.initializing_since.get(id);
        let is_recent = since.is_some_and(|it| cx.now.monotonic < *it + self.settings.share.initialize_retry);
        let has = |it: &TopicPartition| {
            let known = group.partitions.as_ref();
            known.is_some_and(|known| {
                known.initialized.contains(it) || is_recent && known.initializing.contains(it)
            })
        };
        let all = topics
            .iter()
            .filter_map(|name| cx.metadata.topic_id(name))
            .flat_map(|it| partitions_of(it, cx.metadata));
        let change = StateChange::initialize(id, epoch, all.filter(|it| !has(it)).map(|it| (it, None)));
        change.request.partitions.first()?;
        let mut partitions = group.partitions.clone().unwrap_or_default();
        partitions.begin_initializing(&change, cx.metadata);
        Some((partitions.record(), change))
    }

    /// Hands the change of a heartbeat to the broker, once the heartbeat's records are committed.
    pub(super) fn initialize(&mut self, change: StateChange, cx: &mut CoordinatorContext<'_>) {
        let id = change.request.group.clone();
        self.initializing_since.insert(id.clone(), cx.now.monotonic);
        // A write without records cannot fail.
        let _ =
            self.write_share(None, (&id, Vec::new()), AfterCommit::ChangeShareState(Box::new(change)), cx);
    }

    fn begin_change(
        &mut self,
        partitions: StatePartitions,
        change: StateChange,
        cx: &mut CoordinatorContext<'_>,
    ) -> Result<(), ErrorCode> {
        let (id, caller) = (change.request.group.clone(), change.waiting.as_ref().map(|(caller, _)| *caller));
        self.write_share(
            caller,
            (&id, vec![partitions.record()]),
            AfterCommit::ChangeShareState(Box::new(change)),
            cx,
        )
    }

    fn begin_deletion(
        &mut self,
        (id, mut partitions): (&GroupId, StatePartitions),
        topics: &[TopicId],
        waiting: (Caller, Response),
        cx: &mut CoordinatorContext<'_>,
    ) -> Result<(), ErrorCode> {
        let all = topics.iter().flat_map(|topic| partitions.begin_deleting(*topic, cx.metadata));
        let request = ShareStateRequest {
            group: id.clone(),
            partitions: all.map(|it| (it, ShareState::default())).collect(),
        };
        self.begin_change(
            partitions,
            StateChange { call: ShareStateCall::Delete, request, waiting: Some(waiting) },
            cx,
        )
    }

    /// The partitions of a group without members. Refuses another with `NonEmptyGroup`.
    fn idle_partitions(group: &ShareGroup) -> Result<StatePartitions, ErrorCode> {
        group
            .members
            .is_empty()
            .then(|| group.partitions.clone().unwrap_or_default())
            .ok_or(ErrorCode::NonEmptyGroup)
    }

    /// Serves AlterShareGroupOffsets.
    pub(in crate::group) fn alter_share_offsets(
        &mut self,
        caller: Caller,
        request: &AlterShareGroupOffsetsRequest,
        cx: &mut CoordinatorContext<'_>,
    ) -> Result<(), ErrorCode> {
        let new = ShareGroup::default();
        let group = self.share_group_or(&request.group, &new)?;
        let mut partitions = Self::idle_partitions(group)?;
        let find = |it: &NamedPartition| {
            let partition = TopicPartition::new(cx.metadata.topic_id(&it.topic)?, it.partition);
            cx.metadata.partition(partition).map(|_| partition)
        };
        let parts = request.partitions.iter().map(|(it, _)| {
            let error = find(it).is_none().then_some(ErrorCode::UnknownTopicOrPartition);
            (it.clone(), cx.metadata.topic_id(&it.topic), error)
        });
        let response =
            Response::AlterShareGroupOffsets(ShareOffsetsChanged { error: None, parts: parts.collect() });
        if request.partitions.iter().all(|(it, _)| cx.metadata.topic_id(&it.topic).is_none()) {
            cx.answers.push((caller, response));
            return Ok(());
        }
        let starts = request.partitions.iter().filter_map(|(it, start)| Some((find(it)?, *start)));
        let change = StateChange::initialize(&request.group, group.epoch(), starts);
        partitions.begin_initializing(&change, cx.metadata);
        self.initializing_since.insert(request.group.clone(), cx.now.monotonic);
        self.begin_change(partitions, StateChange { waiting: Some((caller, response)), ..change }, cx)
    }

    /// Serves DeleteShareGroupOffsets.
    pub(in crate::group) fn delete_share_offsets(
        &mut self,
        caller: Caller,
        request: &DeleteShareGroupOffsetsRequest,
        cx: &mut CoordinatorContext<'_>,
    ) -> Result<(), ErrorCode> {
        let partitions =
            Self::idle_partitions(self.share_group(&request.group).ok_or(ErrorCode::GroupIdNotFound)?)?;
        let has = |topic: &TopicId| {
            partitions.deleting.contains(topic) || partitions.initialized.iter().any(|it| it.topic == *topic)
        };
        let parts = request.topics.iter().map(|name| {
            let topic = cx.metadata.topic_id(name).filter(has);
            (name.clone(), topic, topic.is_none().then_some(ErrorCode::UnknownTopicOrPartition))
        });
        let response = ShareOffsetsChanged { error: None, parts: parts.collect() };
        let topics: Vec<TopicId> = response.parts.iter().filter_map(|(_, topic, _)| *topic).collect();
        let waiting = (caller, Response::DeleteShareGroupOffsets(response));
        self.begin_deletion((&request.group, partitions), &topics, waiting, cx)
    }

    /// Serves DeleteGroups for one group, if it is a share group.
    pub(in crate::group) fn delete_share_group(
        &mut self,
        caller: Caller,
        id: &GroupId,
        cx: &mut CoordinatorContext<'_>,
    ) -> Option<Result<(), ErrorCode>> {
        Some(Self::idle_partitions(self.share_group(id)?).and_then(|partitions| {
            let topics: Vec<TopicId> = partitions.names.keys().copied().collect();
            let response = Response::DeleteGroups(DeleteGroupsResponse { groups: vec![(id.clone(), None)] });
            self.begin_deletion((id, partitions), &topics, (caller, response), cx)
        }))
    }

    /// The changes whose first step is committed.
    pub fn take_state_changes(&mut self) -> Vec<StateChange> {
        core::mem::take(&mut self.state_changes)
    }

    /// The share coordinators have answered: writes the result down, and answers the operator.
    pub fn share_state_changed(
        &mut self,
        change: StateChange,
        results: &ShareStateResponse,
        cx: &mut CoordinatorContext<'_>,
    ) {
        let (id, (caller, mut response)) = (&change.request.group, change.waiting.unzip());
        let error_of = |is_meant: &dyn Fn(TopicPartition) -> bool| {
            results
                .partitions
                .iter()
                .filter(|(it, _)| is_meant(*it))
                .find_map(|(_, it)| it.as_ref().err().copied())
        };
        let (group, error) = (self.share_group(id), error_of(&|_| true));
        let mut partitions = group.and_then(|it| it.partitions.clone()).unwrap_or_default();
        for (partition, _) in &change.request.partitions {
            if change.call == ShareStateCall::Initialize {
                // A call that has failed meanwhile has taken it from `initializing`.
                partitions.initializing.remove(partition);
                if let Some(topic) = cx.metadata.topic(partition.topic).filter(|_| error.is_none()) {
                    partitions.names.insert(partition.topic, topic.name.clone());
                    partitions.initialized.insert(*partition);
                }
            } else if error_of(&|it| it.topic == partition.topic).is_none() {
                partitions.deleting.remove(&partition.topic);
            }
        }
        let mut records = Vec::from_iter(group.map(|_| partitions.record()));
        match &mut response {
            Some(Response::AlterShareGroupOffsets(it)) => {
                for (named, topic, error) in &mut it.parts {
                    *error =
                        error.or(error_of(&|it| Some(it.topic) == *topic && it.partition == named.partition));
                }
            }
            Some(Response::DeleteShareGroupOffsets(it)) => {
                for (_, topic, error) in &mut it.parts {
                    *error = error.or(error_of(&|it| Some(it.topic) == *topic));
                }
            }
            Some(Response::DeleteGroups(it)) => {
                let has_members = group.is_some_and(|it| !it.members.is_empty());
                let error = error.or(has_members.then_some(ErrorCode::NonEmptyGroup));
                it.groups = vec![(id.clone(), error)];
                if error.is_none() {
                    records = vec![
                        ShareRecord::TargetEpoch(None),
                        ShareRecord::Partitions(None),
                        ShareRecord::Epoch(None),
                    ];
                    self.initializing_since.remove(id);
                }
            }
            _ => {}
        }
        let then = response.clone().map_or(AfterCommit::Nothing, AfterCommit::Respond);
        let written = if self.active {
            self.write_share(caller, (id, records), then, cx)
        } else {
            Err(ErrorCode::NotCoordinator)
        };
        if let (Err(error), Some((caller, response))) = (written, caller.zip(response)) {
            cx.answer(caller, response.refused(error));
        }
    }

    /// A topic was deleted: share groups forget its partitions. Share coordinators delete their states by themselves.
    pub(in crate::group) fn forget_shared_topic(&mut self, topic: TopicId, cx: &mut CoordinatorContext<'_>) {
        let groups = self.state().into_iter().flat_map(|it| it.share_groups());
        let groups = groups.filter_map(|(id, it)| Some((id.clone(), it.partitions.clone()?)));
        for (id, mut partitions) in groups.filter(|(_, it)| it.names.contains_key(&topic)).collect::<Vec<_>>()
        {
            partitions.take_topic(topic);
            partitions.deleting.remove(&topic);
            // Partitions that stay are not assigned: their topic is gone.
            let _ = self.write_share(None, (&id, vec![partitions.record()]), AfterCommit::Nothing, cx);
        }
    }
}
