//! The messages about files. The simulator has the names and the inodes. A process reads and writes the contents itself.

use alloc::vec::Vec;

use super::{Field, Message};
use crate::abi::files::*;

/// The device of every file on a disk.
pub const DISK: u64 = 0x801;
/// The device of `/dev`, `/dev/shm` and `/run`.
pub const TMPFS: u64 = 0x19;
/// 1 January 2025: the times of a file from before the run.
pub const LONG_AGO: FileTime = FileTime { seconds: 1_735_689_600, nanos: 0 };
/// The unit in which files take room.
pub const BLOCK: u64 = 4096;
/// The largest size of a file on ext4.
pub const LARGEST_FILE: u64 = (1 << 44) - BLOCK;
/// Names that the user's folder may have and does not show. They differ between two checkouts.
pub const LEFT_OUT: [&[u8]; 2] = [b".git", b"__pycache__"];

/// The device numbers of the character devices.
pub mod devices {
    pub const NULL: u64 = 0x103;
    pub const ZERO: u64 = 0x105;
    pub const FULL: u64 = 0x107;
    pub const RANDOM: u64 = 0x108;
    pub const URANDOM: u64 = 0x109;
    pub const TTY: u64 = 0x500;
    pub const PTMX: u64 = 0x502;
    /// The first of `/dev/pts`.
    pub const PTS: u64 = 0x8800;
    /// The file of assertions. Linux leaves this number to local use.
    pub const ASSERTIONS: u64 = 0x3c00;
}

structs! {
    /// A time of a file. In a request, `nanos` may be `UTIME_NOW` or `UTIME_OMIT`.
    #[derive(Copy, PartialOrd, Ord)]
    FileTime {
        seconds: i64,
        nanos: i64,
    }

    /// What `statx` says of a file.
    #[derive(Copy)]
    FileStatus {
        device: u64,
        inode: u64,
        mode: u32,
        links: u32,
        owner: u32,
        group: u32,
        /// The number of a character device.
        rdev: u64,
        size: u64,
        /// How many bytes it takes on the disk.
        allocated: u64,
        atime: FileTime,
        mtime: FileTime,
        ctime: FileTime,
        btime: FileTime,
    }

    /// A path, as a system call has it.
    #[derive(PartialOrd, Ord)]
    PathAt {
        /// The inode from which a relative path counts. An empty path means this inode.
        start: u64,
        path: Vec<u8>,
        /// Whether a symlink at the end is followed.
        follows: bool,
    }

    /// An entry of a directory.
    Dirent {
        /// Its position, which never changes in a run.
        cookie: u64,
        inode: u64,
        /// The type bits of its mode.
        kind: u32,
        name: Vec<u8>,
    }

    /// What a process must know to save questions. It comes with every turn and every reply.
    #[derive(Copy)]
    FileNews {
        /// It rises when a `Shortcut` may have become wrong, or a file is copied up.
        generation: u64,
        /// Whether writes and syncs must be preceded by `UsesDisk`.
        has_faults: bool,
        /// The same for reads.
        has_read_faults: bool,
    }

    /// A real directory that the program sees unchanged. A process looks up its entries without the simulator.
    Shortcut {
        inode: u64,
        /// Its path without symlinks, as the program sees it.
        seen: Vec<u8>,
        real: Vec<u8>,
        /// Whether it belongs to the user's folder or to a virtual environment.
        is_users: bool,
        is_writable: bool,
        /// In an image: the real directory with a symlink for each entry, whose text has the numbers for
        /// [`FileStatus::of_image`].
        attributes: Vec<u8>,
    }

    /// What a process tells or asks the simulator about files.
    FileMessage {
        now: u64,
        /// Whether the process waits for a `FileReply`.
        is_question: bool,
        request: FileRequest,
    }

    /// The `data` of a reply about files.
    FileReply {
        news: FileNews,
        outcome: FileOutcome,
    }
}

enums! {
    /// A `description` is the number that a process has given to an open file description.
    #[derive(Default)]
    FileRequest {
        /// A call about a path or an inode.
        0 At { at: PathAt, action: FileAction },
        /// An entry of a `Shortcut` was opened.
        1 Opened { description: u64, directory: u64, name: Vec<u8> },
        /// The process has closed its last descriptor of a description.
        2 Closed { description: u64 },
        /// A descriptor has come over a Unix socket. Gives `File`.
        3 Received { description: u64, descriptor: i32, flags: u64 },
        /// Gives the inode number that the program sees for a real pipe, socket or memfd.
        4 Anonymous { device: u64, inode: u64 },
        /// Fails with `EAGAIN` until the other end of a FIFO was opened.
        5 AwaitsPeer { description: u64 },
        /// A FIFO was read, written or closed. Its other end may be on another machine.
        6 FifoChanged,

        /// Gives how much longer an operation takes, or its error.
        10 UsesDisk { inode: u64, operation: DiskOperation },
        /// A file was read.
        11 Read { inode: u64, keeps_atime: bool },
        /// These bytes are about to be overwritten.
        12 WillWrite { inode: u64, offset: u64, length: u64 },
        /// These bytes were written.
        13 Wrote { inode: u64, offset: u64, length: u64 },
        /// These bytes may change through shared memory from now on.
        14 Mapped { inode: u64, offset: u64, length: u64 },
        /// `fsync` is done. Inode 0 stands for all files.
        15 Synced { inode: u64 },
        /// `msync` is done.
        16 SyncedMemory { address: u64, length: u64 },
        /// The process ends its turn after a change, so that a crash can follow.
        #[default]
        17 PausesAfterChange,

        /// `flock`, without waiting.
        20 Flock { description: u64, operation: u64 },
        /// The record locks of a file have changed, or a wait for one has ended.
        21 LocksChanged { inode: u64 },
        /// Gives the id of the process with a real id.
        22 Holder { real_id: i32 },
        /// The process waits for a record lock of this real process, or of an unknown one. Fails with `EAGAIN`
        /// or `EDEADLK`.
        23 AwaitsLock { inode: u64, real_id: i32 },

        /// `inotify_init`. An eventfd comes with the message. It is readable while there are events.
        30 NewInotify { description: u64 },
        /// `inotify_rm_watch`.
        31 Unwatch { description: u64, watch: i32 },
        /// Gives the events that fit into `room`.
        32 TakeEvents { description: u64, room: u64 },
        /// Gives the size of all events.
        33 QueuedEvents { description: u64 },
    }

    /// What a call does with a path. Modes are already masked.
    FileAction {
        /// Gives a `Shortcut`, if the directory has one.
        0 Shortcut,
        1 Stat,
        /// Gives the `Status`, if the access is permitted.
        2 Access { mode: u32 },
        3 ReadLink,
        /// Gives the absolute path without symlinks.
        4 Path,
        5 List,
        6 Open { description: u64, flags: u64, mode: u32 },
        /// Gives `File` for an executable.
        7 Execute,
        /// Gives `File`.
        8 Content { copies_up: bool },
        /// `SEEK_DATA` or `SEEK_HOLE`.
        9 Seek { offset: u64, whence: u64 },
        10 Watch { description: u64, mask: u32 },
        /// Gives the number of free blocks.
        11 FreeBlocks,

        /// `mknod`, `mkdir` or `symlink`. Gives the inode.
        20 Make { mode: u32, target: Vec<u8> },
        21 Remove { is_directory: bool },
        22 Rename { to: PathAt, flags: u64 },
        23 Link { to: PathAt },
        24 Chmod { mode: u32 },
        25 Chown { user: u32, group: u32 },
        26 SetTimes { atime: FileTime, mtime: FileTime },
        /// A file that is open for writing needs no permission.
        27 Truncate { length: u64, is_open: bool },
        28 Allocate { mode: u64, offset: u64, length: u64 },

        30 GetXattr { name: Vec<u8> },
        31 ListXattrs,
        32 SetXattr { name: Vec<u8>, value: Vec<u8>, flags: u64 },
        33 RemoveXattr { name: Vec<u8> },
    }

    /// What a fault of a disk can hit.
    #[derive(Copy)]
    DiskOperation {
        0 Read,
        1 Write { offset: u64, length: u64 },
        2 Sync,
    }

    /// The result of a request.
    #[derive(Default)]
    FileOutcome {
        #[default]
        0 Done,
        1 Failed { error: i32 },
        /// The path leads to this one, which the process knows itself: see [`OF_THE_PROCESS`].
        2 Redirected { path: Vec<u8> },
        3 Number { value: u64 },
        4 Bytes { bytes: Vec<u8> },
        5 Status { status: FileStatus },
        /// `real` has the content. `has_changed` says that the call has created or truncated the file.
        6 File { status: FileStatus, real: Vec<u8>, layer: Layer, has_changed: bool },
        7 Entries { entries: Vec<Dirent> },
        8 Shortcut { shortcut: Shortcut },
    }

    /// Where the content of a file is.
    #[derive(Copy)]
    Layer {
        /// In a real file that never changes.
        0 ReadOnly,
        /// In a file of the user's folder or of an image, until it is copied up.
        1 Lower,
        /// In the run's directory.
        2 Upper,
    }
}

/// The directories whose content a process makes up itself.
pub const OF_THE_PROCESS: [&str; 3] = ["/proc", "/sys", "/dev/pts"];

/// A hash of a name: FNV-1a, with the last step of SplitMix64.
pub fn hash_name(seed: u64, name: &[u8]) -> u64 {
    let bytes = seed.to_le_bytes().into_iter().chain(name.iter().copied());
    let hash = bytes
        .fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3));
    let hash = (hash ^ hash >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    hash ^ hash >> 31
}

/// The inode number of a file from before the run. It depends only on the path that the program sees, lies above those
/// of new files, and fits a double.
pub fn inode_below(directory: u64, name: &[u8]) -> u64 {
    hash_name(directory, name) >> 12 | 1 << 52
}

impl FileTime {
    pub fn from_nanos(nanos: u64) -> FileTime {
        FileTime { seconds: (nanos / 1_000_000_000) as i64, nanos: (nanos % 1_000_000_000) as i64 }
    }
}

impl FileStatus {
    /// An empty file of root, with one link.
    pub fn new(device: u64, inode: u64, mode: u32, time: FileTime) -> FileStatus {
        let size = if mode & S_IFMT == S_IFDIR { BLOCK } else { 0 };
        let [atime, mtime, ctime, btime] = [time; 4];
        FileStatus {
            device,
            inode,
            mode,
            links: 1,
            owner: 0,
            group: 0,
            rdev: 0,
            size,
            allocated: size,
            atime,
            mtime,
            ctime,
            btime,
        }
    }

    /// How the program sees a real file with this mode, size and time. The real owner, umask and times do not show.
    pub fn of_real(
        directory: u64,
        name: &[u8],
        is_users: bool,
        (mode, size, mtime): (u32, u64, i64),
    ) -> FileStatus {
        let shown = if mode & S_IFMT == S_IFLNK { 0o777 } else { 0o755 };
        let mut it = FileStatus::new(DISK, inode_below(directory, name), mode & (S_IFMT | shown), LONG_AGO);
        if is_users || mode & S_IROTH == 0 {
            (it.owner, it.group) = (super::USER, super::USER);
        }
        if it.kind() == S_IFREG {
            (it.size, it.allocated) = (size, size.next_multiple_of(BLOCK));
        }
        // Python compares this time with that in its cache. The user's caches are rewritten instead.
        if !is_users && name.ends_with(b".py") {
            it.mtime.seconds = mtime;
        }
        it
    }

    /// How the program sees a file of an image.
    pub fn of_image(inode: u64, [mode, owner, group, mtime, size]: [u64; 5]) -> FileStatus {
        let mut it = FileStatus::new(DISK, inode, mode as u32, LONG_AGO);
        (it.owner, it.group, it.mtime.seconds) = (owner as u32, group as u32, mtime as i64);
        if it.kind() == S_IFREG {
            (it.size, it.allocated) = (size, size.next_multiple_of(BLOCK));
        }
        it
    }

    /// The type bits of the mode.
    pub fn kind(&self) -> u32 {
        self.mode & S_IFMT
    }
}

impl PathAt {
    pub fn inode(inode: u64) -> PathAt {
        PathAt { start: inode, ..PathAt::default() }
    }
}

impl From<FileMessage> for Message {
    fn from(message: FileMessage) -> Message {
        Message::OfFiles { message }
    }
}
