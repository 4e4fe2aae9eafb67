//! Opens a scenario in one step, for tests that use this crate as a library.

use std::{error::Error, fmt, path::Path};

use super::{Scenario, Source, diagnostic::render, load, shipped};

/// Why a scenario cannot be used: every mistake with its line. `{:?}` prints the same text as `{}`, so that `unwrap`
/// and `?` in a test show it as it is.
pub struct UnusableScenario(String);

impl fmt::Display for UnusableScenario {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl fmt::Debug for UnusableScenario {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl Error for UnusableScenario {}

/// Reads the scenario file at `path`. If there is no such file, opens the scenario of that name that is part of this
/// crate, such as `replication/leader-crash-mid-produce`.
pub fn open(path: impl AsRef<Path>) -> Result<Scenario, UnusableScenario> {
    let path = path.as_ref();
    let own = shipped().iter().find(|it| Path::new(it.name) == path && !path.exists());
    let source = match own {
        Some(own) => Source { path: own.name.into(), file: None, text: own.text.into() },
        None => Source::read(path).map_err(UnusableScenario)?,
    };
    let mut scenario = load(&source.text, &[])
        .map_err(|problems| UnusableScenario(render(&source.path, &source.text, &problems, false)))?;
    source.file.iter().for_each(|file| scenario.anchor_folder(file));
    Ok(scenario)
}
