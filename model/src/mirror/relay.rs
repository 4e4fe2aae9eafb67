//! The mirror's end in the source cluster.
//!
//! Each cluster has a network of its own, and a node belongs to one of them. The mirror is a node of the target. Its relay
//! stands for it in the source: the relay hands every input to the mirror, and sends and reports what the mirror hands back.

use alloc::{boxed::Box, vec::Vec};

use crate::{
    command::NodeCommand,
    event::Event,
    machine::{Effects, Input, Machine, Outgoing},
    time::{Instant, Now},
};

/// What a mirror and its relay hand to each other. The world delivers it as [`NodeCommand::Relayed`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Relayed {
    /// To the mirror: this has happened in the source cluster.
    Input(Box<Input>),
    /// To the relay: send these messages, and report these events.
    Effects(Vec<Outgoing>, Vec<Event>),
}

/// The process that stands for a mirror in the source cluster. It has no state.
#[derive(Clone, Copy, Debug, Default)]
pub struct Relay;

impl Machine for Relay {
    fn step(&mut self, _: Now, input: Input, effects: &mut Effects) {
        let input = match input {
            Input::Start | Input::Deadline => return,
            Input::Told(command) => match *command {
                NodeCommand::Relayed(Relayed::Effects(mail, events)) => {
                    effects.mail.extend(mail);
                    return effects.events.extend(events);
                }
                other => Input::Told(other.into()),
            },
            other => other,
        };
        effects.relayed.push(Relayed::Input(input.into()));
    }

    fn deadline(&self) -> Option<Instant> {
        None
    }
}
