//! What a machine does with the messages about sockets.

use std::io;
use trial_loader::line::{Reply, SocketMessage, Turn};

use super::Machine;

impl Machine {
    pub(super) fn handle_sockets(&mut self, turn: &Turn, message: SocketMessage) -> io::Result<()> {
        let id = turn.process;

        let done = |()| Reply::default();
        let answer = match message {
            SocketMessage::Socket { socket, is_datagram } => {
                let end = self.process(id).descriptor()?;
                self.sockets.create(socket, end, is_datagram, id);
                Ok(Reply::default())
            }
            SocketMessage::Accept { listener, socket } => {
                let end = self.process(id).descriptor()?;
                self.sockets.accept(listener, socket, end, id).map(done)
            }
            SocketMessage::Bind { socket, address } => self.sockets.bind(socket, &address).map(done),
            SocketMessage::Listen { socket } => self.sockets.listen(socket).map(done),
            SocketMessage::Connect { socket, address } => self.sockets.connect(socket, &address).map(done),
            SocketMessage::Describe { socket, takes_error } => self.sockets.describe(socket, takes_error, id),
            SocketMessage::Datagram { socket, to, bytes } => {
                self.sockets.send_datagram(socket, &to, &bytes).map(done)
            }
            SocketMessage::Sent { socket } => {
                self.sockets.note_sent(socket);
                return Ok(());
            }
            SocketMessage::Released { socket } => {
                self.sockets.release(socket, id);
                return Ok(());
            }
        };
        self.reply(id, answer)
    }
}
