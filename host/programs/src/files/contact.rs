//! The answers to a process before its first contact with the run. It may only read what the run has not changed.
//!
//! Python's finder looks at the directory of the script for every import, and programs often write there. So in a changed
//! directory with Python code, the finder sees only the modules and packages, and the times from before the run. The true
//! time makes it list the directory again after the contact.

use trial_loader::{
    abi::files::*,
    line::{Dirent, FileAction, FileOutcome, FileRequest, LONG_AGO, Layer, PathAt},
};

use super::{FileSystem, Result};
use crate::Disk;

fn may_be_module(Dirent { name, kind, .. }: &Dirent) -> bool {
    let is_package = *kind != S_IFREG && !name.contains(&b'.');
    is_package || [&b".py"[..], b".pyc", b".so"].iter().any(|suffix| name.ends_with(suffix))
}

impl FileSystem {
    /// Whether another process could notice that a file is opened and closed once more.
    pub fn has_observers(&self) -> bool {
        !self.inotifies.is_empty() || self.descriptions.has_sleepers()
    }

    /// Like [`carry_out`](FileSystem::carry_out), but the outcome may be `Contact`. `first_directory` is the working
    /// directory of the command.
    pub fn carry_out_before_contact(
        &mut self,
        request: FileRequest,
        first_directory: u64,
    ) -> Result<FileOutcome> {
        use FileRequest::*;
        match request {
            At { at, action } => self.look_before_contact(at, action, first_directory),
            Opened { .. } | Closed { .. } | Read { .. } | LocksChanged { .. } | Anonymous { .. } => {
                self.carry_out(request, &Disk::default(), 0)
            }
            _ => Ok(FileOutcome::Contact),
        }
    }

    fn look_before_contact(
        &mut self,
        at: PathAt,
        action: FileAction,
        first_directory: u64,
    ) -> Result<FileOutcome> {
        use FileAction::*;
        let inode = match action {
            Shortcut | Path | ReadLink => None,
            Open { flags, .. } if flags & (O_ACCMODE | O_CREAT | O_TRUNC) != O_RDONLY => {
                return Ok(FileOutcome::Contact);
            }
            Stat
            | Access { .. }
            | List
            | ListModules
            | Open { .. }
            | Execute
            | Content { copies_up: false } => self.walk(&at, false)?.inode,
            _ => return Ok(FileOutcome::Contact),
        };
        let changed = inode.filter(|it| self.belongs_to_run(*it));
        let is_of_finder = action != List && at.path.first().is_none_or(|it| *it == b'/');
        if changed.is_some_and(|it| !is_of_finder || it != first_directory && !self.has_python_code(it)) {
            return Ok(FileOutcome::Contact);
        }
        let mut outcome = self.carry_out(FileRequest::At { at, action }, &Disk::default(), 0)?;
        match &mut outcome {
            _ if changed.is_none() => {}
            FileOutcome::Status { status } | FileOutcome::File { status, .. } => {
                [status.atime, status.mtime, status.ctime, status.btime] = [LONG_AGO; 4];
            }
            FileOutcome::Entries { entries } => {
                entries.retain(may_be_module);
                entries.iter_mut().for_each(|it| it.inode = it.cookie | 1);
            }
            _ => {}
        }
        Ok(outcome)
    }

    /// Whether the run has changed a file, or can change what a descriptor of it reads.
    fn belongs_to_run(&self, inode: u64) -> bool {
        let it = self.inode(inode);
        it.status.ctime != LONG_AGO
            || it.is_regular() && it.layer() == Layer::Upper
            || it.status.kind() == S_IFIFO
    }

    fn has_python_code(&self, directory: u64) -> bool {
        self.inode(directory).entries.keys().any(|name| name.ends_with(b".py"))
    }
}
