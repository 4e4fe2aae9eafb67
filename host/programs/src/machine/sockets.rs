//! What a machine does with the messages about sockets.

use std::io;

use trial_loader::line::{Field, Reply, SocketCall, SocketMessage, Turn};

use super::Machine;

impl Machine {
    pub(super) fn handle_sockets(&mut self, turn: &Turn, message: SocketMessage) -> io::Result<()> {
        let descriptor = match &message {
            SocketMessage::Call { call: SocketCall::Send { rights, .. }, .. } if rights.is_empty() => None,
            SocketMessage::Call { call: SocketCall::Send { .. } | SocketCall::Parcel, .. } => {
                Some(self.process(turn.process).descriptor()?)
            }
            _ => None,
        };
        let caller = &self.processes[&turn.process].row.credentials;
        self.sockets.caller_ids = [caller.user.effective, caller.group.effective];
        let Some(outcome) = self.sockets.handle(turn, message, descriptor) else { return Ok(()) };
        let mut reply = Reply::default();
        outcome.write(&mut reply.data);
        self.reply(turn.process, Ok(reply))
    }
}
