//! The themes. To add one, write its file, and add a row here and a name to `sim/scenario/src/faults/explore.rs`.

// The cluster.
mod elections;
mod broker_rolls;
mod coordinators;
mod stale_metadata;
pub(super) mod all_brokers_down;
pub(super) mod added_partitions;

// The network.
mod unreachable_broker;
mod outages;
mod connections;
mod dns;
mod addresses;
mod half_open;
mod services;

// Requests. `aim` has what these themes share.
mod aim;
pub(super) mod errors;
mod requests;
mod fencing;
pub(super) mod quotas;

// Processes.
pub(super) mod kills;
mod pauses;
mod hangs;
mod files;
pub(super) mod races;

// Load and instances.
pub(super) mod instances;
mod program_rolls;
mod bursts;
mod backlog;

// Several themes at once.
pub(super) mod overlaps;

use super::{Dice, ProgramUsage, Schedule, ThemeName, Usage, schedule::spare_brokers};
use crate::scenario::Scenario;

/// All themes.
pub(crate) static THEMES: &[Theme] = &[
    // The cluster.
    elections::THEME,
    broker_rolls::THEME,
    coordinators::THEME,
    stale_metadata::THEME,
    all_brokers_down::THEME,
    added_partitions::THEME,
    // The network.
    unreachable_broker::THEME,
    outages::THEME,
    connections::THEME,
    dns::THEME,
    addresses::THEME,
    half_open::THEME,
    services::THEME,
    // Requests.
    errors::THEME,
    requests::THEME,
    fencing::THEME,
    quotas::THEME,
    // Processes.
    kills::THEME,
    pauses::THEME,
    hangs::THEME,
    files::THEME,
    races::THEME,
    races::OF_WORKERS,
    // Load and instances.
    instances::THEME,
    program_rolls::THEME,
    bursts::THEME,
    backlog::THEME,
];

/// `Err` says why a theme does not apply, for the user: `no program writes files`.
pub type Applies = Result<(), &'static str>;

/// A family of faults.
pub struct Theme {
    /// Its name.
    pub name: ThemeName,
    /// How likely a run has it. 10 is usual; a theme with many cases has more.
    pub weight: u64,
    /// Whether it can be aimed at a program. The scenario is the user's.
    pub applies: fn(&ProgramUsage, &Scenario) -> Applies,
    /// Changes what precedes the nemesis, such as the workload. It is called in every run, and its dice are the same for a
    /// family of seeds.
    pub prepare: fn(&ProgramUsage, &mut Dice, &mut Scenario),
    /// Adds one episode. If it adds no fault, another theme takes its place.
    pub draw: fn(&ProgramUsage, &mut Dice, &mut Schedule<'_>),
}

impl Theme {
    /// A theme of the usual weight for clients of Kafka.
    pub const fn new(name: ThemeName, draw: fn(&ProgramUsage, &mut Dice, &mut Schedule<'_>)) -> Theme {
        Theme { name, weight: 10, applies: uses_kafka, prepare: |_, _, _| (), draw }
    }

    /// The programs that it can be aimed at, or why there are none.
    pub fn targets<'a>(
        &self,
        usage: &'a Usage,
        scenario: &Scenario,
    ) -> Result<Vec<&'a ProgramUsage>, &'static str> {
        needs(
            scenario.nemesis.as_ref().is_some_and(|it| it.has_theme(self.name)),
            "left out by the nemesis",
        )?;
        let targets: Vec<_> =
            usage.programs.iter().filter(|it| (self.applies)(it, scenario).is_ok()).collect();
        if targets.is_empty() {
            let main =
                usage.programs.iter().max_by_key(|it| it.requests.len()).ok_or("all programs are jobs")?;
            (self.applies)(main, scenario)?;
        }
        Ok(targets)
    }
}

/// `Ok` if a condition holds.
pub fn needs(holds: bool, otherwise: &'static str) -> Applies {
    if holds { Ok(()) } else { Err(otherwise) }
}

/// For themes that need a client of Kafka.
pub fn uses_kafka(program: &ProgramUsage, _: &Scenario) -> Applies {
    needs(!program.requests.is_empty(), "no program sends a request to Kafka")
}

/// For themes in which another broker takes over.
fn can_fail_over(program: &ProgramUsage, scenario: &Scenario) -> Applies {
    uses_kafka(program, scenario)?;
    needs(scenario.topology.brokers > 1, "there is only one broker")?;
    needs(scenario.nemesis.iter().any(|it| spare_brokers(it, scenario) > 0), "`keep` spares all brokers")
}
