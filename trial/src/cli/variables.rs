//! `--env`: gives programs variables whose values stay out of repros.

mod encryption;

use std::{collections::BTreeMap, fs, io::Write, path::Path};

use serde::Deserialize;
use trial_sim::scenario::variables;

use self::encryption::UserKey;
use super::{Exit, Output};
use crate::{
    saved::results::VARIABLES,
    scenario::{Scenario, file::Actor},
    shown::ShowPath,
};

/// `NAME=VALUE`, or `NAME` for the value in the environment.
#[derive(Clone)]
pub struct VariableArg {
    pub name: String,
    value: Option<String>,
}

/// A value in the file of a run or campaign.
#[derive(Deserialize)]
#[serde(untagged)]
enum SavedValue {
    Encrypted(Vec<u8>),
    /// As the first release wrote it.
    Plain(String),
}

pub fn parse(text: &str) -> Result<VariableArg, String> {
    let (name, value) = text.split_once('=').map_or((text, None), |(name, value)| (name, Some(value.into())));
    if name.is_empty() || value.is_none() && variables::value(name).is_none() {
        return Err("expected NAME=VALUE, such as LOG=debug, or the name of a variable that is set".into());
    }
    Ok(VariableArg { name: name.into(), value })
}

/// The last value of each name.
fn values(arguments: &[VariableArg]) -> BTreeMap<&String, &String> {
    arguments.iter().filter_map(|it| Some((&it.name, it.value.as_ref()?))).collect()
}

/// Adds the names to `pass_env` of the programs and of `verify`, unless these set the variable themselves.
pub fn pass(arguments: &[VariableArg], scenario: &mut Scenario) {
    values(arguments).into_iter().for_each(|(name, value)| variables::give(name, value));
    let programs = scenario.workload.iter_mut().filter_map(|actor| match actor {
        Actor::Program(it) => Some((&it.env, &mut it.pass_env)),
        _ => None,
    });
    for (own, passed) in programs.chain(scenario.verify.as_mut().map(|it| (&it.env, &mut it.pass_env))) {
        for VariableArg { name, .. } in arguments {
            if !own.contains_key(name) && !passed.contains(name) {
                passed.push(name.clone());
            }
        }
    }
}

/// Lets new variables replace those that the programs of a recorded run set themselves. Call it before [`pass`].
pub fn make_room(arguments: &[VariableArg], scenario: &mut Scenario) {
    // A variable that the run was recorded with must reach the same programs again.
    let passed = scenario.passed_variables();
    let new: Vec<&String> =
        arguments.iter().map(|it| &it.name).filter(|it| !passed.contains(it.as_str())).collect();
    let programs = scenario.workload.iter_mut().filter_map(|actor| match actor {
        Actor::Program(it) => Some(&mut it.env),
        _ => None,
    });
    for own in programs.chain(scenario.verify.as_mut().map(|it| &mut it.env)) {
        own.retain(|name, _| !new.contains(&name));
    }
}

/// The variables of a scenario whose values are from the command line, or were restored.
pub fn given(scenario: &Scenario) -> Vec<VariableArg> {
    let names = scenario.passed_variables().into_iter().filter(|it| variables::is_given(it));
    names.map(|name| VariableArg { name: name.into(), value: variables::value(name) }).collect()
}

/// Saves the values of the command line in the directory of a run or campaign, so that the commands of its report work. They
/// are encrypted, because CI uploads that directory. A user without a home directory has no key, and gives them again.
pub fn save(arguments: &[VariableArg], dir: &Path) -> Result<(), String> {
    let (values, file) = (values(arguments), dir.join(VARIABLES));
    if values.is_empty() {
        return Ok(());
    }
    let Some(key) = UserKey::read().or_else(UserKey::create) else { return Ok(()) };
    let values: BTreeMap<_, _> =
        values.into_iter().filter_map(|(name, value)| Some((name, key.encrypt(value)?))).collect();
    let opened = encryption::create_private(&file);
    // The results may lie inside a repository that does not ignore them.
    let written = fs::write(dir.join(".gitignore"), format!("/{VARIABLES}\nlogs/\n/.gitignore\n"))
        .and_then(|()| opened?.write_all(&serde_json::to_vec(&values)?));
    written.map_err(|error| format!("{} cannot be written: {error}", file.shown()))
}

/// Restores the saved values, if `repro` is in a run directory, or is `buckets/NAME/FILE` of a campaign.
pub fn restore(repro: &Path, scenario: &Scenario) -> Result<(), String> {
    let names = scenario.passed_variables();
    let file = repro.canonicalize().ok().and_then(|it| {
        [1, 3]
            .into_iter()
            .filter_map(|up| Some(it.ancestors().nth(up)?.join(VARIABLES)))
            .find(|it| it.is_file())
    });
    let Some(file) = file.filter(|_| !names.is_empty()) else { return Ok(()) };
    let saved: BTreeMap<String, SavedValue> = serde_json::from_str(&crate::json::text_of(&file)?)
        .map_err(|error| format!("{} is damaged: {error}", file.shown()))?;
    let key = UserKey::read();
    for (name, value) in saved {
        let value = match value {
            // Another user or machine takes the value from the environment.
            SavedValue::Encrypted(bytes) => key.as_ref().and_then(|key| key.decrypt(bytes)),
            SavedValue::Plain(text) => Some(text),
        };
        value.iter().for_each(|value| variables::give(&name, value));
    }
    Ok(())
}

/// Refuses to run a scenario if one of its variables has no value, or an image is missing.
pub fn require(scenario: &Scenario, output: &mut Output) -> Result<(), Exit> {
    super::container::consider(scenario);
    scenario
        .check_variables()
        .and_then(|()| trial_sim::guests::containers::check_containers(scenario))
        .map_err(|why| output.fail(Exit::Usage, &why))
}
