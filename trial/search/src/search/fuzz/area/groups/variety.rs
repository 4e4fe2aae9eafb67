//! Gives some groups members of both protocols, and lets some members subscribe to a pattern.

use super::{SUBSCRIBE, UNSUBSCRIBE, step, use_modern_protocol};
use crate::{
    scenario::{
        Scenario,
        file::{Actor, Consumer},
    },
    search::fuzz::{
        dice::Dice,
        draw::Shape,
        typed::{Settings, members},
    },
};

/// One in this many clusters with groups has a group with both protocols.
const MIXED_ONE_IN: u64 = 4;
/// One in this many has patterns.
const PATTERNS_ONE_IN: u64 = 4;

/// Each matches `orders`, and no other drawn topic.
const PATTERNS: [&str; 6] = [
    "ord.*",
    "(orders|none)",
    "^[m-p]r\\w+s$",
    "o[^x]{3,4}s?",
    "(?i)ORDERS",
    "(?:or)(?P<rest>[[:lower:]]+)\\d*",
];

pub fn add(scenario: &mut Scenario, shape: &Shape, dice: &mut Dice) {
    let (is_mixed, has_patterns) = (dice.one_in(MIXED_ONE_IN), dice.one_in(PATTERNS_ONE_IN));
    let first = members(scenario).next().cloned();
    if let Some(first) = first.filter(|_| is_mixed) {
        scenario.workload.push(Actor::Consumer(of_other_protocol(first, shape, dice)));
    }
    for member in members(scenario).filter(|it| has_patterns && it.topic.is_some()) {
        (member.topic, member.pattern) = (None, Some(dice.one(&PATTERNS).into()));
    }
}

/// A member that comes and goes, so that its group changes from one protocol to the other while it runs (KIP-848).
fn of_other_protocol(mut member: Consumer, shape: &Shape, dice: &mut Dice) -> Consumer {
    let config = &mut member.config;
    if config.is("group.protocol", "consumer") {
        config.retain(|key, _| !key.starts_with("group."));
        config.set("session.timeout.ms", dice.one(&[1_500, 3_000]));
        config.set("heartbeat.interval.ms", 100);
        config.set("partition.assignment.strategy", dice.one(&["range", "cooperative-sticky"]));
    } else {
        use_modern_protocol(config, dice);
    }
    let (mut steps, mut at) = (Vec::new(), dice.one(&[1, shape.begins + 1_000]));
    while at < shape.chaos * 1_000 - 1_000 {
        let returns = at + dice.between(200, 3_000);
        steps.extend([step(at, UNSUBSCRIBE), step(returns.min(shape.chaos * 1_000 - 500), SUBSCRIBE)]);
        at = returns + dice.between(500, 4_000);
    }
    let instance = member.instance.as_ref().map(|_| "other".into());
    Consumer { name: "other".into(), count: dice.between(1, 2) as u32, instance, steps, ..member }
}

#[cfg(test)]
mod tests {
    use trial_model::client::pattern::Pattern;
    use trial_sim::nth_seed;

    use super::*;
    use crate::search::fuzz::draw::{DrawOptions, cluster};

    #[test]
    fn some_groups_have_both_protocols_or_a_pattern() {
        let (mut mixed, mut with_pattern) = (0, 0);
        for index in 0..80 {
            let mut scenario = cluster(nth_seed(1, index), DrawOptions::default().with_area("groups")).0;
            let group: Vec<_> =
                members(&mut scenario).filter(|it| it.group.as_deref() == Some("group")).collect();
            let modern = group.iter().filter(|it| it.config.is("group.protocol", "consumer")).count();
            mixed += u32::from((1..group.len()).contains(&modern));
            with_pattern += u32::from(group.iter().any(|it| it.pattern.is_some()));
        }
        assert!(mixed > 8 && with_pattern > 8, "{mixed} {with_pattern}");
        for pattern in PATTERNS.map(|it| Pattern(it.into())) {
            assert_eq!(["orders", "clicks", "scratch"].map(|it| pattern.fits(it)), [true, false, false]);
        }
    }
}
