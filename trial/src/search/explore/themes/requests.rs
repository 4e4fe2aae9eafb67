//! The requests or responses of one API are late or lost, or their connection closes.

use std::time::Duration;

use trial_model::protocol::ApiKey;
use trial_sim::scenario::faults::FailRequest;

use super::{
    aim::{Aim, Extent, late, lost},
    errors,
};
use crate::{
    scenario::file::{Action, EventPattern, Heal, When},
    search::explore::{Dice, ProgramUsage, Schedule, Theme, ThemeName, millis, secs},
};

pub const THEME: Theme = Theme { weight: 28, ..Theme::new(ThemeName::Requests, draw) };

/// Most libraries give a request up after this time.
const USUAL_TIMEOUT: Duration = secs(30);

fn draw(program: &ProgramUsage, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let Some(aim) = Aim::draw(program, dice, schedule, |_| true) else { return };
    let longest = schedule.nemesis.longest_fault();
    for api in aim.requests.iter().map(|it| it.api) {
        let (extent, response) = (Extent::draw(program, dice, schedule), dice.one_in(2));
        let can_close = schedule.scenario().kafka.is_none() && api != ApiKey::Authenticate;
        let (act, wait) = match dice.below(10) {
            0..5 if can_close => {
                let count = errors::count(&aim, extent);
                let fault = FailRequest { after: response, count, ..FailRequest::of(aim.node.clone(), api) };
                aim.add(Action::FailRequest(fault), extent, Duration::ZERO, schedule);
                continue;
            }
            5 if USUAL_TIMEOUT <= longest => (lost(&aim.node, api, response), USUAL_TIMEOUT),
            // A request that arrives after its retry can end the next transaction, whatever the client does (KIP-890).
            6 => {
                let by = schedule.beyond_timeout(program, dice, secs(60)).min(longest);
                (late(&aim.node, api, response || !program.transactional_ids.is_empty(), by), by)
            }
            _ => {
                let by = dice.duration(millis(100), secs(12)).min(longest);
                (late(&aim.node, api, response, by), by)
            }
        };
        let id = aim.add(act, extent, wait, schedule);
        // In a long window, such as that of a start, the fault ends once enough responses have come.
        if let Extent::Count(count) = extent
            && aim.length(extent) > wait * count
        {
            let last = EventPattern {
                node: Some(aim.node.clone()),
                nth: Some(count),
                after: Some(id.clone()),
                ..EventPattern::response(api)
            };
            schedule.add(
                When { event: Some(last), ..When::default() },
                Action::Heal(Heal { fault: Some(id) }),
                Duration::ZERO,
            );
        }
    }
}
