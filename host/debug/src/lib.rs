//! Looks into a simulated machine while the world stands.
//!
//! - `stacks`, `core`: its threads, and core files.
//! - `console`, `exec`: the user's terminal, and a command on the machine.
//! - `debugger`: breakpoints and steps.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod stacks;
mod core;
mod console;
mod exec;
mod debugger;

pub use trial_programs::{Report, Snapshot, SnapshotSink};

pub use self::{
    console::Console,
    core::{Core, write_core},
    debugger::{Agent, Debuggee, Scout, Session},
    exec::exec,
    stacks::{Stacks, stacks},
};
