//! Writes what a run leaves on the disk.

pub mod rundir;
pub mod trace_file;
pub mod logs;
