//! The values of the variables that programs get by name (`pass_env`). They may be secrets, so no scenario holds them.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Mutex, PoisonError},
};

use trial_model::printable::printable;

use super::file::{Program, Scenario};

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

impl Program {
    /// All its variables with their values. `env` wins over `pass_env`.
    pub fn environment(&self) -> BTreeMap<String, String> {
        let passed = self.pass_env.iter().filter_map(|name| Some((name.clone(), value(name)?)));
        passed.chain(self.env.clone()).collect()
    }
}

impl Scenario {
    /// The names in `pass_env` of the programs and of `verify`.
    pub fn passed_variables(&self) -> BTreeSet<&str> {
        let lists = self.programs().map(|it| &it.pass_env).chain(self.verify.iter().map(|it| &it.pass_env));
        lists.flatten().map(String::as_str).collect()
    }

    /// Fails with a sentence if a variable of `pass_env` has no value, or an `env_file` cannot be read.
    pub fn check_variables(&self) -> Result<(), String> {
        self.env_files().try_for_each(|it| self.read_env_file(it).map(drop))?;
        let missing: Vec<&str> =
            self.passed_variables().into_iter().filter(|it| value(it).is_none()).collect();
        if missing.is_empty() {
            return Ok(());
        }
        let why = format!("{} needs {} in the environment (`pass_env`)", self.name, missing.join(", "));
        Err(printable(&why).into())
    }
}
