//! An operator sets a low `request_percentage` for the program, and removes it again.
//!
//! This quota throttles nearly every API, and for one window at most. The throttle time of a byte rate has no such limit.

use std::time::Duration;

use trial_sim::scenario::{
    quotas::Quota,
    request_costs::{Cost, RequestCosts},
};

use super::{Applies, THEMES, needs, races, uses_kafka};
use crate::{
    scenario::{
        Scenario,
        file::{Action, Actor, Admin, AdminAction, AdminStep, BetweenNodes},
        values::{NodeKind, Selector, Setting, Span},
    },
    search::explore::{Dice, ProgramUsage, Schedule, Theme, ThemeName, millis, secs},
};

pub const THEME: Theme = Theme { weight: 0, applies, ..Theme::new(ThemeName::Quotas, |_, _, _| ()) };

/// The name of the admin client.
pub const OPERATOR: &str = "sets-quotas";

fn applies(program: &ProgramUsage, scenario: &Scenario) -> Applies {
    uses_kafka(program, scenario)?;
    let topology = &scenario.topology;
    let is_free = scenario.kafka.is_none()
        && topology.security.is_none()
        && topology.quotas.is_empty()
        && scenario.faults.is_empty()
        && scenario.admin_actions().next().is_none()
        && scenario.workload.iter().all(|it| it.name() != OPERATOR)
        && scenario.programs().all(|it| it.until.is_none());
    needs(is_free, "the scenario has Kafka's servers, security, quotas, faults, an admin client or `until`")
}

/// Begins some runs with a quota. The other themes wait, because they could fail the request that removes it.
pub fn begin(targets: &[&ProgramUsage], dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let themes = THEMES.iter().filter(|it| schedule.allows(it.name)).count() as u64;
    if !dice.one_in(themes.clamp(1, 8)) {
        return;
    }
    let (program, now) = (dice.one(targets), schedule.now());
    let node = schedule.instance(program, dice);
    let lasts = dice.duration(secs(12), secs(24)).min(schedule.nemesis.longest_fault());
    let step = |at, percentage: Option<&str>| AdminStep {
        at: Span(at),
        act: AdminAction::AlterQuota(Quota {
            client_id: Some(node.to_string()),
            request_percentage: Some(percentage.map(|it| Setting(it.into()))),
            ..Quota::default()
        }),
    };
    // With the costs below, a broker serves 0.2 to 2 requests a second without a throttle.
    let steps = vec![step(now, Some(dice.one(&["0.001", "0.004", "0.01"]))), step(now + lasts, None)];
    let admin = Admin { name: OPERATOR.into(), user: None, steps, every: None, ops: Vec::new() };
    schedule.scenario.workload.push(Actor::Admin(admin));
    let others = Cost { each: Some(Span(Duration::from_micros(50))), ..Cost::default() };
    schedule
        .scenario
        .topology
        .request_costs
        .get_or_insert(RequestCosts { others, ..RequestCosts::default() });

    // The throttle time outlasts the connection, or ends while a thread stalls.
    schedule.theme = ThemeName::Quotas;
    let reset = BetweenNodes { from: node.clone(), to: Selector::Any(NodeKind::Brokers) };
    schedule.at(now + dice.duration(lasts / 4, lasts), Action::Reset(reset), Duration::ZERO);
    if schedule.allows(ThemeName::Races) && program.threads.has_several && dice.one_in(2) {
        schedule.at(now, races::preempt(node, dice.duration(millis(100), secs(1)), 30_000), lasts);
    }
    schedule.now = now + lasts + secs(1);
    schedule.wait_until(schedule.now);
}
