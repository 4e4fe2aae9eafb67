//! The parts of the cluster's state that both the judge and the simulated operator follow.

pub mod directories;
pub mod versions;
mod new_disks;

pub use self::{directories::Directories, new_disks::NewDisks, versions::Versions};

/// A map for look-ups. Its order is arbitrary, so nothing may depend on it.
pub type Lookup<K, V> = rustc_hash::FxHashMap<K, V>;
