//! The `corpus` strategy: varies scenarios that once found a bug.
//!
//! A schedule of faults that once failed a check brings a cluster into a rare state, and a rare state often
//! hides more than one bug. Fuzzers such as AFL start from a corpus of interesting inputs for the same
//! reason. Each kept scenario is run with other seeds, with a few faults changed, or with its faults in
//! another cluster.

use std::{sync::Arc, time::Duration};

use trial_model::time::Instant;

use super::{
    area::Area,
    coverage::Moment,
    dice::Dice,
    draw::{DrawOptions, cluster, draw, is_sound, safety, with},
    faults::FaultTargets,
    mutate::mutant,
    search::Series,
    strategy::{Proposed, Strategy},
};
use crate::scenario::{
    Scenario,
    file::{Actor, Config},
    values::{Seed, Setting, Span},
};
use crate::search::written_out;

/// The least settle phase of a varied scenario. A shrunk scenario has only the time that it needed itself,
/// and its variations may need more.
const SETTLE: Span = Span::millis(120_000);

/// Shorter group timeouts for varied scenarios. Shrinking removes settings, so kept scenarios run with
/// Kafka's defaults: the coordinator waits minutes for a dead member, and a member waits minutes for a lost
/// JoinGroup response. That is longer than the settle phase. `max.poll.interval.ms` becomes 30 s and not less,
/// because with `per_record` one poll may take some seconds.
const BROKER_TIMEOUTS: [(&str, &str); 3] = [
    ("group.min.session.timeout.ms", "500"),
    ("group.consumer.session.timeout.ms", "3000"),
    ("group.consumer.heartbeat.interval.ms", "300"),
];
const MEMBER_TIMEOUTS: [(&str, &str); 1] = [("max.poll.interval.ms", "30000")];
const CLASSIC_MEMBER_TIMEOUTS: [(&str, &str); 2] =
    [("session.timeout.ms", "3000"), ("heartbeat.interval.ms", "300")];

/// Scenarios that once found a bug or reached something new, each with its seed.
#[derive(Clone, Debug, Default)]
pub struct Corpus {
    kept: Arc<[KeptScenario]>,
}

#[derive(Clone, Debug)]
struct KeptScenario {
    scenario: Scenario,
    /// Whether it was already run unchanged in this campaign.
    known: bool,
}

impl Corpus {
    /// Makes a corpus of `kept`. Leaves out scenarios with planted bugs and scenarios that are expected to
    /// fail. Drops the goals, which hold only under the scenario's own seed.
    pub fn of(kept: impl IntoIterator<Item = Scenario>) -> Corpus {
        let passes = |it: &Scenario| it.plant.is_empty() && it.expect.violated().is_empty();
        let kept = kept.into_iter().filter(passes).map(prepared);
        Corpus { kept: kept.map(|scenario| KeptScenario { scenario, known: false }).collect() }
    }

    /// Marks all scenarios as run already, so that the strategy proposes variations only.
    pub fn known(self) -> Corpus {
        Corpus { kept: self.kept.iter().map(|it| KeptScenario { known: true, ..it.clone() }).collect() }
    }

    /// This corpus followed by another one.
    pub fn and(self, other: Corpus) -> Corpus {
        Corpus { kept: self.kept.iter().chain(other.kept.iter()).cloned().collect() }
    }

    /// The scenarios.
    pub fn scenarios(&self) -> impl Iterator<Item = &Scenario> {
        self.kept.iter().map(|it| &it.scenario)
    }

    /// Whether the corpus has no scenario.
    pub fn is_empty(&self) -> bool {
        self.kept.is_empty()
    }

    /// The scenarios that fit `options`, with the checks and the wire format that it asks for.
    fn fitting(&self, options: DrawOptions) -> Vec<KeptScenario> {
        let fits =
            |it: &&KeptScenario| Area::ALL.iter().all(|area| !options.has(area) || area.fits(&it.scenario));
        let changed = |it: &KeptScenario| {
            let mut it = it.clone();
            if options.unlimited {
                it.scenario.properties = safety();
            }
            if options.wire {
                it.scenario.wire = Some(true);
            }
            it
        };
        self.kept.iter().filter(fits).map(changed).collect()
    }
}

/// Removes what a corpus does not need: the link to the schema, the description, the origin, and goals that hold only
/// under the scenario's own seed.
pub fn prepared(mut scenario: Scenario) -> Scenario {
    scenario.properties.retain(|property| property.event.is_none());
    (scenario.schema, scenario.about, scenario.origin) = (None, None, None);
    scenario
}

/// Proposes each kept scenario unchanged first, in random order, then variations of them under other seeds.
/// With an empty corpus it draws clusters as `swarm` does.
pub struct CorpusStrategy {
    options: DrawOptions,
    kept: Vec<Scenario>,
    /// Indices into `kept` of the scenarios still to be run unchanged; the last is next.
    waiting: Vec<usize>,
}

impl CorpusStrategy {
    /// The strategy for one shard of a series. The shards divide the unchanged scenarios among themselves.
    pub fn new(options: DrawOptions, corpus: &Corpus, series: Series) -> CorpusStrategy {
        let kept = corpus.fitting(options);
        let dice = &mut Dice::new(series.base, "corpus/order");
        let mut order: Vec<usize> = (0..kept.len()).collect();
        for nth in (1..order.len()).rev() {
            order.swap(nth, dice.below(nth as u64 + 1) as usize);
        }
        let mine =
            |(position, _): &(usize, usize)| *position as u64 % series.shard.of == series.shard.nth - 1;
        let mine = order.into_iter().enumerate().filter(|it| !kept[it.1].known && mine(it));
        let waiting = mine.map(|(_, kept)| kept).collect();
        CorpusStrategy { options, kept: kept.into_iter().map(|it| it.scenario).collect(), waiting }
    }

    fn random_kept(&self, dice: &mut Dice) -> Option<&Scenario> {
        self.kept.get(dice.below(self.kept.len() as u64) as usize)
    }

    fn variation(&self, seed: u64, dice: &mut Dice) -> Option<Scenario> {
        let (kept, other) = (self.random_kept(dice)?, self.random_kept(dice)?);
        let mut varied = match dice.below(4) {
            0 | 1 => written_out(kept, seed),
            2 => {
                let at =
                    Duration::from_millis(dice.between(1_000, FaultTargets::of(kept).chaos().max(1_001)));
                let moment = Moment { feature: 0, at: Instant::ZERO + at, event: None };
                mutant(&written_out(kept, seed), moment, other, dice)
            }
            // The same faults in another cluster.
            _ => return Some(with(cluster(seed, self.options).0, kept.faults.iter().cloned())),
        };
        varied.phases.settle = varied.phases.settle.max(SETTLE);
        let soon = with_short_timeouts(&varied);
        Some(if is_sound(&soon) { soon } else { varied })
    }
}

/// The scenario with short group timeouts wherever it sets none itself.
fn with_short_timeouts(scenario: &Scenario) -> Scenario {
    fn set(config: &mut Config, keys: &[(&str, &str)]) {
        for (key, value) in keys {
            config.entry((*key).into()).or_insert_with(|| Setting((*value).into()));
        }
    }
    let mut soon = scenario.clone();
    let members = soon.workload.iter_mut().filter_map(|actor| match actor {
        Actor::Consumer(it) if it.group.is_some() => Some(it),
        _ => None,
    });
    let mut any = false;
    for member in members {
        any = true;
        set(&mut member.config, &MEMBER_TIMEOUTS);
        if member.config.get("group.protocol").is_none_or(|it| it.0 != "consumer") {
            set(&mut member.config, &CLASSIC_MEMBER_TIMEOUTS);
        }
    }
    if any {
        set(&mut soon.topology.broker_config, &BROKER_TIMEOUTS);
    }
    soon
}

impl Strategy for CorpusStrategy {
    fn propose(&mut self, _nth: u64, seed: u64) -> Proposed {
        let (mut scenario, seed) = if let Some(nth) = self.waiting.pop() {
            let kept = &self.kept[nth];
            let seed = kept.seed.unwrap_or(Seed(1)).0;
            (written_out(kept, seed), seed)
        } else {
            let varied = self.variation(seed, &mut Dice::new(seed, "corpus"));
            (varied.unwrap_or_else(|| draw(seed, self.options)), seed)
        };
        scenario.seed = Some(Seed(seed));
        Proposed { by: "corpus", seed, scenario, watched: false }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use trial_sim::nth_seed;

    use super::*;
    use crate::{
        scenario::{self, file::Property, values::BugName},
        search::fuzz::{Shard, draw::is_sound},
    };

    fn kept(many: u64) -> Vec<Scenario> {
        (0..many).map(|nth| draw(nth_seed(5, nth), DrawOptions::default())).collect()
    }

    fn series(nth: u64, of: u64) -> Series {
        Series { base: 9, shard: Shard { nth, of }, runs: 1_000 }
    }

    fn proposed(varied: &mut CorpusStrategy, many: u64) -> Vec<(u64, Scenario)> {
        let all = (0..many).map(|nth| varied.propose(nth, nth_seed(9, nth)));
        all.map(|it| (it.seed, it.scenario)).collect()
    }

    #[test]
    fn each_scenario_is_run_unchanged_by_one_shard_and_then_all_are_varied() {
        let corpus = Corpus::of(kept(7));
        let parts = (1..=3).flat_map(|nth| {
            let mut part = CorpusStrategy::new(DrawOptions::default(), &corpus, series(nth, 3));
            let share = if nth == 1 { 3 } else { 2 };
            proposed(&mut part, share)
        });
        let as_it_is: BTreeSet<u64> = parts.map(|(seed, _)| seed).collect();
        assert_eq!(as_it_is, (0..7).map(|nth| nth_seed(5, nth)).collect());
        let mut known = CorpusStrategy::new(DrawOptions::default(), &corpus.known(), series(1, 1));
        let varied = proposed(&mut known, 60);
        assert!(varied.iter().all(|(seed, it)| is_sound(it) && it.seed == Some(Seed(*seed))));
        assert!(varied.iter().all(|(seed, _)| !as_it_is.contains(seed)));
        let different: BTreeSet<String> = varied
            .iter()
            .map(|(_, it)| serde_json::to_string(&it.faults).expect("the scenario can be written as JSON"))
            .collect();
        assert!(different.len() > 20, "{}", different.len());
    }

    #[test]
    fn what_was_run_already_is_only_varied_and_the_rest_is_run_first() {
        let corpus = Corpus::of(kept(3)).known().and(Corpus::of([draw(77, DrawOptions::default())]));
        let mut all = CorpusStrategy::new(DrawOptions::default(), &corpus, series(1, 1));
        let first: Vec<u64> = proposed(&mut all, 2).into_iter().map(|(seed, _)| seed).collect();
        assert_eq!(first, [corpus.kept[3].scenario.seed.map_or(1, |seed| seed.0), nth_seed(9, 1)]);
    }

    #[test]
    fn goals_of_one_seed_are_dropped_and_scenarios_with_planted_bugs_are_left_out() {
        let mut all = kept(3);
        let goal = serde_json::from_str::<Property>(r#"{ "check": "sometimes", "event": "log.roll" }"#);
        all[0].properties.push(goal.expect("the goal is valid"));
        all[1].plant.push("truncate-to-local-hw".parse::<BugName>().expect("the slug names a planted bug"));
        let corpus = Corpus::of(all);
        assert_eq!(corpus.kept.len(), 2);
        assert!(corpus.kept.iter().all(|it| it.scenario.properties.is_empty()));
    }

    #[test]
    fn proposals_fit_the_taste() {
        let corpus = Corpus::of(kept(40));
        let options =
            DrawOptions { unlimited: true, wire: true, ..DrawOptions::default() }.with_area("groups");
        for (_, it) in proposed(&mut CorpusStrategy::new(options, &corpus, series(1, 1)), 60) {
            assert!(!FaultTargets::of(&it).members().is_empty() && it.wire == Some(true));
            assert_eq!(it.properties, safety());
            assert!(
                scenario::load(
                    &serde_json::to_string(&it).expect("the scenario can be written as JSON"),
                    &[]
                )
                .is_ok()
            );
        }
        let nothing =
            proposed(&mut CorpusStrategy::new(DrawOptions::default(), &Corpus::default(), series(1, 1)), 2);
        assert_eq!(nothing[1].1, draw(nth_seed(9, 1), DrawOptions::default()));
    }
}
