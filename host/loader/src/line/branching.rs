//! The orders with which the simulator copies a process into a branch of the run. The program notices nothing.

use alloc::vec::Vec;

use super::Field;

/// The argument of [`BranchOrder::SystemCall`] that stands for the address of its buffer.
pub const BUFFER: u64 = u64::MAX;

/// The real `F_GETSIG` of an eventfd with `EFD_SEMAPHORE`. Linux shows the flag itself only since 6.5.
pub const SEMAPHORE_MARK: u64 = 1;

structs! {
    /// One page of a pipe. The pages decide when the pipe is full.
    PipeBuffer {
        /// What was not read yet.
        bytes: Vec<u8>,
        /// How many bytes can be appended.
        room: u64,
    }
}

enums! {
    /// The answer is a [`Reply`](super::Reply).
    BranchOrder {
        /// The result is the descriptor of the line. Those of the program are below it.
        0 Line,
        /// Calls the real kernel. The data are the buffer afterwards.
        1 SystemCall { number: u64, arguments: Vec<u64>, buffer: Vec<u8> },
        /// The data are the pipe's buffers. They stay, but epolls see a new edge.
        2 PeekPipe { descriptor: i32 },
        /// Appends buffers to a pipe.
        3 FillPipe { descriptor: i32, buffers: Vec<PipeBuffer> },
        /// Forks with all threads. The result is the child's real id, and its line comes along. On that line the child
        /// takes one byte with a descriptor for each of `replaced`, and then answers, too.
        4 Fork { replaced: Vec<i32> },
    }
}
