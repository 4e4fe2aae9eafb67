//! Shrinking pass: names nodes by their role, such as `leader:orders-0` instead of `broker-2`.

use trial_sim::Scenario;

use super::{
    mend,
    shrinker::{SEEDS, Shrinker},
};
use crate::scenario::values::{PartitionName, Selector};

/// How many seeds are tried first, to decide whether a candidate is worth runs with all other seeds.
pub const SAMPLE: usize = 10;

/// Replaces numbered nodes by roles (leader, follower, active or standby controller), wherever the scenario then fails
/// with more seeds. Returns how many of the other seeds make `now` fail.
pub fn pass(shrinker: &mut Shrinker<'_>, now: &mut Scenario, mut strength: usize) -> usize {
    for fault in 0..now.faults.len() {
        for position in 0..mend::selectors(&mut now.faults[fault].clone()).len() {
            strength = replace_one(shrinker, now, fault, position, strength);
        }
    }
    strength
}

fn replace_one(
    shrinker: &mut Shrinker<'_>,
    now: &mut Scenario,
    fault: usize,
    position: usize,
    mut strength: usize,
) -> usize {
    let own = mend::selectors(&mut now.faults[fault].clone())[position].clone();
    let base = now.clone();
    for role in roles_of(&base, &own) {
        if strength == SEEDS || shrinker.stopped() {
            break;
        }
        let mut candidate = base.clone();
        *mend::selectors(&mut candidate.faults[fault])[position] = role;
        if let Some(better) = stronger(shrinker, &candidate, strength) {
            (*now, strength) = (candidate, better);
        }
    }
    strength
}

/// The roles that could replace a node's name.
fn roles_of(scenario: &Scenario, own: &Selector) -> Vec<Selector> {
    match own {
        Selector::Broker(_) => {
            let topics = scenario.topology.topics.iter().take(2);
            let names = topics.map(|topic| PartitionName { topic: topic.name.clone(), partition: 0 });
            names.flat_map(|name| [Selector::Leader(name.clone()), Selector::Follower(name)]).collect()
        }
        Selector::Controller(_) => vec![Selector::ActiveController, Selector::StandbyController],
        Selector::ZooKeeper(_) => vec![Selector::ZooKeeperLeader, Selector::ZooKeeperFollower],
        _ => Vec::new(),
    }
}

/// How many of the other seeds make `candidate` fail. `None` if at most `than` do, or if `candidate` passes under its
/// own seed.
pub fn stronger(shrinker: &mut Shrinker<'_>, candidate: &Scenario, than: usize) -> Option<usize> {
    if than >= SEEDS || !shrinker.fails(candidate) {
        return None;
    }
    // Tries a few seeds first. They must fail at least as often as the current scenario does on average.
    shrinker.count(candidate, SAMPLE, (than * SAMPLE / SEEDS).max(1))?;
    shrinker.count(candidate, SEEDS, than + 1)
}
