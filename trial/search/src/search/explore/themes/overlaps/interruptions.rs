//! A start, a rebalance, an election or a shutdown is held up at one of its requests, and further changes come meanwhile.
//!
//! Undisturbed, each of these takes milliseconds, and no second fault would meet it.

use std::time::Duration;

use trial_model::protocol::ApiKey;

use super::{
    Ingredient, Overlap, allowed, dead_leader, disturbed_requests, failing_requests, overload, pause,
    slow_link, stalls,
};
use crate::{
    scenario::{
        file::{Action, BetweenNodes, EventPattern, OnNode, When},
        values::{NodeKind, Selector, Span},
    },
    search::explore::{
        Dice, Occasion, ProgramUsage, RequestUsage, Schedule, ThemeName, millis, secs,
        themes::{aim, bursts, instances, kills, stale_metadata},
    },
};

/// What holds the request up.
const HOLDS: [(u64, Ingredient); 3] = [
    (4, (ThemeName::Requests, late_responses)),
    (1, (ThemeName::Requests, disturbed_requests)),
    (2, (ThemeName::Errors, failing_requests)),
];

/// What else the program is in the midst of.
const STATES: [(u64, Ingredient); 7] = [
    (2, (ThemeName::StaleMetadata, lagging_broker)),
    (4, (ThemeName::Connections, slow_link)),
    (2, (ThemeName::Requests, late_responses)),
    (2, (ThemeName::Backlog, overload)),
    (2, (ThemeName::Bursts, no_input)),
    (2, (ThemeName::Races, stalls)),
    (1, (ThemeName::Errors, failing_requests)),
];

const NEW_MEMBER: Ingredient = (ThemeName::Instances, new_member);
const NEW_LEADER: Ingredient = (ThemeName::Elections, new_leader);
const NEW_COORDINATOR: Ingredient = (ThemeName::Coordinators, new_coordinator);
const RESTART: Ingredient = (ThemeName::Kills, restart);

/// The changes that leave the group as it is.
pub(super) const DISCONNECTS: [(u64, Ingredient); 3] =
    [(3, (ThemeName::Connections, reset)), (3, NEW_LEADER), (2, NEW_COORDINATOR)];

/// The other changes.
const CHANGES: [(u64, Ingredient); 5] = [
    (8, NEW_MEMBER),
    (5, RESTART),
    (2, (ThemeName::Elections, dead_leader)),
    (1, (ThemeName::AllBrokersDown, no_brokers)),
    (1, (ThemeName::Pauses, pause)),
];

/// Adds episodes of these `themes` for once or twice the time `window`.
pub fn draw(
    program: &ProgramUsage,
    themes: &[ThemeName],
    window: Duration,
    dice: &mut Dice,
    schedule: &mut Schedule<'_>,
) {
    let (ends, keeps_process) = (schedule.now + window * dice.one(&[1, 2]), !dice.one_in(3));
    let mut themes = themes.to_vec();
    while schedule.now < ends {
        let begins = schedule.now;
        add_episode(program, &themes, dice, schedule);
        schedule.now = schedule.now.max(schedule.ends).max(schedule.brokers_return) + secs(1);
        // A restart would cure a stall. So would the rebalance after a member has left.
        themes.retain(|it| !keeps_process || *it != ThemeName::Kills);
        if schedule.now >= ends && dice.one_in(2) {
            instances::keep_from(begins, schedule);
        }
    }
}

/// Each request with a change that makes the program send it.
fn cases<'a>(program: &'a ProgramUsage, themes: &[ThemeName]) -> Vec<(u64, (&'a RequestUsage, Ingredient))> {
    let mut all = Vec::new();
    for request in program.requests.iter().filter(|it| it.api != ApiKey::Authenticate) {
        let is_for_leader = matches!(
            request.api,
            ApiKey::Produce
                | ApiKey::Fetch
                | ApiKey::ListOffsets
                | ApiKey::OffsetForLeaderEpoch
                | ApiKey::Metadata
        );
        let causes = request.occasions.iter().map(|occasion| match occasion {
            Occasion::Steady | Occasion::Rebalance => (3, NEW_MEMBER),
            Occasion::Election if is_for_leader => (3, NEW_LEADER),
            Occasion::Election => (2, NEW_COORDINATOR),
            Occasion::Start | Occasion::Stop => (1, RESTART),
        });
        // Other themes meet the steady requests all the time.
        let rarity = if request.every.is_none() && request.api != ApiKey::ApiVersions { 2 } else { 1 };
        let causes = allowed(&causes.collect::<Vec<_>>(), themes);
        all.extend(causes.into_iter().map(|(weight, cause)| (weight * rarity, (request, cause))));
    }
    all
}

fn add_episode(program: &ProgramUsage, themes: &[ThemeName], dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let Some((request, cause)) = dice.weighted(&cases(program, themes)).copied() else { return };
    let mut overlap = Overlap::draw(program, dice, schedule);
    let mut states = allowed(&STATES, themes);
    for _ in 0..dice.one(&[0, 1, 1, 2]) {
        let added = overlap.add_one(&states, dice, schedule);
        states.retain(|(_, (it, _))| Some(*it) != added);
    }
    overlap.request = Some(request);
    schedule.now += dice.duration(millis(300), secs(1));
    overlap.add_one(&allowed(&HOLDS, themes), dice, schedule);
    overlap.add_one(&[(1, cause)], dice, schedule);
    let changes = [allowed(&DISCONNECTS, themes), allowed(&CHANGES, themes)].concat();
    for _ in 0..dice.one(&[1, 2, 2, 3]) {
        // A member learns of a rebalance with its next heartbeat, up to 3 s later.
        schedule.now += millis(dice.between(10, 3_500));
        overlap.add_one(&changes, dice, schedule);
    }
}

fn late_responses(it: &Overlap<'_>, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let Some(aim) = it.aim(dice, schedule) else { return };
    let (now, by) = (schedule.now(), dice.duration(it.lasts / 5, it.lasts * 3 / 4));
    schedule.at(now, aim::late(&it.node, aim.requests[0].0.api, true, by), it.lasts);
    schedule.wait_until(now + it.lasts + by / 2);
}

fn lagging_broker(it: &Overlap<'_>, _: &mut Dice, schedule: &mut Schedule<'_>) {
    stale_metadata::lag(&it.leader, schedule.now(), it.lasts, schedule);
}

fn no_input(it: &Overlap<'_>, _: &mut Dice, schedule: &mut Schedule<'_>) {
    bursts::silence(it.program, schedule.now(), it.lasts, schedule);
}

fn new_member(it: &Overlap<'_>, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    instances::add(it.program, schedule.now(), dice.duration(secs(3), secs(9)), schedule);
}

fn new_leader(it: &Overlap<'_>, _: &mut Dice, schedule: &mut Schedule<'_>) {
    restart_broker(it.leader.clone(), schedule);
}

fn new_coordinator(it: &Overlap<'_>, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    if let Some(coordinator) = schedule.coordinator(it.program, dice) {
        restart_broker(coordinator, schedule);
    }
}

fn restart_broker(node: Selector, schedule: &mut Schedule<'_>) {
    if schedule.claim_broker_now(secs(1)) {
        schedule.at(schedule.now(), Action::Shutdown(OnNode { node }), secs(1));
    }
}

fn no_brokers(it: &Overlap<'_>, _: &mut Dice, schedule: &mut Schedule<'_>) {
    if schedule.claim_broker_now(it.lasts) {
        schedule.at(schedule.now(), kills::action(Selector::All(NodeKind::Brokers), false), it.lasts);
    }
}

fn reset(it: &Overlap<'_>, _: &mut Dice, schedule: &mut Schedule<'_>) {
    let reset = BetweenNodes { from: it.node.clone(), to: Selector::All(NodeKind::Brokers) };
    schedule.at(schedule.now(), Action::Reset(reset), Duration::ZERO);
}

/// The signal may come with a steady response, so that the shutdown races with its handler.
fn restart(it: &Overlap<'_>, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let (now, is_graceful) = (schedule.now(), it.program.session_timeout() > it.lasts || !dice.one_in(4));
    let when = match it.request.filter(|it| it.every.is_some() && dice.one_in(2)) {
        Some(request) => {
            let event = EventPattern { node: Some(it.node.clone()), ..EventPattern::response(request.api) };
            When::on(event, Span::default())
        }
        None => When::at(Span(now)),
    };
    schedule.add(when, kills::action(it.node.clone(), is_graceful), millis(300));
    let gone = if is_graceful { it.program.lingers() } else { it.program.session_timeout() };
    schedule.wait_until(now + gone + secs(4));
}
