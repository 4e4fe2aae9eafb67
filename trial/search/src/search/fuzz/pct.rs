//! The `pct` strategy: delays some kinds of messages behind all others.
//!
//! Probabilistic concurrency testing (Burckhardt et al., ASPLOS 2010) gives threads random priorities and
//! changes them at a few random points. It finds any bug that depends on few ordering constraints, with a
//! known probability. Here kinds of messages take the place of threads. A link of low priority is slow during
//! the whole chaos phase. At each change point, one kind of message between two nodes is delayed while
//! everything else goes on. Between the change points a process crashes, pauses or is cut off, since without
//! a failure the order of messages rarely matters. The scenario file lists every delay and fault.

use super::{
    dice::Dice,
    draw::{DrawOptions, cluster, with},
    kinds::FaultKind,
};
use crate::scenario::{
    Scenario,
    file::{Action, Config, Fault},
    values::Setting,
};

/// The failures that make the order of messages matter.
const DISTURBANCES: [FaultKind; 6] = [
    FaultKind::Crash,
    FaultKind::PowerLoss,
    FaultKind::Shutdown,
    FaultKind::Pause,
    FaultKind::Cut,
    FaultKind::ClientRestart,
];

/// Draws the scenario of `seed`. The run uses the same seed.
pub fn draw(seed: u64, options: DrawOptions) -> Scenario {
    let (mut scenario, targets) = cluster(seed, options);
    let dice = &mut Dice::new(seed, "priorities");
    let mut faults: Vec<Fault> = Vec::new();
    let slow: Vec<Fault> =
        (1..=dice.one(&[0, 0, 1, 2, 3])).map(|nth| targets.slow_link(format!("l{nth}"), dice)).collect();
    beat_more_slowly(&mut scenario, &slow);
    let ends = targets.chaos() - 1_000;
    for nth in 1..=dice.between(1, 4) {
        let when = targets.time_between(2_000, ends, dice);
        faults.push(targets.fault(format!("d{nth}"), when, &DISTURBANCES, None, dice));
    }
    for nth in 1..=dice.between(1, 3) {
        // Most change points lie around a failure, usually shortly before it, so that the nodes react to
        // stale information.
        let near = faults.get(dice.below(faults.len() as u64) as usize).filter(|_| dice.below(4) > 0);
        let at = near.and_then(|fault| fault.when.at).map(|at| at.0.as_millis() as u64);
        let when = match at {
            Some(at) => targets.time_between(at.saturating_sub(600), at + 300, dice),
            None => targets.time_between(2_000, ends, dice),
        };
        faults.push(targets.delayed_messages(format!("h{nth}"), when, dice));
    }
    faults.sort_by_key(|fault| fault.when.at);
    let faults =
        slow.into_iter().chain(faults).chain(targets.chain("t", dice.one(&[0, 0, 1]), &DISTURBANCES, dice));
    with(scenario, faults)
}

/// Gives heartbeats time for the slowest link, there and back. A broker whose heartbeats take longer than their interval
/// never serves, as in Kafka, and the run would show little.
fn beat_more_slowly(scenario: &mut Scenario, slow: &[Fault]) {
    let by = slow.iter().filter_map(|fault| match &fault.act {
        Action::SlowLink(it) => Some(it.by.max.0.as_millis() as u64),
        _ => None,
    });
    let Some(slowest) = by.max() else { return };
    let topology = &mut scenario.topology;
    let at_least = |config: &mut Config, key: &str, millis: u64| {
        let now = config.get(key).and_then(|value| value.0.parse().ok()).unwrap_or(0);
        config.insert(key.into(), Setting(millis.max(now).to_string()));
    };
    let interval = 3 * slowest;
    at_least(&mut topology.broker_config, "broker.heartbeat.interval.ms", interval);
    at_least(&mut topology.controller_config, "broker.session.timeout.ms", 3 * interval);
}

#[cfg(test)]
mod tests {
    use trial_sim::nth_seed;

    use super::*;
    use crate::{
        scenario::file::Action,
        search::fuzz::{draw::is_sound, searched},
    };

    #[test]
    fn most_scenarios_delay_some_messages_and_all_can_be_loaded() {
        let many = searched(100, 300);
        let drawn: Vec<Scenario> =
            (0..many).map(|nth| draw(nth_seed(1, nth), DrawOptions::default())).collect();
        assert!(drawn.iter().all(is_sound));
        let delays = |it: &&Scenario| it.faults.iter().any(|fault| matches!(fault.act, Action::Delay(_)));
        assert!(drawn.iter().filter(delays).count() as u64 * 3 > many * 2);
        let slow = |it: &&Scenario| it.faults.iter().any(|fault| fault.id.starts_with('l'));
        assert!(drawn.iter().filter(slow).count() as u64 * 3 > many);
        assert_eq!(draw(7, DrawOptions::default()), draw(7, DrawOptions::default()));
    }
}
