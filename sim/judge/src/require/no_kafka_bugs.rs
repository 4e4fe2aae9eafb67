//! Does the run get by without the known bugs of Kafka?

use trial_model::event::EventNames;

use super::{Outcome, Requirement, declare, no_excuse};
use crate::{
    findings::Finding,
    found::{Label, Violation},
};

declare! {
    requirement(no_kafka_bugs);
    about "No known bug of Kafka 4.3.1 does harm, and no check needs an excuse with which Kafka breaks a promise (`trial list excuses`).";
    leads_to [];
    finds KafkaElectsEmptyReplica "Kafka elects a replica that it has deleted";
    finds KafkaElectsLaggingReplica "Kafka elects a follower that its leader has not waited for";
    finds KafkaElectsNoLeader "Kafka never elects a leader again";
    finds KafkaWritesAgain "Kafka writes renumbered records twice or out of order"
        as RenumberedAppended at [RecordsRenumbered] but "the log had some of these records already";
    finds KafkaMovesElsewhere "Kafka ends a move with other replicas than were asked for";
    finds KafkaNeverEndsMove "Kafka never ends a move";
    finds KafkaBreaksPromise "Kafka breaks a promise: {detail}";
}

pub(super) fn look(_: &Requirement, run: Outcome<'_>, names: &dyn EventNames) -> Option<Violation> {
    usual(run, names).or_else(|| {
        let worst = no_excuse::worst(run.excused.iter().filter(|it| it.excuse.is_bug))?;
        Some(Violation {
            check: INFO.name,
            finding: Finding::KafkaBreaksPromise,
            ..no_excuse::violation(worst)
        })
    })
}

pub(super) fn usual(run: Outcome<'_>, _: &dyn EventNames) -> Option<Violation> {
    let all = run.scene.kafka_bugs();
    let (first, others) = all.split_first()?;
    let evidence =
        |is_seen| if is_seen { "seen on Kafka 4.3.1" } else { "by the source of Kafka 4.3.1, not confirmed" };
    let mut violation = Violation::new(first.finding, format!("Kafka breaks a promise here: {}", first.what))
        .in_partition(first.partition)
        .of_record(first.offset)
        .line(Label::Cause, first.why.clone())
        .line(Label::Kafka, evidence(first.is_seen).into());
    for other in others.iter().take(3) {
        violation = violation.line(Label::Another, format!("{} ({})", other.what, evidence(other.is_seen)));
    }
    if let Some(more) = others.len().checked_sub(3).filter(|more| *more > 0) {
        violation = violation.line(Label::Another, format!("and {more} more"));
    }
    Some(violation)
}
