//! A request to a database or another service is reset, dropped or delayed, before or after it takes effect.

use trial_sim::scenario::faults::break_connection::{BreakConnection, Breakage};

use super::{Applies, needs};
use crate::{
    scenario::{
        Scenario,
        file::Action,
        values::{Selector, Span},
    },
    search::explore::{Dice, ProgramUsage, Schedule, Theme, ThemeName, millis, secs},
};

pub const THEME: Theme = Theme { weight: 24, applies, ..Theme::new(ThemeName::Services, draw) };

fn applies(program: &ProgramUsage, _: &Scenario) -> Applies {
    needs(!program.peers.requests.is_empty(), "no program keeps sending requests to a service")
}

/// After a request that changes something, the program must find out whether it has.
fn weight(verb: Option<&str>) -> u64 {
    match verb {
        Some("COMMIT" | "EXEC") => 8,
        Some("SELECT" | "GET" | "FIND" | "BEGIN" | "ROLLBACK") => 1,
        _ => 4,
    }
}

fn draw(program: &ProgramUsage, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let all = Vec::from_iter(program.peers.requests.iter().map(|it| (weight(it.verb.as_deref()), it)));
    let Some(&it) = dice.weighted(&all) else { return };
    // Without a verb, only the number tells the steps of a transaction apart.
    let nth = dice.between(1, (2_000 / it.every.as_millis().max(1)).clamp(1, 8) as u64) as u32;
    let length = schedule.length(program, dice).min(schedule.nemesis.longest_fault());
    let (how, length) = match dice.below(4) {
        0 => (Breakage::Drop, length),
        1 => (Breakage::Delay(Span(length)), length),
        _ => (Breakage::Reset, millis(0)),
    };
    let fault = BreakConnection {
        from: Selector::Client(it.from.clone()),
        to: Selector::Client(it.to.clone()),
        request: it.verb.clone(),
        nth: (nth > 1).then_some(nth),
        response: !dice.one_in(3),
        how,
    };
    schedule.at(
        schedule.now(),
        Action::BreakConnection(fault),
        secs((it.every * nth).as_secs() + 2) + length,
    );
}
