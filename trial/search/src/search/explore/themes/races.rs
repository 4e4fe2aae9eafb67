//! Threads of the program stall, so that others overtake them.

use std::time::Duration;

use trial_sim::scenario::faults::preempt::Preempt;

use super::needs;
use crate::{
    scenario::{
        Scenario,
        file::{Action, Actor},
        values::{Selector, Span},
    },
    search::explore::{Dice, Occasion, ProgramUsage, Schedule, Theme, ThemeName, millis, secs},
};

/// Most client libraries have threads. Their steady work is well tested, so stalls also aim at rarer occasions.
pub const THEME: Theme = Theme {
    weight: 15,
    applies: |it, _| needs(it.threads.has_several, "no program starts a thread"),
    prepare,
    ..Theme::new(ThemeName::Races, draw)
};

/// Workers run the user's own code side by side. Each of its instructions is a case, so most runs have this theme.
pub const OF_WORKERS: Theme = Theme {
    weight: 150,
    applies: |it, _| {
        let calls_services = it.threads.has_socket_workers && !it.peers.requests.is_empty();
        needs(it.threads.has_workers || calls_services, "no program has a pool of threads")
    },
    ..Theme::new(ThemeName::WorkerRaces, draw_for_workers)
};

/// With one CPU, a stalled goroutine holds up all others.
fn prepare(program: &ProgramUsage, dice: &mut Dice, scenario: &mut Scenario) {
    for actor in scenario.workload.iter_mut().filter(|_| program.threads.has_goroutines) {
        if let Actor::Program(it) = actor
            && it.name == program.name
        {
            it.cpus.get_or_insert(dice.one(&[2, 2, 4]));
        }
    }
}

fn draw(program: &ProgramUsage, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let (node, now) = (schedule.instance(program, dice), schedule.now());
    let occasion = dice.one(&[Occasion::Steady, Occasion::Election, Occasion::Rebalance, Occasion::Stop]);
    let can_occur = occasion != Occasion::Steady && (occasion != Occasion::Rebalance || program.is_member());
    let provoked = can_occur.then(|| schedule.provoke(occasion, program, &node, dice)).flatten();
    let [begins, ends] = provoked.unwrap_or([now, now + secs(8)]);
    let by =
        if provoked.is_some() { dice.duration(millis(4), millis(250)) } else { length(schedule.scenario()) };
    schedule.at(begins, preempt(node, by, 30_000), ends - begins);
}

/// A run has it once, because steps are dear.
fn draw_for_workers(program: &ProgramUsage, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    if schedule.scenario().faults.iter().all(|it| !it.id.starts_with(ThemeName::WorkerRaces.name())) {
        let act = preempt(schedule.instances(program), length(schedule.scenario()), 150_000);
        schedule.at(schedule.now(), act, dice.duration(secs(15), secs(25)));
    }
}

pub(super) fn preempt(node: Selector, by: Duration, steps: u32) -> Action {
    Action::Preempt(Preempt {
        node,
        by: Span(by).clamp(Preempt::SHORTEST, Preempt::LONGEST),
        steps: Some(steps),
        only: None,
    })
}

/// Two more records arrive during the longest stall.
fn length(scenario: &Scenario) -> Duration {
    let intervals = scenario.workload.iter().filter_map(|actor| match actor {
        Actor::Producer(it) => Some(it.rate.interval()),
        _ => None,
    });
    millis(intervals.min().map_or(200, |it| it.as_millis().clamp(10, 200) as u64 * 5 / 2))
}
