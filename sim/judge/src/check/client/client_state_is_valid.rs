//! Do the parts of a client's state fit together? (`WB-ClientState`)
//!
//! The next response or timeout repairs most contradictions, so other checks see only a delay. The rules need private
//! fields, and begin in [`trial_model::client::invariants`].

use std::mem;

use trial_model::{
    client::invariants::LastStep,
    event::EventKind,
    machine::{Input, command::NodeCommand},
    node::Role,
    protocol::ApiKey,
    time::Instant,
};

use super::{Finding, Inspect, declare};
use crate::monitor::{Breach, InFlight, Process, Sent, Step};

declare! {
    safety(client_state_is_valid, "WB-ClientState").early();
    about "The state of a client fits its requests in flight and the last response. Each batch, partition, commit and call that waits has a request or a timer.";
    judged_by Inspect: ClientStateIsValid;
    leads_to [clients_make_progress one_owner_per_partition commits_follow_processing groups_begin_where_they_committed];
    relies_on Nothing;
    finds ClientStateInvalid "{node} has an invalid state: {detail}";
}

struct ClientStateIsValid;

impl Inspect for ClientStateIsValid {
    fn monitor(&self, process: Process<'_>) -> Option<Box<dyn Inspect>> {
        match process.role {
            Role::Producer(_) | Role::Consumer(_) | Role::Processor(_) | Role::Admin | Role::Mirror(_) => {
                Some(Box::<Looks>::default())
            }
            _ => None,
        }
    }
}

/// Picks the first steps of a kind, and then ever fewer. A look takes time for each partition and batch.
#[derive(Clone, Copy, Default)]
struct Sample {
    picked: u32,
    skips: u32,
}

impl Sample {
    fn picks(&mut self) -> bool {
        if self.skips > 0 {
            self.skips -= 1;
            return false;
        }
        self.picked += 1;
        self.skips = (self.picked / 3).pow(2);
        true
    }
}

#[derive(Default)]
struct Looks {
    /// For records, for other inputs, and for timers.
    samples: [Sample; 3],
    has_input: bool,
    /// The input of this step, if it is picked.
    input: Option<Input>,
}

impl Inspect for Looks {
    fn takes(&mut self, _: Instant, input: &Input, answered: Option<Sent>) {
        let is_rare = match (input, answered) {
            (Input::Response { .. }, None) => return,
            (_, Some(sent)) => !matches!(sent.api, ApiKey::Produce | ApiKey::Fetch),
            (Input::Told(it), _) => !matches!(**it, NodeCommand::Send(_)),
            _ => true,
        };
        self.has_input = true;
        if self.samples[usize::from(is_rare)].picks() {
            self.input = Some(input.clone());
        }
    }

    fn stepped(&mut self, step: &Step<'_>, in_flight: &InFlight) -> Result<(), Breach> {
        let is_picked =
            if mem::take(&mut self.has_input) { self.input.is_some() } else { self.samples[2].picks() };
        let has_failed = || {
            step.events
                .iter()
                .any(|it| matches!(it.kind(), EventKind::TransactionFailed | EventKind::MembershipLost))
        };
        if !is_picked && !has_failed() {
            return Ok(());
        }
        let input = self.input.take().filter(|_| in_flight.closed.is_empty());
        let last = LastStep { now: step.now, input: input.as_ref(), events: step.events };
        last.broken_by(step.state).first().map_or(Ok(()), |wrong| {
            Err(Breach::new(
                Finding::ClientStateInvalid,
                "has an invalid state:",
                wrong,
                "no input may lead to this state",
            ))
        })
    }
}
