//! What Kafka does not promise: one file for each thing that can happen, and the list of them all.
//!
//! Where one of these things has happened, a check would fail on Apache Kafka, too. The violation
//! is then excused: the run passes, and its report tells both. Most excuses do not count if the scenario expects the check
//! to fail.
//!
//! `questions`, `loss_causes`, `rewrites` and `stranded` have what the checks ask, `hearing` how the judge learns the excuse,
//! `states` how an excuse hears events, and `kafka_bugs` the harm that reports describe. "Adding an excuse" in
//! `docs/internals/extending.md` has all steps; `lowered_version.rs` is a small example.

mod added_partitions;
mod cancelled_moves;
mod close_elections;
mod damaged_files;
mod deleted_topics;
mod early_commits;
mod expired_ids;
mod expired_producers;
mod failed_followers;
mod expired_tokens;
mod fetched_records;
mod forgotten_batches;
mod forgotten_verifications;
mod queued_verifications;
mod forgotten_deletions;
mod forgotten_owners;
mod forgotten_producers;
mod forgotten_proposals;
mod forgotten_rebalances;
mod former_epochs;
mod former_leaders;
mod former_log_starts;
mod former_processes;
mod former_registrations;
mod half_rebalances;
mod hearing;
mod hidden_aborts;
mod kafka_bugs;
mod late_batches;
mod late_beginnings;
mod late_ends;
mod late_eligible_leaders;
mod late_identities;
mod late_markers;
mod late_metadata;
mod late_initializations;
mod late_share_writes;
mod loss_causes;
mod lost_group_epochs;
mod lost_group_state;
mod lost_markers;
mod lost_places;
mod lost_replicas;
mod lost_share_state;
mod lost_transaction_state;
mod lowered_version;
mod misread_epochs;
mod missing_snapshots;
mod new_disks;
mod new_numbers;
mod old_changelog_ends;
mod old_positions;
mod old_timeouts;
mod out_of_order;
mod orphaned_batches;
mod overtaken_batches;
mod pending_offsets;
mod questions;
mod raised_min_insync;
mod refusals;
mod refused_clients;
mod removed_replicas;
mod renumbered_batches;
mod repeated_epochs;
mod repeated_initializations;
mod repeated_releases;
mod repeated_requests;
mod replaced_coordinators;
mod replaced_moves;
mod replaced_transaction_coordinators;
mod returning_copies;
mod rewrites;
mod same_names;
mod shared_epochs;
mod skipped_markers;
mod states;
mod static_leaders;
mod stranded;
mod trusted_restarts;
mod unclean_elections;
mod uncommitted_decisions;
mod unreadable_checkpoints;
mod unregistered_leaders;
mod unrestored_stores;
mod untruncated_followers;
mod unwritten_starts;
mod unwritten_states;
mod throttled_clients;
mod throttled_replicas;
mod wall_clocks;

use std::{cell::RefCell, fmt};

pub use self::hearing::Hearing;
use self::states::{ExcuseState, Hooks, Listed};
pub(crate) use self::{
    early_commits::{EXCUSE as EARLY_COMMITS, MetadataScope},
    hidden_aborts::EXCUSE as HIDDEN_ABORTS,
    kafka_bugs::KafkaBug,
    new_disks::of_new_disks,
    refusals::Identity,
    same_names::MovesByName,
    states::ExcuseStates,
    unregistered_leaders::EPOCHS_GO_BACK,
};
pub(super) use self::{loss_causes::UNEXCUSED_LOSS, throttled_replicas::EXCUSE as THROTTLED_REPLICAS};
use super::{found::Violation, setup::JudgeSetup};

/// Something that Kafka does not promise.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Excuse {
    /// The name that scenarios and reports use. It is that of its file.
    pub name: &'static str,
    /// Whether Kafka breaks what it promises. Otherwise it promises nothing for this case.
    pub is_bug: bool,
    /// Whether it goes on to excuse the same check for the same partition, group or client. These are not judged any more.
    pub lasts: bool,
    /// What happens.
    pub happens: &'static str,
    /// What Kafka then does.
    pub then: &'static str,
    /// The KIP or the ticket that says so, or an empty text.
    pub ticket: &'static str,
    /// Whether Apache Kafka's own servers have needed it.
    pub on_kafka: OnKafka,
}

/// What Apache Kafka 4.3.1 says to an excuse.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnKafka {
    /// `trial confirm` of this scenario needs the excuse on Kafka, too.
    Seen(&'static str),
    /// It was not seen there, for this reason.
    NotConfirmed(&'static str),
}

impl fmt::Display for OnKafka {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            OnKafka::Seen(_) => write!(f, "seen on Kafka {}", trial_scenario::file::Kafka::MODELLED),
            OnKafka::NotConfirmed(_) => f.write_str("not confirmed"),
        }
    }
}

impl fmt::Display for Excuse {
    /// Writes it as a row of a table.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.ticket {
            "" => write!(f, "| {} | {} |", self.happens, self.then),
            ticket => write!(f, "| {} | {} ({ticket}) |", self.happens, self.then),
        }
    }
}

/// The violations of one check that one excuse has covered in a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Excused {
    /// The excuse.
    pub excuse: &'static Excuse,
    /// The first violation. That of a liveness check has the time from which the check should have held.
    pub first: Violation,
    /// How many there were.
    pub times: u64,
}

/// A row is the module of an excuse, and the type of its [`ExcuseState`] if it has one. The rows after `shared` have state that
/// several excuses need, and no excuse of their own.
macro_rules! excuses {
    ($($module:ident $(($state:ident))?)*; shared $($shared:ident($shared_state:ident))*) => {
        /// Every excuse, in the order in which `docs/reference/excuses.md` lists them.
        pub const EXCUSES: &[Excuse] = &[$($module::EXCUSE,)*];

        excuses!(@states $($($module($state))?)* $($shared($shared_state))*);
    };
    (@states $($module:ident($state:ident))*) => {
        #[derive(Default)]
        struct StateCells {
            $($module: RefCell<$module::$state>,)*
        }

        $(impl Listed for $module::$state {
            fn cell(cells: &StateCells) -> &RefCell<Self> {
                &cells.$module
            }
        })*

        fn add_states(states: &mut ExcuseStates, setup: &JudgeSetup) {
            $(states.add::<$module::$state>(setup);)*
        }
    };
}

excuses! {
    unclean_elections
    untruncated_followers
    lost_replicas
    unregistered_leaders
    trusted_restarts(TrustedRestarts)
    late_metadata(LateMetadata)
    forgotten_proposals
    raised_min_insync(OldMinimums)
    old_positions(OldPositions)
    late_eligible_leaders(WithoutLastLeader)
    damaged_files(CoordinatorLoads)
    misread_epochs(MisreadEpochs)
    unreadable_checkpoints(DamagedCheckpoints)
    new_disks
    early_commits(EarlyCommits)
    failed_followers
    close_elections
    returning_copies
    fetched_records
    former_leaders
    forgotten_deletions
    former_log_starts(FormerLogStarts)
    forgotten_producers(ForgottenProducers)
    expired_producers
    missing_snapshots(MissingSnapshots)
    forgotten_batches(ForgottenBatches)
    new_numbers(Renumberings)
    overtaken_batches(RefusedBatches)
    deleted_topics(CommitsInVain)
    same_names
    orphaned_batches
    renumbered_batches(RaisedEpochs)
    former_epochs
    former_registrations
    replaced_moves(ReplacedMoves)
    cancelled_moves(DroppedCopies)
    removed_replicas(Removals)
    replaced_coordinators(OldOffsets)
    lost_group_state
    lost_group_epochs
    wall_clocks
    static_leaders
    half_rebalances(HalfRebalances)
    forgotten_rebalances
    forgotten_owners(ForgottenOwners)
    repeated_releases(RepeatedReleases)
    pending_offsets
    old_changelog_ends(OldChangelogEnds)
    unrestored_stores
    lost_share_state(ShareStateLogs)
    repeated_initializations(FruitlessCalls)
    added_partitions
    unwritten_starts(WrittenStarts)
    late_share_writes
    late_initializations(Initializations)
    lost_transaction_state
    repeated_epochs
    uncommitted_decisions(UncommittedDecisions)
    hidden_aborts(HiddenAborts)
    lost_markers(CompactedMarkers)
    skipped_markers(SkippedMarkers)
    replaced_transaction_coordinators(TransactionCoordinators)
    repeated_requests
    late_beginnings(IdleCoordinators)
    former_processes
    late_identities
    late_markers(LateMarkers)
    late_batches(LateBatches)
    forgotten_verifications(ForgottenVerifications)
    queued_verifications(QueuedVerifications)
    late_ends(LateEnds)
    lost_places
    old_timeouts
    expired_ids(ExpiredIds)
    lowered_version(LoweredVersion)
    shared_epochs(SharedEpochs)
    unwritten_states(UnwrittenStates)
    throttled_clients(ThrottledClients)
    throttled_replicas(SlowMoves)
    refused_clients(BlindClients)
    expired_tokens(ExpiredTokens);

    shared
    rewrites(Rewrites)
    out_of_order(ProducerReloads)
    refusals(Identities)
}
