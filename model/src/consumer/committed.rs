//! OffsetFetch: finds the committed offset from which a consumer reads a newly assigned partition.
//!
//! Kafka's `ConsumerCoordinator.refreshCommittedOffsetsIfNeeded`. Without a committed offset,
//! `auto.offset.reset` decides.

use alloc::{vec, vec::Vec};

use super::{
    Consumer,
    group::{Group, SentGroupRequest},
    positions::{FetchState, PartitionIndex, Position},
};
use crate::{
    client::NamedPartition,
    event::{Event, SeekReason},
    flat::FlatMap,
    machine::Effects,
    museum::Bug,
    protocol::{
        ErrorCode, Request,
        groups::NO_GENERATION,
        offsets::{CommittedOffset, GroupOffsetFetch, OffsetFetchRequest, OffsetFetchResponse},
    },
    time::Now,
};

impl Consumer {
    /// Fetches the committed offsets of new partitions.
    pub(super) fn fetch_committed_offsets(&mut self, now: Now, effects: &mut Effects) {
        let Some(group) = &mut self.group else { return };
        if group.without_committed_offset.is_empty() {
            return;
        }
        if group.is_in_zookeeper() {
            return self.start_at_stored_offsets(now, effects);
        }
        if group.offset_fetch_retry_at > now.monotonic {
            return group.wait(group.offset_fetch_retry_at);
        }
        let Some(coordinator) = group.ready(now.monotonic) else { return };
        group.offset_fetches += 1;
        let number = group.offset_fetches;
        let (mut asked, mut names, mut told) = (Vec::new(), Vec::new(), Vec::new());
        for at in core::mem::take(&mut group.without_committed_offset) {
            let partition = &mut self.partitions[at.0];
            if !partition.assigned || partition.state != (FetchState::AwaitingCommitted { asked: None }) {
                continue;
            }
            partition.state = FetchState::AwaitingCommitted { asked: Some(number) };
            let topic = self.view.view(partition.topic).name().clone();
            names.push(NamedPartition { topic, partition: partition.partition });
            told.extend(partition.known);
            asked.push(at);
        }
        if asked.is_empty() {
            return;
        }
        effects.note(Event::CommittedAsked { group: group.id.clone(), partitions: told });
        let in_epoch = group.is_modern() && group.generation != NO_GENERATION;
        let wanted = GroupOffsetFetch {
            group: group.id.clone(),
            member: in_epoch.then(|| group.member.clone()),
            epoch: if in_epoch { group.generation } else { NO_GENERATION },
            partitions: Some(names),
        };
        let request = Request::OffsetFetch(OffsetFetchRequest { groups: vec![wanted], require_stable: true });
        group.net.send(
            now.monotonic,
            coordinator,
            request,
            SentGroupRequest::OffsetFetch(asked, number),
            effects,
        );
    }

    /// Handles the response to OffsetFetch.
    pub(super) fn committed_offsets_received(
        &mut self,
        now: Now,
        asked: &[PartitionIndex],
        number: u64,
        response: OffsetFetchResponse,
        effects: &mut Effects,
    ) {
        let of_group = response.groups.into_iter().next();
        let error = of_group.as_ref().map_or(Some(ErrorCode::UnknownServerError), |group| group.error);
        if let Some(error) = error {
            // BUG(offset-fetch-not-retried, librdkafka #5586): does not repeat the request after it has found
            // the new coordinator.
            if !(Group::needs_coordinator_search(error) && self.museum.has(Bug::OffsetFetchNotRetried)) {
                self.committed_offsets_failed(now, asked, number);
            }
            if Group::needs_coordinator_search(error) {
                self.forget_coordinator(now, effects);
            }
            return;
        }
        let told: FlatMap<NamedPartition, _> = of_group.into_iter().flat_map(|it| it.partitions).collect();
        let mut unanswered = Vec::new();
        for at in asked {
            let partition = &self.partitions[at.0];
            if !partition.assigned
                || partition.state != (FetchState::AwaitingCommitted { asked: Some(number) })
            {
                continue;
            }
            let topic = self.view.view(partition.topic).name().clone();
            match told.get(&NamedPartition { topic, partition: partition.partition }) {
                Some(Ok(committed)) => {
                    let committed = committed.as_ref().filter(|it| !it.is_negative());
                    self.start_at_committed(now, *at, committed, effects);
                }
                Some(Err(_)) | None => unanswered.push(*at),
            }
        }
        if unanswered.is_empty() {
            if let Some(group) = &mut self.group {
                group.offset_fetch_failures = 0;
            }
        } else {
            self.committed_offsets_failed(now, &unanswered, number);
        }
    }

    /// Sets the position to the committed offset. Without one, `auto.offset.reset` decides.
    pub(super) fn start_at_committed(
        &mut self,
        now: Now,
        at: PartitionIndex,
        committed: Option<&CommittedOffset>,
        effects: &mut Effects,
    ) {
        if let (Some(partition), Some(group)) = (self.known(at), &self.group) {
            let (group, offset) = (group.id.clone(), committed.map(|it| it.offset));
            effects.note(Event::CommittedTold { group, partition, offset });
        }
        match committed {
            // The leader has to confirm that this offset is still in its log, as after a leader change.
            Some(CommittedOffset { offset, epoch, .. }) => {
                self.saw_epoch(at, *epoch, effects);
                let to = Position { offset: *offset, epoch: *epoch, leader: None };
                self.set_position(at, to, SeekReason::Committed, effects);
            }
            None => self.reset(at, SeekReason::Reset, effects),
        }
        self.schedule(now.monotonic, at, effects);
    }

    /// The request has failed for these partitions: tries again after a pause.
    pub(super) fn committed_offsets_failed(&mut self, now: Now, asked: &[PartitionIndex], number: u64) {
        let Some(group) = &mut self.group else { return };
        for at in asked {
            let partition = &mut self.partitions[at.0];
            if partition.assigned
                && partition.state == (FetchState::AwaitingCommitted { asked: Some(number) })
            {
                partition.state = FetchState::AwaitingCommitted { asked: None };
                group.without_committed_offset.insert(*at);
            }
        }
        group.offset_fetch_retry_at = now.monotonic + group.backoff.rest(group.offset_fetch_failures);
        group.offset_fetch_failures = group.offset_fetch_failures.saturating_add(1);
    }
}
