//! The themes of `nemesis.explore`. `trial/search/src/search/explore/` draws their faults.

use std::fmt;

use schemars::JsonSchema;
use serde::{
    Deserialize, Deserializer, Serialize,
    de::{SeqAccess, Visitor, value::SeqAccessDeserializer},
};

use crate::Scenario;

macro_rules! themes {
    ($($(#[$($doc:tt)*])* $name:ident $written:tt,)*) => {
        /// A family of faults that is aimed at what the programs do.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
        pub enum ThemeName {
            $($(#[$($doc)*])* #[serde(rename = $written)] $name,)*
        }

        impl ThemeName {
            /// The name in scenario files.
            pub const fn name(self) -> &'static str {
                match self { $(ThemeName::$name => $written,)* }
            }
        }
    };
}

themes! {
    // The cluster.
    /// A partition that a program uses gets a new leader.
    Elections "elections",
    /// All brokers restart, one after the other.
    BrokerRolls "broker_rolls",
    /// The coordinator of a program's group or transactions moves or dies.
    Coordinators "coordinators",
    /// A broker learns of an election late, and gives a program old metadata.
    StaleMetadata "stale_metadata",
    /// All brokers are down at once.
    AllBrokersDown "all_brokers_down",
    /// An input topic gets more partitions.
    AddedPartitions "added_partitions",

    // The network.
    /// A program cannot reach one broker that all other nodes can.
    UnreachableBroker "unreachable_broker",
    /// A program is cut off or paused for longer than one of its timeouts.
    Outages "outages",
    /// A program's connections are reset, slow or lossy.
    Connections "connections",
    /// A program's DNS lookups fail.
    Dns "dns",
    /// A broker or a service comes back at another address.
    Addresses "addresses",
    /// A program's connections become half-open.
    HalfOpen "half_open",
    /// A request to a database or another service is reset, dropped or delayed.
    Services "services",

    // Requests.
    /// Requests get an error that Kafka can give them, before or after they take effect.
    Errors "errors",
    /// The requests or responses of one API are late or lost, or their connection closes.
    Requests "requests",
    /// A request arrives after its session, transaction, generation or leader epoch has ended.
    Fencing "fencing",
    /// The brokers throttle a program for a while.
    Quotas "quotas",

    // Processes.
    /// A program is killed right after a request, a response or a write.
    Kills "kills",
    /// A program is paused at such a moment.
    Pauses "pauses",
    /// A write of the application hangs beyond a timeout, while the threads of its library go on.
    Hangs "hangs",
    /// A program's disk is slow, or its machine loses power. With `may_fail`, writes and flushes also fail.
    Files "files",
    /// Threads of a program stall: at work, in an election or a rebalance, or while it restarts.
    Races "races",
    /// The workers in a program's pool of threads stall, at many of their instructions.
    WorkerRaces "worker_races",

    // Load and instances.
    /// More instances of a consumer join and leave, up to `max_count`.
    Instances "instances",
    /// The instances of a program restart in turn.
    ProgramRolls "program_rolls",
    /// The input comes in a burst, or stops.
    Bursts "bursts",
    /// Records pile up while a program is away.
    Backlog "backlog",
}

/// `true`, or the themes to choose from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(untagged)]
pub enum Explore {
    /// All themes, or none.
    All(bool),
    /// Only these themes.
    Only(Vec<ThemeName>),
}

/// An untagged enum would hide which name is wrong.
impl<'de> Deserialize<'de> for Explore {
    fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
        struct Themes;
        impl<'de> Visitor<'de> for Themes {
            type Value = Explore;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("true, or a list of themes")
            }
            fn visit_bool<E: serde::de::Error>(self, all: bool) -> Result<Explore, E> {
                Ok(Explore::All(all))
            }
            fn visit_seq<A: SeqAccess<'de>>(self, names: A) -> Result<Explore, A::Error> {
                Vec::deserialize(SeqAccessDeserializer::new(names)).map(Explore::Only)
            }
        }
        d.deserialize_any(Themes)
    }
}

impl super::Nemesis {
    /// Whether it draws themes, and not `weights`.
    pub fn explores(&self) -> bool {
        self.explore.as_ref().is_some_and(|it| *it != Explore::All(false))
    }

    /// Whether it may draw this theme.
    pub fn has_theme(&self, theme: ThemeName) -> bool {
        let is_listed = match &self.explore {
            Some(Explore::Only(themes)) => themes.contains(&theme),
            _ => self.explores(),
        };
        is_listed && !self.except.contains(&theme)
    }
}

impl Scenario {
    /// Whether its nemesis has `explore`.
    pub fn explores(&self) -> bool {
        self.nemesis.as_ref().is_some_and(super::Nemesis::explores)
    }
}
