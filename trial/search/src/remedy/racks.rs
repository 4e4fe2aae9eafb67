//! The racks that the faults of a scenario suggest, if its topology has none.

use std::{collections::BTreeSet, time::Duration};

use trial_model::units::NodeId;

use crate::scenario::{
    Scenario,
    file::{Fault, Part},
    values::Selector,
};

/// Faults that begin at most so far apart have a common cause.
const TOGETHER: Duration = Duration::from_secs(1);

/// The most brokers that faults hit together stand in the rack `a`, and the others in `b`. Empty unless several brokers
/// fail together while others do not.
pub(super) fn suggested(scenario: &Scenario) -> Vec<(NodeId, String)> {
    let timed =
        scenario.faults.iter().filter_map(|fault| Some((begins(&scenario.faults, fault)?, brokers(fault))));
    let timed: Vec<(Duration, Vec<u32>)> = timed.collect();
    let from = |first: &Duration| -> BTreeSet<u32> {
        let together = timed.iter().filter(|(at, _)| (*first..=*first + TOGETHER).contains(at));
        together.flat_map(|(_, brokers)| brokers.iter().copied()).collect()
    };
    let all = scenario.topology.brokers;
    let groups = timed.iter().map(|(at, _)| from(at)).filter(|hit| (2..all as usize).contains(&hit.len()));
    let Some(hit) = groups.max_by_key(BTreeSet::len) else { return Vec::new() };
    (1..=all).map(|nth| (NodeId::broker(nth), if hit.contains(&nth) { "a" } else { "b" }.into())).collect()
}

/// When a fault begins, if the scenario says so: at a time, or after a fault that begins at one.
pub(super) fn begins(faults: &[Fault], fault: &Fault) -> Option<Duration> {
    let (mut fault, mut later) = (fault, Duration::ZERO);
    for _ in faults {
        later += fault.when.delay();
        if let Some(at) = fault.when.at {
            return Some(at.0 + later);
        }
        fault = faults.iter().find(|other| Some(&other.id) == fault.when.step.as_ref())?;
    }
    None
}

/// The brokers that a fault names by their numbers. Of a cut, those of its first side.
fn brokers(fault: &Fault) -> Vec<u32> {
    let mut act = fault.act.clone();
    let selectors = act.parts().into_iter().flat_map(|(_, part)| match part {
        Part::Node(node) | Part::Disk(node) => vec![node.clone()],
        Part::Sides(sides, _) => sides.first().cloned().unwrap_or_default(),
        _ => Vec::new(),
    });
    selectors.filter_map(|node| if let Selector::Broker(nth) = node { Some(nth) } else { None }).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn racks(faults: &[(&str, u32)]) -> String {
        let fault = |(when, nth): &(&str, u32)| {
            format!(
                r#"{{ "id": "f{nth}", "when": {{ {when} }}, "do": {{ "crash": {{ "node": "broker-{nth}" }} }} }}"#
            )
        };
        let text = format!(
            r#"{{ "version": 1, "name": "x", "topology": {{ "controllers": 1, "brokers": 4 }},
                 "faults": [{}], "phases": {{ "chaos": "20s" }} }}"#,
            faults.iter().map(fault).collect::<Vec<_>>().join(", ")
        );
        let scenario = crate::scenario::load(&text, &[]).expect("the scenario is valid");
        suggested(&scenario).into_iter().map(|(_, rack)| rack).collect()
    }

    #[test]
    fn brokers_that_fail_together_share_a_rack() {
        let (early, late) = (r#""at": "5s""#, r#""at": "15s""#);
        assert_eq!(racks(&[(early, 1), (r#""step": "f1", "delay": "300ms""#, 3), (late, 4)]), "abab");
        assert_eq!(racks(&[(early, 1), (late, 2)]), "", "single brokers fail");
        assert_eq!(racks(&[(early, 1), (early, 2), (early, 3), (early, 4)]), "", "no broker is elsewhere");
    }
}
