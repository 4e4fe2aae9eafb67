//! The table of the program's mappings. It makes no system call.

use alloc::{collections::BTreeMap, rc::Rc};
use core::ops::Range;

use crate::abi::process::{PROT_NONE, PROT_WRITE};

#[derive(Clone, Default, PartialEq)]
pub enum Origin {
    #[default]
    Anonymous,
    Heap,
    Stack,
    /// With the path that the program sees.
    File(Rc<[u8]>),
    Segment {
        id: i32,
        key: i32,
    },
}

#[derive(Clone, Default, PartialEq)]
pub struct Mapping {
    pub origin: Origin,
    /// The address that offset 0 of its file would have. It is 0 for private anonymous memory.
    pub base: u64,
    pub protection: u64,
    pub is_shared: bool,
    pub is_locked: bool,
    /// `MADV_DONTFORK`.
    pub stays_in_parent: bool,
    /// `MADV_WIPEONFORK`.
    pub is_wiped_on_fork: bool,
    /// The NUMA policy of `mbind`.
    pub policy: i32,
}

impl Mapping {
    /// Whether `RLIMIT_DATA` counts it.
    pub fn is_data(&self) -> bool {
        self.protection & PROT_WRITE != 0 && !self.is_shared && self.origin != Origin::Stack
    }

    /// How much of it the program is told to be resident. The true size depends on the real machine.
    pub fn resident(&self, range: &Range<u64>) -> u64 {
        if self.protection == PROT_NONE { 0 } else { (range.end - range.start).min(1 << 20) }
    }
}

/// The end and the properties of each mapping, by its start. Equal neighbours are one mapping.
#[derive(Clone, Default, PartialEq)]
pub struct Mappings(BTreeMap<u64, (u64, Mapping)>);

impl Mappings {
    pub fn all(&self) -> impl Iterator<Item = (Range<u64>, &Mapping)> {
        self.within(0..u64::MAX)
    }

    pub fn at(&self, address: u64) -> Option<(Range<u64>, &Mapping)> {
        let (start, (end, it)) = self.0.range(..=address).next_back()?;
        (address < *end).then_some((*start..*end, it))
    }

    /// The mappings that overlap a range.
    pub fn within(&self, range: Range<u64>) -> impl Iterator<Item = (Range<u64>, &Mapping)> {
        let first = self.at(range.start).map_or(range.start, |it| it.0.start);
        self.0.range(first..range.end).map(|(start, (end, it))| (*start..*end, it))
    }

    /// How many bytes of a range are in mappings of a kind.
    pub fn size_within(&self, range: Range<u64>, counts: impl Fn(&Mapping) -> bool) -> u64 {
        let counted = self.within(range.clone()).filter(|it| counts(it.1));
        counted.map(|(it, _)| it.end.min(range.end) - it.start.max(range.start)).sum()
    }

    pub fn size(&self, counts: impl Fn(&Mapping) -> bool) -> u64 {
        self.size_within(0..u64::MAX, counts)
    }

    pub fn resident(&self) -> u64 {
        self.all().map(|(range, it)| it.resident(&range)).sum()
    }

    /// Where the first hole in a range begins, or the end of the range.
    pub fn mapped_until(&self, range: Range<u64>) -> u64 {
        let extend = |end, (it, _): (Range<u64>, _)| if it.start <= end { it.end } else { end };
        self.within(range.clone()).fold(range.start, extend).min(range.end)
    }

    /// The first address of a range at which `size` bytes are free.
    pub fn gap(&self, range: Range<u64>, size: u64) -> Option<u64> {
        let mut at = range.start;
        for (it, _) in self.within(range.clone()) {
            if at + size <= it.start {
                break;
            }
            at = it.end;
        }
        (at + size <= range.end).then_some(at)
    }

    pub fn insert(&mut self, range: Range<u64>, mapping: Mapping) {
        self.remove(range.clone());
        self.0.insert(range.start, (range.end, mapping));
        self.join(range.start);
        self.join(range.end);
    }

    pub fn remove(&mut self, range: Range<u64>) {
        self.split(range.start);
        self.split(range.end);
        self.0.extract_if(range, |_, _| true).for_each(drop);
    }

    pub fn change(&mut self, range: Range<u64>, change: impl Fn(&mut Mapping)) {
        self.split(range.start);
        self.split(range.end);
        let mut next = range.start;
        while let Some((&start, (end, it))) = self.0.range_mut(next..range.end).next() {
            change(it);
            next = *end;
            self.join(start);
        }
        self.join(range.end);
    }

    fn split(&mut self, at: u64) {
        if let Some((_, before)) = self.0.range_mut(..at).next_back().filter(|(_, it)| it.0 > at) {
            let after = before.clone();
            before.0 = at;
            self.0.insert(at, after);
        }
    }

    fn join(&mut self, at: u64) {
        let mut downwards = self.0.range_mut(..=at).rev();
        if let (Some((_, after)), Some((_, before))) = (downwards.next(), downwards.next())
            && before.0 == at
            && before.1 == after.1
        {
            before.0 = after.0;
            self.0.remove(&at);
        }
    }
}
