//! What a loss of power takes back: the changes of files that a machine has not synced.
//!
//! The rules are those of ext4. A sync keeps the content of its file, and all earlier changes of names on its machine.
//! The kernel writes everything by itself after 30 s.

use std::{
    collections::BTreeMap,
    ffi::OsStr,
    fs::{self, File, OpenOptions},
    io,
    net::Ipv4Addr,
    os::unix::{
        ffi::OsStrExt,
        fs::{FileExt, MetadataExt},
    },
    path::{Path, PathBuf},
};

use rustix::fs::{AtFlags, CWD, linkat};
use trial_loader::line::Change;

const USUAL_WRITE_BACK: u64 = 30_000_000_000;

/// The machine that changes a file, and the time on its clock.
pub type Writer = (Ipv4Addr, u64);

pub struct Unsynced {
    /// After this many nanoseconds a change is on the disk without a sync.
    pub write_back: u64,
    /// The directory with a link to every file that may have to be restored.
    kept: PathBuf,
    links: u64,
    /// By inode.
    contents: BTreeMap<u64, Content>,
    names: Vec<(Writer, Undo)>,
}

/// What a file had on the disk before its first change that is not synced.
struct Content {
    /// The number of its link.
    nth: u64,
    writer: Writer,
    link: Link,
    size: u64,
    /// What each write has replaced, with its offset.
    replaced: Vec<(u64, Vec<u8>)>,
}

/// A second name of a file, which keeps it.
struct Link(PathBuf);

impl Drop for Link {
    fn drop(&mut self) {
        let _ = fs::remove_file(&self.0);
    }
}

/// How a change of a name is taken back. The change itself may have failed.
enum Undo {
    Remove(PathBuf),
    Restore(PathBuf, Link),
    MakeDirectory(PathBuf),
    Rename { from: PathBuf, to: PathBuf },
}

impl Undo {
    /// Whether its paths are still free of symlinks. Another machine may have replaced a directory by a symlink to the
    /// user's real files.
    fn is_in_place(&self) -> bool {
        let is_direct =
            |path: &Path| path.parent().is_some_and(|it| it.canonicalize().is_ok_and(|real| real == it));
        match self {
            Undo::Remove(path) | Undo::Restore(path, _) | Undo::MakeDirectory(path) => is_direct(path),
            Undo::Rename { from, to } => is_direct(from) && is_direct(to),
        }
    }
}

impl Unsynced {
    pub fn new(kept: PathBuf) -> Unsynced {
        Unsynced {
            write_back: USUAL_WRITE_BACK,
            kept,
            links: 0,
            contents: BTreeMap::new(),
            names: Vec::new(),
        }
    }

    fn keep(&mut self, path: &Path, flags: AtFlags) -> io::Result<Link> {
        if self.links == 0 {
            fs::create_dir_all(&self.kept)?;
        }
        self.links += 1;
        let link = self.kept.join(self.links.to_string());
        linkat(CWD, path, CWD, &link, flags)?;
        Ok(Link(link))
    }

    /// The directories of the paths must be free of symlinks.
    pub fn before_change(&mut self, writer: Writer, change: &Change, path: &Path) -> io::Result<()> {
        let present = path.symlink_metadata().ok();
        let removal = match (change, &present) {
            (Change::Open { empties: true, .. }, Some(_)) => {
                return self.before_write(writer, path, 0, u64::MAX);
            }
            (Change::Open { .. } | Change::Create, None) => Some(Undo::Remove(path.into())),
            (Change::Remove | Change::Rename { .. }, Some(it)) if it.is_dir() => {
                Some(Undo::MakeDirectory(path.into()))
            }
            (Change::Remove | Change::Rename { .. }, Some(_)) => {
                Some(Undo::Restore(path.into(), self.keep(path, AtFlags::empty())?))
            }
            _ => None,
        };
        let write_back = self.write_back;
        self.names.retain(|((machine, since), _)| *machine != writer.0 || since + write_back > writer.1);
        self.names.extend(removal.map(|undo| (writer, undo)));
        if let Change::Rename { from } = change
            && let from = Path::new(OsStr::from_bytes(from))
            && from.symlink_metadata().is_ok()
        {
            self.names.push((writer, Undo::Rename { from: path.into(), to: from.into() }));
        }
        Ok(())
    }

    pub fn before_write(&mut self, writer: Writer, file: &Path, offset: u64, length: u64) -> io::Result<()> {
        let it = file.metadata()?;
        if !it.is_file() || it.nlink() == 0 {
            return Ok(());
        }
        // What another machine has written is taken as synced.
        let write_back = self.write_back;
        let is_open = |known: &Content| known.writer.0 == writer.0 && known.writer.1 + write_back > writer.1;
        let mut content = match self.contents.remove(&it.ino()).filter(is_open) {
            Some(content) => content,
            None => match self.keep(file, AtFlags::SYMLINK_FOLLOW) {
                Ok(link) => Content { nth: self.links, writer, link, size: it.len(), replaced: Vec::new() },
                // The file has lost the name by which it was opened.
                Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
                Err(error) => return Err(error),
            },
        };
        let end = offset.saturating_add(length).min(content.size).min(it.len());
        if offset < end {
            let mut bytes = vec![0; (end - offset) as usize];
            File::open(&content.link.0)?.read_exact_at(&mut bytes, offset)?;
            content.replaced.push((offset, bytes));
        }
        self.contents.insert(it.ino(), content);
        Ok(())
    }

    /// A machine has synced one file, or all.
    pub fn synced(&mut self, machine: Ipv4Addr, file: Option<&Path>) {
        self.names.retain(|(writer, _)| writer.0 != machine);
        match file.map(Path::metadata) {
            Some(it) => drop(it.map(|it| self.contents.remove(&it.ino()))),
            None => self.contents.retain(|_, content| content.writer.0 != machine),
        }
    }

    /// The content of a file stays as it is now.
    pub fn spare(&mut self, file: &Path) {
        drop(file.metadata().map(|it| self.contents.remove(&it.ino())));
    }

    /// Takes back what a machine has not synced. `kept` says how many of the bytes stay that were appended to a file.
    pub fn lose(&mut self, machine: Ipv4Addr, now: u64, mut kept: impl FnMut(u64) -> u64) {
        let write_back = self.write_back;
        let is_lost = |writer: &Writer| writer.1 + write_back > now;
        let contents = self.contents.extract_if(.., |_, content| content.writer.0 == machine);
        let mut lost: Vec<Content> = contents.map(|(_, it)| it).filter(|it| is_lost(&it.writer)).collect();
        // The order of inodes differs between runs.
        lost.sort_by_key(|content| content.nth);
        for content in lost {
            let _ = content.restore(&mut kept);
        }
        let names: Vec<_> = self.names.extract_if(.., |(writer, _)| writer.0 == machine).collect();
        for (_, undo) in
            names.into_iter().rev().filter(|(writer, undo)| is_lost(writer) && undo.is_in_place())
        {
            let _ = match undo {
                Undo::Remove(path) => fs::remove_file(&path).or_else(|_| fs::remove_dir(&path)),
                Undo::Restore(path, link) => fs::rename(&link.0, path),
                Undo::MakeDirectory(path) => fs::create_dir(path),
                Undo::Rename { to, .. } if to.symlink_metadata().is_ok() => Ok(()),
                Undo::Rename { from, to } => fs::rename(from, to),
            };
        }
    }
}

impl Content {
    fn restore(&self, kept: impl FnOnce(u64) -> u64) -> io::Result<()> {
        let file = OpenOptions::new().write(true).open(&self.link.0)?;
        self.replaced.iter().rev().try_for_each(|(offset, bytes)| file.write_all_at(bytes, *offset))?;
        let appended = file.metadata()?.len().saturating_sub(self.size);
        file.set_len(self.size + if appended > 0 && self.replaced.is_empty() { kept(appended) } else { 0 })
    }
}
