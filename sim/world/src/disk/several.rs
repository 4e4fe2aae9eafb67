//! All disks of a node. A broker with several log directories has one for each (KIP-112).
//!
//! A [`Disk`] does not know its number: it is taken off each request, and put on each reply.

use trial_model::{
    disk::{DiskId, DiskReply, DiskRequest, FileName},
    rng::Rng,
    time::Instant,
};

use super::{DamagedAt, Disk, DiskFault, DiskUsage, FileDamage};
use crate::network::FaultId;

/// The disks of one node.
#[derive(Clone, Debug)]
pub struct Disks {
    /// The disk with the metadata log.
    pub first: Disk,
    /// The others, in the order of their numbers.
    pub others: Vec<Disk>,
    /// Their usage so far, if the run keeps a timeline.
    pub usage: Option<Box<DiskUsage>>,
}

/// The seed of the disk at `index` of `others`.
fn seed_of_other(seed: u64, index: usize) -> u64 {
    Rng::named(seed, &format!("disks/{index}")).next_u64()
}

impl Disks {
    /// `count` disks like the empty disk `first`.
    pub fn like(first: Disk, count: usize) -> Disks {
        let other = |index| Disk::new(seed_of_other(first.seed, index), first.node, first.config);
        Disks { others: (0..count.saturating_sub(1)).map(other).collect(), first, usage: None }
    }

    /// One disk. The first one if there is no such disk.
    pub fn one(&mut self, disk: DiskId) -> &mut Disk {
        disk.index().checked_sub(1).and_then(|index| self.others.get_mut(index)).unwrap_or(&mut self.first)
    }

    /// All disks, in order.
    pub fn each(&mut self) -> impl Iterator<Item = &mut Disk> {
        [&mut self.first].into_iter().chain(&mut self.others)
    }

    /// See [`Disk::reseed`].
    pub fn reseed(&mut self, seed: u64) {
        self.first.reseed(seed);
        self.others.iter_mut().enumerate().for_each(|(index, it)| it.reseed(seed_of_other(seed, index)));
    }

    /// See [`Disk::perform`].
    #[inline]
    pub fn perform(&mut self, now: Instant, work: impl IntoIterator<Item = DiskRequest>) {
        for mut request in work {
            let disk = std::mem::take(&mut request.file.disk);
            self.one(disk).ask(now, request);
        }
    }

    /// See [`Disk::next_due`].
    #[inline]
    pub fn next_due(&self) -> Option<Instant> {
        if self.others.is_empty() {
            return self.first.next_due();
        }
        self.others.iter().chain([&self.first]).filter_map(Disk::next_due).min()
    }

    /// See [`Disk::advance`].
    #[inline]
    pub fn advance(&mut self, now: Instant, replies: &mut Vec<(Instant, DiskReply)>) {
        self.first.advance(now, replies);
        for (id, disk) in (1..).map(DiskId).zip(&mut self.others) {
            let before = replies.len();
            disk.advance(now, replies);
            replies[before..].iter_mut().for_each(|(_, reply)| reply.file.disk = id);
        }
        self.note_usage(now);
    }

    /// Takes a sample for `usage`.
    #[inline]
    pub(crate) fn note_usage(&mut self, now: Instant) {
        if let Some(usage) = &mut self.usage {
            usage.capacity = self.first.config.capacity;
            usage.note(
                now,
                self.others.iter().map(|it| it.files.used()).fold(self.first.files.used(), u64::max),
            );
        }
    }

    /// The disks in the order in which a fault looks for its one file.
    fn in_turn(&self, id: FaultId) -> impl Iterator<Item = DiskId> + use<> {
        let count = self.others.len() as u32 + 1;
        let start = Rng::named(self.first.seed, &format!("fault/{}/disk", id.0)).below(count.into()) as u32;
        (0..count).map(move |nth| DiskId(((start + nth) % count) as u8))
    }

    /// Begins a fault on all disks. Bit rot hits one file of one disk: see [`Disk::begin`].
    pub fn begin(&mut self, now: Instant, id: FaultId, fault: DiskFault) -> Option<(FileName, u64)> {
        self.in_turn(id)
            .find_map(|disk| self.one(disk).begin(now, id, fault).map(|(file, at)| (file.on(disk), at)))
    }

    /// Damages a file on one disk that has such a file: see [`Disk::damage`].
    pub fn damage(&mut self, id: FaultId, wanted: FileDamage, is_running: bool) -> Option<DamagedAt> {
        let mut in_turn = self.in_turn(id);
        let has_it = |disk: &DiskId| {
            self.others.is_empty() || self.one(*disk).clone().damage(id, wanted, false).is_some()
        };
        let disk = in_turn.find(has_it).unwrap_or_default();
        self.one(disk).damage(id, wanted, is_running).map(|(file, at, done)| (file.on(disk), at, done))
    }

    /// Removes the checkpoints that a broker cannot read.
    pub fn remove_unreadable(&mut self) -> Vec<DamagedAt> {
        let of = |(id, disk): (DiskId, &mut Disk)| {
            super::damage::remove_unreadable(&mut disk.files)
                .into_iter()
                .map(move |(file, at, done)| (file.on(id), at, done))
        };
        (0..).map(DiskId).zip(self.each()).flat_map(of).collect()
    }

    /// See [`Disk::damage_closed_files`].
    pub fn damage_closed_files(&mut self) -> Vec<DamagedAt> {
        let of = |(id, disk): (DiskId, &mut Disk)| {
            disk.damage_closed_files().into_iter().map(move |(file, at, done)| (file.on(id), at, done))
        };
        (0..).map(DiskId).zip(self.each()).flat_map(of).collect()
    }
}
