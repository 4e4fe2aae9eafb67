//! Simulated machines for unmodified programs. A machine runs a command under the loader, and has its processes, its
//! sockets and its files. It knows nothing of Kafka, and of the network only its own sockets.
//!
//! The caller owns the time. It calls [`Machine::run`] when [`Machine::due`] says so, and carries out the [`Report`]s.
//! The crate is empty unless the target is Linux on x86-64 or arm64.
//!
//! - `stage`, `system_files`: the directory of a run, which all its machines share.
//! - `launch`: what a machine runs, and what its first process is told.
//! - `container`, `users`: its image, its volumes and its user.
//! - `machine`, `process`: the turns of a machine's processes, and the line to each.
//! - `affinity`: the real CPU on which they run.
//! - `sockets`: TCP, UDP, Unix and netlink sockets.
//! - `mounts`, `files`: what a machine sees, the inodes of the run, and what a power loss takes back.
//! - `strace`, `symbols`: the names of system calls, and of the functions in a process.
//! - `snapshot`: a process as a debugger sees it, and copies of it.
//! - `trunk`: forks of the whole simulator, with its machines.
//! - `disk`: the faults of a machine's disk.
//! - `jar`: reads and writes the jars of JVMs.

#![cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]

mod stage;
mod system_files;
mod launch;
mod container;
mod users;
mod machine;
mod process;
mod affinity;
mod sockets;
mod mounts;
mod files;
mod disk;
mod jar;
mod strace;
mod symbols;
mod snapshot;
mod trunk;

use std::net::SocketAddrV4;

pub use affinity::on_one_cpu;
pub use container::{Container, Volume, VolumeSource};
pub use disk::{Disk, DiskFault};
pub use files::TrustStores;
pub use jar::{Jar, JarEntry};
pub use launch::{Launch, ServerLaunch};
pub use machine::cpu::ProgramCpu;
pub use machine::{
    Machine,
    command::{CommandPipes, CommandState},
    debugger::{Debugger, Execution, Tracee},
    exec::{ExecId, ExecOutput},
    rewriting::{Invocation, Rewriter, SeenFiles},
    stalls::{StallFault, Stalls, ThreadStall},
};
pub use snapshot::{MemoryRegion, ProcessCopy, ProcessView, Snapshot, SnapshotSink};
pub use sockets::{Ending, LookupFault, NameServer, SocketId, Sockets};
pub use stage::{Host, Stage, WORKING_DIRECTORY};
pub use strace::{TracedCall, call_name};
pub use trunk::{
    Branch, Forked, RunningBranch, StageMachines, Trunk,
    children::{depth as fork_depth, page_size},
};

/// What a machine tells its caller.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Report {
    /// A line of standard output or standard error.
    Printed(String),
    /// A line for the file in `ANTITHESIS_SDK_LOCAL_OUTPUT`.
    Asserted(String),
    /// A file is synced. The path is the one that the program sees.
    Synced(String),
    /// A file or its name has changed, and the turn ends there. The seed picks these among all changes.
    Wrote(String),
    /// A socket wants a connection. The caller answers with [`Sockets::opened`] or [`Sockets::end`].
    Connects(SocketId, SocketAddrV4),
    /// A socket sends bytes.
    Sent(SocketId, Vec<u8>),
    /// A socket sends no more, but still reads.
    StoppedSending(SocketId),
    /// A socket is closed.
    Closed(SocketId),
    /// A socket ends its connection with a reset, and drops what it has not sent. `Closed` follows.
    Resets(SocketId),
    /// A socket has sent so many bytes. The caller answers with [`Sockets::acknowledged`].
    WantsAck(SocketId, u64),
    /// A socket has taken so many bytes, and its peer waits to hear it.
    Acknowledges(SocketId, u64),
    /// A socket sends a keepalive probe. The caller answers with [`Sockets::restart_keepalive`].
    KeepsAlive(SocketId),
    /// The program was refused something, and goes on.
    Refused(Refusal),
    /// The first process has ended, and with it all others.
    Ended(Exit),
    /// The machine cannot run the program. Its processes are gone.
    Broken(Trouble),
}

impl Report {
    /// The socket that it is about.
    pub fn socket(&self) -> Option<SocketId> {
        match *self {
            Report::Connects(it, _) | Report::Sent(it, _) | Report::StoppedSending(it) => Some(it),
            Report::WantsAck(it, _) | Report::Acknowledges(it, _) | Report::KeepsAlive(it) => Some(it),
            Report::Closed(it) | Report::Resets(it) => Some(it),
            _ => None,
        }
    }
}

/// What a program cannot have in the simulation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// The address of a host that the simulation does not have.
    Name(String),
    /// A UDP datagram to this address. It is dropped.
    Datagram(SocketAddrV4),
    /// A change of a file that is not the run's own.
    Write(String),
    /// This system call.
    Call(u64),
    /// A flag, option, request or file of Linux, by its name.
    Feature(String),
}

/// How a process has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exit {
    /// With this exit code.
    Code(u8),
    /// By this signal.
    Signal(u8),
}

/// Why a machine cannot run its program.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Trouble {
    /// There is no such command.
    NoCommand,
    /// The command cannot be executed, with the system's reason.
    CannotExecute(String),
    /// A process has computed for longer than [`Launch::patience`] without a wait.
    NeverRests,
    /// A process uses more than [`Launch::memory_limit`].
    TooMuchMemory,
    /// The program has printed more than [`Launch::output_limit`].
    TooMuchOutput,
    /// The kernel is too old, or has neither syscall user dispatch nor seccomp.
    OldKernel,
    /// The real machine or the loader has failed.
    Failed(String),
    /// Its [`Container`] cannot be set up, with the reason.
    BadContainer(String),
}
