//! The two engines that run the nodes of a simulation. The trace is the same on both.
//!
//! - `direct`: a plain loop.
//! - `tasks`: a task for each node, as in production.

pub mod direct;
pub mod tasks;
