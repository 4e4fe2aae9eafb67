//! Runs the repro of an open failure with many seeds, in parallel.

use std::sync::Arc;

use clap::Args;
use trial_library::runner::{Runner, Variant};
use trial_model::printable::printable;
use trial_sim::{Options, Run};

use super::occurs::{self, Rerun};
use crate::{
    cli::{Common, Exit, Output, input, interrupt, progress, variables},
    report::words::counted,
    scenario::{Scenario, values::Seed},
    search::{bucket::Signature, planned},
};

#[derive(Args)]
pub struct RetryArgs {
    /// Number of seeds to try. Default: enough to miss the failure only once in a hundred times.
    #[arg(long, value_name = "N", value_parser = input::count)]
    seeds: Option<u64>,
    /// Number of parallel runs. Default: the number of cores.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..=1_024))]
    jobs: Option<u64>,
}

impl RetryArgs {
    pub fn seeds(&self, repro: &Scenario) -> u64 {
        self.seeds.unwrap_or_else(|| occurs::enough_seeds(occurs::strength_of(repro)))
    }

    /// The first seed of the series with which the repro fails. The number of jobs does not change it.
    pub fn failing_seed(
        &self,
        rerun: Rerun<'_>,
        common: &Common,
        output: &mut Output,
    ) -> Result<Option<Seed>, Exit> {
        let repro = rerun.regression;
        variables::require(repro, output)?;
        interrupt::listen();
        let seed_at = |index: usize| occurs::seed_at(repro, index as u64);
        let variant = |index| {
            let options = Options { museum: rerun.planted, stop_at_first: true, ..Options::default() };
            Variant { scenario: repro, seed: seed_at(index).0, options }
        };
        let fails = |run: Run| {
            let noticed = Signature::of(&run).map(|it| it.to_string());
            noticed.is_some() && !rerun.shows_only_others(Seed(run.seed), noticed)
        };
        let mut runner = Runner::default().with_jobs(self.jobs.map(|it| it as usize)).planning(planned);
        if runner.run(|| variant(0), fails) == Some(true) {
            return Ok(Some(seed_at(0)));
        }
        let seeds = self.seeds(repro);
        if seeds > 1 && !common.quiet {
            let more = counted(usize::try_from(seeds - 1).unwrap_or(usize::MAX), "more seed");
            output.note(&format!(
                "{} passes with its own seed; trying {more} (--seeds)\n",
                printable(rerun.name)
            ));
        }
        let bar = progress::bar(seeds - 1, progress::shown(common));
        let shown = bar.clone();
        let mut runner = runner.telling(Arc::new(move |progress| {
            shown.set_position(progress.done as u64);
            !interrupt::interrupted()
        }));
        let others = usize::try_from(seeds - 1).unwrap_or(usize::MAX);
        let first = runner.find(others, |nth| variant(nth + 1), |_, run| fails(run));
        bar.finish_and_clear();
        if interrupt::interrupted() {
            return Err(Exit::Interrupted);
        }
        Ok(first.map(|nth| seed_at(nth + 1)))
    }
}
