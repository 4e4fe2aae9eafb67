//! Compatibility levels and modes, for a subject or for all.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use super::{Registry, Result, error::*};

/// Stands for a subject in the global settings.
pub const GLOBAL: &str = "";
const LEVEL: &str = "compatibilityLevel";
const LEVELS: [&str; 7] =
    ["NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE"];
const MODES: [&str; 4] = ["READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT"];

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Settings {
    config: Map<String, Value>,
    mode: Option<String>,
}

impl Registry {
    /// A config of the subject, or else the global one.
    pub(super) fn config_value(&self, subject: &str, key: &str) -> Option<&Value> {
        [subject, GLOBAL].into_iter().find_map(|it| self.settings.get(it)?.config.get(key))
    }

    pub(super) fn level(&self, subject: &str) -> &str {
        self.config_value(subject, LEVEL).and_then(Value::as_str).unwrap_or("BACKWARD")
    }

    pub(super) fn get_config(&self, subject: &str, or_global: bool) -> Result<Value> {
        let own =
            |subject| self.settings.get(subject).map(|it| it.config.clone()).filter(|it| !it.is_empty());
        let mut config = match own(subject) {
            Some(config) => config,
            None if or_global || subject == GLOBAL => own(GLOBAL).unwrap_or_default(),
            None => {
                let why = format!("Subject '{subject}' has no compatibility level of its own");
                return Err(error(COMPATIBILITY_NOT_CONFIGURED, why));
            }
        };
        config.insert(LEVEL.into(), self.level(subject).into());
        Ok(config.into())
    }

    pub(super) fn set_config(&mut self, subject: &str, mut request: Map<String, Value>) -> Result<Value> {
        request.retain(|key, value| !value.is_null() && key != LEVEL);
        let mut changes = request.clone();
        if let Some(level) = changes.remove("compatibility") {
            let level = one_of(&LEVELS, &level, "compatibility level", INVALID_COMPATIBILITY_LEVEL)?;
            changes.insert(LEVEL.into(), level.into());
        }
        self.check_writable(subject)?;
        for key in changes.keys().filter(|key| ![LEVEL, "normalize"].contains(&key.as_str())) {
            self.note(format!("not supported: the config `{key}` is stored, but has no effect"));
        }
        self.settings.entry(subject.into()).or_default().config.extend(changes);
        Ok(request.into())
    }

    pub(super) fn delete_config(&mut self, subject: &str) -> Result<Value> {
        let before = self.get_config(subject, false).map_err(|_| no_subject(subject))?;
        self.check_writable(subject)?;
        self.settings.entry(subject.into()).or_default().config.clear();
        Ok(before)
    }

    fn own_mode(&self, subject: &str) -> Option<&str> {
        self.settings.get(subject)?.mode.as_deref()
    }

    pub(super) fn mode(&self, subject: &str) -> &str {
        match self.own_mode(GLOBAL) {
            Some(mode @ "READONLY_OVERRIDE") => mode,
            global => self.own_mode(subject).or(global).unwrap_or("READWRITE"),
        }
    }

    pub(super) fn get_mode(&self, subject: &str, or_global: bool) -> Result<Value> {
        let mode =
            if or_global || subject == GLOBAL { Some(self.mode(subject)) } else { self.own_mode(subject) };
        let missing = || error(MODE_NOT_CONFIGURED, format!("Subject '{subject}' has no mode of its own"));
        Ok(json!({ "mode": mode.ok_or_else(missing)? }))
    }

    /// Without `force`, an import needs an empty subject or registry, and drops what is soft deleted there.
    pub(super) fn set_mode(&mut self, subject: &str, mode: &Value, force: bool) -> Result<Value> {
        let mode = one_of(&MODES, mode, "mode", INVALID_MODE)?;
        if mode == "IMPORT" && self.mode(subject) != mode && !force {
            let in_scope = |name: &str| subject == GLOBAL || name == subject;
            if let Some((name, ..)) = self.all_versions(false).find(|it| in_scope(it.0)) {
                let why = format!("Subject '{name}' has versions, so the mode IMPORT needs force=true");
                return Err(error(OPERATION_NOT_PERMITTED, why));
            }
            for (name, version, _) in self.all_versions(true).filter(|it| in_scope(it.0)) {
                self.check_unreferenced(name, version, true, |other, _| in_scope(other))?;
            }
            self.subjects.retain(|name, _| !in_scope(name));
            self.drop_unused_schemas();
        }
        self.settings.entry(subject.into()).or_default().mode = Some(mode.into());
        Ok(json!({ "mode": mode }))
    }

    pub(super) fn delete_mode(&mut self, subject: &str) -> Result<Value> {
        let before = self.get_mode(subject, false).map_err(|_| no_subject(subject))?;
        self.settings.entry(subject.into()).or_default().mode = None;
        Ok(before)
    }

    pub(super) fn check_writable(&self, subject: &str) -> Result<()> {
        if !self.mode(subject).starts_with("READONLY") {
            return Ok(());
        }
        let scope = if subject == GLOBAL { "The registry".into() } else { format!("Subject '{subject}'") };
        Err(error(OPERATION_NOT_PERMITTED, format!("{scope} is in read-only mode")))
    }
}

fn one_of(names: &[&'static str], value: &Value, what: &str, code: u32) -> Result<&'static str> {
    let name = names.iter().find(|name| value.as_str().is_some_and(|it| it.eq_ignore_ascii_case(name)));
    name.copied()
        .ok_or_else(|| error(code, format!("Invalid {what} {value}: expected one of {}", names.join(", "))))
}
