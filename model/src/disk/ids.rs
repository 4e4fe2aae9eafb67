//! The disks of a broker with several log directories (KIP-112). Each directory stands on a disk of its own.

use core::{
    fmt,
    hash::{Hash, Hasher},
};

use serde::{Deserialize, Serialize};

/// One disk of a node, counted from zero. The first one has the metadata log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct DiskId(pub u8);

impl DiskId {
    /// The only disk of most nodes.
    pub const FIRST: DiskId = DiskId(0);
    /// How many disks a node can have.
    pub const MOST: usize = 32;

    /// Whether this is [`DiskId::FIRST`].
    pub const fn is_first(&self) -> bool {
        self.0 == 0
    }

    /// The position in a list of all disks.
    pub const fn index(self) -> usize {
        self.0 as usize
    }
}

/// The first disk adds nothing to a hash, so that a run with one disk a node keeps its digest.
impl Hash for DiskId {
    fn hash<H: Hasher>(&self, state: &mut H) {
        if !self.is_first() {
            self.0.hash(state);
        }
    }
}

/// `disk-2`, counted from one.
impl fmt::Display for DiskId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "disk-{}", self.index() + 1)
    }
}

/// Some disks of a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct DiskSet(u32);

impl DiskSet {
    fn bit(disk: DiskId) -> u32 {
        1u32.checked_shl(disk.0.into()).unwrap_or(0)
    }

    /// Whether the set has no disk.
    pub fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// Whether the set has this disk.
    pub fn contains(self, disk: DiskId) -> bool {
        self.0 & DiskSet::bit(disk) != 0
    }

    /// These disks and `disk`.
    #[must_use]
    pub fn with(self, disk: DiskId) -> DiskSet {
        DiskSet(self.0 | DiskSet::bit(disk))
    }

    /// These disks without those of `other`.
    #[must_use]
    pub fn minus(self, other: DiskSet) -> DiskSet {
        DiskSet(self.0 & !other.0)
    }

    /// The disks in order.
    pub fn iter(self) -> impl Iterator<Item = DiskId> {
        (0..DiskId::MOST as u8).map(DiskId).filter(move |disk| self.contains(*disk))
    }
}

impl FromIterator<DiskId> for DiskSet {
    fn from_iter<I: IntoIterator<Item = DiskId>>(disks: I) -> DiskSet {
        disks.into_iter().fold(DiskSet::default(), DiskSet::with)
    }
}
