//! A rebalance, an election, a pause or a kill comes while the program is already in trouble.
//!
//! Libraries test each of these alone. Two themes that are drawn apart seldom meet within the same seconds.
//!
//! - `interruptions`: a change comes in the midst of another.
//! - `waits`: it comes while the application waits.

pub mod interruptions;
pub mod waits;

use std::time::Duration;

use trial_model::protocol::ApiKey;
use trial_sim::scenario::faults::{
    FailRequest,
    dns_failure::{DnsError, DnsFailure},
};

use super::{
    aim::{self, Aim, Extent},
    backlog, errors, instances, kills, races,
};
use crate::{
    scenario::{
        file::{Action, BetweenNodes, Cut, OnNode, SlowLink},
        values::{NodeKind, Selector, Span, Spread},
    },
    search::explore::{Dice, Occasion, ProgramUsage, RequestUsage, Schedule, ThemeName, millis, secs},
};

/// Adds the faults of a theme from [`Schedule::now`] on.
type Ingredient = (ThemeName, fn(&Overlap<'_>, &mut Dice, &mut Schedule<'_>));

/// What lasts for the whole episode, with its weight.
const TROUBLES: [(u64, Ingredient); 8] = [
    (2, (ThemeName::Elections, dead_leader)),
    (1, (ThemeName::UnreachableBroker, unreachable_broker)),
    (2, (ThemeName::Dns, failing_lookups)),
    (2, (ThemeName::Connections, slow_link)),
    (3, (ThemeName::Requests, disturbed_requests)),
    (2, (ThemeName::Errors, failing_requests)),
    (1, (ThemeName::Backlog, overload)),
    (2, (ThemeName::Races, stalls)),
];

/// What happens in its midst.
const CHANGES: [(u64, Ingredient); 4] = [
    (5, (ThemeName::Instances, rebalance)),
    (4, (ThemeName::Elections, election)),
    (2, (ThemeName::Pauses, pause)),
    (1, (ThemeName::Kills, kill)),
];

/// What the faults of one episode share, so that they meet.
struct Overlap<'a> {
    program: &'a ProgramUsage,
    node: Selector,
    leader: Selector,
    lasts: Duration,
    /// The request to disturb. Without it, each trouble draws its own.
    request: Option<&'a RequestUsage>,
}

fn allowed(all: &[(u64, Ingredient)], themes: &[ThemeName]) -> Vec<(u64, Ingredient)> {
    all.iter().copied().filter(|(_, (theme, _))| themes.contains(theme)).collect()
}

/// Adds one episode: up to three troubles and one change, all of these `themes`.
pub fn draw(program: &ProgramUsage, themes: &[ThemeName], dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let Some((change, add_change)) = dice.weighted(&allowed(&CHANGES, themes)).copied() else { return };
    let overlap = Overlap::draw(program, dice, schedule);
    let mut troubles = allowed(&TROUBLES, themes);
    // A program may well exit if a name fails at its start.
    troubles.retain(|(_, (it, _))| *it != change && (*it, change) != (ThemeName::Dns, ThemeName::Kills));
    for _ in 0..dice.between(1, 3) {
        let Some(trouble) = overlap.add_one(&troubles, dice, schedule) else { break };
        troubles.retain(|(_, (it, _))| *it != trouble);
    }
    schedule.now += dice.duration(overlap.lasts / 6, overlap.lasts / 2);
    schedule.theme = change;
    add_change(&overlap, dice, schedule);
}

/// A leader dies, and a member joins before the election. That happens when an orchestrator replaces the pods of a dead machine.
pub fn lose_machine(
    program: &ProgramUsage,
    themes: &[ThemeName],
    dice: &mut Dice,
    schedule: &mut Schedule<'_>,
) {
    if [ThemeName::Elections, ThemeName::Instances].iter().all(|it| themes.contains(it)) {
        let overlap = Overlap::draw(program, dice, schedule);
        schedule.theme = ThemeName::Elections;
        dead_leader(&overlap, dice, schedule);
        schedule.theme = ThemeName::Instances;
        let joins = schedule.now + dice.duration(millis(100), secs(3));
        instances::add(program, joins, dice.duration(secs(4), secs(8)), schedule);
    }
}

impl<'a> Overlap<'a> {
    fn draw(program: &'a ProgramUsage, dice: &mut Dice, schedule: &Schedule<'_>) -> Overlap<'a> {
        let (node, leader) = (schedule.instance(program, dice), schedule.leader(program, dice));
        let lasts = dice.duration(secs(7), secs(13)).min(schedule.nemesis.longest_fault());
        Overlap { program, node, leader, lasts, request: None }
    }

    /// Adds one of the ingredients, and returns its theme.
    fn add_one(
        &self,
        all: &[(u64, Ingredient)],
        dice: &mut Dice,
        schedule: &mut Schedule<'_>,
    ) -> Option<ThemeName> {
        let (theme, add) = *dice.weighted(all)?;
        schedule.theme = theme;
        add(self, dice, schedule);
        Some(theme)
    }

    /// A broker that may become the leader.
    fn successor(&self) -> Selector {
        match &self.leader {
            Selector::Leader(partition) => Selector::Follower(partition.clone()),
            any => any.clone(),
        }
    }

    /// All requests of one API, for the whole episode.
    fn aim(&self, dice: &mut Dice, schedule: &mut Schedule<'_>) -> Option<Aim<'_>> {
        let usable = self.program.requests.iter().filter(|it| {
            it.api != ApiKey::Authenticate && it.occasions.iter().any(|it| *it <= Occasion::Rebalance)
        });
        let all: Vec<_> = usable.map(|it| (aim::weight(it.api), it)).collect();
        let request = self.request.or_else(|| dice.weighted(&all).copied())?;
        let mut aim = Aim::at(request, Occasion::Steady, self.program, dice, schedule)?;
        aim.node = self.node.clone();
        aim.requests.push((request, Extent::Time(self.lasts)));
        Some(aim)
    }
}

/// The metadata names it until its session ends.
fn dead_leader(it: &Overlap<'_>, _: &mut Dice, schedule: &mut Schedule<'_>) {
    if schedule.claim_broker_now(it.lasts) {
        schedule.at(schedule.now(), kills::action(it.leader.clone(), false), it.lasts);
    }
}

fn unreachable_broker(it: &Overlap<'_>, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let sides = vec![vec![dice.one(&[it.leader.clone(), it.successor()])], vec![it.node.clone()]];
    schedule.at(schedule.now(), Action::Cut(Cut { sides, one_way: false }), it.lasts);
}

/// The connections to the other brokers stay, so the program still gets metadata.
fn failing_lookups(it: &Overlap<'_>, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let (now, error) = (schedule.now(), dice.one(&[DnsError::Nxdomain, DnsError::Servfail]));
    schedule.at(now, Action::DnsFailure(DnsFailure { node: it.node.clone(), host: None, error }), it.lasts);
    let reset = BetweenNodes { from: it.node.clone(), to: it.successor() };
    schedule.at(now + millis(1), Action::Reset(reset), Duration::ZERO);
}

fn slow_link(it: &Overlap<'_>, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let (from, to) = (it.node.clone(), Selector::All(NodeKind::Brokers));
    let by = Spread::fixed(Span(dice.duration(millis(200), secs(3))));
    schedule.at(schedule.now(), Action::SlowLink(SlowLink { from, to, one_way: false, by }), it.lasts);
}

fn disturbed_requests(it: &Overlap<'_>, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let Some(aim) = it.aim(dice, schedule) else { return };
    let ((request, extent), after) = (aim.requests[0], dice.one_in(2));
    let act = if schedule.scenario().kafka.is_none() && dice.one_in(2) {
        let count = errors::count(&aim, extent);
        Action::FailRequest(FailRequest { after, count, ..FailRequest::of(it.node.clone(), request.api) })
    } else {
        // A request that arrives after its retry can end the next transaction (KIP-890).
        let response = after || !it.program.transactional_ids.is_empty();
        aim::late(&it.node, request.api, response, dice.duration(it.lasts / 4, it.lasts))
    };
    schedule.at(schedule.now(), act, it.lasts);
}

fn failing_requests(it: &Overlap<'_>, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    if let Some(aim) = it.aim(dice, schedule) {
        errors::inject(&aim, it.program, dice, schedule);
    }
}

fn overload(it: &Overlap<'_>, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    backlog::keep_busy(it.program, &it.node, it.lasts, dice, schedule);
}

fn stalls(it: &Overlap<'_>, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let act = races::preempt(it.node.clone(), dice.duration(millis(15), millis(500)), 30_000);
    schedule.at(schedule.now(), act, it.lasts + secs(3));
}

fn rebalance(it: &Overlap<'_>, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    if !dice.one_in(3) || instances::add_slowly(it.program, dice, schedule).is_none() {
        instances::add(it.program, schedule.now(), dice.duration(secs(4), secs(8)), schedule);
    }
}

fn election(it: &Overlap<'_>, _: &mut Dice, schedule: &mut Schedule<'_>) {
    if let Some(at) = schedule.claim_broker(secs(1)) {
        schedule.at(at, Action::Shutdown(OnNode { node: it.leader.clone() }), secs(1));
    }
}

/// Afterwards, its expired timers race with the responses that have arrived.
fn pause(it: &Overlap<'_>, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let lasts = dice.duration(it.lasts / 4, it.lasts);
    schedule.at(schedule.now(), Action::Pause(OnNode { node: it.node.clone() }), lasts);
}

fn kill(it: &Overlap<'_>, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    // A trigger might fire only in the next episode, in which names may fail.
    let (now, down) = (schedule.now(), dice.duration(millis(200), secs(2)));
    schedule.at(now, kills::action(it.node.clone(), dice.one_in(2)), down);
    schedule.wait_until(now + it.program.session_timeout().max(it.lasts + down));
}
