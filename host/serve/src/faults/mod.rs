//! Faults of a running cluster: links, requests, and paused or slow nodes.

pub mod links;
pub mod gate;
pub mod requests;
pub mod interference;
pub mod life;
pub mod slow_disks;
