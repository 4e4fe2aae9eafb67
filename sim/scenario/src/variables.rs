//! The values of the variables that a scenario names (`pass_env`, `{env:NAME}`). They may be secrets, so no scenario holds them.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Mutex, PoisonError},
};

use trial_model::printable::printable;

use super::{
    file::{Program, Scenario},
    input::Sender,
};

/// `TRIAL_ENV_PATH` gives programs a `PATH` without changing that of Trial.
const PREFIX: &str = "TRIAL_ENV_";

/// An addition to the environment of this process, which cannot be changed safely once threads run.
static GIVEN: Mutex<BTreeMap<String, String>> = Mutex::new(BTreeMap::new());

/// Sets the value of a variable for all runs of this process.
pub fn give(name: &str, value: &str) {
    GIVEN.lock().unwrap_or_else(PoisonError::into_inner).insert(format!("{PREFIX}{name}"), value.into());
}

/// Whether [`give`] has set the variable.
pub fn is_given(name: &str) -> bool {
    for_child_process().contains_key(&format!("{PREFIX}{name}"))
}

/// The environment that hands the given values on to another process of Trial.
pub fn for_child_process() -> BTreeMap<String, String> {
    GIVEN.lock().unwrap_or_else(PoisonError::into_inner).clone()
}

/// The value that was given, otherwise that of `TRIAL_ENV_NAME` or `NAME` in the environment.
pub fn value(name: &str) -> Option<String> {
    let prefixed = format!("{PREFIX}{name}");
    for_child_process()
        .remove(&prefixed)
        .or_else(|| std::env::var(prefixed).or_else(|_| std::env::var(name)).ok())
}

/// The name in each `{env:NAME}` of a text. `{{env:NAME}}` is none.
pub fn named_in(text: &str) -> impl Iterator<Item = &str> {
    super::placeholders::named_in(text).filter_map(|it| it.strip_prefix("env:")).filter(|it| !it.is_empty())
}

impl Program {
    /// All its variables with their values. `env` wins over `pass_env`.
    pub fn environment(&self) -> BTreeMap<String, String> {
        let passed = self.pass_env.iter().filter_map(|name| Some((name.clone(), value(name)?)));
        passed.chain(self.env.clone()).collect()
    }

    /// Each `env:NAME` with its value. Those of `pass_env` win over `of_file`.
    pub fn variable_placeholders(&self, of_file: &BTreeMap<String, String>) -> BTreeMap<String, String> {
        let passed = self.pass_env.iter().filter_map(|name| Some((name.clone(), value(name)?)));
        of_file
            .clone()
            .into_iter()
            .chain(passed)
            .map(|(name, value)| (format!("env:{name}"), value))
            .collect()
    }
}

impl Scenario {
    /// The names in `pass_env` of the programs and of `verify`, and those that an input needs and its `env_file` lacks.
    pub fn passed_variables(&self) -> BTreeSet<&str> {
        let lists = self.programs().map(|it| &it.pass_env).chain(self.verify.iter().map(|it| &it.pass_env));
        let of_inputs = self.workload.iter().filter_map(|it| it.sender()).flat_map(|sender| {
            let of_file = self.file_of_input(sender);
            sender.variables().filter(move |name| !of_file.contains_key(*name))
        });
        lists.flatten().map(String::as_str).chain(of_inputs).collect()
    }

    /// The variables of a sender's `env_file`. `check_variables` reports a file that cannot be read.
    fn file_of_input(&self, sender: Sender<'_>) -> BTreeMap<String, String> {
        let file = sender.input.and_then(|it| it.env_file.as_ref());
        file.and_then(|it| self.read_env_file(it).ok()).unwrap_or_default()
    }

    /// The value of each `{env:NAME}` of a sender: that of its `env_file`, or else that of the environment.
    pub fn variables_of(&self, sender: Sender<'_>) -> BTreeMap<String, String> {
        let of_file = self.file_of_input(sender);
        let with_value =
            |name: &str| Some((name.into(), of_file.get(name).cloned().or_else(|| value(name))?));
        sender.variables().filter_map(with_value).collect()
    }

    /// The names and values that a run gets from outside the scenario.
    pub fn private_variables(&self) -> Vec<(String, String)> {
        let passed = self.passed_variables().into_iter().filter_map(|name| Some((name.into(), value(name)?)));
        let of_files = self.env_files().flat_map(|it| self.read_env_file(it)).flatten();
        passed.chain(of_files).chain(self.mounted_secrets()).collect()
    }

    /// Fails with a sentence if a passed variable has no value, or an `env_file` cannot be read.
    pub fn check_variables(&self) -> Result<(), String> {
        self.env_files().try_for_each(|it| self.read_env_file(it).map(drop))?;
        let missing: Vec<&str> =
            self.passed_variables().into_iter().filter(|it| value(it).is_none()).collect();
        if missing.is_empty() {
            return Ok(());
        }
        let why = format!(
            "{} needs {} in the environment (`pass_env` or `{{env:NAME}}`)",
            self.name,
            missing.join(", ")
        );
        Err(printable(&why).into())
    }
}
