//! Writes a seed out as a scenario with plain faults.
//!
//! A run has only a few themes, and each several times (swarm testing, Groce et al. 2012). With all themes in every run, a kill
//! would always cure the stall that an election has caused.

use std::time::Duration;

use trial_sim::{
    family,
    scenario::{faults::explore::Explore, rounds::seeds_of_rounds},
    world::director::nemesis::shared_time,
};

use super::{
    Dice, ProgramUsage, Schedule, Theme, ThemeName, Usage, distance, feed, learn, millis, openings, secs,
    themes::{THEMES, added_partitions, quotas},
};
use crate::scenario::{
    Scenario,
    file::{Action, Actor, Crash, Network, OnNode},
    values::Span,
};

/// An episode uses up at most this much of `between`. The rest of it stretches the chaos phase.
const EPISODE: Duration = secs(2);
/// No further episode begins once the chaos phase has grown by this much. Simulated time costs CPU time.
const STRETCH: Duration = secs(45);
/// Episodes that wait for a timeout would take nearly all of that time. So half of the runs draw again if one is longer than this.
const SHORT: Duration = secs(25);
/// They do so at most this often, because the user's themes may have only long episodes.
const REDRAWS: u32 = 24;

/// The scenario with the faults of a seed, and without `nemesis`.
pub fn written_out(scenario: &Scenario, seed: u64) -> Scenario {
    plan(scenario, &learn::usage(scenario), seed)
}

/// The same for a known usage.
pub fn plan(scenario: &Scenario, usage: &Usage, seed: u64) -> Scenario {
    plan_rounds(scenario, usage, seed).0
}

/// The time at which a run leaves its limb: when its last round begins.
pub(crate) fn own_round_begins(scenario: &Scenario, seed: u64) -> Option<Duration> {
    let nemesis = scenario.nemesis.as_ref().filter(|_| seeds_of_rounds(scenario, seed).count() > 1)?;
    match nemesis.explores() {
        true => plan_rounds(scenario, &learn::usage(scenario), seed).1,
        false => Some(family::branch_time(seed)? + shared_time(scenario, seed)),
    }
}

/// The scenario, and when its last round begins if it has several.
fn plan_rounds(scenario: &Scenario, usage: &Usage, seed: u64) -> (Scenario, Option<Duration>) {
    let Some(nemesis) = &scenario.nemesis else { return (scenario.clone(), None) };
    let possible: Vec<_> =
        THEMES.iter().filter_map(|theme| Some((theme, theme.targets(usage, scenario).ok()?))).collect();
    let mut world = scenario.with_drawn_times(seed);
    let trunk = trial_sim::trunk_seed(seed);
    // Stalls of workers are timed by the interval of single records.
    if possible.iter().all(|it| it.0.name != ThemeName::WorkerRaces) {
        let lingers = [(1, 5), (2, feed::LONGEST_LINGER / 2), (5, feed::LONGEST_LINGER)];
        let linger = Dice::new(trunk, "explore/batches").weighted(&lingers).copied();
        feed::batch(&mut world, linger.unwrap_or_default());
    }
    for (theme, targets) in &possible {
        for program in targets {
            let mut dice = Dice::new(trunk, &format!("explore/{}/{}", theme.name.name(), program.name));
            (theme.prepare)(program, &mut dice, &mut world);
        }
    }
    feed::spread(&mut world);
    feed::draw_keys(&mut world, &mut Dice::new(trunk, "explore/keys"));
    // The seeds between the families keep the short round trips, which `no_busy_retries` needs.
    if family::branch_time(seed).is_some() && nemesis.explore == Some(Explore::All(true)) {
        distance::add(&mut world, usage);
    }
    world.nemesis = None;

    // Programs that end so soon would meet no fault at all.
    let is_brief = usage.ended.is_some_and(|it| it <= nemesis.between[0].0 + secs(1));
    let begins = if is_brief { Duration::ZERO } else { nemesis.between[0].0 };
    let mut schedule = Schedule {
        usage,
        nemesis,
        between: nemesis.between.map(|it| it.0),
        faults_of_earlier_rounds: 0,
        scenario: world,
        theme: ThemeName::Elections,
        now: begins,
        ends: begins,
        brokers_return: begins,
    };
    // A program that is ended at a fixed time would miss the later input.
    let stretches = scenario.programs().all(|it| it.until.is_none());
    added_partitions::await_step(&mut schedule);
    let (is_open_ended, mut last_round) = (stretches && usage.ended.is_none(), None);
    let rounds: Vec<u64> = if is_open_ended { seeds_of_rounds(scenario, seed).collect() } else { vec![seed] };
    for (nth, &seed) in rounds.iter().enumerate() {
        if nth > 0 {
            last_round = Some(schedule.begin_round());
        }
        let begins = schedule.now;
        if is_open_ended && openings::add(&mut schedule, &possible, seed) {
            continue;
        }
        // A quota needs its operator from the start, and so a trunk of its own.
        let throttled =
            possible.iter().find(|it| it.0.name == ThemeName::Quotas).filter(|_| rounds.len() == 1);
        if let Some((_, targets)) = throttled.filter(|_| schedule.now == begins && usage.ended.is_none()) {
            quotas::begin(targets, &mut Dice::new(seed, "explore/quotas"), &mut schedule);
        }
        add_episodes(&mut schedule, &possible, begins, stretches, seed);
    }
    added_partitions::announce(&mut schedule);

    let Schedule { scenario: mut written, ends, .. } = schedule;
    if stretches {
        // Records that come after the last fault show whether the programs still work.
        written.phases.chaos = written.phases.chaos.max(Span(secs(ends.as_secs() + 4)));
    }
    (written, last_round)
}

/// Gives the user's scenario what was drawn for a run of it besides faults, where it still leaves that open.
pub(crate) fn adopt_workload(scenario: &mut Scenario, written: &Scenario) {
    feed::spread(scenario);
    let links = &written.topology.network.links;
    if scenario.topology.network == Network::default()
        && links.iter().all(|it| scenario.names_program(&it.from))
    {
        scenario.topology.network.links.clone_from(links);
    }
    for drawn in &written.workload {
        match (scenario.workload.iter_mut().find(|it| it.name() == drawn.name()), drawn) {
            (Some(Actor::Producer(it)), Actor::Producer(drawn)) => feed::adopt(it, drawn),
            (Some(Actor::Program(it)), Actor::Program(drawn)) => it.cpus = it.cpus.or(drawn.cpus),
            (None, _) if drawn.name() == added_partitions::OPERATOR => scenario.workload.push(drawn.clone()),
            (None, _) if drawn.name() == quotas::OPERATOR => {
                scenario.workload.push(drawn.clone());
                let costs = &mut scenario.topology.request_costs;
                *costs = costs.take().or_else(|| written.topology.request_costs.clone());
            }
            _ => {}
        }
    }
}

fn add_episodes(
    schedule: &mut Schedule<'_>,
    all: &[(&Theme, Vec<&ProgramUsage>)],
    begins: Duration,
    stretches: bool,
    seed: u64,
) {
    let mut dice = Dice::new(seed, "explore");
    let mut unused: Vec<_> = all.iter().enumerate().map(|(nth, it)| (it.0.weight, nth)).collect();
    let mut draw_theme = |dice: &mut Dice| {
        let drawn = *dice.weighted(&unused)?;
        unused.retain(|it| it.1 != drawn);
        Some(&all[drawn])
    };
    let mut chosen: Vec<_> = (0..dice.between(2, 5)).filter_map(|_| draw_theme(&mut dice)).collect();

    let ends = schedule.between[1].max(begins);
    let ends = schedule.usage.ended.map_or(ends, |it| it.clamp(begins, ends)).max(begins + millis(1));
    let widest_gap = ((ends - begins) / 8).min(secs(2)).as_millis() as u64;
    let most_stretch = if stretches && schedule.usage.ended.is_none() {
        STRETCH.max(ends - schedule.delay())
    } else {
        Duration::ZERO
    };
    let mut redraws = if dice.one_in(2) || schedule.now > begins { REDRAWS } else { 0 };
    let mut overlaps = dice.one(&[0, 3, 6]);
    // A restart cures the stalls of earlier episodes.
    let keeps_processes =
        schedule.nemesis.explore == Some(Explore::All(true)) && Dice::new(seed, "explore/restarts").one_in(2);
    let (mut stretch, earlier) = (schedule.now - begins, schedule.faults_of_earlier_rounds);
    schedule.now += millis(dice.below(widest_gap));
    for episode in 0..10_000 {
        if chosen.is_empty() || schedule.now >= ends + stretch.min(most_stretch) {
            break;
        }
        let place = if episode < chosen.len() { episode } else { dice.below(chosen.len() as u64) as usize };
        let ((theme, targets), now) = (chosen[place], schedule.now);
        let mut own = Dice::new(seed, &format!("explore/{episode}"));
        let (faults, before) = (schedule.scenario.faults.len(), (schedule.ends, schedule.brokers_return));
        schedule.theme = theme.name;
        (theme.draw)(own.one(targets), &mut own, schedule);
        let cures = keeps_processes && faults > earlier + 1 && restarts_program(&schedule.scenario, faults);
        let is_redrawn = redraws > 0 && (cures || schedule.ends > before.0.max(now) + SHORT);
        redraws -= u32::from(is_redrawn);
        if is_redrawn || !is_possible(&schedule.scenario, faults, stretches) {
            schedule.scenario.faults.truncate(faults);
        }
        if schedule.scenario.faults.len() == faults {
            (schedule.ends, schedule.brokers_return) = before;
            if !is_redrawn || dice.one_in(3) {
                chosen[place] = draw_theme(&mut dice).unwrap_or(chosen[place]);
            }
            schedule.now = now + millis(if is_redrawn { 0 } else { 100 });
            continue;
        }
        let over = millis(schedule.ends.max(now).as_millis() as u64);
        // Many bugs need a second fault while the program deals with the first, or recovers from it.
        let next = match dice.below(6) {
            0 => now + dice.duration(millis(1), secs(1)),
            2..5 if overlaps > 0 && over < ends + most_stretch => {
                overlaps -= 1;
                over.min(now + dice.duration(millis(200), secs(12)))
            }
            1 => over + dice.duration(millis(1), millis(300)),
            _ => over + millis(dice.between(widest_gap / 8, widest_gap) + 1),
        };
        schedule.now = schedule.now.max(next);
        stretch += (schedule.now - now).saturating_sub(EPISODE);
    }
}

/// Whether one of the faults from `first` on ends a program.
fn restarts_program(scenario: &Scenario, first: usize) -> bool {
    scenario.faults[first..].iter().any(|it| match &it.act {
        Action::Crash(Crash { node, .. }) | Action::Shutdown(OnNode { node }) => scenario.names_program(node),
        _ => false,
    })
}

/// Whether a scenario can have its faults from `first` on.
fn is_possible(scenario: &Scenario, first: usize, stretches: bool) -> bool {
    let is_in_time = scenario.faults[first..].iter().all(|it| {
        let time = it.when.at.or(it.when.event.as_ref().and_then(|it| it.from));
        time.unwrap_or_default().0 + it.when.delay() + it.lasts.unwrap_or_default().0
            < scenario.phases.chaos.0
    });
    (stretches || is_in_time) && (scenario.kafka.is_none() || scenario.impossible_on_kafka().is_empty())
}
