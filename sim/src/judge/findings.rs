//! All ways in which promises can be broken, and the frozen texts that name their buckets.
//!
//! A bucket is a group of similar failures. Users know it by a name such as `no_duplicates/3f7a`. The four digits are a
//! hash of the finding's pattern and labels below. Never change these, or known buckets get other names. They are the
//! words that reports had in the first release, and stay the same when a report is reworded.
//!
//! A new finding needs a pattern that no other finding of its check has. Its labels may be left out.
//!
//! `{node}`, `{partition}`, `{group}` and `{detail}` stand for the fields of [`Violation`](super::Violation) with these
//! names.

macro_rules! findings {
    ($($check:ident { $($name:ident $pattern:literal [$($label:literal)*])* })*) => {
        /// A way in which a promise can be broken. It names the bucket of a failure.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Finding {
            $($(
                #[doc = concat!("`", stringify!($check), "`: ", $pattern)]
                $name,
            )*)*
        }

        impl Finding {
            /// Every finding, check by check.
            pub const ALL: &[Finding] = &[$($(Finding::$name,)*)*];

            /// The name of the check that reports it.
            pub const fn check(self) -> &'static str {
                match self { $($(Finding::$name => stringify!($check),)*)* }
            }

            /// The frozen text that names its bucket, with placeholders.
            pub const fn pattern(self) -> &'static str {
                match self { $($(Finding::$name => $pattern,)*)* }
            }

            /// The frozen labels that name its bucket.
            pub const fn labels(self) -> &'static [&'static str] {
                match self { $($(Finding::$name => &[$($label,)*],)*)* }
            }
        }
    };
}

findings! {
    no_panics {
        RunPanicked "a node panicked: {detail}" ["panic" "where"]
        NodePanicked "{node} panicked: {detail}" ["message" "where"]
    }
    leader_has_all_committed {
        LeaderHasOtherRecords "{node} leads {partition} with other records than the committed ones"
            ["leader" "committed" "agrees" "lossy"]
        LeaderLacksRecords "{node} leads {partition} with not all of the committed ones"
            ["leader" "committed" "agrees" "lossy"]
        NewerLeaderLacksRecords "{node} leads {partition} without records that an earlier leader commits"
            ["leader" "committed"]
    }
    candidates_have_all_committed {
        CandidateLacksRecords "{node} could be elected for {partition} without every committed record"
            ["candidate" "committed" "in sync" "lossy"]
    }
    committed_records_exist {
        CommittedOnNoReplica "committed records of {partition} are on no replica" ["committed" "kept" "lossy"]
    }
    maximal_isr_covers_isr {
        CommitsWithoutIsr "{node} moves the high watermark of {partition} without asking all of the ISR"
            ["moved" "in sync" "missing"]
    }
    isr_members_agree {
        IsrMemberLacksRecords "{node} commits records of {partition} that does not have"
            ["committed" "counted" "content"]
    }
    replicas_agree {
        ReplicaHasOtherRecord "{node} holds another record of {partition} than was committed"
            ["own" "committed" "below"]
    }
    epoch_and_offset_name_one_record {
        TwoRecordsInOneEpoch "epoch offset of {partition} names two records" ["first" "second"]
    }
    single_leader_per_epoch {
        LeadsForeignEpoch "{node} leads {partition} in epoch, which is not its own" ["epoch" "one" "another" "elected"]
    }
    leaders_step_down {
        AppendsInOldEpoch "{node} appends to {partition} in epoch, which is over" ["it leads" "it applied"]
    }
    acks_all_needs_min_insync {
        AcknowledgesBelowMinInsync "{node} acknowledges to acks=all with in sync, fewer than, in {partition}"
            ["leader" "in sync" "asked for"]
        CommitsBelowMinInsync "{node} moves the high watermark with in sync, fewer than, in {partition}"
            ["leader" "in sync" "asked for"]
    }
    high_watermark_in_bounds {
        HighWatermarkMovesBack "the high watermark of {partition} on {node} moves back" ["replica" "wrong"]
        HighWatermarkBeforeLogStart "the high watermark of {partition} on {node} falls before the log start"
            ["replica" "wrong"]
        HighWatermarkBeyondLogEnd "the high watermark of {partition} on {node} lies beyond the log end"
            ["replica" "wrong"]
    }
    follower_high_watermark_is_shared {
        FollowerCommitsUnshared "{node} takes for committed in {partition} what it does not share with its leader"
            ["adopted" "announced" "shared"]
    }
    no_truncation_below_high_watermark {
        TruncatesCommitted "{node} cuts committed records off {partition}" ["cut" "committed" "gone" "own mark"]
        TruncatesBelowOwnHighWatermark "{node} cuts records below its own high watermark off {partition}"
            ["cut" "committed" "gone" "own mark"]
    }
    unclean_replica_is_excluded {
        LossyReplicaUnfenced "{node} is let in again for {partition} although it lost records in a restart"
            ["replica" "committed"]
        LossyReplicaElected "{node} is elected for {partition} although it lost records in a restart"
            ["replica" "committed"]
        LossyReplicaJoinsIsr "{node} joins the ISR for {partition} although it lost records in a restart"
            ["replica" "committed"]
    }
    one_isr_proposal_in_flight {
        TwoIsrProposals "{node} proposes another ISR of {partition} before the first is answered" ["first" "second"]
    }
    epoch_cache_matches_log {
        EpochCachedElsewhere "the epoch cache of {partition} on {node} is wrong: epoch starts at, not at"
            ["cache" "log" "reaches"]
        EpochNotCached "the epoch cache of {partition} on {node} is wrong: epoch starts at, and it does not know"
            ["cache" "log" "reaches"]
        EpochCachedAtLogEnd
            "the epoch cache of {partition} on {node} is wrong: epoch is said to start at, where the log ends"
            ["cache" "log" "reaches"]
        EpochCachedWithoutRecords
            "the epoch cache of {partition} on {node} is wrong: epoch is said to start at, and has no record"
            ["cache" "log" "reaches"]
        OwnEpochNotCached
            "the epoch cache of {partition} on {node} is wrong: it was elected for and did not note it"
            ["cache" "log" "reaches"]
    }
    controller_state_is_valid {
        ForbiddenUncleanElection "an unclean election for {partition}, which does not allow it" ["elected"]
        StrangerInSync "the controller's state of {partition} makes no sense: somebody is in sync who is no replica"
            ["leader" "in sync" "wrong"]
        InIsrAndElr "the controller's state of {partition} makes no sense: {node} is in the ISR and in the ELR"
            ["leader" "in sync" "wrong"]
        NeedlessElr "the controller's state of {partition} makes no sense: the ELR is kept although enough are in sync"
            ["leader" "in sync" "wrong"]
        EmptyIsr "the controller's state of {partition} makes no sense: nobody is in sync" ["leader" "in sync" "wrong"]
        LeaderNotInSync "the controller's state of {partition} makes no sense: {node} leads and is not in sync"
            ["leader" "in sync" "wrong"]
        LeaderFenced "the controller's state of {partition} makes no sense: {node} leads and is fenced"
            ["leader" "in sync" "wrong"]
        FencedInSync "the controller's state of {partition} makes no sense: {node} is in sync and is fenced"
            ["leader" "in sync" "wrong"]
        LeavingInSync "the controller's state of {partition} makes no sense: {node} is in sync and is leaving"
            ["leader" "in sync" "wrong"]
        LastInSyncFenced
            "the controller's state of {partition} makes no sense: the only one in sync is fenced, and ELR is on"
            ["leader" "in sync" "wrong"]
    }
    recovery_keeps_flushed {
        TrustedUncleanLog "{node} trusts its log of {partition} after an unclean end" []
        FlushedRecordsGone "{node} comes back with another log of {partition}: it ends at, but was flushed"
            ["before" "after" "ended by"]
        WrittenRecordsGone "{node} comes back with another log of {partition}: it ends at, but was written"
            ["before" "after" "ended by"]
        RecoversMoreThanAppended "{node} comes back with another log of {partition}: it ends at, but only was appended"
            ["before" "after" "ended by"]
        RecoversPartOfBatch "{node} comes back with another log of {partition}: it ends at, inside a batch"
            ["before" "after" "ended by"]
        RecoversOtherBatch "{node} comes back with another log of {partition}: its last batch before is another one"
            ["before" "after" "ended by"]
    }
    recovery_keeps_undamaged {
        UndamagedRecordsGone "{node} removes undamaged records of {partition} after a restart" []
    }
    log_offsets_increase {
        EmptyBatch "the log of {partition} on {node} is out of order: a batch has no records" ["log" "wrong"]
        AppendsBeforeLogEnd
            "the log of {partition} on {node} is out of order: a batch goes in at, but the log ends at" ["log" "wrong"]
        LeaderSkipsOffsets "the log of {partition} on {node} is out of order: the leader skips from to" ["log" "wrong"]
        CleanRestartMovesLogEnd
            "the log of {partition} on {node} is out of order: a clean restart moves the log's end from to"
            ["log" "wrong"]
    }
    deleted_records_stay_deleted {
        LogStartGoesBack "{node} has deleted records of {partition} again after a shutdown" []
    }
    leaders_fence_followers {
        ServedOtherEpoch "{node} sends records of {partition} to a follower of another leader epoch" []
    }
    joining_replicas_have_caught_up {
        ProposedLaggingReplica "{node} proposes a follower for the ISR of {partition} before it has caught up" []
    }
    producers_are_remembered {
        MisrememberedProducer "{node} does not know the last batch of a producer in {partition}" []
    }
    consumers_notice_truncation {
        MissedTruncation "{node} reads on in {partition} although its last records are lost" []
    }
    only_old_records_expire {
        YoungRecordsExpire "{node} deletes records of {partition} before their retention is over" []
    }
    compaction_keeps_newest {
        CleanedWrongly "{node} cleans {partition} otherwise than it may" ["wrong" "log"]
    }
    reads_stay_in_bound {
        ServesBeyondBound "{node} serves {partition} beyond what {detail} may read" ["read" "bound" "committed"]
    }
    producer_state_matches_log {
        BatchOfOldProducerEpoch "producer sequence comes from an epoch that is over in {partition}"
            ["batch" "producer" "before it"]
        ProducerEpochBeginsInMiddle "producer sequence begins a new epoch in the middle in {partition}"
            ["batch" "producer" "before it"]
        SequenceRepeated "producer sequence stands there twice in {partition}" ["batch" "producer" "before it"]
        SequenceSkipped "producer sequence leaves a gap in {partition}" ["batch" "producer" "before it"]
    }
    producer_ids_are_unique {
        ProducerIdGivenTwice "producer id is given twice" ["first" "second"]
        ProducerIdBlocksOverlap "producer ids from on are allocated twice" ["first" "second"]
    }
    metadata_never_goes_back {
        MetadataOffsetGoesBack "{node} goes back to older metadata: offset, then offset" ["knew" "then"]
        LeaderEpochGoesBack "{node} goes back to older metadata: epoch, then epoch" ["knew" "then"]
    }
    metadata_images_agree {
        MetadataImagesDiffer "{detail} and {node} disagree about the metadata up to" ["one" "another"]
    }
    epochs_increase {
        RegisteredProcessAgain "{node} gets a second broker epoch for one process" []
        ControllerLowersLeaderEpoch "the controller goes back in {partition}: leader epoch after"
            ["before" "after" "record"]
        ControllerRepeatsPartitionEpoch "the controller goes back in {partition}: partition epoch after"
            ["before" "after" "record"]
        ControllerRepeatsLeaderEpoch "the controller goes back in {partition}: another leader in leader epoch"
            ["before" "after" "record"]
        ControllerRepeatsBrokerEpoch "{node} gets broker epoch after" ["before" "after" "record"]
    }
    single_controller_per_epoch {
        TwoQuorumLeaders "quorum epoch has two leaders" ["epoch" "one" "another" "voted twice"]
        VotesTwice "{node} votes twice in quorum epoch" ["epoch" "one" "another" "voted twice"]
    }
    metadata_log_agrees {
        MetadataLogDiffers "{node} holds other metadata than was committed" ["own" "committed" "below"]
    }
    quorum_leader_has_all_committed {
        QuorumLeaderLacksRecords "{node} leads the quorum without all committed metadata"
            ["elected" "committed" "agrees"]
        MetadataForgotten "the controllers forget committed metadata with a lost disk" []
    }
    quorum_high_watermark_is_monotone {
        QuorumHighWatermarkGoesBack "the quorum's high watermark on {node} is wrong: goes back from to"
            ["moved" "wrong" "committed"]
        QuorumHighWatermarkBeyondLogEnd "the quorum's high watermark on {node} is wrong: lies beyond the log end"
            ["moved" "wrong" "committed"]
        QuorumCommitsOldEpoch "the quorum's high watermark on {node} is wrong: is committed, but epoch begins at"
            ["moved" "wrong" "committed"]
        QuorumCommitsLessThanBefore
            "the quorum's high watermark on {node} is wrong: is less than, which was committed before"
            ["moved" "wrong" "committed"]
    }
    committed_metadata_is_durable {
        MetadataNotDurable "committed metadata is flushed by of voters" ["committed" "flushed"]
    }
    quorum_roles_are_valid {
        LeaderForgetsItsEpoch "{node} has forgotten that it led its epoch" []
        ObserverStands "{node} plays a part in the quorum that it may not: an observer becomes {detail}"
            ["before" "event" "wrong"]
        QuorumEpochGoesBack "{node} plays a part in the quorum that it may not: it goes back to epoch"
            ["before" "event" "wrong"]
        LeaderKnowsOtherLeader "{node} plays a part in the quorum that it may not: it leads and knows another leader"
            ["before" "event" "wrong"]
        FollowsNoLeader "{node} plays a part in the quorum that it may not: it follows nobody, or itself"
            ["before" "event" "wrong"]
        LeaderWasNoCandidate "{node} plays a part in the quorum that it may not: it leads and was no candidate"
            ["before" "event" "wrong"]
        ElectedByMinority "{node} plays a part in the quorum that it may not: it is elected by"
            ["before" "event" "wrong"]
    }
    quorum_leader_has_majority {
        QuorumLeaderAlone "{node} leads the quorum although no majority follows it" ["leader" "alone" "voters"]
        OnlyVoterResigns "{node} resigns although it is the only voter" []
    }
    snapshot_covers_log_start {
        SnapshotUnreadable "the metadata snapshot of {node} to cannot be read" ["snapshot" "file"]
        SnapshotMissing "the metadata log of {node} begins at and no snapshot reaches there" ["log start" "snapshot"]
    }
    zookeeper_has_one_history {
        TwoZooKeeperLeaders "an epoch of ZooKeeper begins twice" []
        ZooKeeperHistoryForks "{node} applies another transaction than others" []
        ZooKeeperTreesDiffer "{node} has other znodes than others" []
    }
    zookeeper_commits_are_durable {
        ZooKeeperCommitsUnflushed "{node} commits before a majority has flushed" []
        ZooKeeperEpochWithoutHistory "{node} has an epoch without committed transactions" []
        ZooKeeperFileIncomplete "{node} cannot read what it has acknowledged" []
    }
    zookeeper_keeps_client_order {
        ZooKeeperReadGoesBack "{node} reads older data than it has seen" []
        ZooKeeperWriteOvertaken "a write of {node} takes effect after a later one" []
    }
    ephemerals_end_with_sessions {
        EphemeralOutlivesSession "{node} keeps an ephemeral znode of a closed session" []
    }
    watches_fire_before_new_data {
        WatchMissed "{node} misses a change that it watches" []
    }
    deposed_controllers_change_nothing {
        DeposedControllerWrites "{node} changes metadata although it is no longer the controller" []
    }
    brokers_obey_newest_controller {
        ObeysFormerController "{node} obeys a controller that was replaced" []
        ObeysFormerRegistration "{node} obeys a request for its earlier registration" []
        RefusesNewestController "{node} refuses a request of the newest controller" []
    }
    acked_records_are_readable {
        AckedRecordGone "an acknowledged record is gone" ["lost" "acked" "gone" "seen"]
    }
    one_value_per_offset {
        TwoRecordsRead "two records were read at {partition}" ["first" "then" "losses"]
    }
    no_duplicates {
        RecordReadTwice "{detail} is in {partition} twice" ["record" "offsets" "seen"]
    }
    acked_offset_holds_the_record {
        TwoRecordsAcked "two records were acknowledged at {partition}" ["one" "another"]
        AckedElsewhere "{detail} was acknowledged at {partition} and stands at" ["record" "acked" "read"]
    }
    sends_keep_their_order {
        SentInOtherOrder "{node} sent two records of {partition} in the other order" ["earlier" "later"]
    }
    no_skipped_records {
        ConsumerSkipsRecord "{node} jumps over a record of {partition}" ["jumped" "over"]
    }
    resets_follow_the_policy {
        ResetSkipsRecords "{node} is reset behind the start of {partition}" []
        ResetBeforeTheEnd "{node} is reset before the end of {partition}" []
        ResetIntoTransaction "{node} is reset into an open transaction in {partition}" []
        ResetWithoutPolicy "{node} is reset in {partition} although it must not be" []
    }
    reads_never_go_back {
        ConsumerGoesBack "{node} goes back in {partition}" ["position" "read"]
    }
    acked_records_are_read {
        AckedRecordUnread "nobody has read an acknowledged record of {partition}" ["unseen" "acked" "read"]
    }
    end_offsets_never_decrease {
        EndOffsetDecreases "{node} is told that {partition} ends earlier than before" ["before" "then"]
    }
    no_phantom_records {
        ReadsRecordNeverSent "{node} reads a record of {partition} that nobody sent" ["read" "wrong"]
        ReadsRecordOfOtherPartition "{node} reads a record of {partition} that was sent to another partition"
            ["read" "wrong"]
        ReadsFailedRecord "{node} reads a record of {partition} that was reported not to be written" ["read" "wrong"]
    }
    no_uncommitted_reads {
        ReadsUncommittedRecord "{node} reads a record of {partition} before its commit" []
    }
    no_aborted_reads {
        ReadsAbortedRecord "{node} reads a record of {partition} whose transaction was aborted" []
    }
    no_torn_transactions {
        TransactionTorn "a part of a transaction of {node} is missing in {partition}" []
    }
    transactions_end_one_way {
        MarkerContradictsDecision "{node} appends a marker to {partition} that contradicts the coordinator" []
        MarkerWithoutDecision "{node} appends a marker to {partition} before the coordinator has decided" []
        TransactionEndsOtherwise "a transaction of {node} ends in {partition} otherwise than it was told" []
    }
    producer_epochs_only_grow {
        ProducerEpochGoesBack "{node} goes back to an older producer epoch" []
        ProducerEpochShared "{node} has the producer epoch of another producer" []
    }
    producers_fail_for_a_reason {
        TransactionFailsWithoutReason "{node} gets a fatal error without a reason" []
        RecordFailsWithoutReason "a record of {node} fails without a reason" []
    }
    one_coordinator_per_group {
        TwoCoordinators "two brokers look after the groups of {partition} in epoch" ["first" "second"]
        CommitAtForeignCoordinator "{node} takes a commit of {group}, which it does not look after" ["log"]
    }
    coordinator_state_matches_log {
        CoordinatorDiffersFromLog "{node} has other groups than its log of {partition}" ["wrong" "applied"]
        TransactionsDifferFromLog "{node} has other transactions than its log of {partition}" []
    }
    generations_only_grow {
        GroupGenerationGoesBack "{node} has {group} in generation" ["before"]
        MemberGenerationGoesBack "{detail} of {group} is given a share in generation" ["before"]
    }
    rebalances_are_bounded {
        RebalanceTooLong "{node} waited too long for a member of {group}" ["waited" "allowed"]
    }
    one_owner_per_partition {
        TwoOwners "{partition} has two owners in {group}" ["first" "second"]
    }
    partition_epochs_are_valid {
        AssignedWrongly "{node} has given out partitions of {partition} of {group} wrongly" ["wrong" "group"]
    }
    stable_groups_are_reconciled {
        NotReconciled "{node} calls {group} {detail} and it is not" ["wrong" "group"]
    }
    commits_are_fenced {
        CommitNotFenced "{node} takes a commit of {group} from who may not commit" ["commit" "wrong"]
    }
    only_unused_offsets_expire {
        UsedOffsetExpires "the offset of {group} in {partition} expires while the group reads there" []
        YoungOffsetExpires "the offset of {group} in {partition} expires before its retention is over" []
    }
    committed_offsets_are_kept {
        CommittedOffsetForgotten "{node} is told that {group} has committed nothing in {partition}" ["committed"]
        CommittedOffsetDiffers "{node} is told that {group} is at in {partition}" ["committed"]
    }
    committed_offsets_never_go_back {
        CommittedOffsetGoesBack "{group} goes back to in {partition}" ["before" "now"]
    }
    groups_begin_where_they_committed {
        ReadsAfterLastCommit "{node} reads on in {partition}, which it gives up" ["wrong" "read"]
        ReadsWithoutAsking "{node} reads {partition} from anywhere" ["wrong" "read"]
        BeginsElsewhere "{node} begins at of {partition}" ["told"]
    }
    commits_follow_processing {
        CommitsTooEarly "{node} commits of {partition} for {group} too early" ["wrong" "commit"]
    }
    groups_process_every_record {
        RecordNeverProcessed "{group} has lost a record of {partition}" ["lost" "committed"]
    }
    members_leave_for_a_reason {
        SessionExpiresWithoutReason "the session of {node} in {group} expires without a reason" []
    }
    fenced_members_were_replaced {
        FencedByItself "{node} is fenced by its own former process" ["member" "wrong"]
    }
    mirror_skips_nothing {
        MirrorSkipsRecords "the mirror goes on behind records that it has not copied" []
        TranslationSkipsRecords "the mirror translates an offset too far" []
    }
    results_count_once {
        NoResult "a record of {partition} has no result of {group}" []
        TwoResults "a record of {partition} has several results of {group}" []
    }
    stores_count_once {
        CountTooHigh "a store of {group} counts a record of {partition} again" []
        CountTooLow "a store of {group} lacks a record of {partition}" []
    }
    quotas_are_kept {
        ThrottledBelowQuota "{node} throttles a client more than its quota asks for" []
        NotThrottledAboveQuota "{node} does not hold a client to its quota" []
        ServedWhileThrottled "{node} serves a connection that it has throttled" []
    }
    reassignments_keep_min_insync {
        MoveShrinksIsr "a reassignment takes the ISR of {partition} below min.insync.replicas" []
    }
    only_lagging_replicas_are_throttled {
        ConsumerThrottledAsReplica "{node} throttles a consumer like a replica" []
        InSyncReplicaThrottled "{node} throttles a replica that is in sync" []
    }
    dynamic_settings_apply {
        SettingIgnored "{node} ignores a setting" []
        RemovedSettingStays "{node} keeps a setting that was removed" []
    }
    failed_directory_takes_only_its_replicas {
        HealthyReplicaOffline "{node} takes a replica offline whose directory works" []
        OfflineReplicaCreatedAgain "{node} creates an offline replica again" []
    }
    brokers_support_the_features {
        BrokerTooOld "{node} serves and does not support a feature" []
    }
    nodes_stay_up {
        DiskFailsAfterEachStart "{node} ends itself after each start" []
    }
    quorum_elects_leader {
        NoQuorumLeader "no voter leads with a majority" ["voters" "since"]
    }
    zookeeper_elects_leader {
        NoZooKeeperLeader "ZooKeeper has no leader that a majority follows" []
        ZooKeeperServerOutside "{node} does not follow ZooKeeper's leader" []
    }
    controller_is_active {
        NoActiveController "no controller is active" ["quorum"]
    }
    voters_catch_up {
        VoterBehind "{node} is behind with the metadata log: of" ["knows"]
    }
    brokers_are_unfenced {
        BrokerNotRegistered "{node} runs and is not registered" ["broker" "controller"]
        BrokerStaysFenced "{node} runs and is fenced" ["broker" "controller"]
    }
    metadata_converges {
        BrokersBehind "brokers are behind with the metadata: {node} at" ["behind" "since"]
    }
    shutdown_completes {
        StillShuttingDown "{node} is still shutting down" ["broker" "leads"]
    }
    failed_directories_are_noticed {
        FailedDirectoryUnknown "the controllers do not know of a failed directory" []
        OfflineReplicaInService "an offline replica of {partition} is its leader" []
    }
    log_moves_end {
        LogMoveNeverEnds "{node} never ends the copy of a log" []
        ReplicaInOtherDirectory "the controllers have a replica in another directory" []
    }
    partitions_have_leaders {
        NoLeaderElected "{partition} is led by nobody, which does not lead it" ["controller" "replicas" "since"]
        LeaderDoesNotLead "{partition} is led by {node}, which does not lead it" ["controller" "replicas" "since"]
    }
    isr_is_full {
        ReplicaStaysOutOfSync "of {partition} serve and are not in its ISR" ["outside" "leader" "since"]
    }
    reassignments_end {
        MoveWaitsNeedlessly "a reassignment waits for a replica that it does not add" []
        MoveNeverEnds "a reassignment never ends" []
        MovedReplicaStays "{node} keeps a replica that was moved away" []
    }
    writes_complete {
        WriteUnanswered "{detail} of {partition} waits for its answer since" ["waits" "leader" "log"]
        AuditCannotWrite "{partition} has not been written by the audit; it is led" ["log"]
        AuditFindsNoLeader "{partition} has not been written by the audit; nobody leads it" ["log"]
    }
    planned_operations_are_brief {
        HandoverStallsWrites "writes to {partition} wait during a planned operation" []
    }
    writes_are_available {
        HealthyPartitionUnwritable "{partition} cannot be written although it is healthy"
            ["waits" "last" "leader" "calm"]
    }
    coordinators_are_there {
        NoCoordinator "nobody looks after the groups of {partition}" ["leader"]
    }
    no_hanging_transactions {
        TransactionHangs "a transaction in {partition} does not end" []
        TransactionIncomplete "a transactional id of {partition} is never complete" []
    }
    groups_become_stable {
        GroupUnknown "{group} has no coordinator" []
        GroupUnstable "{group} stays in {detail}" ["group" "members"]
        MemberLeftOut "{node} is not in {group}'s generation" ["group" "members"]
        DeadMemberKept "{group} has members that do not run" ["group" "members"]
        PartitionWithoutOwner "nobody in {group} owns {partition}" ["group" "members"]
    }
    consumers_reach_the_end {
        ReadsNothing "{node} has not begun to read {partition}" []
        StopsBeforeTheEnd "{node} has read {partition} to of" ["consumer" "committed"]
    }
    clients_recover {
        ProducerStuck "{node} has sent records and none was acknowledged" ["client" "timed out"]
    }
    clients_make_progress {
        ProducerStandsStill "{node} has no record acknowledged" []
        TransactionsStandStill "{node} ends no transaction" []
        GroupStandsStill "{group} commits nothing" []
        ConsumerStandsStill "{node} reads nothing new" []
        OperatorUnanswered "{node} gets no answer" []
    }
    operators_finish {
        WorkNeverEnds "{node} never finishes its work" []
    }
    programs_can_run {
        ProgramCannotRun "a program cannot run" []
    }
    programs_do_not_fail {
        ProgramEndsWithError "{node} ends with the status {detail}" []
        ProgramPrintsFailure "{node} prints the failure {detail}" []
        ProgramBreaksAssertion "{node} breaks the assertion {detail}" []
    }
    verify_passes {
        VerifyFails "verify fails: {detail}" []
        VerifyNeverEnds "verify does not end" []
    }
    no_refusals {
        ProgramIsRefused "{node} is refused something" []
    }
    no_rewinds {
        ProgramRewinds "{node} moves a committed offset back" []
    }
    no_excuse {
        NeedsExcuse "a check needs the excuse {detail}" []
    }
    no_loss {
        RecordsNotMirrored "acknowledged records are missing in a second cluster" []
        AcknowledgedRecordsLost "acknowledged records are lost" []
    }
    no_kafka_bugs {
        KafkaElectsEmptyReplica "Kafka elects a replica that it has deleted" []
        KafkaElectsNoLeader "Kafka never elects a leader again" []
        KafkaWritesAgain "Kafka writes renumbered records twice or out of order" []
        KafkaMovesElsewhere "Kafka ends a move with other replicas than were asked for" []
        KafkaNeverEndsMove "Kafka never ends a move" []
    }
    no_repeats {
        RecordsProcessedAgain "records are processed again" []
        RecordsProcessedInBothClusters "records are processed again in a second cluster" []
    }
    no_gaps {
        RecordsNeverProcessed "records are never processed" []
        RecordsNeverProcessedAnywhere "records are processed in neither cluster" []
    }
    wait {
        AcknowledgementsTooLate "acknowledgements come too late" []
    }
    lag {
        GroupLags "a group is behind" []
    }
    controller_gap {
        LongWithoutController "the cluster is without a controller for too long" []
    }
    no_failed_steps {
        OperatorStepFails "a step of {node} fails" []
    }
}
