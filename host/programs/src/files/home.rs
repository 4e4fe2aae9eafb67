//! Saves a home directory as real files, with which the machines of later runs begin.
//!
//! Only the owner may use the real files, so they show as the program's own. They keep their names, their contents and their
//! executable bits.

use std::{
    fs::{self, File, Permissions},
    io,
    os::unix::fs::{PermissionsExt, symlink},
    path::Path,
    time::{Duration, UNIX_EPOCH},
};

use trial_loader::{abi::files::*, line::LONG_AGO};

use super::{FileSystem, as_path, upper::copy_sparse};

impl FileSystem {
    /// Copies the volume with this mirror to a new directory. Sockets and FIFOs are left out.
    pub fn save_volume(&self, mirror: &Path, to: &Path) -> io::Result<()> {
        let roots = self.volumes.iter().filter(|it| it.1 == mirror);
        let mut left = Vec::from_iter(roots.map(|(root, _)| (*root, to.to_owned())));
        while let Some((inode, to)) = left.pop() {
            let it = self.inode(inode);
            match it.status.kind() {
                S_IFDIR => {
                    fs::create_dir(&to)?;
                    fs::set_permissions(&to, Permissions::from_mode(0o700))?;
                    left.extend(it.entries.iter().map(|(name, child)| (*child, to.join(as_path(name)))));
                }
                S_IFREG => {
                    copy_sparse(&self.real(inode), &to)?;
                    fs::set_permissions(&to, Permissions::from_mode(it.status.mode & 0o100 | 0o600))?;
                    // The real time of a `.py` file shows.
                    File::open(&to)?
                        .set_modified(UNIX_EPOCH + Duration::from_secs(LONG_AGO.seconds as u64))?;
                }
                S_IFLNK => symlink(as_path(&it.target), &to)?,
                _ => {}
            }
        }
        // A power loss of the real machine must not leave empty files for later runs.
        Ok(rustix::fs::syncfs(File::open(to)?)?)
    }
}
