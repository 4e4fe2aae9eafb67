//! How large the file system of a data directory is, for DescribeLogDirs (KIP-827).

use trial_wire::Volume;

/// The volume that holds a directory. `None` if the system does not tell its size.
#[cfg(unix)]
pub(crate) fn of(directory: &str) -> Option<Volume> {
    let found = rustix::fs::statvfs(directory).ok()?;
    let bytes = |blocks: u64| blocks.saturating_mul(found.f_frsize);
    Some(Volume { total_bytes: bytes(found.f_blocks), usable_bytes: bytes(found.f_bavail) })
}

/// Only Unix is asked for the size.
#[cfg(not(unix))]
pub(crate) fn of(_: &str) -> Option<Volume> {
    None
}
