//! Random runs for Apache Kafka's own servers.
//!
//! The start of a server costs as much as ten simulated seconds of its cluster. So one cluster has many features at once,
//! a family of runs shares its start, and most faults restart no server.
//!
//! - `cluster`: the servers, topics and settings of a family.
//! - `clients`: its workload.
//! - `faults`: the faults of one run.

mod clients;
mod cluster;
mod faults;

use std::time::Duration;

use serde_json::json;
use trial_sim::family;

use super::{
    Areas, Dice, Series,
    strategy::{Proposed, Strategy},
};
use crate::scenario::{self, Scenario, file::Kafka};

/// When the runs of a family part, in milliseconds. All clients work by then.
const BRANCH: u64 = 3_000;
/// When the chaos phase ends.
const END: u64 = 25_000;

/// Proposes random runs on a Kafka.
pub struct KafkaClusters {
    pub kafka: Kafka,
    /// The major and minor version with which the servers start.
    pub first_version: (u32, u32),
    /// The areas that every cluster has.
    pub areas: Areas,
    pub series: Series,
}

/// What only some clusters have.
struct Features {
    controllers: u32,
    version: (u32, u32),
    upgrade: bool,
    processor: bool,
    shares: bool,
    security: bool,
    quotas: bool,
    racks: bool,
}

fn ms(millis: u64) -> String {
    format!("{millis}ms")
}

impl KafkaClusters {
    /// The areas that clusters can have if their servers start with this version.
    pub fn areas_of(version: (u32, u32)) -> Vec<&'static str> {
        let always = ["groups", "transactions", "operators", "quotas", "racks", "security"];
        always.into_iter().chain((version >= (4, 2)).then_some("shares")).collect()
    }

    /// Features take turns, so any three families in a row have all.
    fn features(&self, family: u64) -> Features {
        let turn = self.series.base % 6 + family;
        let has = |area: &str, is_its_turn: bool| {
            Self::areas_of(self.first_version).contains(&area)
                && (is_its_turn || self.areas.iter().any(|it| it.name == area))
        };
        Features {
            controllers: if turn % 3 == 2 { 3 } else { 1 },
            version: self.first_version,
            upgrade: self.kafka.upgrade_from.is_some(),
            processor: turn % 2 == 1,
            shares: has("shares", turn.is_multiple_of(2)),
            security: has("security", turn.is_multiple_of(3)),
            quotas: has("quotas", turn.is_multiple_of(3)),
            racks: has("racks", turn % 3 == 2),
        }
    }

    fn draw(&self, index: u64) -> (u64, Scenario) {
        let seed = family::seed_in_small_families(self.series.base, index, Duration::from_millis(BRANCH));
        let features = self.features(index / family::SMALL_FAMILY);
        let of_family = |part| Dice::new(family::trunk_seed(seed), part);
        let text = json!({
            "version": 1,
            "name": "drawn",
            "seed": format!("{seed:#x}"),
            "kafka": self.kafka,
            "topology": cluster::topology(&features, &mut of_family("topology")),
            "workload": clients::workload(&features, &mut of_family("workload")),
            "faults": faults::draw(&features, self.series.base, index, &mut Dice::new(seed, "faults")),
            "phases": { "start": "running", "chaos": ms(END), "settle": "30s" },
        })
        .to_string();
        let loaded = scenario::load(&text, &[]);
        (
            seed,
            loaded.unwrap_or_else(|problems| panic!("the drawn scenario is invalid: {text}\n{problems:#?}")),
        )
    }
}

impl Strategy for KafkaClusters {
    fn propose(&mut self, nth: u64, _seed: u64) -> Proposed {
        let (seed, scenario) = self.draw(self.series.shard.index(nth));
        Proposed { by: "kafka", seed, scenario, watched: false }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::search::fuzz::Shard;

    fn clusters(upgrade_from: Option<&str>) -> KafkaClusters {
        KafkaClusters {
            kafka: Kafka { upgrade_from: upgrade_from.map(String::from), ..Kafka::of(Kafka::MODELLED) },
            first_version: upgrade_from.and_then(Kafka::numbers_of).unwrap_or((4, 3)),
            areas: Areas::default(),
            series: Series { base: 1, shard: Shard::WHOLE, runs: 100 },
        }
    }

    #[test]
    fn kafka_can_play_every_run_also_as_an_upgrade() {
        for from in [None, Some("3.5.2"), Some("4.0.0"), Some("4.3.1")] {
            for index in 0..48 {
                let scenario = clusters(from).draw(index).1;
                assert_eq!(scenario.refused_by_kafka(trial_sim::check::not_judged_on_kafka), []);
                assert_eq!(scenario.faults.iter().any(|it| it.act.name() == "upgrade"), from.is_some());
            }
        }
    }

    #[test]
    fn the_runs_of_a_family_differ_only_in_their_faults() {
        let [first, second, other] = [0, 1, family::SMALL_FAMILY].map(|index| clusters(None).draw(index).1);
        let start = |it: &Scenario| Scenario { faults: Vec::new(), seed: None, ..it.clone() };
        assert_ne!(first.faults, second.faults);
        assert_eq!(start(&first), start(&second));
        assert_ne!(start(&first), start(&other));
    }
}
