//! What the user's programs do and print.

use trial_model::{event::Event, time::Instant, units::NodeId};
use trial_sim::{
    judge::programs::how_it_ends,
    trace::names::{RunNames, VERIFY},
};

use super::moment::Moment;
use crate::report::words::shortened;

/// Words that make a printed line worth more than others.
const ALARMS: [&str; 4] = ["ERROR", "Error", "Exception", "panic"];

pub(super) fn moment(at: Instant, node: NodeId, event: &Event, names: &RunNames) -> Option<Moment> {
    let me = || names.node_name(node);
    let (weight, text) = match event {
        Event::ProgramStarted {} if node == VERIFY => (80, "verify begins.".into()),
        Event::ProgramStarted {} => (55, format!("{} runs its command.", me())),
        Event::ProgramEnded { status, asked } => {
            (if *asked { 30 } else { 95 }, format!("{} {}.", me(), how_it_ends(*status)))
        }
        Event::ProgramPrinted { line } if !line.is_empty() => {
            let weight = match ALARMS.iter().any(|word| line.contains(word)) {
                _ if line.starts_with("FAIL") => 99,
                true => 70,
                false => 45,
            };
            (weight, format!("{} prints: {}", me(), shortened(line, 160)))
        }
        Event::ProgramAsserted { message, is_goal: false, holds: false, .. } => {
            (99, format!("{} breaks its assertion: {message}", me()))
        }
        Event::ProgramRefused { what } => (90, format!("{} {what}.", me())),
        Event::ProgramCommitted { partition, offset, .. } => {
            return Some(Moment::new(
                at,
                35,
                &format!("{} commits ", me()),
                format!("{} @{offset}", names.partition_name(*partition)),
                ".",
            ));
        }
        _ => return None,
    };
    Some(Moment::sentence(at, weight, text))
}
