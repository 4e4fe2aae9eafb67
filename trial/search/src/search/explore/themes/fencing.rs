//! The cluster moves on while a request is on its way, so the broker itself rejects the request as stale.

use std::time::Duration;

use trial_model::protocol::ApiKey;
use trial_sim::scenario::faults::kafka_errors::ErrorCause;

use super::{
    Applies,
    aim::{Aim, Extent, late},
    needs,
};
use crate::{
    scenario::{
        Scenario,
        file::{Action, EventPattern, OnNode, When},
    },
    search::explore::{Dice, Occasion, ProgramUsage, RequestUsage, Schedule, Theme, ThemeName, millis, secs},
};

pub const THEME: Theme = Theme { applies, ..Theme::new(ThemeName::Fencing, draw) };

/// `transaction.abort.timed.out.transaction.cleanup.interval.ms`.
const ABORT_INTERVAL: Duration = secs(10);

/// Each request with a state in which it is stale.
fn cases(program: &ProgramUsage) -> Vec<(&RequestUsage, ErrorCause)> {
    use ErrorCause::{ExpiredSession, ExpiredTransaction, NewLeader, Rebalance};
    let all = program.requests.iter().flat_map(|it| it.errors.iter().map(move |error| (it, error.cause)));
    all.filter(|it| matches!(it.1, ExpiredSession | ExpiredTransaction | NewLeader | Rebalance)).collect()
}

fn applies(program: &ProgramUsage, _: &Scenario) -> Applies {
    needs(!cases(program).is_empty(), "no request names a member, a transaction or a leader epoch")
}

fn draw(program: &ProgramUsage, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let (request, cause) = dice.one(&cases(program));
    match cause {
        ErrorCause::ExpiredSession => expire(request, program.session_timeout(), program, dice, schedule),
        ErrorCause::ExpiredTransaction => {
            let timeout = program.timeouts.get("transaction.timeout.ms").copied().unwrap_or_default();
            expire(request, timeout + ABORT_INTERVAL, program, dice, schedule)
        }
        ErrorCause::NewLeader => overtake(request, Occasion::Election, program, dice, schedule),
        _ => overtake(request, Occasion::Rebalance, program, dice, schedule),
    };
}

/// Holds the requests back while leaders move or the group rebalances.
fn overtake(
    request: &RequestUsage,
    occasion: Occasion,
    program: &ProgramUsage,
    dice: &mut Dice,
    schedule: &mut Schedule<'_>,
) -> Option<()> {
    let aim = Aim::at(request, occasion, program, dice, schedule)?;
    let by = dice.duration(secs(2), secs(7)).min(schedule.nemesis.longest_fault());
    let act = match request.api {
        // A commit cannot fall behind the JoinGroup on its own connection. It is stale if the member learns its generation late.
        ApiKey::OffsetCommit if program.request(ApiKey::JoinGroup).is_some() => {
            late(&aim.node, dice.one(&[ApiKey::JoinGroup, ApiKey::SyncGroup]), dice.one_in(2), by)
        }
        ApiKey::OffsetCommit => late(&aim.node, ApiKey::ConsumerGroupHeartbeat, true, by),
        api => late(&aim.node, api, false, by),
    };
    aim.add(act, Extent::Count(1), by, schedule);
    Some(())
}

/// Lets a timeout of the coordinator pass right before the request.
fn expire(
    request: &RequestUsage,
    timeout: Duration,
    program: &ProgramUsage,
    dice: &mut Dice,
    schedule: &mut Schedule<'_>,
) -> Option<()> {
    let lasts = timeout + dice.duration(millis(500), secs(3));
    if lasts > schedule.nemesis.longest_fault().min(secs(330)) {
        return None;
    }
    let joins = matches!(request.api, ApiKey::JoinGroup | ApiKey::SyncGroup);
    let aim =
        Aim::at(request, if joins { Occasion::Start } else { Occasion::Steady }, program, dice, schedule)?;
    let earlier: &[ApiKey] = match request.api {
        _ if joins => &[ApiKey::JoinGroup],
        ApiKey::OffsetCommit | ApiKey::AddOffsetsToTxn | ApiKey::AddPartitionsToTxn => {
            &[ApiKey::Produce, ApiKey::Fetch]
        }
        ApiKey::TxnOffsetCommit => &[ApiKey::AddOffsetsToTxn, ApiKey::Produce, ApiKey::Fetch],
        ApiKey::EndTxn => &[ApiKey::TxnOffsetCommit, ApiKey::Produce],
        ApiKey::Produce => &[ApiKey::AddPartitionsToTxn, ApiKey::Produce],
        // Only the heartbeats are late, so the program goes on with partitions that it has lost.
        heartbeat => {
            aim.add(late(&aim.node, heartbeat, false, lasts), Extent::Time(timeout), lasts, schedule);
            return Some(());
        }
    };
    let earlier = earlier.iter().find_map(|api| program.request(*api))?;
    // The first JoinGroup only fetches a member id (KIP-394).
    let nth = (request.api == ApiKey::SyncGroup).then(|| dice.one(&[1, 2, 2, 2]));
    let event = EventPattern { node: Some(aim.node.clone()), nth, ..EventPattern::request(earlier.api) };
    // A new group answers that JoinGroup seconds later, and only then does the session begin.
    let lasts = if joins { lasts + secs(4) } else { lasts };
    schedule.wait_until(schedule.now() + aim.length(Extent::Time(lasts)));
    schedule.add(
        When { event: Some(event), ..When::default() },
        Action::Pause(OnNode { node: aim.node }),
        lasts,
    );
    Some(())
}
