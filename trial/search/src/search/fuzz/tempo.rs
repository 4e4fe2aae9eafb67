//! The timeouts and intervals of a drawn cluster.
//!
//! Short timeouts let more happen in a run. A cluster that replaces a silent leader after half a second sees
//! six elections in the time in which one with a timeout of three seconds sees one.

use serde_json::{Map, Value};
use trial_model::config::{BrokerConfig, ControllerConfig, ProducerConfig, drawn_values};

/// How short the timeouts of a cluster are, and how often its admin client acts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Tempo {
    /// A mix of short and long timeouts.
    #[default]
    Usual,
    /// A silent leader is replaced within a second, the admin client often moves leadership back, and clients
    /// refresh their metadata often.
    Brisk,
}

/// The values from which settings are drawn, in milliseconds unless they name their unit.
pub struct Times {
    /// `broker.heartbeat.interval.ms`.
    pub heartbeat: &'static [u64],
    /// `broker.session.timeout.ms`, in heartbeats.
    pub session: &'static [u64],
    /// `controller.quorum.fetch.timeout.ms`.
    pub quorum_fetch: &'static [u64],
    /// A producer's `request.timeout.ms`.
    pub request: &'static [u64],
    /// A producer's `metadata.max.age.ms`.
    pub metadata_age: &'static [u64],
    /// The time between two actions of the admin client.
    pub admin: &'static [&'static str],
}

impl Tempo {
    /// The values from which settings are drawn.
    pub fn times(self) -> &'static Times {
        match self {
            Tempo::Usual => &USUAL,
            Tempo::Brisk => &BRISK,
        }
    }

    /// Whether timeouts are shorter than usual.
    pub fn is_quick(self) -> bool {
        self != Tempo::Usual
    }
}

/// The settings for this `controller.quorum.fetch.timeout.ms`. An idle fetch takes at most half of it, so the leader stays.
pub fn quorum_fetch(timeout: u64) -> Map<String, Value> {
    let wait = (timeout < 1_000).then_some(("controller.quorum.fetch.max.wait.ms", timeout / 2));
    let all = [("controller.quorum.fetch.timeout.ms", timeout)].into_iter().chain(wait);
    all.map(|(key, value)| (key.into(), value.into())).collect()
}

const USUAL: Times = Times {
    heartbeat: drawn_values(BrokerConfig::KEYS, "broker.heartbeat.interval.ms"),
    session: &[3, 5, 9],
    quorum_fetch: drawn_values(ControllerConfig::KEYS, "controller.quorum.fetch.timeout.ms"),
    request: drawn_values(ProducerConfig::KEYS, "request.timeout.ms"),
    metadata_age: drawn_values(ProducerConfig::KEYS, "metadata.max.age.ms"),
    admin: &["300ms", "1s", "2s"],
};

const BRISK: Times = Times {
    heartbeat: &[100],
    session: &[5, 6, 6],
    request: &[300, 700, 3_000],
    metadata_age: &[50, 50, 500],
    admin: &["100ms", "300ms", "700ms"],
    ..USUAL
};
