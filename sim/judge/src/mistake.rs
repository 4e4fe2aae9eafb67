//! The kinds of wrong decisions. Their names are those of causes in lists of known failures, and never change.
//!
//! A new check needs none: without one, a cause is named after its finding.

use serde::{Deserialize, Serialize};

macro_rules! mistakes {
    ($($group:ident { $($name:ident $about:literal $(formerly $($former:literal)*)?,)* })*) => {
        /// What a node decided wrongly. The stories of the museum name the same kinds.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(rename_all = "kebab-case")]
        pub enum Mistake {
            $($(#[doc = $about] $name,)*)*
        }

        impl Mistake {
            /// All mistakes.
            pub const ALL: &[Mistake] = &[$($(Mistake::$name,)*)*];

            /// Whether it names a decision. The others say only what came of one, and many bugs can lead there.
            pub fn is_decision(self) -> bool {
                match self { $($(Mistake::$name => stringify!($group) == "decisions",)*)* }
            }

            /// The names that it has in lists of known failures from earlier versions.
            pub const fn former_names(self) -> &'static [&'static str] {
                match self { $($(Mistake::$name => &[$($($former),*)?],)*)* }
            }
        }
    };
}

mistakes! {
    decisions {
        TruncatedCommitted "A follower truncated committed records that it shares with its leader.",
        TruncatedAsLeader "A leader truncated its own log.",
        KeptOtherRecords "A follower did not truncate records that its leader does not have." formerly "appended-after-other-records" "counted-without-records",
        AppendedAfterOtherRecords "A follower appended records after others that its leader does not have.",
        CommittedWithoutWaiting "A leader moved the high watermark without waiting for a replica that may be in the ISR." formerly "counted-without-records",
        CountedWithoutRecords "A leader counted a follower that does not have the records.",
        CommittedBelowMinInsync "A leader committed records with fewer than `min.insync.replicas` in sync.",
        AcknowledgedBelowMinInsync "A leader acknowledged an `acks=all` write with fewer than `min.insync.replicas` in sync." formerly "committed-below-min-insync",
        ServedOtherEpoch "A leader served a follower that is in another leader epoch.",
        ServedUncommitted "A leader returned uncommitted records to a consumer.",
        AppendedWhenDeposed "A broker appended records as leader although it knew that another leader had been elected.",
        AppendedTwice "A leader appended a batch that its log already had.",
        AppendedOutOfOrder "A leader appended a record behind one that its producer had sent later.",
        AnsweredNewAsDuplicate "A leader acknowledged a batch as a duplicate, but had never appended it.",
        AnsweredWrongOffset "A leader responded to a produce request with an offset other than that of the batch.",
        EpochStartNotRecorded "A new leader did not record where its epoch begins.",
        ProposedLaggingReplica "A leader proposed for the ISR a replica that lacks records.",
        NeverProposedAgain "A leader never repeated an ISR proposal that had failed.",
        AdoptedOtherIsr "A leader adopted an ISR other than the committed one.",
        KeptOldPartitionEpoch "A leader adopted a committed ISR, but not its partition epoch.",
        StoppedFetching "A follower never fetched again after an error.",
        DroppedFetchedBatch "A follower did not append a batch that it had fetched.",
        SkippedRecovery "A broker trusted its log after an unclean shutdown.",
        ReportedAsDurable "A node reported records as written or flushed, but they were not on its disk.",
        RecoveredAsFlushed "After a restart, a broker counted records as flushed because it could read them from its log.",
        DeletedMetadataWithoutSnapshot "A node deleted metadata records that are in no snapshot.",
        SnapshotNotDurable "A node reported a metadata snapshot as durable before it was.",
        ActiveBeforeReplay "A controller became active before it had replayed its log.",
        ElectedOutsideIsr "A controller elected a broker that may lack committed records.",
        AddedFencedBroker "A controller added to the ISR a broker that is fenced or shutting down.",
        AddedLaggingBroker "A controller added to the ISR a broker that lacks committed records.",
        KeptFencedInIsr "A controller left a fenced broker in the ISR.",
        RegisteredTwice "A controller gave the same process another broker epoch.",
        KeptLeaderAfterUncleanShutdown "A controller left a broker the leader after an unclean shutdown.",
        GaveProducerIdsTwice "A controller gave the same producer ids twice.",
        LeftFenced "A controller did not unfence a broker that had caught up.",
        MissedRestart "A controller on ZooKeeper did not notice that a broker had registered again.",
        KeptOldRegistration "A broker took the znode of its former session for its registration.",
        HeldUpShutdown "A controller held up the shutdown of a broker that led no partition.",
        CampaignedAsObserver "An observer, which is not a voter, became a candidate.",
        LedWithoutElection "A voter led the quorum after a restart without an election.",
        VotedTwice "A voter voted twice in one epoch.",
        CommittedEarlierEpochs "A quorum leader committed records of earlier epochs only.",
        CommittedUnflushed "A quorum leader committed records that no majority had flushed.",
        ReusedSequence "A producer sent new records under a sequence number that older records may have in the log.",
        RenumberedAppended "A producer sent a batch again with a new sequence number, but the log already had the batch.",
        RenumberedOutOfOrder "A producer gave its batches new sequences in another order.",
        SentWithoutSequence "An idempotent producer sent records without sequences.",
        SentBeforeAnswer "A producer that may have only one request in flight sent a batch before the previous one had a response.",
        AcceptedOlderEpoch "A client accepted an older leader epoch than it knew.",
        IgnoredRecreatedTopic "A client ignored the leader of a recreated topic.",
        ToldLowerEnd "A broker sent a client a lower end offset than before.",
        AssignedWrongly "A coordinator assigned partitions wrongly, or reported a group as stable too early.",
        WaitedTooLong "A coordinator waited too long for a member.",
        DidNotCoordinate "A leader did not coordinate the groups of its partition.",
        EndedOtherTransaction "A transaction coordinator ended a transaction by a request for an earlier one.",
        AbortedWithoutFencing "A transaction coordinator aborted a transaction without raising the producer epoch.",
        DecidedTwice "A transaction coordinator decided to abort a transaction that it had decided to commit, or the other way round.",
        CompletedOpenTransaction "A transaction coordinator took a transaction for complete that had just begun.",
        LeftTransactionUnfinished "A transaction coordinator decided how a transaction ends, and did not end it in all partitions." formerly "left-transaction-open" "refused-marker",
        ChangedWithoutRecord "A transaction coordinator changed a state in memory, but not in its log.",
        BeganEndedTransaction "A leader began a transaction that its coordinator had ended, or had never begun." formerly "joined-ended-transaction",
        JoinedEndedTransaction "A leader added records to a transaction that had ended.",
        AcceptedOldMarker "A leader accepted a marker of a former transaction coordinator.",
        RefusedMarker "A leader rejected a marker that it had already appended.",
        ServedOpenTransaction "A leader returned records of an open transaction to a consumer that reads only committed ones.",
        AcceptedFormerMember "A group coordinator accepted offsets of a transaction from a member that had lost the partition.",
        ToldUnstableOffset "A group coordinator sent a member an offset that a transaction was about to replace.",
        CommittedIncomplete "A producer committed a transaction although one of its records had failed.",
        RaisedEpochInTransaction "A producer got a new epoch in the middle of a transaction and went on with it.",
        EndedMoveEarly "A controller ended a reassignment that left too few replicas in sync.",
        KeptMoveOpen "A controller did not end a reassignment whose new replicas were in sync.",
        KeptMovedReplica "A broker kept a replica that was moved away.",
        ThrottledConsumer "A leader held a consumer to the quota of replication.",
        ThrottledInSync "A leader held a follower in the ISR to the quota of replication.",
        DecidedAgainstAcls "A server decided otherwise than its ACLs say.",
        DecidedByOldAcls "A broker decided by ACLs that were older than its process.",
        MissedAclChange "A server's authorizer missed a change of the ACLs.",
        StayedRefused "A client did not ask again after a rejection.",
        KeptEndedSession "A server served a connection after the end of its session.",
        DeliveredDoneRecords "A leader delivered records that its share group had acknowledged or archived.",
        DeliveredHeldRecords "A leader delivered records that another member of the share group held.",
        SkippedSharedRecords "A leader passed over records that its share group had not finished.",
        MiscountedDeliveries "A leader did not count the deliveries of a record one by one up to the limit.",
        RiskedGoodRecords "A leader delivered several records together for the last time.",
        KeptEndedLock "A leader did not end the lock of a record in a share group.",
        HeldRecordsBack "A leader did not deliver records for which its share group waited.",
        DroppedAcknowledgements "A share consumer did not tell its application the outcome of an acknowledgement.",
        KeptShareState "A share coordinator did not delete the records before its oldest snapshot.",
        UsedOldCredentials "A handshake used credentials that its node no longer has.",
        IgnoredSetting "A broker did not take over a dynamic setting.",
        KeptRemovedSetting "A broker kept a dynamic setting that was removed.",
        IgnoredFailedDirectory "A log directory failed, and the metadata did not follow.",
        CreatedOfflineReplica "A broker created an empty log for a replica that was offline.",
        LeftLogMove "A broker neither completed nor cancelled a move between its directories.",
        KeptDirectoryUntold "A broker cancelled a move between its directories, and did not tell the controller.",
        RegisteredOldBroker "A controller registered a broker that lacks a feature of the cluster.",
        ResignedAlone "The only voter resigned.",
        StoppedWithoutHandover "A broker ended without having left the ISR.",
        ExpiredHealthyMember "A coordinator removed a member that was not silent.",
        ResetElsewhere "A consumer was reset to another offset than its settings say.",
        ExpiredYoungRecords "A broker deleted records before their retention was over.",
        RestoredDeletedRecords "A broker opened a log with records that it had deleted.",
        ExpiredUsedOffset "A coordinator let a committed offset expire too early.",
        MisrememberedProducer "A replica did not know the last batch of a producer.",
        TrustedUncleanLog "A broker opened a log without recovery, although it had not shut down." formerly "skipped-recovery",
    }
    effects {
        RefusedRecords "A leader rejected the records of a producer until the end of the run.",
        LeftGroupUnstable "A coordinator or a member left a group unstable or incomplete.",
        DidNotRead "A member did not read a partition that it owns.",
        SkippedRecords "A consumer skipped records.",
        ProcessedAgain "An application processed a record again that already had a result.",
        LeftTransactionOpen "A transaction coordinator did not change the state of a transactional id any more.",
        RefusedCurrentProducer "A broker rejected a producer as out of date, although no other producer had taken its place.",
        LostRecords "Kafka's rules permit the step, but an application lost records or time by it.",
        Noticed "A check noticed the event, and no decision before it is known to be wrong.",
    }
}

impl Mistake {
    /// The word that marks the decision in an explanation. Kafka's rules may permit a decision that loses records.
    pub fn word(self) -> &'static str {
        if self == Mistake::LostRecords { "here" } else { "wrong" }
    }
}
