//! `verify.arrives`: reads the destinations once the programs are idle, and again until nothing more arrives.
//!
//! - `reading`, `fetcher`: read a file, a URL or a command's output.
//! - `facts`, `records`: what clients have sent, stubs have got, and topics hold.
//! - `verdict`: judges that by the rules in `trial_services::arrivals`.
//! - `trail`, `circumstances`: follow one input through the run.

mod reading;
mod fetcher;
mod facts;
mod records;
mod verdict;
mod trail;
mod circumstances;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use trial_model::time::Instant;
use trial_services::client::Outcome;

pub use self::fetcher::Fetcher;
use self::{
    facts::Facts,
    reading::Reading,
    verdict::{Content, Examination},
};
use super::Programs;
use crate::{scenario::Scenario, world::World};

/// The default of `within`.
const WITHIN: Duration = Duration::from_secs(60);
/// If inputs still arrive so much later than `within`, the run is inconclusive.
const OVERTIME: Duration = Duration::from_secs(600);
/// The pause between two rounds doubles from the first of these up to the second.
const PAUSES: [Duration; 2] = [Duration::from_secs(5), Duration::from_secs(40)];

pub struct Arrivals {
    scenario: Arc<Scenario>,
    seed: u64,
    quiet: Duration,
    began: Option<Instant>,
    next_round: Instant,
    pause: Duration,
    round: Option<Round>,
    /// For each destination, the fewest inputs that it has lacked, and since when.
    fewest: Vec<(usize, Instant)>,
    /// The look before the load, by the number of the entry. Topics and stubs know the time of each row.
    pub(super) before_load: BTreeMap<usize, Reading>,
}

/// One look at all destinations.
struct Round {
    /// The inputs that were accepted when it began.
    due: BTreeSet<u64>,
    readings: Vec<Reading>,
}

impl Arrivals {
    /// `None` if no input has an id.
    pub fn of(scenario: &Arc<Scenario>, seed: u64, quiet: Duration) -> Option<Arrivals> {
        let with_id = scenario.arrives().iter().enumerate().filter(|it| it.1.id.is_some());
        scenario.senders().next().map(|_| Arrivals {
            scenario: scenario.clone(),
            seed,
            quiet,
            began: None,
            next_round: Instant::ZERO,
            pause: PAUSES[0],
            round: None,
            fewest: Vec::new(),
            before_load: with_id.map(|(nth, it)| (nth, Reading::of(it, &[]))).collect(),
        })
    }

    /// Goes on with the look before the load. Returns whether it is over.
    pub fn read_seeded_rows(&mut self, world: &mut World, programs: &mut Programs) -> bool {
        self.before_load.values_mut().all(|it| it.advance(world, programs))
    }

    /// Goes on. Returns whether the verdict is made.
    pub fn advance(&mut self, world: &mut World, programs: &mut Programs) -> bool {
        if self.scenario.arrives().is_empty() && world.of_programs.arrivals.followed.is_none() {
            return true;
        }
        let (now, began) = (world.now, *self.began.get_or_insert(world.now));
        let Some(seen) = self.read(world, programs).map(Arc::new) else { return false };
        let missing = examine(world, &seen, |it| it.missing()).unwrap_or_default();
        let ends = self.ends(now, &missing);
        let longest = self.scenario.arrives().iter().map(|it| it.within.map_or(WITHIN, |it| it.0)).max();
        let latest = began + longest.unwrap_or_default() + OVERTIME;
        if let Some(end) = ends.iter().max().filter(|end| now < latest.min(**end)) {
            let is_complete = missing.iter().all(|it| *it == 0);
            self.next_round = if is_complete { *end } else { (now + self.pause).min(*end) };
            self.pause = (self.pause * 2).min(PAUSES[1]);
            return false;
        }
        let is_growing: Vec<bool> = ends.iter().map(|end| now < *end).collect();
        let followed = world.of_programs.arrivals.followed.take();
        world.of_programs.arrivals =
            examine(world, &seen, move |it| it.outcome(began, &is_growing, followed)).unwrap_or_default();
        true
    }

    /// `None` until a round is complete.
    fn read(&mut self, world: &mut World, programs: &mut Programs) -> Option<(Facts, Vec<Content>)> {
        if self.round.is_none() && world.now >= self.next_round {
            let inputs = world.sent_inputs(programs, &self.scenario, self.seed);
            self.round = Some(Round {
                due: inputs.all().filter(|it| it.outcome == Outcome::Accepted).map(|it| it.id).collect(),
                readings: self.scenario.arrives().iter().map(|it| Reading::of(it, inputs.of(it).1)).collect(),
            });
        }
        let is_complete = |round: &mut Round| round.readings.iter_mut().all(|it| it.advance(world, programs));
        let Round { due, readings } = self.round.take_if(is_complete)?;
        let mut facts = world.facts(programs, &self.scenario, self.seed);
        let accepted = facts.inputs.0.values_mut().flatten().filter(|it| it.outcome == Outcome::Accepted);
        accepted.filter(|it| !due.contains(&it.id)).for_each(|it| it.outcome = Outcome::Open);
        let mut contents: Vec<Content> = readings.into_iter().map(|it| it.content).collect();
        for (nth, reading) in &self.before_load {
            contents[*nth].seeded.clone_from(&reading.content.rows);
        }
        Some((facts, contents))
    }

    /// Until when each destination is read again. A duplicate may follow a late arrival, so that is not the end.
    fn ends(&mut self, now: Instant, missing: &[usize]) -> Vec<Instant> {
        if self.fewest.is_empty() {
            self.fewest =
                missing.iter().map(|it| (*it, if *it == 0 { Instant::ZERO } else { now })).collect();
        }
        let all = self.fewest.iter_mut().zip(missing).zip(self.scenario.arrives());
        let end = all.map(|((fewest, &missing), entry)| {
            if missing < fewest.0 {
                *fewest = (missing, now);
            }
            match missing {
                0 if !entry.exactly_once && fewest.1 == Instant::ZERO => now,
                0 if !entry.exactly_once => fewest.1 + self.quiet,
                _ => fewest.1.max(self.began.unwrap_or(now)) + entry.within.map_or(WITHIN, |it| it.0),
            }
        });
        end.collect()
    }
}

/// `None` in a run without a judge.
fn examine<T: Send + 'static>(
    world: &mut World,
    seen: &Arc<(Facts, Vec<Content>)>,
    question: impl FnOnce(&Examination<'_>) -> T + Send + 'static,
) -> Option<T> {
    let seen = seen.clone();
    world.observing.ask(move |it| Some(question(&Examination::new(it.judge.as_ref()?, &seen.0, &seen.1)?)))
}
