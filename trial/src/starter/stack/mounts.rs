//! Shows a local command the files that its image has at other places than the user's folder does.
//!
//! The command runs in one folder of the user's. All else that `COPY` puts beside those files, or elsewhere, is mounted.

use std::{
    collections::{BTreeSet, VecDeque},
    path::{Path, PathBuf},
};

use trial_serve::existing::stack::{
    ComposeService, ComposeVolume, Dockerfile, EntrySource, name_of, names_in,
};

use super::{
    SECRETS, Stack,
    local::{Layout, is_script, small_text},
    member::Member,
    services::words_in,
};

/// Of one service.
const MOST_MOUNTS: usize = 200;
/// So many of its files are searched for absolute paths.
const MOST_SEARCHED: usize = 2_000;
/// Folders that hold no sources.
const UNSEARCHED: [&str; 6] = ["node_modules", "target", "vendor", "venv", "build", "__pycache__"];
/// No volume can be below these.
const OF_KERNEL: [&str; 4] = ["/dev", "/proc", "/sys", "/trial"];
/// Each machine has its own.
const PRIVATE: [&str; 4] = ["/tmp", "/var/tmp", "/run", "/var/run"];

/// The mounts that make a directory look as in the image.
struct Overlay<'a> {
    layout: &'a Layout<'a>,
    /// The paths of the container that need no mount.
    is_settled: &'a dyn Fn(&Path) -> bool,
    /// The user's files, each with its path in the container.
    mounts: Vec<(PathBuf, PathBuf)>,
}

impl Overlay<'_> {
    /// `beneath` is what the program would see at `path`. A directory that `stays` only gets further entries.
    fn add(&mut self, path: &Path, mut beneath: PathBuf, stays: bool) {
        if (self.is_settled)(path) || self.mounts.len() > MOST_MOUNTS {
            return;
        }
        let mut sources = self.layout.sources(path);
        if let Some(file) = sources.first().filter(|it| !it.is_dir()) {
            self.mounts.extend((*file != beneath).then(|| (file.clone(), path.into())));
            return;
        }
        sources.retain(|it| it.is_dir());
        let (top, local) = self.layout.top();
        sources.extend((path == top && path.parent().is_some()).then(|| local.into()));
        let is_of_machine = beneath.is_dir() && !beneath.starts_with(&self.layout.folder.root);
        if let Some(first) =
            sources.first().filter(|_| !stays && !is_of_machine && !sources.contains(&beneath))
        {
            self.mounts.push((first.clone(), path.into()));
            beneath.clone_from(first);
        }
        let mut names =
            BTreeSet::from_iter(sources.iter().filter(|it| **it != beneath).flat_map(|it| names_in(it)));
        let below = self.layout.places.iter().filter_map(|it| it.1.strip_prefix(path).ok()?.iter().next());
        names.extend(below.map(|it| it.to_string_lossy().into_owned()));
        for name in names.iter().filter(|it| *it != ".git") {
            self.add(&path.join(name), beneath.join(name), false);
        }
    }
}

/// The scripts, sources and configs of a container, as one text.
fn searched_text(layout: &Layout<'_>) -> String {
    let mut text = String::from_iter(layout.texts.iter().map(|it| it.1.as_str()));
    let mut left = VecDeque::from_iter(layout.places.iter().map(|it| it.0.clone()));
    let is_searched = |name: &String| {
        let is_about_images =
            ["ockerfile", "compose", ".md", ".scenario.json", ".stack"].iter().any(|it| name.contains(it));
        !is_about_images && !UNSEARCHED.contains(&name.as_str()) && (!name.starts_with('.') || name == ".env")
    };
    for _ in 0..MOST_SEARCHED {
        let Some(path) = left.pop_front() else { break };
        left.extend(names_in(&path).into_iter().filter(is_searched).map(|it| path.join(it)));
        text.extend(["\n".into(), small_text(&path).unwrap_or_default()]);
    }
    text
}

fn mentions(text: &str, path: &Path) -> bool {
    let (path, is_part) = (path.to_string_lossy(), |it: char| it.is_alphanumeric() || "._-@".contains(it));
    let mut places = text.match_indices(&*path).map(|it| it.0);
    places.any(|at| {
        !text[..at].ends_with(|it| is_part(it) || it == '/') && !text[at + path.len()..].starts_with(is_part)
    })
}

/// Whether a path of the container is one that the program finds by way of its working directory.
fn is_near(path: &Path, layout: &Layout<'_>) -> bool {
    let is_of_machine = || path.iter().nth(1).is_some_and(|it| Path::new("/").join(it).is_dir());
    path.starts_with(layout.top().0) && (layout.top().0.parent().is_some() || !is_of_machine())
}

/// Where the program sees a path of the container.
fn moved(path: &Path, layout: &Layout<'_>) -> String {
    let (top, local) = layout.top();
    let inside = path.strip_prefix(top).ok().filter(|_| is_near(path, layout));
    inside.and_then(|rest| layout.seen(&local.join(rest))).unwrap_or(path.to_string_lossy().into())
}

fn is_volume(service: &ComposeService, path: &Path) -> bool {
    service.volumes.keys().any(|it| path.starts_with(it))
}

fn target_of(volume: &str) -> &str {
    volume.split(':').nth(1).unwrap_or(volume)
}

impl Stack<'_> {
    /// Adds to the `volumes` of the compose file.
    pub(super) fn add_mounts(
        &mut self,
        service: &ComposeService,
        layout: &Layout<'_>,
        member: &mut Member,
        volumes: &mut Vec<String>,
    ) {
        let Some(built) = &service.dockerfile else { return };
        let ((top, local), line, run) = (layout.top(), words_in(service).join(" "), member.run.join(" "));
        // The command has got the user's path of its jar or binary.
        let is_replaced = |path: &Path| {
            let is_named =
                |file: &PathBuf| file.is_file() && layout.seen(file).is_some_and(|it| run.contains(&it));
            !is_script(name_of(path))
                && line.contains(name_of(path))
                && layout.sources(path).first().is_some_and(is_named)
        };
        let is_settled =
            |path: &Path| is_volume(service, path) || is_replaced(path) || !is_near(path, layout);
        let mut near = Overlay { layout, is_settled: &is_settled, mounts: Vec::new() };
        near.add(top, local.into(), true);
        // A script or a config may name a file by the path that it has in the image.
        let text = searched_text(layout);
        let is_unnamed = |path: &Path| match top.parent() {
            Some(_) => path == top && !mentions(&text, path),
            None => path.parent() == Some(top) && is_near(path, layout) && !mentions(&text, path),
        };
        let is_settled = |path: &Path| {
            is_volume(service, path) && !is_near(path, layout)
                || is_unnamed(path)
                || OF_KERNEL.iter().any(|it| path.starts_with(it))
                || is_replaced(path) && !mentions(&text, path)
        };
        let mut far = Overlay { layout, is_settled: &is_settled, mounts: Vec::new() };
        far.add("/".as_ref(), "/".into(), true);

        let near = near.mounts.into_iter().map(|(source, path)| (source, moved(&path, layout)));
        let far = far.mounts.into_iter().map(|(source, path)| (source, path.to_string_lossy().into()));
        let entry = |(source, target): (PathBuf, String)| {
            // All that mount a file share its changes. In Docker, each has its own.
            let mode = if self.copiers(&source) > 1 { ":ro" } else { "" };
            Some(format!("./{}:{target}{mode}", self.folder.inside(&source)?))
        };
        let mut all = Vec::from_iter(near.chain(far).filter_map(entry));
        if all.len() > MOST_MOUNTS || all.iter().any(|it| it.trim_end_matches(":ro").matches(':').count() > 1)
        {
            let why = format!("they need more than {MOST_MOUNTS} mounts, or have `:` in their names");
            member.needs.push(format!(
                "the files of its COPY lines: {why}. Instead, {}",
                self.advice.building(service)
            ));
            all.clear();
        }
        let is_aliased = top.parent().is_some() && !is_unnamed(top);
        let named =
            service.volumes.iter().filter(|(target, _)| is_aliased && is_near(target.as_ref(), layout));
        all.extend(named.filter_map(|(target, volume)| match volume {
            ComposeVolume::Named(name, is_read_only) if !target.ends_with("node_modules") => {
                Some(format!("{name}:{target}{}", if *is_read_only { ":ro" } else { "" }))
            }
            _ => None,
        }));
        let texts = self.text_mounts(service, built, layout, is_aliased || top.parent().is_none());
        for volume in texts.into_iter().chain(all).chain(directories(service, built, layout)) {
            if volumes.iter().all(|it| target_of(it) != target_of(&volume)) {
                volumes.push(volume);
            }
        }
    }

    /// The files that the Dockerfile writes, the latest first. With `is_aliased`, also at their paths in the image.
    fn text_mounts(
        &mut self,
        service: &ComposeService,
        built: &Dockerfile,
        layout: &Layout<'_>,
        is_aliased: bool,
    ) -> Vec<String> {
        let mut texts = layout.texts.clone();
        // Libraries such as dotenv would read the settings for the user's own machine.
        let dotenv = layout.workdir.join(".env");
        let is_copied = !built.ignores_dotenv && layout.find(".env").is_some()
            || built.entries.iter().any(|it| it.target == dotenv);
        let is_typed = self.options.run.iter().any(|it| it.0 == service.name);
        if layout.home.join(".env").is_file() && !is_copied && !is_typed {
            texts.insert(0, (dotenv, String::new()));
        }
        let mut all = Vec::new();
        for (path, text) in texts.iter().filter(|it| !is_volume(service, &it.0)) {
            let name = format!("{}{}", service.name, path.to_string_lossy()).replace(['/', ':'], "-");
            let file = self.add_file(&format!("{SECRETS}/{name}"), text);
            let alias = (is_aliased && !path.ends_with(".env")).then(|| path.to_string_lossy().into());
            all.extend([moved(path, layout)].into_iter().chain(alias).map(|it| format!("./{file}:{it}")));
        }
        all
    }

    /// How many containers have a copy of a file of the user's.
    fn copiers(&self, file: &Path) -> u32 {
        let has = |service: &&ComposeService| {
            let mut copies = service.dockerfile.iter().flat_map(|it| it.copies());
            copies.any(|(local, _)| file.starts_with(local) || local.starts_with(file))
        };
        self.services.iter().filter(has).map(|it| it.replicas).sum()
    }
}

/// The volumes for `VOLUME` and `mkdir`. The root of the real machine is read-only.
fn directories(service: &ComposeService, built: &Dockerfile, layout: &Layout<'_>) -> Vec<String> {
    let is_needed = |path: &&PathBuf| {
        let is_there = match is_near(path, layout) {
            true => layout.has(&moved(path, layout), &layout.home),
            false => {
                PRIVATE.iter().any(|it| *path == Path::new(it)) || path.exists() && !path.starts_with("/var")
            }
        };
        let is_of_kernel = OF_KERNEL.iter().any(|it| path.starts_with(it));
        !is_there && !is_of_kernel && !is_volume(service, path) && !layout.top().0.starts_with(path)
    };
    let all = built.entries.iter().filter(|it| it.source == EntrySource::Directory).map(|it| &it.target);
    all.filter(is_needed).map(|it| moved(it, layout)).filter(|it| !it.contains(':')).collect()
}
