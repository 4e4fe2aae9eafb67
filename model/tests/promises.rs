//! Does the model behave as Kafka's documentation says? Each test checks one sentence of it.
//!
//! The test quotes the sentence without markup and names its source. Unless a test says otherwise, the source is
//! a file of Apache Kafka's repository as of October 2024. The tests run whole nodes and check what these do.
//! They never ask a function of the model for the expected result.

mod words;

mod promises {
    pub mod cluster;

    pub mod acknowledging;
    pub mod idempotence;
    pub mod sending;
    pub mod consuming;
    pub mod grouping;
    pub mod reconciling;
    pub mod replicating;
    pub mod electing;
    pub mod storing;
    pub mod compacting;
    pub mod agreeing;
    pub mod asking;
    pub mod transacting;
}

use std::{fs, path::PathBuf};

/// The name and the text of each file in `promises/` that contains tests.
fn files() -> Vec<(String, String)> {
    let dir = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../../model/tests/promises");
    let entries = fs::read_dir(dir)
        .expect("tests/promises can be listed")
        .map(|entry| entry.expect("the entry can be read").path());
    let name = |path: &PathBuf| path.file_name().map(|name| name.to_string_lossy().into_owned());
    entries
        .map(|path| {
            (name(&path).unwrap_or_default(), fs::read_to_string(&path).expect("the file can be read"))
        })
        .filter(|(name, _)| name != "cluster.rs")
        .collect()
}

#[test]
fn every_promise_quotes_a_sentence_and_names_its_source() {
    let mut promises = 0;
    for (name, text) in files() {
        let tests: Vec<&str> = text.split("#[test]\n").collect();
        for (before, test) in tests.iter().zip(&tests[1..]) {
            let title = test.lines().next().unwrap_or_default();
            let doc = before.lines().rev().take_while(|line| line.starts_with("///"));
            let doc: Vec<&str> = doc.map(|line| line.trim_start_matches("///").trim()).collect();
            assert!(doc.iter().any(|line| line.starts_with("> ")), "{name}: {title} quotes no sentence");
            let source = |line: &&str| !line.starts_with('>') && line.starts_with('`');
            assert!(doc.iter().any(source), "{name}: {title} names no source");
            promises += 1;
        }
    }
    assert!(promises >= 70, "only {promises} promises were found");
}

/// Each planted bug of the museum makes the test of a promise fail.
#[cfg(feature = "museum")]
mod planted {
    use trial_model::museum::{Bug, Museum};

    use super::promises::{
        acknowledging, agreeing, cluster::PLANTED, consuming, electing, idempotence, replicating,
    };

    fn breaks(bug: Bug, promise: fn()) {
        PLANTED.set(Museum::CLOSED.with(bug));
        let kept = std::panic::catch_unwind(promise);
        PLANTED.set(Museum::CLOSED);
        assert!(kept.is_err(), "the test passes in spite of the planted bug {}", bug.slug());
    }

    macro_rules! planted {
        ($($test:ident: $bug:ident breaks $file:ident::$promise:ident;)*) => {
            $(#[test] fn $test() { breaks(Bug::$bug, $file::$promise); })*
        };
    }

    planted! {
        acks_all_without_min_isr: AcksAllWithoutMinIsr
            breaks acknowledging::a_write_fails_while_the_isr_is_below_the_minimum;
        committed_without_min_isr: AcksAllWithoutMinIsr
            breaks acknowledging::nothing_is_committed_while_the_isr_is_below_the_minimum;
        sequence_reset_on_delivery_timeout: SequenceResetOnDeliveryTimeout
            breaks idempotence::after_a_lost_batch_a_producer_continues_in_a_new_epoch;
        no_truncation_check_after_leader_change: NoTruncationCheckAfterLeaderChange
            breaks consuming::a_consumer_detects_that_records_it_read_were_truncated;
        listoffsets_stale_hw: ListoffsetsStaleHw
            breaks consuming::a_new_leader_returns_no_end_offset_before_its_high_watermark_has_caught_up;
        an_older_epoch_not_fenced: FetchEpochNotFenced
            breaks consuming::a_fetch_with_an_older_leader_epoch_is_fenced;
        a_newer_epoch_not_refused: FetchEpochNotFenced
            breaks consuming::a_fetch_with_a_newer_leader_epoch_is_refused;
        truncate_to_local_hw: TruncateToLocalHw
            breaks replicating::a_leader_tells_a_follower_where_their_logs_diverge;
        epoch_zero_lost_on_recovery: EpochZeroLostOnRecovery
            breaks replicating::the_logs_of_all_replicas_are_the_same;
        hw_ignores_pending_isr: HwIgnoresPendingIsr
            breaks replicating::the_high_watermark_waits_for_a_replica_that_is_proposed_for_the_isr;
        epoch_start_not_recorded_on_election: EpochStartNotRecordedOnElection
            breaks replicating::a_leader_epoch_ends_where_the_next_one_begins;
        fenced_broker_joins_isr: FencedBrokerJoinsIsr
            breaks replicating::a_fenced_broker_or_a_former_broker_epoch_is_ineligible_for_the_isr;
        stale_broker_epoch_joins_isr: StaleBrokerEpochJoinsIsr
            breaks replicating::a_fenced_broker_or_a_former_broker_epoch_is_ineligible_for_the_isr;
        unclean_election_any_replica: UncleanElectionAnyReplica
            breaks electing::a_replica_that_is_not_in_sync_leads_only_if_it_may;
        last_replica_standing: LastReplicaStanding
            breaks electing::an_eligible_replica_leads_when_the_isr_is_empty;
        no_check_quorum: NoCheckQuorum breaks agreeing::a_leader_without_a_majority_resigns;
    }
}
