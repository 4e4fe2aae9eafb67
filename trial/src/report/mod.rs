//! Reports about runs and campaigns, for people and for CI systems.

pub mod build;
pub mod origin;
pub mod summary;
pub mod commands;
pub mod human;
pub mod clients;
mod mirror;
pub mod failure;
pub mod excused;
pub mod files;
mod goals;
#[cfg(not(target_family = "wasm"))]
pub mod repository;
#[cfg(not(target_family = "wasm"))]
pub mod test_report;
#[cfg(not(target_family = "wasm"))]
pub mod ci;
#[cfg(not(target_family = "wasm"))]
pub mod campaign;
pub mod words;

pub use build::Build;
pub use summary::{Summary, Verdict};
