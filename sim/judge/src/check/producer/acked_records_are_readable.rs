//! Can every acknowledged record be read? (`BB-lost`)

use trial_model::{event::EventNames, protocol::produce::Acks, units::NodeId};
use trial_trace::world_event::Phase;

use super::{Check, Finding, Found, Label, Name, Scene, Violation, declare};
use crate::history::{Partition, SendOutcome, SentRecord};

declare! {
    safety(acked_records_are_readable, "BB-lost");
    about "Every consumer that reads past the offset of a record acknowledged with acks=all reads that record, unless retention, compaction or DeleteRecords removed it, or an unclean election or lost disks that Kafka permits.";
    needs [Records WholeRun Audit];
    judged_by Check: AckedRecordsAreReadable;
    leads_to [acked_offset_holds_the_record acked_records_are_read no_skipped_records
        groups_process_every_record];
    finds AckedRecordGone "an acknowledged record is gone" ["lost" "acked" "gone" "seen"];
}

struct AckedRecordsAreReadable;

impl Check for AckedRecordsAreReadable {
    fn finish(&mut self, scene: Scene<'_>, found: &mut Found) {
        let binding = scene.history.records.iter().filter(|sent| is_binding(scene, sent)).count();
        for sent in scene.history.records.iter().filter(|sent| is_lost(scene, sent)) {
            let partition = &scene.history.partitions[sent.place as usize];
            let excuse = scene.excuse(|scene| scene.excuses_loss_of(INFO.name, sent));
            found.report_unless(excuse, INFO.name, |n| tell(scene, partition, sent, binding, n));
        }
    }
}

/// Whether a record must not be lost: it was acknowledged with acks=all, or the scenario demands this check of every
/// producer.
pub(crate) fn is_binding(scene: Scene<'_>, sent: &SentRecord) -> bool {
    let lesson = scene.setup.demands(INFO.name);
    sent.outcome == SendOutcome::Acked
        && sent.acked_at.is_some()
        && scene.setup.client(sent.node).is_some_and(|client| client.acks == Acks::All || lesson)
}

/// Whether an acknowledged record is proven lost.
///
/// The audit reads every partition from its start. A record that it has passed and not read is lost. Without an audit,
/// some consumer must have read past the record's offset, and no consumer may have read the record.
pub(crate) fn is_lost(scene: Scene<'_>, sent: &SentRecord) -> bool {
    if !is_binding(scene, sent) {
        return false;
    }
    let partition = &scene.history.partitions[sent.place as usize];
    let Some(offset) = sent.acked_at.filter(|offset| !scene.is_deleted(partition.id, *offset)) else {
        return false;
    };

    if partition.was_audited(offset) {
        return scene.is_missing(sent);
    }
    // Reads from before a permitted loss prove nothing about the log after it. For records acknowledged after the
    // audit began only the audit counts: other consumers may have started behind them.
    let lost = scene.cluster.partition(partition.id).is_some_and(|known| known.has_lost_records());
    let (phase, since) = scene.cluster.phase;
    let late = phase == Phase::Audit && sent.told >= since;
    // Consumers with `isolation.level=read_committed` skip records of transactions that were not committed.
    let history = scene.history;
    let passed = history.was_passed(sent.place, offset)
        || (history.is_for_all(sent) && history.was_passed_as_committed(sent.place, offset));
    sent.read_at.is_none() && !lost && !late && passed
}

fn tell(
    scene: Scene<'_>,
    partition: &Partition,
    sent: &SentRecord,
    binding: usize,
    n: &dyn EventNames,
) -> Violation {
    let offset = sent.acked_at.unwrap_or_default();
    let value = scene.history.show(sent.value);
    let known = scene.cluster.partition(partition.id);
    let lost =
        format!("{} @{offset}  value {value}  1 of {binding} acknowledged records", Name(n, partition.id));
    let by = known.and_then(|known| known.leaderships.iter().rev().find(|led| led.at <= sent.told));
    let acks = match scene.setup.client(sent.node).map(|client| client.acks) {
        Some(Acks::None) => "0",
        Some(Acks::Leader) => "1",
        Some(Acks::All) | None => "all",
    };
    let acked = match by {
        Some(by) => format!(
            "{}s  {}, leader epoch {}, acks={acks} → {}",
            sent.told,
            Name(n, by.node),
            by.epoch,
            Name(n, sent.node)
        ),
        None => format!("{}s  acks={acks} → {}", sent.told, Name(n, sent.node)),
    };
    let gone = known.and_then(|known| {
        let shorter = known.leaderships.iter().find(|led| led.at >= sent.told && led.log_end <= offset);
        let shorter = shorter.map(|led| {
            format!(
                "{}s  {} became leader in epoch {}, its log ends at {}",
                led.at,
                Name(n, led.node),
                led.epoch,
                led.log_end
            )
        });
        shorter.or_else(|| {
            let loss = known.losses.iter().find(|loss| loss.from <= offset && offset < loss.to)?;
            let word = if loss.unclean { " by an unclean election" } else { "" };
            Some(format!(
                "{}s  {} became leader in epoch {}{word}, without @{}..{}",
                loss.by.at,
                Name(n, loss.by.node),
                loss.by.epoch,
                loss.from,
                loss.to
            ))
        })
    });
    let lossy = known.map_or(0, |known| known.lossy_restarts);
    let gone = gone.unwrap_or_else(|| match lossy {
        _ if known.is_some_and(|it| it.is_damaged_at(offset, sent.at)) => {
            "a damaged file of its leader lost it".into()
        }
        0 => "no election and no restart lost it".into(),
        lossy => format!("no election lost it, but {lossy} restarts lost records on disk"),
    });
    let other = scene.history.read(sent.place, offset).and_then(|at| scene.history.records.get(at as usize));
    let reader = auditor(scene).map_or("a consumer".into(), |node| Name(n, node).to_string());
    let seen = match other.filter(|other| other.value != sent.value) {
        Some(other) => format!("{reader} read @{offset} = {}", scene.history.show(other.value)),
        None => {
            format!("{reader} read up to {}", partition.audited_to.max(scene.history.read_end(sent.place)))
        }
    };
    Violation::new(Finding::AckedRecordGone, "an acknowledged record is gone")
        .in_partition(partition.id)
        .of_record(offset)
        .line(Label::Lost, lost)
        .line(Label::Acked, acked)
        .line(Label::Gone, gone)
        .line(Label::Seen, seen)
}

fn auditor(scene: Scene<'_>) -> Option<NodeId> {
    let consumer = |client: &&super::ClientInfo| client.auditor && client.kind == super::ClientKind::Consumer;
    scene.setup.clients.iter().find(consumer).map(|client| client.node)
}

#[cfg(test)]
mod tests {
    use trial_model::event::{Event, LogStartReason, SeekReason};
    use trial_model::units::{Offset, TopicId, TopicPartition};

    use super::{Acks, INFO};
    use crate::testing::*;

    fn three_sent() -> Bench {
        let mut bench = Bench::of(INFO.name);
        bench.send(P1, 0).send(P1, 1).send(P1, 2).ack(P1, 0, 0).ack(P1, 1, 1);
        bench
    }

    #[test]
    fn an_acknowledged_record_that_readers_skip_is_lost() {
        let mut bench = three_sent();
        bench.read(C1, 0, P1, 0).read(C1, 2, P1, 2).finish();
        assert_eq!(bench.fired(), 1);
        assert_eq!(bench.judge.violations()[0].lines.len(), 4);
    }

    #[test]
    fn a_record_that_is_gone_at_the_audit_is_lost_although_it_was_read_before() {
        let mut bench = three_sent();
        bench.read(C1, 0, P1, 0).read(C1, 1, P1, 1).send(P9, 0).ack(P9, 0, 1);
        bench.read(C9, 0, P1, 0).read(C9, 1, P9, 0).finish();
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn acks_1_is_judged_only_if_the_scenario_demands_it() {
        for (demanded, fired) in [(None, 0), (Some(INFO.name), 1)] {
            let mut bench = Bench::with(INFO.name, |setup| {
                setup.demanded = demanded.map(Into::into).into_iter().collect();
                setup.clients[0].acks = Acks::Leader;
            });
            bench.send(P1, 0).send(P1, 1).send(P1, 2).ack(P1, 0, 0).ack(P1, 1, 1).ack(P1, 2, 2);
            bench.read(C1, 0, P1, 0).read(C1, 2, P1, 2).finish();
            assert_eq!(bench.fired(), fired);
        }
    }

    #[test]
    fn a_consumer_that_starts_behind_a_record_proves_nothing() {
        let mut bench = three_sent();
        bench.read(C1, 2, P1, 2).finish();
        assert_eq!(bench.fired(), 0);
    }

    #[test]
    fn two_consumers_before_and_behind_a_record_prove_nothing() {
        for (stood_at, fired) in [(2, 0), (1, 1)] {
            let mut bench = three_sent();
            let to = Offset(stood_at);
            let moved = Event::PositionMoved { partition: P, from: None, to, why: SeekReason::Asked };
            bench.read(C1, 0, P1, 0).say(C1, moved).read(C1, 2, P1, 2).finish();
            assert_eq!(bench.fired(), fired);
        }
    }

    #[test]
    fn an_auditor_with_a_position_from_a_deleted_topic_proves_nothing_before_it() {
        let former = TopicPartition::new(TopicId(99), P.partition);
        for (again, fired) in [(true, 0), (false, 1)] {
            let mut bench = Bench::of(INFO.name);
            let (name, at) = ("orders".into(), Offset(90));
            if again {
                bench.say(c(1), Event::TopicCreated { topic: former.topic, name, at, active: true });
            }
            bench.named("orders").send(P1, 0).send(P9, 0).ack(P1, 0, 0).ack(P9, 0, 1);
            bench.read(C9, 1, P9, 0).finish();
            assert_eq!(bench.fired(), fired);
        }
    }

    #[test]
    fn unacknowledged_unread_or_deleted_records_are_not_lost() {
        let mut bench = three_sent();
        // No consumer has read past the second record, and the third was never acknowledged.
        bench.read(C1, 0, P1, 0).finish();
        assert_eq!(bench.fired(), 0);
        let mut bench = three_sent();
        let why = LogStartReason::DeleteRecords;
        bench.say(b(1), Event::LogStartMoved { partition: P, from: Offset(0), to: Offset(2), why });
        bench.read(C9, 2, P1, 2).finish();
        assert_eq!(bench.fired(), 0);
    }
}
