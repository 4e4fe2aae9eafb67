//! `--config`: a line of `server.properties`, for the nodes that read it.

use trial_model::{
    config::{BrokerConfig, ConfigError, ControllerConfig, KeyOwner, KeySupport},
    printable::printable,
};
use trial_serve::SecuritySettings;

use super::{Exit, Output, ServerArgs};
use crate::scenario::{Change, diagnostic::suggest};

/// Parts of the keys that only tune threads, buffers, metrics and the traffic between servers.
const TUNING: [&str; 18] = [
    ".threads",
    ".thread.pool.size",
    ".fetchers",
    ".buffer.",
    ".backlog.",
    ".purgatory.",
    ".append.linger.ms",
    ".topic.compression.codec",
    "metric.",
    "metrics.",
    "jmx.",
    "controller.performance.",
    "controller.quorum.fetch.",
    "controlled.shutdown.",
    "log.cleaner.io.",
    "queued.max.request.bytes",
    "server.max.startup.time.ms",
    "socket.connection.setup.",
];

/// Keys that Trial lacks, each with the value that describes what it does.
const FIXED: [(&str, &str); 2] =
    [("log.cleaner.enable", "true"), ("remote.log.storage.system.enable", "false")];

/// Limits that a test means for its clients. On controllers they would lock the brokers out.
const OF_BROKERS: [&str; 3] = ["max.connections", "connections.max.idle.ms", "socket.request.max.bytes"];

/// The changes of the scenario that all `--config` stand for. Notes the settings without effect.
pub fn changes(place: &ServerArgs, output: &mut Output) -> Result<Vec<Change>, Exit> {
    let mut changes = Vec::new();
    for text in place.config.iter().filter(|it| super::security::setting(place, it).is_none()) {
        // The value can be a password.
        let shown = printable(text.split('=').next().unwrap_or_default());
        let own = of(text).map_err(|why| output.fail(Exit::Usage, &format!("--config {shown}: {why}")))?;
        if own.is_empty() {
            output.note(&format!("note: --config {shown}: accepted, and has no effect in Trial\n"));
        }
        changes.extend(own);
    }
    Ok(changes)
}

/// One change for each kind of node that has the key. None for a harmless key that Trial lacks.
fn of(text: &str) -> Result<Vec<Change>, String> {
    let (key, value) = text.split_once('=').ok_or("expected KEY=VALUE")?;
    let (key, value) = (key.trim(), value.trim());
    let mut changes = Vec::new();
    for (section, tried) in [
        ("broker_config", BrokerConfig::default().set(key, value)),
        ("controller_config", ControllerConfig::default().set(key, value)),
    ] {
        match tried {
            Ok(()) if section == "controller_config" && OF_BROKERS.contains(&key) => {}
            Ok(()) => {
                let path = ["topology", section, key].map(String::from).into();
                changes.push(Change { path, value: value.into() });
            }
            Err(ConfigError::BadValue { expected }) => {
                return Err(format!("expected {expected}, not `{}`", printable(value)));
            }
            Err(ConfigError::UnknownKey) => {}
        }
    }
    if changes.is_empty() {
        check_harmless(key, value)?;
    }
    Ok(changes)
}

/// Rejects a key that Trial lacks, if a test could pass because it is ignored.
fn check_harmless(key: &str, value: &str) -> Result<(), String> {
    let server = KeyOwner::Server;
    if SecuritySettings::is_about_security(key) {
        return Err("this setting needs --secure".into());
    }
    if server.support(key) == KeySupport::Unknown {
        let near = suggest(key, server.simulated_keys().chain(server.kafka_keys()));
        let hint = near.unwrap_or("`trial list config` has the keys".into());
        return Err(format!("Kafka's servers have no such setting: {hint}"));
    }
    match FIXED.iter().find(|it| it.0 == key) {
        Some((_, only)) if value.eq_ignore_ascii_case(only) => Ok(()),
        Some((_, only)) => Err(format!("Trial has only the value `{only}`")),
        None if TUNING.iter().any(|part| key.contains(part)) => Ok(()),
        None => Err("Trial does not simulate this setting, and clients could notice: leave it out".into()),
    }
}
