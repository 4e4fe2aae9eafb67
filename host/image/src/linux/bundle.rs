//! The files that make up a packed image: those of a directory, or the members of a tar archive.

use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, BufRead, BufReader, Read, Seek, SeekFrom},
    path::{Component, Path, PathBuf},
};

use super::{
    about, fail,
    layer::each_entry,
    tree::{MOST_BYTES, check_limits},
};

/// The most bytes of a JSON file, or of the headers of one entry.
pub const LARGEST_METADATA: u64 = 4 << 20;
const GZIP: &[u8] = b"\x1f\x8b";
const ZSTD: &[u8] = b"\x28\xb5\x2f\xfd";
const XZ: &[u8] = b"\xfd7zXZ\0";
/// The most memory for the dictionary of xz, in KiB. `xz -9` needs 65 MiB.
const XZ_MEMORY: u32 = 1 << 20;

pub enum Bundle {
    Directory(PathBuf),
    /// With the offset and the size of each member.
    Archive(PathBuf, BTreeMap<PathBuf, (u64, u64)>),
}

/// Reads gzip, zstd, xz or plain bytes.
pub fn decompressed(file: impl Read + 'static) -> io::Result<Box<dyn Read>> {
    let mut file = BufReader::with_capacity(1 << 16, file);
    Ok(match file.fill_buf()? {
        start if start.starts_with(GZIP) => Box::new(flate2::bufread::MultiGzDecoder::new(file)),
        start if start.starts_with(ZSTD) => Box::new(zstd::Decoder::with_buffer(file)?),
        start if start.starts_with(XZ) => {
            Box::new(lzma_rust2::XzReader::new_mem_limit(file, true, XZ_MEMORY))
        }
        start if is_bzip2(start) => return fail("it is compressed with bzip2; expand it with `bunzip2`"),
        _ => Box::new(file),
    })
}

/// The level stands between the two marks.
fn is_bzip2(start: &[u8]) -> bool {
    start.starts_with(b"BZh") && start.get(4..10) == Some(b"1AY&SY")
}

/// A path without `/` at its start, `.` and `..`. Fails if it leads above its root.
pub fn normalized(path: &Path) -> io::Result<PathBuf> {
    let mut plain = PathBuf::new();
    for part in path.components() {
        match part {
            Component::Normal(name) => plain.push(name),
            Component::ParentDir if !plain.pop() => return fail("the path leads out of the image"),
            _ => {}
        }
    }
    Ok(plain)
}

impl Bundle {
    /// A compressed archive is expanded into `scratch`.
    pub fn of_archive(path: &Path, scratch: &Path) -> io::Result<Bundle> {
        let (mut path, mut start) = (path.to_owned(), Vec::new());
        File::open(&path)?.take(10).read_to_end(&mut start)?;
        if [GZIP, ZSTD, XZ].iter().any(|it| start.starts_with(it)) || is_bzip2(&start) {
            let mut plain = decompressed(File::open(&path)?)?.take(MOST_BYTES + 1);
            path = scratch.join("expanded.tar");
            check_limits(0, io::copy(&mut plain, &mut File::create(&path)?)?)?;
        }
        let (mut members, mut links) = (BTreeMap::new(), Vec::new());
        each_entry(&mut File::open(&path)?, |name, entry| {
            match entry.link_name()? {
                // `docker save` links a layer that occurs twice.
                Some(target) => {
                    links.extend(normalized(&name.with_file_name(&*target)).map(|it| (name.to_owned(), it)))
                }
                None => _ = members.insert(name.to_owned(), (entry.raw_file_position(), entry.size())),
            }
            check_limits(members.len() + links.len(), 0)
        })?;
        for (name, target) in links {
            members.extend(members.get(&target).copied().map(|it| (name, it)));
        }
        Ok(Bundle::Archive(path, members))
    }

    pub fn open(&self, name: &str) -> io::Result<io::Take<File>> {
        let member = normalized(name.as_ref()).map_err(about(name))?;
        let place = match self {
            Bundle::Directory(path) => Some((path.join(member), (0, u64::MAX))).filter(|it| it.0.is_file()),
            Bundle::Archive(path, members) => members.get(&member).map(|it| (path.clone(), *it)),
        };
        let Some((path, (offset, size))) = place else {
            return Err(io::Error::new(io::ErrorKind::NotFound, format!("it lacks {name}")));
        };
        let mut file = File::open(path).map_err(about(name))?;
        file.seek(SeekFrom::Start(offset))?;
        Ok(file.take(size))
    }

    pub fn has(&self, name: &str) -> bool {
        !self.open(name).is_err_and(|it| it.kind() == io::ErrorKind::NotFound)
    }

    /// Reads a JSON file.
    pub fn read(&self, name: &str) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::new();
        if self.open(name)?.take(LARGEST_METADATA + 1).read_to_end(&mut bytes)? as u64 > LARGEST_METADATA {
            return fail(format!("{name} has more than {} MiB", LARGEST_METADATA >> 20));
        }
        Ok(bytes)
    }
}
