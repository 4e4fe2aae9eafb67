//! Forks the simulator with all its machines. The branch goes on as the trunk would have, and the trunk waits.
//!
//! `fork` copies private memory. The branch gets a new open file description for each one of the trunk. Files and shared
//! memory keep their paths and inodes: the branch changes them in place, and they are restored afterwards. So a trunk has
//! one branch at a time. A branch can be the trunk of further branches.
//!
//! - `children`: the real processes of a branch.
//! - `orders`: what a process does for the simulator.
//! - `descriptors`, `fdinfo`, `epolls`: open file descriptions and record locks.
//! - `backup`, `directory`, `memory`: the bytes and names that are restored.

pub(crate) mod children;
mod orders;
mod descriptors;
mod fdinfo;
mod epolls;
mod backup;
mod directory;
mod memory;

use std::{io, os::unix::net::UnixStream, sync::Mutex, time::Duration};

use self::{
    backup::Backup,
    children::{Children, ExitOnDrop},
    descriptors::{Descriptions, Replacements},
    directory::SavedFiles,
    memory::SavedMemory,
    orders::Guest,
};
use crate::{Machine, Stage};

/// A stage with all its machines.
pub struct StageMachines<'a> {
    /// The stage.
    pub stage: &'a mut Stage,
    /// Its machines, always in the same order.
    pub machines: Vec<&'a mut Machine>,
}

/// A moment of a run from which branches start. Drop it before the machines of the trunk run again.
pub struct Trunk {
    stages: Vec<SavedStage>,
    /// False from a fork until its branch is joined.
    is_intact: bool,
}

/// The two results of [`Trunk::fork`].
pub enum Forked {
    /// In the process that has called it.
    Trunk(RunningBranch),
    /// In the new process.
    Branch(Branch),
}

/// A branch, as its trunk sees it. Give it to [`Trunk::join`].
pub struct RunningBranch {
    /// Connected to [`Branch::line`]. It ends with the branch.
    pub line: UnixStream,
    children: Children,
}

/// This process is a branch. Dropping the value ends the process, so a panic never unwinds into the trunk's callers.
pub struct Branch {
    /// Connected to [`RunningBranch::line`].
    pub line: UnixStream,
    _exit: ExitOnDrop,
}

impl Branch {
    /// Ends the process. No destructor runs, and no buffer is flushed.
    pub fn exit(self) -> ! {
        children::exit()
    }
}

impl Trunk {
    /// Saves what a branch can change. Call it between two turns. An error says what cannot be copied, and the run can
    /// go on.
    pub fn new(stages: &mut [StageMachines<'_>]) -> io::Result<Trunk> {
        Ok(Trunk {
            stages: stages.iter_mut().map(SavedStage::new).collect::<io::Result<_>>()?,
            is_intact: true,
        })
    }

    /// Starts a branch, and returns in both processes. `stages` are those of [`new`](Trunk::new).
    ///
    /// The branch has only the calling thread, and is killed when that thread of the trunk ends. Other threads must be
    /// idle: a lock that one of them holds is never released in the branch.
    pub fn fork(&mut self, stages: &mut [StageMachines<'_>]) -> io::Result<Forked> {
        if !std::mem::take(&mut self.is_intact) {
            return Err(io::Error::other("the trunk was not restored after its last branch"));
        }
        let forked = self.try_fork(stages);
        if forked.is_err() {
            self.restore()?;
        }
        forked
    }

    fn try_fork(&mut self, stages: &mut [StageMachines<'_>]) -> io::Result<Forked> {
        // The branch of another thread must not inherit the ends of this one's pipes and lines.
        static FORKING: Mutex<()> = Mutex::new(());
        let _alone = FORKING.lock();
        stages.iter_mut().for_each(StageMachines::count_cpu);
        let copies = self.stages.iter_mut().map(|it| it.descriptions.fork(&mut it.guests));
        let mut copies = copies.collect::<io::Result<Vec<_>>>()?;
        let forked = children::fork(copies.iter_mut().flat_map(|it| &mut it.0).map(|it| &mut it.process))?;
        if let Forked::Branch(_) = forked {
            self.stages.clear();
            stages
                .iter_mut()
                .zip(copies)
                .for_each(|(it, (guests, replacements))| it.adopt(guests, replacements));
        } else {
            stages.iter_mut().for_each(|it| it.stage.cpu = Default::default());
        }
        Ok(forked)
    }

    /// Kills and reaps what is left of a branch, and restores the trunk. Returns the CPU time of the branch and its
    /// programs. After an error the trunk must not go on.
    pub fn join(&mut self, mut branch: RunningBranch) -> io::Result<Duration> {
        let time = branch.children.end();
        self.restore().and(Ok(time))
    }

    fn restore(&mut self) -> io::Result<()> {
        self.stages.iter_mut().try_for_each(SavedStage::restore).inspect(|()| self.is_intact = true)
    }
}

impl StageMachines<'_> {
    /// Counts the time of the living processes, because that of their copies begins at zero. All that the first trunk
    /// does is the shared start.
    fn count_cpu(&mut self) {
        self.machines.iter_mut().for_each(|it| _ = it.take_cpu(self.stage));
        if children::depth() == 0 {
            self.stage.cpu.starts = self.stage.cpu.all;
        }
    }

    /// Puts the branch's processes in the place of the trunk's.
    fn adopt(&mut self, guests: Vec<Guest>, mut replacements: Replacements) {
        let files = &mut self.stage.files;
        for ((_, process), guest) in self.machines.iter_mut().flat_map(|it| it.living_processes()).zip(guests)
        {
            files.replace_real_id(process.real_id(), guest.process.real_id());
            let go_text = process.go_text;
            *process = guest.process;
            process.go_text = go_text;
        }
        files.replace_real_inodes(&replacements.inodes);
        for (nth, eventfd) in files.inotify_eventfds().enumerate() {
            if let Some(new) = replacements.inotifies.remove(&nth) {
                *eventfd = new;
            }
        }
    }
}

struct SavedStage {
    guests: Vec<Guest>,
    descriptions: Descriptions,
    backup: Backup,
    files: SavedFiles,
    memory: SavedMemory,
}

impl SavedStage {
    fn new(StageMachines { stage, machines }: &mut StageMachines<'_>) -> io::Result<SavedStage> {
        if let Some(reason) = machines.iter().find_map(|it| it.obstacle_to_fork()) {
            return Err(unsupported(reason));
        }
        let living = machines.iter_mut().flat_map(|it| it.living_processes());
        let guests = living.map(|(id, it)| Ok(Guest { id, process: it.borrowed()? }));
        let mut guests = guests.collect::<io::Result<Vec<_>>>()?;
        let descriptions = Descriptions::of(&mut guests, stage.files.inotify_eventfds().map(|it| &*it))?;
        let mut backup = Backup::new(&stage.root)?;
        let unnamed =
            descriptions.unnamed_files(&stage.root).chain(machines.iter().flat_map(|it| it.segment_paths()));
        let mut files = SavedFiles::new(&stage.root, unnamed, &mut backup)?;
        let memory = SavedMemory::new(&mut guests, &mut files, &mut backup)?;
        Ok(SavedStage { guests, descriptions, backup, files, memory })
    }

    fn restore(&mut self) -> io::Result<()> {
        let changed = self.files.restore(&self.backup)?;
        self.memory.restore(&mut self.guests, &changed, &self.backup)?;
        self.descriptions.set_locks(&mut self.guests, true)
    }
}

/// The device and the inode of a real file.
type RealInode = (u64, u64);

fn real_inode(metadata: &std::fs::Metadata) -> RealInode {
    use std::os::unix::fs::MetadataExt;
    (metadata.dev(), metadata.ino())
}

fn unsupported(reason: &str) -> io::Error {
    io::Error::new(io::ErrorKind::Unsupported, reason)
}
