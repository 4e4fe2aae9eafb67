//! The messages with which the simulator stalls a thread.

use alloc::vec::Vec;

use super::Field;

/// After its stall, a thread gives way to this many threads that it wakes.
pub const HANDOVERS: u64 = 4;
/// Each time for this many nanoseconds, or for the length of the stall if that is less.
pub const HANDOVER: u64 = 10_000_000;

structs! {
    /// Lets a thread stall.
    StallOrder {
        /// After this many instructions.
        steps: u32,
        /// For this many nanoseconds.
        length: u64,
    }
}

enums! {
    /// What a process tells about one of its threads.
    StallMessage {
        /// It returns from a call. `site` is a hash of the call's place in the code. The reply may have a [`StallOrder`].
        0 Passes { site: u32, work: ThreadWork },
        /// It waits or transfers data again, before its stall. No reply.
        1 Missed { steps_left: u32 },
        /// Its stall begins. The process takes orders until an empty turn comes.
        2 Begins,
        /// It is one of several workers that run the same code. No reply.
        3 IsWorker { is_output: bool },
    }

    /// Why a thread runs.
    ThreadWork {
        /// Its wait has timed out.
        0 Timer,
        /// A descriptor has become ready.
        1 Input,
        /// Another thread has woken or started it.
        2 Task,
        /// It has just written to a file or to its output.
        3 Output,
    }
}
