//! ShareGroupHeartbeat, and members whose session times out.
//!
//! Kafka: `GroupMetadataManager.shareGroupHeartbeat`.

use alloc::{format, vec, vec::Vec};
use core::time::Duration;

use super::{
    ShareGroup,
    record::{ShareAssignment, ShareMember, ShareRecord},
    simple, topics_of,
};
use crate::{
    config::BrokerConfig,
    flat::{FlatMap, FlatSet},
    group::{
        Coordinator, CoordinatorContext, Timer,
        image::AfterCommit,
        modern::{
            hash_of_topics,
            record::{GroupEpoch, TargetEpoch},
        },
    },
    machine::Caller,
    protocol::{
        ErrorCode, Response, TopicName, consumer_group::ConsumerGroupHeartbeatResponse,
        share::ShareGroupHeartbeatRequest,
    },
    units::{GroupId, MemberId, TopicPartition},
};

/// The epoch with which a member leaves.
const LEAVES: i32 = -1;
/// How soon the removal of a silent member is tried again.
const REMOVAL_RETRY: Duration = Duration::from_millis(500);

/// The settings of a broker for the members of share groups.
#[derive(Clone, Copy, Debug)]
pub(in crate::group) struct ShareSettings {
    session: Duration,
    heartbeat: Duration,
    assignment: Duration,
    max_size: u32,
    pub(super) initialize_retry: Duration,
}

impl ShareSettings {
    pub(in crate::group) fn of(config: &BrokerConfig) -> ShareSettings {
        ShareSettings {
            session: config.group_share_session_timeout_ms,
            heartbeat: config.group_share_heartbeat_interval_ms,
            assignment: config.group_share_assignment_interval_ms,
            max_size: config.group_share_max_size,
            initialize_retry: config.group_share_initialize_retry_interval_ms,
        }
    }
}

impl Coordinator {
    /// Serves a heartbeat. Refuses with `GroupIdNotFound`, `GroupMaxSizeReached`, `UnknownMemberId` and
    /// `FencedMemberEpoch`.
    pub(in crate::group) fn share_heartbeat(
        &mut self,
        caller: Caller,
        request: &ShareGroupHeartbeatRequest,
        cx: &mut CoordinatorContext<'_>,
    ) -> Result<(), ErrorCode> {
        let (id, member, new) = (&request.group, &request.member, ShareGroup::default());
        let group = match request.epoch {
            0 => self.share_group_or(id, &new)?,
            _ => self.share_group(id).ok_or(ErrorCode::GroupIdNotFound)?,
        };
        let (known, told) =
            (group.members.get(member), group.current.get(member).cloned().unwrap_or_default());
        if known.is_none()
            && request.epoch != LEAVES
            && group.members.len() >= self.settings.share.max_size as usize
        {
            return Err(ErrorCode::GroupMaxSizeReached);
        } else if known.is_none() && request.epoch != 0 {
            return Err(ErrorCode::UnknownMemberId);
        } else if ![LEAVES, 0, told.epoch, told.previous].contains(&request.epoch) {
            return Err(ErrorCode::FencedMemberEpoch);
        }
        let mut response = ConsumerGroupHeartbeatResponse {
            error: None,
            member: Some(member.clone()),
            epoch: request.epoch,
            interval: Duration::ZERO,
            assignment: None,
        };
        if request.epoch == LEAVES {
            let then = AfterCommit::Respond(Response::ShareGroupHeartbeat(response));
            return self.remove_share_member(Some(caller), (id, member), then, cx);
        }
        let before = known.cloned().unwrap_or_default();
        let now = ShareMember {
            rack: request.rack.clone().or(before.rack.clone()),
            client: request.client.clone(),
            host: request.host.0.clone().unwrap_or_else(|| format!("/{}", caller.node).into()),
            topics: request
                .topics
                .as_ref()
                .map_or_else(|| before.topics.clone(), |it| it.iter().cloned().collect()),
        };
        let others = group.members.iter().filter(|(other, _)| *other != member).map(|(_, it)| it);
        let topics = topics_of(others.chain([&now]));
        let (mut records, metadata_hash) = (Vec::new(), hash_of_topics(&topics, cx.metadata));
        records.extend((now != before).then(|| ShareRecord::Member(member.clone(), Some(now.clone()))));
        let is_new = now.topics != before.topics
            || group.epoch.is_none_or(|it| it.metadata_hash != metadata_hash)
            || group.assignment_epoch() >= group.epoch() && group.has_unassigned(&topics);
        let epoch = group.epoch() + i32::from(is_new);
        records.extend(is_new.then_some(ShareRecord::Epoch(Some(GroupEpoch { epoch, metadata_hash }))));

        let interval = cx.time_of(id, "share.assignment.interval.ms", self.settings.share.assignment);
        let may_assign = group.target_epoch.is_none_or(|it| {
            it.at.0 == 0 || interval.is_zero() || cx.now.wall.0 - it.at.0 >= interval.as_millis() as i64
        });
        let (mut target_epoch, mut target) = (group.assignment_epoch(), group.targets.get(member).cloned());
        if epoch > target_epoch && may_assign {
            let mut members = group.members.clone();
            members.insert(member.clone(), now.clone());
            let targets =
                simple::assign(&members, &Vec::from_iter(group.initialized()), &group.targets, cx.metadata);
            (target_epoch, target) = (epoch, targets.get(member).cloned());
            let changed = targets.into_iter().filter(|(member, it)| group.targets.get(member) != Some(it));
            records.extend(changed.map(|(member, it)| ShareRecord::Target(member, Some(it))));
            records.push(ShareRecord::TargetEpoch(Some(TargetEpoch { epoch, at: cx.now.wall })));
        }

        let mut next = told.clone();
        if target_epoch != told.epoch || is_new {
            let is_read = |it: &TopicPartition| {
                cx.metadata.topic(it.topic).is_some_and(|it| now.topics.contains(&it.name))
            };
            let previous = if target_epoch == told.epoch { told.previous } else { told.epoch };
            let assigned = target.iter().flatten().copied().filter(is_read).collect();
            next = ShareAssignment { epoch: target_epoch, previous, assigned };
        }
        response.epoch = next.epoch;
        response.interval = cx.time_of(id, "share.heartbeat.interval.ms", self.settings.share.heartbeat);
        response.assignment = (request.topics.is_some() || next.assigned != told.assigned).then(|| {
            let topics = next.assigned.as_slice().chunk_by(|one, next| one.topic == next.topic);
            topics.map(|it| (it[0].topic, it.iter().map(|it| it.partition).collect())).collect()
        });
        records.extend((next != told).then(|| ShareRecord::Current(member.clone(), Some(next))));
        let (record, change) = self.first_states((id, group), epoch, &topics, cx).unzip();
        records.extend(record);
        let then = AfterCommit::Respond(Response::ShareGroupHeartbeat(response));
        self.write_share(Some(caller), (id, records), then, cx)?;
        self.begin_share_session(id, member, cx);
        change.into_iter().for_each(|change| self.initialize(change, cx));
        Ok(())
    }

    fn begin_share_session(&mut self, id: &GroupId, member: &MemberId, cx: &CoordinatorContext<'_>) {
        let session = cx.time_of(id, "share.session.timeout.ms", self.settings.share.session);
        self.timers.set(cx.now.monotonic + session, Timer::ShareSession(id.clone(), member.clone()));
    }

    /// The log is loaded. Each member gets a whole session, and each first state the whole time to be written.
    pub(in crate::group) fn start_share_groups(&mut self, cx: &CoordinatorContext<'_>) {
        let groups = self.committed().share_groups();
        let groups: FlatMap<GroupId, Vec<MemberId>> =
            groups.map(|(id, it)| (id.clone(), it.members.keys().cloned().collect())).collect();
        for (id, members) in groups {
            members.iter().for_each(|member| self.begin_share_session(&id, member, cx));
            self.initializing_since.insert(id, cx.now.monotonic);
        }
    }

    /// Removes a member that has sent no heartbeat in time.
    pub(in crate::group) fn share_session_expired(
        &mut self,
        id: &GroupId,
        member: &MemberId,
        cx: &mut CoordinatorContext<'_>,
    ) {
        if self.remove_share_member(None, (id, member), AfterCommit::Nothing, cx).is_err() {
            self.timers
                .set(cx.now.monotonic + REMOVAL_RETRY, Timer::ShareSession(id.clone(), member.clone()));
        }
    }

    fn remove_share_member(
        &mut self,
        caller: Option<Caller>,
        (id, member): (&GroupId, &MemberId),
        then: AfterCommit,
        cx: &mut CoordinatorContext<'_>,
    ) -> Result<(), ErrorCode> {
        let Some(group) = self.share_group(id) else { return Ok(()) };
        let others = group.members.iter().filter(|(other, _)| *other != member).map(|(_, it)| it);
        let metadata_hash = hash_of_topics(&topics_of(others), cx.metadata);
        let records = vec![
            ShareRecord::Current(member.clone(), None),
            ShareRecord::Target(member.clone(), None),
            ShareRecord::Member(member.clone(), None),
            ShareRecord::Epoch(Some(GroupEpoch { epoch: group.epoch() + 1, metadata_hash })),
        ];
        self.write_share(caller, (id, records), then, cx)?;
        self.timers.cancel(&Timer::ShareSession(id.clone(), member.clone()));
        Ok(())
    }
}

impl ShareGroup {
    /// Whether a partition of these topics has got its state since the last assignment.
    fn has_unassigned(&self, topics: &FlatSet<TopicName>) -> bool {
        let Some(partitions) = self.partitions.as_ref().filter(|_| !self.members.is_empty()) else {
            return false;
        };
        let is_read =
            |it: &&TopicPartition| partitions.names.get(&it.topic).is_some_and(|name| topics.contains(name));
        partitions
            .initialized
            .iter()
            .filter(is_read)
            .any(|it| self.targets.values().all(|target| !target.contains(it)))
    }
}
