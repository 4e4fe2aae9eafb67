//! Where this process writes results. Programs do not see them, so that one run does not change the next.

use std::{
    path::{Path, PathBuf},
    sync::OnceLock,
};

/// What Trial puts into that directory. It may have files of the user, too.
const ENTRIES: [&str; 7] = ["runs", "latest", "fuzz", "sweep", "view", "limit.txt", "plot.svg"];
static DIRECTORY: OnceLock<PathBuf> = OnceLock::new();

/// Names the directory of `--out`. Only the first call counts.
pub fn set_directory(directory: &Path) {
    DIRECTORY.get_or_init(|| directory.into());
}

/// The directory, if one was named.
pub fn directory() -> Option<&'static Path> {
    DIRECTORY.get().map(PathBuf::as_path)
}

/// The paths of the results.
pub fn paths() -> impl Iterator<Item = PathBuf> {
    directory().into_iter().flat_map(|directory| ENTRIES.map(|name| directory.join(name)))
}
