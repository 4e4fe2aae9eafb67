//! Requests get an error with which a broker says that it is not ready, before or after they take effect.

use std::time::Duration;

use trial_model::protocol::{ApiKey, ErrorCode};
use trial_sim::scenario::faults::{
    FailRequest,
    kafka_errors::{ErrorCause, PossibleError},
};

use super::{
    Applies,
    aim::{Aim, Extent, late},
    needs, uses_kafka,
};
use crate::{
    scenario::{Scenario, file::Action, values::ErrorName},
    search::explore::{Dice, Occasion, ProgramUsage, RequestUsage, Schedule, Theme, ThemeName, millis, secs},
};

pub const THEME: Theme = Theme { weight: 32, applies, ..Theme::new(ThemeName::Errors, draw) };

/// A client without a backoff would fill a long fault with requests, and each costs CPU time.
const MOST_PER_SECOND: u32 = 50;

fn applies(program: &ProgramUsage, scenario: &Scenario) -> Applies {
    uses_kafka(program, scenario)?;
    needs(scenario.kafka.is_none(), "Trial leaves the responses of Kafka's servers as they are")
}

/// The `count` of a `fail_request`.
pub(super) fn count(aim: &Aim<'_>, extent: Extent) -> Option<u32> {
    Some(match extent {
        Extent::Count(count) => count,
        Extent::Time(_) => aim.length(extent).as_secs() as u32 * MOST_PER_SECOND,
    })
}

/// The least replication factor and `min.insync.replicas` of the topics that a program writes.
fn replicas(program: &ProgramUsage, scenario: &Scenario) -> (u32, u32) {
    const KEY: &str = "min.insync.replicas";
    let topology = &scenario.topology;
    let default =
        |key: &str| topology.broker_config.get(key).and_then(|it| it.0.trim().parse().ok()).unwrap_or(1);
    program.writes.iter().fold((u32::MAX, u32::MAX), |least, written| {
        let topic = topology.topics.iter().find(|it| it.name == written.topic);
        let factor: u32 = topic.map_or(default("default.replication.factor"), |it| it.replication);
        let own = topic.and_then(|it| it.config.get(KEY)?.0.trim().parse().ok());
        (least.0.min(factor), least.1.min(factor).min(own.unwrap_or(default(KEY))))
    })
}

/// Whether the topics and `longest` allow an error.
fn injectable(program: &ProgramUsage, schedule: &Schedule<'_>) -> impl Fn(&PossibleError) -> bool + use<> {
    let (factor, min_insync) = replicas(program, schedule.scenario());
    let timeout = program.timeouts.get("request.timeout.ms").copied().unwrap_or_default();
    let longest = schedule.nemesis.longest_fault();
    move |it: &PossibleError| match it.error {
        ErrorCode::NotEnoughReplicas | ErrorCode::NotEnoughReplicasAfterAppend => min_insync > 1,
        ErrorCode::RequestTimedOut => factor > 1 && timeout <= longest.min(Duration::from_secs(60)),
        _ => matches!(it.cause, ErrorCause::BeforeEffect | ErrorCause::AfterEffect | ErrorCause::EitherWay),
    }
}

fn draw(program: &ProgramUsage, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let may_inject = injectable(program, schedule);
    if let Some(aim) = Aim::draw(program, dice, schedule, |it| it.errors.iter().any(|it| may_inject(it))) {
        inject(&aim, program, dice, schedule);
    }
}

/// Fails most APIs of a start, and of a rebalance or an election. Then the steady requests get their errors in turn, for the
/// time `window`. In this order, no restart cures what an error has done.
pub fn sweep(program: &ProgramUsage, window: Duration, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let may_inject = injectable(program, schedule);
    // One entry for each pair of an API and an error. A timeout would take the time of all others.
    let pairs = |request: &RequestUsage| -> Vec<RequestUsage> {
        let errors = request
            .errors
            .iter()
            .copied()
            .filter(|it| may_inject(it) && it.error != ErrorCode::RequestTimedOut);
        errors.map(|it| RequestUsage { errors: vec![it], ..request.clone() }).collect()
    };
    let sent =
        |occasion: Occasion| program.requests.iter().filter(move |it| it.occasions.contains(&occasion));
    let change = if program.is_member() && dice.one_in(2) { Occasion::Rebalance } else { Occasion::Election };
    // A failure at the start would hide the rest in every run.
    let start = dice.one_in(2).then_some(Occasion::Start);
    for occasion in start.into_iter().chain([change]) {
        let chosen: Vec<RequestUsage> = sent(occasion)
            .filter_map(|it| dice.pick(&pairs(it)).cloned().filter(|_| !dice.one_in(3)))
            .collect();
        // ListOffsets alone would aim at the first start.
        let first = chosen.iter().find(|it| it.api != ApiKey::ListOffsets);
        let Some(mut aim) = first.and_then(|it| Aim::at(it, occasion, program, dice, schedule)) else {
            continue;
        };
        aim.requests.extend(chosen.iter().map(|it| (it, Extent::Count(dice.one(&[1, 1, 2])))));
        aim.window += secs(3);
        inject(&aim, program, dice, schedule);
        schedule.now = schedule.now.max(schedule.ends);
    }
    let (mut left, ends) =
        (sent(Occasion::Steady).flat_map(pairs).collect::<Vec<_>>(), schedule.now + window);
    while !left.is_empty() && schedule.now < ends {
        let request = left.swap_remove(dice.below(left.len() as u64) as usize);
        let Some(mut aim) = Aim::at(&request, Occasion::Steady, program, dice, schedule) else { break };
        aim.requests.push((&request, Extent::Count(dice.one(&[1, 1, 2]))));
        aim.window += secs(1);
        inject(&aim, program, dice, schedule);
        schedule.now += dice.duration(millis(500), secs(2));
    }
}

/// Fails those requests of `aim` that can get an error.
pub(super) fn inject(aim: &Aim<'_>, program: &ProgramUsage, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let (may_inject, (factor, _)) = (injectable(program, schedule), replicas(program, schedule.scenario()));
    let timeout = program.timeouts.get("request.timeout.ms").copied().unwrap_or_default();
    for &(request, extent) in &aim.requests {
        let api = request.api;
        let errors: Vec<&PossibleError> =
            request.errors.iter().copied().filter(|it| may_inject(it)).collect();
        // Nothing fails after an append that waits for no follower.
        let can_fail_after = api != ApiKey::Produce
            || (factor > 1 && request.errors.iter().any(|it| it.cause == ErrorCause::AfterEffect));
        // A second error meets the retries of the first, or the other partitions.
        let second = match extent {
            Extent::Count(count) if dice.one_in(4) => Some(Extent::Count(count + 2)),
            _ => None,
        };
        for mut extent in [extent].into_iter().chain(second) {
            let Some(&row) = dice.pick(&errors) else { break };
            let after = row.cause == ErrorCause::AfterEffect
                || (row.cause == ErrorCause::EitherWay && can_fail_after && dice.one_in(2));
            // The broker gives up only after the timeout of the request.
            if row.error == ErrorCode::RequestTimedOut {
                extent = Extent::Count(1);
                aim.add(late(&aim.node, api, true, timeout), extent, timeout, schedule);
            }
            let fault = FailRequest {
                error: Some(ErrorName(row.error)),
                after,
                count: count(aim, extent),
                partition: partition(program, row, dice),
                ..FailRequest::of(aim.node.clone(), api)
            };
            aim.add(Action::FailRequest(fault), extent, Duration::ZERO, schedule);
        }
    }
}

/// A leader's error may concern one partition of a request. A coordinator's concerns all.
fn partition(program: &ProgramUsage, row: &PossibleError, dice: &mut Dice) -> Option<u32> {
    let used: Vec<u32> = match row.api {
        // With KRaft, only a partition can lack a leader.
        ApiKey::Metadata => return Some(dice.pick(&program.partitions()).map_or(0, |it| it.partition)),
        _ if matches!(row.error, ErrorCode::FetchSessionIdNotFound | ErrorCode::ConcurrentTransactions) => {
            return None;
        }
        ApiKey::Produce => program.writes.iter().map(|it| it.partition).collect(),
        ApiKey::Fetch | ApiKey::ListOffsets | ApiKey::OffsetForLeaderEpoch => {
            program.reads.iter().map(|it| it.partition).collect()
        }
        _ => return None,
    };
    dice.pick(&used).copied().filter(|_| dice.one_in(3))
}
