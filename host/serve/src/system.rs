//! What differs between operating systems: reads at a position, flushes of directories, and the terminal.
//!
//! All tests run on Unix. On other systems `trial serve` does the same as far as the system can.

use std::{fs::File, io, path::Path};

/// Reads from a position of a file, at most as much as `bytes` holds. Returns how much was read.
pub(crate) fn read_at(file: &File, bytes: &mut [u8], at: u64) -> io::Result<usize> {
    #[cfg(unix)]
    return std::os::unix::fs::FileExt::read_at(file, bytes, at);
    #[cfg(windows)]
    return std::os::windows::fs::FileExt::seek_read(file, bytes, at);
}

/// Flushes a directory, so that files created, renamed or deleted in it stay so after a power loss.
pub(crate) fn sync_directory(path: &Path) -> io::Result<()> {
    #[cfg(unix)]
    File::open(path)?.sync_all()?;
    // Windows cannot flush a directory. NTFS writes such changes to its journal.
    #[cfg(windows)]
    std::fs::metadata(path)?;
    Ok(())
}

/// Whether this process may read its standard input. Unix stops a background process that reads from its terminal.
pub(crate) fn may_read_stdin() -> bool {
    #[cfg(unix)]
    {
        use std::io::IsTerminal;

        let stdin = io::stdin();
        !stdin.is_terminal() || rustix::termios::tcgetpgrp(&stdin).ok() == Some(rustix::process::getpgrp())
    }
    #[cfg(windows)]
    true
}

/// Ends this process at once, as `kill -9` does, without writing or closing anything first.
pub(crate) fn kill_this_process() {
    #[cfg(unix)]
    let _ = rustix::process::kill_process(rustix::process::getpid(), rustix::process::Signal::KILL);
    #[cfg(windows)]
    std::process::abort();
}
