//! The evidence that a run lacks because its Kafka does not print a line.

use trial_judge::check::{Gap, Need};
use trial_kafka::Subject;
use trial_scenario::{Scenario, file::Actor};

use super::setup;

/// A gap for each line that a Kafka of the scenario lacks.
pub fn missing_lines(scenario: &Scenario) -> Result<Vec<Gap>, String> {
    let mut all = Vec::new();
    for kafka in setup::installations(scenario, &mut |_| ())?.into_values() {
        for phrase in kafka.missing_phrases()?.into_iter().filter(|it| may_have(scenario, it.subject)) {
            let why = format!("Kafka {} does not print \"{}\"", kafka.version, phrase.words.trim());
            all.push(Gap::new(evidence_of(phrase.subject), why));
        }
    }
    Ok(all)
}

/// Whether a run could have such a line.
fn may_have(scenario: &Scenario, subject: Subject) -> bool {
    let topology = &scenario.topology;
    match subject {
        Subject::Shares => {
            scenario.starts_commands()
                || scenario.workload.iter().any(|it| matches!(it, Actor::ShareConsumer(_)))
        }
        Subject::Access => topology.security.is_some(),
        Subject::Directories => topology
            .node_config
            .values()
            .chain([&topology.broker_config])
            .any(|it| it.contains_key("log.dirs")),
        _ => true,
    }
}

fn evidence_of(subject: Subject) -> Need {
    match subject {
        Subject::Cluster | Subject::Directories => Need::ClusterLines,
        Subject::Shutdowns => Need::ShutdownLines,
        Subject::Segments => Need::SegmentLines,
        Subject::Duplicates => Need::DuplicateLines,
        Subject::Compaction => Need::CompactionLines,
        Subject::Transactions => Need::TransactionLines,
        Subject::Coordinators => Need::CoordinatorLines,
        Subject::Groups => Need::GroupLines,
        Subject::Shares => Need::ShareLines,
        Subject::Access => Need::AccessLines,
        Subject::Throttles => Need::ThrottleLines,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_about_groups_leaves_replication_judged() {
        let gaps = [Subject::Groups, Subject::Coordinators, Subject::Cluster]
            .map(|it| Gap::new(evidence_of(it), ""));
        let off = ["commits_are_fenced", "replicas_agree", "no_panics"]
            .map(|name| gaps.each_ref().map(|gap| gap.blinds(name)));
        assert_eq!(off, [[true, true, true], [false, false, true], [false, false, false]]);
    }
}
