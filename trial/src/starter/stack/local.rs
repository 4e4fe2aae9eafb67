//! Where a service that runs without its image finds its files: the paths of its container, on the user's machine.

use std::path::{Path, PathBuf};

use trial_serve::existing::{
    stack::{ComposeService, ComposeVolume, EntrySource, fits, name_of, names_in, normal, relative},
    text_of,
};

use super::services::words_in;
use crate::shown::ShowPath;

/// Where programs see the scenario's folder.
pub const WORK: &str = "/trial/work";
/// Every program has them on its `PATH`.
const USUAL_PATH: [&str; 3] = ["/usr/local/bin", "/usr/bin", "/bin"];

/// Whether a file has code that finds further files beside itself. It must run at the place that it has in the image.
pub fn is_script(name: &str) -> bool {
    [".py", ".js", ".mjs", ".cjs", ".ts", ".rb", ".php", ".sh"].iter().any(|it| name.ends_with(it))
}

/// The directory of the user's `PATH` that has a command.
pub fn directory_of(command: &str) -> Option<PathBuf> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path).find(|it| !command.contains('/') && it.join(command).is_file())
}

/// Whether the user's `PATH` has a command.
pub fn is_installed(command: &str) -> bool {
    directory_of(command).is_some()
}

/// A `PATH` that begins with `own`, and has these commands of the user's. `None` if the usual one does.
pub fn path_with<'a>(own: &[String], commands: impl IntoIterator<Item = &'a str>) -> Option<String> {
    let needed = Vec::from_iter(commands.into_iter().filter_map(directory_of));
    let users = Vec::from_iter(std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()));
    let mut all = own.to_vec();
    for directory in users.iter().filter(|it| needed.contains(it)).filter_map(|it| it.to_str()) {
        if !USUAL_PATH.contains(&directory) && all.iter().all(|it| it != directory) {
            all.push(directory.into());
        }
    }
    (!all.is_empty()).then(|| format!("{}:{}", all.join(":"), USUAL_PATH.join(":")))
}

pub fn is_executable(file: &Path) -> bool {
    #[cfg(unix)]
    return file
        .metadata()
        .is_ok_and(|it| std::os::unix::fs::PermissionsExt::mode(&it.permissions()) & 0o111 != 0);
    #[cfg(not(unix))]
    file.is_file()
}

/// The text of a script or a config.
pub fn small_text(file: &Path) -> Option<String> {
    file.metadata().ok().filter(|it| it.is_file() && it.len() < 1 << 18).and_then(|_| text_of(file).ok())
}

/// The folder that the programs see. It has the present directory, and the folders of the services.
pub struct Folder {
    pub root: PathBuf,
    /// The present directory.
    pub here: PathBuf,
}

impl Folder {
    pub fn of(services: &[ComposeService], from: &[PathBuf]) -> Result<Folder, String> {
        let here = Path::new(".")
            .canonicalize()
            .map_err(|error| format!("this directory cannot be used: {error}"))?;
        let binds = services.iter().flat_map(|it| it.volumes.values()).filter_map(|it| match it {
            ComposeVolume::Bind(path, _) => Some(path),
            _ => None,
        });
        // A bind such as /etc/localtime is no part of the project.
        let is_own = |path: &&PathBuf| {
            path.is_relative()
                || from
                    .iter()
                    .any(|it| it.is_absolute() && it.parent().is_some_and(|it| path.starts_with(it)))
        };
        let mut root = here.clone();
        let needed = services.iter().filter_map(|it| it.context.as_ref()).chain(binds.filter(is_own));
        for path in needed.map(|it| normal(&here.join(it))).filter(|it| it.exists()) {
            while !path.starts_with(&root) && root.pop() {}
            if root.parent().is_none() {
                return Err(format!(
                    "{} is too far from here: run `trial new` in the project's folder",
                    path.shown()
                ));
            }
        }
        Ok(Folder { root, here })
    }

    pub fn absolute(&self, path: &Path) -> PathBuf {
        normal(&self.here.join(path))
    }

    /// A path of the user's, counted from the root. `None` if it lies outside.
    pub fn inside(&self, path: &Path) -> Option<String> {
        Some(self.absolute(path).strip_prefix(&self.root).ok()?.to_string_lossy().into_owned())
    }

    /// A path as the user types it here.
    pub fn typed(&self, path: &Path) -> String {
        relative(&self.absolute(path), &self.here).to_string_lossy().into()
    }

    /// The root as seen from a directory. `None` if they are the same.
    pub fn seen_from(&self, directory: &Path) -> Option<String> {
        match self.inside(directory).map(|it| Path::new(&it).components().count()) {
            Some(0) => None,
            Some(depth) => Some(vec![".."; depth].join("/")),
            None => Some(self.root.to_string_lossy().into_owned()),
        }
    }
}

/// The files of one container.
pub struct Layout<'a> {
    pub folder: &'a Folder,
    /// Files and folders of the user's, each with its path in the container. The last match counts.
    pub places: Vec<(PathBuf, PathBuf)>,
    /// The files whose text is in the Dockerfile, by their paths in the container.
    pub texts: Vec<(PathBuf, String)>,
    /// The container's working directory.
    pub workdir: PathBuf,
    /// The user's folder that stands for it.
    pub home: PathBuf,
    /// The directories of the image's `PATH` that have the user's files, as the program sees them.
    pub own_path: Vec<String>,
}

impl<'a> Layout<'a> {
    /// For a command that runs in the present directory, without a container.
    pub fn plain(folder: &'a Folder) -> Layout<'a> {
        Layout::of(&ComposeService::default(), folder)
    }

    pub fn of(service: &ComposeService, folder: &'a Folder) -> Layout<'a> {
        let built = service.dockerfile.clone().unwrap_or_default();
        let workdir = Path::new("/").join(service.workdir.as_ref().map_or(built.workdir, PathBuf::from));
        let (mut places, mut texts) = (Vec::new(), Vec::new());
        for entry in built.entries {
            match entry.source {
                EntrySource::Local(local) => places.push((local, entry.target)),
                EntrySource::Text(text) => texts.push((entry.target, text)),
                EntrySource::Extracted(_) | EntrySource::Directory => {}
            }
        }
        // Other volumes are mounted at their own paths.
        places.extend(service.volumes.iter().filter_map(|(target, volume)| match volume {
            ComposeVolume::Bind(path, _) => Some((folder.absolute(path), PathBuf::from(target))),
            _ => None,
        }));
        places.retain(|it| it.0.starts_with(&folder.root));
        let context = service.context.as_ref().map(|it| folder.absolute(it)).filter(|it| it.is_dir());
        let home = context.unwrap_or(folder.here.clone());
        let mut layout = Layout { folder, places, texts, workdir, home, own_path: Vec::new() };
        let line = words_in(service).join(" ");
        // `python /app/main.py` without a WORKDIR has its files in /app.
        let is_named = |seen: &Path| {
            line.split_whitespace()
                .any(|it| Path::new(it).starts_with(seen) && (is_script(it) || seen == Path::new(it)))
        };
        if layout.workdir.parent().is_none()
            && layout.places.iter().all(|it| it.1.parent().is_some())
            && let Some((_, seen)) = layout.places.iter().find(|it| it.0.is_dir() && is_named(&it.1))
        {
            layout.workdir = seen.clone();
        }
        // `java -jar /app/target/a.jar` without a WORKDIR has its project beside /app/pom.xml.
        let has_named_result = |project: &&Path| {
            line.split_whitespace().any(|it| Path::new(it).starts_with(project.join("target")))
        };
        if layout.workdir.parent().is_none() && layout.places.iter().all(|it| it.1.parent().is_some()) {
            let poms = layout.places.iter().filter(|it| it.1.ends_with("pom.xml"));
            let project = poms.filter_map(|it| it.1.parent()).find(has_named_result).map(Path::to_path_buf);
            if let Some(project) = project {
                layout.workdir = project;
            }
        }
        if let Some(home) = layout.find(".").filter(|it| it.is_dir()).or_else(|| layout.beside(&line)) {
            layout.home = home;
        }
        let path = service.environment.get("PATH").or(built.environment.get("PATH"));
        let own = path
            .iter()
            .flat_map(|it| it.split(':'))
            .filter(|it| it.starts_with('/') && !USUAL_PATH.contains(it));
        let own = own.map(|it| layout.below_workdir(it).unwrap_or(it.into()));
        let is_users =
            |it: &String| layout.source(it, &layout.home).is_some_and(|it| it.starts_with(&folder.root));
        layout.own_path = Vec::from_iter(own.filter(is_users));
        layout
    }

    /// `COPY api/main.py .` suggests the folder `api`: that of most files, or else that of the script in `line`.
    fn beside(&self, line: &str) -> Option<PathBuf> {
        let parents = self.places.iter().filter_map(|(local, seen)| {
            let rest = seen.strip_prefix(&self.workdir).ok().filter(|it| local.ends_with(it))?;
            let is_run = is_script(name_of(seen)) && line.contains(name_of(seen));
            Some((
                local.ancestors().nth(rest.iter().count()).filter(|it| it.starts_with(&self.home))?,
                is_run,
            ))
        });
        let all = Vec::from_iter(parents.filter(|it| it.0.is_dir()));
        let count = |parent: &Path| all.iter().filter(|it| it.0 == parent).count();
        all.iter().max_by_key(|(parent, is_run)| (count(parent), *is_run)).map(|it| it.0.into())
    }

    /// The highest directory of the container that lies around the working directory as a folder of the user's lies around
    /// `home`, and that folder.
    pub fn top(&self) -> (&Path, &Path) {
        let (mut seen, mut local) = (self.workdir.as_path(), self.home.as_path());
        let has_more = |above: &Path, seen: &Path| {
            self.places.iter().any(|it| it.1.starts_with(above) && !it.1.starts_with(seen))
        };
        let mut top = (seen, local);
        while seen.file_name() == local.file_name()
            && local != self.folder.root
            && let Some(above) = seen.parent().filter(|it| it.parent().is_some()).zip(local.parent())
        {
            top = if has_more(above.0, seen) { above } else { top };
            (seen, local) = above;
        }
        top
    }

    /// The user's files that the container has at an absolute path. The first hides the others, but directories merge.
    pub fn sources(&self, path: &Path) -> Vec<PathBuf> {
        let all = self
            .places
            .iter()
            .rev()
            .filter_map(|(local, seen)| Some(local.join(path.strip_prefix(seen).ok()?)));
        all.map(|it| normal(&it)).filter(|it| it.exists()).collect()
    }

    /// The user's file that the container has at a path.
    pub fn find(&self, path: &str) -> Option<PathBuf> {
        self.sources(&normal(&self.workdir.join(path))).into_iter().next()
    }

    /// The text of a file that the container has at a path.
    pub fn text_at(&self, path: &str) -> Option<String> {
        let whole = normal(&self.workdir.join(path));
        let own = self.texts.iter().rfind(|it| it.0 == whole).map(|it| it.1.clone());
        own.or_else(|| small_text(&self.find(path)?))
    }

    pub fn seen(&self, local: &Path) -> Option<String> {
        Some(format!("{WORK}/{}", self.folder.inside(local)?).trim_end_matches('/').into())
    }

    /// Where the program sees a path at or around the container's working directory.
    pub fn below_workdir(&self, path: &str) -> Option<String> {
        let (top, local) = self.top();
        let rest = Path::new(path).strip_prefix(top).ok().filter(|_| top.parent().is_some())?;
        self.seen(&local.join(rest))
    }

    /// Where the program sees what the container has at a path. `None` if the path can stay.
    fn moved(&self, path: &str) -> Option<String> {
        if !path.contains(['/', '.']) || !path.contains(char::is_alphanumeric) || path.starts_with("//") {
            return None;
        }
        let whole = normal(&self.workdir.join(path));
        let unbuilt = self.places.iter().rfind(|it| it.1 == whole).map(|it| it.0.clone());
        let found = self.find(path).or(unbuilt).filter(|it| *it != normal(&self.home.join(path)));
        let is_mounted = !path.starts_with('/') || self.below_workdir(path).is_some();
        let source = found.filter(|it| !is_mounted || !it.is_dir() && !is_script(name_of(it)));
        source.and_then(|it| self.seen(&it)).or_else(|| self.below_workdir(path))
    }

    /// A word of a command or a variable's value, with its paths moved.
    pub fn text(&self, text: &str) -> String {
        let ends = |it: char| it.is_whitespace() || "=:;,&|<>()\"'".contains(it);
        let parts = text.split_inclusive(ends).map(|part| {
            let path = part.trim_end_matches(ends);
            let slash = if path.ends_with('/') { "/" } else { "" };
            self.moved(path).map_or(part.into(), |it| it + slash + &part[path.len()..])
        });
        parts.collect()
    }

    /// The container's command, for the user's machine.
    pub fn command(&self, words: &[String]) -> Vec<String> {
        // The supervisor does the work of an init process.
        let is_init = |word: &String| ["tini", "tini-static", "dumb-init"].contains(&name_of(word));
        let has_init = words.first().is_some_and(is_init);
        let words =
            words.iter().skip_while(|it| it.is_empty() || is_init(it) || has_init && it.starts_with('-'));
        let mut words: Vec<String> = words.map(|it| self.text(it)).collect();
        let Some(first) = words.first_mut() else { return words };
        let copied = USUAL_PATH
            .iter()
            .filter(|_| !first.contains('/'))
            .find_map(|it| self.moved(&format!("{it}/{first}")));
        let name = name_of(first).to_owned();
        // A tool that the Dockerfile downloads may be installed.
        if let Some(copied) = copied.filter(|it| self.has_command(it) || !is_installed(&name)) {
            *first = copied;
        } else if !self.has_command(first)
            && self.places.iter().all(|it| self.seen(&it.0).as_ref() != Some(first))
        {
            // A binary that the Dockerfile builds is expected in the service's folder.
            let is_of_image = first.starts_with('/') && !first.starts_with(WORK);
            let expected = if is_of_image { format!("./{name}") } else { first.clone() };
            // A tool of the image may be installed elsewhere. A built program must not be taken for one.
            let is_tool = !first.contains('/') || first.contains("bin/");
            let tools = [name.clone(), name.replace("python", "python3")].into_iter().filter(|_| is_tool);
            *first = [format!("./{name}")]
                .into_iter()
                .chain(tools)
                .find(|it| self.has_command(it))
                .unwrap_or(expected);
        }
        let is_own = first.contains('/') || !is_installed(first);
        if let Some(text) = self
            .read(first, &self.home)
            .filter(|text| is_own && (text.starts_with("#!") || first.ends_with(".sh")))
        {
            // The program's `PATH` gets the tools of a script only if it is named by a relative path.
            if first.starts_with(WORK) {
                let way = relative(&self.real(first), &self.home).to_string_lossy().into_owned();
                *first = if way.contains('/') { way } else { format!("./{way}") };
            }
            // A Dockerfile often makes its script executable.
            let needs_interpreter = first.ends_with(".sh")
                || !self.source(first, &self.home).is_some_and(|it| is_executable(&it));
            let line = text.lines().next().and_then(|it| it.strip_prefix("#!")).unwrap_or_default();
            let named = line.split_whitespace().map(name_of).find(|it| *it != "env" && !it.starts_with('-'));
            words.splice(
                ..0,
                needs_interpreter.then(|| named.filter(|it| !it.ends_with("sh")).unwrap_or("bash").into()),
            );
        }
        words
    }

    /// The place on the user's machine of a path that the program sees, apart from mounts.
    pub fn real(&self, seen: &str) -> PathBuf {
        self.real_from(seen, &self.home)
    }

    pub fn real_from(&self, seen: &str, directory: &Path) -> PathBuf {
        normal(
            &Path::new(seen)
                .strip_prefix(WORK)
                .map_or_else(|_| directory.join(seen), |it| self.folder.root.join(it)),
        )
    }

    /// The container's path for such a place.
    fn in_container(&self, real: &Path) -> PathBuf {
        let (top, local) = self.top();
        real.strip_prefix(local).map_or(real.into(), |rest| normal(&top.join(rest)))
    }

    /// The file that a program in `directory` finds at a path, with the mounts. A path with wildcards stands for a match.
    pub fn source(&self, seen: &str, directory: &Path) -> Option<PathBuf> {
        let real = self.real_from(seen, directory);
        let (path, pattern) = (self.in_container(&real), name_of(&real));
        let matching = || {
            let mounted =
                self.places.iter().find(|it| it.1.parent() == path.parent() && fits(pattern, name_of(&it.1)));
            let parents = self.sources(path.parent()?).into_iter().chain(real.parent().map(PathBuf::from));
            let mut own =
                parents.flat_map(|parent| names_in(&parent).into_iter().map(move |it| parent.join(it)));
            mounted.map(|it| it.0.clone()).or_else(|| own.find(|it| fits(pattern, name_of(it))))
        };
        let found = if pattern.contains('*') { matching() } else { self.sources(&path).into_iter().next() };
        found.or(Some(real.clone())).filter(|it| it.exists())
    }

    /// The same for its text, if it is a file of the project.
    pub fn read(&self, seen: &str, directory: &Path) -> Option<String> {
        let path = self.in_container(&self.real_from(seen, directory));
        let own = self.texts.iter().rfind(|it| it.0 == path).map(|it| it.1.clone());
        own.or_else(|| {
            small_text(&self.source(seen, directory).filter(|it| it.starts_with(&self.folder.root))?)
        })
    }

    pub fn has(&self, seen: &str, directory: &Path) -> bool {
        self.source(seen, directory).is_some() || self.read(seen, directory).is_some()
    }

    /// The path of a command that comes with the user's files.
    pub fn own_command(&self, name: &str) -> Option<String> {
        let mut paths =
            self.own_path.iter().map(String::as_str).chain(USUAL_PATH).map(|it| format!("{it}/{name}"));
        let is_users =
            |path: &str| self.source(path, &self.home).is_some_and(|it| it.starts_with(&self.folder.root));
        paths.find(|path| is_users(path) || self.read(path, &self.home).is_some())
    }

    fn has_command(&self, word: &str) -> bool {
        match word.contains('/') {
            true => {
                self.source(word, &self.home).is_some_and(|it| it.is_file())
                    || self.read(word, &self.home).is_some()
            }
            false => is_installed(word) || self.own_command(word).is_some(),
        }
    }
}
