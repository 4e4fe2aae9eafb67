//! The cluster metadata on a broker: how replicas here become leaders, followers, or are deleted (KIP-631).
//!
//! A broker is an observer of the metadata quorum. It applies committed records to its image, and then
//! `reconcile` brings each replica in line with the image.

use alloc::{sync::Arc, vec::Vec};

use super::{
    Broker,
    replicas::{Replica, Slot},
    replication_quotas::Throttled,
};
use crate::{
    config::TopicConfig,
    controller::{
        image::{Change, Image, PartitionImage},
        record::Record,
    },
    event::{BrokerState, Event, HaltReason},
    flat::{FlatMap, FlatSet},
    group::Coordinator,
    log::{Log, config::LogConfig},
    machine::Effects,
    museum::Bug,
    partition::{Partition, RoleChange},
    protocol::{ErrorCode, TopicName, configs::ConfigOwner, metadata::PartitionMetadata},
    quorum::{Committed, QuorumContext},
    security::Acl,
    share::ShareCoordinator,
    time::{Instant, Now},
    transaction::TransactionCoordinator,
    units::{LeaderEpoch, NodeId, Offset, TopicId, TopicPartition},
};

/// The cluster metadata as applied by this broker.
#[derive(Clone, Debug, Default)]
pub struct Metadata {
    /// All topics, partitions, brokers and settings.
    pub image: Image,
    /// One past the offset of the last record applied.
    pub end: Offset,
    /// Whether the image contains the registration of this process. Only then does the broker serve.
    pub has_own_registration: bool,
    /// Under KRaft, whether replicas follow the image. That may begin before the registration: see `unregistered.rs`.
    pub is_published: bool,
    /// When that began.
    published_at: Instant,
    /// The partitions of each topic as Metadata responses show them, until the image changes. Many clients
    /// ask for the same topic.
    pub described: FlatMap<TopicId, Arc<[PartitionMetadata]>>,
    /// The bytes of records applied since the last snapshot, and the time of that snapshot.
    applied_since_snapshot: (u64, Instant),
}

/// What a range of metadata records has changed.
#[derive(Default)]
pub(super) struct MetadataChanges {
    pub partitions: FlatSet<TopicPartition>,
    /// Deleted topics.
    pub deleted: Vec<(TopicId, TopicName)>,
    /// Topics with changed settings.
    pub topics: FlatSet<TopicId>,
    /// Whether a setting of all brokers has changed, which any topic may inherit.
    pub all_topics: bool,
    pub brokers: FlatSet<NodeId>,
}

impl Broker {
    /// Whether the broker has opened its port. Under KRaft it first applies the metadata up to its own registration. Under
    /// ZooKeeper the metadata comes through that port.
    pub(crate) fn is_listening(&self) -> bool {
        self.metadata.has_own_registration
            || self.zookeeper.is_some() && (self.past.stated_data.is_none() || self.startup.is_none())
            || self.config.listeners_open_at_start
            || self.decides_early()
    }

    /// Applies committed metadata, once all logs are loaded.
    pub(super) fn apply_committed_metadata(&mut self, now: Now, effects: &mut Effects) {
        if self.startup.is_some() || self.shutdown.is_some() || self.zookeeper.is_some() {
            return self.begin_stated_load(now, effects);
        }
        let mut acls = Vec::new();
        while let Some(committed) = self.quorum.poll() {
            match committed {
                Committed::Records { range, epoch, values } => {
                    let changes = self.apply(range.start, &values, &mut acls);
                    self.metadata.end = range.end;
                    self.note_applied(epoch, false, effects);
                    if self.metadata.is_published {
                        self.apply_changes(now, changes, effects);
                    }
                }
                Committed::Snapshot { end, epoch, bytes } => {
                    let Ok(image) = Image::from_snapshot(&bytes) else { continue };
                    self.metadata.image = image;
                    self.metadata.described.clear();
                    self.metadata.applied_since_snapshot = (0, now.monotonic);
                    self.metadata.end = end;
                    acls.clear();
                    self.access.iter_mut().for_each(|access| access.load(&self.metadata.image, end));
                    self.note_applied(epoch, true, effects);
                    if self.metadata.is_published {
                        self.reconcile_everything(now, effects);
                    }
                }
            }
            if !self.config.kafka_version.can_read(&self.metadata.image) {
                return self.halt(HaltReason::UnknownMetadataVersion, effects);
            }
        }
        if let Some(access) = &mut self.access {
            access.apply(acls, self.metadata.end);
        }
        self.take_snapshot(now, effects);
        if !self.metadata.has_own_registration {
            self.publish_if_ready(now, effects);
        }
    }

    /// Gives the replicas their roles after a start. With its own registration, the broker begins to serve.
    fn publish_if_ready(&mut self, now: Now, effects: &mut Effects) {
        let is_registered = self.contains_own_registration();
        if !is_registered && (self.metadata.is_published || !self.takes_former_roles()) {
            return;
        }
        if self.has_too_small_segments() {
            return self.halt(HaltReason::SegmentsTooSmall, effects);
        }
        let was_published = core::mem::replace(&mut self.metadata.is_published, true);
        if was_published {
            self.end_former_roles(effects);
        }
        self.metadata.has_own_registration = is_registered;
        self.reconcile_everything(now, effects);
        if !was_published {
            self.metadata.published_at = now.monotonic;
            self.start_timers(now);
        }
        if is_registered {
            if self.has_unassigned_candidate() {
                // Kafka assigns directories even while its registration is refused, with the former broker epoch.
                let at = self.metadata.published_at + super::log_dirs::ASSIGN_BACKOFF;
                self.lifecycle.assigns_new_disks_at(at);
            }
            self.connections.serve();
            self.lifecycle.ready_to_unfence(now.monotonic);
        }
    }

    /// Writes a snapshot of the image if enough bytes were applied, or enough time has passed, since the last
    /// one. The next start then loads the snapshot instead of the whole log (KIP-630).
    fn take_snapshot(&mut self, now: Now, effects: &mut Effects) {
        let (bytes, since) = self.metadata.applied_since_snapshot;
        let interval = self.config.metadata_log_max_snapshot_interval_ms;
        let by_bytes = bytes >= self.config.metadata_log_max_record_bytes_between_snapshots;
        let by_time = bytes > 0 && !interval.is_zero() && now.monotonic >= since + interval;
        if by_bytes || by_time {
            self.metadata.applied_since_snapshot = (0, now.monotonic);
            let image = self.metadata.image.snapshot_with(self.setup.museum);
            let cx = &mut QuorumContext { effects, correlation: &mut self.correlation };
            // BUG(snapshot-id-off-by-one, KAFKA-14618): names the snapshot by the offset of its last record
            // instead of the one after it.
            let early = self.setup.museum.has(Bug::SnapshotIdOffByOne);
            let end = self.metadata.end;
            self.quorum.take_snapshot(now, end.before().filter(|_| early).unwrap_or(end), image, cx);
        }
    }

    /// Whether the image contains the registration of this process.
    fn contains_own_registration(&self) -> bool {
        let known = self.metadata.image.broker(self.setup.id).map(|broker| broker.epoch);
        known.is_some() && known >= self.lifecycle.epoch() && self.lifecycle.epoch().is_some()
    }

    /// Applies committed records to the image, beginning at offset `start`. `acls` gets those that are added or removed.
    fn apply(
        &mut self,
        start: Offset,
        values: &[bytes::Bytes],
        acls: &mut Vec<(Acl, bool)>,
    ) -> MetadataChanges {
        let mut changes = MetadataChanges::default();
        self.metadata.described.clear();
        for (at, value) in (start.0..).map(Offset).zip(values) {
            self.metadata.applied_since_snapshot.0 += value.len() as u64;
            let Ok(record) = Record::decode(value) else { continue };
            match self.metadata.image.apply(at, &record) {
                Change::Partition { partition, .. } => {
                    changes.partitions.insert(partition);
                }
                Change::TopicDeleted { id, before } => {
                    let partitions = 0..before.partitions.len() as u32;
                    changes.partitions.extend(partitions.map(|number| TopicPartition::new(id, number)));
                    changes.deleted.push((id, before.name.clone()));
                }
                Change::Config(topic) => {
                    changes.topics.insert(topic);
                }
                Change::ClusterConfig => changes.all_topics = true,
                Change::Setting(ConfigOwner::AllBrokers, ..) => changes.all_topics = true,
                Change::Setting(ConfigOwner::Broker(broker), ..) => {
                    changes.all_topics |= broker == self.setup.id
                }
                Change::Broker { broker, .. } | Change::BrokerUnregistered(broker) => {
                    changes.brokers.insert(broker);
                }
                // Coordinators look the level up whenever they need it.
                Change::FeatureLevel { .. } | Change::Quota(_) | Change::Setting(..) => {}
                Change::Acl(acl, is_added) => acls.push((*acl, is_added)),
                Change::Password(..) => {}
                // A change of the partition follows.
                Change::Directory(..) => {}
                Change::Nothing | Change::TopicCreated(_) | Change::ProducerIds { .. } => {}
            }
        }
        changes
    }

    fn note_applied(&self, epoch: LeaderEpoch, from_snapshot: bool, effects: &mut Effects) {
        effects.note(Event::MetadataApplied {
            end: self.metadata.end,
            epoch,
            fingerprint: self.metadata.image.fingerprint(),
            from_snapshot,
        });
    }

    /// Carries out metadata changes on the replicas of this broker.
    pub(super) fn apply_changes(&mut self, now: Now, mut changes: MetadataChanges, effects: &mut Effects) {
        self.find_hosted_topic::<Coordinator>();
        self.find_hosted_topic::<TransactionCoordinator>();
        self.find_hosted_topic::<ShareCoordinator>();
        if changes.all_topics {
            self.take_changed_settings(effects);
            changes.topics.extend(self.replicas.iter().map(|(_, replica)| replica.partition.id().topic));
        }
        for topic in changes.topics {
            self.apply_topic_config(topic);
        }
        for (id, name) in changes.deleted {
            self.delete_committed_offsets(now, (id, &name), effects);
            self.delete_share_states(now, id, effects);
        }
        for partition in self.in_creation_order(changes.partitions) {
            self.reconcile(now, partition, effects);
        }
        self.start_cleaner(now);
        self.set_flusher_timer(now);
        for broker in changes.brokers {
            self.broker_changed(now, broker, effects);
        }
        self.log_dirs.iter_mut().for_each(|dirs| dirs.metadata_changed());
    }

    /// Brings all replicas in line with the image, after a snapshot or when the broker begins to serve.
    fn reconcile_everything(&mut self, now: Now, effects: &mut Effects) {
        self.find_hosted_topic::<Coordinator>();
        self.find_hosted_topic::<TransactionCoordinator>();
        self.find_hosted_topic::<ShareCoordinator>();
        self.take_changed_settings(effects);
        self.log_dirs.iter_mut().for_each(|dirs| dirs.metadata_changed());
        let mut partitions: FlatSet<TopicPartition> = self.metadata.image.held_by(self.setup.id).collect();
        partitions.extend(self.replicas.offline.iter().copied());
        partitions.extend(self.replicas.iter().map(|(_, replica)| replica.partition.id()));
        let topics: FlatSet<TopicId> = partitions.iter().map(|partition| partition.topic).collect();
        for topic in topics {
            self.apply_topic_config(topic);
        }
        for partition in self.in_creation_order(partitions) {
            self.reconcile(now, partition, effects);
        }
        self.start_cleaner(now);
        self.set_flusher_timer(now);
    }

    /// The registration or the state of a broker has changed. Looks again at the partitions that are led here
    /// and have a replica there: the ISR or the high watermark may change.
    fn broker_changed(&mut self, now: Now, broker: NodeId, effects: &mut Effects) {
        let held: Vec<TopicPartition> = self.metadata.image.held_by(broker).collect();
        for partition in held {
            if let Some(slot) = self.replicas.find(partition) {
                self.isr_changed(now, slot, effects);
                self.answer_delete_records(slot, effects);
            }
        }
    }

    /// The settings of a topic. A key comes from the topic, else from the settings of all brokers, else from
    /// this broker's configuration.
    pub(super) fn topic_config(&self, topic: TopicId) -> TopicConfig {
        let (image, own) = (&self.metadata.image, &self.topic_defaults);
        let min_insync_replicas =
            match image.setting(&ConfigOwner::Broker(self.setup.id), "min.insync.replicas") {
                Some(_) => own.min_insync_replicas,
                None => image.min_insync_replicas(own.min_insync_replicas, self.museum()),
            };
        let defaults = TopicConfig { min_insync_replicas, ..own.clone() };
        image.topic_config(topic, &defaults).unwrap_or(defaults)
    }

    fn apply_topic_config(&mut self, topic: TopicId) {
        let config = self.topic_config(topic);
        let log = LogConfig::of_partition(&config, &self.config);
        self.log_configured(&log);
        let partitions = self.metadata.image.topic(topic).map_or(0, |topic| topic.partitions.len() as u32);
        for number in 0..partitions {
            let Some(slot) = self.replicas.find(TopicPartition::new(topic, number)) else { continue };
            if let Some(replica) = self.replicas.get_mut(slot) {
                replica.partition.min_isr = config.min_insync_replicas;
                replica.throttled = Throttled::of(&config, number, self.setup.id);
                replica.partition.log.reconfigure(log.clone());
            }
            self.update_log_timer(Some(slot));
        }
    }

    /// The state of a partition that decides the role of its replica here.
    pub(super) fn assigned_state(&self, partition: TopicPartition) -> Option<&PartitionImage> {
        match &self.zookeeper {
            Some(own) => own.role(partition),
            None => self.metadata.image.partition(partition),
        }
    }

    /// Brings one replica in line with the image: creates or deletes it, or makes it leader or follower.
    pub(super) fn reconcile(&mut self, now: Now, partition: TopicPartition, effects: &mut Effects) {
        let me = self.setup.id;
        let leaving = self.lifecycle.state() == BrokerState::PendingControlledShutdown;
        // BUG(leader-serves-through-shutdown, KAFKA-13858): ignores metadata about partitions once a
        // controlled shutdown has begun.
        if leaving && self.museum().has(Bug::LeaderServesThroughShutdown) {
            return;
        }
        let image = self.assigned_state(partition).filter(|image| image.replicas.contains(&me));
        let Some(image) = image.cloned() else {
            // BUG(moved-replica-keeps-running, KAFKA-13198): stops a replica only if its whole topic is gone.
            let stays =
                self.museum().has(Bug::MovedReplicaKeepsRunning) && self.assigned_state(partition).is_some();
            return if !stays {
                self.delete_replica(now, partition, effects)
            };
        };
        let slot = match self.replicas.find(partition) {
            Some(slot) => slot,
            None => {
                if !self.place_new_log(partition, effects) {
                    return;
                }
                self.create_replica(now, partition, effects)
            }
        };
        self.log_dirs
            .iter_mut()
            .for_each(|dirs| dirs.sees_epoch(partition, image.leader_epoch, self.setup.museum));
        // The log end is known only after the truncation. `on_truncated` then calls this method again.
        if self.replicas.get(slot).is_some_and(|replica| replica.partition.log.is_truncating()) {
            return;
        }
        // BUG(leads-while-nobody-does, none: a mutant): keeps leading although the metadata names no leader.
        let goes_on = image.leader.is_none() && self.museum().has(Bug::LeadsWhileNobodyDoes);
        let led = || self.replicas.get(slot).is_some_and(|replica| replica.partition.leader().is_some());
        if image.leader == Some(me) && self.has_former_roles() {
            self.lead_unregistered(now, slot, &image, effects);
        } else if image.leader == Some(me) || goes_on && led() {
            self.lead(now, slot, &image, effects);
        } else {
            self.follow(now, slot, &image, effects);
            // Kafka: `applyLocalFollowersDelta`. It could not join the ISR again before its restart.
            if leaving && self.zookeeper.is_none() && !image.isr.contains(me) {
                self.fetchers.unfollow(partition);
            }
        }
    }

    /// A log has these settings now: the broker may need its cleaner or its flusher.
    fn log_configured(&mut self, log: &LogConfig) {
        self.cleaner.has_compacted_topic |= log.cleanup_policy.compacts();
        self.flusher.is_needed |= log.flush_ms.is_some();
    }

    fn create_replica(&mut self, now: Now, partition: TopicPartition, effects: &mut Effects) -> Slot {
        let config = self.topic_config(partition.topic);
        let log = LogConfig::of_partition(&config, &self.config);
        self.log_configured(&log);
        let log = match self.replicas.deleted.remove(&partition) {
            Some(deleted) => Log::replace(deleted, log, now, self.museum(), &mut effects.disk),
            None => Log::create(partition, log, Offset::ZERO, now, self.museum(), &mut effects.disk),
        };
        let replica = Partition::new(log, Offset::ZERO, config.min_insync_replicas);
        let throttled = Throttled::of(&config, partition.partition, self.setup.id);
        let slot = self.replicas.add(Replica { throttled, ..Replica::new(replica) });
        self.schedule_producer_expiration(now, slot);
        self.update_log_timer(Some(slot));
        slot
    }

    /// Makes a replica the leader, or updates the ISR if it leads this epoch already.
    fn lead(&mut self, now: Now, slot: Slot, image: &PartitionImage, effects: &mut Effects) {
        let (me, museum) = (self.setup.id, self.museum());
        let Some(replica) = self.replicas.get_mut(slot) else { return };
        let partition = replica.partition.id();
        if self.zookeeper.is_none() && !self.past.is_lasting {
            effects.events.extend(replica.partition.forget_proposal(image.partition_epoch));
            // After some errors a proposal has no request, and only waits for metadata.
            if let Some(leader) = replica.partition.leader_mut()
                && leader.isr.is_forgotten()
                && !self.proposals.has(partition)
            {
                leader.abandon_proposal();
            }
        }
        match replica.partition.lead(me, &image.state(), now, museum, effects) {
            RoleChange::Leader => {
                self.fetchers.unfollow(partition);
                self.proposals.forget(partition);
                self.start_hosted::<Coordinator>(slot, effects);
                self.start_hosted::<TransactionCoordinator>(slot, effects);
                self.start_hosted::<ShareCoordinator>(slot, effects);
                self.isr_changed(now, slot, effects);
                self.wake_all_readers(slot);
            }
            _ => {
                // BUG(resource-manager-reload-on-isr-change, KAFKA-15468): restarts the group coordinator
                // when only the ISR has changed.
                if museum.has(Bug::ResourceManagerReloadOnIsrChange) {
                    self.start_hosted::<Coordinator>(slot, effects);
                }
                let proposed =
                    self.replicas.get(slot).and_then(|replica| replica.partition.isr()?.proposed().cloned());
                if proposed.is_none() {
                    self.proposals.forget(partition);
                }
                self.isr_changed(now, slot, effects);
            }
        }
    }

    /// Makes a replica a follower, and starts to fetch from its leader.
    fn follow(&mut self, now: Now, slot: Slot, image: &PartitionImage, effects: &mut Effects) {
        let museum = self.museum();
        let Some(replica) = self.replicas.get_mut(slot) else { return };
        let partition = replica.partition.id();
        if replica.partition.follow(&image.state(), museum, effects) != RoleChange::Follower {
            return;
        }
        // BUG(truncate-to-local-hw, KIP-101): truncates to its own high watermark instead of asking the
        // leader.
        if museum.has(Bug::TruncateToLocalHw) && image.leader.is_some() {
            let to = replica.partition.high_watermark();
            let why = crate::event::TruncateReason::Diverged;
            replica.partition.truncate(now, to, why, &mut effects.disk, &mut effects.events);
            if let Some(follower) = replica.partition.follower_mut() {
                follower.sends_last_epoch = false;
            }
        }
        let log = &replica.partition.log;
        let unwritten = log.written() < log.end() || log.is_truncating();
        self.proposals.forget(partition);
        self.resign_coordinator(now, slot, effects);
        self.stop_hosted::<TransactionCoordinator>(slot, effects);
        self.stop_sharing(slot, effects);
        // BUG(follower-looks-after-groups, none: a mutant): starts a group coordinator on a follower, too.
        if museum.has(Bug::FollowerLooksAfterGroups) {
            self.start_hosted::<Coordinator>(slot, effects);
        }
        self.refuse_waiting_requests(slot, ErrorCode::NotLeaderOrFollower, effects);
        self.refuse_disk_reads(now, slot, effects);
        self.wake_all_readers(slot);
        self.fetchers.unfollow(partition);
        if let Some(leader) = image.leader {
            self.fetchers.follow(leader, partition, slot, unwritten);
        }
    }

    /// Deletes a replica that is no longer assigned to this broker, or whose topic was deleted.
    pub(super) fn delete_replica(&mut self, now: Now, partition: TopicPartition, effects: &mut Effects) {
        // Its files stay in the directory that has failed. The next process deletes them.
        if self.replicas.offline.remove(&partition) {
            effects.note(Event::ReplicaStopped { partition, deleted: true });
        }
        if let Some(log) = self.stop_replica(now, partition, ErrorCode::NotLeaderOrFollower, effects) {
            self.drop_log_move(partition, effects);
            self.replicas.deleted.extend(log.delete(&mut effects.disk).map(|it| (partition, it)));
            self.checkpoints.high_watermarks_changed = true;
            self.checkpoints.recovery_points_changed = true;
            self.checkpoints.log_starts_changed = true;
            self.forget_cleaned(partition, effects);
            effects.note(Event::ReplicaStopped { partition, deleted: true });
        }
        self.log_dirs.iter_mut().for_each(|dirs| dirs.forget(partition, effects));
    }

    /// Stops a replica, and refuses the requests that wait for it with `error`. Returns its log.
    pub(super) fn stop_replica(
        &mut self,
        now: Now,
        partition: TopicPartition,
        error: ErrorCode,
        effects: &mut Effects,
    ) -> Option<Log> {
        let slot = self.replicas.find(partition)?;
        self.fetchers.unfollow(partition);
        self.proposals.forget(partition);
        self.stop_hosted::<Coordinator>(slot, effects);
        self.stop_hosted::<TransactionCoordinator>(slot, effects);
        self.stop_sharing(slot, effects);
        self.refuse_waiting_requests(slot, error, effects);
        self.timers.cancel(&super::Timer::Log(slot));
        self.timers.cancel(&super::Timer::ProducerExpiration(slot));
        let (slot, replica) = self.replicas.remove(partition)?;
        for (connection, at) in replica.readers {
            if let Some(entry) = self.sessions.get_mut(connection).and_then(|session| session.entry_mut(at)) {
                entry.slot = None;
            }
            self.sessions.mark_changed(connection, at);
        }
        self.refuse_disk_reads(now, slot, effects);
        Some(replica.partition.log)
    }
}
