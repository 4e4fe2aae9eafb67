//! Applies the tar archive of a layer, with its whiteouts, as the OCI image specification says.

use std::{
    cell::Cell,
    ffi::OsStr,
    io::{self, Read},
    os::unix::ffi::OsStrExt,
    path::Path,
};

use ring::digest::{Context, SHA256};
use tar::{Archive, Entry, EntryType};

use super::{
    about,
    bundle::{LARGEST_METADATA, normalized},
    fail, hex,
    tree::{S_IFDIR, S_IFIFO, S_IFLNK, S_IFREG, Tree, TreeNode, check_limits},
};

/// Hashes what is read.
pub struct Hashing<'a, R>(pub R, pub &'a mut Context);

impl<R: Read> Read for Hashing<'_, R> {
    fn read(&mut self, to: &mut [u8]) -> io::Result<usize> {
        self.0.read(to).inspect(|length| self.1.update(&to[..*length]))
    }
}

/// Fails when its allowance is used up. `tar` keeps extended headers in memory, whatever their size.
pub struct Limited<'a>(&'a mut dyn Read, &'a Cell<u64>);

impl Read for Limited<'_> {
    fn read(&mut self, to: &mut [u8]) -> io::Result<usize> {
        let length = self.0.read(to)?;
        let Some(left) = self.1.get().checked_sub(length as u64) else {
            return fail("a header is too large");
        };
        self.1.set(left);
        Ok(length)
    }
}

/// Gives `take` each entry of a tar archive, with its normalized path.
pub fn each_entry(
    from: &mut dyn Read,
    mut take: impl FnMut(&Path, &mut Entry<'_, Limited<'_>>) -> io::Result<()>,
) -> io::Result<()> {
    let (allowance, mut bytes) = (Cell::new(LARGEST_METADATA), 0_u64);
    for (nth, entry) in Archive::new(Limited(from, &allowance)).entries()?.enumerate() {
        let mut entry = entry.or_else(|why| {
            // The error may quote the bytes of a header.
            let why =
                Some(why.to_string()).filter(|it| it.chars().all(|it| it == ' ' || it.is_ascii_graphic()));
            fail(format!(
                "it is no complete tar archive{}",
                why.map_or(String::new(), |it| format!(" ({it:.60})"))
            ))
        })?;
        bytes = bytes.saturating_add(entry.size());
        check_limits(nth, bytes)?;
        allowance.set(u64::MAX);
        let path = entry.path()?.into_owned();
        normalized(&path).and_then(|it| take(&it, &mut entry)).map_err(about(&path))?;
        io::copy(&mut entry, &mut io::sink())?;
        allowance.set(LARGEST_METADATA);
    }
    Ok(())
}

/// Returns the hash of the archive.
pub fn apply(archive: impl Read, tree: &mut Tree) -> io::Result<String> {
    let mut hash = Context::new(&SHA256);
    let mut archive = Hashing(archive, &mut hash);
    tree.begin_layer();
    // umoci may end a layer right after its last file. The hash tells that from a truncation.
    let mut padded = (&mut archive).chain(&[0; 1024][..]);
    each_entry(&mut padded, |path, entry| apply_entry(path, entry, tree))?;
    io::copy(&mut archive.take(LARGEST_METADATA), &mut io::sink())?;
    Ok(hex(hash.finish()))
}

fn apply_entry(path: &Path, entry: &mut Entry<'_, Limited<'_>>, tree: &mut Tree) -> io::Result<()> {
    if let Some(name) = path.file_name().and_then(|it| it.as_bytes().strip_prefix(b".wh.")) {
        return tree.white_out(path, (name != b".wh..opq").then(|| OsStr::from_bytes(name)));
    }
    let (header, target) = (entry.header(), entry.link_name()?.unwrap_or_default().into_owned());
    let kind = match header.entry_type() {
        EntryType::Regular | EntryType::Continuous | EntryType::GNUSparse => S_IFREG,
        EntryType::Directory => S_IFDIR,
        EntryType::Symlink => S_IFLNK,
        EntryType::Fifo => S_IFIFO,
        EntryType::Link => return tree.link(path, &normalized(&target)?),
        // The machine has its own devices.
        _ => return Ok(()),
    };
    let node = TreeNode {
        mode: kind | header.mode()? & 0o7777,
        // Some writers leave these fields empty.
        owner: header.uid().unwrap_or(0) as u32,
        group: header.gid().unwrap_or(0) as u32,
        mtime: header.mtime().unwrap_or(0),
        size: entry.size(),
        target,
        ..TreeNode::default()
    };
    tree.add(path, node, entry)
}
