//! The messages about sockets. The simulator has every socket, and a process has a [`View`] of those that it uses.

use alloc::vec::Vec;

use super::{Field, Message};

structs! {
    /// What a process needs to poll a socket, and to read or write a little, without a question.
    View {
        /// The id of the socket.
        socket: u64,
        /// Whether the process has no more use for the view.
        is_gone: bool,
        /// Whether it is a `SOCK_STREAM`.
        is_stream: bool,
        /// The events of `poll`, without those that `unread` causes.
        events: u32,
        /// Counts the wake-ups of readers.
        input_edges: u64,
        /// Counts the wake-ups of writers.
        output_edges: u64,
        /// Counts the wake-ups of both.
        state_edges: u64,
        /// Whether a read gets `unread`, and then blocks.
        is_whole: bool,
        /// The process may take these bytes, and tells `Consumed`.
        unread: Vec<u8>,
        /// The process may tell so many bytes as `Sent`.
        room: u64,
        /// Whether a write would block.
        is_full: bool,
        /// `SO_RCVTIMEO`.
        receive_timeout: u64,
        /// `SO_SNDTIMEO`.
        send_timeout: u64,
        /// How long `close` may block now.
        linger: u64,
    }

    /// An entry of an epoll for a socket, or for another epoll.
    Interest {
        /// The id of the epoll.
        epoll: u64,
        /// The id of what it watches.
        target: u64,
        /// The descriptor in `epoll_ctl`.
        descriptor: i32,
        /// Whether the entry was removed.
        is_deleted: bool,
        /// Its events and flags.
        events: u32,
        /// The program's value.
        data: u64,
        /// With `EPOLLET`, the target needs this many edges to be reported.
        next_edge: u64,
    }

    /// What has changed since a process last heard of its sockets.
    SocketNews {
        /// The sockets.
        views: Vec<View>,
        /// What other processes have changed in shared epolls.
        interests: Vec<Interest>,
    }

    /// The address of a socket.
    SocketName {
        /// A `struct sockaddr`, or nothing.
        bytes: Vec<u8>,
        /// The inode at the path of a Unix socket.
        inode: u64,
    }

    /// A control message.
    Control {
        /// `cmsg_level`.
        level: i32,
        /// `cmsg_type`.
        kind: i32,
        /// What follows the header.
        data: Vec<u8>,
    }

    /// A descriptor in `SCM_RIGHTS`. The real ones wait in a real socket, the parcel.
    Right {
        /// The id of a socket, or 0.
        socket: u64,
        /// What any other descriptor is to the loader.
        kind: u8,
    }

    /// The result of a [`SocketCall`].
    Outcome {
        /// A length or an id, or the negated number of an error.
        result: i64,
        /// What was received or asked for.
        bytes: Vec<u8>,
        /// A `struct sockaddr`.
        name: Vec<u8>,
        /// `msg_flags`.
        flags: i32,
        /// The control messages besides `SCM_RIGHTS`.
        controls: Vec<Control>,
        /// If there are any, the process asks for `Parcel` next.
        rights: Vec<Right>,
        /// What the call has changed.
        news: SocketNews,
    }
}

enums! {
    /// What a process tells or asks the simulator about sockets.
    SocketMessage {
        /// The data of the reply is an [`Outcome`].
        0 Call { socket: u64, call: SocketCall },
        /// The process has read from `View::unread`. No reply.
        1 Consumed { socket: u64, length: u64 },
        /// The process has written within `View::room`. No reply.
        2 Sent { socket: u64, bytes: Vec<u8> },
        /// The process has changed an epoll. No reply.
        3 Watches { interest: Interest },
    }

    /// A call on a socket. It never blocks: it fails with `EAGAIN`.
    SocketCall {
        /// `socket`.
        0 Create { family: i32, kind: i32, protocol: i32 },
        /// Makes the second socket of `socketpair`.
        1 Pair,
        /// Makes the id of an epoll. It is inherited and released like that of a socket.
        2 CreateEpoll,
        /// The process has closed its last descriptor of the socket.
        3 Release,
        /// `bind`.
        4 Bind { name: SocketName },
        /// `listen`.
        5 Listen { backlog: u32 },
        /// `connect`.
        6 Connect { name: SocketName },
        /// `accept`.
        7 Accept,
        /// `shutdown`.
        8 Shutdown { how: i32 },
        /// `getsockname` or `getpeername`.
        9 Name { of_peer: bool },
        /// `sendmsg`. If there are rights, their parcel comes with the message.
        10 Send { bytes: Vec<u8>, flags: i32, to: SocketName, controls: Vec<Control>, rights: Vec<Right> },
        /// `recvmsg`. `continues` says that the call has bytes already, so an error is left for the next one.
        11 Receive { room: u64, flags: i32, continues: bool },
        /// A real socket comes with the message. The simulator sends the parcel of the last `Receive` into it.
        12 Parcel,
        /// `setsockopt`.
        13 SetOption { level: i32, name: i32, value: Vec<u8> },
        /// `getsockopt`.
        14 GetOption { level: i32, name: i32 },
        /// `ioctl`, with its `struct ifreq` if it has one.
        15 Ioctl { request: u32, value: Vec<u8> },
        /// Reads a file of `/proc/net`. The empty name lists them, one a line.
        16 Table { name: Vec<u8> },
        /// Only asks for news.
        17 Refresh,
    }
}

impl From<SocketMessage> for Message {
    fn from(message: SocketMessage) -> Message {
        Message::OfSockets { message }
    }
}
