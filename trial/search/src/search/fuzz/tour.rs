//! The `tour` strategy: small clusters for a few seconds, which have one area after the other.
//!
//! Most bugs show in the first run that uses their code. Other strategies draw an area by chance, so some parts of Kafka wait
//! for a hundred runs. A tour has them in turn, and stops a node of each kind.

use serde_json::Value;

use super::{
    area::{Area, groups, transactions},
    dice::Dice,
    draw::{DrawOptions, Shape, cluster_of, with},
    kinds::FaultKind,
    search::Series,
    strategy::{Proposed, Strategy, StrategyKind},
    typed::{ANY_CLIENT, at, crash, fault, power_loss, shutdown},
};
use crate::scenario::{Scenario, values::Selector};

/// The intervals at which an idle or a stuck cluster works, and the timeouts that depend on them, in milliseconds. A run that fails
/// may wait for minutes. With shorter intervals, that wait would cost far more than the run before it.
const SHORTEST: [(&str, u64); 18] = [
    ("broker.heartbeat.interval.ms", 400),
    ("broker.session.timeout.ms", 1_200),
    ("controller.quorum.fetch.timeout.ms", 1_200),
    ("controller.quorum.fetch.max.wait.ms", 500),
    ("metadata.max.idle.interval.ms", 500),
    ("replica.fetch.wait.max.ms", 500),
    ("replica.fetch.backoff.ms", 300),
    ("replica.lag.time.max.ms", 1_000),
    ("log.cleaner.backoff.ms", 500),
    ("fetch.max.wait.ms", 400),
    ("metadata.max.age.ms", 2_000),
    ("retry.backoff.ms", 100),
    ("auto.commit.interval.ms", 500),
    ("heartbeat.interval.ms", 400),
    ("session.timeout.ms", 1_500),
    ("group.consumer.heartbeat.interval.ms", 400),
    ("group.consumer.session.timeout.ms", 1_500),
    ("replica.socket.timeout.ms", 1_000),
];

/// Proposes tours. The position of a run in the whole series decides its areas.
pub struct Tours {
    pub options: DrawOptions,
    pub series: Series,
}

impl Strategy for Tours {
    fn propose(&mut self, nth: u64, seed: u64) -> Proposed {
        let options = with_areas(self.options, self.series.shard.index(nth));
        Proposed { by: StrategyKind::Tour.name(), seed, scenario: draw(seed, options), watched: false }
    }
}

/// Adds the areas of a turn. Each round has every area that brings trouble once, and one run without any. The next round has
/// them with other clients.
fn with_areas(options: DrawOptions, turn: u64) -> DrawOptions {
    let excludes = |one: &Area, other: &Area| one.excludes.iter().any(|(it, _)| it.name == other.name);
    let asked = || Area::ALL.iter().filter(|area| options.has(area));
    let fits = |area: &Area| asked().all(|other| !excludes(area, other) && !excludes(other, area));
    let troubles = Area::ALL.iter().copied().filter(|area| area.brings_trouble() && fits(area));
    let troubles: Vec<Option<&Area>> = [None].into_iter().chain(troubles.map(Some)).collect();
    let (round, place) = (turn / troubles.len() as u64, turn % troubles.len() as u64);
    let clients: &[&Area] = match (round + place) % 4 {
        0 => &[&groups::AREA],
        1 | 3 => &[&groups::AREA, &transactions::AREA],
        _ => &[],
    };
    let added = clients.iter().copied().chain(troubles[place as usize]);
    DrawOptions { areas: added.fold(options.areas, |areas, area| areas.with(area)), ..options }
}

fn draw(seed: u64, options: DrawOptions) -> Scenario {
    let dice = &mut Dice::new(seed, "tour");
    let shape = Shape::tour(&mut Dice::new(seed, "shape"));
    let (scenario, targets) = cluster_of(seed, options, &shape);
    let leader = Selector::Leader(targets.replicated_partition(dice).expect("a drawn cluster has a topic"));
    let mut faults = Vec::new();
    for (nth, node) in (1..).zip([leader, Selector::ActiveController, ANY_CLIENT]) {
        let stop: fn(Selector) -> _ = dice.one(&[crash, power_loss, shutdown]);
        let when = at(dice.between(shape.begins + 500, targets.chaos() - 1_000));
        faults.push(fault(format!("stop{nth}"), when, stop(node), dice.one(&[20, 300, 1_000])));
    }
    let more = dice.between(0, if options.unlimited { 6 } else { 2 });
    faults.extend(targets.chain("t", more, &FaultKind::SINGLE, dice));
    let mut scenario = serde_json::to_value(scenario).expect("a scenario can be written as JSON");
    slow_down(&mut scenario);
    with(Scenario::from_json(&scenario).expect("only numbers have changed"), faults)
}

/// Raises the settings of [`SHORTEST`], wherever they stand.
fn slow_down(value: &mut Value) {
    match value {
        Value::Array(all) => all.iter_mut().for_each(slow_down),
        Value::Object(all) => {
            for (key, shortest) in SHORTEST {
                if let Some(value) = all.get_mut(key)
                    && value.to_string().trim_matches('"').parse().is_ok_and(|it: u64| it < shortest)
                {
                    *value = shortest.into();
                }
            }
            all.values_mut().for_each(slow_down);
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::search::fuzz::{Shard, area::operators};

    fn tours(options: DrawOptions, many: u64) -> Vec<Scenario> {
        let mut tours = Tours { options, series: Series { base: 1, shard: Shard::WHOLE, runs: many } };
        (0..many).map(|nth| tours.propose(nth, trial_sim::nth_seed(1, nth)).scenario).collect()
    }

    #[test]
    fn the_first_round_has_every_area() {
        let round = tours(DrawOptions::default(), 10);
        for area in Area::ALL {
            assert!(round.iter().any(|it| area.fits(it)), "no tour has {}", area.name);
        }
    }

    #[test]
    fn every_area_meets_every_choice_of_clients() {
        let all = (0..40).map(|turn| format!("{:?}", with_areas(DrawOptions::default(), turn).areas));
        assert_eq!(all.collect::<BTreeSet<_>>().len(), 10 * 3);
    }

    #[test]
    fn no_turn_takes_away_an_area_that_the_campaign_asks_for() {
        let all = tours(DrawOptions::default().with_area("operators"), 16);
        assert!(all.iter().all(|it| !it.topology.has_zookeeper()));
        assert!(all.iter().any(|it| operators::AREA.fits(it)));
    }
}
