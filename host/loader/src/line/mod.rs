//! The messages on the line between a process and the simulator.
//!
//! Only one side works at a time. The simulator sends the [`Setup`] to a machine's first process, and then a [`Turn`].
//! The process runs and sends [`Message`]s. It waits for a [`Reply`] to those that have one. `Rest` ends its turn.
//! Times are nanoseconds on the machine's monotonic clock. Errors are Linux's numbers.

use alloc::vec::Vec;

/// A time that never comes.
pub const NEVER: u64 = u64::MAX;

/// The least that a turn takes.
pub const SHORTEST_TURN: u64 = 1_000;

/// The user and the group of a program without an image.
pub const USER: u32 = 1000;

/// The lowest and the highest address of the first thread's stack.
pub const STACK: (u64, u64) = (0x5000_0000_0000, 0x5000_0080_0000);

/// A value that can be sent on the line.
pub trait Field: Sized {
    /// Appends the value.
    fn write(&self, to: &mut Vec<u8>);

    /// Takes a value from the front of `from`.
    fn read(from: &mut &[u8]) -> Option<Self>;

    /// Appends several values.
    fn write_all(values: &[Self], to: &mut Vec<u8>) {
        values.iter().for_each(|value| value.write(to));
    }

    /// Takes several values.
    fn read_all(count: usize, from: &mut &[u8]) -> Option<Vec<Self>> {
        (0..count).map(|_| Self::read(from)).collect()
    }

    /// Appends the value with its length in front, as four bytes.
    fn write_frame(&self, to: &mut Vec<u8>) {
        let start = to.len();
        to.extend_from_slice(&[0; 4]);
        self.write(to);
        let length = (to.len() - start - 4) as u32;
        to[start..start + 4].copy_from_slice(&length.to_le_bytes());
    }
}

/// The line is a `SOCK_SEQPACKET`, because a reader that blocks on a stream is also woken when its peer reads. Frames
/// pay no heed to the borders of packets, which have at most this size.
pub const PACKET_SIZE: usize = 1 << 14;

/// The content of the first frame in `bytes`, if all of it is there. The frame is four bytes longer.
pub fn first_frame(bytes: &[u8]) -> Option<&[u8]> {
    let (length, rest) = bytes.split_first_chunk()?;
    rest.get(..u32::from_le_bytes(*length) as usize)
}

macro_rules! numbers {
    ($($number:ty),*) => {$(
        impl Field for $number {
            fn write(&self, to: &mut Vec<u8>) {
                to.extend_from_slice(&self.to_le_bytes());
            }

            fn read(from: &mut &[u8]) -> Option<Self> {
                let (bytes, rest) = from.split_first_chunk()?;
                *from = rest;
                Some(Self::from_le_bytes(*bytes))
            }
        }
    )*};
}
numbers!(u16, u32, i32, u64, i64);

impl Field for u8 {
    fn write(&self, to: &mut Vec<u8>) {
        to.push(*self);
    }

    fn read(from: &mut &[u8]) -> Option<Self> {
        from.split_off_first().copied()
    }

    fn write_all(values: &[u8], to: &mut Vec<u8>) {
        to.extend_from_slice(values);
    }

    fn read_all(count: usize, from: &mut &[u8]) -> Option<Vec<u8>> {
        from.split_off(..count).map(Vec::from)
    }
}

impl Field for bool {
    fn write(&self, to: &mut Vec<u8>) {
        to.push(u8::from(*self));
    }

    fn read(from: &mut &[u8]) -> Option<Self> {
        u8::read(from).map(|byte| byte != 0)
    }
}

impl<T: Field> Field for Vec<T> {
    fn write(&self, to: &mut Vec<u8>) {
        (self.len() as u32).write(to);
        T::write_all(self, to);
    }

    fn read(from: &mut &[u8]) -> Option<Self> {
        T::read_all(u32::read(from)? as usize, from)
    }
}

macro_rules! structs {
    ($($(#[$doc:meta])* $name:ident { $($(#[$field_doc:meta])* $field:ident: $type:ty,)* })*) => {$(
        $(#[$doc])*
        #[derive(Clone, Debug, Default, PartialEq, Eq)]
        pub struct $name { $($(#[$field_doc])* pub $field: $type,)* }

        impl Field for $name {
            fn write(&self, to: &mut Vec<u8>) {
                $(self.$field.write(to);)*
            }

            fn read(from: &mut &[u8]) -> Option<Self> {
                Some($name { $($field: Field::read(from)?,)* })
            }
        }
    )*};
}

macro_rules! enums {
    ($($(#[$doc:meta])* $name:ident {
        $($(#[$variant_doc:meta])* $tag:literal $variant:ident $({ $($field:ident: $type:ty),* })?,)*
    })*) => {$(
        $(#[$doc])*
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub enum $name { $($(#[$variant_doc])* $variant $({ $($field: $type),* })?,)* }

        impl Field for $name {
            fn write(&self, to: &mut Vec<u8>) {
                match self {
                    $($name::$variant $({ $($field),* })? => {
                        to.push($tag);
                        $($($field.write(to);)*)?
                    })*
                }
            }

            fn read(from: &mut &[u8]) -> Option<Self> {
                match u8::read(from)? {
                    $($tag => Some($name::$variant $({ $($field: Field::read(from)?),* })?),)*
                    _ => None,
                }
            }
        }
    )*};
}

mod files;
mod sockets;
mod processes;
mod inspection;
mod branching;
mod credentials;
mod stalls;

pub use self::{branching::*, credentials::*, files::*, inspection::*, processes::*, sockets::*, stalls::*};

structs! {
    /// What the first process of a machine runs, and what it sees.
    Setup {
        /// The file to execute.
        program: Vec<u8>,
        /// Its arguments, with its own name first.
        arguments: Vec<Vec<u8>>,
        /// `NAME=VALUE` for each variable.
        environment: Vec<Vec<u8>>,
        /// The inode of the working directory.
        directory: u64,
        /// Who runs the program.
        credentials: Credentials,
        /// The name of the machine.
        host_name: Vec<u8>,
        /// Its address, with the first number in the highest byte.
        address: u32,
        /// Whether the process sends `WillWrite`.
        announces_writes: bool,
        /// The most memory that a process may use, in bytes.
        memory_limit: u64,
        /// `memory.max` of its cgroup, in bytes. 0 stands for no limit.
        cgroup_limit: u64,
        /// The process that ignores signals without a handler, as process 1 of a container does. 0 stands for none.
        process_one: i32,
        /// How many CPU seconds a process may use without a wait.
        patience: u64,
        /// How many CPUs the machine shows.
        cpus: u32,
        /// Whether the process sends `Traced`.
        traces_calls: bool,
        /// Whether it sends its standard error as `Assert`.
        splits_output: bool,
        /// Whether it sends `Executes`.
        has_debugger: bool,
        /// The name of a program's file for which it sends `Executes` in any case. It may be empty.
        rewritten_program: Vec<u8>,
        /// The real paths of its three standard streams, if it is a command of the user.
        streams: Vec<Vec<u8>>,
    }

    /// Lets a process run.
    Turn {
        /// The time.
        now: u64,
        /// The wall clock minus the monotonic clock.
        wall_offset: u64,
        /// Whether a socket, a pipe or a child process may have changed.
        has_news: bool,
        /// What has happened to its sockets.
        sockets: SocketNews,
        /// Signals from other processes.
        signals: Vec<Signal>,
        /// What has happened to files.
        files: FileNews,
        /// What else other processes have done, or ask.
        notices: Vec<Notice>,
        /// The id of the process.
        process: i32,
        /// The seed of the process. It counts in the first turn.
        seed: u64,
        /// Whether the process sends `Called`.
        is_watched: bool,
        /// Whether the machine has sent bytes to a debugger since its last turn.
        serves_debugger: bool,
        /// Whether the process sends `StallMessage::Passes`.
        offers_stalls: bool,
        /// No news comes before this time, and turns begin at whole microseconds. So a process that has sent nothing takes its
        /// next turns without waiting for them.
        quiet_until: u64,
    }

    /// The simulator's answer to a message.
    Reply {
        /// The result, or the negated number of an error.
        result: i64,
        /// The status of `Wait`.
        status: i32,
        /// A larger result, as an encoded [`Field`].
        data: Vec<u8>,
    }
}

enums! {
    /// What a process tells or asks the simulator.
    Message {
        /// All threads wait. `touched` says that another process of the machine may have news. `resumes` is the time of the
        /// turn that the process takes by itself, or `NEVER`. No reply.
        0 Rest { now: u64, until: u64, touched: bool, resumes: u64 },
        /// The process ends with this status of `wait4`. No reply.
        1 Exit { now: u64, status: i32 },
        /// Standard output or standard error. No reply.
        2 Print { bytes: Vec<u8> },
        /// Bytes for the file of assertions. No reply.
        3 Assert { bytes: Vec<u8> },
        /// The process cannot have what it wants. No reply.
        4 Trouble { trouble: Trouble },

        /// The process was refused something that Linux has, such as a flag or an `ioctl`. No reply.
        5 Refused { name: Vec<u8> },
        /// A system call has ended, if `Setup::traces_calls` is set. `path` is its first path. No reply.
        6 Traced { now: u64, thread: i32, number: u64, arguments: Vec<u64>, path: Vec<u8>, result: i64 },
        /// Asks where these functions are, if `address` lies in a Go program. The reply's data are their addresses.
        7 GoFunctions { address: u64, names: Vec<Vec<u8>> },
        /// A system call has sent messages, or the process is about to end. It takes orders until an empty turn comes.
        8 Called { ends: bool },
        /// The answer to an [`Order`].
        9 Obeyed { data: Vec<u8> },

        /// A new program is about to be loaded. The reply has its arguments, and 1 if it is traced.
        /// Only `Setup::rewritten_program` has a working directory and variables.
        13 Executes { path: Vec<u8>, arguments: Vec<Vec<u8>>, directory: Vec<u8>, environment: Vec<Vec<u8>> },
        /// A traced process takes orders until an empty turn comes.
        14 Halted { why: Halt },
        /// A thread waits for the first of `Setup::streams`. `Rest` follows. No reply.
        15 AwaitsInput,

        /// About files.
        10 OfFiles { message: FileMessage },
        /// About sockets.
        11 OfSockets { message: SocketMessage },
        /// About processes.
        12 OfProcesses { message: ProcessMessage },
        /// About the stall of a thread.
        20 OfStalls { thread: i32, message: StallMessage },
    }

    /// Why a process cannot have what it wants. It goes on only after `MissingCall`.
    Trouble {
        /// This system call is not simulated.
        0 MissingCall { number: u64 },
        /// The first program cannot be executed.
        1 CannotExecute { error: i32 },
        /// It has computed for longer than its patience, lately at these addresses. It waits to be killed.
        2 NeverRests { addresses: Vec<u64> },
        /// It uses more than its limit of memory.
        3 TooMuchMemory,
        /// The kernel is too old, or has neither syscall user dispatch nor seccomp.
        4 OldKernel,
        /// A bug of the loader.
        5 Panic { text: Vec<u8> },
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use super::*;

    #[test]
    fn a_message_is_read_only_when_its_frame_is_whole() {
        let message = Message::Trouble { trouble: Trouble::Panic { text: vec![1, 2] } };
        let mut bytes = Vec::new();
        message.write_frame(&mut bytes);
        assert_eq!(first_frame(&bytes[..bytes.len() - 1]), None);
        assert_eq!(first_frame(&bytes).and_then(|mut frame| Message::read(&mut frame)), Some(message));
        assert_eq!(Message::read(&mut &[99][..]), None);
    }
}
