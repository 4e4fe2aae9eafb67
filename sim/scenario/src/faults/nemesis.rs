//! The nemesis: faults that are chosen at random by the seed. `world/director/nemesis.rs` draws them.

use std::{collections::BTreeMap, time::Duration};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::explore::{Explore, ThemeName};
use crate::{
    file::one,
    values::{Chance, Span, Spread},
};

/// Faults that are chosen at random by the seed.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Nemesis {
    /// Aims the faults at what your programs do: `true`, or themes such as `["elections", "kills"]`. It takes the place of
    /// `every` and `weights`. Long faults stretch `between` and the chaos phase.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub explore: Option<Explore>,
    /// Themes that `explore` leaves out, such as `["kills"]`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub except: Vec<ThemeName>,
    /// With `explore`: no fault lasts longer, such as `"20s"`. Default: the timeouts of the programs decide.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub longest: Option<Span>,
    /// Earliest and latest time at which faults begin, such as `["1s", "14s"]`.
    pub between: [Span; 2],
    /// With programs, a campaign repeats `between` up to this many times in a run, from 1 to 16. The chaos phase and the load
    /// last as much longer. Default: as many as the load allows.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rounds: Option<u32>,
    /// Time from one fault to the next, such as `"2s"` or `{ "mean": "2s" }`.
    #[serde(default = "no_time", skip_serializing_if = "is_no_time")]
    pub every: Spread,
    /// Duration of each fault. Default: 1s on average, from 100ms to 5s.
    #[serde(default = "nemesis_lasts")]
    pub lasts: Spread,
    /// How many faults may be active at once. Default: 1.
    #[serde(default = "one")]
    pub at_most: u32,
    /// Probability with which a seed uses each kind of fault at all. Runs then differ more from each other. Default:
    /// 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub swarm: Option<Chance>,
    /// How many nodes must stay unharmed at any time.
    #[serde(default)]
    pub keep: Keep,
    /// Relative frequency of each kind of fault: `{ "crash": 2, "network_partition": 1 }` makes crashes twice as likely.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub weights: BTreeMap<NemesisKind, u32>,
}

impl Nemesis {
    /// How long a fault of `explore` may last.
    pub fn longest_fault(&self) -> Duration {
        self.longest.map_or(Duration::MAX, |it| it.0)
    }

    /// The keys that are set and have no effect: some need `explore`, and others exclude it.
    pub fn idle_keys(&self) -> impl Iterator<Item = &'static str> {
        let keys = match self.explores() {
            true => vec![
                ("every", !is_no_time(&self.every)),
                ("lasts", self.lasts != nemesis_lasts()),
                ("at_most", self.at_most != 1),
                ("swarm", self.swarm.is_some()),
                ("weights", !self.weights.is_empty()),
            ],
            false => vec![("except", !self.except.is_empty()), ("longest", self.longest.is_some())],
        };
        keys.into_iter().filter(|it| it.1).map(|it| it.0)
    }
}

/// A kind of fault that is drawn at random.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum NemesisKind {
    /// Kills a broker or controller, which then starts again.
    Crash,
    /// Cuts the power of a broker or controller, which then starts again. Data that was not flushed may be lost.
    PowerLoss,
    /// A controlled shutdown of a broker or controller, which then starts again.
    Shutdown,
    /// Pauses a broker or controller.
    Pause,
    /// A network partition with two sides.
    #[serde(rename = "network_partition", alias = "cut")]
    Cut,
    /// Loses everything that one server sends to another.
    #[serde(rename = "one_way_partition", alias = "one_way_cut")]
    OneWayCut,
    /// Delays the messages between two servers.
    SlowLink,
    /// Loses TCP segments between two servers.
    LossyLink,
    /// Resets the connections of a server.
    Reset,
    /// Slows down the disk of a server.
    SlowDisk,
    /// Lets some operations of a server's disk fail.
    DiskError,
    /// Moves the wall clock of a server.
    ClockJump,
    /// Kills a client and starts it again.
    ClientRestart,
    /// Pauses a client.
    ClientPause,
    /// Loses some requests of one kind, or some of their responses.
    Drop,
    /// Delays some requests of one kind, or some of their responses, and what follows them on the same connection.
    Delay,
    /// Damages a stored file of a broker.
    DamageFile,
}

/// How many nodes must stay unharmed at any time. Faults of single links and messages are not limited by it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Keep {
    /// Controllers that stay unharmed. Default: `"majority"`.
    pub controllers: KeepRule,
    /// Brokers that stay unharmed. Default: `"majority"`.
    pub brokers: KeepRule,
}

/// How many nodes of a kind stay unharmed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum KeepRule {
    /// More than half of them.
    #[default]
    Majority,
    /// All but one.
    AllButOne,
    /// At least one.
    One,
    /// None: faults may hit all of them at once.
    Nothing,
}

fn no_time() -> Spread {
    Spread::fixed(Span::default())
}

fn is_no_time(time: &Spread) -> bool {
    *time == no_time()
}

fn nemesis_lasts() -> Spread {
    Spread { min: Span::millis(100), mean: Span::millis(1_000), max: Span::millis(5_000) }
}
