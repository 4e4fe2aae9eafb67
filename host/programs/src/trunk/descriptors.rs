//! The real open file descriptions of a stage's processes, and how a branch gets its own.
//!
//! Shared ones would not do: a pipe would never reach its end, because the trunk still has its writer.

use std::{
    collections::{BTreeMap, btree_map::Entry},
    fs::{self, File, Metadata},
    io::{self, Seek, Write},
    os::{
        fd::{AsFd, AsRawFd, OwnedFd},
        unix::fs::{FileTypeExt, MetadataExt},
    },
    path::{Path, PathBuf},
};

use libc::{F_GETFL, F_GETPIPE_SZ, F_SETFL, F_SETPIPE_SZ, F_UNLCK};
use rustix::{
    event::{EventfdFlags, epoll, eventfd},
    fs::{Mode, OFlags, fcntl_setfl},
    net::{AddressFamily, SocketFlags, SocketType, socket_with},
};
use trial_loader::{
    abi::{
        files::O_LARGEFILE,
        io::{F_GETSIG, FIONREAD},
        nr,
    },
    line::{BUFFER, BranchOrder, Field, PipeBuffer, SEMAPHORE_MARK},
};

use super::{
    RealInode,
    epolls::SavedEpoll,
    fdinfo::{FdInfo, RecordLock},
    orders::Guest,
    real_inode, unsupported,
};

/// A descriptor of the process with this index.
#[derive(Clone, Copy)]
pub struct Holder {
    pub guest: usize,
    pub descriptor: i32,
}

#[derive(Clone, Copy, PartialEq)]
enum Kind {
    /// A regular file, a memfd or a device.
    File,
    /// It only keeps the place and the flags of a simulated socket.
    Socket,
    Pipe,
    Eventfd(EventfdFlags),
    Epoll,
}

struct Description {
    kind: Kind,
    info: FdInfo,
    metadata: Metadata,
    /// The link of its first holder in `/proc`.
    path: PathBuf,
    holders: Vec<Holder>,
}

struct SavedPipe {
    holder: Holder,
    capacity: u64,
    buffers: Vec<PipeBuffer>,
}

#[derive(Default)]
pub struct Descriptions {
    /// In the order of their inodes.
    all: Vec<Description>,
    pipes: BTreeMap<RealInode, SavedPipe>,
    epolls: Vec<SavedEpoll>,
    locks: Vec<(Holder, RecordLock)>,
    /// The index of each inotify instance, by the id of its eventfd.
    inotifies: BTreeMap<u64, usize>,
}

/// What the simulator of a branch must know of the new descriptions.
#[derive(Default)]
pub struct Replacements {
    pub inodes: BTreeMap<RealInode, RealInode>,
    /// The eventfd of the inotify instance with each index.
    pub inotifies: BTreeMap<usize, OwnedFd>,
}

impl Descriptions {
    pub fn of<'a>(
        guests: &mut [Guest],
        inotifies: impl Iterator<Item = &'a OwnedFd>,
    ) -> io::Result<Descriptions> {
        let mut it = Descriptions::default();
        for (nth, eventfd) in inotifies.enumerate() {
            let (info, _) = FdInfo::read(std::process::id() as i32, eventfd.as_raw_fd())?;
            it.inotifies.extend(info.eventfd_id.map(|id| (id, nth)));
        }
        for ((_, info), mut alike) in it.list(guests)? {
            while let Some(first) = alike.pop() {
                let holders = take_duplicates(guests, first, &mut alike)?;
                it.all.push(Description::new(guests, holders, info.clone())?);
            }
        }
        for epoll in it.all.iter().filter(|it| !it.info.epoll_entries.is_empty()) {
            it.epolls.push(SavedEpoll::new(guests, &epoll.holders, &epoll.info.epoll_entries)?);
        }
        let saved = it.save_pipes(guests);
        it.epolls.iter().try_for_each(|it| it.rearm(guests))?;
        saved.and(Ok(it))
    }

    /// Groups the descriptors that look alike, and notes their locks.
    fn list(&mut self, guests: &mut [Guest]) -> io::Result<BTreeMap<(RealInode, FdInfo), Vec<Holder>>> {
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for (guest, it) in guests.iter_mut().enumerate() {
            let (line, real_id) = (it.order(BranchOrder::Line)?.result as i32, it.process.real_id());
            for entry in fs::read_dir(format!("/proc/{real_id}/fd"))? {
                let number = entry?.file_name().to_string_lossy().parse().ok();
                let Some(descriptor) = number.filter(|it| *it < line) else { continue };
                let (holder, (info, locks)) =
                    (Holder { guest, descriptor }, FdInfo::read(real_id, descriptor)?);
                self.locks.extend(locks.into_iter().map(|it| (holder, it)));
                // A description with `O_PATH` has no state.
                if !info.flags().contains(OFlags::PATH) {
                    let inode = real_inode(&it.process.open_file(descriptor).metadata()?);
                    groups.entry((inode, info)).or_default().push(holder);
                }
            }
        }
        Ok(groups)
    }

    fn save_pipes(&mut self, guests: &mut [Guest]) -> io::Result<()> {
        for it in self.all.iter().filter(|it| it.kind == Kind::Pipe) {
            let Entry::Vacant(entry) = self.pipes.entry(real_inode(&it.metadata)) else { continue };
            let holder @ Holder { guest, descriptor } = it.holders[0];
            let (guest, mut buffers) = (&mut guests[guest], Vec::new());
            if guest.call(nr::ioctl, &[descriptor as u64, FIONREAD.into(), BUFFER], vec![0; 4])?.data
                != [0; 4]
            {
                let data = guest.order(BranchOrder::PeekPipe { descriptor })?.data;
                buffers = Field::read(&mut &data[..]).ok_or(io::ErrorKind::InvalidData)?;
            }
            entry.insert(SavedPipe { holder, capacity: guest.fcntl(descriptor, F_GETPIPE_SZ, 0)?, buffers });
        }
        Ok(())
    }

    /// Paths of the open files that have lost their name. The backup of an earlier trunk may still have a link to one of `root`.
    pub fn unnamed_files(&self, root: &Path) -> impl Iterator<Item = &Path> {
        let is_unlinked = move |path: PathBuf| {
            path.starts_with(root) && path.as_os_str().as_encoded_bytes().ends_with(b" (deleted)")
        };
        let has_no_name =
            move |it: &&Description| it.metadata.nlink() == 0 || it.path.read_link().is_ok_and(is_unlinked);
        self.all.iter().filter(|it| it.kind == Kind::File).filter(has_no_name).map(|it| it.path.as_path())
    }

    /// Forks the processes. The copies get new descriptions, and take over the record locks.
    pub fn fork(&self, guests: &mut [Guest]) -> io::Result<(Vec<Guest>, Replacements)> {
        let mut replaced = vec![Vec::new(); guests.len()];
        self.all.iter().flat_map(|it| &it.holders).for_each(|it| replaced[it.guest].push(it.descriptor));
        let copies = guests.iter_mut().zip(replaced).map(|(guest, replaced)| guest.fork(replaced));
        let mut copies = copies.collect::<io::Result<Vec<_>>>()?;
        let replacements = self.send_new(&copies)?;
        copies.iter_mut().try_for_each(|it| it.process.receive(None).map(drop))?;
        for SavedPipe { holder, capacity, buffers } in self.pipes.values() {
            let (copy, descriptor) = (&mut copies[holder.guest], holder.descriptor);
            copy.fcntl(descriptor, F_SETPIPE_SZ, *capacity)?;
            if !buffers.is_empty() {
                copy.order(BranchOrder::FillPipe { descriptor, buffers: buffers.clone() })?;
            }
        }
        self.epolls.iter().try_for_each(|it| it.fill(&mut copies))?;
        self.set_locks(guests, false)?;
        self.set_locks(&mut copies, true)?;
        Ok((copies, replacements))
    }

    fn send_new(&self, copies: &[Guest]) -> io::Result<Replacements> {
        let mut replacements = Replacements::default();
        for of_inode in self.all.chunk_by(|one, next| real_inode(&one.metadata) == real_inode(&next.metadata))
        {
            let mut pipe = None;
            for it in of_inode {
                let new = it.create(&mut pipe)?;
                it.holders.iter().try_for_each(|it| copies[it.guest].process.send_descriptor(new.as_fd()))?;
                if it.kind == Kind::Pipe {
                    new.set_permissions(it.metadata.permissions())?;
                    replacements.inodes.insert(real_inode(&it.metadata), real_inode(&new.metadata()?));
                }
                if let Some(nth) = it.info.eventfd_id.and_then(|id| self.inotifies.get(&id)) {
                    replacements.inotifies.insert(*nth, new.into());
                }
            }
        }
        Ok(replacements)
    }

    /// Takes or releases all record locks.
    pub fn set_locks(&self, guests: &mut [Guest], are_held: bool) -> io::Result<()> {
        self.locks.iter().try_for_each(|(holder, lock)| {
            let kind = if are_held { lock.kind } else { F_UNLCK };
            let flock = [kind as u64, lock.start, lock.length, 0].map(u64::to_le_bytes).concat();
            let arguments = [holder.descriptor as u64, lock.command as u64, BUFFER];
            guests[holder.guest].call(nr::fcntl, &arguments, flock).map(drop)
        })
    }
}

/// Returns `first` with those of `alike` that share its description: they follow a change of its flags. `kcmp` would tell
/// the same, but Docker forbids it.
fn take_duplicates(guests: &mut [Guest], first: Holder, alike: &mut Vec<Holder>) -> io::Result<Vec<Holder>> {
    let mut holders = vec![first];
    if !alike.is_empty() {
        let mut fcntl = |it: Holder, command, value| guests[it.guest].fcntl(it.descriptor, command, value);
        let flags = fcntl(first, F_GETFL, 0)?;
        fcntl(first, F_SETFL, flags ^ libc::O_NONBLOCK as u64)?;
        holders.extend(alike.extract_if(.., |it| fcntl(*it, F_GETFL, 0).is_ok_and(|it| it != flags)));
        fcntl(first, F_SETFL, flags)?;
    }
    Ok(holders)
}

impl Description {
    fn new(guests: &mut [Guest], holders: Vec<Holder>, info: FdInfo) -> io::Result<Description> {
        let (guest, descriptor) = (&mut guests[holders[0].guest], holders[0].descriptor);
        let path = guest.process.open_file(descriptor);
        let (metadata, target) = (path.metadata()?, path.read_link()?);
        let kind = match target.to_string_lossy().split_once(':') {
            Some(("pipe", _)) if info.flags().contains(OFlags::DIRECT) => {
                return Err(unsupported("a pipe is in packet mode"));
            }
            Some(("pipe", _)) => Kind::Pipe,
            Some(("socket", _)) => Kind::Socket,
            Some(("anon_inode", "[eventpoll]")) => Kind::Epoll,
            Some(("anon_inode", "[eventfd]")) => {
                Kind::Eventfd(match guest.fcntl(descriptor, F_GETSIG as i32, 0)? {
                    SEMAPHORE_MARK => EventfdFlags::SEMAPHORE,
                    _ => EventfdFlags::empty(),
                })
            }
            _ if metadata.file_type().is_fifo() => return Err(unsupported("a named pipe is open")),
            _ if target.is_absolute() => Kind::File,
            _ => return Err(unsupported(&format!("{} is open", target.display()))),
        };
        Ok(Description { kind, info, metadata, path, holders })
    }

    /// `pipe` keeps both ends of a new pipe for the other descriptions of the same inode.
    fn create(&self, pipe: &mut Option<[OwnedFd; 2]>) -> io::Result<File> {
        let flags = self.info.flags();
        let open =
            |path: &Path| rustix::fs::open(path, flags & OFlags::ACCMODE | OFlags::CLOEXEC, Mode::empty());
        let mut new = File::from(match self.kind {
            Kind::File => open(&self.path)?,
            Kind::Socket => socket_with(AddressFamily::UNIX, SocketType::STREAM, SocketFlags::CLOEXEC, None)?,
            Kind::Eventfd(flags) => eventfd(0, flags | EventfdFlags::CLOEXEC)?,
            Kind::Epoll => epoll::create(epoll::CreateFlags::CLOEXEC)?,
            Kind::Pipe => {
                let ends = match pipe {
                    Some(ends) => ends,
                    None => pipe.insert(io::pipe().map(|(reader, writer)| [reader.into(), writer.into()])?),
                };
                // Only `open` sets this flag, as for `/dev/stdin`.
                match u64::from(flags.bits()) & O_LARGEFILE {
                    0 => ends[usize::from(flags.contains(OFlags::WRONLY))].try_clone()?,
                    _ => open(format!("/proc/self/fd/{}", ends[0].as_raw_fd()).as_ref())?,
                }
            }
        });
        fcntl_setfl(&new, flags)?;
        if self.info.position > 0 {
            new.seek(io::SeekFrom::Start(self.info.position))?;
        }
        if self.info.eventfd_count > 0 {
            new.write_all(&self.info.eventfd_count.to_ne_bytes())?;
        }
        Ok(new)
    }
}
