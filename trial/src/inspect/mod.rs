//! Looks into a run: its names, its events, the state of its nodes, and where it differs from a saved trace.

pub mod world_line;
pub mod look;
mod program;
pub mod compare;

pub use trial_library::names;
