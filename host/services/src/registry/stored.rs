//! Reads the file in which `trial serve` keeps its registry.
//!
//! Format 1 has a table `schemas`, by id. In format 2, each version has its schema and its GUID.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::{Error, Value, from_value};

use super::{
    Registry, Schema, Version,
    contexts::{DEFAULT_CONTEXT, canonical, split_subject},
};

#[derive(Deserialize)]
struct FirstFormat {
    schemas: BTreeMap<u32, FirstSchema>,
    last_id: u32,
    subjects: BTreeMap<String, BTreeMap<i32, FirstVersion>>,
    settings: BTreeMap<String, Value>,
}

#[derive(Deserialize)]
struct FirstSchema {
    schema: Schema,
}

#[derive(Deserialize)]
struct FirstVersion {
    id: u32,
    deleted: bool,
}

impl Registry {
    /// The registry in a file of any format.
    pub fn from_stored(bytes: &[u8]) -> Result<Registry, Error> {
        match serde_json::from_slice::<Value>(bytes)?.get("schemas") {
            Some(_) => Registry::of_first_format(serde_json::from_slice(bytes)?),
            None => serde_json::from_slice(bytes),
        }
    }

    fn of_first_format(stored: FirstFormat) -> Result<Registry, Error> {
        let mut registry = Registry::default();
        registry.last_ids.insert(DEFAULT_CONTEXT.into(), stored.last_id);
        for (subject, versions) in stored.subjects {
            let subject = canonical(&subject);
            let context = split_subject(&subject).0;
            registry.last_ids.insert(context.into(), stored.last_id);
            registry.contexts.extend((context != DEFAULT_CONTEXT).then(|| context.into()));
            for (number, FirstVersion { id, deleted }) in versions {
                let missing = || serde::de::Error::custom(format!("it has no schema with the id {id}"));
                let schema = stored.schemas.get(&id).ok_or_else(missing)?.schema.clone();
                let (subject, guid) = (subject.clone(), schema.guid());
                let version = Version { subject, number, id, guid, schema, deleted, created: 0, written: 0 };
                registry.insert(version);
            }
        }
        // A serializer finds its schema by the registry's spelling. A schema that is invalid by now keeps its text.
        for version in Vec::from_iter(registry.all_versions(true).cloned()) {
            if let Ok(prepared) = registry.prepare(&version.subject, version.schema.clone(), false, false) {
                registry.insert(Version { guid: prepared.schema.guid(), schema: prepared.schema, ..version });
            }
        }
        for (subject, mut settings) in stored.settings {
            if let Some(config) = settings.get_mut("config").and_then(Value::as_object_mut)
                && let Some(level) = config.remove("compatibilityLevel")
            {
                config.insert("compatibility".into(), level);
            }
            registry.settings.insert(canonical(&subject), from_value(settings)?);
        }
        registry.notes.clear();
        Ok(registry)
    }

    fn insert(&mut self, version: Version) {
        self.subjects.entry(version.subject.clone()).or_default().insert(version.number, version);
    }
}
