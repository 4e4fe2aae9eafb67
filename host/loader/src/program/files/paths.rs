//! Where a path leads. The simulator resolves it, except in `/proc` and in directories with a shortcut.

use alloc::{format, rc::Rc, vec::Vec};

use super::{require, status::Stat, table::Origin};
use crate::{
    abi::{errno::*, files::*, process::CAP_SYS_CHROOT},
    line::{
        FileAction, FileOutcome, FileRequest, FileStatus, LEFT_OUT, Layer, OF_THE_PROCESS, PathAt, Shortcut,
        inode_below,
    },
    program::{
        Process,
        io::descriptors::Kind,
        kernel::{Answer, syscall, with_zero},
        process::procfs::ProcEntry,
        user::UserPtr,
    },
};

/// Linux follows at most this many symlinks in one path.
const MAXSYMLINKS: u32 = 40;
const MOST_SHORTCUTS: usize = 4096;
const DELETED: &[u8] = b" (deleted)";

/// The file that a call names.
#[derive(Clone)]
pub enum Target {
    Path(PathAt),
    Descriptor(i32),
}

impl Default for Target {
    fn default() -> Target {
        Target::absolute(b"/", true)
    }
}

impl Target {
    fn absolute(path: &[u8], follows: bool) -> Target {
        Target::Path(PathAt { start: 0, path: path.into(), follows })
    }
}

/// What a target has turned out to be.
pub enum Reached {
    /// An inode of the simulator, which has carried out the action.
    Done(FileOutcome),
    /// An entry that the process makes up, with its path.
    MadeUp(Vec<u8>, ProcEntry),
    /// A descriptor without a path, such as a pipe.
    Anonymous(i32),
}

/// A file or a directory that was found without the simulator.
pub struct Unchanged {
    pub directory: Rc<Shortcut>,
    pub name: Vec<u8>,
    /// With a zero at its end.
    pub real: Vec<u8>,
    pub status: FileStatus,
}

fn is_made_up(path: &[u8]) -> bool {
    OF_THE_PROCESS.iter().any(|top| matches!(path.strip_prefix(top.as_bytes()), Some([] | [b'/', ..])))
}

/// The real path by which a descriptor's file is opened again.
pub fn real_link(descriptor: i32) -> Vec<u8> {
    format!("/proc/self/fd/{descriptor}\0").into()
}

/// The status of an entry, whose real path ends with a zero.
fn status_in(directory: &Shortcut, name: &[u8], real: &[u8]) -> Result<FileStatus, Stop> {
    if directory.attributes.is_empty() {
        let mut it = Stat::default();
        syscall!(newfstatat, AT_FDCWD, real, &mut it, AT_SYMLINK_NOFOLLOW)?;
        let facts = (it.st_mode, it.st_size, it.st_mtim.tv_sec);
        return Ok(FileStatus::of_real(directory.inode, name, directory.is_users, facts));
    }
    let (link, mut text) = ([&directory.attributes[..], b"/", name, b"\0"].concat(), [0_u8; NAME_MAX]);
    let length = syscall!(readlinkat, AT_FDCWD, &link[..], &mut text, NAME_MAX)?;
    let words = str::from_utf8(&text[..length as usize]).unwrap_or_default().split(' ');
    let numbers: Vec<u64> = words.flat_map(str::parse).collect();
    Ok(FileStatus::of_image(inode_below(directory.inode, name), numbers.try_into().map_err(|_| EIO)?))
}

impl Process {
    /// `flags` may have `AT_SYMLINK_NOFOLLOW` and `AT_EMPTY_PATH`.
    pub(super) fn target(&mut self, directory: u64, path: u64, flags: u64) -> Result<Target, Stop> {
        self.target_at(directory as i32, UserPtr::new(path).read_path()?, flags)
    }

    pub(super) fn target_at(&mut self, directory: i32, path: Vec<u8>, flags: u64) -> Result<Target, Stop> {
        let follows = flags & AT_SYMLINK_NOFOLLOW == 0;
        let start = if directory == AT_FDCWD {
            self.files.working_directory.clone()
        } else {
            Target::Descriptor(directory)
        };
        let base = match (path.first(), start) {
            (None, start) => return require(flags & AT_EMPTY_PATH != 0, ENOENT).and(Ok(start)),
            (Some(b'/'), _) => PathAt::default(),
            (_, Target::Path(base)) => base,
            (_, Target::Descriptor(it)) => self.path_at(it)?.ok_or(ENOTDIR)?,
        };
        let path = if base.path.is_empty() { path } else { [base.path, path].join(&b'/') };
        Ok(Target::Path(PathAt { start: base.start, path, follows }))
    }

    /// For the calls that do not take a descriptor of `O_PATH`.
    pub(super) fn target_of_open(&mut self, descriptor: i32) -> Result<Target, Stop> {
        self.status_flags(descriptor).and(Ok(Target::Descriptor(descriptor)))
    }

    fn path_at(&mut self, descriptor: i32) -> Result<Option<PathAt>, Stop> {
        let Some(file) = self.file(descriptor) else { return Stat::of_real(descriptor).and(Ok(None)) };
        Ok(match &file.origin {
            Origin::Inode => Some(PathAt::inode(file.inode())),
            Origin::MadeUp(path) => Some(PathAt { start: 0, path: path.clone(), follows: false }),
            Origin::Inotify | Origin::Memfd => None,
        })
    }

    /// Follows a target. If it is an inode of the simulator, that carries out the action.
    pub(super) fn reach(&mut self, mut target: Target, action: &FileAction) -> Result<Reached, Stop> {
        for _ in 0..2 * MAXSYMLINKS {
            target = match target {
                Target::Descriptor(descriptor) => match self.path_at(descriptor)? {
                    Some(at) => Target::Path(at),
                    None => return Ok(Reached::Anonymous(descriptor)),
                },
                Target::Path(at) if is_made_up(&at.path) => match self.walk_made_up(&at)? {
                    Ok(reached) => return Ok(reached),
                    Err(next) => next,
                },
                Target::Path(at @ PathAt { follows, .. }) => {
                    match self.ask_files(FileRequest::At { at, action: action.clone() })? {
                        FileOutcome::Redirected { path } => Target::absolute(&path, follows),
                        outcome => return Ok(Reached::Done(outcome)),
                    }
                }
            };
        }
        Err(ELOOP)
    }

    /// Walks to the end of a path, or gives the target with which a link or `..` goes on.
    fn walk_made_up(&mut self, at: &PathAt) -> Result<Result<Reached, Target>, Stop> {
        let top = OF_THE_PROCESS.iter().find(|top| at.path.starts_with(top.as_bytes())).ok_or(ENOENT)?;
        let (mut path, mut rest) = (top.as_bytes().to_vec(), &at.path[top.len()..]);
        let go_on = |parts: &[&[u8]]| Ok(Err(Target::absolute(&parts.concat(), at.follows)));
        loop {
            let parent = &path[..=path.iter().rposition(|byte| *byte == b'/').unwrap_or(0)];
            let follows = at.follows || !rest.is_empty();
            let is_passed = path.len() == top.len() && !rest.is_empty();
            match if is_passed { ProcEntry::Directory(Vec::new()) } else { self.made_up_entry(&path)? } {
                ProcEntry::Link(target) if follows && target.starts_with(b"/") => {
                    return go_on(&[&target, rest]);
                }
                ProcEntry::Link(target) if follows => return go_on(&[parent, &target, rest]),
                ProcEntry::Descriptor(it) if follows && rest.is_empty() => {
                    return Ok(Err(Target::Descriptor(it)));
                }
                ProcEntry::Descriptor(it) if follows => {
                    return self
                        .target_at(
                            it,
                            [b".", rest].concat(),
                            if at.follows { 0 } else { AT_SYMLINK_NOFOLLOW },
                        )
                        .map(Err);
                }
                entry if rest.is_empty() => return Ok(Ok(Reached::MadeUp(path, entry))),
                ProcEntry::Directory(_) => {}
                _ => return Err(ENOTDIR),
            }
            let name;
            (name, rest) = rest.split_at(1 + rest[1..].iter().take_while(|byte| **byte != b'/').count());
            match name {
                b"/" | b"/." => {}
                b"/.." => return go_on(&[parent, rest]),
                name => path.extend(name),
            }
        }
    }

    pub(super) fn made_up_entry(&mut self, path: &[u8]) -> Result<ProcEntry, Stop> {
        match path {
            b"/dev/pts" => Ok(ProcEntry::Directory(Vec::new())),
            _ => self.proc_entry(path),
        }
    }

    /// Looks up a regular file or a directory in a directory with a shortcut. `None` leaves it to the simulator.
    pub(super) fn unchanged(&mut self, target: &Target) -> Result<Option<Unchanged>, Stop> {
        let Target::Path(at) = target else { return Ok(None) };
        let (path, name) =
            at.path.split_at(at.path.iter().rposition(|byte| *byte == b'/').map_or(0, |it| it + 1));
        if matches!(name, b"" | b"." | b"..") || LEFT_OUT.contains(&name) || is_made_up(path) {
            return Ok(None);
        }
        let key = (at.start, path.to_vec());
        let known = self.files.shortcuts.get(&key).cloned();
        let Some(directory) = known.map_or_else(|| self.ask_for_shortcut(key), Ok)? else { return Ok(None) };
        let real = [&directory.real[..], b"/", name, b"\0"].concat();
        let status = status_in(&directory, name, &real)?;
        Ok(matches!(status.kind(), S_IFREG | S_IFDIR).then(|| Unchanged {
            directory,
            name: name.into(),
            real,
            status,
        }))
    }

    fn ask_for_shortcut(&mut self, key: (u64, Vec<u8>)) -> Result<Option<Rc<Shortcut>>, Stop> {
        let at = PathAt { start: key.0, path: [&key.1[..], b"."].concat(), follows: true };
        let outcome = self.ask_files(FileRequest::At { at, action: FileAction::Shortcut })?;
        let shortcut =
            if let FileOutcome::Shortcut { shortcut } = outcome { Some(Rc::new(shortcut)) } else { None };
        if self.files.shortcuts.len() == MOST_SHORTCUTS {
            self.files.shortcuts.clear();
        }
        self.files.shortcuts.insert(key, shortcut.clone());
        Ok(shortcut)
    }

    pub fn enter_first_directory(&mut self) {
        self.files.umask = 0o22;
        self.files.working_directory = Target::Path(PathAt::inode(self.setup.directory));
    }

    pub(super) fn chdir(&mut self, target: Target) -> Answer {
        self.files.working_directory = match self.reach(target, &FileAction::Stat)? {
            Reached::Done(FileOutcome::Status { status }) if status.kind() == S_IFDIR => {
                require(self.credentials.may_access(&status, X_OK), EACCES)?;
                Target::Path(PathAt::inode(status.inode))
            }
            Reached::MadeUp(path, ProcEntry::Directory(_)) => Target::absolute(&path, true),
            _ => return Err(ENOTDIR),
        };
        Ok(0)
    }

    /// Entry points switch the user with `chroot --userspec=USER /`.
    pub(super) fn chroot(&mut self, target: Target) -> Answer {
        self.access(target.clone(), X_OK, AT_EACCESS)?;
        require(self.credentials.can(CAP_SYS_CHROOT), EPERM)?;
        if self.path_of(target)? == b"/" { Ok(0) } else { Err(self.refuse("chroot", EPERM)) }
    }

    pub(super) fn getcwd(&mut self, to: UserPtr, room: u64) -> Answer {
        let path = self.working_directory()?;
        require(
            !path.ends_with(DELETED) || self.status_of(self.files.working_directory.clone())?.links > 0,
            ENOENT,
        )?;
        require((path.len() as u64) < room, ERANGE)?;
        to.write_up_to(room, &with_zero(&path))
    }

    /// The target of `/proc/self/cwd`.
    pub fn working_directory(&mut self) -> Result<Vec<u8>, Stop> {
        self.path_of(self.files.working_directory.clone())
    }

    /// The target of `/proc/self/fd/N`.
    pub fn descriptor_path(&mut self, descriptor: i32) -> Result<Vec<u8>, Stop> {
        let Some(file) = self.file(descriptor).filter(|it| it.layer.get() == Layer::ReadOnly) else {
            return self.path_of(Target::Descriptor(descriptor));
        };
        let path =
            file.path.get().cloned().map_or_else(|| self.path_of(Target::Descriptor(descriptor)), Ok)?;
        Ok(file.path.get_or_init(|| path).clone())
    }

    pub(super) fn path_of(&mut self, target: Target) -> Result<Vec<u8>, Stop> {
        match self.reach(target, &FileAction::Path)? {
            Reached::Done(outcome) => Ok(outcome.bytes()),
            Reached::MadeUp(path, _) => Ok(path),
            Reached::Anonymous(descriptor) => self.anonymous_path(descriptor),
        }
    }

    fn anonymous_path(&mut self, descriptor: i32) -> Result<Vec<u8>, Stop> {
        let status = self.status_of(Target::Descriptor(descriptor))?;
        let mut real = [0_u8; 2 * NAME_MAX];
        let length = syscall!(readlinkat, AT_FDCWD, &real_link(descriptor)[..], &mut real, 2 * NAME_MAX)?;
        Ok(match (status.kind(), self.descriptors.kind(descriptor)) {
            _ if self.inotify(descriptor).is_ok() => b"anon_inode:inotify".into(),
            (_, Kind::Timer { .. }) => b"anon_inode:[timerfd]".into(),
            (_, Kind::Pidfd(_)) => b"anon_inode:[pidfd]".into(),
            (_, Kind::Signals { .. }) => b"anon_inode:[signalfd]".into(),
            (S_IFIFO, _) | (_, Kind::Output | Kind::Assertions) => format!("pipe:[{}]", status.inode).into(),
            (S_IFSOCK, _) => format!("socket:[{}]", status.inode).into(),
            (S_IFREG, _) if !real.starts_with(b"/memfd:") => format!("/#{} (deleted)", status.inode).into(),
            _ => real[..length as usize].into(),
        })
    }

    pub(super) fn readlink(&mut self, target: Target, to: UserPtr, room: i32) -> Answer {
        require(room > 0 && self.unchanged(&target)?.is_none(), EINVAL)?;
        let no_link = if let Target::Descriptor(_) = target { ENOENT } else { EINVAL };
        let text = match self.reach(target, &FileAction::ReadLink) {
            Ok(Reached::Done(outcome)) => outcome.bytes(),
            Ok(Reached::MadeUp(_, ProcEntry::Link(text))) => text,
            Ok(Reached::MadeUp(_, ProcEntry::Descriptor(descriptor))) => self.descriptor_path(descriptor)?,
            Ok(_) | Err(EINVAL) => return Err(no_link),
            Err(error) => return Err(error),
        };
        to.write_up_to(room as u64, &text)
    }
}
