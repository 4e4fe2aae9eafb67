//! The variables that a program or an input gets from a file (`env_file`). They may be secrets, so no scenario holds them.

use std::{collections::BTreeMap, fs};

use trial_model::printable::printable;

use super::file::Scenario;

const LARGEST: u64 = 16 << 20;
/// Docker has the same limit.
const LARGEST_SECRET: u64 = 500 << 10;

impl Scenario {
    /// The `env_file` of each program, of each input, of each stub and of `verify`.
    pub fn env_files(&self) -> impl Iterator<Item = &String> {
        let of_inputs = self.workload.iter().filter_map(|it| it.sender()?.input).map(|it| &it.env_file);
        let of_verify = self.verify.iter().map(|it| &it.env_file);
        let of_stubs = self.oidc_providers().map(|(_, it)| &it.env_file);
        self.programs().map(|it| &it.env_file).chain(of_inputs).chain(of_stubs).chain(of_verify).flatten()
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
            format!("the `env_file` {shown} cannot be read: {why}. If git ignores it, copy it from where `trial new` ran. In CI, the workflows of Trial unpack it from the secret TRIAL_SECRETS")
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

    /// The texts of the files that programs have below `/run/secrets`, as Compose mounts its `secrets`, by their names.
    pub(super) fn mounted_secrets(&self) -> impl Iterator<Item = (String, String)> {
        self.programs().flat_map(|it| &it.volumes).filter_map(|volume| {
            let mut parts = volume.split(':');
            let (source, name) = (parts.next()?, parts.next()?.strip_prefix("/run/secrets/")?);
            let path = self.real_folder().join(source);
            path.metadata().ok().filter(|it| it.is_file() && it.len() <= LARGEST_SECRET)?;
            Some((name.into(), fs::read_to_string(path).ok()?))
        })
    }
}
