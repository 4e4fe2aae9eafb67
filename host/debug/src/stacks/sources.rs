//! Finds the source line of a frame, and tells the user's files from those of libraries.

use std::{
    cell::OnceCell,
    collections::{BTreeMap, VecDeque},
    ffi::OsString,
    fs,
    path::{Path, PathBuf},
};

use trial_programs::Snapshot;

use super::{Frame, Origin};

/// What follows one of these in a path is a library's file.
const LIBRARIES: [&str; 8] = [
    "/site-packages/",
    "/dist-packages/",
    "/node_modules/",
    "/pkg/mod/",
    "/vendor/",
    "/registry/src/",
    "/rustc/",
    "/usr/include/",
];
const MOST_DIRECTORIES: usize = 5_000;
const LARGEST_FILE: u64 = 8 << 20;

pub struct Sources<'a> {
    snapshot: &'a Snapshot,
    /// The files of the folder, by their names.
    index: OnceCell<BTreeMap<OsString, Vec<PathBuf>>>,
    lines: BTreeMap<PathBuf, Vec<String>>,
}

fn read(path: &Path) -> Vec<String> {
    let is_source = path.metadata().is_ok_and(|it| it.is_file() && it.len() < LARGEST_FILE);
    let bytes = is_source.then(|| fs::read(path).ok()).flatten().unwrap_or_default();
    String::from_utf8_lossy(&bytes).lines().map(|it| it.trim().into()).collect()
}

fn index(folder: &Path) -> BTreeMap<OsString, Vec<PathBuf>> {
    let (mut files, mut directories) = (BTreeMap::<_, Vec<_>>::new(), VecDeque::from([folder.to_owned()]));
    for _ in 0..MOST_DIRECTORIES {
        let Some(directory) = directories.pop_front() else { break };
        for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
            let name = format!("/{}/", entry.file_name().to_string_lossy());
            if !entry.file_type().is_ok_and(|it| it.is_dir()) {
                files.entry(entry.file_name()).or_default().push(entry.path());
            } else if !name.starts_with("/.") && name != "/target/" && !LIBRARIES.contains(&&*name) {
                directories.push_back(entry.path());
            }
        }
    }
    files
}

fn package_of(lines: &[String]) -> &str {
    lines.iter().find_map(|it| it.strip_prefix("package ")?.split([';', ' ']).next()).unwrap_or_default()
}

impl<'a> Sources<'a> {
    pub fn new(snapshot: &'a Snapshot) -> Sources<'a> {
        Sources { snapshot, index: OnceCell::new(), lines: BTreeMap::new() }
    }

    /// Gives a frame its source text, its origin, and a path that counts from the folder or from the library.
    pub fn locate(&mut self, frame: &mut Frame) {
        let real = self.snapshot.real_path(frame.file.as_ref());
        let shown = |path: &Path| self.snapshot.shown_path(path).to_string_lossy().into_owned();
        let rooted = format!("/{}", shown(&real));
        let path = if let Some((_, rest)) = LIBRARIES.iter().find_map(|it| rooted.rsplit_once(it)) {
            (frame.file, frame.origin) = (rest.into(), frame.origin.max(Origin::Library));
            real
        } else if frame.origin == Origin::User
            && frame.line > 0
            && let Some(own) = self.own_file(frame, real)
        {
            frame.file = shown(&own);
            own
        } else {
            frame.origin = frame.origin.max(Origin::Library);
            return;
        };
        let lines = self.lines.entry(path).or_insert_with_key(|it| read(it));
        frame.source = lines.get((frame.line as usize).wrapping_sub(1)).cloned().unwrap_or_default();
    }

    /// A program may have been compiled elsewhere, and a JVM knows only the name of a file.
    fn own_file(&self, frame: &Frame, real: PathBuf) -> Option<PathBuf> {
        let folder = &self.snapshot.folder;
        let exists = frame.package.is_none() && real.is_file();
        if exists && real.starts_with(folder) {
            return Some(real);
        }
        let named = self.index.get_or_init(|| index(folder)).get(real.file_name()?);
        let fitting = named.into_iter().flatten().filter(|path| match &frame.package {
            Some(package) => package_of(&read(path)) == package,
            // With `-trimpath`, only its version marks a Go module as a library.
            None => {
                !frame.file.contains("@v") && path.strip_prefix(folder).is_ok_and(|it| real.ends_with(it))
            }
        });
        let same = fitting.filter(|it| !exists || read(it) == read(&real));
        let best = same.max_by_key(|it| (it.iter().count(), *it)).cloned();
        best.or(exists.then_some(real))
    }
}
