//! Which paths a program may change: only the run's own. A file of the folder is copied into the run first.

use std::{
    ffi::OsStr,
    fs, io,
    os::unix::ffi::OsStrExt,
    path::{Component, Path, PathBuf},
};

use rustix::io::Errno;
use trial_loader::line::Change;

use crate::{Stage, unsynced::Writer};

/// Linux follows at most this many symlinks in one path.
const MAXSYMLINKS: u32 = 40;

fn errno(error: io::Error) -> Errno {
    Errno::from_io_error(&error).unwrap_or(Errno::IO)
}

impl Stage {
    /// Prepares the change of a real path, or refuses it. `writer` is set if a loss of power may take the change back.
    pub(crate) fn allow(
        &mut self,
        change: &Change,
        path: &Path,
        writer: Option<Writer>,
    ) -> Result<(), Errno> {
        let exists = path.symlink_metadata().is_ok();
        match change {
            Change::Create if exists => return Err(Errno::EXIST),
            Change::Remove | Change::Attributes | Change::Open { creates: false, .. } if !exists => {
                return Err(Errno::NOENT);
            }
            _ => {}
        }
        let path = self.own_path(path, matches!(change, Change::Open { .. } | Change::Attributes))?;
        let change = match change {
            Change::Rename { from } => {
                let from = self.own_path(Path::new(OsStr::from_bytes(from)), false)?;
                &Change::Rename { from: from.as_os_str().as_bytes().to_vec() }
            }
            other => other,
        };
        writer.map_or(Ok(()), |writer| self.unsynced.before_change(writer, change, &path).map_err(errno))
    }

    /// The path that the kernel will change, without symlinks. `EROFS` unless it belongs to the run.
    fn own_path(&mut self, path: &Path, follows_link: bool) -> Result<PathBuf, Errno> {
        let real = self.resolve(PathBuf::new(), path, follows_link, &mut 0)?;
        real.parent().unwrap_or(&real).metadata().map_err(errno)?;
        if self.owns(&real) { Ok(real) } else { Err(Errno::ROFS) }
    }

    /// Whether programs may change a path that has no symlinks. The top level of the run's directory is the simulator's.
    fn owns(&self, real: &Path) -> bool {
        real.strip_prefix(&self.root).is_ok_and(|inside| {
            inside.iter().count() > 1
                && !["etc", "kept", "proc", "sys"].iter().any(|it| inside.starts_with(it))
        })
    }

    /// Resolves `path` from the directory `real`, and copies up each hidden link on the way. `links` counts the symlinks.
    fn resolve(
        &mut self,
        mut real: PathBuf,
        path: &Path,
        follows_last: bool,
        links: &mut u32,
    ) -> Result<PathBuf, Errno> {
        let mut components = path.components().peekable();
        while let Some(component) = components.next() {
            match component {
                Component::CurDir => {}
                Component::ParentDir => drop(real.pop()),
                name => real.push(name),
            }
            // `/proc/self/fd/3` is one file for the simulator, and another one for the program.
            if real.starts_with("/proc") {
                return Err(Errno::ROFS);
            }
            let Ok(target) = real.read_link() else { continue };
            // A symlink of the user's folder may look like a hidden link.
            let is_hidden = self.owns(&real)
                && target.as_os_str().as_bytes().starts_with(self.hidden_links().as_os_str().as_bytes());
            if is_hidden {
                self.copy_up(&real, &target).map_err(errno)?;
            } else if follows_last || components.peek().is_some() {
                *links += 1;
                if *links > MAXSYMLINKS {
                    return Err(Errno::LOOP);
                }
                real.pop();
                real = self.resolve(real, &target, true, links)?;
            }
        }
        Ok(real)
    }

    /// Replaces a hidden link: to a directory by a directory of hidden links, to a file by its copy.
    fn copy_up(&mut self, link: &Path, target: &Path) -> io::Result<()> {
        fs::remove_file(link)?;
        if target.is_dir() {
            fs::create_dir(link)?;
            self.show(target, link)?;
        } else if target.is_file() {
            self.note_read(target);
            fs::copy(target, link)?;
        }
        Ok(())
    }
}
