//! The real paths on which a run depends, besides the files that it has read.

use std::{
    collections::BTreeSet,
    io,
    path::{Path, PathBuf},
};

use super::{FileSystem, as_path, volumes::io_error};

impl FileSystem {
    /// Notes that a name was looked up in a directory of the user, whether it is there or not. `*` stands for all names,
    /// and `*.jar` for those with that ending. Of a directory of the system, only such lists count.
    pub(super) fn note_sought(&mut self, directory: u64, name: &[u8]) {
        if let Some(lower) = &self.inodes[&directory].lower
            && (lower.is_users || lower.in_image.is_none() && name.starts_with(b"*"))
            && !matches!(name, b"." | b"..")
        {
            let (_, names) =
                self.sought.entry(directory).or_insert_with(|| (lower.real.clone(), BTreeSet::new()));
            if !names.contains(name) {
                names.insert(name.into());
            }
        }
    }

    /// Those names as real paths, and the real symlinks that were met.
    pub fn paths_sought(&self) -> impl Iterator<Item = PathBuf> {
        let names =
            self.sought.values().flat_map(|(real, names)| names.iter().map(|it| real.join(as_path(it))));
        let links =
            self.inodes.values().filter(|it| !it.target.is_empty()).filter_map(|it| it.lower.as_ref());
        names.chain(links.filter(|it| !it.is_users && it.in_image.is_none()).map(|it| it.real.clone()))
    }

    /// The real place of a regular file from before the run, while it is unchanged.
    pub fn original_at(&mut self, path: &Path) -> Option<PathBuf> {
        let (real, inode) = (self.content_at(path).ok()?, self.inode_at(0, path).ok()?);
        let it = self.inode(inode);
        (it.lower.is_some() && !it.is_stored).then_some(real)
    }

    pub fn is_directory_at(&mut self, path: &Path) -> Option<bool> {
        self.inode_at(0, path).ok().map(|it| self.inode(it).is_directory())
    }

    pub fn names_at(&mut self, path: &Path, ending: &str) -> io::Result<Vec<String>> {
        let directory = self.inode_at(0, path)?;
        self.note_sought(directory, format!("*{ending}").as_bytes());
        let names =
            self.list(directory).map_err(io_error)?.into_iter().flat_map(|it| String::from_utf8(it.name));
        Ok(Vec::from_iter(names.filter(|it| it.ends_with(ending)).collect::<BTreeSet<String>>()))
    }
}
