//! The messages about sockets.

use alloc::vec::Vec;

use super::{Field, Message};

/// How many bytes a socket has sent that is not connected yet. They keep it from being writable until the simulator
/// reads them.
pub const FILLING: usize = 1 << 16;

/// The send buffer of both ends of every socket, so that the machine's own settings do not count.
pub const SOCKET_BUFFER: usize = 100_000;

structs! {
    /// An IPv4 address with a port.
    Address {
        /// The address, with its first number in the highest byte.
        host: u32,
        /// The port.
        port: u16,
    }
}

enums! {
    /// What a process tells or asks the simulator about sockets.
    SocketMessage {
        /// A new socket. Its other end comes with the message.
        10 Socket { socket: u64, is_datagram: bool },
        /// `bind`.
        11 Bind { socket: u64, address: Address },
        /// `listen`. The simulator writes one byte to the socket for each connection that waits.
        12 Listen { socket: u64 },
        /// `connect`. A stream sends its `FILLING` after the reply.
        13 Connect { socket: u64, address: Address },
        /// `socket` takes the next connection of `listener`. Its other end comes with the message.
        14 Accept { listener: u64, socket: u64 },
        /// Asks for the addresses and the error of a socket. The result is 1 for datagrams, and 0 for a stream.
        15 Describe { socket: u64, takes_error: bool },
        /// The process has written to a socket, or has closed it. No reply.
        16 Sent { socket: u64 },
        /// The process has closed its last descriptor of a socket. No reply.
        17 Released { socket: u64 },
        /// Sends a datagram. Port 0 stands for the socket's peer.
        18 Datagram { socket: u64, to: Address, bytes: Vec<u8> },
    }
}

impl From<SocketMessage> for Message {
    fn from(message: SocketMessage) -> Message {
        Message::OfSockets { message }
    }
}
