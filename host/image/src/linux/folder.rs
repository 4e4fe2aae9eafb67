//! A folder with a root file system, as an image with one layer and an empty config.

use std::{
    fs::{self, File, Metadata},
    io,
    os::unix::{ffi::OsStrExt, fs::MetadataExt},
    path::{Path, PathBuf},
};

use ring::digest::{Context, SHA256};

use super::{
    about, hex,
    layer::Hashing,
    source::version_of,
    tree::{LONG_AGO, Tree, TreeNode, check_limits},
};

/// The machine has its own.
const LEFT_OUT: [&str; 3] = ["dev", "proc", "sys"];

pub struct RootFolder {
    path: PathBuf,
    /// With paths from the folder.
    files: Vec<(PathBuf, Metadata)>,
}

impl RootFolder {
    pub fn scan(path: &Path) -> io::Result<RootFolder> {
        let (mut files, mut left) = (Vec::new(), vec![PathBuf::new()]);
        while let Some(directory) = left.pop() {
            let is_root = directory.as_os_str().is_empty();
            for entry in fs::read_dir(path.join(&directory)).map_err(about(&directory))? {
                let entry = entry?;
                let (file, it) = (directory.join(entry.file_name()), entry.metadata()?);
                if it.is_dir() && !(is_root && LEFT_OUT.iter().any(|it| file == Path::new(it))) {
                    left.push(file.clone());
                }
                files.push((file, it));
            }
            check_limits(files.len(), 0)?;
        }
        Ok(RootFolder { path: path.into(), files })
    }

    /// Bytes that change whenever a file does.
    pub fn version(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        for (file, it) in &self.files {
            bytes.extend_from_slice(file.as_os_str().as_bytes());
            bytes.extend_from_slice(&version_of(it));
        }
        bytes
    }

    /// Returns a config with the hash of the files. The owner of the folder counts as root.
    pub fn unpack(mut self, tree: &mut Tree) -> io::Result<Vec<u8>> {
        let (top, mut hash) = (self.path.metadata()?, Context::new(&SHA256));
        self.files.sort_by(|one, other| one.0.cmp(&other.0));
        for (file, it) in self.files.iter().filter(|(_, it)| it.is_file() || it.is_dir() || it.is_symlink()) {
            let real = self.path.join(file);
            let node = TreeNode {
                mode: it.mode(),
                owner: if it.uid() == top.uid() { 0 } else { it.uid() },
                group: if it.gid() == top.gid() { 0 } else { it.gid() },
                // Python compares this time with that in its cache.
                mtime: if file.extension().is_some_and(|it| it == "py") {
                    it.mtime() as u64
                } else {
                    LONG_AGO
                },
                size: if it.is_file() { it.len() } else { 0 },
                target: if it.is_symlink() { real.read_link()? } else { PathBuf::new() },
                ..TreeNode::default()
            };
            let numbers =
                format!("{} {} {} {} {}\0", node.mode, node.owner, node.group, node.mtime, node.size);
            hash.update(
                &[file.as_os_str().as_bytes(), node.target.as_os_str().as_bytes(), numbers.as_bytes()]
                    .join(&0),
            );
            let added = match it.is_file() {
                true => File::open(real).and_then(|it| tree.add(file, node, &mut Hashing(it, &mut hash))),
                false => tree.add(file, node, &mut io::empty()),
            };
            added.map_err(about(file))?;
        }
        Ok(format!(r#"{{"folder":"{}"}}"#, hex(hash.finish())).into())
    }
}
