//! The variables that a program gets from a file (`env_file`). They may be secrets, so no scenario holds them.

use std::{collections::BTreeMap, fs};

use trial_model::printable::printable;

use super::file::Scenario;

const LARGEST: u64 = 16 << 20;

impl Scenario {
    /// The `env_file` of each program and of `verify`.
    pub fn env_files(&self) -> impl Iterator<Item = &String> {
        self.programs().map(|it| &it.env_file).chain(self.verify.iter().map(|it| &it.env_file)).flatten()
    }

    /// The variables of such a file. Fails with a sentence that has no value.
    pub fn read_env_file(&self, file: &str) -> Result<BTreeMap<String, String>, String> {
        let (path, shown) = (self.real_folder().join(file), printable(file));
        let text = match path.metadata() {
            Ok(it) if !it.is_file() || it.len() > LARGEST => {
                Err("expected a regular file of at most 16 MiB".into())
            }
            _ => fs::read_to_string(path).map_err(|error| error.to_string()),
        };
        let text = text.map_err(|why| {
            format!("the `env_file` {shown} cannot be read: {why}. If git ignores it, copy it from where `trial new` ran")
        })?;
        let variable = |line: &str| {
            let (name, value) =
                line.split_once('=').filter(|it| !it.0.is_empty() && !it.0.contains([' ', '\0']))?;
            let value: String = match value.strip_prefix('\'') {
                Some(quoted) => quoted.strip_suffix('\'')?.into(),
                None if value.starts_with('"') => serde_json::from_str(value).ok()?,
                None => value.into(),
            };
            (!value.contains('\0')).then(|| (name.into(), value))
        };
        let lines =
            text.lines().map(str::trim).zip(1..).filter(|it| !it.0.is_empty() && !it.0.starts_with('#'));
        lines
            .map(|(line, nth)| {
                variable(line).ok_or_else(|| format!("{shown} line {nth}: expected NAME=VALUE"))
            })
            .collect()
    }

    /// The variables of these files that reports and logs must not show, the longest first. A short word such as `postgres`
    /// stays, because ordinary lines have it, too.
    pub fn secrets_of_files(&self) -> Vec<(String, String)> {
        let mut all: Vec<_> = self.env_files().flat_map(|it| self.read_env_file(it)).flatten().collect();
        all.retain(|(_, value)| value.len() > 8 || !value.bytes().all(|it| it.is_ascii_lowercase()));
        all.sort_by_key(|it| std::cmp::Reverse(it.1.len()));
        all
    }
}
