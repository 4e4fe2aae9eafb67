//! Where a service that runs without its image finds its files: the paths of its container, on the user's machine.

use std::path::{Path, PathBuf};

use trial_serve::existing::stack::{ComposeService, ComposeVolume, normal};

use crate::shown::ShowPath;

/// Where programs see the scenario's folder.
const WORK: &str = "/trial/work";
/// Words with which a shell line may begin, and that are no files.
const OF_SHELL: &str =
    ". case cd command eval exit export for if read set source trap type ulimit umask unset until while";

/// Whether the user's `PATH` has a command.
pub fn is_installed(command: &str) -> bool {
    let path = std::env::var_os("PATH").unwrap_or_default();
    !command.contains('/') && std::env::split_paths(&path).any(|it| it.join(command).is_file())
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
    folder: &'a Folder,
    /// Files and folders of the user's, each with its path in the container. The last match counts.
    places: Vec<(PathBuf, PathBuf)>,
    /// The container's working directory.
    workdir: PathBuf,
    /// The user's folder that stands for it.
    pub home: PathBuf,
}

impl<'a> Layout<'a> {
    pub fn of(service: &ComposeService, folder: &'a Folder) -> Layout<'a> {
        let built = service.dockerfile.clone().unwrap_or_default();
        let workdir = Path::new("/").join(service.workdir.as_ref().map_or(built.workdir, PathBuf::from));
        let mut places = built.copies;
        // Other volumes are mounted at their own paths.
        places.extend(service.volumes.iter().filter_map(|(target, volume)| match volume {
            ComposeVolume::Bind(path, _) => Some((folder.absolute(path), PathBuf::from(target))),
            _ => None,
        }));
        places.retain(|it| it.0.starts_with(&folder.root));
        let context = folder.absolute(service.context.as_deref().unwrap_or(Path::new(".")));
        let mut layout = Layout { folder, places, workdir, home: context };
        // `COPY api/main.py .` suggests the folder `api`.
        let beside = layout.places.iter().rev().find_map(|(local, seen)| {
            let is_same = seen.parent() == Some(&layout.workdir) && local.file_name() == seen.file_name();
            local.parent().filter(|it| is_same && it.starts_with(&layout.home)).map(Path::to_owned)
        });
        if let Some(home) = layout.find(".").filter(|it| it.is_dir()).or(beside) {
            layout.home = home;
        }
        layout
    }

    /// The user's file that the container has at a path.
    fn find(&self, path: &str) -> Option<PathBuf> {
        let path = normal(&self.workdir.join(path));
        let all = self
            .places
            .iter()
            .rev()
            .filter_map(|(local, seen)| Some(local.join(path.strip_prefix(seen).ok()?)));
        all.map(|it| normal(&it)).find(|it| it.exists())
    }

    fn seen(&self, local: &Path) -> Option<String> {
        Some(format!("{WORK}/{}", self.folder.inside(local)?).trim_end_matches('/').into())
    }

    /// Where the program sees a path below the container's working directory.
    pub fn below_workdir(&self, path: &str) -> Option<String> {
        let rest =
            Path::new(path).strip_prefix(&self.workdir).ok().filter(|_| self.workdir.parent().is_some())?;
        self.seen(&self.home.join(rest))
    }

    /// Where the program sees what the container has at a path. `None` if the path can stay.
    fn moved(&self, path: &str) -> Option<String> {
        let is_path =
            path.contains(['/', '.']) && path.contains(char::is_alphanumeric) && !path.starts_with("//");
        let found = self.find(path).filter(|it| is_path && *it != normal(&self.home.join(path)));
        found.and_then(|it| self.seen(&it)).or_else(|| self.below_workdir(path).filter(|_| is_path))
    }

    /// A word of a command or a variable's value, with its paths moved.
    pub fn text(&self, text: &str) -> String {
        let ends = |it: char| it.is_whitespace() || "=:;,&|<>()\"'".contains(it);
        let parts = text.split_inclusive(ends).map(|part| {
            let path = part.trim_end_matches(ends);
            self.moved(path).map_or(part.into(), |it| it + &part[path.len()..])
        });
        parts.collect()
    }

    /// The container's command, for the user's machine.
    pub fn command(&self, words: &[String]) -> Vec<String> {
        let name = |word: &str| word.rsplit('/').next().unwrap_or(word).to_owned();
        // The supervisor does the work of an init process.
        let words = words.iter().skip_while(|it| ["tini", "dumb-init", "--"].contains(&name(it).as_str()));
        let mut words: Vec<String> = words.map(|it| self.text(it)).collect();
        let Some(first) = words.first_mut() else { return words };
        if !self.has_command(first) {
            let name = name(first);
            let copied =
                ["/usr/local/bin", "/usr/bin"].iter().find_map(|it| self.moved(&format!("{it}/{name}")));
            // A binary that the Dockerfile builds is expected in the service's folder.
            let expected = if first.starts_with('/') && !first.starts_with(WORK) {
                format!("./{name}")
            } else {
                first.clone()
            };
            let mut others =
                copied.into_iter().chain([format!("./{name}"), name.replace("python", "python3"), name]);
            *first = others.find(|it| self.has_command(it)).unwrap_or(expected);
        }
        // A Dockerfile often makes its script executable.
        if first.ends_with(".sh") && self.real(first).is_file() {
            words.insert(0, "bash".into());
        }
        words
    }

    /// The user's file at a path that the program sees.
    pub fn real(&self, seen: &str) -> PathBuf {
        Path::new(seen)
            .strip_prefix(WORK)
            .map_or_else(|_| self.home.join(seen), |it| self.folder.root.join(it))
    }

    pub fn has_command(&self, word: &str) -> bool {
        if word.contains('/') { self.real(word).is_file() } else { is_installed(word) }
    }

    /// The program or the file that a command needs, and that the machine lacks.
    pub fn missing<'w>(&self, words: &'w [String]) -> Option<&'w str> {
        if let [shell, flag, line] = words
            && shell.ends_with("sh")
            && flag == "-c"
        {
            let first = line.split_whitespace().find(|it| *it != "exec")?;
            let is_plain = first.chars().all(|it| it.is_alphanumeric() || "./_-".contains(it));
            return Some(first).filter(|it| {
                is_plain && !OF_SHELL.split(' ').any(|own| own == *it) && !self.has_command(it)
            });
        }
        let is_code = |word: &&String| {
            [".jar", ".js", ".py", ".dll", ".rb"].iter().any(|it| word.ends_with(it))
                && !word.contains([' ', '=', ':'])
        };
        let file = words.iter().skip(1).filter(is_code).find(|it| !self.real(it).exists());
        words.first().filter(|it| !self.has_command(it)).or(file).map(String::as_str)
    }
}
