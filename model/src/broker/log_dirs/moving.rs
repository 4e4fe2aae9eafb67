//! AlterReplicaLogDirs (KIP-113): a log moves to another directory of its broker, and serves meanwhile.
//!
//! `copy.rs` decides on the disk operations. This file starts, throttles and ends them.

use alloc::vec::Vec;

use super::{
    FIRST_OWN_TAG, LogDirs,
    copy::{LogCopy, Stage},
};
use crate::{
    broker::{Broker, Timer},
    disk::{DiskId, DiskReply, DiskTag},
    event::Event,
    machine::{Caller, Effects},
    museum::{Bug, Museum},
    protocol::{
        ErrorCode, NamedPartition, Response,
        api::alter_replica_log_dirs::{AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse},
    },
    time::Now,
    units::{LeaderEpoch, TopicPartition},
};

/// The fewest bytes that a throttled move reads at once.
const SMALLEST_CHUNK: u64 = 1 << 10;

impl LogDirs {
    /// A tag that no earlier move has had, so that their late replies are ignored.
    fn next_tag(&mut self) -> DiskTag {
        self.moves += 1;
        DiskTag(FIRST_OWN_TAG + u64::from(self.moves))
    }

    /// The metadata has this leader epoch for a partition.
    pub(in crate::broker) fn sees_epoch(
        &mut self,
        partition: TopicPartition,
        epoch: LeaderEpoch,
        museum: Museum,
    ) {
        // BUG(log-move-fenced-by-epoch, KAFKA-9654): goes on copying in the old leader epoch, is fenced, and gives up.
        if museum.has(Bug::LogMoveFencedByEpoch)
            && let Some(copy) = self.copies.get_mut(&partition).filter(|copy| copy.stage <= Stage::Assigning)
        {
            copy.is_fenced |= copy.epoch != Some(epoch);
        }
    }
}

impl Broker {
    pub(in crate::broker) fn alter_log_dirs(
        &mut self,
        caller: Caller,
        request: AlterReplicaLogDirsRequest,
        effects: &mut Effects,
    ) {
        let results = request.partitions.into_iter().map(|(named, dir)| {
            let result = self.want_log_in(&named, dir.as_deref(), effects);
            (named, result)
        });
        let response = AlterReplicaLogDirsResponse { partitions: results.collect() };
        self.answer(caller, Response::AlterReplicaLogDirs(response), effects);
    }

    /// Refuses an unknown directory with `LogDirNotFound`, a failed one or an offline replica with `KafkaStorageError`, and a
    /// partition without a replica here with `ReplicaNotAvailable`. A later replica still gets the directory. While any directory
    /// is offline, a new move fails with `KafkaStorageError`, too: that directory may have a copy (Kafka: `getOrCreateLog`).
    fn want_log_in(
        &mut self,
        named: &NamedPartition,
        dir: Option<&str>,
        effects: &mut Effects,
    ) -> Result<(), ErrorCode> {
        let image = &self.metadata.image;
        let partition = image.topic_id(&named.topic).map(|topic| TopicPartition::new(topic, named.partition));
        let partition =
            partition.filter(|it| image.partition(*it).is_some()).ok_or(ErrorCode::UnknownTopicOrPartition);
        match (&mut self.log_dirs, dir) {
            (None, None) => {}
            (Some(dirs), Some(name)) => {
                let index = dirs.dirs.iter().position(|it| it.is_for_replicas && *it.name == *name);
                let disk = DiskId(index.ok_or(ErrorCode::LogDirNotFound)? as u8);
                if dirs.failed.contains(disk) || partition.is_ok_and(|it| self.replicas.offline.contains(&it))
                {
                    return Err(ErrorCode::KafkaStorageError);
                }
                if partition.is_err() {
                    dirs.wanted_by_name.insert(named.clone(), disk);
                }
                let partition = partition?;
                let is_blocked = !dirs.failed.is_empty() && !dirs.has_copy(disk, partition);
                // A move to a third directory ends all the same.
                let stays_on = dirs.places.get(&partition).copied().filter(|_| is_blocked);
                dirs.wanted.insert(partition, stays_on.unwrap_or(disk));
                self.continue_log_moves(effects);
                if stays_on.is_some() {
                    return Err(ErrorCode::KafkaStorageError);
                }
            }
            _ => return Err(ErrorCode::LogDirNotFound),
        }
        self.replicas.find(partition?).map(drop).ok_or(ErrorCode::ReplicaNotAvailable)
    }

    /// Begins the moves that are wanted, and the last round of those whose directory the metadata has.
    pub(super) fn continue_log_moves(&mut self, effects: &mut Effects) {
        let Some(dirs) = self.log_dirs.as_ref().filter(|_| self.metadata.has_own_registration) else {
            return;
        };
        let mut concerned: Vec<TopicPartition> =
            dirs.wanted.keys().chain(dirs.copies.keys()).copied().collect();
        concerned.retain(|partition| self.replicas.find(*partition).is_some());
        for partition in concerned {
            self.begin_wanted_move(partition, effects);
            let assigned = self.metadata.image.directory(self.setup.id, partition);
            let Some(dirs) = &mut self.log_dirs else { return };
            // What the log has asked for until now must come before the last listing.
            dirs.route(effects);
            if let Some(copy) = dirs.copies.get_mut(&partition)
                && (copy.stage, Some(copy.to), copy.is_fenced) == (Stage::Assigning, assigned, false)
            {
                copy.finish();
            }
            self.continue_copy(partition, effects);
        }
    }

    /// Begins a move in place of the present one. A move in its last round ends first.
    fn begin_wanted_move(&mut self, partition: TopicPartition, effects: &mut Effects) {
        let (from, epoch) = (self.disk_of(partition), self.epoch_applied(partition));
        let Some(dirs) = &mut self.log_dirs else { return };
        let present = dirs.copies.get(&partition).map(|copy| (copy.to, copy.stage));
        if present.is_some_and(|(_, stage)| stage >= Stage::Finishing) {
            return;
        }
        let wanted = dirs.wanted.remove(&partition).filter(|to| present.is_none_or(|it| it.0 != *to));
        let Some(to) = wanted.filter(|to| !dirs.failed.contains(*to)) else { return };
        self.drop_log_move(partition, effects);
        let Some(dirs) = self.log_dirs.as_mut().filter(|_| to != from) else { return };
        dirs.route(effects);
        let (stamp, tag) = (dirs.next_stamp(self.metadata.end), dirs.next_tag());
        let mut copy = LogCopy::new(partition, (from, to), stamp, tag);
        copy.epoch = epoch;
        dirs.copies.insert(partition, copy);
        effects.note(Event::LogMoving { partition, to: Some(to) });
    }

    /// Asks for the next operation of a copy, or ends the move.
    fn continue_copy(&mut self, partition: TopicPartition, effects: &mut Effects) {
        let rate = self.config.replica_alter_log_dirs_io_max_bytes_per_second;
        let chunk = rate.min(self.config.replica_fetch_max_bytes.into()).max(SMALLEST_CHUNK);
        let Some(dirs) = &mut self.log_dirs else { return };
        let Some(copy) = dirs.copies.get_mut(&partition).filter(|copy| !copy.waits && !copy.is_fenced) else {
            return;
        };
        let before = copy.stage;
        match (copy.next_request(chunk), copy.stage) {
            (Some(request), _) => dirs.ask(request, effects),
            (None, Stage::Promoted) => self.end_log_move(partition, true, effects),
            (None, Stage::Returning) => self.end_log_move(partition, false, effects),
            (None, stage) => dirs.may_differ |= stage != before,
        }
    }

    /// A reply that is for no log may be for its copy.
    pub(super) fn on_move_disk(
        &mut self,
        now: Now,
        partition: TopicPartition,
        reply: &DiskReply,
        effects: &mut Effects,
    ) {
        let copy = self.log_dirs.as_mut().and_then(|dirs| dirs.copies.get_mut(&partition));
        let Some(copy) = copy.filter(|copy| copy.tag == reply.tag) else { return };
        let (bytes, moved) = (copy.on_reply(reply), &mut self.replication_quotas.moved);
        moved.add(&self.config, now.monotonic, bytes);
        let wait = moved.wait(
            &self.config,
            now.monotonic,
            self.config.replica_alter_log_dirs_io_max_bytes_per_second,
        );
        // The log waits during the last round, so that one is not throttled.
        if bytes > 0 && !wait.is_zero() && copy.stage == Stage::Copying {
            copy.waits = true;
            return self.set_timer(
                now,
                wait.min(core::time::Duration::from_secs(10)),
                Timer::LogMove(partition),
            );
        }
        self.continue_copy(partition, effects);
    }

    /// The throttle of a move is over.
    pub(in crate::broker) fn resume_log_move(&mut self, partition: TopicPartition, effects: &mut Effects) {
        let copy = self.log_dirs.as_mut().and_then(|dirs| dirs.copies.get_mut(&partition));
        copy.into_iter().for_each(|copy| copy.waits = false);
        self.continue_copy(partition, effects);
    }

    /// Ends a move. The log's operations that have waited go to the new disk if it `has_moved`, and else to the old one.
    fn end_log_move(&mut self, partition: TopicPartition, has_moved: bool, effects: &mut Effects) {
        let Some(dirs) = &mut self.log_dirs else { return };
        dirs.route(effects);
        let Some(LogCopy { from, to, held, .. }) = dirs.copies.remove(&partition) else { return };
        self.timers.cancel(&Timer::LogMove(partition));
        dirs.may_differ = true;
        if has_moved {
            dirs.places.insert(partition, to);
            effects.note(Event::LogPlaced { partition, disk: to, from: Some(from) });
        } else {
            dirs.remove(to, partition, effects);
            effects.note(Event::LogMoving { partition, to: None });
        }
        effects.disk.extend(held);
        if has_moved && self.shutdown.is_none() {
            self.save_all(effects);
            self.save_cleaner(effects);
        }
    }

    /// Gives up the move of a log that is deleted, or that has not reached its last round.
    pub(in crate::broker) fn drop_log_move(&mut self, partition: TopicPartition, effects: &mut Effects) {
        let copy = self.log_dirs.as_mut().and_then(|dirs| dirs.copies.get_mut(&partition));
        let has_moved = copy.is_some_and(|copy| copy.stage == Stage::Promoted);
        self.end_log_move(partition, has_moved, effects);
    }

    /// The broker shuts down. Copies that are not in their last round stop, and the next process begins them again.
    pub(in crate::broker) fn stop_log_moves(&mut self, effects: &mut Effects) {
        let Some(dirs) = &mut self.log_dirs else { return };
        dirs.route(effects);
        dirs.wanted.clear();
        dirs.copies.retain(|_, copy| copy.stage >= Stage::Finishing);
    }

    /// A disk has failed: the moves from it and to it end.
    pub(super) fn end_moves_on(&mut self, disk: DiskId, effects: &mut Effects) {
        let copies = self.log_dirs.iter().flat_map(|dirs| &dirs.copies);
        let hit = copies.filter(|(_, copy)| copy.from == disk || copy.to == disk);
        for (partition, stage, from) in hit.map(|(it, copy)| (*it, copy.stage, copy.from)).collect::<Vec<_>>()
        {
            let Some(dirs) = &mut self.log_dirs else { return };
            // BUG(assignment-not-taken-back, KAFKA-16297): does not tell the controller that the log stays where it was.
            if self.setup.museum.has(Bug::AssignmentNotTakenBack) && stage >= Stage::Assigning {
                dirs.untold.push(partition);
            }
            match stage {
                // The copy is complete, and may count already.
                Stage::Promoting if from == disk => self.end_promotion_alone(partition, effects),
                Stage::Promoting => {
                    let (stamp, tag) = (dirs.next_stamp(self.metadata.end), dirs.next_tag());
                    dirs.copies.get_mut(&partition).into_iter().for_each(|copy| copy.return_with(stamp, tag));
                    self.continue_copy(partition, effects);
                }
                _ => self.end_log_move(partition, stage == Stage::Promoted, effects),
            }
        }
    }

    /// The old disk has failed while a complete copy is marked. The log uses the copy from now on.
    fn end_promotion_alone(&mut self, partition: TopicPartition, effects: &mut Effects) {
        let Some(dirs) = &mut self.log_dirs else { return };
        for request in dirs.copies.get_mut(&partition).map(LogCopy::rest_of_promotion).unwrap_or_default() {
            dirs.ask(request, effects);
        }
        self.end_log_move(partition, true, effects);
    }
}
