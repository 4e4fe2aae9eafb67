//! What a power loss takes back, by the rules of ext4 with its defaults.
//!
//! Names, attributes and truncations go to a journal, in their order. It is committed by a sync, after 5 s, or at any
//! earlier moment. So a power loss keeps a prefix of it. Data stays in the page cache for up to 30 s, and any part of it
//! may be written earlier. `auto_da_alloc` ties data to the journal when a file replaces another by a rename, or is
//! closed after a truncation to nothing.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::File,
    ops::Range,
};

use trial_loader::line::{DISK, FileStatus, hash_name};

use super::{
    EntryKey, FileSystem, MachineId, Result,
    dirty::Dirty,
    errno,
    inode::{Xattrs, blocks_of},
};

const COMMIT_INTERVAL: u64 = 5_000_000_000;
/// A machine writes everything back rather than keep more old blocks than these 32 MiB, as with `vm.dirty_bytes`.
const MOST_SAVED: usize = 8192;

/// A change that is not committed, with what is needed to take it back.
pub enum Record {
    Entries {
        before: Vec<(EntryKey, Option<u64>)>,
        after: Vec<(EntryKey, Option<u64>)>,
    },
    Attributes {
        status: FileStatus,
        xattrs: Xattrs,
    },
    /// The `data` that was written so far reaches the disk with this record. Then a truncation may follow.
    Content {
        inode: u64,
        data: Option<Dirty>,
        truncation: Option<Dirty>,
    },
}

impl Record {
    fn inodes(&self) -> Vec<u64> {
        match self {
            Record::Entries { before, after } => before.iter().chain(after).filter_map(|it| it.1).collect(),
            Record::Attributes { status: FileStatus { inode, .. }, .. } | Record::Content { inode, .. } => {
                vec![*inode]
            }
        }
    }
}

/// What one machine has not synced.
#[derive(Default)]
pub struct Journal {
    records: Vec<Record>,
    /// The time of the first record.
    since: u64,
    /// By inode: the data since the file's last record.
    dirty: BTreeMap<u64, Dirty>,
    /// No entry of `dirty` is older.
    oldest: u64,
    /// The files that may change without a call.
    mapped: BTreeSet<u64>,
    /// The blocks that were saved since they were last counted.
    newly_saved: usize,
}

impl Journal {
    pub fn forget(&mut self, inode: u64) {
        self.dirty.remove(&inode);
        self.mapped.remove(&inode);
    }

    fn saved_blocks(&self) -> usize {
        let of_records = self.records.iter().filter_map(|it| match it {
            Record::Content { data, truncation, .. } => Some(data.iter().chain(truncation)),
            _ => None,
        });
        of_records.flatten().chain(self.dirty.values()).map(Dirty::saved_blocks).sum()
    }
}

impl FileSystem {
    fn journal(&mut self) -> &mut Journal {
        self.journals.entry(self.caller.machine).or_default()
    }

    fn is_journaled(&self, inode: u64) -> bool {
        self.caller.may_lose_power && self.inode(inode).status.device == DISK
    }

    /// Adds a change on the file system of `inode`.
    pub(super) fn record(&mut self, inode: u64, record: Record) {
        if self.is_journaled(inode) {
            record.inodes().into_iter().for_each(|it| self.inode_mut(it).references += 1);
            if self.journal().records.is_empty() {
                self.journal().since = self.caller.now;
            }
            self.journal().records.push(record);
        }
    }

    pub(super) fn commit(&mut self, machine: MachineId) {
        let records = self.journals.get_mut(&machine).map(|it| std::mem::take(&mut it.records));
        records.iter().flatten().flat_map(Record::inodes).for_each(|inode| self.release(inode));
    }

    /// When the caller's kernel next has something to write back.
    pub fn next_write_back(&self) -> Option<u64> {
        let journal = self.journals.get(&self.caller.machine)?;
        let commit = journal.since.saturating_add(COMMIT_INTERVAL.min(self.write_back));
        let all = [
            (journal.newly_saved > MOST_SAVED / 4).then_some(0),
            (!journal.records.is_empty()).then_some(commit),
            (!journal.dirty.is_empty()).then_some(journal.oldest.saturating_add(self.write_back)),
        ];
        all.into_iter().flatten().min()
    }

    /// Does what the caller's kernel has done by itself until now.
    pub fn write_back_what_is_due(&mut self) {
        let (now, write_back) = (self.caller.now, self.write_back);
        let Some(journal) = self.journals.get_mut(&self.caller.machine) else { return };
        let is_too_much = journal.newly_saved > MOST_SAVED / 4 && {
            journal.newly_saved = 0;
            journal.saved_blocks() > MOST_SAVED
        };
        if is_too_much {
            // Mapped files would fill the memory again.
            journal
                .mapped
                .retain(|inode| journal.dirty.get(inode).is_none_or(|it| it.saved_blocks() < MOST_SAVED / 8));
            return self.write_back_all();
        }
        if now.saturating_sub(journal.since) >= COMMIT_INTERVAL.min(write_back) {
            self.commit(self.caller.machine);
        }
        let journal = self.journal();
        if now.saturating_sub(journal.oldest) >= write_back {
            // The flusher takes the files that are nearly due, too.
            let due = journal
                .dirty
                .extract_if(.., |_, it| now.saturating_sub(it.since) >= write_back - write_back / 30);
            let due: Vec<u64> = due.map(|it| it.0).collect();
            journal.oldest = journal.dirty.values().map(|it| it.since).min().unwrap_or(now);
            due.into_iter().for_each(|inode| _ = self.save_if_mapped(inode));
        }
    }

    pub(super) fn write_back_all(&mut self) {
        self.commit(self.caller.machine);
        self.journal().dirty.clear();
        self.journal().mapped.clone().into_iter().for_each(|inode| _ = self.save_if_mapped(inode));
    }

    /// No power loss takes back what a file has now.
    pub(super) fn make_durable(&mut self, inode: u64) {
        if let Some(writer) = self.inode_mut(inode).writer.take() {
            self.journals.entry(writer).or_default().forget(inode);
            self.commit(writer);
        }
    }

    /// Makes the caller the writer of a file. What another machine has written counts as synced.
    fn take_over(&mut self, inode: u64) {
        if self.inode(inode).writer != Some(self.caller.machine) {
            self.make_durable(inode);
            self.inode_mut(inode).writer = Some(self.caller.machine);
        }
    }

    fn dirty(&mut self, inode: u64) -> Option<&mut Dirty> {
        self.take_over(inode);
        let (status, now) = (self.inode(inode).status, self.caller.now);
        self.is_journaled(inode)
            .then(|| self.journal().dirty.entry(inode).or_insert_with(|| Dirty::new(&status, now)))
    }

    pub(super) fn note_write(&mut self, inode: u64, end: u64) {
        self.dirty(inode).into_iter().for_each(|it| it.grows_to(end));
    }

    /// Saves blocks before they are overwritten.
    pub(super) fn save(&mut self, inode: u64, blocks: Range<u64>) -> Result<()> {
        if self.dirty(inode).is_none_or(|it| it.unsaved(blocks.clone()).is_empty()) {
            return Ok(());
        }
        let file = self.open_stored(inode)?;
        let Some(dirty) = self.dirty(inode) else { return Ok(()) };
        let before = dirty.saved_blocks();
        if dirty.save(&file, blocks, MOST_SAVED).map_err(errno)? {
            let added = dirty.saved_blocks() - before;
            self.journal().newly_saved += added;
        } else {
            self.make_durable(inode);
        }
        Ok(())
    }

    pub(super) fn note_mapping(&mut self, inode: u64) -> Result<()> {
        if self.dirty(inode).is_some() {
            self.journal().mapped.insert(inode);
        }
        self.save_if_mapped(inode)
    }

    pub(super) fn save_if_mapped(&mut self, inode: u64) -> Result<()> {
        if self.journal().mapped.contains(&inode) { self.save(inode, 0..u64::MAX) } else { Ok(()) }
    }

    /// The caller's processes are gone.
    pub(super) fn end_mappings(&mut self) {
        self.journal().mapped.clear();
    }

    /// The size of a file is about to change, and it loses the bytes `lost`.
    pub(super) fn before_reshape(&mut self, inode: u64, file: &File, lost: Range<u64>) -> Result<()> {
        self.take_over(inode);
        if !self.is_journaled(inode) {
            return Ok(());
        }
        let mut truncation = Dirty::new(&self.inode(inode).status, self.caller.now);
        let blocks = blocks_of(lost.start, lost.end.saturating_sub(lost.start));
        if truncation.save(file, blocks, MOST_SAVED).map_err(errno)? {
            self.journal().newly_saved += truncation.saved_blocks();
            let data = self.journal().dirty.remove(&inode);
            self.record(inode, Record::Content { inode, data, truncation: Some(truncation) });
        } else {
            self.make_durable(inode);
        }
        Ok(())
    }

    /// `auto_da_alloc`.
    pub(super) fn flush_with_next_commit(&mut self, inode: u64) {
        if let data @ Some(_) = self.journal().dirty.remove(&inode) {
            self.record(inode, Record::Content { inode, data, truncation: None });
            let _ = self.save_if_mapped(inode);
        }
    }

    pub(super) fn sync_blocks(&mut self, inode: u64, blocks: Range<u64>) -> Result<()> {
        let FileStatus { size, device, .. } = self.inode(inode).status;
        if device != DISK {
            return Ok(());
        }
        // Only a journal may refer to a file that is mapped and removed.
        self.inode_mut(inode).references += 1;
        self.take_over(inode);
        self.commit(self.caller.machine);
        if blocks.start == 0 && blocks.end >= blocks_of(0, size).end {
            self.journal().dirty.remove(&inode);
        } else if let Some(dirty) = self.journal().dirty.get_mut(&inode) {
            dirty.clean(blocks, size);
        }
        let saved = self.save_if_mapped(inode);
        self.release(inode);
        saved
    }

    /// Leaves the caller's files in one of the states that ext4 allows.
    pub fn lose_power(&mut self, seed: u64) {
        self.write_back_what_is_due();
        // Another machine goes on with these files. Neither its mapped memory nor their names may go back.
        let shared = self.descriptions.written_by_others(self.caller.machine);
        for &inode in &shared {
            let it = self.inode(inode);
            if it.writer == Some(self.caller.machine) && it.mapped.count() > 0 {
                self.make_durable(inode);
            }
        }
        let Some(Journal { records, mut dirty, .. }) = self.journals.remove(&self.caller.machine) else {
            return;
        };
        let held: Vec<u64> = records.iter().flat_map(Record::inodes).collect();
        let committed = match hash_name(seed, b"journal") % 4 {
            0 => 0,
            1 => records.len(),
            _ => hash_name(seed, b"prefix") as usize % (records.len() + 1),
        };
        for record in records.into_iter().skip(committed).rev() {
            match record {
                // Another machine has built on this change. So it was committed, with all before it.
                Record::Entries { before, after } if !self.can_take_back(&before, &after, &shared) => break,
                Record::Entries { before, .. } => drop(self.set_entries(&before)),
                Record::Attributes {
                    status: FileStatus { inode, mode, owner, group, atime, mtime, .. },
                    xattrs,
                } => {
                    let it = self.inode_mut(inode);
                    (it.status, it.xattrs) =
                        (FileStatus { mode, owner, group, atime, mtime, ..it.status }, xattrs);
                }
                Record::Content { inode, data, truncation } => {
                    for lost in dirty.remove(&inode).into_iter().chain(truncation) {
                        let _ =
                            self.open_stored(inode).map(|file| lost.lose_all(&file, self.inode_mut(inode)));
                    }
                    dirty.extend(data.map(|it| (inode, it)));
                }
            }
        }
        held.into_iter().for_each(|inode| self.release(inode));
        for (inode, data) in dirty {
            let seed = hash_name(seed, &inode.to_le_bytes());
            let _ = self
                .known(inode)
                .and_then(|it| self.open_stored(it))
                .map(|file| data.lose_some(&file, self.inode_mut(inode), seed));
        }
        self.generation += 1;
    }

    fn can_take_back(
        &self,
        before: &[(EntryKey, Option<u64>)],
        after: &[(EntryKey, Option<u64>)],
        shared: &BTreeSet<u64>,
    ) -> bool {
        let is_as_left = |(entry, inode): &(EntryKey, Option<u64>)| {
            let may_go = |inode: u64| {
                self.inode(inode).entries.is_empty() && !shared.contains(&inode)
                    || before.iter().any(|it| it.1 == Some(inode))
            };
            self.entry(entry) == *inode && self.inode(entry.0).status.links > 0 && inode.is_none_or(may_go)
        };
        after.iter().all(is_as_left)
            && before.iter().all(|(entry, inode)| inode.is_none_or(|it| !self.is_within(entry.0, it)))
    }
}
