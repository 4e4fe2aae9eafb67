//! The loader: runs an unmodified Linux program under virtual time, with a seeded order of its threads.
//!
//! These files are compiled twice. As a library they have the messages between the simulator and the loader, and the
//! loader as bytes. With `--cfg loader`, by `build.rs`, they are the loader itself: see `program/mod.rs`.

#![no_std]
#![cfg_attr(loader, no_main, no_builtins)]

extern crate alloc;

#[cfg_attr(loader, allow(dead_code, reason = "the simulator uses the rest"))]
pub mod abi;
#[cfg(any(loader, test))]
mod computing;
pub mod line;
#[cfg(loader)]
mod program;

/// The loader, as an executable file. It is empty unless the target is Linux on x86-64 or arm64.
#[cfg(not(loader))]
pub static LOADER: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/loader"));
