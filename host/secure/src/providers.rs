//! Resolves placeholders such as `${file:PATH:KEY}` with Kafka's three config providers (KIP-421).

use std::path::{Component, Path, PathBuf};

use regex_lite::Regex;
use trial_model::printable::printable;

use crate::{Settings, keystore};

type PropertiesReader = fn(&Path) -> Result<Settings, String>;

impl Settings {
    /// Resolves the placeholders in the `wanted` keys. One without a value stays as it is, as in Kafka, and gets a note.
    pub fn resolve(
        &mut self,
        wanted: impl Fn(&str) -> bool,
        properties: PropertiesReader,
    ) -> Result<Vec<String>, String> {
        let (written, mut notes) = (self.clone(), Vec::new());
        for (key, value) in self.0.iter_mut().filter(|it| wanted(it.0)) {
            let (key, mut resolved) = (printable(key), String::new());
            for part in value.split_inclusive('}') {
                let placeholder = part.strip_suffix('}').and_then(|it| it.split_once("${"));
                let Some((before, (provider, rest))) =
                    placeholder.and_then(|it| Some((it.0, it.1.split_once(':')?)))
                else {
                    resolved += part;
                    continue;
                };
                let (path, name) = rest.split_once(':').unwrap_or(("", rest));
                match written
                    .provided(provider, path, name, properties)
                    .map_err(|why| format!("`{key}`: {why}"))?
                {
                    Some(text) => resolved.extend([before, &text]),
                    None => {
                        notes.push(format!("`{key}` keeps a placeholder as text, as in Kafka: `config.providers` gives it no value"));
                        resolved += part;
                    }
                }
            }
            *value = resolved;
        }
        notes.dedup();
        Ok(notes)
    }

    fn provided(
        &self,
        provider: &str,
        path: &str,
        name: &str,
        properties: PropertiesReader,
    ) -> Result<Option<String>, String> {
        let key = |key: &str| format!("config.providers.{provider}.{key}");
        // Kafka does not trim the names in this list.
        let is_listed = self.get("config.providers").unwrap_or_default().split(',').any(|it| it == provider);
        let Some(class) = self.get(&key("class")).filter(|_| is_listed) else { return Ok(None) };
        let is_below = |all: &str| all.split(',').any(|it| normalized(path).starts_with(normalized(it)));
        let is_allowed = !path.is_empty() && self.get(&key("param.allowed.paths")).is_none_or(is_below);
        match class.strip_prefix("org.apache.kafka.common.config.provider.") {
            Some("FileConfigProvider" | "DirectoryConfigProvider") if !is_allowed => Ok(None),
            Some("FileConfigProvider") => Ok(properties(Path::new(path))?.0.remove(name)),
            Some("DirectoryConfigProvider") => {
                let file = Some(Path::new(path).join(name)).filter(|it| !name.contains('/') && it.is_file());
                let bytes =
                    file.map(|it| keystore::read("config.providers", &it.to_string_lossy())).transpose()?;
                Ok(bytes.map(|it| String::from_utf8_lossy(&it).into_owned()))
            }
            Some("EnvVarConfigProvider") if !path.is_empty() => {
                Err("EnvVarConfigProvider takes no path: expected ${PROVIDER:VARIABLE}".into())
            }
            Some("EnvVarConfigProvider") => {
                let key = key("param.allowlist.pattern");
                let allowed = Regex::new(&format!("^(?:{})$", self.get(&key).unwrap_or(".*")))
                    .map_err(|_| format!("`{}` is no regular expression", printable(&key)))?;
                Ok(std::env::var(name).ok().filter(|_| allowed.is_match(name)))
            }
            _ => Err(format!(
                "the config provider {} is not supported: expected Kafka's FileConfigProvider, DirectoryConfigProvider or EnvVarConfigProvider",
                printable(class)
            )),
        }
    }
}

/// A path without `..`. Links are not followed.
fn normalized(path: &str) -> PathBuf {
    let mut plain = PathBuf::new();
    for part in Path::new(path).components() {
        if part != Component::ParentDir || !plain.pop() {
            plain.push(part);
        }
    }
    plain
}
