//! `COPY` and `ADD`, and the `cp`, `mv` and `ln` of a `RUN` line.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use super::{
    Dockerfile, MOST_ENTRIES,
    files::{BuildStep, EntrySource, ImageEntry, StageFiles, is_tool},
    packages::Language,
    patterns::{fits, is_pattern, name_of, normal},
};
use crate::{Place, listed};

/// What the user's machine has, too: certificates, time zones, users, shared libraries and tools.
const OF_MACHINE: &str = "/etc/ssl /etc/pki /etc/passwd /etc/group /etc/localtime /etc/timezone /etc/nsswitch.conf \
                          /usr/share/zoneinfo /usr/share/ca-certificates /usr/local/go /usr/local/bundle /usr/local/lib /usr/lib /lib /opt/java \
                          /usr/share/maven";
/// Folders with installed packages. The packages are checked by their names.
const OF_PACKAGES: [&str; 5] = ["node_modules", ".venv", "venv", "wheels", "site-packages"];
const ARCHIVES: [&str; 6] = [".tar", ".tar.gz", ".tgz", ".tar.xz", ".tar.bz2", ".tar.zst"];

/// Where files come from.
pub(super) enum CopyOrigin<'a> {
    Context,
    Stage(&'a Dockerfile),
    /// The stage itself, in a `RUN` line.
    Itself,
    Image(&'a str),
}

/// Where they go.
#[derive(Clone, Default)]
pub(super) struct CopyTarget {
    pub(super) path: PathBuf,
    /// Whether a file goes into it, and keeps its name.
    pub(super) is_directory: bool,
    /// The same for a directory, as with `cp`. `COPY` takes only its content.
    pub(super) nests: bool,
    /// `--parents`.
    pub(super) keeps_parents: bool,
}

impl CopyTarget {
    fn of(&self, source: &Path, is_directory: bool) -> PathBuf {
        match source.file_name() {
            _ if self.keeps_parents => self.path.join(source.strip_prefix("/").unwrap_or(source)),
            Some(name) if self.is_directory && (self.nests || !is_directory) => self.path.join(name),
            _ => self.path.clone(),
        }
    }
}

fn is_of_machine(path: &Path) -> bool {
    OF_MACHINE.split(' ').any(|it| path.starts_with(it))
        || ["/root/.m2", "/root/.m2/repository"].iter().any(|it| path == Path::new(it))
}

impl Dockerfile {
    pub(super) fn target(&self, directory: &Path, text: &str) -> CopyTarget {
        let path = normal(&directory.join(text));
        let is_directory =
            text.ends_with('/') || directory.starts_with(&path) || self.files().has_directory(&path);
        CopyTarget { path, is_directory, ..CopyTarget::default() }
    }

    /// `source` is an absolute path of the origin, and may have wildcards.
    pub(super) fn copy(
        &mut self,
        origin: &CopyOrigin<'_>,
        source: &Path,
        target: &CopyTarget,
        place: &Place,
    ) {
        let context = [ImageEntry::new("/".into(), EntrySource::Local(self.context.clone()), place)];
        let (files, stage) = match origin {
            CopyOrigin::Context => (StageFiles(&context), None),
            // `FROM IMAGE AS NAME` only gives an image a name.
            CopyOrigin::Stage(stage)
                if stage.entries.is_empty() && stage.commands.is_empty() && !stage.base.is_empty() =>
            {
                return self.copy_of_image(&stage.base, source, target, place);
            }
            CopyOrigin::Stage(stage) => (stage.files(), Some(*stage)),
            CopyOrigin::Itself => (self.files(), Some(&*self)),
            CopyOrigin::Image(image) => return self.copy_of_image(image, source, target, place),
        };
        let paths = if is_pattern(source) { files.matching(source) } else { vec![source.to_owned()] };
        let (mut added, mut takes_sources, mut file_count) = (Vec::<ImageEntry>::new(), false, 0);
        for path in &paths {
            // The reader reports the error.
            if added.len() > MOST_ENTRIES {
                break;
            }
            let found = files.at(path);
            let is_directory = found.iter().any(ImageEntry::is_of_directory);
            let is_source = |it: &ImageEntry| {
                it.target.starts_with(path)
                    && it.steps.is_empty()
                    && matches!(it.source, EntrySource::Local(_))
            };
            takes_sources |= is_directory && files.0.iter().any(is_source) || path.ends_with("node_modules");
            file_count += usize::from(!is_directory);
            let top = target.of(path, is_directory);
            added.extend(
                found.into_iter().map(|it| ImageEntry { target: normal(&top.join(&it.target)), ..it }),
            );
        }
        // `COPY yarn.lock* .` takes a file only if it exists.
        let may_lack = name_of(source).ends_with('*')
            && source.parent().is_some_and(|it| files.has_directory(it))
            && (stage.is_none() || name_of(source) != "*");
        if added.is_empty() && !may_lack {
            let expected = match stage {
                Some(stage) => stage.expected(source),
                None => Some(self.context.join(source.strip_prefix("/").unwrap_or(source))),
            };
            let seen = target.of(source, false);
            let mut entry = expected.map(|it| ImageEntry::new(seen, EntrySource::Local(it), place));
            if let (Some(entry), Some(stage)) = (&mut entry, stage)
                && stage.files().local(source).is_none()
            {
                stage.bring_beside_sources(source, entry);
            }
            added.extend(entry);
        }
        for entry in &mut added {
            entry.place = place.clone();
            if let Some(stage) = stage.filter(|_| entry.steps.is_empty() && !takes_sources) {
                entry.steps.clone_from(&stage.steps);
            }
        }
        if file_count > 1 && !target.is_directory {
            let names = listed(paths.iter().map(name_of));
            self.unread
                .push(format!("{place} copies several files to one name: {names}. Remove the old ones"));
        }
        if let CopyOrigin::Stage(stage) = origin {
            add_new(&mut self.installs, &stage.installs);
            add_new(&mut self.steps, &stage.steps);
            add_new(&mut self.unread, &stage.unread);
            add_new(&mut self.unfollowed, &stage.unchecked_steps(&paths, &added, takes_sources));
            add_new(&mut self.built_bases, &stage.built_bases);
            add_new(&mut self.edits, &Vec::from_iter(stage.edits.iter().filter(|it| it.is_built).cloned()));
        } else if matches!(origin, CopyOrigin::Context) {
            for edit in &mut self.edits {
                let mut files = added.iter().filter_map(|entry| {
                    Some(normal(&entry.local()?.join(edit.path.strip_prefix(&entry.target).ok()?)))
                });
                let is_replaced = files.any(|it| it.is_file());
                edit.is_replaced |= is_replaced;
            }
        }
        self.entries.extend(added);
    }

    /// The commands whose effect a copy of its `paths` takes along, and that cannot be checked. The copy has found `entries`.
    ///
    /// A result of the stage shows that its commands have run. A folder of sources does not, nor does an empty folder, or a
    /// file that a command may have edited.
    fn unchecked_steps(
        &self,
        paths: &[PathBuf],
        entries: &[ImageEntry],
        takes_sources: bool,
    ) -> Vec<BuildStep> {
        let mut names = BTreeSet::from_iter(paths.iter().map(name_of));
        names.extend(entries.iter().map(|it| name_of(it.local().unwrap_or(it.target.as_path()))));
        names.remove("");
        let has_no_files = entries.iter().all(|it| it.source == EntrySource::Directory);
        if !takes_sources && !has_no_files && !self.unfollowed.iter().any(|it| mentions(it, &names)) {
            return Vec::new();
        }
        // `make install DESTDIR=/out` is a build, but its files are not known.
        let is_install = |step: &BuildStep| self.installs.iter().any(|it| it.step == *step);
        let builds = self.steps.iter().filter(|it| has_no_files && mentions(it, &names) && !is_install(it));
        let mut all = self.unfollowed.clone();
        add_new(&mut all, &Vec::from_iter(builds.cloned()));
        all
    }

    /// Where the user's build must leave what the stage makes at a path. `None` if the machine has its own.
    fn expected(&self, path: &Path) -> Option<PathBuf> {
        let local = self.files().local(path);
        let has_python = self.installs.iter().any(|it| it.language == Language::Python);
        // `pip install --prefix=/install`
        let is_named = |word: &String| word.rsplit('=').next().is_some_and(|it| path == Path::new(it));
        let is_there = self.installs.iter().any(|it| it.step.words.iter().any(is_named))
            || !self.installs.is_empty() && OF_PACKAGES.contains(&name_of(path))
            || self.has_own_runtime && name_of(path).contains("jre")
            || local.is_none() && (has_python || self.has_own_runtime || is_of_machine(path));
        (!is_there).then(|| local.unwrap_or_else(|| self.beside_sources(path)))
    }

    /// Tells the entry how a result at a path apart from the sources gets beside them.
    fn bring_beside_sources(&self, path: &Path, entry: &mut ImageEntry) {
        match path.strip_prefix("/root/.m2/repository") {
            Ok(rest) if name_of(rest).ends_with(".jar") || name_of(rest).ends_with(".war") => {
                let line = format!("cp ~/.m2/repository/{} .", escaped(&rest.to_string_lossy(), "*?[]"));
                entry.steps.clone_from(&self.steps);
                entry.steps.push(BuildStep {
                    place: entry.place.clone(),
                    directory: self.local_directory(&self.workdir),
                    words: vec!["sh".into(), "-c".into(), line],
                    needs_input: false,
                });
            }
            _ => entry.built_at = Some(path.into()),
        }
    }

    /// The place for a file that the image has apart from the sources.
    pub(super) fn beside_sources(&self, path: &Path) -> PathBuf {
        self.local_directory(&self.workdir).join(name_of(path))
    }

    fn copy_of_image(&mut self, image: &str, source: &Path, target: &CopyTarget, place: &Place) {
        if !is_of_machine(source) {
            let seen = target.of(source, false);
            let (image, source) = (escaped(image, ""), escaped(&source.to_string_lossy(), ""));
            let line = format!(
                "docker cp \"$(docker create {image} x)\":{source} {}",
                typed_path(name_of(&seen), "")
            );
            self.download(seen, &["sh", "-c", &line], place);
        }
    }

    /// `ADD` with an address.
    pub(super) fn add_address(&mut self, address: &str, target: &CopyTarget, place: &Place) {
        let path = address.split(['?', '#']).next().unwrap_or_default();
        if path.ends_with(".git") || path.starts_with("git@") {
            return self.download(target.path.clone(), &["git", "clone", path, name_of(&target.path)], place);
        }
        let seen = target.of(Path::new(path), false);
        self.download(seen.clone(), &["curl", "-fLo", name_of(&seen), address], place);
    }

    /// A file from elsewhere. `words` put it into the present directory, under the name that it has in the image.
    fn download(&mut self, seen: PathBuf, words: &[&str], place: &Place) {
        let (local, directory) = (self.beside_sources(&seen), self.local_directory(&self.workdir));
        let step = BuildStep {
            place: place.clone(),
            directory,
            words: words.iter().map(|it| (*it).into()).collect(),
            needs_input: false,
        };
        let (is_optional, entry) = (is_tool(&seen), ImageEntry::new(seen, EntrySource::Local(local), place));
        self.entries.push(ImageEntry { steps: vec![step], is_optional, ..entry });
    }

    /// `ADD` with an archive, which Docker unpacks. Returns false for other files.
    pub(super) fn add_archive(&mut self, source: &Path, target: &CopyTarget, place: &Place) -> bool {
        let Some(name) = ARCHIVES.iter().find_map(|it| name_of(source).strip_suffix(it)) else {
            return false;
        };
        let archive = source.strip_prefix("/").unwrap_or(source).to_string_lossy();
        let name = format!("{}.unpacked", name.replace(['*', '?'], ""));
        let (archive, folder) = (typed_path(&archive, "*?[]"), typed_path(&name, ""));
        let line = format!("mkdir -p {folder} && tar -xf {archive} -C {folder}");
        let words = vec!["sh".into(), "-c".into(), line];
        let step =
            BuildStep { place: place.clone(), directory: self.context.clone(), words, needs_input: false };
        let entry = ImageEntry::new(target.path.clone(), EntrySource::Local(self.context.join(name)), place);
        self.entries.push(ImageEntry { steps: vec![step], ..entry });
        true
    }
}

/// Whether a part of a path in the step's arguments is one of these names, or is a pattern for one.
fn mentions(step: &BuildStep, names: &BTreeSet<&str>) -> bool {
    let mut parts = step.words.iter().skip(1).flat_map(|it| it.split(['/', '=', ':', ',', ' ', '"', '\'']));
    parts.any(|part| {
        names.contains(part) || is_pattern(Path::new(part)) && names.iter().any(|name| fits(part, name))
    })
}

/// A word for a shell, with a backslash before each special character. Those in `wildcards` keep their meaning.
fn escaped(word: &str, wildcards: &str) -> String {
    let mut out = String::new();
    for c in word.chars() {
        if c.is_ascii() && !c.is_ascii_alphanumeric() && !"._-/:@+,".contains(c) && !wildcards.contains(c) {
            out.push('\\');
        }
        out.push(c);
    }
    out
}

/// The same for a relative path. Without `./`, tar and Docker would take `-a` for an option, and `a:b` for a remote file.
fn typed_path(path: &str, wildcards: &str) -> String {
    let start = if path.starts_with('-') || path.contains(':') { "./" } else { "" };
    format!("{start}{}", escaped(path, wildcards))
}

fn add_new<T: Clone + PartialEq>(all: &mut Vec<T>, more: &[T]) {
    for it in more {
        if !all.contains(it) {
            all.push(it.clone());
        }
    }
}
