//! Lines of test histories in which operators are at work.

use trial_model::{
    disk::DiskId,
    event::{Event, MovedReplicas},
};

use super::{Bench, P, b, c, set};

impl Bench {
    /// A step of a reassignment.
    pub fn moves(&mut self, adding: &[u32], removing: &[u32]) -> &mut Self {
        let moved = MovedReplicas {
            replicas: (1..=3).map(b).collect(),
            adding: set(adding),
            removing: set(removing),
        };
        let at = self.next_record();
        self.say(c(1), Event::ReplicasMoved { partition: P, moved: Box::new(moved), at, active: true })
    }

    /// A broker has the partition on a disk.
    pub fn places(&mut self, nth: u32, disk: u8) -> &mut Self {
        self.say(b(nth), Event::LogPlaced { partition: P, disk: DiskId(disk), from: None })
    }

    /// The metadata has the replica of a broker on a disk.
    pub fn assigns(&mut self, nth: u32, disk: u8) -> &mut Self {
        let at = self.next_record();
        self.say(
            c(1),
            Event::DirectoryAssigned { partition: P, broker: b(nth), disk: DiskId(disk), at, active: true },
        )
    }

    /// The metadata has these disks of a broker.
    pub fn has_disks(&mut self, nth: u32, disks: &[u8]) -> &mut Self {
        let (disks, at) = (disks.iter().copied().map(DiskId).collect(), self.next_record());
        self.say(c(1), Event::DirectoriesOnline { broker: b(nth), disks, at, active: true })
    }

    /// A disk fails, and takes the replica with it.
    pub fn loses_dir(&mut self, nth: u32, disk: u8) -> &mut Self {
        self.say(b(nth), Event::LogDirFailed { disk: DiskId(disk) });
        self.say(b(nth), Event::ReplicaOffline { partition: P, disk: DiskId(disk) })
    }
}
