//! Is every acknowledged record still there at the end?

use trial_model::{event::EventNames, printable::printable, units::TopicPartition};
use trial_scenario::words::{are, grouped, moment};

use super::{Outcome, Requirement, declare, listed};
use crate::{
    findings::Finding,
    found::{Label, Name, Violation},
    losses::{LostRecords, kind_of_cause, loss_of, lost_records},
    scene::Scene,
    state::DiskLoss,
};

declare! {
    requirement(no_loss);
    about "No acknowledged record is lost, even where Kafka permits it: by an unclean election, or when all replicas that have it lose their data. No share group archives a record.";
    needs [Frames Records Audit ProgramWork];
    leads_to [];
    finds RecordsNotMirrored "acknowledged records are missing in a second cluster";
    finds AcknowledgedRecordsLost "acknowledged records are lost";
    finds RecordsGivenUp "a share group gives records up";
}

pub(super) fn look(_: &Requirement, run: Outcome<'_>, names: &dyn EventNames) -> Option<Violation> {
    usual(run, names)
}

pub(super) fn usual(run: Outcome<'_>, names: &dyn EventNames) -> Option<Violation> {
    let scene = run.scene;
    let [lost, unconfirmed] = run.ledger.lost();
    let (losses, silent) = (lost_records(scene, &lost, names), unconfirmed.len() as u64);
    let records: u64 = losses.iter().map(|lost| lost.records).sum();
    let headline = match (records, silent) {
        (0, 0) => return given_up(run),
        (0, silent) => format!("{} lost that were sent with acks=0", are(silent, "record")),
        (records, 0) => format!("{} lost", are(records, "acknowledged record")),
        (records, silent) => {
            format!("{} lost, and {} sent with acks=0", are(records, "acknowledged record"), grouped(silent))
        }
    };
    let violation = Violation::new(Finding::AcknowledgedRecordsLost, headline);
    let Some(first) = lost.first().map(|at| &scene.history.records[*at as usize]) else {
        let first = &scene.history.records[unconfirmed[0] as usize];
        let (value, partition) =
            (scene.history.show(first.value), scene.history.partitions[first.place as usize].id);
        let sent =
            format!("{} to {}, sent at {}", printable(&value), Name(names, partition), moment(first.at.0));
        let why = format!(
            "{} sends with acks=0, so it cannot notice a loss and retry. Set acks=all",
            Name(names, first.node)
        );
        return Some(violation.line(Label::First, sent).line(Label::Client, why));
    };
    let partition = scene.history.partitions[first.place as usize].id;
    let places: Vec<String> = losses
        .iter()
        .map(|LostRecords { partition, first, end, .. }| format!("{partition} @{first}..{end}"))
        .collect();
    let loss = loss_of(scene, partition, first);
    let mut violation = violation
        .in_partition(partition)
        .of_record(first.acked_at)
        .detailed(kind_of_cause(scene, partition, first))
        .by(loss.map(|loss| loss.by.node))
        .line(Label::Lost, listed(&places));
    let mut causes: Vec<&LostRecords> = losses.iter().collect();
    causes.sort_by_key(|lost| lost.at);
    causes.dedup_by_key(|lost| &lost.cause);
    for lost in causes.iter().take(2) {
        violation = violation.line(Label::Cause, lost.cause.clone());
    }
    if let Some(place) = loss.and_then(|loss| loss.lacks).and_then(|_| common_place(scene, partition, names))
    {
        violation = violation.line(Label::Replicas, place);
    }
    let has_failed = loss.is_some_and(|loss| loss.lacks == Some(DiskLoss::Unflushed));
    if has_failed && !scene.setup.writes_back {
        let why = "never: `writeback` is never and no setting does it. Linux writes pages after some 30 s";
        violation = violation.line(Label::Flushed, why.into());
    }
    Some(violation)
}

/// The records that a share group has archived without processing them. They are still in the log.
fn given_up(run: Outcome<'_>) -> Option<Violation> {
    let it = run.clients.groups.iter().find(|it| it.given_up > 0)?;
    let headline = format!("{} archived by {}", are(it.given_up, "record"), it.group);
    let why = "they were rejected, or have reached share.delivery.count.limit".into();
    Some(
        Violation::new(Finding::RecordsGivenUp, headline)
            .of_group(&trial_model::units::GroupId::from(it.group.as_str()))
            .line(Label::Cause, why),
    )
}

/// Where the replicas of a partition are, if they share a rack or may do so, and there are brokers elsewhere.
fn common_place(scene: Scene<'_>, partition: TopicPartition, names: &dyn EventNames) -> Option<String> {
    let setup = scene.setup;
    let replicas = &scene.cluster.partition(partition)?.truth.as_ref()?.replicas;
    if replicas.len() < 2 || replicas.len() >= setup.brokers.len() {
        return None;
    }
    let brokers: Vec<String> = replicas.iter().map(|broker| Name(names, *broker).to_string()).collect();
    let (partition, brokers) = (Name(names, partition), brokers.join(", "));
    if setup.racks.is_empty() {
        return Some(format!("{partition} on {brokers}. No broker.rack keeps them apart"));
    }
    let racks: Vec<_> = replicas.iter().map(|broker| setup.rack(*broker)).collect::<Option<_>>()?;
    let name = &racks[0].name;
    let unknown = if racks.iter().all(|rack| rack.is_known) { "" } else { ". broker.rack does not say so" };
    let is_shared = racks.iter().all(|rack| rack.name == *name);
    is_shared.then(|| format!("{partition} on {brokers}, all in rack {name}{unknown}"))
}

#[cfg(test)]
mod tests {
    use trial_trace::world_event::Phase;

    use super::{INFO, Requirement};
    use crate::testing::*;

    /// The audit reads past the second record and does not find it.
    fn lost(required: &[Requirement]) -> Bench {
        let mut bench = Bench::with("no_panics", |setup| setup.required = required.to_vec()).begun();
        bench.send(P1, 0).send(P1, 1).ack(P1, 0, 0).ack(P1, 1, 1).phase(Phase::Audit);
        bench.send(P9, 0).ack(P9, 0, 1).read(C9, 0, P1, 0).read(C9, 1, P9, 0).finish();
        bench
    }

    #[test]
    fn a_lost_record_stands_against_a_pass_and_fails_a_run_that_requires_it() {
        let bench = lost(&[]);
        assert!(bench.judge.violations().is_empty());
        let [against] = bench.judge.against() else { panic!("one thing stands against a pass") };
        assert_eq!((against.check, against.headline.as_str()), (INFO.name, "1 acknowledged record is lost"));
        let bench = lost(&[Requirement::NoLoss]);
        assert!(bench.judge.against().is_empty());
        let [broken] = bench.judge.violations() else { panic!("the requirement is broken") };
        assert_eq!(
            (broken.check, &broken.headline),
            (INFO.name, &"1 acknowledged record is lost".to_string())
        );
    }
}
