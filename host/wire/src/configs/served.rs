//! The settings that a broker has from its machine, and that its node does not know: its address and its data directory.
//!
//! Consoles show them, and read `delete.topic.enable` before they offer to delete a topic.

use trial_model::{
    config::ConfigType,
    protocol::{
        Request,
        configs::{ConfigEntry, ConfigOrigin, ConfigOwner, ConfigSynonym},
    },
};

use crate::{book::ClusterBook, call::Call};

const DELETION: &str = "delete.topic.enable";
const LISTENERS: &str = "listeners";

/// Whether the key is one that [`complete`] adds.
pub(crate) fn is_added(key: &str) -> bool {
    key == DELETION || key == LISTENERS
}

/// The entries of a node's response, with those of its machine that the request asks for.
pub(crate) fn complete(
    owner: &ConfigOwner,
    entries: &[ConfigEntry],
    call: &Call,
    book: &ClusterBook,
) -> Vec<ConfigEntry> {
    let mut entries = entries.to_vec();
    let (ConfigOwner::Broker(broker), Some(Request::DescribeConfigs(request))) =
        (owner, call.administrative.as_deref())
    else {
        return entries;
    };
    let is_unset =
        |it: &&mut ConfigEntry| it.key == "log.dirs" && it.said.iter().all(|it| it.value.is_empty());
    // DescribeLogDirs tells the same path. A simulated broker has none.
    if let Some(entry) = entries.iter_mut().find(is_unset).filter(|_| !book.log_dir.is_empty()) {
        entry.said =
            vec![ConfigSynonym { key: entry.key, value: book.log_dir.clone(), by: ConfigOrigin::Broker }];
    }
    let entry = |key, kind, about, value, by| ConfigEntry {
        key,
        kind,
        about,
        read_only: true,
        said: vec![ConfigSynonym { key, value, by }],
    };
    let (host, port) = book.endpoint(*broker);
    let address = format!("PLAINTEXT://{host}:{port}");
    let added = [
        entry(
            DELETION,
            ConfigType::Boolean,
            "whether topics can be deleted",
            "true".into(),
            ConfigOrigin::Default,
        ),
        entry(LISTENERS, ConfigType::List, "where the broker listens", address, ConfigOrigin::Broker),
    ];
    let chosen = request.resources.iter().find(|(of, _)| of == owner).and_then(|(_, keys)| keys.as_ref());
    let is_asked_for = |it: &ConfigEntry| chosen.is_none_or(|keys| keys.iter().any(|key| key == it.key));
    entries.extend(added.into_iter().filter(is_asked_for));
    entries
}
