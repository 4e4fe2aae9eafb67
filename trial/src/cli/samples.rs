//! Tries the samples, templates and schemas of a scenario before it runs.

use trial_model::printable::printable;
use trial_services::input::InputError;
use trial_sim::{
    guests::{Inputs, check_logins},
    world::clock::EPOCH,
};

use crate::scenario::{self, Change, Scenario, Source, diagnostic::Problem};

/// Loads a scenario with its folder, and checks its inputs. Also returns a line about each of them.
pub fn load(source: &Source, changes: &[Change]) -> Result<(Scenario, String), Vec<Problem>> {
    let mut scenario = scenario::load(&source.text, changes)?;
    source.file.iter().for_each(|file| scenario.anchor_folder(file));
    let lines = check(&scenario).map_err(|(actor, error)| {
        let at = scenario::load::place_in_input(&source.text, actor, error.key);
        let actor = &scenario.workload[actor];
        let verb = if actor.is_load() { "send" } else { "serve" };
        vec![Problem::new(error.message, at, format!("`{}` cannot {verb} this", actor.name()))]
    })?;
    Ok((scenario, lines))
}

/// A line about each input, or the actor whose input is wrong.
pub fn check(scenario: &Scenario) -> Result<String, (usize, InputError)> {
    check_logins(scenario)?;
    let (inputs, mut lines) = (Inputs::load(scenario)?, String::new());
    // An actor's last client has its highest ids.
    for client in scenario.clients().iter().filter(|it| it.nth + 1 == scenario.workload[it.actor].count()) {
        if let Some(input) = inputs.of(client.actor) {
            let line = input.check(client.id.nth(), EPOCH.0).map_err(|error| (client.actor, error))?;
            lines += &format!("      {} sends: {}\n", client.name, printable(&line));
        }
    }
    Ok(lines)
}
