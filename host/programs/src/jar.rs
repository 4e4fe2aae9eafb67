//! Reads a jar, which is a ZIP file, and writes one from the entries of another.

use std::{
    fs::File,
    io::{self, Write},
    os::unix::fs::FileExt,
    path::Path,
};

use miniz_oxide::inflate::decompress_to_vec_with_limit;

const END: &[u8; 4] = b"PK\x05\x06";
const END_64: &[u8; 4] = b"PK\x06\x06";
const CENTRAL: &[u8; 4] = b"PK\x01\x02";
const LOCAL: &[u8; 4] = b"PK\x03\x04";
const END_SIZE: usize = 22;
/// The size of the end record of ZIP64 and its locator.
const END_64_SIZE: usize = 76;
const CENTRAL_SIZE: usize = 46;
const LOCAL_SIZE: usize = 30;
const STORED: u16 = 0;
/// No unpacked entry is larger.
const LARGEST: usize = 1 << 30;

/// An open jar. A launch script may precede its first entry.
pub struct Jar {
    file: File,
    /// The number of its entries.
    pub count: u64,
    /// Where the central directory begins, and its size.
    directory: (u64, u64),
    /// The place from which offsets count.
    base: u64,
}

/// A file or a directory in a jar.
#[derive(Clone, Default)]
pub struct JarEntry {
    /// Its path. That of a directory ends with a slash.
    pub name: String,
    method: u16,
    /// The time and the date, as MS-DOS has them.
    modified: u32,
    crc: u32,
    packed_size: u32,
    size: u32,
    offset: u64,
}

fn damaged() -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, "the jar is damaged")
}

fn number(bytes: &[u8], at: usize, size: usize) -> io::Result<u64> {
    let bytes = bytes.get(at..at + size).ok_or_else(damaged)?;
    Ok(bytes.iter().rev().fold(0, |sum, byte| sum << 8 | u64::from(*byte)))
}

fn read_at(file: &File, at: u64, size: u64) -> io::Result<Vec<u8>> {
    if at.saturating_add(size) > file.metadata()?.len() {
        return Err(damaged());
    }
    let mut bytes = vec![0; size as usize];
    file.read_exact_at(&mut bytes, at).map(|()| bytes)
}

impl Jar {
    /// Reads only the end of the file.
    pub fn open(path: &Path) -> io::Result<Jar> {
        let file = File::open(path)?;
        let length = file.metadata()?.len();
        let start = length.saturating_sub((END_64_SIZE + END_SIZE) as u64 + u64::from(u16::MAX));
        let tail = read_at(&file, start, length - start)?;
        let end = tail.windows(END_SIZE).rposition(|it| it.starts_with(END)).ok_or_else(damaged)?;
        let (record, fields) = match end.checked_sub(END_64_SIZE).filter(|at| tail[*at..].starts_with(END_64))
        {
            Some(record) => (record, [(32, 8), (40, 8), (48, 8)]),
            None => (end, [(10, 2), (12, 4), (16, 4)]),
        };
        let [count, size, offset] = fields.map(|(at, size)| number(&tail, record + at, size));
        let size = size?;
        let begins = (start + record as u64).checked_sub(size).ok_or_else(damaged)?;
        let base = begins.checked_sub(offset?).ok_or_else(damaged)?;
        Ok(Jar { file, count: count?, directory: (begins, size), base })
    }

    /// Its entries, in the order of the central directory.
    pub fn entries(&self) -> io::Result<Vec<JarEntry>> {
        let bytes = read_at(&self.file, self.directory.0, self.directory.1)?;
        let (mut rest, mut entries) = (&bytes[..], Vec::new());
        while rest.starts_with(CENTRAL) {
            let field = |at, size| number(rest, at, size);
            let behind_name = CENTRAL_SIZE + field(28, 2)? as usize;
            entries.push(JarEntry {
                name: String::from_utf8_lossy(rest.get(CENTRAL_SIZE..behind_name).ok_or_else(damaged)?)
                    .into(),
                method: field(10, 2)? as u16,
                modified: field(12, 4)? as u32,
                crc: field(16, 4)? as u32,
                packed_size: field(20, 4)? as u32,
                size: field(24, 4)? as u32,
                offset: self.base + field(42, 4)?,
            });
            rest = rest.get(behind_name + (field(30, 2)? + field(32, 2)?) as usize..).ok_or_else(damaged)?;
        }
        if rest.is_empty() { Ok(entries) } else { Err(damaged()) }
    }

    /// The bytes of an entry as the jar has them.
    pub fn packed(&self, entry: &JarEntry) -> io::Result<Vec<u8>> {
        let header = read_at(&self.file, entry.offset, LOCAL_SIZE as u64)?;
        let skipped = LOCAL_SIZE as u64 + number(&header, 26, 2)? + number(&header, 28, 2)?;
        if !header.starts_with(LOCAL) {
            return Err(damaged());
        }
        read_at(&self.file, entry.offset + skipped, entry.packed_size.into())
    }

    /// The content of an entry.
    pub fn read(&self, entry: &JarEntry) -> io::Result<Vec<u8>> {
        match self.packed(entry)? {
            bytes if entry.method == STORED => Ok(bytes),
            bytes => decompress_to_vec_with_limit(&bytes, LARGEST).map_err(|_| damaged()),
        }
    }

    /// Writes a jar of entries with their packed bytes. Fails if it would need ZIP64.
    pub fn write(entries: &[(JarEntry, Vec<u8>)], to: &mut impl Write) -> io::Result<()> {
        /// Version 2.0, and the flag for names in UTF-8.
        const VERSION_AND_FLAGS: [u8; 4] = [20, 0, 0, 8];
        let too_large = |_| io::Error::new(io::ErrorKind::InvalidData, "the jar is too large");
        let (mut directory, mut offset) = (Vec::new(), 0_usize);
        for (entry, packed) in entries {
            let mut shared = Vec::from(VERSION_AND_FLAGS);
            shared.extend(entry.method.to_le_bytes());
            shared.extend(
                [entry.modified, entry.crc, entry.packed_size, entry.size].map(u32::to_le_bytes).concat(),
            );
            shared.extend(
                [u16::try_from(entry.name.len()).map_err(too_large)?, 0].map(u16::to_le_bytes).concat(),
            );
            let (name, at) = (entry.name.as_bytes(), u32::try_from(offset).map_err(too_large)?.to_le_bytes());
            directory.extend([&CENTRAL[..], &VERSION_AND_FLAGS[..2], &shared, &[0; 10], &at, name].concat());
            to.write_all(&[&LOCAL[..], &shared, name, packed].concat())?;
            offset += LOCAL_SIZE + name.len() + packed.len();
        }
        let count = u16::try_from(entries.len()).map_err(too_large)?.to_le_bytes();
        let size = u32::try_from(directory.len()).map_err(too_large)?.to_le_bytes();
        let offset = u32::try_from(offset).map_err(too_large)?.to_le_bytes();
        to.write_all(&[&directory[..], END, &[0; 4], &count, &count, &size, &offset, &[0; 2]].concat())
    }
}

impl JarEntry {
    /// An entry that holds these bytes without compression.
    pub fn stored(name: &str, content: &[u8]) -> JarEntry {
        /// 1 February 1980.
        const MODIFIED: u32 = 0x0041_0000;
        let (size, crc) = (content.len() as u32, crc32fast::hash(content));
        JarEntry {
            name: name.into(),
            modified: MODIFIED,
            crc,
            packed_size: size,
            size,
            ..JarEntry::default()
        }
    }
}
