//! What the programs meet in one run.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex},
};

use serde::{Deserialize, Serialize};
use trial_model::{
    event::Event,
    protocol::{ApiKey, ErrorCode},
    time::Instant,
    units::NodeId,
};
use trial_sim::{
    Run,
    trace::{Reader, Step, names::RunNames, world_event::WorldEvent},
};

use super::{
    ThemeName,
    learn::{SharedReader, instances, lock},
    themes::THEMES,
};
use crate::scenario::Scenario;

/// A template has so many words of its line.
const WORDS: usize = 10;
/// A program that prints free text has no end of templates. A run keeps so many.
const TEMPLATES: usize = 500;

/// What the programs have met in one run.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Met {
    /// The themes of the faults that have hit something.
    pub themes: BTreeSet<ThemeName>,
    /// By the name of the program.
    pub programs: BTreeMap<String, ProgramMet>,
}

/// What one program has met.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct ProgramMet {
    /// The error codes in its responses.
    pub errors: BTreeSet<(ApiKey, ErrorCode)>,
    /// Those that Kafka can give for its requests.
    pub possible: BTreeSet<(ApiKey, ErrorCode)>,
    /// Hashes of the templates of its lines, and of its assertions with their results. The lines may have secrets.
    pub output: BTreeSet<u32>,
    /// The longest fault of the theme `outages`, in milliseconds.
    pub outage_ms: u64,
}

/// The theme that has drawn a fault with this id.
pub(crate) fn theme_of(id: &str) -> Option<ThemeName> {
    let (name, _) = id.split_once('-').filter(|it| it.1.parse::<u32>().is_ok())?;
    THEMES.iter().map(|it| it.name).find(|it| it.name() == name)
}

/// Watches a run.
pub struct MetWatcher(Arc<Mutex<MetReader>>);

struct MetReader {
    programs: BTreeMap<NodeId, String>,
    met: Met,
    /// The programs that each active outage has hit, and since when.
    outages: Vec<(String, NodeId, Instant)>,
}

impl MetWatcher {
    /// `None` if the scenario has no programs.
    pub fn of(scenario: &Scenario) -> Option<MetWatcher> {
        scenario.programs().next()?;
        let programs: BTreeMap<_, _> = instances(scenario).into_iter().map(|it| (it.0, it.2)).collect();
        let met = programs.values().map(|name| (name.clone(), ProgramMet::default())).collect();
        let met = Met { programs: met, ..Met::default() };
        Some(MetWatcher(Arc::new(Mutex::new(MetReader { programs, met, outages: Vec::new() }))))
    }

    /// The reader for the options of the run.
    pub fn reader(&self) -> Box<dyn Reader> {
        Box::new(SharedReader(self.0.clone()))
    }

    /// What the programs have met.
    pub fn seen(&self, run: &Run) -> Met {
        let mut reader = lock(&self.0);
        reader.met.themes = run.faults.iter().filter(|it| it.hit).filter_map(|it| theme_of(&it.id)).collect();
        for (node, api, error) in &run.programs.possible_errors {
            if let Some(met) = reader.program(*node) {
                met.possible.insert((*api, *error));
            }
        }
        reader.met.clone()
    }
}

impl MetReader {
    fn program(&mut self, node: NodeId) -> Option<&mut ProgramMet> {
        self.met.programs.get_mut(self.programs.get(&node)?)
    }
}

impl Reader for MetReader {
    fn step(&mut self, step: Step<'_>, _: &RunNames) {
        let Some(met) = self.program(step.node) else { return };
        for event in step.events {
            match event {
                Event::ProgramResponse { response } => {
                    let errors =
                        response.partitions.iter().filter_map(|it| it.1.error).chain(response.fields.error);
                    met.errors.extend(errors.map(|it| (response.api, it)));
                }
                Event::ProgramPrinted { line } if met.output.len() < TEMPLATES => {
                    met.output.insert(template(line));
                }
                Event::ProgramAsserted { message, holds, .. } => {
                    met.output.insert(template(message) ^ (1 + u32::from(*holds)));
                }
                _ => {}
            }
        }
    }

    fn world(&mut self, at: Instant, event: &WorldEvent, _: &RunNames) {
        match event {
            WorldEvent::FaultBegan { id, nodes: Some(nodes) } if theme_of(id) == Some(ThemeName::Outages) => {
                self.outages.extend(nodes.iter().map(|node| (id.clone(), node, at)));
            }
            WorldEvent::FaultEnded { id } => {
                for (_, node, began) in self.outages.extract_if(.., |it| it.0 == *id).collect::<Vec<_>>() {
                    if let Some(met) = self.program(node) {
                        met.outage_ms = met.outage_ms.max(at.since(began).as_millis() as u64);
                    }
                }
            }
            _ => {}
        }
    }
}

/// The FNV-1a hash of a line's first words. Words with a digit are times, ids or counts, and are left out.
fn template(line: &str) -> u32 {
    let words = line.split(|it: char| !it.is_alphanumeric() && !"-_".contains(it));
    let words = words.filter(|it| it.len() > 1 && !it.contains(|it: char| it.is_ascii_digit())).take(WORDS);
    words
        .flat_map(str::bytes)
        .fold(0x811c_9dc5, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193))
}
