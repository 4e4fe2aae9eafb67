//! The files of a node: its data directory, its logs and their names.

pub mod paths;
pub mod home;
pub mod cluster_id;
pub mod directory_id;
pub mod disk;
mod operations;
mod order;
pub mod volume;
pub mod trouble;
pub mod named_links;

use std::path::Path;

use trial_model::printable::printable;

/// A path for a message, on one line and without control characters.
pub(crate) fn shown(path: &Path) -> String {
    printable(&path.to_string_lossy()).into_owned()
}
