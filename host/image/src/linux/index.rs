//! The names and attributes of an unpacked image, in a form that needs no parsing.
//!
//! The index has the offset of its texts, one row of numbers for each file, and the texts. The root is the first row.
//! The entries of a directory are adjacent, and sorted by name.

use std::{
    collections::VecDeque,
    ffi::OsStr,
    fs, io,
    ops::Range,
    os::unix::{ffi::OsStrExt, fs::symlink},
    path::{Path, PathBuf},
};

use super::{
    Image, about,
    tree::{S_IFDIR, S_IFLNK, S_IFREG, Tree, TreeNode},
};

/// A text or a list of entries ends where the next column says.
#[derive(Clone, Copy)]
enum Column {
    Mode,
    Owner,
    Group,
    Mtime,
    Size,
    Name,
    Target,
    TargetEnd,
    Entries,
    EntriesEnd,
}
const COLUMNS: usize = Column::EntriesEnd as usize + 1;

/// A file of an image.
pub struct ImageFile<'a> {
    /// Its name in its directory.
    pub name: &'a [u8],
    /// Its type and its permissions.
    pub mode: u32,
    /// Its user id.
    pub owner: u32,
    /// Its group id.
    pub group: u32,
    /// Seconds since 1970.
    pub mtime: u64,
    /// The size of a regular file.
    pub size: u64,
    /// The target of a symlink.
    pub target: &'a [u8],
}

fn attributes(contents: &Path, directory: usize) -> PathBuf {
    contents.with_file_name("attributes").join(directory.to_string())
}

/// Creates [`Image::contents`] and [`Image::attributes`], and returns the index.
pub fn write(tree: &Tree, contents: &Path) -> io::Result<Vec<u8>> {
    let (mut rows, mut texts, mut count) = (Vec::new(), Vec::new(), 1);
    let mut left = VecDeque::from([(&tree.nodes[0], OsStr::new(""), contents.to_owned())]);
    while let Some((it, name, real)) = left.pop_front() {
        let start = texts.len();
        texts.extend_from_slice(name.as_bytes());
        match it.kind() {
            S_IFDIR => {
                let place = attributes(contents, rows.len() / 8 / COLUMNS);
                fs::create_dir(&real).and(fs::create_dir_all(&place)).map_err(about(name))?;
                for (name, child) in &it.children {
                    let TreeNode { mode, owner, group, mtime, size, .. } = tree.nodes[*child];
                    symlink(format!("{mode} {owner} {group} {mtime} {size}"), place.join(name))?;
                }
            }
            S_IFREG => fs::hard_link(&it.target, &real).map_err(about(name))?,
            S_IFLNK => texts.extend_from_slice(it.target.as_os_str().as_bytes()),
            _ => {}
        }
        let attributes = [it.mode.into(), it.owner.into(), it.group.into(), it.mtime, it.size];
        let places = [start, start + name.len(), texts.len(), count, count + it.children.len()];
        for number in attributes.into_iter().chain(places.map(|it| it as u64)) {
            rows.extend_from_slice(&number.to_le_bytes());
        }
        count += it.children.len();
        left.extend(
            it.children.iter().map(|(name, it)| (&tree.nodes[*it], name.as_os_str(), real.join(name))),
        );
    }
    Ok([&(8 + rows.len() as u64).to_le_bytes()[..], &rows, &texts].concat())
}

impl Image {
    /// The number of the root directory.
    pub const ROOT: usize = 0;

    /// The file with this number.
    pub fn file(&self, file: usize) -> ImageFile<'_> {
        ImageFile {
            name: self.text(file, Column::Name, Column::Target),
            mode: self.cell(file, Column::Mode) as u32,
            owner: self.cell(file, Column::Owner) as u32,
            group: self.cell(file, Column::Group) as u32,
            mtime: self.cell(file, Column::Mtime) as u64,
            size: self.cell(file, Column::Size) as u64,
            target: self.text(file, Column::Target, Column::TargetEnd),
        }
    }

    /// The numbers of the files in a directory.
    pub fn entries(&self, directory: usize) -> Range<usize> {
        self.cell(directory, Column::Entries)..self.cell(directory, Column::EntriesEnd)
    }

    /// The number of one of them.
    pub fn look_up(&self, directory: usize, name: &[u8]) -> Option<usize> {
        let Range { mut start, mut end } = self.entries(directory);
        while start < end {
            let middle = start.midpoint(end);
            match self.text(middle, Column::Name, Column::Target).cmp(name) {
                std::cmp::Ordering::Less => start = middle + 1,
                std::cmp::Ordering::Equal => return Some(middle),
                std::cmp::Ordering::Greater => end = middle,
            }
        }
        None
    }

    /// A real directory with a symlink for each entry. Its text is `MODE OWNER GROUP MTIME SIZE`, in decimal. So a process
    /// without the index looks up a file in one system call.
    pub fn attributes(&self, directory: usize) -> PathBuf {
        attributes(&self.contents, directory)
    }

    /// Whether the index has the length that it says.
    pub(super) fn is_complete(&self) -> bool {
        let last = (self.number(0) / 8 / COLUMNS).checked_sub(1);
        last.and_then(|it| self.cell(it, Column::TargetEnd).checked_add(self.number(0)))
            == Some(self.index.len())
    }

    fn number(&self, nth: usize) -> usize {
        self.index.as_chunks().0.get(nth).map_or(0, |it| usize::from_le_bytes(*it))
    }

    fn cell(&self, file: usize, column: Column) -> usize {
        self.number(file.saturating_mul(COLUMNS).saturating_add(1 + column as usize))
    }

    fn text(&self, file: usize, start: Column, end: Column) -> &[u8] {
        self.index[self.number(0)..].get(self.cell(file, start)..self.cell(file, end)).unwrap_or_default()
    }
}
