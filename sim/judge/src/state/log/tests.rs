//! Logs are compared with the committed one.

use super::*;

fn entry(base: u64, epoch: u32, crc: u32) -> LoggedBatch {
    LoggedBatch {
        base: Offset(base),
        end: Offset(base + 1),
        epoch: LeaderEpoch(epoch),
        crc,
        producer: None,
        control: false,
    }
}

#[test]
fn a_diverging_replica_is_detected() {
    let mut committed_log = CommittedLog::default();
    let mut replicas = vec![Replica::new(NodeId(1)), Replica::new(NodeId(2))];
    replicas[0].append(entry(0, 1, 7), &committed_log);
    replicas[0].append(entry(1, 1, 8), &committed_log);
    replicas[1].append(entry(0, 1, 7), &committed_log);
    commit(&mut committed_log, &mut replicas, NodeId(1), Offset(2), |_| ());
    assert!(replicas[0].holds(&committed_log, Offset(2)) && !replicas[1].holds(&committed_log, Offset(2)));
    replicas[1].append(entry(1, 2, 9), &committed_log);
    assert!(replicas[1].parts(&committed_log) && !replicas[1].holds(&committed_log, Offset(2)));
    assert!(replicas[1].tail.len() == 1 && replicas[0].tail.is_empty());
}

#[test]
fn replicas_keep_what_the_committed_log_gives_up() {
    let mut committed_log = CommittedLog::default();
    let mut replicas = vec![Replica::new(NodeId(1)), Replica::new(NodeId(2))];
    for at in 0..3 {
        replicas[0].append(entry(at, 1, 7), &committed_log);
    }
    replicas[1].append(entry(0, 1, 7), &committed_log);
    commit(&mut committed_log, &mut replicas, NodeId(1), Offset(3), |_| ());
    assert_eq!(
        give_up(&mut committed_log, &LoggedTransactions::default(), &mut replicas, NodeId(2), false),
        Some(Offset(1))
    );
    assert_eq!((committed_log.end, replicas[0].tail.len(), replicas[0].end), (Offset(1), 2, Offset(3)));
}

/// The new leader has lost its segments, and its log starts at @1.
#[test]
fn a_batch_does_not_agree_while_the_committed_log_ends_inside_it() {
    let mut committed_log = CommittedLog::default();
    let mut replicas = vec![Replica::new(NodeId(1)), Replica::new(NodeId(2))];
    replicas[0].append(LoggedBatch { end: Offset(2), ..entry(0, 1, 7) }, &committed_log);
    commit(&mut committed_log, &mut replicas, NodeId(1), Offset(2), |_| ());
    replicas[1].wipe(Offset(1));
    give_up(&mut committed_log, &LoggedTransactions::default(), &mut replicas, NodeId(2), true);
    replicas[0].settle(&committed_log);
    replicas[1].append(entry(1, 2, 9), &committed_log);
    commit(&mut committed_log, &mut replicas, NodeId(2), Offset(2), |_| ());
    assert!(replicas[0].agreed == Offset(1) && replicas[0].parts(&committed_log));
}

/// The second record was deleted from the committed log, so the replica may have another one there. When the
/// committed log ends before it, the replica still has its own.
#[test]
fn a_replica_with_other_deleted_records_is_unknown_once_they_are_given_up() {
    for (crc, opaque) in [(8, false), (9, true)] {
        let mut committed_log = CommittedLog::default();
        let mut replicas = vec![Replica::new(NodeId(1)), Replica::new(NodeId(2)), Replica::new(NodeId(3))];
        for (replica, second) in [(0, 8), (1, crc)] {
            replicas[replica].append(entry(0, 1, 7), &committed_log);
            replicas[replica].append(entry(1, 1, second), &committed_log);
        }
        commit(&mut committed_log, &mut replicas, NodeId(1), Offset(2), |_| ());
        committed_log.start = Offset(2);
        replicas[1].settle(&committed_log);
        assert_eq!(replicas[1].agreed, Offset(2));
        give_up(&mut committed_log, &LoggedTransactions::default(), &mut replicas, NodeId(3), false);
        assert_eq!((committed_log.end, replicas[1].opaque, replicas[0].opaque), (Offset(0), opaque, false));
    }
}

#[test]
fn after_a_lying_disk_only_agreeing_records_stay_committed() {
    for (deceived, left) in [(false, 2), (true, 0)] {
        let mut committed_log = CommittedLog::default();
        let mut replicas = vec![Replica::new(NodeId(1)), Replica::new(NodeId(2))];
        for replica in &mut replicas {
            replica.append(entry(0, 1, 7), &committed_log);
            replica.append(entry(1, 1, 8), &committed_log);
        }
        commit(&mut committed_log, &mut replicas, NodeId(1), Offset(2), |_| ());
        replicas[0].deceived = deceived;
        replicas[0].recovered(Offset(0), Offset(2), Some((LeaderEpoch(1), 9)), &committed_log);
        assert!(
            replicas[0].opaque,
            "a log that ends with another record than the others must be marked as unknown"
        );
        give_up(&mut committed_log, &LoggedTransactions::default(), &mut replicas, NodeId(1), false);
        assert_eq!((committed_log.end, replicas[1].tail.len()), (Offset(left), 2 - left as usize));
    }
}

#[test]
fn a_recovered_log_is_flushed() {
    let committed_log = CommittedLog::default();
    let mut replica = Replica::new(NodeId(1));
    replica.append(entry(0, 1, 7), &committed_log);
    replica.append(entry(1, 1, 8), &committed_log);
    replica.recovered(Offset(0), Offset(2), Some((LeaderEpoch(1), 8)), &committed_log);
    assert_eq!(replica.flushed, Offset(2));
}

#[test]
fn an_undone_truncation_removes_what_was_appended_after_it() {
    let mut committed_log = CommittedLog::default();
    let mut replicas = vec![Replica::new(NodeId(1)), Replica::new(NodeId(2))];
    replicas[0].append(entry(0, 1, 7), &committed_log);
    replicas[0].append(entry(1, 2, 9), &committed_log);
    for at in 0..3 {
        replicas[1].append(entry(at, 1, 7), &committed_log);
    }
    replicas[1].truncate(Offset(1));
    replicas[1].append(entry(1, 2, 9), &committed_log);
    commit(&mut committed_log, &mut replicas, NodeId(1), Offset(2), |_| ());
    assert!(replicas[1].holds(&committed_log, Offset(2)));
    replicas[1].recovered(Offset(0), Offset(3), Some((LeaderEpoch(1), 7)), &committed_log);
    assert!(!replicas[1].opaque && !replicas[1].holds(&committed_log, Offset(2)));
}

/// A producer has sent the same batch again to a new leader, so that both batches are equal except for the epoch.
#[test]
fn an_undone_truncation_is_recognized_by_the_epoch() {
    for (came_back, agreed) in [(1, 1), (2, 2)] {
        let mut committed_log = CommittedLog::default();
        let mut replicas = vec![Replica::new(NodeId(1)), Replica::new(NodeId(2))];
        replicas[1].append(entry(0, 1, 7), &committed_log);
        replicas[1].append(entry(1, 1, 9), &committed_log);
        replicas[1].truncate(Offset(1));
        for (at, epoch, crc) in [(0, 1, 7), (1, 2, 9), (2, 2, 8)] {
            replicas[0].append(entry(at, epoch, crc), &committed_log);
            if at > 0 {
                replicas[1].append(entry(at, epoch, crc), &committed_log);
            }
        }
        commit(&mut committed_log, &mut replicas, NodeId(1), Offset(3), |_| ());
        replicas[1].recovered(Offset(0), Offset(2), Some((LeaderEpoch(came_back), 9)), &committed_log);
        assert_eq!((replicas[1].opaque, replicas[1].agreed), (false, Offset(agreed)));
    }
}

#[test]
fn a_recovered_log_that_is_too_long_contains_truncated_batches() {
    let committed_log = CommittedLog::default();
    let mut replica = Replica::new(NodeId(1));
    replica.append(entry(0, 1, 7), &committed_log);
    replica.append(entry(1, 1, 8), &committed_log);
    replica.truncate(Offset(1));
    replica.recovered(Offset(0), Offset(2), Some((LeaderEpoch(1), 8)), &committed_log);
    assert!(!replica.opaque && replica.tail.len() == 2);
    replica.recovered(Offset(0), Offset(3), Some((LeaderEpoch(1), 5)), &committed_log);
    assert!(replica.opaque, "no event mentioned a third record");
}

/// Compaction changes a batch's CRC. Its offsets and epoch still identify it.
#[test]
fn a_compacted_batch_is_identified_by_its_epoch() {
    for (cleaned, same) in [(1, true), (0, false)] {
        let mut committed_log = CommittedLog::default();
        let mut replicas = vec![Replica::new(NodeId(1)), Replica::new(NodeId(2))];
        replicas[0].append(entry(0, 1, 7), &committed_log);
        commit(&mut committed_log, &mut replicas, NodeId(1), Offset(1), |_| ());
        committed_log.cleaned = Offset(cleaned);
        replicas[1].append(entry(0, 1, 8), &committed_log);
        assert_eq!(replicas[1].departs(&committed_log).is_none(), same);
        assert_eq!(committed_log.may_be(Offset(0), (LeaderEpoch(1), 8)), Some(same));
        assert_eq!(committed_log.may_be(Offset(0), (LeaderEpoch(2), 7)), Some(false));
        replicas[0].recovered(Offset(0), Offset(1), Some((LeaderEpoch(1), 8)), &committed_log);
        assert_eq!(replicas[0].opaque, !same);
    }
}

/// A replica that copied a log with gaps does not know the epochs of the missing records. It cannot tell a
/// follower where their logs diverge.
#[test]
fn a_log_with_copied_gaps_may_hide_a_divergence() {
    for (copied, parts) in [(2, false), (0, true)] {
        let mut committed_log = CommittedLog::default();
        let mut replicas = vec![Replica::new(NodeId(1)), Replica::new(NodeId(2))];
        replicas[1].append(entry(0, 1, 9), &committed_log);
        for at in 0..3 {
            replicas[0].append(entry(at, 2, 7), &committed_log);
        }
        commit(&mut committed_log, &mut replicas, NodeId(1), Offset(3), |_| ());
        committed_log.copied = Offset(copied);
        assert_eq!(replicas[1].parts(&committed_log), parts);
        replicas[1].append(entry(2, 2, 7), &committed_log);
        assert_eq!(replicas[1].agreed == Offset(3), !parts);
    }
}
