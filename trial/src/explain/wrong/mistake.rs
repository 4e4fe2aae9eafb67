//! The kinds of wrong decisions.

use serde::{Deserialize, Serialize};

macro_rules! mistakes {
    ($($(#[$about:meta])* $name:ident,)*) => {
        /// What a node decided wrongly. The stories of the museum name the same kinds.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(rename_all = "kebab-case")]
        pub enum Mistake {
            $($(#[$about])* $name,)*
        }

        impl Mistake {
            /// All mistakes.
            pub const ALL: &[Mistake] = &[$(Mistake::$name),*];
        }
    };
}

mistakes! {
    /// A follower truncated committed records that it shares with its leader.
    TruncatedCommitted,
    /// A leader truncated its own log.
    TruncatedAsLeader,
    /// A follower did not truncate records that its leader does not have.
    KeptOtherRecords,
    /// A follower appended records after others that its leader does not have.
    AppendedAfterOtherRecords,
    /// A leader moved the high watermark without waiting for a replica that may be in the ISR.
    CommittedWithoutWaiting,
    /// A leader counted a follower that does not have the records.
    CountedWithoutRecords,
    /// A leader committed records with fewer than `min.insync.replicas` in sync.
    CommittedBelowMinInsync,
    /// A leader acknowledged an `acks=all` write with fewer than `min.insync.replicas` in sync.
    AcknowledgedBelowMinInsync,
    /// A leader answered a follower that is in another leader epoch.
    ServedOtherEpoch,
    /// A leader returned uncommitted records to a consumer.
    ServedUncommitted,
    /// A broker appended records as leader although it knew that another leader had been elected.
    AppendedWhenDeposed,
    /// A leader appended a batch that its log already had.
    AppendedTwice,
    /// A leader appended a record behind one that its producer had sent later.
    AppendedOutOfOrder,
    /// A leader answered that a batch is a duplicate, but had never appended it.
    AnsweredNewAsDuplicate,
    /// A leader answered a produce request with an offset other than that of the batch.
    AnsweredWrongOffset,
    /// A leader refused the records of a producer until the end of the run.
    RefusedRecords,
    /// A new leader did not record where its epoch begins.
    EpochStartNotRecorded,
    /// A leader proposed for the ISR a replica that lacks records.
    ProposedLaggingReplica,
    /// A leader never repeated an ISR proposal that had failed.
    NeverProposedAgain,
    /// A leader adopted an ISR other than the committed one.
    AdoptedOtherIsr,
    /// A leader adopted a committed ISR, but not its partition epoch.
    KeptOldPartitionEpoch,
    /// A follower never fetched again after an error.
    StoppedFetching,
    /// A follower did not append a batch that it had fetched.
    DroppedFetchedBatch,
    /// A broker trusted its log after an unclean shutdown.
    SkippedRecovery,
    /// A node reported records as written or flushed, but they were not on its disk.
    ReportedAsDurable,
    /// After a restart, a broker counted records as flushed because it could read them from its log.
    RecoveredAsFlushed,
    /// A node deleted metadata records that are in no snapshot.
    DeletedMetadataWithoutSnapshot,
    /// A node reported a metadata snapshot as durable before it was.
    SnapshotNotDurable,
    /// A controller became active before it had replayed its log.
    ActiveBeforeReplay,
    /// A controller elected a broker that may lack committed records.
    ElectedOutsideIsr,
    /// A controller added to the ISR a broker that is fenced or shutting down.
    AddedFencedBroker,
    /// A controller added to the ISR a broker that lacks committed records.
    AddedLaggingBroker,
    /// A controller left a fenced broker in the ISR.
    KeptFencedInIsr,
    /// A controller gave the same process another broker epoch.
    RegisteredTwice,
    /// A controller left a broker the leader after an unclean shutdown.
    KeptLeaderAfterUncleanShutdown,
    /// A controller gave the same producer ids twice.
    GaveProducerIdsTwice,
    /// A controller did not unfence a broker that had caught up.
    LeftFenced,
    /// A controller on ZooKeeper did not notice that a broker had registered again.
    MissedRestart,
    /// A broker took the znode of its former session for its registration.
    KeptOldRegistration,
    /// A controller held up the shutdown of a broker that led no partition.
    HeldUpShutdown,
    /// An observer, which is not a voter, became a candidate.
    CampaignedAsObserver,
    /// A voter led the quorum after a restart without an election.
    LedWithoutElection,
    /// A voter voted twice in one epoch.
    VotedTwice,
    /// A quorum leader committed records of earlier epochs only.
    CommittedEarlierEpochs,
    /// A quorum leader committed records that no majority had flushed.
    CommittedUnflushed,
    /// A producer sent new records under a sequence number that older records may have in the log.
    ReusedSequence,
    /// A producer sent a batch again with a new sequence number, but the log already had the batch.
    RenumberedAppended,
    /// A producer gave its batches new sequences in another order.
    RenumberedOutOfOrder,
    /// An idempotent producer sent records without sequences.
    SentWithoutSequence,
    /// A producer that may have only one request in flight sent a batch before the previous one was answered.
    SentBeforeAnswer,
    /// A client accepted an older leader epoch than it knew.
    AcceptedOlderEpoch,
    /// A client ignored the leader of a recreated topic.
    IgnoredRecreatedTopic,
    /// A broker told a client a lower end offset than before.
    ToldLowerEnd,
    /// A coordinator or a member left a group unstable or incomplete.
    LeftGroupUnstable,
    /// A coordinator assigned partitions wrongly, or reported a group as stable too early.
    AssignedWrongly,
    /// A coordinator waited too long for a member.
    WaitedTooLong,
    /// A leader did not coordinate the groups of its partition.
    DidNotCoordinate,
    /// A member did not read a partition that it owns.
    DidNotRead,
    /// A consumer skipped records.
    SkippedRecords,
    /// An application processed a record again that already had a result.
    ProcessedAgain,
    /// A transaction coordinator ended a transaction by a request for an earlier one.
    EndedOtherTransaction,
    /// A transaction coordinator aborted a transaction without raising the producer epoch.
    AbortedWithoutFencing,
    /// A transaction coordinator decided to abort a transaction that it had decided to commit, or the other way round.
    DecidedTwice,
    /// A transaction coordinator took a transaction for complete that had just begun.
    CompletedOpenTransaction,
    /// A transaction coordinator decided how a transaction ends, and did not end it in all partitions.
    LeftTransactionUnfinished,
    /// A transaction coordinator did not change the state of a transactional id any more.
    LeftTransactionOpen,
    /// A transaction coordinator changed a state in memory, but not in its log.
    ChangedWithoutRecord,
    /// A broker refused a producer as out of date, although no other producer had taken its place.
    RefusedCurrentProducer,
    /// A leader began a transaction that its coordinator had ended, or had never begun.
    BeganEndedTransaction,
    /// A leader added records to a transaction that had ended.
    JoinedEndedTransaction,
    /// A leader accepted a marker of a former transaction coordinator.
    AcceptedOldMarker,
    /// A leader refused a marker that it had already appended.
    RefusedMarker,
    /// A leader returned records of an open transaction to a consumer that reads only committed ones.
    ServedOpenTransaction,
    /// A group coordinator accepted offsets of a transaction from a member that had lost the partition.
    AcceptedFormerMember,
    /// A group coordinator told a member an offset that a transaction was about to replace.
    ToldUnstableOffset,
    /// A producer committed a transaction although one of its records had failed.
    CommittedIncomplete,
    /// A producer got a new epoch in the middle of a transaction and went on with it.
    RaisedEpochInTransaction,
    /// A controller ended a reassignment that left too few replicas in sync.
    EndedMoveEarly,
    /// A controller did not end a reassignment whose new replicas were in sync.
    KeptMoveOpen,
    /// A broker kept a replica that was moved away.
    KeptMovedReplica,
    /// A leader held a consumer to the quota of replication.
    ThrottledConsumer,
    /// A leader held a follower in the ISR to the quota of replication.
    ThrottledInSync,
    /// A broker did not take over a dynamic setting.
    IgnoredSetting,
    /// A broker kept a dynamic setting that was removed.
    KeptRemovedSetting,
    /// A log directory failed, and the metadata did not follow.
    IgnoredFailedDirectory,
    /// A broker created an empty log for a replica that was offline.
    CreatedOfflineReplica,
    /// A broker neither ended nor gave up a move between its directories.
    LeftLogMove,
    /// A broker gave up a move between its directories, and did not tell the controller.
    KeptDirectoryUntold,
    /// A controller registered a broker that lacks a feature of the cluster.
    RegisteredOldBroker,
    /// The only voter resigned.
    ResignedAlone,
    /// A broker ended without having left the ISR.
    StoppedWithoutHandover,
    /// A coordinator removed a member that was not silent.
    ExpiredHealthyMember,
    /// A consumer was reset to another offset than its settings say.
    ResetElsewhere,
    /// A broker deleted records before their retention was over.
    ExpiredYoungRecords,
    /// A broker opened a log with records that it had deleted.
    RestoredDeletedRecords,
    /// A coordinator let a committed offset expire too early.
    ExpiredUsedOffset,
    /// A replica did not know the last batch of a producer.
    MisrememberedProducer,
    /// A broker opened a log without recovery, although it had not shut down.
    TrustedUncleanLog,
    /// Kafka's rules permit the step, but it cost an application records or time: records were lost, deleted unread, read again, or
    /// late.
    LostRecords,
    /// A check noticed the event, and no decision before it is known to be wrong.
    Noticed,
}

impl Mistake {
    /// Whether it is concluded from what did not happen. The effect of another mistake can look the same.
    pub(crate) fn is_inferred(self) -> bool {
        use Mistake::*;
        matches!(
            self,
            ExpiredHealthyMember | HeldUpShutdown | LeftFenced | LeftLogMove | StoppedWithoutHandover
        )
    }

    /// The word that marks the decision in an explanation. Kafka's rules may permit a decision that loses records.
    pub fn word(self) -> &'static str {
        match self {
            Mistake::LostRecords => "here",
            _ => "wrong",
        }
    }
}
