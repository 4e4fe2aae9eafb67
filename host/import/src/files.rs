//! Reads the user's files, within limits. `docs/reference/import.md` states them.

use std::{
    cell::Cell,
    fs::File,
    io::{self, Read},
    path::Path,
};

use trial_model::encoding::decode_or_latin1;

use super::{Place, PropertiesError};

const LARGEST_FILE: usize = 16 << 20;
/// All text together: of files, and of what variables and loops make of it.
const MOST_TEXT: usize = 64 << 20;
/// What a file counts at least, so that their number is limited, too.
const LEAST_OF_FILE: usize = 16 << 10;
/// How deep lists and maps may lie in each other.
pub(super) const DEEPEST: usize = 100;
/// How deep `include`, `extends`, scripts, loops and the defaults of variables may lie in each other.
pub(super) const DEEPEST_REFERENCE: usize = 20;
/// How many values the aliases of a file may stand for.
pub(super) const MOST_ALIASED: usize = 100_000;
/// Of a file, a service or a node.
pub(super) const MOST_SETTINGS: usize = 5_000;
/// Of all nodes together.
pub(super) const MOST_NODE_SETTINGS: usize = 100_000;
/// Brokers, and controllers. A scenario has no more.
pub(super) const MOST_NODES: u32 = 1_000;
/// Of all topics together. A scenario has no more.
pub(super) const MOST_PARTITIONS: u32 = 100_000;
/// Below a folder.
pub(super) const MOST_FILES: usize = 100_000;
/// In the `pre_start` of a service.
pub(super) const MOST_HOOKS: usize = 100;
pub(super) const MOST_QUOTAS: usize = 10_000;
pub(super) const MOST_NOTES: usize = 100;

/// The text of a file that may describe a cluster. Java writes Latin-1, editors write UTF-8, and some of them UTF-16.
pub fn text_of(file: &Path) -> io::Result<String> {
    let invalid = |why| io::Error::new(io::ErrorKind::InvalidData, why);
    let mut bytes = Vec::new();
    File::open(file)?.take(LARGEST_FILE as u64 + 1).read_to_end(&mut bytes)?;
    if bytes.len() > LARGEST_FILE {
        return Err(invalid(format!("a file has at most {} MiB", LARGEST_FILE >> 20)));
    }
    decode_or_latin1(bytes).map_err(invalid)
}

/// Java, YAML and old editors also end a line with a carriage return alone.
pub(super) fn with_line_feeds(text: &str) -> String {
    text.replace("\r\n", "\n").replace('\r', "\n")
}

/// The name of a file in places: its path from `root`.
pub(super) fn label_in(root: &Path, file: &Path) -> String {
    let mut short = std::path::PathBuf::new();
    for part in file.strip_prefix(root).unwrap_or(file) {
        if part == ".." && short.file_name().is_some() {
            short.pop();
        } else {
            short.push(part);
        }
    }
    short.to_string_lossy().into_owned()
}

/// Counts all text of one import.
#[derive(Default)]
pub(super) struct Budget(Cell<usize>);

impl Budget {
    /// Fails when there is too much.
    pub(super) fn spend(&self, bytes: usize, place: &Place) -> Result<(), PropertiesError> {
        self.0.set(self.0.get().saturating_add(bytes));
        if self.0.get() <= MOST_TEXT {
            return Ok(());
        }
        let most = MOST_TEXT >> 20;
        Err(place.error(format!("files, variables and loops make more than {most} MiB of text")))
    }

    /// The text of a file that the line at `place` refers to. Only a regular file is opened: a pipe may never end.
    pub(super) fn read(&self, file: &Path, place: &Place) -> Result<io::Result<String>, PropertiesError> {
        let text = file.metadata().and_then(|it| match it.is_file() || file == Path::new("/dev/null") {
            true => text_of(file).map(|text| with_line_feeds(&text)),
            false => Err(io::Error::other("it is not a regular file")),
        });
        self.spend(text.as_ref().map_or(0, |text| text.len().max(LEAST_OF_FILE)), place)?;
        Ok(text)
    }
}
