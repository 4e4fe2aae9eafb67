//! The simulated disk: when each operation is done, and which data survives a crash or a power loss.
//!
//! - `files`: all files, with their names and content.
//! - `inode`: the content of one file, and how much of it is on the platter.
//! - `names`: the names of files, and which of them are on the platter.
//! - `fault`: the faults of disks.
//! - `damage`: damaged files.
//! - `several`: all disks of a node.

mod damage;
mod fault;
mod files;
mod inode;
mod names;
mod several;

use std::{cmp::Reverse, collections::BinaryHeap, time::Duration};

use bytes::Bytes;
use trial_model::{
    disk::{Content, Dir, DiskDone, DiskError, DiskOp, DiskReply, DiskRequest, Extent, FileName},
    rng::Rng,
    time::Instant,
    units::{NodeId, Ratio},
};
use trial_scenario::damage::Damage;

use self::files::{FileId, Files};
pub use self::{
    damage::{
        DamageDone, Damageable, DamagedAt, DamagedLogs, FileDamage, damage_now, remove_unreadable,
        whole_batches,
    },
    fault::{DiskFault, OpKind, RotIn},
    several::Disks,
};
use crate::{latency::Latency, network::FaultId};
pub use trial_trace::{disk_usage::DiskUsage, stored::DiskFiles};

/// Properties of a disk without faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DiskConfig {
    /// Time that a write into the page cache takes.
    pub write: Latency,
    /// Time that a flush to the platter takes.
    pub flush: Latency,
    /// Time that a read takes.
    pub read: Latency,
    /// Size in bytes. `None` is unlimited.
    pub capacity: Option<u64>,
    /// Age at which the operating system writes dirty pages and directory entries to the platter without a flush.
    /// `None` is never.
    pub write_back: Option<Duration>,
    /// Probability that a power loss leaves a hole in a file with unflushed bytes: a range of zeros, although later
    /// bytes were written.
    pub holes: Ratio,
}

impl Default for DiskConfig {
    /// A solid-state disk under Linux, which writes dirty pages back after 30 seconds.
    fn default() -> DiskConfig {
        let us = Duration::from_micros;
        DiskConfig {
            write: Latency::new(us(5), us(15), us(2_000)),
            flush: Latency::new(us(500), us(2_000), us(50_000)),
            read: Latency::new(us(30), us(100), us(10_000)),
            capacity: None,
            write_back: Some(Duration::from_secs(30)),
            holes: Ratio(1, 8),
        }
    }
}

/// The disk of one node.
///
/// Operations on the same file run one after the other, those on different files in parallel. At each instant, call
/// `advance` first and then `perform`.
#[derive(Clone, Debug)]
pub struct Disk {
    seed: u64,
    node: NodeId,
    config: DiskConfig,
    files: Files,
    /// For a combined controller: the bytes that its broker has on this disk. They include a copy of the metadata log.
    pub(super) used_by_broker: u64,
    /// Random numbers for durations.
    pace: Rng,
    /// Random numbers for what a crash or power loss destroys.
    loss: Rng,
    faults: Vec<ActiveFault>,
    /// Operations that are not done yet: the time at which each will be done, its number, and its index in `waiting`.
    due: BinaryHeap<Reverse<(Instant, u64, u32)>>,
    waiting: Vec<Option<PendingOperation>>,
    /// The free indices of `waiting`.
    free: Vec<u32>,
    /// How many operations were ever requested.
    asked: u64,
    /// Directories that are being removed, and when each removal is done. Operations on their files wait until then.
    removals: Vec<(Dir, Instant)>,
    /// Damage that waits until the process has closed its files, each with its random numbers.
    damage_later: Vec<(Rng, Damage, FileDamage)>,
}

/// An operation that is not done yet.
#[derive(Clone, Debug)]
struct PendingOperation {
    file: FileId,
    /// For a rename, the file whose name it takes.
    replaces: Option<FileId>,
    due: Instant,
    /// How long it takes on a disk without faults.
    takes: Duration,
    nth: u64,
    request: DiskRequest,
}

/// A fault with random numbers of its own.
#[derive(Clone, Debug)]
struct ActiveFault {
    id: FaultId,
    fault: DiskFault,
    rng: Rng,
    /// Whether the fault has happened and will not happen again.
    is_spent: bool,
}

/// Requests of the node.
impl Disk {
    /// An empty disk.
    pub fn new(seed: u64, node: NodeId, config: DiskConfig) -> Disk {
        Disk {
            seed,
            node,
            config,
            files: Files::default(),
            used_by_broker: 0,
            pace: Rng::named(seed, &format!("disk/{node}")),
            loss: Rng::named(seed, &format!("disk/{node}/loss")),
            faults: Vec::new(),
            due: BinaryHeap::new(),
            waiting: Vec::new(),
            free: Vec::new(),
            asked: 0,
            removals: Vec::new(),
            damage_later: Vec::new(),
        }
    }

    /// Draws random values from another seed from now on. Operations that are already requested take as long as
    /// planned.
    pub fn reseed(&mut self, seed: u64) {
        let node = self.node;
        self.seed = seed;
        self.pace = Rng::named(seed, &format!("disk/{node}"));
        self.loss = Rng::named(seed, &format!("disk/{node}/loss"));
        for here in &mut self.faults {
            here.rng = Rng::named(seed, &format!("fault/{}/{node}", here.id.0));
        }
    }

    /// Requests the operations of a step at `now`, in order.
    pub fn perform(&mut self, now: Instant, work: impl IntoIterator<Item = DiskRequest>) {
        for request in work {
            self.ask(now, request);
        }
    }

    /// When `advance` must be called next.
    #[inline]
    pub fn next_due(&self) -> Option<Instant> {
        self.due.peek().map(|Reverse((at, ..))| *at)
    }

    /// Completes all operations that are due up to `now`, and appends their replies in order, each with its time.
    pub fn advance(&mut self, now: Instant, replies: &mut Vec<(Instant, DiskReply)>) {
        while self.next_due().is_some_and(|at| at <= now) {
            let Some(Reverse((at, _, slot))) = self.due.pop() else { return };
            self.free.push(slot);
            let waiting =
                self.waiting[slot as usize].take().expect("an operation that is due is in the waiting list");
            let DiskRequest { tag, file, op } = waiting.request;
            let outcome = self.try_carry_out(at, waiting.file, file, op);
            self.files.release(waiting.file);
            waiting.replaces.into_iter().for_each(|file| self.files.release(file));
            replies.push((at, DiskReply { tag, file, outcome }));
        }
    }

    fn ask(&mut self, now: Instant, request: DiskRequest) {
        let takes = self.takes(kind_of(&request.op));
        let file = self.files.hold(request.file);
        let replaces = match request.op {
            DiskOp::Rename(suffix) => Some(self.files.hold(request.file.with(suffix))),
            _ => None,
        };
        self.asked += 1;
        self.line_up(
            now,
            PendingOperation { file, replaces, due: Instant::FOREVER, takes, nth: self.asked, request },
        );
    }

    /// Schedules an operation after those that it must wait for. Scheduling an operation anew never postpones it.
    fn line_up(&mut self, now: Instant, mut waiting: PendingOperation) {
        let (request, file, replaces) = (&waiting.request, waiting.file, waiting.replaces);
        let mut ready = now.max(self.files.busy_until(file));
        if !self.removals.is_empty() {
            self.removals.retain(|(_, until)| *until > now);
            let here = self.removals.iter().filter(|(dir, _)| *dir == request.file.dir);
            ready = here.fold(ready, |ready, (_, until)| ready.max(*until));
        }
        ready = match request.op {
            DiskOp::Rename(_) => replaces.map_or(ready, |file| ready.max(self.files.busy_until(file))),
            DiskOp::SyncDir | DiskOp::RemoveDir if request.file.dir != Dir::Root => {
                ready.max(self.files.dir_busy_until(file))
            }
            DiskOp::SyncDir | DiskOp::RemoveDir | DiskOp::List => ready.max(self.files.all_busy_until()),
            _ => ready,
        };
        let due = (ready + self.slowed(waiting.takes, request.file.dir)).min(waiting.due);
        if request.op == DiskOp::RemoveDir {
            self.removals.push((request.file.dir, due));
        }
        self.files.set_busy(file, due);
        replaces.into_iter().for_each(|file| self.files.set_busy(file, due));
        waiting.due = due;
        let nth = waiting.nth;
        let waiting = Some(waiting);
        let slot = match self.free.pop() {
            Some(slot) => {
                self.waiting[slot as usize] = waiting;
                slot
            }
            None => {
                self.waiting.push(waiting);
                u32::try_from(self.waiting.len() - 1).expect("fewer than 2^32 operations wait")
            }
        };
        self.due.push(Reverse((due, nth, slot)));
    }

    fn takes(&mut self, kind: OpKind) -> Duration {
        let latency = match kind {
            OpKind::Write => &self.config.write,
            OpKind::Flush => &self.config.flush,
            OpKind::Read => &self.config.read,
        };
        latency.draw(&mut self.pace)
    }

    fn slowed(&self, takes: Duration, dir: Dir) -> Duration {
        if self.faults.is_empty() {
            return takes;
        }
        let takes = self.faults.iter().fold(takes, |takes, here| match here.fault {
            DiskFault::Slow { log: Some(log), .. } if dir != Dir::Log(log) => takes,
            DiskFault::Slow { add, factor, .. } => takes.saturating_mul(factor.max(1)).saturating_add(add),
            _ => takes,
        });
        // A fault may add parts of a microsecond. Round up.
        Duration::from_micros(u64::try_from(takes.as_nanos().div_ceil(1_000)).unwrap_or(u64::MAX))
    }

    fn try_carry_out(
        &mut self,
        at: Instant,
        file: FileId,
        name: FileName,
        op: DiskOp,
    ) -> Result<DiskDone, DiskError> {
        if !self.faults.is_empty() && self.fails(kind_of(&op)) {
            self.carry_out_in_part(at, file, name, op);
            return Err(DiskError::Io);
        }
        let outcome = self.carry_out(at, file, name, op);
        if self.files.has_many_unsynced()
            && let Some(until) = self.written_back(at)
        {
            self.files.write_back_names(until);
        }
        outcome
    }

    fn carry_out(
        &mut self,
        at: Instant,
        file: FileId,
        name: FileName,
        op: DiskOp,
    ) -> Result<DiskDone, DiskError> {
        match op {
            DiskOp::Append(content) => return self.append(at, file, content),
            DiskOp::Replace(bytes) => {
                let room = self.room().saturating_add(self.files.len(file));
                if bytes.len() as u64 > room {
                    self.files.replace(at, file, bytes.slice(..room as usize));
                    return Err(DiskError::Full);
                }
                self.files.replace(at, file, bytes);
            }
            DiskOp::Truncate(len) => self.files.truncate(at, file, len)?,
            DiskOp::Rename(suffix) => self.files.rename(at, file, name.with(suffix))?,
            DiskOp::Remove => self.files.remove(at, file),
            DiskOp::RemoveDir => self.files.remove_dir(at, name.dir),
            DiskOp::Flush => {
                if !self.is_lying() {
                    self.files.flush(file);
                }
                return Ok(DiskDone::Flushed);
            }
            DiskOp::SyncDir => {
                if !self.is_lying() {
                    self.files.sync_dir(name.dir);
                }
                return Ok(DiskDone::Flushed);
            }
            DiskOp::Read { at, len } => {
                let read = self.files.read(file, at, len).ok_or(DiskError::NotFound)?;
                return Ok(DiskDone::Read(self.rot_read(&name, read)));
            }
            DiskOp::List => {
                if !self.is_lying() {
                    self.files.sync_dir(Dir::Root);
                }
                return Ok(DiskDone::Listed(self.files()));
            }
        }
        Ok(DiskDone::Written)
    }

    fn append(&mut self, at: Instant, file: FileId, content: Content) -> Result<DiskDone, DiskError> {
        if self.config.capacity.is_some() || !self.faults.is_empty() {
            let room = self.room();
            if content.len() > room {
                self.files.append_part(at, file, &content, room);
                return Err(DiskError::Full);
            }
        }
        if let Some(until) = self.written_back(at) {
            self.files.write_back(file, until);
        }
        self.files.append(at, file, content);
        Ok(DiskDone::Written)
    }

    /// The operating system has written everything up to this time to the platter without a flush. `None` if it has
    /// written nothing.
    fn written_back(&self, now: Instant) -> Option<Instant> {
        let after = self.config.write_back.filter(|_| !self.is_lying())?;
        now.0.checked_sub(u64::try_from(after.as_nanos()).ok()?).map(Instant)
    }

    /// How many more bytes fit.
    fn room(&self) -> u64 {
        if self.faults.iter().any(|f| f.fault == DiskFault::Full) {
            return 0;
        }
        self.config.capacity.map_or(u64::MAX, |capacity| capacity.saturating_sub(self.used_bytes()))
    }

    pub(super) fn used_bytes(&self) -> u64 {
        self.files.used().max(self.used_by_broker)
    }
}

/// What happens to the disk from outside.
impl Disk {
    /// The process has ended. For each file, a random number of its pending operations is still carried out, the
    /// earliest first. The next operation may be carried out in part. There are no replies, and the next process
    /// does not wait for any of this.
    ///
    /// The removal of a directory keeps its place: it comes after earlier operations there, and later ones wait for it.
    pub fn process_died(&mut self, now: Instant) {
        let mut waiting: Vec<PendingOperation> =
            std::mem::take(&mut self.waiting).into_iter().flatten().collect();
        self.due.clear();
        self.free.clear();
        self.removals.clear();
        self.files.forget_busy_dirs();
        let is_removal = |it: &PendingOperation| it.request.op == DiskOp::RemoveDir;
        let removals: Vec<(Dir, u64)> =
            waiting.iter().filter(|it| is_removal(it)).map(|it| (it.request.file.dir, it.nth)).collect();
        waiting.sort_unstable_by_key(|w| (is_removal(w), w.request.file, w.nth));
        let mut waiting = waiting.into_iter().peekable();
        while let Some(first) = waiting.next() {
            let name = first.request.file;
            let mut of_file = vec![first];
            while let Some(more) = waiting.next_if(|w| w.request.file == name) {
                of_file.push(more);
            }
            let done = self.loss.below(of_file.len() as u64 + 1) as usize;
            let torn = self.loss.chance(Ratio(1, 4));
            for (nth, operation) in of_file.into_iter().enumerate() {
                let may_begin = !removals.iter().any(|(dir, at)| *dir == name.dir && *at < operation.nth);
                let PendingOperation { file, replaces, request, .. } = operation;
                if may_begin && nth < done {
                    // There is no process left that could learn of an error.
                    let _ = self.try_carry_out(now, file, name, request.op);
                } else if may_begin && nth == done && torn {
                    self.carry_out_in_part(now, file, name, request.op);
                }
                for file in [file].into_iter().chain(replaces) {
                    self.files.set_busy(file, now);
                    self.files.release(file);
                }
            }
        }
    }

    /// The machine has lost its power. Of the bytes that were not flushed, a random part is lost. Each change of a
    /// name that was not synced is kept or lost.
    pub fn power_lost(&mut self, now: Instant) {
        self.process_died(now);
        if let Some(until) = self.written_back(now) {
            self.files.write_back_all(until);
        }
        self.files.lose_power(&mut self.loss, self.config.holes);
    }

    /// The disk was replaced by an empty one. Faults that are active stay active.
    pub fn replaced(&mut self, _now: Instant) {
        self.files = Files::default();
        self.due.clear();
        self.waiting.clear();
        self.free.clear();
        self.removals.clear();
        self.damage_later.clear();
    }

    /// Begins a fault. For `BitRot`, returns the file and the byte that it hit, or `None` if there is no such file.
    pub fn begin(&mut self, _now: Instant, id: FaultId, fault: DiskFault) -> Option<(FileName, u64)> {
        let mut rng = Rng::named(self.seed, &format!("fault/{}/{}", id.0, self.node));
        if let DiskFault::BitRot(rot) = fault {
            return self.rot(&mut rng, rot);
        }
        self.faults.retain(|other| other.id != id);
        self.faults.push(ActiveFault { id, fault, rng, is_spent: false });
        self.faults.sort_by_key(|fault| fault.id);
        None
    }

    /// Ends a fault. Returns whether it was active; `BitRot` never is, because it happens at once.
    pub fn end(&mut self, id: FaultId, now: Instant) -> bool {
        let Some(at) = self.faults.iter().position(|other| other.id == id) else { return false };
        if let DiskFault::Slow { .. } = self.faults.remove(at).fault {
            self.hurry(now);
        }
        true
    }

    /// The disk is fast again, so operations that waited for the slow disk are scheduled anew from now on.
    fn hurry(&mut self, now: Instant) {
        let mut waiting: Vec<PendingOperation> =
            std::mem::take(&mut self.waiting).into_iter().flatten().collect();
        waiting.sort_unstable_by_key(|w| w.nth);
        self.due.clear();
        self.free.clear();
        self.removals.clear();
        self.files.forget_busy_dirs();
        for PendingOperation { file, replaces, .. } in &waiting {
            replaces.iter().chain([file]).for_each(|file| self.files.set_busy(*file, now));
        }
        for waiting in waiting {
            self.line_up(now, waiting);
        }
    }

    fn fails(&mut self, kind: OpKind) -> bool {
        let mut fails = false;
        for here in &mut self.faults {
            if let DiskFault::Errors { on, chance } = here.fault
                && on == kind
            {
                fails |= here.rng.chance(chance);
            }
        }
        fails
    }

    /// Carries out a random part of an operation.
    fn carry_out_in_part(&mut self, at: Instant, file: FileId, name: FileName, op: DiskOp) {
        match op {
            DiskOp::Append(content) => {
                let part = self.loss.below(content.len().min(self.room()) + 1);
                self.files.append_part(at, file, &content, part);
            }
            DiskOp::Replace(bytes) if self.loss.chance(Ratio(1, 2)) => {
                let room = self.room().saturating_add(self.files.len(file));
                let part = self.loss.below((bytes.len() as u64).min(room) + 1);
                self.files.replace(at, file, bytes.slice(..part as usize));
            }
            DiskOp::Truncate(_) | DiskOp::Rename(_) | DiskOp::Remove | DiskOp::RemoveDir
                if self.loss.chance(Ratio(1, 2)) =>
            {
                let _ = self.carry_out(at, file, name, op);
            }
            _ => {}
        }
    }

    fn is_lying(&self) -> bool {
        self.faults.iter().any(|f| f.fault == DiskFault::LyingFlush)
    }

    fn rot(&mut self, rng: &mut Rng, rot: RotIn) -> Option<(FileName, u64)> {
        let files = self.files();
        let files: Vec<_> = files.into_iter().filter(|(name, len)| *len > 0 && rot.includes(name)).collect();
        let (name, len) = *rng.pick(&files)?;
        let at = rng.below(len);
        self.files.flip(name, at, rng.below(8) as u8);
        Some((name, at))
    }

    fn rot_read(&mut self, name: &FileName, read: Extent) -> Extent {
        if self.faults.is_empty() || read.is_empty() {
            return read;
        }
        let due = self
            .faults
            .iter_mut()
            .find(|f| matches!(f.fault, DiskFault::BitRotOfRead(rot) if !f.is_spent && rot.includes(name)));
        let Some(ActiveFault { rng, is_spent, .. }) = due else { return read };
        *is_spent = true;
        let mut rotten = read.to_bytes().to_vec();
        let at = rng.below(rotten.len() as u64) as usize;
        rotten[at] ^= 1 << rng.below(8);
        Bytes::from(rotten).into()
    }
}

fn kind_of(op: &DiskOp) -> OpKind {
    match op {
        DiskOp::Append(_)
        | DiskOp::Replace(_)
        | DiskOp::Truncate(_)
        | DiskOp::Rename(_)
        | DiskOp::Remove
        | DiskOp::RemoveDir => OpKind::Write,
        DiskOp::Flush | DiskOp::SyncDir => OpKind::Flush,
        DiskOp::Read { .. } | DiskOp::List => OpKind::Read,
    }
}

impl DiskFiles for Disk {
    fn files(&self) -> Vec<(FileName, u64)> {
        self.files.sorted()
    }

    fn read_raw(&self, file: FileName) -> Option<Bytes> {
        self.files.read_named(file)
    }
}

#[cfg(test)]
mod tests;
