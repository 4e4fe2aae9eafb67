//! The messages about processes.

use alloc::vec::Vec;

use super::{Field, Message};

structs! {
    /// A signal with its origin.
    Signal {
        /// The signal.
        number: i32,
        /// `si_code`.
        code: i32,
        /// The process that has sent it, or has ended.
        sender: i32,
        /// `si_status` or `si_value`.
        value: i64,
    }
}

enums! {
    /// What a process tells or asks the simulator about processes.
    ProcessMessage {
        /// The process has a child. The child's line comes with the message. The result is its id.
        20 Fork { real_id: i32 },
        /// `kill`.
        21 Kill { process: i32, signal: i32 },
        /// `wait4`, without waiting. `keeps` leaves the child to be waited for again.
        22 Wait { process: i32, keeps: bool },
        /// `getppid`.
        23 Parent,
        /// `getpgid`.
        24 Group { process: i32 },
        /// `setpgid`.
        25 SetGroup { process: i32, group: i32 },
    }
}

impl From<ProcessMessage> for Message {
    fn from(message: ProcessMessage) -> Message {
        Message::OfProcesses { message }
    }
}
