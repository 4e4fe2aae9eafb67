//! Committed offsets: how they are stored, read, deleted and expired. KIP-211.

use alloc::vec::Vec;
use core::time::Duration;

use super::{
    Coordinator, CoordinatorContext, Timer,
    classic::joining::check_classic_member,
    image::{AfterCommit, GroupWrite, Groups},
    modern::ModernGroup,
    record::{GroupRecord, StoredOffset},
};
use crate::{
    controller::image::Image,
    event::{Event, ForgetReason, GroupState},
    machine::Caller,
    museum::Bug,
    protocol::{
        ErrorCode, NamedPartition, Response, TopicName,
        offsets::{
            CommittedOffset, GroupOffsetFetch, GroupOffsets, OffsetCommitRequest, OffsetCommitResponse,
            OffsetDeleteRequest, OffsetDeleteResponse, OffsetFetchResponse,
        },
    },
    time::{Now, Timestamp},
    units::{GroupId, Offset, TopicId, TopicPartition},
};

impl Coordinator {
    /// Serves OffsetCommit. Members of the current generation may commit, and clients outside any group while
    /// the group is empty. Each partition gets its own error. If the group refuses the commit, all partitions that exist
    /// get that error.
    pub(super) fn commit(
        &mut self,
        caller: Caller,
        request: OffsetCommitRequest,
        cx: &mut CoordinatorContext<'_>,
    ) {
        let partitions: Vec<(NamedPartition, Option<ErrorCode>)> = (request.offsets.iter())
            .map(|(partition, committed)| (partition.clone(), self.refused_offset(partition, committed, cx)))
            .collect();
        let unknown = |error: &Option<ErrorCode>| *error == Some(ErrorCode::UnknownTopicOrPartition);
        if partitions.iter().all(|(_, error)| unknown(error)) {
            // Such a commit does not reach the group, and its member's session goes on as before.
            let response = OffsetCommitResponse { partitions };
            return cx.answer(caller, Response::OffsetCommit(response));
        }
        let accepted = || partitions.iter().filter(|(_, error)| error.is_none()).map(|(it, _)| it);
        let may = match self.shard.state().and_then(|state| state.consumer(&request.group)) {
            Some(group) => self.may_commit_modern(group, &request, accepted(), cx),
            None => self.may_commit(&request, cx.now),
        };
        if let Err(error) = may {
            return cx.answer(caller, self.refused_commit(&request, error, cx));
        }
        let expires = request.retention.map(|kept| later(cx.now.wall, kept));
        let offsets: Vec<(NamedPartition, StoredOffset)> = (request.offsets.iter().zip(&partitions))
            .filter(|(_, (_, error))| error.is_none())
            .map(|((partition, committed), _)| {
                let mut committed = committed.clone();
                let mut topic = cx.metadata.topic_id(&partition.topic);
                if expires.is_some() {
                    // The record has no room for these.
                    (committed.epoch, topic) = (None, None);
                }
                (partition.clone(), StoredOffset { committed, at: cx.now.wall, expires, topic })
            })
            .collect();
        let accepted: Vec<(NamedPartition, Offset)> =
            offsets.iter().map(|(partition, it)| (partition.clone(), it.committed.offset)).collect();
        // BUG(pending-commit-leak, KAFKA-16371): if one partition of a commit is refused, the accepted ones
        // stay pending forever.
        if accepted.len() < partitions.len() && self.museum.has(Bug::PendingCommitLeak) {
            let of = |(partition, _): &(NamedPartition, Offset)| (request.group.clone(), partition.clone());
            self.leaked.extend(accepted.iter().map(of));
        }
        let answer = AfterCommit::Respond(Response::OffsetCommit(OffsetCommitResponse { partitions }));
        let group = request.group.clone();
        let base = self.next_offset();
        match self.write(Some(caller), &GroupWrite::CommitOffsets { group, offsets, then: answer }, cx) {
            Ok(()) => self.report_accepted(&request, &accepted, base, cx),
            Err(ErrorCode::UnknownServerError) => {
                let error = ErrorCode::InvalidCommitOffsetSize;
                cx.answer(caller, self.refused_commit(&request, error, cx))
            }
            Err(error) => cx.answer(caller, self.refused_commit(&request, error, cx)),
        }
    }

    /// The response to a commit that the group refuses. Partitions that do not exist have their own error.
    fn refused_commit(
        &self,
        request: &OffsetCommitRequest,
        error: ErrorCode,
        cx: &CoordinatorContext<'_>,
    ) -> Response {
        let refused = |(partition, _): &(NamedPartition, _)| match self.find_partition(partition, cx) {
            Some(_) => (partition.clone(), Some(error)),
            None => (partition.clone(), Some(ErrorCode::UnknownTopicOrPartition)),
        };
        let partitions = request.offsets.iter().map(refused).collect();
        Response::OffsetCommit(OffsetCommitResponse { partitions })
    }

    /// The error of an offset that no group can commit: `UnknownTopicOrPartition` or `OffsetMetadataTooLarge`.
    pub(super) fn refused_offset(
        &self,
        partition: &NamedPartition,
        committed: &CommittedOffset,
        cx: &CoordinatorContext<'_>,
    ) -> Option<ErrorCode> {
        // Kafka counts the characters of a Java string.
        let (metadata, max) = (&committed.metadata, self.settings.metadata_max_bytes as usize);
        if self.find_partition(partition, cx).is_none() {
            Some(ErrorCode::UnknownTopicOrPartition)
        } else if metadata.len() > max && metadata.encode_utf16().count() > max {
            Some(ErrorCode::OffsetMetadataTooLarge)
        } else {
            None
        }
    }

    /// The offset that the next appended record will get.
    fn next_offset(&self) -> Offset {
        self.shard.appended().unwrap_or_default()
    }

    /// Whether a commit to a classic group is accepted. Refuses with `IllegalGeneration`, `UnknownMemberId`,
    /// `FencedInstanceId` or `RebalanceInProgress`. If there is no such group, refuses a member with
    /// `GroupIdNotFound`, and older clients with `IllegalGeneration`.
    fn may_commit(&mut self, request: &OffsetCommitRequest, now: Now) -> Result<(), ErrorCode> {
        // BUG(offset-commit-generation-unchecked, KAFKA-2555): accepts commits from clients that are no
        // longer members.
        if self.museum.has(Bug::OffsetCommitGenerationUnchecked) {
            return Ok(());
        }
        let Some(group) = self.classic.get(&request.group) else {
            // There is no such group, or a simple one. A client that assigns partitions to itself may store more offsets.
            return match request.generation {
                ..0 => Ok(()),
                _ if self.simple.contains(&request.group) => Err(ErrorCode::UnknownMemberId),
                _ if request.knows_member_epochs => Err(ErrorCode::GroupIdNotFound),
                _ => Err(ErrorCode::IllegalGeneration),
            };
        };
        if request.generation < 0 && group.state == GroupState::Empty {
            return Ok(());
        }
        if request.generation >= 0 || !request.member.is_empty() || request.instance.is_some() {
            check_classic_member(group, &request.member, request.instance.as_ref())?;
            if request.generation != group.generation {
                return Err(ErrorCode::IllegalGeneration);
            }
        } else {
            return Err(ErrorCode::UnknownMemberId);
        }
        match group.state {
            GroupState::CompletingRebalance => Err(ErrorCode::RebalanceInProgress),
            GroupState::Stable | GroupState::PreparingRebalance => {
                self.restart_session(&request.group, &request.member, now);
                Ok(())
            }
            _ => Err(ErrorCode::UnknownMemberId),
        }
    }

    /// Whether a commit of these partitions to a modern group is accepted. If one partition is refused, the whole
    /// commit is.
    fn may_commit_modern<'a>(
        &self,
        group: &ModernGroup,
        request: &OffsetCommitRequest,
        mut partitions: impl Iterator<Item = &'a NamedPartition>,
        cx: &CoordinatorContext<'_>,
    ) -> Result<(), ErrorCode> {
        // BUG(offset-commit-generation-unchecked, KAFKA-2555): accepts commits from clients that are no
        // longer members.
        if self.museum.has(Bug::OffsetCommitGenerationUnchecked) {
            return Ok(());
        }
        let (member, epoch) = (&request.member, request.generation);
        let is_modern = group.members().get(member).is_some_and(|it| it.classic.is_none());
        if is_modern && !request.knows_member_epochs {
            return Err(ErrorCode::UnsupportedVersion);
        }
        // Without a partition, only the member itself is checked.
        group.may_commit(member, epoch, None).or_else(|error| match partitions.next() {
            None => Err(error),
            Some(first) => core::iter::once(first)
                .chain(partitions)
                .try_for_each(|it| group.may_commit(member, epoch, self.find_partition(it, cx))),
        })
    }

    /// The same partition with its topic id instead of the name. `None` if it does not exist.
    pub(super) fn find_partition(
        &self,
        partition: &NamedPartition,
        cx: &CoordinatorContext<'_>,
    ) -> Option<TopicPartition> {
        let topic = cx.metadata.topic_id(&partition.topic)?;
        let exists = (partition.partition as usize) < cx.metadata.topic(topic)?.partitions.len();
        exists.then(|| TopicPartition::new(topic, partition.partition))
    }

    /// Reports an `OffsetAccepted` event for each accepted offset. `base` is the offset of the first record. A
    /// negative number takes the place of the group's offset, so it is reported as `OffsetForgotten`.
    fn report_accepted(
        &self,
        request: &OffsetCommitRequest,
        accepted: &[(NamedPartition, Offset)],
        base: Offset,
        cx: &mut CoordinatorContext<'_>,
    ) {
        for (at, (partition, offset)) in (base.0..).map(Offset).zip(accepted) {
            let Some(partition) = self.find_partition(partition, cx) else { continue };
            let group = request.group.clone();
            if offset.0.cast_signed() < 0 {
                cx.events.push(Event::OffsetForgotten { group, partition, why: ForgetReason::Deleted });
                continue;
            }
            cx.events.push(Event::OffsetAccepted {
                group,
                partition,
                offset: *offset,
                member: request.member.clone(),
                generation: request.generation,
                by: self.partition,
                coordinator: self.epoch,
                at,
            });
        }
    }

    /// Serves OffsetFetch for one group, from committed records only.
    ///
    /// Members of KIP-848 groups name topics by id. So they do not get an offset that was committed before the topic
    /// was deleted and created again. Other clients name topics only by name, and may get it.
    pub fn fetch(&self, wanted: &GroupOffsetFetch, metadata: &Image) -> GroupOffsets {
        self.offsets_in(self.shard.committed(), wanted, metadata)
    }

    /// Serves OffsetFetch with `require_stable` for one group. It reads all appended records, and responds once they are
    /// committed.
    pub fn fetch_stable(
        &mut self,
        caller: Caller,
        wanted: &GroupOffsetFetch,
        cx: &mut CoordinatorContext<'_>,
    ) {
        let mut offsets =
            self.offsets_in(self.shard.state().unwrap_or(self.shard.committed()), wanted, cx.metadata);
        self.hide_unstable(&mut offsets);
        let is_rejected = offsets.error.is_some();
        let response = Response::OffsetFetch(OffsetFetchResponse { groups: [offsets].into() });
        if is_rejected {
            return cx.answer(caller, response);
        }
        let wait = GroupWrite::Append { records: Vec::new(), then: AfterCommit::Respond(response.clone()) };
        if let Err(error) = self.write(Some(caller), &wait, cx) {
            cx.answer(caller, response.refused(error));
        }
    }

    fn offsets_in(&self, state: &Groups, wanted: &GroupOffsetFetch, metadata: &Image) -> GroupOffsets {
        let group = wanted.group.clone();
        if !self.active {
            let error = Some(ErrorCode::CoordinatorLoadInProgress);
            return GroupOffsets { group, error, partitions: Vec::new() };
        }
        if let Some(modern) = state.consumer(&group)
            && let Err(error) = modern.may_fetch(wanted.member.as_ref(), wanted.epoch)
        {
            return GroupOffsets { group, error: Some(error), partitions: Vec::new() };
        }
        let fits = |it: &NamedPartition, found: &StoredOffset| {
            let asked = metadata.topic_id(&it.topic).filter(|_| wanted.member.is_some());
            asked.is_none() || found.topic.is_none() || asked == found.topic
        };
        let is_pending = |it: &NamedPartition| self.leaked.contains(&(group.clone(), it.clone()));
        let committed_offset = |it: &NamedPartition| match is_pending(it) {
            true => Err(ErrorCode::UnstableOffsetCommit),
            false => {
                Ok(state.offset(&group, it).filter(|found| fits(it, found)).map(|it| it.committed.clone()))
            }
        };
        let partitions = match &wanted.partitions {
            Some(wanted) => wanted.iter().map(|it| (it.clone(), committed_offset(it))).collect(),
            None => state
                .offsets(&group)
                .map(|(partition, it)| (partition.clone(), Ok(Some(it.committed.clone()))))
                .collect(),
        };
        GroupOffsets { group, error: None, partitions }
    }

    /// Serves OffsetDelete. Refuses missing partitions with `UnknownTopicOrPartition`, and partitions of topics that
    /// the group is subscribed to with `GroupSubscribedToTopic`.
    ///
    /// A group without members stays when its last offset is deleted, until the next search for expired offsets.
    pub(super) fn delete_offsets(
        &mut self,
        caller: Caller,
        request: &OffsetDeleteRequest,
        cx: &mut CoordinatorContext<'_>,
    ) {
        let group_id = &request.group;
        let refused = |error| {
            Response::OffsetDelete(OffsetDeleteResponse { error: Some(error), partitions: Vec::new() })
        };
        let Some(state) = self.shard.state() else {
            return cx.answer(caller, refused(ErrorCode::NotCoordinator));
        };
        let group = self.classic.get(group_id);
        let modern = state.consumer(group_id);
        if group.is_none() && modern.is_none() && !self.simple.contains(group_id) {
            return cx.answer(caller, refused(ErrorCode::GroupIdNotFound));
        }
        let members = group.is_some_and(|group| !group.members.is_empty());
        let consumes = group.and_then(|it| it.protocol_type.as_deref()) == Some("consumer");
        if members && !consumes {
            return cx.answer(caller, refused(ErrorCode::NonEmptyGroup));
        }
        let read_by_modern = modern.map(|it| it.reads(cx.metadata)).unwrap_or_default();
        let read_by_classic = group.map(super::describing::subscribed);
        let reads = |topic: &TopicName| match &read_by_classic {
            None => read_by_modern.contains(topic),
            Some(Some(topics)) => topics.contains(topic),
            // A consumer's subscription cannot be read, so it may contain any topic.
            Some(None) => consumes,
        };
        let mut partitions = Vec::new();
        let mut forgotten = Vec::new();
        for partition in &request.partitions {
            let error = if self.find_partition(partition, cx).is_none() {
                Some(ErrorCode::UnknownTopicOrPartition)
            } else if reads(&partition.topic) {
                Some(ErrorCode::GroupSubscribedToTopic)
            } else {
                forgotten.push(partition.clone());
                None
            };
            partitions.push((partition.clone(), error));
        }
        self.forget_pending(group_id, |it| forgotten.contains(it), cx);
        let answer =
            AfterCommit::Respond(Response::OffsetDelete(OffsetDeleteResponse { error: None, partitions }));
        let change =
            GroupWrite::DeleteOffsets { group: group_id.clone(), partitions: forgotten, then: answer };
        if let Err(error) = self.write(Some(caller), &change, cx) {
            cx.answer(caller, refused(error));
        }
    }

    /// Deletes offsets that are older than `offsets.retention.minutes`, and groups that have neither offsets
    /// nor members left.
    ///
    /// The age of an offset counts from its commit. In a classic group without members it counts from the time when
    /// the group lost its last member, even if the commit came later. Offsets of subscribed topics do not expire, and
    /// neither do those that an open transaction changes.
    pub(super) fn expire_offsets(&mut self, cx: &mut CoordinatorContext<'_>) {
        self.timers.set(cx.now.monotonic + self.settings.retention_interval, Timer::Expiry);
        for group_id in self.all_groups() {
            let expired = self.expired(&group_id, cx);
            let all = self.shard.state().is_some_and(|it| it.offsets(&group_id).count() == expired.len());
            let group = self.classic.get(&group_id);
            let modern = self.shard.state().and_then(|state| state.consumer(&group_id));
            let vacant = group.is_none_or(|group| group.state == GroupState::Empty)
                && modern.is_none_or(|modern| modern.members().is_empty());
            if all && vacant && !self.pending_offsets.has_any(&group_id) {
                let change = GroupWrite::DeleteGroup { group: group_id.clone(), then: AfterCommit::Nothing };
                if self.write(None, &change, cx).is_ok() {
                    self.set_state(&group_id, GroupState::Dead, cx);
                    self.classic.remove(&group_id);
                    self.report_modern_group_end(&group_id, cx);
                }
            } else if !expired.is_empty() {
                let change = GroupWrite::DeleteOffsets {
                    group: group_id,
                    partitions: expired,
                    then: AfterCommit::Nothing,
                };
                // If the write fails, the next search finds the same offsets again.
                let _ = self.write(None, &change, cx);
            }
        }
    }

    /// The partitions of a group whose offsets have expired.
    fn expired(&self, group_id: &GroupId, cx: &CoordinatorContext<'_>) -> Vec<NamedPartition> {
        let Some(state) = self.shard.state() else { return Vec::new() };
        let subscribed = match self.classic.get(group_id) {
            Some(group) => super::describing::subscribed(group),
            None => state.consumer(group_id).map(|modern| modern.reads(cx.metadata)),
        };
        // BUG(offsets-expire-in-active-group, KAFKA-4682): does not ask whether the group reads the topic.
        let subscribed = subscribed.filter(|_| !self.museum.has(Bug::OffsetsExpireInActiveGroup));
        let unread = |partition: &NamedPartition| {
            subscribed.as_ref().is_none_or(|topics| !topics.contains(&partition.topic))
                && !self.pending_offsets.contains(group_id, partition)
        };
        let offsets = state.offsets(group_id).filter(|(partition, _)| unread(partition));
        let expired = offsets.filter(|(_, stored)| self.has_expired(group_id, stored, cx.now.wall));
        expired.map(|(partition, _)| partition.clone()).collect()
    }

    /// Whether a committed offset is old enough to expire, if the group is not subscribed to its topic. Kafka's
    /// `offsetExpirationCondition`.
    fn has_expired(&self, group_id: &GroupId, stored: &StoredOffset, now: Timestamp) -> bool {
        let since = match self.classic.get(group_id) {
            // A KIP-848 group, or a client that assigns partitions to itself and is in no group.
            None => stored.at,
            Some(group) if group.protocol_type.is_none() => stored.at,
            // Records from before Kafka 2.1 do not tell since when the group is empty.
            Some(group) if group.state == GroupState::Empty && group.since.0 < 0 => stored.at,
            Some(group) if group.state == GroupState::Empty => group.since,
            Some(group) if group.state == GroupState::Stable => {
                if super::describing::subscribed(group).is_none() {
                    return false;
                }
                stored.at
            }
            // During a rebalance the subscriptions are not agreed yet.
            Some(_) => return false,
        };
        let kept = i64::try_from(self.settings.retention.as_millis()).unwrap_or(i64::MAX);
        stored.expires.map_or(now.0.saturating_sub(since.0) >= kept, |expires| now >= expires)
    }

    /// A topic was deleted: deletes the offsets that groups have committed in it, also those of open transactions.
    /// Offsets that were committed in a newer topic with the same name stay, unless a transaction is about to change them:
    /// pending offsets do not tell which topic they belong to.
    pub fn topic_deleted(&mut self, id: TopicId, topic: &TopicName, cx: &mut CoordinatorContext<'_>) {
        self.forget_shared_topic(id, cx);
        for group in self.all_groups() {
            let is_gone = |partition: &NamedPartition, stored: &StoredOffset| {
                partition.topic == *topic
                    && (stored.topic.is_none_or(|of| of == id)
                        || self.pending_offsets.is_open(&group, partition))
            };
            let of = self.shard.state().into_iter().flat_map(|state| state.offsets(&group));
            let partitions: Vec<NamedPartition> = of
                .filter(|(it, stored)| is_gone(it, stored))
                .map(|(partition, _)| partition.clone())
                .collect();
            self.forget_pending(&group, |it| it.topic == *topic, cx);
            if !partitions.is_empty() {
                let change = GroupWrite::DeleteOffsets { group, partitions, then: AfterCommit::Nothing };
                let _ = self.write(None, &change, cx);
            }
        }
    }

    /// Reports an `OffsetForgotten` event for the tombstone of an offset. There is no event if the topic that the
    /// offset belonged to is gone.
    pub(super) fn report_forgotten(&self, record: &GroupRecord, cx: &mut CoordinatorContext<'_>) {
        let GroupRecord::Offset { group, partition: named, value: None } = record else { return };
        let Some(partition) = self.find_partition(named, cx) else { return };
        let stored = self.shard.committed().offset(group, named);
        if stored.and_then(|it| it.topic).is_some_and(|topic| topic != partition.topic) {
            return;
        }
        let expired = stored.is_some_and(|it| self.has_expired(group, it, cx.now.wall));
        let why = if expired { ForgetReason::Expired } else { ForgetReason::Deleted };
        cx.events.push(Event::OffsetForgotten { group: group.clone(), partition, why });
    }
}

/// This time plus a duration.
fn later(at: Timestamp, by: Duration) -> Timestamp {
    Timestamp(at.0.saturating_add(i64::try_from(by.as_millis()).unwrap_or(i64::MAX)))
}
