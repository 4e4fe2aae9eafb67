//! Which settings of the brokers an import has missed. That such a key is absent says nothing about the cluster.

use std::collections::BTreeSet;

use crate::ExistingCluster;

/// The settings that brokers may have, although the import did not get them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UnreadSettings {
    /// Whether a whole file or script is missing, which may set any key.
    pub(crate) has_any_key: bool,
    /// The keys and variables whose values are missing, as keys.
    names: BTreeSet<String>,
}

impl UnreadSettings {
    /// Whether this key of Kafka may be among them.
    pub fn may_have(&self, key: &str) -> bool {
        self.has_any_key || self.names.iter().any(|it| it.ends_with(key))
    }
}

impl ExistingCluster {
    /// Adds a remark about a source of the brokers' settings that is not read.
    pub(crate) fn note_unread(&mut self, text: impl AsRef<str>) {
        self.unread.has_any_key = true;
        self.note(text);
    }

    /// The same for the value of one key or variable.
    pub(crate) fn note_unread_value(&mut self, name: &str, text: impl AsRef<str>) {
        self.unread.names.insert(name.to_lowercase().replace('_', "."));
        self.note(text);
    }
}
