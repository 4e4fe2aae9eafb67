//! The names under which one defect shows, mechanism by mechanism.
//!
//! Chance decides what a run shows of a defect. Suppose a coordinator forgets a part of its log: one run sees an old
//! generation, another an old offset.

/// The names of one mechanism.
pub struct Faces {
    /// Wrong decisions. Each is a bug of its own.
    pub causes: &'static [&'static str],
    /// What a run may show in their place. These names belong to a cause that the campaign has found, or else to each other.
    pub effects: &'static [&'static str],
}

/// The decisions that end a transaction in another way than its producer believes.
const ENDED_WRONGLY: &[&str] = &[
    "aborted-without-fencing",
    "accepted-old-marker",
    "answered-new-as-duplicate",
    "committed-incomplete",
    "completed-open-transaction",
    "decided-twice",
    "ended-other-transaction",
    "joined-ended-transaction",
    "raised-epoch-in-transaction",
];

pub const FACES: &[Faces] = &[
    // Voters have different metadata, so no majority has flushed the same records.
    Faces {
        causes: &[],
        effects: &[
            "committed-unflushed",
            "metadata-log-differs",
            "metadata-not-durable",
            "quorum-leader-lacks-records",
        ],
    },
    Faces { causes: &[], effects: &["no-active-controller", "no-quorum-leader"] },
    // A node leads the quorum that no majority has elected.
    Faces {
        causes: &["campaigned-as-observer", "led-without-election", "voted-twice"],
        effects: &["elected-by-minority", "leader-was-no-candidate", "two-quorum-leaders"],
    },
    Faces {
        causes: &["campaigned-as-observer", "led-without-election"],
        effects: &["two-records-in-one-epoch"],
    },
    // A broker does not get its metadata.
    Faces {
        causes: &[],
        effects: &[
            "broker-not-registered",
            "broker-stays-fenced",
            "brokers-behind",
            "left-fenced",
            "still-shutting-down",
            "voter-behind",
        ],
    },
    // The controller's picture of a broker is out of date.
    Faces {
        causes: &["deposed-controller-writes", "kept-leader-after-unclean-shutdown"],
        effects: &["leader-fenced"],
    },
    Faces {
        causes: &["deposed-controller-writes"],
        effects: &["added-fenced-broker", "gave-producer-ids-twice"],
    },
    Faces { causes: &["kept-old-registration"], effects: &["dropped-fetched-batch"] },
    Faces {
        causes: &["kept-fenced-in-isr", "kept-leader-after-unclean-shutdown"],
        effects: &["fenced-in-sync", "last-in-sync-fenced"],
    },
    // A partition takes no writes.
    Faces {
        causes: &[],
        effects: &[
            "audit-cannot-write",
            "audit-finds-no-leader",
            "handover-stalls-writes",
            "healthy-partition-unwritable",
            "leader-does-not-lead",
            "no-leader-elected",
            "producer-stuck",
            "write-unanswered",
        ],
    },
    // A replica that has lost records can still be elected.
    Faces {
        causes: &["elected-outside-isr", "kept-leader-after-unclean-shutdown", "skipped-recovery"],
        effects: &[
            "added-lagging-broker",
            "candidate-lacks-records",
            "committed-on-no-replica",
            "leader-has-other-records",
            "leader-lacks-records",
            "lossy-replica-elected",
            "lossy-replica-joins-isr",
            "lossy-replica-unfenced",
            "two-records-in-one-epoch",
        ],
    },
    // The high watermark passes a replica that counts.
    Faces {
        causes: &["committed-without-waiting", "counted-without-records"],
        effects: &[
            "commits-without-isr",
            "isr-member-lacks-records",
            "kept-other-records",
            "proposed-lagging-replica",
        ],
    },
    // A leader forgets a proposal that the controller may have accepted.
    Faces { causes: &["two-isr-proposals"], effects: &["committed-without-waiting"] },
    Faces { causes: &["stopped-fetching"], effects: &["replica-stays-out-of-sync"] },
    // A replica that was moved away goes on with its work.
    Faces { causes: &["kept-moved-replica"], effects: &["appended-when-deposed"] },
    Faces { causes: &["kept-moved-replica", "kept-directory-untold"], effects: &["left-log-move"] },
    Faces {
        causes: &["truncated-as-leader"],
        effects: &["own-epoch-not-cached", "two-records-in-one-epoch"],
    },
    Faces {
        causes: &["truncated-committed"],
        effects: &["truncates-below-own-high-watermark", "truncates-committed"],
    },
    Faces { causes: &["truncated-committed"], effects: &["appended-after-other-records"] },
    // A follower keeps records that its leader does not have.
    Faces {
        causes: &["kept-other-records"],
        effects: &["appended-after-other-records", "counted-without-records", "epoch-cached-without-records"],
    },
    Faces { causes: &["reported-as-durable", "recovered-as-flushed"], effects: &["flushed-records-gone"] },
    // Recovery cuts records that are whole.
    Faces { causes: &[], effects: &["clean-restart-moves-log-end", "undamaged-records-gone"] },
    Faces { causes: &["snapshot-not-durable"], effects: &["snapshot-missing", "snapshot-unreadable"] },
    Faces { causes: &["snapshot-not-durable"], effects: &["metadata-images-differ"] },
    // A retry is not recognised.
    Faces {
        causes: &["appended-twice", "renumbered-appended", "sent-without-sequence"],
        effects: &[
            "appended-out-of-order",
            "record-read-twice",
            "sent-in-other-order",
            "sequence-repeated",
            "sequence-skipped",
            "batch-of-old-producer-epoch",
            "producer-epoch-begins-in-middle",
        ],
    },
    Faces { causes: &["appended-twice"], effects: &["misremembered-producer"] },
    Faces { causes: &["misremembered-producer"], effects: &["appended-twice"] },
    // A batch has other records than when it was first sent.
    Faces {
        causes: &["reused-sequence"],
        effects: &["reads-failed-record", "reads-record-never-sent", "reads-record-of-other-partition"],
    },
    Faces { causes: &["reused-sequence"], effects: &["sent-before-answer"] },
    Faces { causes: &["answered-wrong-offset"], effects: &["acked-elsewhere", "two-records-acked"] },
    // A member reads a partition that it has given up.
    Faces { causes: &[], effects: &["reads-after-last-commit", "two-owners"] },
    // A consumer passes over records, and its group commits offsets behind them.
    Faces { causes: &[], effects: &["commits-too-early", "record-never-processed", "skipped-records"] },
    Faces {
        causes: &[],
        effects: &["acked-record-unread", "consumer-stands-still", "did-not-read", "reads-nothing"],
    },
    // A member's position moves back, and it commits from there.
    Faces { causes: &[], effects: &["committed-offset-goes-back", "consumer-goes-back"] },
    // A member commits an offset that is not its position.
    Faces { causes: &[], effects: &["commits-too-early", "committed-offset-goes-back"] },
    // A coordinator forgets a part of its log.
    Faces {
        causes: &[],
        effects: &[
            "committed-offset-differs",
            "committed-offset-forgotten",
            "coordinator-differs-from-log",
            "expired-used-offset",
            "fenced-by-itself",
            "group-generation-goes-back",
            "member-generation-goes-back",
        ],
    },
    Faces { causes: &["did-not-coordinate"], effects: &["no-coordinator"] },
    Faces { causes: &["assigned-wrongly"], effects: &["not-reconciled"] },
    // A member does not get into its group.
    Faces {
        causes: &[],
        effects: &[
            "dead-member-kept",
            "group-stands-still",
            "group-unknown",
            "left-group-unstable",
            "member-left-out",
        ],
    },
    Faces {
        causes: ENDED_WRONGLY,
        effects: &[
            "reads-aborted-record",
            "reads-uncommitted-record",
            "record-fails-without-reason",
            "refused-current-producer",
            "transaction-ends-otherwise",
            "transaction-fails-without-reason",
            "transaction-torn",
        ],
    },
    // A producer goes on after its transaction has ended.
    Faces {
        causes: &["aborted-without-fencing", "completed-open-transaction", "raised-epoch-in-transaction"],
        effects: &["ended-other-transaction", "joined-ended-transaction"],
    },
    Faces {
        causes: &["aborted-without-fencing", "raised-epoch-in-transaction"],
        effects: &["committed-incomplete"],
    },
    // An application reads what a transaction has not committed.
    Faces {
        causes: &["accepted-former-member", "served-open-transaction", "told-unstable-offset"],
        effects: &["count-too-high", "count-too-low", "no-result", "processed-again", "two-results"],
    },
    Faces {
        causes: &["served-open-transaction"],
        effects: &["reads-aborted-record", "reads-uncommitted-record"],
    },
    Faces { causes: &["changed-without-record"], effects: &["refused-current-producer"] },
    // No marker ends a transaction that the coordinator does not know.
    Faces { causes: &["joined-ended-transaction"], effects: &["left-transaction-open"] },
    // A coordinator does not go on with a transaction.
    Faces { causes: &[], effects: &["left-transaction-open", "producer-stuck"] },
];

/// Effects that a cause has only now and then. Other bugs have them often, so they join the cause only with a few runs.
pub const RARE_FACES: &[Faces] = &[
    Faces {
        causes: &["metadata-images-differ"],
        effects: &["broker-stays-fenced", "brokers-behind", "voter-behind"],
    },
    // A member waits for a transaction to end before it joins its group again, and a producer before it writes.
    Faces { causes: &["left-transaction-open"], effects: &["left-group-unstable", "write-unanswered"] },
    // A controller becomes active once a majority of the voters has the first record of its epoch.
    Faces { causes: &["voter-behind"], effects: &["no-active-controller"] },
    // A controller that has stopped working on its log neither follows a leader nor resigns.
    Faces { causes: &["voter-behind"], effects: &["quorum-leader-alone"] },
    // A former leader that serves a reader of a newer epoch returns records that its successor has not committed.
    Faces { causes: &["served-other-epoch"], effects: &["served-uncommitted"] },
    // A deposed controller does not know which brokers are fenced.
    Faces { causes: &["leader-fenced"], effects: &["added-fenced-broker"] },
    Faces { causes: &["added-fenced-broker"], effects: &["leader-fenced"] },
    Faces { causes: &["left-group-unstable"], effects: &["member-generation-goes-back"] },
    // The latest offset of a `read_committed` reader is the last stable offset.
    Faces { causes: &["served-open-transaction"], effects: &["reset-elsewhere", "told-lower-end"] },
    // A reader of an open transaction gets a part of it.
    Faces { causes: &["served-open-transaction"], effects: &["transaction-torn"] },
    // A reader learns of a new leader epoch when its fetch is fenced.
    Faces { causes: &["served-other-epoch"], effects: &["missed-truncation"] },
    // The controller looks for a failed directory's replicas where it was last told that they are.
    Faces { causes: &["kept-directory-untold"], effects: &["ignored-failed-directory"] },
    // A broker that the controller counts as another process stays in the ISR.
    Faces { causes: &["candidate-lacks-records", "leader-fenced"], effects: &["fenced-in-sync"] },
    // A transaction that has ended wrongly takes further records, lacks some, or is never finished.
    Faces {
        causes: ENDED_WRONGLY,
        effects: &["committed-incomplete", "joined-ended-transaction", "left-transaction-open"],
    },
    // A marker waits for a partition that has too few in-sync replicas.
    Faces { causes: &["stopped-fetching"], effects: &["left-transaction-open"] },
    // Records above the high watermark may belong to an open transaction, and a group commits their offsets.
    Faces { causes: &["served-uncommitted"], effects: &["commits-too-early", "served-open-transaction"] },
    // A coordinator raises a producer's epoch, and its log does not say so.
    Faces {
        causes: &["changed-without-record", "decided-twice"],
        effects: &["left-transaction-open", "producer-epoch-goes-back", "refused-current-producer"],
    },
    // A coordinator that has skipped a part of its log lacks a member's subscription.
    Faces { causes: &["coordinator-differs-from-log"], effects: &["assigned-wrongly"] },
    // A producer that begins its sequences anew gives old numbers to new batches, and new numbers to old ones.
    Faces {
        causes: &["reused-sequence"],
        effects: &["answered-wrong-offset", "renumbered-appended", "renumbered-out-of-order"],
    },
    // A leader refuses for ever a producer whose sequences do not fit its log.
    Faces {
        causes: &["renumbered-out-of-order", "reused-sequence"],
        effects: &["healthy-partition-unwritable", "producer-stuck", "write-unanswered"],
    },
    Faces { causes: &["reads-without-asking"], effects: &["count-too-low", "did-not-read"] },
    // A replica that has truncated committed records can still be elected, and its leader counts on them.
    Faces {
        causes: &["truncated-committed"],
        effects: &[
            "candidate-lacks-records",
            "counted-without-records",
            "leader-lacks-records",
            "newer-leader-lacks-records",
            "proposed-lagging-replica",
        ],
    },
    // A leader that truncates its log can cut committed records.
    Faces { causes: &["truncated-as-leader"], effects: &["truncated-committed"] },
    // A follower finds the place to truncate by the epochs of its log.
    Faces { causes: &["epoch-not-cached"], effects: &["appended-after-other-records"] },
    // Each of two coordinators counts the generations for itself.
    Faces {
        causes: &["two-coordinators"],
        effects: &["group-generation-goes-back", "member-generation-goes-back"],
    },
    // A producer that is refused cannot end its transaction.
    Faces { causes: &["refused-current-producer"], effects: &["left-transaction-open"] },
    // A controller with old metadata refuses brokers, and misses that a move has ended.
    Faces {
        causes: &["active-before-replay"],
        effects: &["broker-not-registered", "kept-move-open", "left-log-move"],
    },
    Faces {
        causes: &["added-fenced-broker", "deposed-controller-writes"],
        effects: &["broker-not-registered"],
    },
    // A leader judges a producer's next batch by what it remembers.
    Faces {
        causes: &["misremembered-producer"],
        effects: &["refused-current-producer", "sequence-repeated", "sequence-skipped"],
    },
    // A follower does not catch up with a leader that has another epoch.
    Faces {
        causes: &["kept-old-partition-epoch", "served-other-epoch"],
        effects: &["replica-stays-out-of-sync"],
    },
    Faces {
        causes: &["kept-old-partition-epoch", "replica-stays-out-of-sync"],
        effects: &["dropped-fetched-batch"],
    },
    // A broker without new metadata does not know that it leads.
    Faces {
        causes: &["broker-stays-fenced", "brokers-behind"],
        effects: &["handover-stalls-writes", "healthy-partition-unwritable", "write-unanswered"],
    },
    // A node that fetches no metadata does not count for the leader of the quorum.
    Faces { causes: &["broker-stays-fenced", "brokers-behind"], effects: &["quorum-leader-alone"] },
    // A group keeps its state in a partition.
    Faces {
        causes: &["healthy-partition-unwritable", "no-leader-elected", "write-unanswered"],
        effects: &["left-group-unstable"],
    },
    // A member that has got a wrong assignment joins again and again.
    Faces { causes: &["assigned-wrongly"], effects: &["left-group-unstable"] },
    // A consumer that misses a truncation stands behind records that it has never read.
    Faces { causes: &["missed-truncation"], effects: &["commits-too-early", "skipped-records"] },
    // A broker that has restarted unnoticed keeps its places.
    Faces { causes: &["candidate-lacks-records", "leader-lacks-records"], effects: &["leader-fenced"] },
    Faces { causes: &["kept-leader-after-unclean-shutdown"], effects: &["kept-fenced-in-isr"] },
    // A ZooKeeper server with another history cuts what the ensemble has committed.
    Faces {
        causes: &["zookeeper-epoch-without-history", "zookeeper-history-forks"],
        effects: &["truncates-committed"],
    },
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_name_is_a_cause() {
        let path = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../snapshots/causes.txt");
        let known = std::fs::read_to_string(path).expect("the list of causes can be read");
        for name in FACES.iter().chain(RARE_FACES).flat_map(|row| row.causes.iter().chain(row.effects)) {
            assert!(known.lines().any(|line| line == *name), "there is no cause `{name}`");
        }
    }
}
