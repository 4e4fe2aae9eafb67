//! Stands in for `kafka/` where Apache Kafka cannot run: in browsers, and on other systems than Linux on x86-64 or arm64.

use std::path::Path;

use super::{NodeIndex, World, director::Control};
use crate::{check::Gap, scenario::Scenario, trace::world_event::Stop};

const ADVICE: &str = "Apache Kafka runs in the simulation only on Linux 5.11 or newer, on x86-64 or arm64: use such a machine or container";

pub(super) enum Cluster {}

/// Fails: no Kafka can run here.
pub fn prepare_kafka(_: &Scenario, _: &mut dyn FnMut(&str)) -> Result<String, String> {
    Err(ADVICE.into())
}

/// Fails: no Kafka can run here.
pub fn missing_lines(_: &Scenario) -> Result<Vec<Gap>, String> {
    Err(ADVICE.into())
}

impl World {
    /// Ends the run before it begins, with the reason.
    pub fn add_kafka(&mut self, _: &Scenario, _: u64, _: Option<&Path>) {
        self.give_up_programs(None, ADVICE.into());
    }

    pub(super) fn runs_kafka(&self, _: NodeIndex) -> bool {
        false
    }

    pub(super) fn step_kafka(&mut self) {}

    pub(super) fn apply_to_kafka(&mut self, _: &Control) -> bool {
        false
    }

    pub(super) fn kafka_ended(&mut self, _: NodeIndex, _: Stop, _: bool) {}

    pub(super) fn finish_kafka(&mut self) {}
}
