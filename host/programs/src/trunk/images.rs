//! The start images of a run: frozen processes that one branch makes, and later branches fork.
//!
//! An image must outlive the branch that has made it, and reach the other children of the first trunk. So its descriptors
//! wait in the queue of a socket that all of them inherit. Only one of them works at a time. It takes an image out, and puts
//! it back afterwards. If it is killed in between, the image loses its line and ends.
//!
//! The written pages of an image are in a file without a name, so many images take little memory.

use std::{
    fs::{self, File},
    io::{self, IoSlice, IoSliceMut},
    mem::MaybeUninit,
    ops::Range,
    os::{
        fd::{AsFd, AsRawFd, OwnedFd},
        unix::fs::FileExt,
    },
    path::{Path, PathBuf},
};

use rustix::net::{
    AddressFamily, RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer,
    SendAncillaryMessage, SendFlags, SocketFlags, SocketType, recvmsg, sendmsg, socketpair,
};
use trial_loader::{
    abi::{
        files::{O_RDWR, TMPFS_MAGIC},
        nr,
        process::{MADV_DONTNEED, PROT_READ, PROT_WRITE},
    },
    line::{BUFFER, Field, Message, STACK, to_data},
};

use super::{
    children::{self, page_size},
    descriptors::Descriptions,
    orders::Guest,
    unsupported,
};
use crate::{process::Process, snapshot::region};

const MOST_IMAGES: usize = 128;
/// The size of the files of all images, and the same in a temporary directory that is memory itself.
const MOST_BYTES: u64 = 512 << 20;
const MOST_BYTES_IN_TMPFS: u64 = 64 << 20;
/// Images leave so much of the temporary directory to the runs.
const SPARE_BYTES: u64 = 1 << 30;

/// What a process has sent until it was frozen.
#[derive(Default)]
pub struct Recording {
    pub messages: Vec<Message>,
    /// A hash of each reply.
    pub answers: Vec<u64>,
}

pub struct Images {
    /// The two ends of the queue.
    sender: OwnedFd,
    receiver: OwnedFd,
    directory: PathBuf,
}

/// An image in the queue.
struct Parcel {
    key: u64,
    real_id: i32,
    /// Where the pages end in the file. The recording and the addresses of the pages follow.
    size: u64,
    line: OwnedFd,
    file: OwnedFd,
}

/// Dropping it ends its process.
pub struct Image {
    key: u64,
    pub recording: Recording,
    process: Process,
    file: File,
    /// In the order of the file.
    pages: Vec<Pages>,
}

/// Written pages that lie side by side.
struct Pages {
    range: Range<u64>,
    /// The dynamic linker protects tables after it has filled them.
    is_read_only: bool,
}

impl Parcel {
    const SIZE: usize = 3 * size_of::<u64>();

    fn unpack(self) -> io::Result<Image> {
        let (process, file) = (Process::adopt(self.real_id, self.line)?, File::from(self.file));
        let mut bytes = vec![0; (file.metadata()?.len() - self.size) as usize];
        file.read_exact_at(&mut bytes, self.size)?;
        let from = &mut &bytes[..];
        let mut read = || Some((Field::read(from)?, Field::read(from)?, Vec::<u64>::read(from)?));
        let (messages, answers, numbers) = read().ok_or(io::ErrorKind::InvalidData)?;
        let pages = numbers
            .as_chunks()
            .0
            .iter()
            .map(|&[start, end, flag]| Pages { range: start..end, is_read_only: flag != 0 });
        Ok(Image {
            key: self.key,
            recording: Recording { messages, answers },
            process,
            file,
            pages: pages.collect(),
        })
    }
}

impl Images {
    /// Their files are made in `directory`.
    pub fn new(directory: &Path) -> io::Result<Images> {
        let flags = SocketFlags::CLOEXEC | SocketFlags::NONBLOCK;
        let (sender, receiver) = socketpair(AddressFamily::UNIX, SocketType::SEQPACKET, flags, None)?;
        Ok(Images { sender, receiver, directory: directory.into() })
    }

    /// Whether another run can follow the one of this process.
    pub fn are_of_use(&self) -> bool {
        children::depth() > 0
    }

    pub fn take(&self, key: u64) -> Option<Image> {
        for _ in 0..self.count() {
            let parcel = self.receive()?;
            if parcel.key == key {
                return parcel.unpack().ok();
            }
            self.send(parcel);
        }
        None
    }

    pub fn put(&self, image: Image) {
        let (size, real_id) = (size_of_pages(&image.pages), image.process.real_id());
        if let Ok(line) = image.process.disown() {
            self.send(Parcel { key: image.key, real_id, size, line, file: image.file.into() });
        }
    }

    /// Keeps a copy of a frozen process with the simulated id `id`, if there is room.
    pub fn add(&self, key: u64, recording: Recording, id: i32, process: &Process) -> io::Result<()> {
        let pages = written_pages(process)?;
        let size = size_of_pages(&pages);
        if !self.has_room(size)? {
            return Err(io::ErrorKind::StorageFull.into());
        }
        let path = self.directory.join("start-image");
        let file = File::options().read(true).write(true).create(true).truncate(true).open(&path)?;
        fs::remove_file(path)?;
        let numbers = pages.iter().flat_map(|it| [it.range.start, it.range.end, it.is_read_only.into()]);
        let parts =
            [to_data(&recording.messages), to_data(&recording.answers), to_data(&Vec::from_iter(numbers))];
        file.write_all_at(&parts.concat(), size)?;
        let mut copy = fork(id, process)?;
        transfer(&mut copy, nr::pwrite64, &file, &pages)?;
        for Pages { range, .. } in &pages {
            copy.call(nr::madvise, &[range.start, range.end - range.start, MADV_DONTNEED], Vec::new())?;
        }
        self.put(Image { key, recording, process: copy.process, file, pages });
        Ok(())
    }

    /// Ends all images. Their processes must be children of this one.
    pub fn clear(&self) {
        std::iter::from_fn(|| self.receive()).for_each(|it| drop(Process::adopt(it.real_id, it.line)));
    }

    fn has_room(&self, size: u64) -> io::Result<bool> {
        let (count, mut total) = (self.count(), size);
        for parcel in (0..count).map_while(|_| self.receive()) {
            total += parcel.size;
            self.send(parcel);
        }
        let disk = rustix::fs::statfs(&self.directory)?;
        let most = if disk.f_type as u64 == TMPFS_MAGIC { MOST_BYTES_IN_TMPFS } else { MOST_BYTES };
        Ok(count < MOST_IMAGES && total <= most && disk.f_bavail * disk.f_bsize as u64 >= size + SPARE_BYTES)
    }

    fn count(&self) -> usize {
        rustix::io::ioctl_fionread(&self.receiver).unwrap_or(0) as usize / Parcel::SIZE
    }

    /// If the queue is full, the image ends.
    fn send(&self, parcel: Parcel) {
        let bytes = [parcel.key, parcel.real_id as u64, parcel.size].map(u64::to_ne_bytes).concat();
        let rights = [parcel.line.as_fd(), parcel.file.as_fd()];
        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(2))];
        let mut control = SendAncillaryBuffer::new(&mut space);
        control.push(SendAncillaryMessage::ScmRights(&rights));
        if sendmsg(&self.sender, &[IoSlice::new(&bytes)], &mut control, SendFlags::NOSIGNAL).is_err() {
            drop(Process::adopt(parcel.real_id, parcel.line));
        }
    }

    fn receive(&self) -> Option<Parcel> {
        let mut bytes = [0; Parcel::SIZE];
        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(2))];
        let mut control = RecvAncillaryBuffer::new(&mut space);
        recvmsg(&self.receiver, &mut [IoSliceMut::new(&mut bytes)], &mut control, RecvFlags::CMSG_CLOEXEC)
            .ok()?;
        let RecvAncillaryMessage::ScmRights(mut rights) = control.drain().next()? else { return None };
        let [key, real_id, size] = std::array::from_fn(|nth| u64::from_ne_bytes(bytes.as_chunks().0[nth]));
        Some(Parcel { key, real_id: real_id as i32, size, line: rights.next()?, file: rights.next()? })
    }
}

impl Image {
    /// A process that stands where the original stood. `id` is its simulated id.
    pub fn fork(&self, id: i32) -> io::Result<Process> {
        let mut copy = fork(id, &self.process)?;
        let protect = |copy: &mut Guest, protection| {
            let mut read_only = self.pages.iter().filter(|it| it.is_read_only).map(|it| &it.range);
            read_only.try_for_each(|it| {
                copy.call(nr::mprotect, &[it.start, it.end - it.start, protection], Vec::new()).map(drop)
            })
        };
        protect(&mut copy, PROT_READ | PROT_WRITE)?;
        transfer(&mut copy, nr::pread64, &self.file, &self.pages)?;
        protect(&mut copy, PROT_READ)?;
        Ok(copy.process)
    }
}

/// The copy gets its own open file descriptions.
fn fork(id: i32, process: &Process) -> io::Result<Guest> {
    let original = &mut [Guest { id, process: process.borrowed()? }];
    let descriptions = Descriptions::of(original, std::iter::empty())?;
    if descriptions.has_memfd_with_content() {
        return Err(unsupported("the copies would have a file in common"));
    }
    Ok(descriptions.fork(original)?.0.remove(0))
}

fn size_of_pages(pages: &[Pages]) -> u64 {
    pages.iter().map(|it| it.range.end - it.range.start).sum()
}

/// Lets a process read its pages from a file, or write them there.
fn transfer(guest: &mut Guest, call: u64, file: &File, pages: &[Pages]) -> io::Result<()> {
    let path = format!("/proc/{}/fd/{}\0", std::process::id(), file.as_raw_fd());
    let (descriptor, mut offset) =
        (guest.call(nr::openat, &[0, BUFFER, O_RDWR], path.into())?.result as u64, 0);
    for Pages { range, .. } in pages {
        let size = range.end - range.start;
        if guest.call(call, &[descriptor, range.start, size, offset], Vec::new())?.result as u64 != size {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        offset += size;
    }
    guest.call(nr::close, &[descriptor], Vec::new()).map(drop)
}

/// The private pages of a program that are in memory and are no file's. The loader's own lie above the stack.
fn written_pages(process: &Process) -> io::Result<Vec<Pages>> {
    /// The bits of an entry of the page map.
    const PRESENT: u64 = 1 << 63;
    const OF_FILE: u64 = 1 << 61;
    /// Larger regions are mostly reserved, and stay as they are.
    const LARGEST: u64 = 256 << 20;
    let (map, size, mut pages) =
        (File::open(format!("/proc/{}/pagemap", process.real_id()))?, page_size(), Vec::new());
    for it in process.maps().lines().filter_map(region) {
        let length = it.range.end - it.range.start;
        if !matches!(&*it.permissions, "rw-p" | "r--p") || it.range.end > STACK.1 || length > LARGEST {
            continue;
        }
        let mut entries = vec![0; (length / size * 8) as usize];
        map.read_exact_at(&mut entries, it.range.start / size * 8)?;
        let is_written = |entry: &[u8; 8]| u64::from_ne_bytes(*entry) & (PRESENT | OF_FILE) == PRESENT;
        let mut start = it.range.start;
        for run in entries.as_chunks().0.chunk_by(|one, next| is_written(one) == is_written(next)) {
            let range = start..start + run.len() as u64 * size;
            start = range.end;
            pages
                .extend(is_written(&run[0]).then(|| Pages { range, is_read_only: it.permissions == "r--p" }));
        }
    }
    Ok(pages)
}
