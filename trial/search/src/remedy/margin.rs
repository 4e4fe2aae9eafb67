//! How much worse may the outage be before a cure fails? The same scenario with longer or later faults.

use std::time::Duration;

use trial_sim::scenario::faults::upgrade;

use super::{
    magnitude::{Magnitude, MagnitudeMargin},
    racks::begins,
};
use crate::{
    report::words::brief,
    scenario::{
        Scenario,
        file::{Action, Actor, ConsumerAction, Fault, Length},
        values::Span,
    },
};

/// What a cure has withstood, with the first seed that fails without it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Margin {
    /// Whether outages were made longer. In a scenario without any, the run was.
    pub of_outages: bool,
    /// The length of the longest outage, or of the chaos phase, in the scenario.
    pub length: Duration,
    /// The greatest length that was tried and holds, in percent of `length`.
    pub holds: u32,
    /// The least length that was tried and fails, in percent.
    pub fails: Option<u32>,
    /// It fails if faults and operations begin so much later.
    pub fails_later: Option<Duration>,
    /// The same for the faults that have a magnitude.
    pub magnitudes: Vec<MagnitudeMargin>,
    /// The ids of the faults that never began or hit nothing. The margin is of the scenario without them.
    pub idle_faults: Vec<String>,
}

impl Margin {
    /// A percentage of the scenario's length, in nanoseconds.
    pub fn nanos(&self, percent: u32) -> u64 {
        Span(self.length * percent / 100).nanos()
    }

    /// 0 if it holds for twice the length, and up to 3 for less. A clock can be wrong by any amount, so each limit counts.
    pub(super) fn shortfall(&self) -> u8 {
        if self.fails_later.is_some() {
            return 3;
        }
        let needs_clocks =
            self.magnitudes.iter().any(|it| it.of == Magnitude::ClockErrors && it.fails.is_some());
        u8::from(self.holds < 200) + u8::from(self.holds <= 100) + u8::from(needs_clocks)
    }

    /// `holds for outages up to 2 min, fails at 4 min`.
    pub fn text(&self) -> String {
        const MINUTE: u64 = 60_000_000_000;
        let time = |nanos: u64| match nanos > MINUTE && nanos.is_multiple_of(MINUTE) {
            true => format!("{} min", nanos / MINUTE),
            false => brief(nanos).replace(".0 ", " "),
        };
        let what = if self.of_outages { "outages" } else { "runs" };
        let holds = time(self.nanos(self.holds));
        match (self.fails_later, self.fails.map(|it| time(self.nanos(it)))) {
            (Some(by), _) => format!("no margin: fails if the same happens {} later", time(Span(by).nanos())),
            (None, Some(fails)) if self.holds == 100 => {
                format!("little margin: holds for {what} of {holds}, fails at {fails}")
            }
            (None, Some(fails)) => format!("holds for {what} up to {holds}, fails at {fails}"),
            (None, None) => format!("holds for {what} up to {holds}, the longest tried"),
        }
    }
}

/// The faults and the clients of each cluster.
fn clusters(scenario: &Scenario) -> impl Iterator<Item = (&[Fault], &[Actor])> {
    let second = scenario.second_cluster.iter().map(|it| (&it.faults[..], &it.workload[..]));
    [(&scenario.faults[..], &scenario.workload[..])].into_iter().chain(second)
}

fn is_roll(fault: &Fault) -> bool {
    matches!(fault.act, Action::Roll(_) | Action::Upgrade(_))
}

/// The start and the length of each fault and stall. Rolls, and faults that wait for an event, have no single start.
fn outages(scenario: &Scenario) -> Vec<(Option<Duration>, Duration)> {
    let (chaos, mut all) = (scenario.phases.chaos.0, Vec::new());
    for (faults, workload) in clusters(scenario) {
        let repairs = faults.iter().filter(|it| matches!(it.act, Action::Heal(_) | Action::Restart(_)));
        let repairs: Vec<Duration> = repairs.filter_map(|it| begins(faults, it)).collect();
        for fault in faults.iter().filter(|it| !matches!(it.act.about().length, Length::AtOnce)) {
            // Its size is its magnitude.
            if matches!(fault.act, Action::ClockOffset(_)) {
                continue;
            }
            // Kubernetes starts a pod again by itself.
            let returns =
                scenario.topology.pods.is_some() && matches!(fault.act.about().length, Length::Returns);
            all.extend(match (begins(faults, fault), fault.lasts.map(|it| it.0)) {
                (_, lasts) if is_roll(fault) => Some((None, lasts.unwrap_or(upgrade::DOWN))),
                (Some(at), Some(lasts)) => Some((Some(at), lasts.min(chaos.saturating_sub(at)))),
                (Some(at), None) if !returns => {
                    let end = repairs.iter().copied().filter(|it| *it > at).min().unwrap_or(chaos);
                    Some((Some(at), end.saturating_sub(at)))
                }
                (_, lasts) => lasts.map(|it| (None, it.min(chaos))),
            });
        }
        for actor in workload {
            let Actor::Consumer(consumer) = actor else { continue };
            all.extend(consumer.steps.iter().filter_map(|step| match &step.act {
                ConsumerAction::Stall(stall) => Some((Some(step.at.0), stall.duration.0)),
                _ => None,
            }));
        }
    }
    all
}

/// The length of the longest fault or stall that the scenario lists.
pub fn longest_outage(scenario: &Scenario) -> Option<Duration> {
    outages(scenario).into_iter().map(|it| it.1).max().filter(|it| !it.is_zero())
}

/// Time that is inserted into a schedule: before which instant, and how much. The order of all events stays.
struct Insertions(Vec<(Duration, Duration)>);

impl Insertions {
    fn moved(&self, at: Duration) -> Duration {
        at + self.0.iter().filter(|it| it.0 <= at).map(|it| it.1).sum::<Duration>()
    }

    fn length(&self, from: Duration, length: Duration) -> Duration {
        self.moved(from + length) - self.moved(from)
    }

    /// Faults without a single start get `percent` of their length.
    fn apply(&self, scenario: &Scenario, percent: u32) -> Scenario {
        let mut changed = scenario.clone();
        let shift = |at: &mut Span| at.0 = self.moved(at.0);
        shift(&mut changed.phases.chaos);
        let mut parts = vec![(&mut changed.faults, &mut changed.workload, &mut changed.nemesis)];
        if let Some(second) = changed.second_cluster.as_deref_mut() {
            second.failover.iter_mut().for_each(|it| shift(&mut it.at));
            parts.push((&mut second.faults, &mut second.workload, &mut second.nemesis));
        }
        for (faults, workload, nemesis) in parts {
            nemesis.iter_mut().flat_map(|it| &mut it.between).for_each(shift);
            let starts: Vec<Option<Duration>> = faults.iter().map(|it| begins(faults, it)).collect();
            faults.iter_mut().zip(starts).for_each(|(fault, start)| self.move_fault(fault, start, percent));
            for actor in workload {
                match actor {
                    Actor::Producer(it) => {
                        let peaks = it.peaks.iter_mut().map(|it| &mut it.at);
                        peaks.chain([&mut it.from]).chain(&mut it.until).for_each(shift);
                    }
                    Actor::Consumer(it) => {
                        for step in &mut it.steps {
                            if let ConsumerAction::Stall(stall) = &mut step.act {
                                stall.duration.0 = self.length(step.at.0, stall.duration.0);
                            }
                            shift(&mut step.at);
                        }
                    }
                    Actor::Admin(it) => it.steps.iter_mut().for_each(|it| shift(&mut it.at)),
                    _ => {}
                }
            }
        }
        changed
    }

    fn move_fault(&self, fault: &mut Fault, start: Option<Duration>, percent: u32) {
        fault.when.at = fault.when.at.map(|it| Span(self.moved(it.0)));
        if let Some((start, delay)) = start.zip(fault.when.delay) {
            fault.when.delay = Some(Span(self.length(start.saturating_sub(delay.0), delay.0)));
        }
        let every = match &mut fault.act {
            Action::Roll(it) => &mut it.every,
            Action::Upgrade(it) => &mut it.every,
            _ => {
                let length = |it: Span| start.map_or(it.0 * percent / 100, |at| self.length(at, it.0));
                fault.lasts = fault.lasts.map(length).map(Span);
                return;
            }
        };
        // The time from one node's return to the next node's turn stays.
        let down = fault.lasts.map_or(upgrade::DOWN, |it| it.0);
        *every = Some(Span(every.unwrap_or(upgrade::EVERY).0 + down * (percent - 100) / 100));
        fault.lasts = Some(Span(down * percent / 100));
    }
}

/// The scenario in which each outage has at least `percent` of its length, or else the chaos phase. `percent` is above 100.
pub fn longer(scenario: &Scenario, percent: u32) -> Scenario {
    let (chaos, mut all) = (scenario.phases.chaos.0, outages(scenario));
    if longest_outage(scenario).is_none() {
        all.push((Some(Duration::ZERO), chaos));
    }
    all.sort_by_key(|(start, length)| start.map_or(Duration::MAX, |it| it + *length));
    let has_roll = clusters(scenario).any(|it| it.0.iter().any(is_roll));
    let servers = scenario.topology.brokers + scenario.topology.voter_count();
    let turns = if has_roll { scenario.workload.iter().map(Actor::count).fold(servers, u32::max) } else { 1 };
    let mut inserted = Insertions(Vec::new());
    for (start, length) in all {
        let wanted = length * percent / 100;
        let more = match start {
            Some(at) => (at + length, wanted.saturating_sub(inserted.length(at, length))),
            None => (chaos, (wanted - length) * turns),
        };
        inserted.0.push(more);
    }
    inserted.apply(scenario, percent)
}

/// The scenario in which the first fault, or else the first step of an operator, comes later with all that follows it.
/// `None` if nothing has a time.
pub fn later(scenario: &Scenario, by: Duration) -> Option<Scenario> {
    let faults = clusters(scenario).flat_map(|it| it.0).filter_map(|it| it.when.at);
    let failover = scenario.second_cluster.iter().filter_map(|it| Some(it.failover?.at));
    let steps = scenario.workload.iter().flat_map(|actor| match actor {
        Actor::Admin(it) => &it.steps[..],
        _ => &[],
    });
    let first = faults.chain(failover).map(|it| it.0).min().or_else(|| steps.map(|it| it.at.0).min())?;
    Some(Insertions(vec![(first, by)]).apply(scenario, 100))
}
