//! Writes a first scenario: from a template, or from the settings of an existing cluster.

pub mod plan;
mod security;
mod pods;
pub mod clients;
pub mod existing;
pub mod programs;
pub mod shell_line;
pub mod stack;
