//! Looks into a simulated machine while the world stands.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod stacks;
mod core;

pub use trial_programs::{Report, Snapshot, SnapshotSink};

pub use self::{
    core::{Core, write_core},
    stacks::{Stacks, stacks},
};
