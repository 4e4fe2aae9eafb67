//! The loader. It maps a program into its own process, and is that program's kernel.
//!
//! The real kernel turns each system call of the program into SIGSYS. The handler carries the call out, or lets the
//! thread wait. All threads of the program share one thread of the real kernel: a switch replaces the registers in the
//! signal frame. A call that waits is attempted again when something has changed.
//!
//! The contents of files and pipes stay the real kernel's, and are asked without waiting. Only one process of a run works
//! at a time, so their answers repeat. Inodes and sockets are in the simulator.
//!
//! - `user`: typed pointers into the program's memory.
//! - `x86_64` or `aarch64`, as `arch`: registers, instructions, and the processor that the program sees.
//! - `cpuid`, `rdrand` and `direct_calls` on x86-64, `steps` on arm64: what only that processor needs.
//! - `runtime`, `kernel`: what a C library would give, and the real kernel.
//! - `trapping`, `entry`: the ways into the loader.
//! - `simulator`: the line to the simulator.
//! - `calls`: which function carries out which system call.
//! - `threads`, `clones`, `futexes`: the scheduler, the start and end of threads, and their locks.
//! - `progress`: what a call costs in simulated time.
//! - `compilers`: the threads of a JIT compiler go first.
//! - `spins`, `go_loops`: loops that wait without a call.
//! - `stalls`: a thread stands while the others go on.
//! - `clocks`, `vdso`, `cycle_counter`: time.
//! - `inspection`, `copy`: what a debugger sees, and the fork in which a runtime tells its stacks.
//! - `branching`: the fork that goes on in a branch of the run.
//! - `tracing`: breakpoints and single steps.
//! - `files/`, `io/`, `process/`: all other calls.

#[macro_use]
mod user;
#[cfg_attr(target_arch = "x86_64", path = "x86_64.rs")]
#[cfg_attr(target_arch = "aarch64", path = "aarch64.rs")]
mod arch;
#[cfg(target_arch = "x86_64")]
mod cpuid;
#[cfg(target_arch = "x86_64")]
mod rdrand;
#[cfg(target_arch = "aarch64")]
mod steps;
mod runtime;
mod kernel;
mod trapping;
mod entry;
#[cfg(target_arch = "x86_64")]
mod direct_calls;
mod simulator;
mod calls;
mod threads;
mod progress;
mod compilers;
mod clones;
mod cycle_counter;
mod futexes;
mod spins;
mod go_loops;
mod stalls;
mod clocks;
mod vdso;
mod inspection;
mod copy;
mod branching;
mod tracing;
mod files;
mod io;
mod process;

use alloc::vec::Vec;

use self::{
    io::descriptors,
    process::{identity, image, memory, signals, timers},
};
use crate::line::{Credentials, Setup};

/// Everything that the loader knows of its process. `fork` copies it, and `execve` keeps it.
#[derive(Default)]
struct Process {
    setup: Setup,
    id: i32,
    credentials: Credentials,
    line: simulator::Line,
    clock: clocks::Clock,
    threads: Vec<threads::Thread>,
    /// The index of the thread that runs, or whose call is attempted.
    current: usize,
    scheduler: threads::Scheduler,
    spins: spins::Spins,
    stalls: stalls::Stalls,
    tracing: tracing::Tracing,
    #[cfg(target_arch = "x86_64")]
    cpu: cpuid::Cpu,
    /// The commands of `membarrier` that the process has registered for.
    barriers: u32,
    signals: signals::Signals,
    timers: timers::Timers,
    memory: memory::Memory,
    family: process::processes::Family,
    limits: process::limits::Limits,
    attributes: identity::Attributes,
    first_stack: image::FirstStack,
    descriptors: descriptors::Descriptors,
    files: files::Files,
    /// What the program gets as random bytes.
    entropy: Random,
    #[cfg(target_arch = "x86_64")]
    rdrands: Random,
    /// The file that the process runs, as the program sees it.
    executable: Vec<u8>,
    /// What the auxiliary vector says about the processor.
    auxiliary: Vec<[u64; 2]>,
    /// Set if the process is a copy.
    visit: Option<copy::Visit>,
}

/// A stream of random numbers: SplitMix64.
#[derive(Default)]
struct Random(u64);

impl Random {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ self.0 >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ mixed >> 31
    }

    fn fill(&mut self, bytes: &mut [u8]) -> u64 {
        for part in bytes.chunks_mut(8) {
            part.copy_from_slice(&self.next().to_le_bytes()[..part.len()]);
        }
        bytes.len() as u64
    }
}
