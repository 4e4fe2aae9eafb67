//! The failures that a repository keeps, and whether they still occur.

pub mod list;
pub mod occurs;
pub mod renamed;
