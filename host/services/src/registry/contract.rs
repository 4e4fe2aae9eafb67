//! The metadata and the rules of a schema, and its GUID. Clients act on both, and the registry passes them on.

use std::collections::{BTreeMap, BTreeSet};

use apache_avro::Uuid;
use serde::{Deserialize, Deserializer, Serialize, de::Error};
use serde_json::{Map, Value};

use super::Schema;

/// The property in which a schema states its version.
pub const VERSION_PROPERTY: &str = "confluent:version";
const RESERVED_PROPERTY: &str = "confluent:reserved";
const RULE_LISTS: [&str; 3] = ["migrationRules", "domainRules", "encodingRules"];
/// The fields of a rule in the order of the hash, and their defaults.
const RULE_FIELDS: [(&str, &str); 11] = [
    ("name", ""),
    ("doc", ""),
    ("kind", "TRANSFORM"),
    ("mode", "WRITEREAD"),
    ("type", ""),
    ("tags", ""),
    ("params", ""),
    ("expr", ""),
    ("onSuccess", ""),
    ("onFailure", ""),
    ("disabled", ""),
];

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Contract {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) metadata: Option<Metadata>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) rule_set: Option<RuleSet>,
}

pub type RuleSet = Map<String, Value>;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Metadata {
    #[serde(skip_serializing_if = "BTreeMap::is_empty", deserialize_with = "or_empty")]
    tags: BTreeMap<String, BTreeSet<String>>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty", deserialize_with = "scalars")]
    pub properties: BTreeMap<String, String>,
    #[serde(skip_serializing_if = "BTreeSet::is_empty", deserialize_with = "or_empty")]
    sensitive: BTreeSet<String>,
}

impl Contract {
    pub(super) fn property(&self, key: &str) -> Option<&str> {
        self.metadata.as_ref()?.properties.get(key).map(String::as_str)
    }

    pub(super) fn stated_version(&self) -> Option<i32> {
        self.property(VERSION_PROPERTY)?.parse().ok()
    }

    pub(super) fn without_version(&self) -> Contract {
        let mut metadata = self.metadata.clone().unwrap_or_default();
        metadata.properties.remove(VERSION_PROPERTY);
        Contract { metadata: Some(metadata), rule_set: self.rule_set.clone() }
    }

    /// The names that no field may have.
    pub(super) fn reserved(&self) -> BTreeSet<&str> {
        let names = self.property(RESERVED_PROPERTY).unwrap_or_default().split(',');
        names.map(str::trim).filter(|it| !it.is_empty()).collect()
    }

    pub(super) fn has_rule_of_type(&self, kind: &str) -> bool {
        self.rule_set.iter().flat_map(rules).any(|it| it["type"] == kind)
    }

    /// Each part that this contract lacks is taken from the other.
    pub(super) fn or(self, other: Contract) -> Contract {
        Contract { metadata: self.metadata.or(other.metadata), rule_set: self.rule_set.or(other.rule_set) }
    }

    /// The properties, tags and rules of `later` replace those of the same name.
    pub(super) fn merged(mut self, later: Contract) -> Contract {
        if let Some(later) = later.metadata {
            let own = self.metadata.get_or_insert_default();
            own.tags.extend(later.tags);
            own.properties.extend(later.properties);
            own.sensitive.extend(later.sensitive);
        }
        if let Some(later) = later.rule_set {
            let own = self.rule_set.get_or_insert_default();
            for (key, value) in later.into_iter().filter(|it| !it.1.is_null()) {
                match (own.get_mut(&key), value) {
                    (Some(Value::Array(all)), Value::Array(more)) => {
                        all.retain(|rule| more.iter().all(|it| it["name"] != rule["name"]));
                        all.extend(more);
                    }
                    (_, value) => drop(own.insert(key, value)),
                }
            }
        }
        self
    }
}

impl Schema {
    /// The MD5 hash of the text, the references and the contract.
    pub(super) fn guid(&self) -> Uuid {
        let mut hash = md5::Context::new();
        hash.consume(&self.text);
        for it in &self.references {
            hash.consume([it.name.as_bytes(), it.subject.as_bytes(), &it.version.to_be_bytes()].concat());
        }
        if let Some(Metadata { tags, properties, sensitive }) = &self.contract.metadata {
            hash.consume([1]);
            let tags = tags.iter().flat_map(|(path, names)| [path].into_iter().chain(names));
            tags.chain(properties.iter().flat_map(|it| [it.0, it.1]))
                .chain(sensitive)
                .for_each(|it| hash.consume(it));
        }
        if let Some(rule_set) = &self.contract.rule_set {
            hash.consume([1]);
            for rule in rules(rule_set) {
                RULE_FIELDS.iter().for_each(|(key, default)| hash.consume(hashed(&rule[key], default)));
            }
            hash.consume(rule_set.get("enableAt").and_then(Value::as_str).unwrap_or_default());
        }
        Uuid::from_bytes(hash.finalize().0)
    }
}

fn rules(rule_set: &RuleSet) -> impl Iterator<Item = &Value> {
    RULE_LISTS.into_iter().filter_map(|it| rule_set.get(it)?.as_array()).flatten()
}

fn hashed(value: &Value, default: &str) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Bool(true) => "\x01".into(),
        Value::Array(all) => BTreeSet::from_iter(all.iter().map(|it| hashed(it, ""))).into_iter().collect(),
        Value::Object(all) => all.iter().map(|(key, value)| key.clone() + &hashed(value, "")).collect(),
        _ => default.into(),
    }
}

fn or_empty<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(from: D) -> Result<T, D::Error> {
    Option::deserialize(from).map(Option::unwrap_or_default)
}

/// A number or a boolean becomes text.
fn scalars<'de, D: Deserializer<'de>>(from: D) -> Result<BTreeMap<String, String>, D::Error> {
    let text = |(key, value)| match value {
        Value::String(text) => Ok((key, text)),
        Value::Number(_) | Value::Bool(_) => Ok((key, value.to_string())),
        _ => Err(D::Error::custom(format!("the property {key} must be a string"))),
    };
    or_empty::<D, Map<String, Value>>(from)?.into_iter().map(text).collect()
}
