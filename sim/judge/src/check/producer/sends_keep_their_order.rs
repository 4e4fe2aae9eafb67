//! Are a producer's records in the log in the order in which it sent them? (`BB-nmsend`)

use std::collections::BTreeSet;

use trial_model::units::{NodeId, Offset};

use super::{
    Check, Cited, Finding, Found, Label, Mistake, Name, Scene, Violation,
    acked_records_are_readable::is_binding, declare,
};
use crate::history::SentRecord;

declare! {
    safety(sends_keep_their_order, "BB-nmsend");
    about "Until it restarts, the records of a producer are in a partition in the order in which it sent them, if it is idempotent or has a single request in flight.";
    needs [WholeRun];
    judged_by Check: SendsKeepTheirOrder;
    leads_to [];
    relies_on OwnTopic;
    finds SentInOtherOrder "{node} sent two records of {partition} in the other order" ["earlier" "later"];
}

struct SendsKeepTheirOrder;

impl Check for SendsKeepTheirOrder {
    fn finish(&mut self, scene: Scene<'_>, found: &mut Found) {
        for (place, partition) in scene.history.partitions.iter().enumerate() {
            let known = scene.cluster.partition(partition.id);

            let mut newest: Vec<(NodeId, &SentRecord, u64)> = Vec::new();
            // If a record is in the log several times, the first copy counts.
            let mut seen = BTreeSet::new();
            for (offset, sent) in scene.history.reads(place as u32) {
                if !orders(scene, sent) || !seen.insert((sent.node, sent.nth)) {
                    continue;
                }
                let Some(last) = newest.iter_mut().find(|(node, ..)| *node == sent.node) else {
                    newest.push((sent.node, sent, offset.0));
                    continue;
                };
                if last.1.nth <= sent.nth {
                    (last.1, last.2) = (sent, offset.0);
                    continue;
                }
                // Records of a former process may arrive after those of its successor, which has another producer id.
                // Only transactions would fence them.
                // Without idempotence a retry may write a record twice. The earlier copy may have been deleted or
                // compacted before any consumer read it.
                let idempotent = scene.setup.client(sent.node).is_some_and(|client| client.idempotent);
                let gone_unread = known.is_some_and(|known| {
                    let start = if known.deleted { u64::MAX } else { known.committed_log.start.0 };
                    let mut deleted = 0..last.2.min(start);
                    known.committed_log.cleaned > Offset::ZERO
                        || deleted.any(|offset| scene.history.read(place as u32, Offset(offset)).is_none())
                });
                let had_copy = !idempotent && (gone_unread || sent.acked_at.is_some_and(|at| at.0 < last.2));
                if had_copy || !scene.history.are_of_one_process(last.1, sent) {
                    continue;
                }
                let (before, before_at) = (last.1, last.2);
                let excuse = scene.excuse(|scene| {
                    known.is_some_and(|known| {
                        scene.excuses_move_of(known, sent)
                            || scene.has_replaced(known, Offset(before_at))
                            || scene.excuses_repeat_of(known, sent)
                    }) || scene.excuses_copy_behind(INFO.name, sent, Offset(before_at))
                });
                found.report_unless(excuse, INFO.name, |n| {
                    let is_alone =
                        scene.setup.client(sent.node).is_some_and(|client| client.max_in_flight == 1);
                    let (mistake, decided, but): (_, _, String) = match scene.renumbering_of(sent) {
                        Some(it) => (
                            Mistake::RenumberedOutOfOrder,
                            it,
                            "a later record got the earlier sequence number".into(),
                        ),
                        None if is_alone => (
                            Mistake::SentBeforeAnswer,
                            Cited::sending_of(before, partition.id),
                            "it overtook an earlier record, although max.in.flight.requests.per.connection \
                             is 1"
                                .into(),
                        ),
                        // The leader keeps the order of sequence numbers: `producer_state_matches_log` sees to that.
                        None if idempotent => (
                            Mistake::RenumberedOutOfOrder,
                            Cited::sending_of(sent, partition.id),
                            "a later record got the earlier sequence number".into(),
                        ),
                        None => (
                            Mistake::AppendedOutOfOrder,
                            Cited::append_of(partition.id, offset),
                            format!("its producer had sent it before the record @{before_at}"),
                        ),
                    };
                    let told = |sent: &SentRecord, at: u64| {
                        format!("{} sent {}s, is at @{at}", scene.history.show(sent.value), sent.at)
                    };
                    Violation::new(
                        Finding::SentInOtherOrder,
                        format!(
                            "two records of {} are in {} in the wrong order",
                            Name(n, sent.node),
                            Name(n, partition.id)
                        ),
                    )
                    .in_partition(partition.id)
                    .by(sent.node)
                    .of_record(offset)
                    .mistaken(mistake)
                    .decided(decided)
                    .against(Cited::append_of(partition.id, Offset(before_at)))
                    .told(String::new(), but)
                    .line(Label::Earlier, told(sent, offset.0))
                    .line(Label::Later, told(before, before_at))
                });
            }
        }
    }
}

/// Whether the order of this record is guaranteed.
fn orders(scene: Scene<'_>, sent: &SentRecord) -> bool {
    let Some(client) = scene.setup.client(sent.node) else { return false };
    client.idempotent
        || scene.setup.demands(INFO.name)
        || (client.max_in_flight == 1 && is_binding(scene, sent))
}

#[cfg(test)]
mod tests {
    use trial_trace::world_event::Stop;

    use super::INFO;
    use crate::testing::*;

    #[test]
    fn records_in_the_wrong_order_are_reported() {
        let mut bench = Bench::of(INFO.name);
        bench.send(P1, 0).send(P1, 1).read(C1, 0, P1, 1).read(C1, 1, P1, 0).finish();
        assert_eq!(bench.fired(), 1);
    }

    /// The first record was sent again after its answer was lost, so a copy is behind the second record. A consumer
    /// that starts in the middle reads that copy first.
    #[test]
    fn the_first_copy_of_a_repeated_record_counts() {
        let mut bench = Bench::with(INFO.name, |setup| {
            (setup.clients[0].idempotent, setup.clients[0].max_in_flight) = (false, 1);
        });
        bench.send(P1, 0).send(P1, 1);
        bench.read(C1, 1, P1, 1).read(C1, 2, P1, 0).read(C1, 0, P1, 0).finish();
        assert_eq!(bench.fired(), 0);
    }

    #[test]
    fn the_acknowledged_copy_of_a_repeated_record_counts() {
        for (acked, fired) in [(0, 0), (2, 1)] {
            let mut bench = Bench::with(INFO.name, |setup| {
                (setup.clients[0].idempotent, setup.clients[0].max_in_flight) = (false, 1);
            });
            bench.send(P1, 0).send(P1, 1).ack(P1, 0, acked).ack(P1, 1, 1);
            bench.read(C1, 1, P1, 1).read(C1, 2, P1, 0).finish();
            assert_eq!(bench.fired(), fired);
        }
    }

    /// Compaction may have removed the first copy.
    #[test]
    fn a_repeated_record_in_a_compacted_log_is_not_judged() {
        for (idempotent, fired) in [(false, 0), (true, 1)] {
            let mut bench = Bench::with(INFO.name, |setup| {
                (setup.clients[0].idempotent, setup.clients[0].max_in_flight) = (idempotent, 1);
            });
            bench.send(P1, 0).send(P1, 1).ack(P1, 0, 2).ack(P1, 1, 1).cleans(1, 1);
            bench.read(C1, 1, P1, 1).read(C1, 2, P1, 0).finish();
            assert_eq!(bench.fired(), fired);
        }
    }

    /// DeleteRecords may have removed the first copy before any consumer read it.
    #[test]
    fn a_repeated_record_whose_first_copy_was_deleted_unread_is_not_judged() {
        for (idempotent, deleted, fired) in [(false, 1, 0), (false, 0, 1), (true, 1, 1)] {
            let mut bench = Bench::with(INFO.name, |setup| {
                (setup.clients[0].idempotent, setup.clients[0].max_in_flight) = (idempotent, 1);
            });
            bench.send(P1, 0).send(P1, 1).ack(P1, 0, 2).ack(P1, 1, 1).deletes(1, deleted);
            bench.read(C1, 1, P1, 1).read(C1, 2, P1, 0).finish();
            assert_eq!(bench.fired(), fired, "idempotent: {idempotent}, deleted before {deleted}");
        }
    }

    #[test]
    fn the_first_copy_may_have_gone_unread_with_its_topic() {
        for (all_read, fired) in [(false, 0), (true, 1)] {
            let mut bench = Bench::with(INFO.name, |setup| {
                (setup.clients[0].idempotent, setup.clients[0].max_in_flight) = (false, 1);
            });
            bench.named("orders").replicated(0, 1, 7, &[2, 3]);
            bench.send(P9, 0).send(P1, 0).send(P1, 1).ack(P1, 0, 2).ack(P1, 1, 1);
            if all_read {
                bench.read(C1, 0, P9, 0);
            }
            bench.read(C1, 1, P1, 1).read(C1, 2, P1, 0).deleted().finish();
            assert_eq!(bench.fired(), fired);
        }
    }

    #[test]
    fn a_late_record_of_a_former_process_is_not_judged() {
        let mut bench = Bench::of(INFO.name);
        bench.send(P1, 0).wait(1).stop(P1, Stop::Crash).start(P1).wait(1).send(P1, 1);
        bench.read(C1, 0, P1, 1).read(C1, 1, P1, 0).finish();
        assert_eq!(bench.fired(), 0);
        let mut bench = Bench::of(INFO.name);
        bench.send(P1, 0).send(P1, 1).wait(1).stop(P1, Stop::Crash).start(P1);
        bench.read(C1, 0, P1, 1).read(C1, 1, P1, 0).finish();
        assert_eq!(bench.fired(), 1, "both records are of the former process");
    }

    #[test]
    fn without_idempotence_and_with_many_in_flight_the_order_is_not_judged() {
        let mut bench = Bench::with(INFO.name, |setup| setup.clients[0].idempotent = false);
        bench.send(P1, 0).send(P1, 1).read(C1, 0, P1, 1).read(C1, 1, P1, 0).finish();
        assert_eq!(bench.fired(), 0);
        let mut bench = Bench::of(INFO.name);
        bench
            .send(P1, 0)
            .send(P9, 0)
            .send(P1, 1)
            .read(C1, 0, P9, 0)
            .read(C1, 1, P1, 0)
            .read(C1, 2, P1, 1)
            .finish();
        assert_eq!(bench.fired(), 0);
    }
}
