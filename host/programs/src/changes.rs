//! Which paths a program may change: only the run's own. A file of the folder is copied into the run first.

use std::{
    ffi::OsStr,
    fs, io,
    os::unix::ffi::OsStrExt,
    path::{Path, PathBuf},
};

use rustix::io::Errno;
use trial_loader::line::Change;

use crate::{Stage, unsynced::Writer};

impl Stage {
    /// Prepares the change of a real path, or refuses it. `writer` is set if a loss of power may take the change back.
    pub(crate) fn allow(
        &mut self,
        change: &Change,
        path: &Path,
        writer: Option<Writer>,
    ) -> Result<(), Errno> {
        let errno = |error: io::Error| Errno::from_io_error(&error).unwrap_or(Errno::IO);
        let exists = path.symlink_metadata().is_ok();
        match change {
            Change::Create if exists => return Err(Errno::EXIST),
            Change::Remove | Change::Attributes | Change::Open { creates: false, .. } if !exists => {
                return Err(Errno::NOENT);
            }
            _ => {}
        }
        self.make_own(path).map_err(errno)?;
        let follows_link = matches!(change, Change::Open { .. } | Change::Attributes);
        self.check_own(path, follows_link)?;
        if let Change::Rename { from } = change {
            let from = Path::new(OsStr::from_bytes(from));
            self.make_own(from).map_err(errno)?;
            self.check_own(from, false)?;
        }
        writer.map_or(Ok(()), |writer| self.unsynced.before_change(writer, change, path).map_err(errno))
    }

    /// Replaces each hidden link on the way to a path: a directory by one with hidden links, a file by its copy.
    fn make_own(&mut self, path: &Path) -> io::Result<()> {
        let work = self.working_directory();
        let Ok(inside) = path.strip_prefix(&work) else { return Ok(()) };
        let mut way = PathBuf::new();
        for name in inside {
            way.push(name);
            let link = work.join(&way);
            let is_hidden = |it: &PathBuf| {
                it.as_os_str().as_bytes().starts_with(self.hidden_links().as_os_str().as_bytes())
            };
            let Some(target) = link.read_link().ok().filter(is_hidden) else { continue };
            fs::remove_file(&link)?;
            if target.is_dir() {
                fs::create_dir(&link)?;
                self.show(&target, &link)?;
            } else if target.is_file() {
                self.note_read(&target);
                fs::copy(&target, &link)?;
            }
        }
        Ok(())
    }

    fn check_own(&self, path: &Path, follows_link: bool) -> Result<(), Errno> {
        let directory = path.parent().unwrap_or(path);
        // A link that leads nowhere could create a file anywhere.
        let real = if follows_link && path.is_symlink() { path } else { directory }.canonicalize();
        let real = real.map_err(|error| Errno::from_io_error(&error).unwrap_or(Errno::NOENT))?;
        let is_system = ["etc", "proc", "sys"].iter().any(|name| real.starts_with(self.root.join(name)));
        if real.starts_with(&self.root) && !is_system { Ok(()) } else { Err(Errno::ROFS) }
    }
}
