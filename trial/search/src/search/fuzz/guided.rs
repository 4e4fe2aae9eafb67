//! The `guided` strategy: varies runs that reached something new.
//!
//! This is coverage guidance, as in AFL. A run that reached a feature that no earlier run had is kept, and variations
//! of it are tried. Runs with rare features are varied most often. The strategy learns the results in the order of the
//! series, so every machine proposes the same runs.

use std::{collections::BTreeMap, sync::Arc};

use super::{
    coverage::Moment,
    dice::Dice,
    draw::{DrawOptions, draw},
    mutate::mutant,
    pct, story,
    strategy::{Proposed, RunFeedback, Strategy},
};
use crate::scenario::Scenario;

/// How many runs are kept at most.
const MOST_KEPT: usize = 200;
/// A feature is rare until more runs than this have reached it.
const RARE: u32 = 6;

/// Varies runs that reached something new.
pub struct Guided {
    options: DrawOptions,
    /// How many runs reached each feature.
    reached: BTreeMap<u64, u32>,
    kept: Vec<KeptRun>,
}

/// A run that reached something new.
struct KeptRun {
    scenario: Arc<Scenario>,
    seed: u64,
    /// The features that no earlier run had.
    new: Vec<Moment>,
    /// How many variations of it were tried.
    tried: u64,
}

impl Guided {
    /// A strategy without any results.
    pub fn new(options: DrawOptions) -> Guided {
        Guided { options, reached: BTreeMap::new(), kept: Vec::new() }
    }

    /// The weight of a run when one is drawn for variation: more for rare features, less for every variation
    /// tried.
    fn weight(&self, kept: &KeptRun) -> u64 {
        let rare = kept.new.iter().filter(|moment| self.is_rare(moment)).count() as u64;
        (rare.min(30) * 60 + 10) / (kept.tried + 2)
    }

    fn is_rare(&self, moment: &Moment) -> bool {
        self.reached.get(&moment.feature).is_none_or(|times| *times <= RARE)
    }

    fn variation(&mut self, seed: u64, dice: &mut Dice) -> Option<(Scenario, u64)> {
        let weights: Vec<u64> = self.kept.iter().map(|kept| self.weight(kept)).collect();
        let mut drawn = dice.below(weights.iter().sum());
        let nth = weights.iter().position(|weight| {
            let here = drawn < *weight;
            drawn = drawn.saturating_sub(*weight);
            here
        })?;
        let rare: Vec<Moment> = self.kept[nth].new.iter().copied().filter(|it| self.is_rare(it)).collect();
        let among = if rare.is_empty() { &self.kept[nth].new } else { &rare };
        let moment = *among.get(dice.below(among.len() as u64) as usize)?;
        let other = self.kept[dice.below(self.kept.len() as u64) as usize].scenario.clone();
        let kept = &mut self.kept[nth];
        kept.tried += 1;
        let mut scenario = mutant(&kept.scenario, moment, &other, dice);
        // Mostly the same seed, so that the run is the same up to the changed fault. Sometimes the same
        // faults under another seed.
        let seed = if dice.below(5) == 0 { seed } else { kept.seed };
        scenario.seed = Some(crate::scenario::values::Seed(seed));
        Some((scenario, seed))
    }

    /// Counts the features of a run. Keeps a passing run if it has new features. Returns how many are new.
    pub fn note(&mut self, learned: &RunFeedback) -> usize {
        let Some(coverage) = &learned.coverage else { return 0 };
        let mut new = Vec::new();
        for moment in &coverage.moments {
            let times = self.reached.entry(moment.feature).or_default();
            *times += 1;
            if *times == 1 {
                new.push(*moment);
            }
        }
        let many = new.len();
        // A failing run is not varied: its variations would mostly show the same bug.
        if many > 0 && learned.failed.is_none() {
            let (scenario, seed) = (learned.scenario.clone(), learned.seed);
            self.kept.push(KeptRun { scenario, seed, new, tried: 0 });
            if self.kept.len() > MOST_KEPT {
                let least = (0..self.kept.len()).min_by_key(|nth| self.weight(&self.kept[*nth]));
                self.kept.remove(least.expect("at least one scenario is kept"));
            }
        }
        many
    }
}

impl Strategy for Guided {
    fn propose(&mut self, _nth: u64, seed: u64) -> Proposed {
        let dice = &mut Dice::new(seed, "guided");
        let afresh = dice.one_in(4);
        let varied = if afresh { None } else { self.variation(seed, dice) };
        let (scenario, seed) = varied.unwrap_or_else(|| {
            let drawn = match dice.below(3) {
                0 => pct::draw(seed, self.options.of_seed(seed)),
                1 => story::draw(seed, self.options.of_seed(seed)),
                _ => draw(seed, self.options.of_seed(seed)),
            };
            (drawn, seed)
        });
        Proposed { by: "guided", seed, scenario, watched: true }
    }

    fn learn(&mut self, _nth: u64, learned: &RunFeedback) {
        self.note(learned);
    }

    fn listens(&self) -> bool {
        true
    }
}
