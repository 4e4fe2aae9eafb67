//! Runs many clusters with random faults, and collects the runs that fail a check.

// A campaign, and the strategy that proposes its runs.
mod campaign;
mod strategy;
mod search;
mod shard;

// How a seed draws a cluster, its clients and its faults. `swarm`, `ambush` and `uniform` use nothing else.
mod draw;
mod dice;
mod tempo;
mod workload;
mod cleaning;
mod defaults;
mod altering;
mod hurried;
mod typed;
mod area;
mod spared;
mod stalling;
mod kinds;
mod faults;

// The other strategies.
mod pct;
mod story;
mod tour;
mod calm;
mod drill;
mod on_kafka;
mod corpus;
mod guided;
mod mutate;
mod coverage;
mod landmarks;
mod portfolio;
mod turns;
mod interesting;

pub use self::{
    area::{Area, Areas},
    campaign::{BestRun, Campaign, Failure, FinishedRun, FoundFailure, Limits},
    corpus::{Corpus, prepared},
    coverage::{Coverage, Moment, Watcher},
    dice::Dice,
    draw::{DrawOptions, cluster, draw},
    interesting::InterestingRuns,
    landmarks::{Landmark, Landmarks},
    on_kafka::KafkaClusters,
    search::{LAG, Search, Series},
    shard::Shard,
    strategy::{Proposal, Proposed, RunFeedback, Strategy, StrategyKind},
};
pub(crate) use self::{
    campaign::{ADVANCES, FAILS, Findings, record_failure},
    draw::unconditional_checks,
};

/// The amount of random search in a test: `short` by default, `long` if `TRIAL_LONG` is set, as in `.ci/nightly`.
#[cfg(test)]
fn searched(short: u64, long: u64) -> u64 {
    if std::env::var_os("TRIAL_LONG").is_some() { long } else { short }
}
