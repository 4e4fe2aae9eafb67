//! Shows programs their trust stores with one more authority. The real files stay as they are.

use std::{collections::BTreeSet, fs};

use super::{FileSystem, inode::blocks_of};

/// A larger file is no trust store.
const LARGEST: u64 = 4 << 20;

/// Knows the formats of trust stores, and the authority.
pub trait TrustStores: Send {
    /// Whether a file with this name may be one.
    fn may_be_one(&self, name: &str) -> bool;

    /// The content that programs see, if the file is one.
    fn extended(&self, name: &str, content: &[u8]) -> Option<Vec<u8>>;
}

#[derive(Default)]
pub struct Trust {
    pub stores: Option<Box<dyn TrustStores>>,
    /// The directories that were searched for trust stores.
    searched: BTreeSet<u64>,
    /// The files that have got the authority.
    pub(super) extended: BTreeSet<u64>,
}

impl FileSystem {
    /// Ends the shortcut to a directory that may have a trust store, so that the simulator looks it up.
    pub(super) fn search_for_trust_stores(&mut self, directory: u64) {
        if let Some(stores) = &self.trust.stores
            && self.trust.searched.insert(directory)
            && let Ok(entries) = self.list_lower(directory)
            && entries.iter().any(|(name, _)| stores.may_be_one(&String::from_utf8_lossy(name)))
        {
            self.diverge(directory);
        }
    }

    /// Takes a file from before the run that has just got its inode.
    pub(super) fn extend_trust_store(&mut self, inode: u64, name: &[u8]) {
        let Some(stores) = &self.trust.stores else { return };
        let (it, name) = (self.inode(inode), String::from_utf8_lossy(name));
        if it.is_regular()
            && !it.is_stored
            && it.status.size <= LARGEST
            && stores.may_be_one(&name)
            && let Some(content) = fs::read(self.real(inode)).ok().and_then(|it| stores.extended(&name, &it))
            && fs::write(self.stored(inode), &content).is_ok()
        {
            let it = self.inode_mut(inode);
            (it.is_stored, it.status.size) = (true, content.len() as u64);
            it.fill(blocks_of(0, it.status.size));
            self.trust.extended.insert(inode);
        }
    }
}
