//! Stands in for `programs/` where programs cannot run: in browsers, and on other systems than Linux on x86-64 or arm64.

use std::path::Path;

use super::{NodeIndex, World};
use crate::{scenario::Scenario, trace::world_event::Stop};

pub(super) enum Programs {}

/// There is nothing to prepare.
pub fn prepare_programs(_: &Scenario, _: &mut dyn FnMut(&str)) {}

impl World {
    /// Ends the run before it begins, with the reason.
    pub fn add_programs(&mut self, _: &Scenario, _: u64, _: Option<&Path>) {
        let why = "programs need Linux 5.11 or newer on x86-64 or arm64: use such a machine or container, or run them against `trial serve`";
        self.give_up_programs(None, why.into());
    }

    pub(super) fn runs_program(&self, _: NodeIndex) -> bool {
        false
    }

    pub(super) fn apply_to_program(&mut self, _: &super::director::Control) -> bool {
        false
    }

    pub(super) fn preempt<T>(&mut self, _: trial_model::units::NodeId, _: super::network::FaultId, _: T) {}

    pub(super) fn apply_to_peers(
        &mut self,
        _: trial_model::units::NodeId,
        _: super::director::stack_faults::StackControl,
    ) {
    }

    pub(super) fn fail_requests(
        &mut self,
        _: trial_model::units::NodeId,
        _: super::director::RequestFault,
        _: bool,
    ) {
    }

    pub(super) fn step_programs(&mut self) {}

    pub(super) fn program_ended(&mut self, _: NodeIndex, _: Stop) {}

    pub(super) fn look_at_stack(&mut self) {}

    pub(super) fn recent_recovery(&self) -> Option<crate::judge::Recovery> {
        None
    }

    pub(super) fn look_at_programs(&mut self, _: crate::judge::Recovery) {}

    pub(super) fn finish_programs(&mut self) {}
}
