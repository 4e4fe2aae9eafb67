//! The files of an image while it is unpacked.
//!
//! Names, links and owners are in memory, and each content is a real file with a number as its name. No symlink of the
//! image becomes a real one. So no entry can lead out of the cache, and no root is needed.

use std::{
    collections::BTreeMap,
    ffi::{OsStr, OsString},
    fs::File,
    io::{self, BufWriter, Read, Write},
    os::unix::{ffi::OsStrExt, fs::OpenOptionsExt},
    path::{Path, PathBuf},
};

use super::fail;

pub const S_IFMT: u32 = 0o170_000;
pub const S_IFIFO: u32 = 0o10_000;
pub const S_IFDIR: u32 = 0o40_000;
pub const S_IFREG: u32 = 0o100_000;
pub const S_IFLNK: u32 = 0o120_000;
/// 1 January 2025, for a file without a time.
pub const LONG_AGO: u64 = 1_735_689_600;
/// The limits count all layers together.
pub const MOST_BYTES: u64 = 32 << 30;
const MOST_FILES: usize = 2_000_000;
const MAXSYMLINKS: u32 = 40;
const NAME_MAX: usize = 255;
const PATH_MAX: usize = 4096;

#[derive(Clone, Default)]
pub struct TreeNode {
    pub mode: u32,
    pub owner: u32,
    pub group: u32,
    pub mtime: u64,
    pub size: u64,
    /// The target of a symlink, or the real file with the content.
    pub target: PathBuf,
    pub children: BTreeMap<OsString, usize>,
    /// The last layer that has had it, or something below it.
    pub layer: usize,
}

pub struct Tree {
    /// The first is the root.
    pub nodes: Vec<TreeNode>,
    scratch: PathBuf,
    layer: usize,
    bytes: u64,
}

pub fn check_limits(files: usize, bytes: u64) -> io::Result<()> {
    match (files > MOST_FILES, bytes > MOST_BYTES) {
        (true, _) => fail(format!("an image may have at most {MOST_FILES} files")),
        (_, true) => fail(format!("an image may have at most {} GiB", MOST_BYTES >> 30)),
        _ => Ok(()),
    }
}

impl TreeNode {
    fn directory() -> TreeNode {
        TreeNode { mode: S_IFDIR | 0o755, mtime: LONG_AGO, ..TreeNode::default() }
    }

    pub fn kind(&self) -> u32 {
        self.mode & S_IFMT
    }
}

impl Tree {
    /// Contents go to the directory `scratch`.
    pub fn new(scratch: &Path) -> Tree {
        Tree { nodes: vec![TreeNode::directory()], scratch: scratch.into(), layer: 0, bytes: 0 }
    }

    pub fn begin_layer(&mut self) {
        self.layer += 1;
    }

    /// Adds or replaces a file. A directory that replaces another keeps its entries.
    pub fn add(&mut self, path: &Path, mut node: TreeNode, content: &mut dyn Read) -> io::Result<()> {
        match node.kind() {
            S_IFREG => {
                self.bytes = self.bytes.saturating_add(node.size);
                check_limits(0, self.bytes)?;
                node.target = self.scratch.join(self.nodes.len().to_string());
                let file = File::options().write(true).create_new(true).mode(0o444).open(&node.target)?;
                let mut file = BufWriter::with_capacity(1 << 16, file);
                if io::copy(&mut content.take(node.size), &mut file)? < node.size {
                    return fail("the file is truncated");
                }
                file.flush()?;
            }
            S_IFLNK if (1..PATH_MAX).contains(&node.target.as_os_str().len()) => node.mode |= 0o777,
            S_IFLNK => return fail("the target of the symlink is empty or too long"),
            _ => node.target = PathBuf::new(),
        }
        self.put(path, node)
    }

    /// A hard link becomes a file with the same content.
    pub fn link(&mut self, path: &Path, target: &Path) -> io::Result<()> {
        let directory = self.parent_of(target, false)?;
        let known =
            directory.zip(target.file_name()).and_then(|(it, name)| self.nodes[it].children.get(name));
        match known.map(|it| &self.nodes[*it]).filter(|it| it.kind() != S_IFDIR).cloned() {
            Some(node) => self.put(path, node),
            None => fail("the target of the hard link is no file of the image"),
        }
    }

    /// Removes what lower layers have beside `marker`: one name, or everything.
    pub fn white_out(&mut self, marker: &Path, name: Option<&OsStr>) -> io::Result<()> {
        let Some(directory) = self.parent_of(marker, name.is_none())? else { return Ok(()) };
        let entries_of = |it: usize, tree: &Tree| {
            Vec::from_iter(tree.nodes[it].children.keys().map(|name| (it, name.clone())))
        };
        let mut left =
            name.map_or_else(|| entries_of(directory, self), |it| vec![(directory, it.to_owned())]);
        while let Some((directory, name)) = left.pop() {
            match self.nodes[directory].children.get(&name) {
                Some(&it) if self.nodes[it].layer == self.layer => left.extend(entries_of(it, self)),
                _ => _ = self.nodes[directory].children.remove(&name),
            }
        }
        Ok(())
    }

    fn put(&mut self, path: &Path, node: TreeNode) -> io::Result<()> {
        let Some(directory) = self.parent_of(path, true)? else { return fail("its parent is no directory") };
        // Docker ignores an entry for the root, too.
        let Some(name) = path.file_name() else { return Ok(()) };
        let known = self.nodes[directory].children.get(name).copied().filter(|_| node.kind() == S_IFDIR);
        let children = known.map(|it| std::mem::take(&mut self.nodes[it].children)).unwrap_or_default();
        self.attach(directory, name, TreeNode { children, ..node }).map(drop)
    }

    fn attach(&mut self, directory: usize, name: &OsStr, node: TreeNode) -> io::Result<usize> {
        let number = self.nodes.len();
        check_limits(number, 0)?;
        if name.len() > NAME_MAX || name.as_bytes().contains(&0) {
            return fail("Linux allows no such name");
        }
        self.nodes.push(TreeNode { layer: self.layer, ..node });
        self.nodes[directory].children.insert(name.into(), number);
        Ok(number)
    }

    /// The directory of a path. Symlinks resolve as after `chroot`. `creates` makes it a part of this layer.
    fn parent_of(&mut self, path: &Path, creates: bool) -> io::Result<Option<usize>> {
        let mut left: Vec<OsString> = path.iter().rev().skip(1).map(OsString::from).collect();
        let (mut passed, mut links) = (Vec::new(), 0);
        while let Some(name) = left.pop() {
            let directory = passed.last().copied().unwrap_or(0);
            match (name.as_bytes(), self.nodes[directory].children.get(&name).copied()) {
                (b".", _) => {}
                (b"/", _) => passed.clear(),
                (b"..", _) => _ = passed.pop(),
                (_, None) if creates => passed.push(self.attach(directory, &name, TreeNode::directory())?),
                (_, Some(it)) if self.nodes[it].kind() == S_IFDIR => passed.push(it),
                (_, Some(it)) if self.nodes[it].kind() == S_IFLNK && links < MAXSYMLINKS => {
                    left.extend(self.nodes[it].target.iter().rev().map(OsString::from));
                    links += 1;
                }
                _ => return Ok(None),
            }
        }
        if creates {
            passed.iter().for_each(|it| self.nodes[*it].layer = self.layer);
        }
        Ok(Some(passed.last().copied().unwrap_or(0)))
    }
}
