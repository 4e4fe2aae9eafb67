//! The messages about files.

use alloc::vec::Vec;

use super::{Field, Message};

structs! {
    /// A path that the program sees in place of a real one.
    Mount {
        /// The path that the program uses.
        seen: Vec<u8>,
        /// The real path.
        real: Vec<u8>,
    }
}

enums! {
    /// What a process tells or asks the simulator about files.
    FileMessage {
        /// The process reads or executes a file that is not the run's own. No reply.
        30 Read { path: Vec<u8> },
        /// The process asks whether it may change a real path.
        31 Change { change: Change, path: Vec<u8> },
        /// The process is about to change these bytes of an open file.
        32 WillWrite { descriptor: i32, offset: u64, length: u64 },
        /// `fsync` is done.
        33 Synced { descriptor: i32 },
        /// The process is about to write to a file, or to sync it. The result is how much longer that takes.
        34 Access { descriptor: i32, is_sync: bool },
        /// The process has mapped a file to its memory, to write there.
        35 Mapped { descriptor: i32 },
    }

    /// What happens to a path.
    Change {
        /// It is opened for writing. It may be created, and emptied.
        0 Open { creates: bool, empties: bool },
        /// A directory, a link or a socket is created.
        1 Create,
        /// It is removed.
        2 Remove,
        /// This other path is renamed to it.
        3 Rename { from: Vec<u8> },
        /// Its times or permissions change.
        4 Attributes,
    }
}

impl From<FileMessage> for Message {
    fn from(message: FileMessage) -> Message {
        Message::OfFiles { message }
    }
}
