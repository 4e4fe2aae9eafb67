//! The areas: parts of Kafka that only some drawn clusters have, unless a campaign asks for them.
//!
//! To add an area, write its file, declare it, and give it a row in [`Area::ALL`]. The command line, the summary and the
//! draw read that table.

pub(super) mod groups;
pub(super) mod transactions;
pub(super) mod damage;
pub(super) mod costs;
pub(super) mod racks;
pub(super) mod quotas;
pub(super) mod zookeeper;
pub(super) mod operators;
mod mirror;
mod security;
mod shares;

mod set;

use trial_model::museum::Museum;

pub use self::set::Areas;
use super::{
    dice::Dice,
    draw::{DrawOptions, Shape},
};
use crate::scenario::Scenario;

impl Area {
    /// All areas. Those of one stage are added in this order.
    pub const ALL: &[&Area] = &[
        &groups::AREA,
        &transactions::AREA,
        &damage::AREA,
        &costs::AREA,
        &racks::AREA,
        &quotas::AREA,
        &zookeeper::AREA,
        &operators::AREA,
        &mirror::AREA,
        &security::AREA,
        &shares::AREA,
    ];
}

/// A part of Kafka that only some drawn clusters have, unless a campaign asks for it.
pub struct Area {
    /// Its name after `--with` and in `summary.json`.
    pub name: &'static str,
    /// Its name in a sentence: "random clusters with damaged files".
    pub title: &'static str,
    /// What a cluster with it has, as a sentence for `--help`.
    pub help: &'static str,
    /// One in this many clusters has it, if the campaign does not ask for it.
    pub one_in: u64,
    /// The areas that no cluster can have beside it, each with the reason.
    pub excludes: &'static [(&'static Area, &'static str)],
    /// The name of its random numbers. No other part of the draw uses them.
    dice: &'static str,
    stage: Stage,
    /// When a cluster gets it.
    applies: fn(&Scenario, &Drawing<'_>) -> Applies,
    /// Whether only clusters with it can show one of these planted bugs.
    is_needed: fn(Museum) -> bool,
    /// Whether a scenario of the corpus fits a campaign that asks for it.
    fits: fn(&Scenario) -> bool,
    /// Adds it to a scenario.
    add: fn(&mut Scenario, &Drawing<'_>, &mut Dice),
}

/// When an area is added to a scenario.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Stage {
    /// First, because it brings clients. `calm` and `drill` skip this stage, and draw such clients themselves.
    Clients,
    /// When the scenario has its producers and consumers.
    Cluster,
    /// When the rest of the cluster is complete.
    Last,
}

/// When a cluster gets an area.
#[derive(Clone, Copy)]
enum Applies {
    Never,
    /// If the options ask for it.
    OnRequest,
    /// If the options ask for it, or the seed draws it.
    ByChance,
}

/// What an area knows about the draw, besides the scenario.
pub(super) struct Drawing<'a> {
    pub seed: u64,
    pub options: DrawOptions,
    pub shape: &'a Shape,
    /// Whether the strategy wants no trouble besides its own. Most areas then apply only on request.
    pub is_plain: bool,
}

impl Drawing<'_> {
    /// Adds the areas of a stage that apply.
    pub(crate) fn add_areas(&self, stage: Stage, scenario: &mut Scenario) {
        for area in Area::ALL.iter().filter(|area| area.stage == stage) {
            if let Some(mut dice) = area.roll(self, (area.applies)(scenario, self)) {
                (area.add)(scenario, self, &mut dice);
            }
        }
    }

    /// The first and the last time at which a fault or a step may begin, in milliseconds.
    pub fn times(&self) -> (u64, u64) {
        (self.shape.begins + 500, self.shape.chaos * 1_000 - 800)
    }

    /// A random time between these two.
    pub fn time(&self, dice: &mut Dice) -> u64 {
        let (first, last) = self.times();
        dice.between(first, last)
    }

    /// More random numbers, for a choice that must change nothing else in the scenario.
    pub fn dice(&self, part: &str) -> Dice {
        Dice::new(self.seed, part)
    }

    /// When an area applies that no cluster has beside one of `others`.
    fn unless_asked_for(&self, others: &[&Area]) -> Applies {
        if others.iter().any(|it| self.options.has(it)) { Applies::OnRequest } else { self.usually() }
    }

    /// When most areas apply.
    fn usually(&self) -> Applies {
        if self.is_plain { Applies::OnRequest } else { Applies::ByChance }
    }
}

impl Area {
    /// The area with this name.
    pub fn named(name: &str) -> Option<&'static Area> {
        Area::ALL.iter().copied().find(|area| area.name == name)
    }

    /// Whether it brings trouble of its own, and not only clients.
    pub(super) fn brings_trouble(&self) -> bool {
        self.stage != Stage::Clients
    }

    /// Whether a scenario of the corpus fits a campaign that asks for this area.
    pub(super) fn fits(&self, scenario: &Scenario) -> bool {
        (self.fits)(scenario)
    }

    /// Its random numbers, if the cluster gets it.
    fn roll(&self, drawing: &Drawing<'_>, applies: Applies) -> Option<Dice> {
        let mut dice = drawing.dice(self.dice);
        // Rolls also on request, so that a seed draws the same area either way.
        let is_drawn = dice.one_in(self.one_in);
        let gets = match applies {
            Applies::Never => false,
            Applies::OnRequest => drawing.options.has(self),
            Applies::ByChance => is_drawn || drawing.options.has(self),
        };
        gets.then_some(dice)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use trial_sim::nth_seed;

    use super::*;
    use crate::{
        scenario::file::Action,
        search::fuzz::{StrategyKind, draw::is_sound},
    };

    fn has(scenario: &Scenario, area: &Area) -> bool {
        // Every scenario of the corpus fits `damage`.
        let is_damaged = || scenario.faults.iter().any(|fault| matches!(fault.act, Action::DamageFile(_)));
        area.fits(scenario) && (area.name != damage::AREA.name || is_damaged())
    }

    #[test]
    fn plain_draws_reach_every_area_in_about_its_share() {
        const SEEDS: u64 = 480;
        let plain = |index| StrategyKind::Uniform.draws(DrawOptions::default(), nth_seed(7, index));
        let drawn: Vec<Scenario> = (0..SEEDS).map(plain).collect();
        for area in Area::ALL {
            let many = drawn.iter().filter(|it| has(it, area)).count() as u64;
            let share = SEEDS / area.one_in;
            assert!((share / 2..share * 3 / 2).contains(&many), "{many} of {SEEDS} have {}", area.name);
        }
    }

    #[test]
    fn every_strategy_draws_a_valid_scenario_with_every_area() {
        for (index, area) in (0..).zip(Area::ALL) {
            let options = DrawOptions { areas: Areas::default().with(area), ..DrawOptions::default() };
            for (nth, strategy) in (0..).zip(StrategyKind::ALL) {
                let scenario = strategy.draws(options, nth_seed(index, nth));
                assert!(is_sound(&scenario), "{strategy} with {}: {scenario:?}", area.name);
            }
        }
    }

    #[test]
    fn every_area_has_a_name_and_random_numbers_of_its_own() {
        let count = |of: fn(&&Area) -> &'static str| Area::ALL.iter().map(of).collect::<BTreeSet<_>>().len();
        assert_eq!([count(|area| area.name), count(|area| area.dice)], [Area::ALL.len(); 2]);
    }
}
