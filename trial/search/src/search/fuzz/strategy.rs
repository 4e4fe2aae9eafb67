//! Strategies: which run does a campaign try next?

use std::{fmt, str::FromStr, sync::Arc};

use super::{
    Shard, calm,
    campaign::FinishedRun,
    corpus::{Corpus, CorpusStrategy},
    coverage::Coverage,
    draw::{DrawOptions, draw},
    drill,
    guided::Guided,
    pct,
    portfolio::Portfolio,
    search::Series,
    story,
    tour::Tours,
    turns::{Opening, Turns},
};
use crate::{scenario::Scenario, search::explore::met::Met};

/// Decides which runs a campaign tries.
///
/// A strategy depends only on the seeds and on the results of earlier runs, which arrive in the order of the
/// series. So a series consists of the same runs on every machine, however many of them run in parallel.
pub trait Strategy: Send {
    /// Proposes the `nth` run, counted from 0. `seed` is the seed that the series has for it.
    fn propose(&mut self, nth: u64, seed: u64) -> Proposed;

    /// Takes the result of the `nth` run. Results arrive in order, a fixed number of runs later.
    fn learn(&mut self, _nth: u64, _learned: &RunFeedback) {}

    /// Takes the name of a scenario whose first run dies in a race at the start of its stack.
    fn avoid_start_race(&mut self, _scenario: &str) {}

    /// Whether results influence later proposals. If so, a run waits until the results of much earlier runs
    /// are known.
    fn listens(&self) -> bool {
        false
    }

    /// How many runs later it learns a result, when it proposes the `nth` run.
    fn lag(&self, _nth: u64) -> u64 {
        super::LAG
    }
}

/// A run that a strategy proposes.
#[derive(Clone, Debug)]
pub struct Proposed {
    /// The name of the strategy that proposed it.
    pub by: &'static str,
    /// The seed to run it with.
    pub seed: u64,
    /// The scenario, with every fault written out.
    pub scenario: Scenario,
    /// Whether to measure its coverage, which costs a little time.
    pub watched: bool,
}

/// A proposed run with its position in the series.
#[derive(Clone, Debug)]
pub struct Proposal {
    /// Its position in the whole series, over all shards.
    pub index: u64,
    /// Its position among the runs of this shard.
    pub nth: u64,
    /// The name of the strategy that proposed it.
    pub by: &'static str,
    /// The seed to run it with.
    pub seed: u64,
    /// The scenario, with every fault written out.
    pub scenario: Arc<Scenario>,
    /// Whether to measure its coverage.
    pub watched: bool,
}

/// The result of a run, as strategies see it. It holds nothing that depends on the machine, such as the time
/// that the run took.
#[derive(Clone, Debug)]
pub struct RunFeedback {
    /// The kind of failure; `None` if the run passed.
    pub failed: Option<String>,
    /// How many steps the run took: the measure of its cost.
    pub steps: u64,
    /// The scenario that was run.
    pub scenario: Arc<Scenario>,
    /// The seed that it was run with.
    pub seed: u64,
    /// Its coverage, if that was measured.
    pub coverage: Option<Coverage>,
    /// What its programs have met.
    pub met: Option<Met>,
}

impl RunFeedback {
    /// The part of a finished run that strategies may see.
    pub fn of(tried: &FinishedRun) -> RunFeedback {
        RunFeedback {
            failed: tried.failure.as_ref().map(super::Failure::kind),
            steps: tried.steps,
            scenario: tried.scenario.clone(),
            seed: tried.seed,
            coverage: tried.coverage.clone(),
            met: tried.met.clone(),
        }
    }
}

/// A portfolio begins with so many tours. They have every area twice.
const OPENING: u64 = 20;

/// What a strategy begins with.
struct Start<'a> {
    kind: StrategyKind,
    options: DrawOptions,
    corpus: &'a Corpus,
    series: Series,
}

impl Start<'_> {
    fn seeded(self, draw: fn(u64, DrawOptions) -> Scenario) -> Box<dyn Strategy> {
        Box::new(SeededStrategy { by: self.kind, draw, options: self.options })
    }

    fn portfolio(self) -> Box<dyn Strategy> {
        let Start { options, corpus, series, .. } = self;
        let whole: Box<dyn Strategy> = Box::new(Portfolio::new(options, corpus, series));
        // A drill costs a sixth of another run. No drill is about a part that brings trouble.
        let drills = || (!options.are_troubled()).then(|| StrategyKind::Drill.begin(options, corpus, series));
        let tours = || StrategyKind::Tour.begin(options, corpus, series);
        let then =
            Box::new(Turns([Some(whole), drills(), Some(tours()), drills()].into_iter().flatten().collect()));
        Box::new(Opening { runs: OPENING, first: tours(), then })
    }
}

/// Makes [`StrategyKind`] from one row for each strategy: its variant, its name, and how it begins.
macro_rules! strategies {
    ($($(#[doc = $about:literal])* $(#[default $($none:tt)?])? $kind:ident $name:literal => $begin:expr,)*) => {
        /// The strategies by name, as `--strategy` takes them.
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum StrategyKind {
            $($(#[doc = $about])* $(#[default $($none)?])? $kind,)*
        }

        impl StrategyKind {
            /// All strategies.
            pub const ALL: &'static [StrategyKind] = &[$(StrategyKind::$kind,)*];

            /// The name on the command line.
            pub const fn name(self) -> &'static str {
                match self {
                    $(StrategyKind::$kind => $name,)*
                }
            }

                        /// The first sentence of its description.
            fn about(self) -> &'static str {
                let whole = match self {
                    $(StrategyKind::$kind => concat!($($about),*),)*
                };
                whole.split(". ").next().unwrap_or(whole).trim().trim_end_matches('.')
            }

            fn beginning(self) -> fn(Start<'_>) -> Box<dyn Strategy> {
                match self {
                    $(StrategyKind::$kind => $begin,)*
                }
            }
        }
    };
}

strategies! {
    /// Every kind of fault is equally likely, at random times. This is the baseline that the other strategies
    /// are compared with.
    Uniform "uniform" => |it| it.seeded(draw),
    /// Many faults strike right after an event, such as an election or the restart of a broker. Every kind of
    /// fault is equally likely.
    Ambush "ambush" => |it| it.seeded(draw),
    /// Each seed leaves out some kinds of fault, and weighs the others differently. A kind of fault can hide bugs
    /// that show only without it. This is swarm testing (Groce et al., ISSTA 2012).
    Swarm "swarm" => |it| it.seeded(draw),
    /// Delays some kinds of messages behind all others. It changes which ones at a few random points. This is
    /// probabilistic concurrency testing (Burckhardt et al., ASPLOS 2010).
    Pct "pct" => |it| it.seeded(pct::draw),
    /// Delays messages at one partition, then lets one to three nodes fail there. The rest of the cluster
    /// stays calm.
    Story "story" => |it| it.seeded(story::draw),
    /// Runs small clusters for a few seconds, with one area after the other.
    Tour "tour" => |it| Box::new(Tours { options: it.options, series: it.series }),
    /// Runs a cluster with Kafka's timeouts for minutes, with planned operations and single faults.
    Calm "calm" => |it| it.seeded(calm::draw),
    /// Draws one kind of race at a time, in the smallest cluster that has it.
    Drill "drill" => |it| it.seeded(drill::draw),
    /// Starts from kept scenarios that once found a bug, and varies them, as AFL does with its corpus.
    Corpus "corpus" => |it| Box::new(CorpusStrategy::new(it.options, it.corpus, it.series)),
    /// Coverage guidance, as in AFL: varies runs that reached something new.
    Guided "guided" => |it| Box::new(Guided::new(it.options)),
    /// Divides the runs among the other strategies, except `uniform`. It begins with tours. Then every second
    /// run is a drill, and every fourth a tour. Of the others, most go to the strategy that recently found most for its cost.
    #[default]
    Portfolio "portfolio" => |it| it.portfolio(),
}

impl StrategyKind {
    /// Starts this strategy for a series. It begins with `corpus` and without results of earlier runs.
    pub fn begin(self, options: DrawOptions, corpus: &Corpus, series: Series) -> Box<dyn Strategy> {
        let uniform = matches!(self, StrategyKind::Uniform | StrategyKind::Ambush);
        let options = DrawOptions { uniform, timed: self == StrategyKind::Uniform, ..options };
        self.beginning()(Start { kind: self, options, corpus, series })
    }

    /// The names of all strategies, with commas between them.
    pub fn names() -> String {
        StrategyKind::ALL.iter().map(|kind| kind.name()).collect::<Vec<_>>().join(", ")
    }

    /// The help of `--strategy`, with a line for each.
    pub fn help() -> String {
        let each = StrategyKind::ALL.iter().map(|kind| format!("\n- {:<10} {}", kind.name(), kind.about()));
        format!("How random clusters and faults are chosen\n{}", each.collect::<String>())
    }

    /// The scenario that this strategy draws for a seed with an empty corpus and no results.
    pub fn draws(self, options: DrawOptions, seed: u64) -> Scenario {
        let series = Series { base: seed, shard: Shard::WHOLE, runs: 1 };
        self.begin(options, &Corpus::default(), series).propose(0, seed).scenario
    }
}

impl fmt::Display for StrategyKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for StrategyKind {
    type Err = String;
    fn from_str(text: &str) -> Result<StrategyKind, String> {
        let named = StrategyKind::ALL.iter().copied().find(|kind| kind.name() == text);
        named.ok_or_else(|| format!("there is no strategy `{text}`; the strategies are {}", Self::names()))
    }
}

/// A strategy that draws every run from its seed alone.
struct SeededStrategy {
    by: StrategyKind,
    draw: fn(u64, DrawOptions) -> Scenario,
    options: DrawOptions,
}

impl Strategy for SeededStrategy {
    fn propose(&mut self, _nth: u64, seed: u64) -> Proposed {
        Proposed {
            by: self.by.name(),
            seed,
            scenario: (self.draw)(seed, self.options.of_seed(seed)),
            watched: false,
        }
    }
}
