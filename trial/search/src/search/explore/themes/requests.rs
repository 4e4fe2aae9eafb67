//! The requests or responses of one API are late or lost, or their connection closes.

use std::time::Duration;

use trial_model::protocol::ApiKey;
use trial_sim::scenario::faults::FailRequest;

use super::{
    aim::{Aim, late, lost},
    errors,
};
use crate::{
    scenario::file::Action,
    search::explore::{Dice, ProgramUsage, Schedule, Theme, ThemeName, millis, secs},
};

pub const THEME: Theme = Theme { weight: 28, ..Theme::new(ThemeName::Requests, draw) };

/// Most libraries give a request up after this time.
const USUAL_TIMEOUT: Duration = secs(30);

fn draw(program: &ProgramUsage, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let Some(aim) = Aim::draw(program, dice, schedule, |_| true) else { return };
    let longest = schedule.nemesis.longest_fault();
    for (nth, &(request, extent)) in aim.requests.iter().enumerate() {
        let (api, response) = (request.api, dice.one_in(2));
        let can_close = schedule.scenario().kafka.is_none() && api != ApiKey::Authenticate;
        let (act, wait) = match dice.below(10) {
            0..5 if can_close => {
                let count = errors::count(&aim, extent);
                let fault = FailRequest { after: response, count, ..FailRequest::of(aim.node.clone(), api) };
                (Action::FailRequest(fault), Duration::ZERO)
            }
            5 if nth == 0 && USUAL_TIMEOUT <= longest => (lost(&aim.node, api, response), USUAL_TIMEOUT),
            // A request that arrives after its retry can end the next transaction, whatever the client does (KIP-890).
            6 if nth == 0 => {
                let by = schedule.beyond_timeout(program, dice, secs(60)).min(longest);
                (late(&aim.node, api, response || !program.transactional_ids.is_empty(), by), by)
            }
            _ => {
                let by = dice.duration(millis(100), secs(12)).min(longest);
                (late(&aim.node, api, response, by), by)
            }
        };
        aim.add(act, extent, wait, schedule);
    }
}
