//! The files of a stage, each with its place on the user's machine.
//!
//! A stage builds its results among the copied sources. A local build leaves them at the same place.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use super::patterns::{fits, is_pattern, name_of, names_in, normal};
use crate::Place;

/// Files that mark the folder of a project.
const MANIFESTS: &str = "pom.xml build.gradle* go.mod package.json pyproject.toml requirements*.txt Pipfile Cargo.toml \
                         Gemfile *.csproj build.sbt";
/// The directories that a base image has.
const OF_SYSTEM: [&str; 11] =
    ["/bin", "/etc", "/go", "/home", "/lib", "/opt", "/root", "/sbin", "/tmp", "/usr", "/var"];
/// Jars that a build leaves beside the application.
const SIDE_JARS: [&str; 5] =
    ["*-plain.jar", "*-sources.jar", "*-javadoc.jar", "*-tests.jar", "original-*.jar"];

/// A file or directory that an instruction puts into the image. Directories merge, and a later file wins.
#[derive(Clone, Debug)]
pub struct ImageEntry {
    /// Its path in the image.
    pub target: PathBuf,
    /// What it has.
    pub source: EntrySource,
    /// The instruction.
    pub place: Place,
    /// The commands that make its source on the user's machine.
    pub steps: Vec<BuildStep>,
    /// Whether it matters only if a command names it: a downloaded tool.
    pub is_optional: bool,
    /// Its path in the stage that builds it, if `steps` do not leave it at its source.
    pub built_at: Option<PathBuf>,
}

/// The content of an entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EntrySource {
    /// A file or folder of the user's, which may not be built yet. It has wildcards if none matched.
    Local(PathBuf),
    /// A part of this Spring Boot jar, which may not be built yet.
    Extracted(PathBuf),
    /// A file with this text.
    Text(String),
    /// An empty directory.
    Directory,
}

/// A command of a Dockerfile, with the paths of the user's machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BuildStep {
    /// The instruction.
    pub place: Place,
    /// Where it is typed.
    pub directory: PathBuf,
    /// The program and its arguments.
    pub words: Vec<String>,
    /// Whether it reads a pipe or a downloaded file, and so cannot be typed alone.
    pub needs_input: bool,
}

/// A change that a `RUN` line makes among the copied sources. A local build lacks it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct SourceEdit {
    /// The changed path in the stage.
    pub(super) path: PathBuf,
    pub(super) place: Place,
    /// Whether a build has run since.
    pub(super) is_built: bool,
    /// Whether a `COPY` has since put the user's file there.
    pub(super) is_replaced: bool,
}

impl ImageEntry {
    pub(super) fn new(target: PathBuf, source: EntrySource, place: &Place) -> ImageEntry {
        ImageEntry {
            target,
            source,
            place: place.clone(),
            steps: Vec::new(),
            is_optional: false,
            built_at: None,
        }
    }

    /// The user's file or folder that it needs.
    pub fn local(&self) -> Option<&Path> {
        match &self.source {
            EntrySource::Local(path) | EntrySource::Extracted(path) => Some(path),
            EntrySource::Text(_) | EntrySource::Directory => None,
        }
    }

    /// For a result of [`StageFiles::at`]: whether it shows that the path is a directory.
    pub(super) fn is_of_directory(&self) -> bool {
        self.target != Path::new("")
            || match &self.source {
                EntrySource::Local(path) => path.is_dir(),
                EntrySource::Text(_) => false,
                EntrySource::Extracted(_) | EntrySource::Directory => true,
            }
    }
}

pub(super) fn is_of_system(path: &Path) -> bool {
    OF_SYSTEM.iter().any(|it| path.starts_with(it))
}

/// The entries of a stage, the earliest first.
#[derive(Clone, Copy)]
pub(super) struct StageFiles<'a>(pub(super) &'a [ImageEntry]);

impl StageFiles<'_> {
    /// The user's paths at which a local build may leave what the stage has at `path`, the most likely first.
    fn candidates(self, path: &Path) -> Vec<PathBuf> {
        let mut all = Vec::new();
        for (nth, entry) in self.0.iter().enumerate() {
            let EntrySource::Local(local) = &entry.source else { continue };
            let is_manifest = MANIFESTS.split(' ').any(|it| fits(it, name_of(local)));
            // `COPY pom.xml .` tells that the folder of pom.xml is the working directory.
            for (above, (local, seen)) in local.ancestors().zip(entry.target.ancestors()).enumerate() {
                if let Ok(rest) = path.strip_prefix(seen)
                    && (seen.parent().is_some() || !is_of_system(path) || local.join(rest).exists())
                {
                    let rank = (seen.iter().count(), above == 0, is_manifest, nth);
                    all.push((rank, normal(&local.join(rest))));
                    break;
                }
                // A built or downloaded file tells nothing about its neighbours.
                if local.file_name() != seen.file_name() || is_tool(&entry.target) {
                    break;
                }
            }
        }
        all.sort();
        all.into_iter().rev().map(|it| it.1).collect()
    }

    /// The user's path that stands for a path of the stage. `None` if no source was copied near it.
    pub(super) fn local(self, path: &Path) -> Option<PathBuf> {
        let all = self.candidates(path);
        all.iter().find(|it| it.exists()).or(all.first()).cloned()
    }

    /// The paths that a pattern names. Jars such as `-plain.jar` count only if there is no other.
    pub(super) fn matching(self, pattern: &Path) -> Vec<PathBuf> {
        let mut found = vec![PathBuf::new()];
        for part in pattern.iter().map(Path::new) {
            let within = |directory: &PathBuf| -> Vec<PathBuf> {
                if !is_pattern(part) {
                    return vec![directory.join(part)];
                }
                let mut names =
                    BTreeSet::from_iter(self.on_disk(directory).iter().flat_map(|it| names_in(it)));
                let below =
                    self.0.iter().filter_map(|it| it.target.strip_prefix(directory).ok()?.iter().next());
                names.extend(below.map(|it| it.to_string_lossy().into_owned()));
                let names = names.into_iter().filter(|it| fits(&part.to_string_lossy(), it));
                names.map(|it| directory.join(it)).collect()
            };
            found = found.iter().flat_map(within).collect();
        }
        found.retain(|it| !self.at(it).is_empty());
        let is_main = |path: &PathBuf| !SIDE_JARS.iter().any(|it| fits(it, name_of(path)));
        if found.iter().any(is_main) {
            found.retain(is_main);
        }
        found
    }

    /// The user's files that are copied to a path, the earliest first. If there are none, the result of a local build.
    fn on_disk(self, path: &Path) -> Vec<PathBuf> {
        let copied = self.0.iter().filter_map(|entry| match &entry.source {
            EntrySource::Local(local) => Some(normal(&local.join(path.strip_prefix(&entry.target).ok()?))),
            _ => None,
        });
        let all = Vec::from_iter(copied.filter(|it| it.exists()));
        if all.is_empty() { self.local(path).filter(|it| it.exists()).into_iter().collect() } else { all }
    }

    /// What the stage has at and below a path, with targets that count from it.
    pub(super) fn at(self, path: &Path) -> Vec<ImageEntry> {
        let mut all = Vec::new();
        for entry in self.0 {
            let mut add = |target: &Path, source| {
                all.push(ImageEntry { target: target.into(), source, ..entry.clone() });
            };
            match (entry.target.strip_prefix(path), path.strip_prefix(&entry.target), &entry.source) {
                (Ok(below), _, source) => add(below, source.clone()),
                (_, Ok(rest), EntrySource::Local(local)) if local.join(rest).exists() => {
                    add(Path::new(""), EntrySource::Local(local.join(rest)));
                }
                _ => {}
            }
        }
        if all.iter().any(|it| it.source != EntrySource::Directory) {
            return all;
        }
        let is_part =
            |it: &&ImageEntry| matches!(it.source, EntrySource::Extracted(_)) && path.starts_with(&it.target);
        let built = || {
            let source = EntrySource::Local(self.local(path).filter(|it| it.exists())?);
            Some(ImageEntry::new(PathBuf::new(), source, &Place::default()))
        };
        let part = self.0.iter().rfind(is_part).map(|it| ImageEntry { target: PathBuf::new(), ..it.clone() });
        all.extend(part.or_else(built));
        all
    }

    pub(super) fn has_directory(self, path: &Path) -> bool {
        let is_usual = OF_SYSTEM.iter().any(|it| path == Path::new(it))
            || is_of_system(path) && ["bin", "sbin", "lib"].contains(&name_of(path))
            || name_of(path).ends_with(".d")
            || path.parent().is_none();
        // All paths below an extracted jar may exist, so that tells nothing.
        let mut own = self.at(path).into_iter().filter(|it| !matches!(it.source, EntrySource::Extracted(_)));
        // A folder of the user's that the stage has not copied tells nothing either.
        is_usual || own.any(|it| it.is_of_directory() && it.place != Place::default())
    }
}

/// Whether a path is that of a command on the `PATH`.
pub(super) fn is_tool(path: &Path) -> bool {
    is_of_system(path) && path.parent().is_some_and(|it| ["bin", "sbin"].contains(&name_of(it)))
}
