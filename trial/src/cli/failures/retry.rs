//! Runs the repro of an open failure with many seeds, in parallel.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use clap::Args;
use trial_model::printable::printable;
use trial_sim::run::{Engine, Options};

use super::occurs::{self, Rerun};
use crate::search::simulate;
use crate::{
    cli::{Common, Exit, Output, input, interrupt, progress, variables},
    report::words::counted,
    scenario::{Scenario, values::Seed},
    search::bucket::Signature,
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
        let fails = |index| {
            let seed = occurs::seed_at(repro, index);
            let options = Options {
                engine: Engine::Direct,
                museum: rerun.planted,
                stop_at_first: true,
                ..Options::default()
            };
            let noticed = Signature::of(&simulate(repro, seed.0, options)).map(|it| it.to_string());
            noticed.is_some() && !rerun.shows_only_others(seed, noticed)
        };
        if fails(0) {
            return Ok(Some(occurs::seed_at(repro, 0)));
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
        let (next, first) = (AtomicU64::new(1), AtomicU64::new(seeds));
        let work = || {
            let indices = std::iter::repeat_with(|| next.fetch_add(1, Relaxed));
            for index in indices.take_while(|it| *it < first.load(Relaxed) && !interrupt::interrupted()) {
                if fails(index) {
                    first.fetch_min(index, Relaxed);
                }
                bar.inc(1);
            }
        };
        let cores = std::thread::available_parallelism().map_or(1, |it| it.get() as u64);
        std::thread::scope(|scope| {
            for _ in 0..self.jobs.unwrap_or(cores) {
                scope.spawn(work);
            }
        });
        bar.finish_and_clear();
        if interrupt::interrupted() {
            return Err(Exit::Interrupted);
        }
        let first = first.into_inner();
        Ok((first < seeds).then(|| occurs::seed_at(repro, first)))
    }
}
