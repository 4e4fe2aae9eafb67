//! Makes a disk slow: its operations are done at once, but the node learns of them late.

use std::{
    collections::{BTreeMap, VecDeque},
    fmt,
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use tokio::time::Instant;
use trial_model::{
    disk::{Dir, DiskReply},
    units::{NodeId, TopicPartition},
};

/// How soon a node notices that its disk is fast again.
const LOOK_AGAIN: Duration = Duration::from_millis(20);
/// No operation is later than this. The clock cannot represent every larger time.
const LONGEST: Duration = Duration::from_secs(365 * 86_400);

/// A slow disk. As in a simulation, the operations of one file wait for each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SlowDisk {
    /// The node with the disk.
    pub node: NodeId,
    /// Only the files of this log are slow.
    pub log: Option<TopicPartition>,
    /// How much longer each operation takes.
    pub by: Duration,
}

impl fmt::Display for SlowDisk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let what = if self.log.is_some() { "a log" } else { "the disk" };
        write!(f, "{what} of {} is slow: every operation takes {:?} longer", self.node, self.by)
    }
}

/// The slow disks of all nodes of this process, with the numbers of their faults. A disk stays slow when its node
/// restarts.
#[derive(Debug, Default)]
pub(crate) struct SlowDisks {
    has_any: AtomicBool,
    faults: Mutex<Vec<(u64, SlowDisk)>>,
}

impl SlowDisks {
    fn with<T>(&self, change: impl FnOnce(&mut Vec<(u64, SlowDisk)>) -> T) -> T {
        let mut faults = self.faults.lock().unwrap_or_else(PoisonError::into_inner);
        let outcome = change(&mut faults);
        self.has_any.store(!faults.is_empty(), Ordering::Release);
        outcome
    }

    pub(crate) fn begin(&self, number: u64, fault: SlowDisk) {
        self.with(|faults| faults.push((number, fault)));
    }

    pub(crate) fn end(&self, number: u64) {
        self.with(|faults| faults.retain(|(own, _)| *own != number));
    }

    /// Returns whether a disk was slow.
    pub(crate) fn end_all(&self) -> bool {
        !self.with(std::mem::take).is_empty()
    }

    pub(crate) fn list(&self) -> Vec<SlowDisk> {
        self.with(|faults| faults.iter().map(|(_, fault)| *fault).collect())
    }

    fn delay(&self, node: NodeId, dir: Dir) -> Duration {
        if !self.has_any.load(Ordering::Acquire) {
            return Duration::ZERO;
        }
        let hits = |it: &SlowDisk| it.node == node && it.log.is_none_or(|log| dir == Dir::Log(log));
        self.list().into_iter().filter(hits).map(|it| it.by.min(LONGEST)).sum()
    }
}

/// The results of disk operations that one node has not been told yet.
pub(crate) struct LateReplies {
    node: NodeId,
    disks: Arc<SlowDisks>,
    /// With the times when they are due. Those of one directory keep their order.
    held: BTreeMap<Dir, VecDeque<(Instant, DiskReply)>>,
}

impl LateReplies {
    pub(crate) fn new(node: NodeId, disks: Arc<SlowDisks>) -> LateReplies {
        LateReplies { node, disks, held: BTreeMap::new() }
    }

    /// Returns the result if it is not late. Otherwise [`take`](LateReplies::take) returns it later.
    pub(crate) fn pass(&mut self, reply: DiskReply) -> Option<DiskReply> {
        let delay = self.disks.delay(self.node, reply.file.dir);
        if delay.is_zero() && !self.held.contains_key(&reply.file.dir) {
            return Some(reply);
        }
        let (held, now) = (self.held.entry(reply.file.dir).or_default(), Instant::now());
        let before = held.iter().rfind(|(_, earlier)| earlier.file == reply.file);
        let begins = before.map_or(now, |(due, _)| (*due).clamp(now, now + LONGEST));
        held.push_back((begins + delay, reply));
        None
    }

    /// The next result that is due, or whose disk is fast again.
    pub(crate) fn take(&mut self) -> Option<DiskReply> {
        let is_due =
            |dir: Dir, due: Instant| due <= Instant::now() || self.disks.delay(self.node, dir).is_zero();
        let dir = *self.held.iter().find(|(dir, held)| is_due(**dir, held[0].0))?.0;
        let held = self.held.get_mut(&dir)?;
        let (_, reply) = held.pop_front()?;
        if held.is_empty() {
            self.held.remove(&dir);
        }
        Some(reply)
    }

    /// When [`take`](LateReplies::take) should be called again.
    pub(crate) fn next_look(&self) -> Option<Instant> {
        let due = self.held.values().map(|held| held[0].0).min()?;
        Some(due.min(Instant::now() + LOOK_AGAIN))
    }
}
