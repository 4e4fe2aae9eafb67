//! The kinds of events, one row each: its name, the fields that say what it is about, who reports it, and a sentence.

use super::Event;
use crate::units::{GroupId, TopicPartition};

/// The nodes that report a kind of event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reporter {
    /// Brokers and controllers. Clients report some of these events, too.
    Server,
    /// Only clients. Real clients report nothing.
    Client,
}

/// What an event is about, by its fields of the same names.
#[derive(Clone, Copy, Default)]
struct Subject<'a> {
    partition: Option<TopicPartition>,
    group: Option<&'a GroupId>,
}

impl<'a> Subject<'a> {
    #[inline]
    fn partition(self, partition: &(impl Copy + Into<Option<TopicPartition>>)) -> Subject<'a> {
        Subject { partition: (*partition).into(), ..self }
    }

    #[inline]
    fn group(self, group: &'a GroupId) -> Subject<'a> {
        Subject { group: Some(group), ..self }
    }
}

impl Event {
    /// The partition that the event is about, if there is one.
    #[inline]
    pub fn partition(&self) -> Option<TopicPartition> {
        self.subject().partition
    }

    /// The consumer group that the event is about, if there is one.
    #[inline]
    pub fn group(&self) -> Option<&GroupId> {
        self.subject().group
    }
}

macro_rules! kinds {
    ($($name:ident $(($($subject:ident)*))? = $kind:literal by $reporter:ident, $about:literal;)*) => {
        /// The kinds of events. Triggers, traces and documentation use their names.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[repr(u8)]
        pub enum EventKind {
            $(#[doc = concat!("`", $kind, "`: ", $about)] $name,)*
        }

        impl EventKind {
            /// All kinds, in the order of this file.
            pub const ALL: &'static [EventKind] = &[$(EventKind::$name,)*];

            /// The name: `hw.advance`.
            pub const fn name(self) -> &'static str {
                match self { $(EventKind::$name => $kind,)* }
            }

            /// What happened, in a sentence.
            pub const fn about(self) -> &'static str {
                match self { $(EventKind::$name => $about,)* }
            }

            /// Which nodes report events of this kind.
            pub const fn reporter(self) -> Reporter {
                match self { $(EventKind::$name => Reporter::$reporter,)* }
            }

            /// The kind with this name.
            pub fn from_name(name: &str) -> Option<EventKind> {
                EventKind::ALL.iter().copied().find(|kind| kind.name() == name)
            }
        }

        impl Event {
            /// The kind of this event.
            #[inline]
            pub const fn kind(&self) -> EventKind {
                match self { $(Event::$name { .. } => EventKind::$name,)* }
            }

            #[inline]
            fn subject(&self) -> Subject<'_> {
                match self {
                    $(Event::$name { $($($subject,)*)? .. } => Subject::default()$($(.$subject($subject))*)?,)*
                }
            }
        }
    };
}

kinds! {
    LeaderStarted(partition) = "leader.start" by Server, "A broker begins to lead a partition.";
    FollowerStarted(partition) = "follower.start" by Server, "A broker begins to follow a partition's leader.";
    ReplicaStopped(partition) = "replica.stop" by Server, "A broker no longer has a replica of a partition.";
    Appended(partition) = "log.append" by Server, "A replica adds a batch to its log, in memory.";
    Written(partition) = "log.write" by Server, "A log is written to the page cache up to an offset: these records survive a crash of the process.";
    Flushed(partition) = "log.flush" by Server, "A log is flushed up to an offset: these records survive a power failure.";
    Truncated(partition) = "log.truncate" by Server, "A replica truncates its log. The reason is the one that the replica believes in.";
    SegmentRolled(partition) = "log.roll" by Server, "A log begins a new segment.";
    LogStartMoved(partition) = "log.start" by Server, "The start of a log moves: earlier records can no longer be read.";
    Recovered(partition) = "log.recover" by Server, "A log was recovered from the disk after a start.";
    LogCleaning(partition) = "log.cleaning" by Server, "A cleaning of a log begins.";
    LogCleaned(partition) = "log.cleaned" by Server, "A cleaning of a log has ended: only the newest record of each key is left.";
    LogUncleanable(partition) = "log.uncleanable" by Server, "A log cannot be compacted, and stays as it is.";
    HighWatermarkAdvanced(partition) = "hw.advance" by Server, "A leader advances its high watermark: records below it are committed, and consumers may read them.";
    HighWatermarkAdopted(partition) = "hw.adopt" by Server, "A follower learns its leader's high watermark.";
    HighWatermarkRestored(partition) = "hw.restore" by Server, "A replica starts with the high watermark from its checkpoint.";
    LastStableOffsetAdvanced(partition) = "lso.advance" by Server, "A leader advances the last stable offset of a partition with transactions.";
    TransactionBegan(partition) = "txn.begin" by Server, "A leader appends the first batch of a transaction to a partition.";
    MarkerAppended(partition) = "txn.marker" by Server, "A leader appends the end of a transaction to a partition.";
    IsrProposed(partition) = "isr.propose" by Server, "A leader proposes another ISR to the controller.";
    IsrAdopted(partition) = "isr.adopt" by Server, "A leader learns of the ISR that the controller has committed.";
    IsrProposalFailed(partition) = "isr.refuse" by Server, "An ISR proposal was rejected or got no response.";
    ProduceAnswered(partition) = "produce.answer" by Server, "A leader responds to a produce request for one partition.";
    DuplicateAnswered(partition) = "produce.duplicate" by Server, "A leader recognises a batch that it has already appended, and responds with the offsets of the first copy.";
    ReadServed(partition) = "fetch.read" by Server, "A broker or controller returns records to a fetch.";
    FetchRefused(partition) = "fetch.refuse" by Server, "A broker rejects the fetch of a partition.";
    DivergenceFound(partition) = "fetch.diverge" by Server, "A leader finds that a follower's log has diverged from its own.";
    BrokerStateChanged = "broker.state" by Server, "A broker changes its state.";
    BrokerEpochReceived = "broker.register" by Server, "A broker is registered and learns its broker epoch.";
    MetadataApplied = "metadata.apply" by Server, "A broker or controller has applied committed metadata.";
    ProducerIdGiven = "producer.id" by Server, "A broker gives a producer its id and epoch.";
    ControllerActivated = "controller.elected" by Server, "A controller becomes active: it leads the quorum and has replayed the metadata log.";
    ControllerResigned = "controller.resigned" by Server, "A controller is no longer active.";
    TopicCreated = "topic.create" by Server, "A committed metadata record creates a topic.";
    TopicDeleted = "topic.delete" by Server, "A committed metadata record deletes a topic.";
    LeaderElected(partition) = "leader.elected" by Server, "A committed metadata record gives a partition another leader or leader epoch.";
    IsrShrunk(partition) = "isr.shrink" by Server, "A committed metadata record removes members from an ISR.";
    IsrExpanded(partition) = "isr.expand" by Server, "A committed metadata record adds members to an ISR.";
    PartitionChanged(partition) = "partition.change" by Server, "A committed metadata record changes a partition in another way: it is new, or its ELR changes.";
    BrokerRegistered = "broker.registered" by Server, "A committed metadata record registers a broker with a new broker epoch.";
    BrokerFenced = "broker.fenced" by Server, "A committed metadata record fences a broker: it may not lead or be in an ISR.";
    BrokerUnfenced = "broker.unfenced" by Server, "A committed metadata record unfences a broker: it may lead and be in ISRs.";
    BrokerLeaving = "broker.leaving" by Server, "A committed metadata record puts a broker into controlled shutdown.";
    ProducerIdsAllocated = "producer.ids" by Server, "A committed metadata record gives a broker a block of producer ids.";
    ReplicasMoved(partition) = "partition.reassign" by Server, "A committed metadata record begins, ends or cancels a move of replicas.";
    MoveReplaced(partition) = "partition.retarget" by Server, "The active controller accepts a move of a partition whose last move has not ended.";
    FeatureLevelChanged = "feature.level" by Server, "A committed metadata record changes the level of a feature.";
    QuorumRoleChanged = "quorum.role" by Server, "A quorum member changes its role or epoch.";
    QuorumVoted = "quorum.vote" by Server, "A voter grants its vote, which is already flushed.";
    QuorumLeaderElected = "quorum.elected" by Server, "A candidate has a majority of the votes and becomes leader of the quorum.";
    QuorumHighWatermarkAdvanced = "quorum.hw" by Server, "A quorum member advances its high watermark: more metadata records are committed.";
    QuorumResigned = "quorum.resign" by Server, "A quorum leader resigns.";
    SnapshotWritten = "snapshot.write" by Server, "A metadata snapshot is complete and durable.";
    SnapshotLoaded = "snapshot.load" by Server, "A node loads a metadata snapshot.";
    RecordSent(partition) = "produce.send" by Client, "A producer adds a record to a batch.";
    RecordAcked(partition) = "produce.ack" by Client, "A producer receives the acknowledgement of a record.";
    RecordFailed(partition) = "produce.fail" by Client, "A producer reports to its application that a record failed.";
    BatchRetried(partition) = "produce.retry" by Client, "A producer sends a batch again.";
    ProducerEpochRaised = "producer.epoch" by Client, "A producer gets its id and epoch, or raises the epoch (KIP-360).";
    RecordsRenumbered(partition) = "produce.renumber" by Client, "An idempotent producer gives new sequence numbers to records that it has sent before.";
    TransactionOpened = "produce.begin" by Client, "An application begins a transaction.";
    TransactionEnding = "produce.end" by Client, "An application asks its producer to commit or abort the transaction.";
    TransactionEnded = "produce.outcome" by Client, "An application learns that its transaction was committed or aborted.";
    TransactionFailed = "produce.refuse" by Client, "An application learns that its transaction cannot be committed.";
    TransactionCallTimedOut = "produce.timeout" by Client, "A call about a transaction has taken longer than `max.block.ms`, and ends with a TimeoutException.";
    TransactionRulesChanged = "produce.rules" by Client, "A producer learns from a broker that its transactions follow another `transaction.version` from now on.";
    Assigned = "consume.assign" by Client, "A consumer is assigned partitions.";
    Delivered(partition) = "consume.read" by Client, "A consumer returns a record to its application.";
    PositionMoved(partition) = "consume.seek" by Client, "A consumer's position moves, but not by reading.";
    ReadReplicaChanged(partition) = "consume.replica" by Client, "A consumer begins to read from a follower in its rack, or returns to the leader (KIP-392).";
    TruncationDetected(partition) = "consume.truncated" by Client, "A consumer learns that the log was truncated below its position (KIP-320).";
    ReadFailed(partition) = "consume.fail" by Client, "A consumer cannot go on in a partition until its application seeks.";
    OffsetListed(partition) = "consume.offset" by Client, "A client gets an offset by ListOffsets.";
    MetadataLearned(partition) = "client.metadata" by Client, "A client learns of a partition's leader.";
    CoordinatorLoaded(partition) = "group.load" by Server, "A broker has loaded a partition of `__consumer_offsets` that it leads, and coordinates its groups.";
    CoordinatorUnloaded(partition) = "group.unload" by Server, "A broker no longer coordinates the groups of a partition.";
    GroupStateChanged(group) = "group.state" by Server, "A coordinator moves a group to another state or generation.";
    RebalanceStarted(group) = "group.rebalance" by Server, "A coordinator starts a rebalance: the members have to join again.";
    MemberAdded(group) = "group.join" by Server, "A coordinator adds a member to a group.";
    MemberRemoved(group) = "group.leave" by Server, "A coordinator removes a member from a group.";
    MemberReconciled = "group.reconcile" by Server, "A coordinator changes the epoch or the assignment of a member of a KIP-848 group.";
    OffsetAccepted(partition group) = "group.commit" by Server, "A coordinator accepts an offset and appends it to its log.";
    OffsetForgotten(partition group) = "group.forget" by Server, "A coordinator deletes a committed offset by a tombstone in its log.";
    OffsetPending(partition group) = "group.pending" by Server, "A group coordinator accepts an offset as part of a transaction.";
    PendingOffsetsEnded(group) = "group.settle" by Server, "A group coordinator learns how a transaction with offsets of a group has ended.";
    TransactionsLoaded(partition) = "txn.load" by Server, "A broker has loaded a partition of `__transaction_state` that it leads, and coordinates its transactional ids.";
    TransactionsUnloaded(partition) = "txn.unload" by Server, "A broker no longer coordinates the transactional ids of a partition.";
    TransactionStateChanged = "txn.state" by Server, "A coordinator has written a new state of a transactional id, and the record is committed.";
    GroupJoined(group) = "member.join" by Client, "A consumer has joined its group.";
    MembershipLost(group) = "member.lost" by Client, "A consumer is no longer a member of its group, or has to join again.";
    PartitionsOwned(group) = "member.own" by Client, "A consumer's application learns which partitions it owns.";
    Processed(partition) = "consume.process" by Client, "A consumer's application has processed records.";
    CommitSent(partition group) = "commit.send" by Client, "A consumer commits an offset.";
    CommitAcked(partition group) = "commit.ack" by Client, "A consumer learns that its commit succeeded.";
    CommitFailed(partition group) = "commit.fail" by Client, "A consumer's commit failed, or got no response.";
    CommittedAsked(group) = "commit.ask" by Client, "A consumer asks for the committed offsets of its group.";
    CommittedTold(partition group) = "commit.told" by Client, "A consumer gets the committed offset of its group.";
    RecordForwarded(partition) = "process.forward" by Client, "A processor has read a record and sends its result to the output topic.";
    RecordCounted(partition) = "process.count" by Client, "A processor counts a record in its store, and sends the new count to the changelog.";
    StoreRestoring(partition) = "store.restore" by Client, "A processor begins to restore the store of a partition: it reads the changelog up to its end.";
    StoreRestored(partition) = "store.ready" by Client, "The store of a partition is restored, and its processor goes on with the partition.";
    StoreClosed(partition) = "store.close" by Client, "A processor closes the store of a partition.";
    ProgramStarted = "program.start" by Client, "The command of a user's program starts.";
    ProgramEnded = "program.end" by Client, "The command of a program has ended.";
    ProgramPrinted = "program.print" by Client, "A program prints a line.";
    ProgramAsserted = "program.assert" by Client, "A program reaches an assertion, or announces a goal.";
    ProgramSynced = "program.sync" by Client, "A program has synced a file.";
    ProgramRefused = "program.refuse" by Client, "The simulation refuses a program an address, a change of a file or a system call.";
    ProgramFetched(partition) = "program.fetch" by Client, "A program's client library gets records.";
    ProgramCommitted(partition group) = "program.commit" by Client, "A program's commit of another offset is acknowledged.";
    ProgramRebalances(group) = "program.rebalance" by Client, "A program joins its group again, or is assigned other partitions.";
    MirrorResumed = "mirror.resume" by Client, "A mirror begins to copy a partition.";
    RecordMirrored = "mirror.copy" by Client, "A mirror has read a record and sends its copy.";
    MirrorStored = "mirror.store" by Client, "A mirror stores how far it has copied a partition.";
    OffsetTranslated(group) = "mirror.checkpoint" by Client, "A mirror translates the committed offset of a group.";
    MirrorFailed = "mirror.fail" by Client, "A copy was rejected. The mirror copies nothing more until it starts again.";
    RequestDone = "request.done" by Server, "A server with simulated threads has sent the response to a request.";
    QuotaChanged = "quota.change" by Server, "A committed metadata record sets or removes a quota.";
    QuotaUsed = "quota.use" by Server, "A broker counts a request of a client with a quota.";
    ClientThrottled = "quota.throttle" by Server, "A broker tells a client above its quota to wait, and reads nothing from its connection meanwhile.";
    AclChanged = "acl.change" by Server, "A committed metadata record adds or removes an ACL.";
    AccessAllowed = "acl.allow" by Server, "A server allows an operation, for the first time since its ACLs have changed.";
    AccessDenied = "acl.deny" by Server, "A server denies a request, or a part of it: authorization failed.";
    PasswordChanged = "scram.change" by Server, "A committed metadata record sets or removes a password of SCRAM.";
    CredentialsInstalled = "auth.install" by Server, "A process starts with a certificate, a truststore and a password, or they change.";
    Authenticated = "auth.ok" by Server, "A server accepts a connection, or a new authentication on it.";
    AuthenticationFailed = "auth.fail" by Server, "The handshake of a connection fails. The node that has opened it reports this.";
    SessionUsed = "auth.use" by Server, "A server reads a request of a session that is limited. It reports this at most once a second.";
    SessionEnded = "auth.expire" by Server, "A server closes a connection, because a request comes after the end of its session.";
    SharePartitionLoaded(group partition) = "share.load" by Server, "A leader has read the state of a share group. It knows no locks.";
    ShareAcquired(group partition) = "share.acquire" by Server, "A leader locks records for a member of a share group.";
    ShareChanged(group partition) = "share.change" by Server, "Records of a share group are acknowledged or released. The leader begins to persist that.";
    ShareWritten(group partition) = "share.write" by Server, "The share coordinator has written such a change, or the write has failed for good.";
    ShareLockExpired(group partition) = "share.expire" by Server, "The lock of records in a share group has ended without an acknowledgement.";
    ShareRenewed(group partition) = "share.renew" by Server, "A member of a share group gets a new lock for records that it still works on.";
    SharePartitionDropped(group partition) = "share.drop" by Server, "A broker forgets what it knows of a share group in a partition, with all locks.";
    ShareCoordinatorLoaded(partition) = "share.coordinate" by Server, "A broker has loaded a partition of `__share_group_state` that it leads.";
    ShareCoordinatorUnloaded(partition) = "share.resign" by Server, "A broker has lost such a partition.";
    ShareSnapshotKept(group partition) = "share.snapshot" by Server, "A share coordinator writes, loads or deletes the snapshot of a share group in a partition.";
    ShareStartRewound(group partition) = "share.rewind" by Server, "A late write takes the start of a share group back. The records up to the former start are open again.";
    ShareInitializing(group partition) = "share.initialize" by Server, "The broker of a group coordinator tries to initialise the state of a share partition.";
    ShareAssigned(group) = "share.assign" by Client, "A member of a share group learns which partitions it reads.";
    ShareProcessed(group partition) = "share.process" by Client, "The application of a share consumer has worked on a record.";
    ShareAcknowledging(group partition) = "share.ack" by Client, "The application acknowledges a record. The next poll sends that.";
    ShareAcknowledged(group partition) = "share.outcome" by Client, "The application learns whether its acknowledgements count.";
    ZooKeeperRoleChanged = "zk.role" by Server, "A ZooKeeper server begins to look for a leader, or to serve clients.";
    ZooKeeperSynced = "zk.sync" by Server, "ZooKeeper's leader sends its history to a follower: DIFF, TRUNC or SNAP.";
    ZooKeeperProposed = "zk.propose" by Server, "ZooKeeper's leader orders a transaction.";
    ZooKeeperFlushed = "zk.flush" by Server, "The disk of a ZooKeeper server holds its log up to a transaction.";
    ZooKeeperApplied = "zk.commit" by Server, "A ZooKeeper server applies a committed transaction.";
    ZooKeeperSessionExpired = "zk.expire" by Server, "ZooKeeper's leader ends a silent session.";
    ZooKeeperSessionChanged = "zk.session" by Server, "A client of ZooKeeper connects, loses its connection, or learns that its session has expired.";
    ZooKeeperAnswered = "zk.answer" by Server, "A client of ZooKeeper gets the result of an operation.";
    ZooKeeperWatchFired = "zk.watch" by Server, "A client of ZooKeeper learns that a znode which it watches has changed.";
    ControlRequestHandled = "controller.request" by Server, "A broker on ZooKeeper applies or rejects a LeaderAndIsr, UpdateMetadata or StopReplica.";
    LiveBrokersForgotten = "controller.forget" by Server, "A late UpdateMetadata makes a broker on ZooKeeper forget brokers that it knew as live.";
    AdminDone = "admin.done" by Client, "An operator's request got its response.";
    ReplicaThrottled(partition) = "replica.throttle" by Server, "A replica waits for the quota of replication. Its leader or the replica itself reports it.";
    LogPlaced(partition) = "log.place" by Server, "A broker with several log directories has loaded or created a log in one of them, or has moved it there.";
    LogMoving(partition) = "log.move" by Server, "A broker begins to copy a log to another of its directories, or cancels the copy.";
    LogDirFailed = "dir.offline" by Server, "A log directory of a broker has failed, and the others go on.";
    ReplicaOffline(partition) = "replica.offline" by Server, "A replica is in a log directory that has failed.";
    DirectoryAssigned(partition) = "dir.assign" by Server, "A committed metadata record says in which log directory a broker has its replica.";
    DirectoriesOnline = "dir.online" by Server, "A committed metadata record names the log directories of a broker that work.";
    BrokerUnregistered = "broker.unregister" by Server, "A committed metadata record removes the registration of a broker.";
    SettingChanged = "setting.change" by Server, "A committed metadata record changes a setting of brokers or of a group.";
    SettingsApplied = "setting.apply" by Server, "A running broker takes over changed settings.";
    VersionStarted = "node.version" by Server, "A process starts with another version of Kafka than the newest.";
    VotersChanged = "quorum.voters" by Server, "A controller has other voters in its log, committed or not.";
    AdminStep = "admin.step" by Client, "An operator goes on with work that takes several requests. `admin.done` ends it.";
    DiskFailed = "disk.fail" by Server, "A disk operation failed.";
    Halted = "node.halt" by Server, "A process exits: after a controlled shutdown, or on a fatal error.";
    ProgramWrote = "program.write" by Client, "A program has changed a file or its name. The seed picks these among all changes.";
    ProgramRequest = "program.request" by Client, "A program sends a request to a broker.";
    ProgramResponse = "program.response" by Client, "A program's machine gets a response.";
    ProgramDisconnected = "program.disconnect" by Client, "A program cannot connect, or loses a connection.";
    ProgramReady = "program.ready" by Client, "A program passes its readiness check, or a job has completed.";
    HttpRequest = "http.request" by Client, "A built-in HTTP client sends a request.";
    HttpResponse = "http.response" by Client, "A built-in HTTP client gets a response, or its request fails.";
    HttpServed = "http.serve" by Client, "A built-in HTTP server handles a request.";
    LogsLoading = "logs.load" by Server, "A broker begins to load the data that `log_recovery` states.";
    LogsClosing = "logs.close" by Server, "A broker begins to close the data that `log_recovery` states.";
    PodReady = "pod.ready" by Server, "A pod becomes ready.";
    PodUnready = "pod.unready" by Server, "The readiness probe of a ready pod has failed.";
    PodUnhealthy = "pod.unhealthy" by Server, "A liveness or startup probe has failed, so the container gets SIGTERM.";
    PodKilled = "pod.kill" by Server, "The grace period is over, so the container gets SIGKILL.";
    PodBackOff = "pod.backoff" by Server, "A pod is in CrashLoopBackOff.";
    PodCrashLoop = "pod.loop" by Server, "The container of a pod has failed at least three times in a row.";
    PodPending = "pod.pending" by Server, "A new pod waits for its volume.";
    PodDeleted = "pod.delete" by Server, "A rolling update or a drain deletes a pod.";
    PodSpared = "pod.spare" by Server, "A rolling update or a drain may not delete a pod yet.";
    IsrProposalForgotten(partition) = "isr.forget" by Server, "Metadata makes a leader forget its ISR proposal, which the controller may still accept.";
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::units::{LeaderEpoch, NodeId, Offset, TopicId, TopicPartition};

    #[test]
    fn every_kind_has_a_name_of_its_own() {
        let names: alloc::collections::BTreeSet<_> = EventKind::ALL.iter().map(|kind| kind.name()).collect();
        assert_eq!(names.len(), EventKind::ALL.len());
        assert_eq!(EventKind::from_name("hw.advance"), Some(EventKind::HighWatermarkAdvanced));
    }

    #[test]
    fn an_event_is_shown_with_its_kind_and_values() {
        let event = Event::HighWatermarkAdvanced {
            partition: TopicPartition::new(TopicId(2), 0),
            epoch: LeaderEpoch(4),
            from: Offset(1226),
            to: Offset(1227),
            isr: [NodeId(1), NodeId(2)].into_iter().collect(),
            log_end: Offset(1227),
        };
        assert_eq!(
            std::format!("{} {event}", event.kind().name()),
            "hw.advance topic#2-0 1226 → 1227 on {1,2}"
        );
    }
}
