//! The input comes in a burst, or stops for a while.

use std::time::Duration;

use trial_sim::scenario::{faults::burst::Burst, node_sets::SetKind};

use super::{Applies, needs};
use crate::{
    scenario::{
        Scenario,
        file::{Action, Actor, OnNode},
        values::Selector,
    },
    search::explore::{Dice, ProgramUsage, Schedule, Theme, ThemeName, millis, secs},
};

pub const THEME: Theme = Theme { weight: 6, applies, ..Theme::new(ThemeName::Bursts, draw) };

/// All bursts of a run add the input of at most this time. A program that keeps up with the usual rate is then done before
/// `verify` runs.
const MOST_EXTRA: Duration = secs(70);
/// The most inputs in one burst. Each costs CPU time.
const LARGEST: u32 = 2_000;

pub fn applies(program: &ProgramUsage, scenario: &Scenario) -> Applies {
    needs(!feeds(program, scenario).is_empty(), "no input has only a `rate`")
}

/// The clients that feed a program, and their intervals. One whose amount or times the user has set stays as it is.
pub fn feeds(program: &ProgramUsage, scenario: &Scenario) -> Vec<(Selector, Duration)> {
    let feed = |actor: &Actor| {
        let (rate, is_free) = match actor {
            Actor::Producer(it) if program.reads.iter().any(|of| of.topic == it.topic) => (
                it.rate,
                it.records.is_none() && it.until.is_none() && it.from.0.is_zero() && it.peaks.is_empty(),
            ),
            Actor::HttpClient(it) if !program.requests.is_empty() => {
                (it.rate, it.requests.is_none() && it.until.is_none() && it.from.is_none())
            }
            _ => return None,
        };
        let name = actor.name().to_owned();
        let node =
            if actor.count() == 1 { Selector::Client(name) } else { Selector::Set(SetKind::App, name) };
        is_free.then_some((node, rate.interval()))
    };
    scenario.workload.iter().filter_map(feed).collect()
}

/// Adds a burst with the input of about the time `extra`. Returns when it ends. `None` if the run has had enough.
pub fn add(
    feed: (Selector, Duration),
    at: Duration,
    extra: Duration,
    dice: &mut Dice,
    schedule: &mut Schedule<'_>,
) -> Option<Duration> {
    add_for(feed, at, extra, dice.duration(millis(500), secs(3)), schedule)
}

/// The same with a given length.
pub fn add_for(
    (node, interval): (Selector, Duration),
    at: Duration,
    extra: Duration,
    lasts: Duration,
    schedule: &mut Schedule<'_>,
) -> Option<Duration> {
    let used = schedule.scenario().faults.iter().filter_map(|it| match &it.act {
        Action::Burst(burst) => Some(it.lasts?.0 * burst.factor),
        _ => None,
    });
    let extra = extra.min(MOST_EXTRA.saturating_sub(used.sum())).min(interval * LARGEST);
    let lasts = lasts.max(interval * 4).max(millis(1));
    let factor = Some((extra.as_millis() / lasts.as_millis()) as u32).filter(|it| *it >= 2)?;
    schedule.at(at, Action::Burst(Burst { node, factor }), lasts);
    Some(at + lasts)
}

/// Stops the input of a program. Returns whether the scenario allows that.
pub fn silence(program: &ProgramUsage, at: Duration, lasts: Duration, schedule: &mut Schedule<'_>) -> bool {
    let feeds = feeds(program, schedule.scenario());
    if feeds.is_empty() || !schedule.allows(ThemeName::Bursts) {
        return false;
    }
    schedule.theme = ThemeName::Bursts;
    for (node, _) in feeds {
        schedule.at(at, Action::Silence(OnNode { node }), lasts);
    }
    true
}

fn draw(program: &ProgramUsage, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let (mut now, feed) = (schedule.now(), dice.one(&feeds(program, schedule.scenario())));
    if dice.one_in(2) {
        let (before, lasts) = (schedule.ends, schedule.length(program, dice).max(secs(3)));
        schedule.at(now, Action::Silence(OnNode { node: feed.0.clone() }), lasts);
        // The next episode meets an idle program.
        if dice.one_in(2) {
            schedule.ends = before.max(now + lasts / 2);
            return;
        }
        now += lasts;
    }
    add(feed, now, dice.duration(secs(8), secs(40)), dice, schedule);
}
