//! A process as a debugger sees it, and copies of processes that keep a moment while the run goes on.

use std::{
    fs::File,
    io,
    ops::Range,
    os::unix::fs::FileExt,
    path::{Path, PathBuf},
};

use trial_loader::line::{Field, Message, Notice, Order, ProcessState, Turn};

use crate::{Container, process::Process};

/// The most bytes that a copy may print.
const MOST_OUTPUT: usize = 64 << 20;

/// A row of the real `/proc/PID/maps`.
#[derive(Clone, Debug)]
pub struct MemoryRegion {
    /// Its addresses.
    pub range: Range<u64>,
    /// Such as `r-xp`.
    pub permissions: String,
    /// The offset in its file.
    pub offset: u64,
    /// The real path of its file, or nothing.
    pub path: String,
}

/// The threads and the memory of a process that stands.
pub struct ProcessView {
    /// Its simulated id.
    pub id: i32,
    /// Its id on the real machine.
    pub real_id: i32,
    /// Its threads, arguments and auxiliary vector.
    pub state: ProcessState,
    /// Its mappings, also those of the loader.
    pub regions: Vec<MemoryRegion>,
    /// Its memory, with addresses as offsets. Code can be written, too.
    pub memory: File,
}

/// A fork of a process with all its threads, which is no part of the run. Shared memory still follows the original.
pub struct ProcessCopy {
    process: Process,
    /// The process when it was copied.
    pub view: ProcessView,
    /// What it has printed.
    pub output: Vec<u8>,
}

/// All processes of a machine at one moment.
pub struct Snapshot {
    /// In the order of their ids.
    pub processes: Vec<ProcessCopy>,
    /// The thread that had the CPU, if the moment is within a turn.
    pub running: Option<i32>,
    /// The real folder that the working directory shows.
    pub folder: PathBuf,
    /// Real directories, each with the path at which programs see it.
    pub(crate) places: Vec<(PathBuf, PathBuf)>,
    pub(crate) container: Container,
}

/// Takes a snapshot while the world stands.
pub type SnapshotSink = std::sync::Arc<dyn Fn(io::Result<Snapshot>) + Send + Sync>;

impl Snapshot {
    /// The real path of a file that programs see at `seen`.
    pub fn real_path(&self, seen: &Path) -> PathBuf {
        let moved = self.places.iter().find_map(|(real, top)| Some(real.join(seen.strip_prefix(top).ok()?)));
        moved.unwrap_or_else(|| self.container.real_path(&self.folder, seen))
    }

    /// A real path for the user. It counts from the folder, or is the path in the image.
    pub fn shown_path(&self, real: &Path) -> PathBuf {
        let in_image = self.container.image.as_ref().and_then(|it| real.strip_prefix(&it.contents).ok());
        in_image.map_or_else(
            || real.strip_prefix(&self.folder).unwrap_or(real).into(),
            |it| Path::new("/").join(it),
        )
    }
}

pub(crate) fn region(row: &str) -> Option<MemoryRegion> {
    let hex = |text: &str| u64::from_str_radix(text, 16).ok();
    let mut fields = row.split(' ');
    let (start, end) = fields.next()?.split_once('-')?;
    Some(MemoryRegion {
        range: hex(start)?..hex(end)?,
        permissions: fields.next()?.into(),
        offset: hex(fields.next()?)?,
        path: row.find('/').map_or("", |at| &row[at..]).into(),
    })
}

impl ProcessView {
    /// Reads memory.
    pub fn read(&self, address: u64, length: usize) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; length];
        self.memory.read_exact_at(&mut bytes, address).map(|()| bytes)
    }

    /// Reads eight bytes.
    pub fn word(&self, address: u64) -> Option<u64> {
        Field::read(&mut &self.read(address, 8).ok()?[..])
    }

    /// The mapping that has an address.
    pub fn region_at(&self, address: u64) -> Option<&MemoryRegion> {
        self.regions.iter().find(|it| it.range.contains(&address))
    }

    /// A value of the auxiliary vector.
    pub fn auxiliary(&self, key: u64) -> Option<u64> {
        self.state.auxiliary.as_chunks::<2>().0.iter().find(|it| it[0] == key).map(|it| it[1])
    }

    /// The real path of its program.
    pub fn executable(&self) -> Option<&str> {
        Some(&self.region_at(self.auxiliary(trial_loader::abi::process::AT_ENTRY)?)?.path)
    }
}

impl Process {
    /// `prints` takes the output, and says whether to wait for more.
    pub(crate) fn order<T: Field>(
        &mut self,
        id: i32,
        order: Order,
        mut prints: impl FnMut(&[u8]) -> bool,
    ) -> io::Result<T> {
        self.send(&Turn { process: id, notices: vec![Notice::Ordered { order }], ..Turn::default() })?;
        loop {
            match self.receive(None)? {
                Message::Print { bytes } if prints(&bytes) => {}
                Message::Obeyed { data } => {
                    return T::read(&mut &data[..])
                        .ok_or_else(|| io::Error::other("this machine is short of memory or processes"));
                }
                _ => return Err(io::Error::other("the copy of the process has ended")),
            }
        }
    }

    pub(crate) fn view(&mut self, id: i32) -> io::Result<ProcessView> {
        let state = self.order(id, Order::Describe, |_| false)?;
        let regions = self.maps().lines().filter_map(region).collect();
        Ok(ProcessView { id, real_id: self.real_id(), state, regions, memory: self.descriptor()?.into() })
    }

    /// The copy has closed the descriptors of the original when this returns.
    pub(crate) fn copy(&mut self, id: i32) -> io::Result<ProcessCopy> {
        let real_id = self.order(id, Order::Copy, |_| false)?;
        let mut process = Process::adopt(real_id, self.descriptor()?)?;
        Ok(ProcessCopy { view: process.view(id)?, process, output: Vec::new() })
    }
}

impl ProcessCopy {
    /// One more copy.
    pub fn copy(&mut self) -> io::Result<ProcessCopy> {
        self.process.copy(self.view.id)
    }

    /// Runs code of the program. Returns nothing if the copy ends, or if `is_complete` accepts its output. It takes no
    /// further order then.
    pub fn run(&mut self, order: Order, is_complete: impl Fn(&[u8]) -> bool) -> Option<u64> {
        let prints = |bytes: &[u8]| {
            self.output.extend_from_slice(bytes);
            self.output.len() < MOST_OUTPUT && !is_complete(&self.output)
        };
        self.process.order(self.view.id, order, prints).ok()
    }
}
