//! Tells how a scenario reaches a goal that a run has missed.

use trial_model::units::NodeId;
use trial_sim::simulate::{broker_config, controller_config};

use super::{
    Summary,
    summary::{INTERRUPTED, NOTHING_ACKNOWLEDGED},
};
use crate::scenario::{Scenario, file::Topology};

/// At most this many missed goals are explained.
const EXPLAINED: usize = 3;

/// The node whose configuration decides how long something takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Decider {
    Broker,
    Controller,
    /// No time matters.
    Nothing,
}

/// What makes an event happen: the event, the advice for the author of the scenario, and the time that must pass, as a
/// node's configuration key.
const CAUSES: &[(&str, &str, Decider, &str)] = {
    use Decider::{Broker, Controller, Nothing};
    &[
        (
            "leader.elected",
            "crash the leader of a partition or isolate it",
            Controller,
            "broker.session.timeout.ms",
        ),
        ("broker.fenced", "crash a broker or isolate it", Controller, "broker.session.timeout.ms"),
        ("isr.shrink", "pause a follower or isolate it from its leader", Broker, "replica.lag.time.max.ms"),
        (
            "isr.expand",
            "early in the run, pause a follower or isolate it from its leader",
            Broker,
            "replica.lag.time.max.ms",
        ),
        (
            "controller.elected",
            "crash `controller:active` or isolate it",
            Controller,
            "controller.quorum.fetch.timeout.ms",
        ),
        (
            "quorum.elected",
            "crash `controller:active` or isolate it",
            Controller,
            "controller.quorum.fetch.timeout.ms",
        ),
        (
            "quorum.resign",
            "isolate `controller:active` from the other controllers",
            Controller,
            "controller.quorum.fetch.timeout.ms",
        ),
        ("node.crash", "add a fault with `crash`", Nothing, ""),
        ("node.pause", "add a fault with `pause`", Nothing, ""),
        ("node.resume", "add a fault with `pause` that ends", Nothing, ""),
        ("node.start", "let a node crash and come back: `crash` with `for`", Nothing, ""),
        ("node.halt", "add a fault with `shutdown`, `full_disk` or `disk_error`", Nothing, ""),
        ("broker.leaving", "add a fault with `shutdown` of a broker", Nothing, ""),
        ("disk.fail", "add a fault with `disk_error` or `full_disk`", Nothing, ""),
        ("log.recover", "let a broker crash and come back: `crash` with `for`", Nothing, ""),
        (
            "log.truncate",
            "let a leader crash with records that its followers lack: isolate it from them first",
            Nothing,
            "",
        ),
        ("log.start", "set a short `retention.ms`, or delete records with an admin client", Nothing, ""),
        ("log.roll", "set a small `segment.bytes`, or send more", Nothing, ""),
        ("log.cleaned", "set `cleanup.policy` to compact, and a short `log.cleaner.backoff.ms`", Nothing, ""),
        (
            "produce.retry",
            "`drop` PRODUCE responses, or crash the leader while a producer sends to it",
            Nothing,
            "",
        ),
        ("produce.duplicate", "`drop` PRODUCE responses to an idempotent producer", Nothing, ""),
        (
            "produce.fail",
            "let a partition be without a leader for longer than the producer's `delivery.timeout.ms`",
            Nothing,
            "",
        ),
        (
            "group.rebalance",
            "let a member come or go, or pause it for longer than its `session.timeout.ms`",
            Nothing,
            "",
        ),
        ("member.lost", "pause a member of the group for longer than its `session.timeout.ms`", Nothing, ""),
        ("commit.fail", "pause a member of the group for longer than its `session.timeout.ms`", Nothing, ""),
        ("group.load", "crash `coordinator:GROUP`, so that another broker takes over", Nothing, ""),
        ("consume.truncated", "let an unclean election lose records that the consumer has read", Nothing, ""),
    ]
};

/// How to get a conclusive run, a sentence for each line. Empty if the reason for the result needs no advice.
pub fn advice(summary: &Summary, scenario: &Scenario) -> Vec<String> {
    if summary.because.as_deref() == Some(INTERRUPTED) {
        return Vec::new();
    }
    if summary.interrupted {
        return vec!["to have the whole run judged, give its scenario.json to `trial run`".into()];
    }
    if let Some(until) = summary.until.filter(|until| summary.ended >= until.nanos()) {
        return vec![format!("to have the whole run judged, leave out --until {until}")];
    }
    let missed: Vec<&str> = summary
        .goals
        .iter()
        .filter(|goal| goal.seen < goal.at_least)
        .map(|goal| goal.event.as_str())
        .collect();
    let mut lines: Vec<String> =
        missed.iter().filter_map(|event| cause(event, &scenario.topology)).take(EXPLAINED).collect();
    if !missed.is_empty() {
        lines.push("another seed or random faults may reach it, too: --seed random, --nemesis light".into());
    } else if summary.because.as_deref() == Some(NOTHING_ACKNOWLEDGED) {
        lines.push("to see the brokers' responses, run it with --only produce.answer".into());
    }
    lines
}

/// What makes an event happen in a cluster with this configuration.
fn cause(event: &str, topology: &Topology) -> Option<String> {
    let (_, act, decider, key) = CAUSES.iter().find(|(known, ..)| *known == event)?;
    let millis = match decider {
        Decider::Broker => broker_config(topology, NodeId::broker(1)).get(key),
        Decider::Controller => controller_config(topology, NodeId::controller(1)).get(key),
        Decider::Nothing => None,
    };
    let longer = millis.map(|millis| format!(" for longer than {key}, {millis} ms here"));
    Some(format!("for {event}, {act}{}", longer.unwrap_or_default()))
}

#[cfg(test)]
mod tests {
    use trial_model::config::{BrokerConfig, ConsumerConfig, ControllerConfig, ProducerConfig, TopicConfig};

    use super::*;
    use crate::scenario::values::TriggerKind;

    #[test]
    fn causes_name_events_faults_and_keys_that_exist() {
        let schema = crate::scenario::schema();
        for (event, act, decider, key) in CAUSES {
            assert!(event.parse::<TriggerKind>().is_ok(), "{event}");
            let known = match decider {
                Decider::Broker => BrokerConfig::default().get(key).is_some(),
                Decider::Controller => ControllerConfig::default().get(key).is_some(),
                Decider::Nothing => key.is_empty(),
            };
            assert!(known, "{event}: {key}");
            for word in act.split('`').skip(1).step_by(2) {
                let of_clients = ProducerConfig::default().get(word).or(ConsumerConfig::default().get(word));
                let of_servers = TopicConfig::default().get(word).or(BrokerConfig::default().get(word));
                let is_selector = word.contains(':');
                let is_known = of_clients.or(of_servers).is_some() || schema.contains(&format!("\"{word}\""));
                assert!(is_selector || is_known, "{event}: {word}");
            }
        }
    }
}
