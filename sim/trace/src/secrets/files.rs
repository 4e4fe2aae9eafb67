//! Overwrites the secrets in the kept copies of the files that programs have written.

use std::{
    fs::{self, File},
    io::{self, Read, Seek, SeekFrom, Write},
    path::Path,
};

use trial_model::record::compression::{compress, decompress};

use super::{Secrets, TextEnd};

/// A file is read in chunks of this size, each with the start of the next one.
const CHUNK: usize = 4 << 20;
const OVERLAP: usize = 64 << 10;
/// The first bytes of gzip, LZ4 and Zstandard, each with Kafka's number of the codec.
const CODECS: [(&[u8], u16); 3] = [(b"\x1f\x8b\x08", 1), (b"\x04\x22\x4d\x18", 3), (b"\x28\xb5\x2f\xfd", 4)];

impl Secrets {
    /// Redacts the names and contents below a directory. Removes each file that cannot be searched, and returns a sentence
    /// about it.
    pub fn redact_files(&self, directory: &Path) -> Vec<String> {
        let entries = fs::read_dir(directory).into_iter().flatten().flatten().filter(|_| !self.is_empty());
        let mut paths: Vec<_> = entries.map(|it| it.path()).collect();
        paths.sort();
        let mut notes = Vec::new();
        for path in paths {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            let shown = self.redacted(&name);
            let mut result = Ok(());
            match path.is_dir() {
                true => notes.extend(self.redact_files(&path)),
                false => result = self.mask_file(&path),
            }
            if shown != name {
                result =
                    result.and_then(|()| fs::rename(&path, path.with_file_name(shown.replace('/', "-"))));
            }
            if let Err(why) = result {
                let _ = if path.is_dir() { fs::remove_dir_all(&path) } else { fs::remove_file(&path) };
                notes.push(format!("the file {shown} is not kept, because it may have a secret: {why}"));
            }
        }
        notes
    }

    fn mask_file(&self, path: &Path) -> io::Result<()> {
        let mut file = File::options().read(true).write(true).open(path)?;
        let size = file.metadata()?.len();
        let (mut chunk, mut hidden) = (Vec::new(), Vec::new());
        for start in (0..size).step_by(CHUNK) {
            chunk.clear();
            file.seek(SeekFrom::Start(start))?;
            (&file).take((CHUNK + OVERLAP) as u64).read_to_end(&mut chunk)?;
            if let Some((_, codec)) = CODECS.iter().find(|(magic, _)| start == 0 && chunk.starts_with(magic))
            {
                return self.mask_compressed(path, *codec);
            }
            // The files of databases are mostly zeros.
            let used =
                chunk.chunks(512).rposition(|it| *it != [0; 512][..it.len()]).map_or(0, |last| last + 1);
            chunk.truncate(used * 512);
            let found = self.find(&chunk, TextEnd::Whole);
            hidden.extend(found.into_iter().map(|it| (start + it.place.start as u64, it.place.len())));
        }
        for (start, length) in hidden {
            file.seek(SeekFrom::Start(start))?;
            file.write_all(&vec![b'*'; length])?;
        }
        Ok(())
    }

    fn mask_compressed(&self, path: &Path, codec: u16) -> io::Result<()> {
        let unreadable = || io::Error::other("it cannot be decompressed");
        let mut content = decompress(codec, &fs::read(path)?.into()).ok_or_else(unreadable)?.to_vec();
        match self.mask(&mut content) {
            true => fs::write(path, compress(codec, &content).ok_or_else(unreadable)?),
            false => Ok(()),
        }
    }
}
