//! The texts that tell what a service does: its command, its variables and its mounted files.

use std::path::Path;

use trial_serve::existing::{
    stack::{ComposeService, ComposeVolume},
    text_of,
};

use crate::starter::stack::services::words_in;

/// Of each mount, this many files and folders are looked at. The nearest come first.
const MOST_ENTRIES: usize = 200;
const LARGEST_FILE: u64 = 256 << 10;

/// A file that a container gets from the project.
pub struct MountedFile {
    /// The last part of its path in the container.
    pub name: String,
    /// Empty if it is large, or no text.
    pub text: String,
}

pub fn mounted_files(service: &ComposeService) -> Vec<MountedFile> {
    let name_of = |path: &Path| path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let copies = service.dockerfile.iter().flat_map(|it| it.copies());
    let mut sources = Vec::from_iter(copies.map(|(local, seen)| (local.clone(), seen.clone())));
    let mut files = Vec::new();
    for (target, volume) in &service.volumes {
        match volume {
            ComposeVolume::Bind(path, _) => sources.push((path.clone(), target.into())),
            ComposeVolume::Content(text) => {
                files.push(MountedFile { name: name_of(target.as_ref()), text: text.clone() });
            }
            _ => {}
        }
    }
    for (source, target) in sources {
        let mut all = vec![(source, name_of(&target))];
        for nth in 0..MOST_ENTRIES {
            let Some((path, name)) = all.get(nth).cloned() else { break };
            if let Some(about) = path.metadata().ok().filter(std::fs::Metadata::is_file) {
                let text = (about.len() <= LARGEST_FILE).then(|| text_of(&path).ok()).flatten();
                files.push(MountedFile { name, text: text.unwrap_or_default() });
            }
            let mut inner =
                Vec::from_iter(path.read_dir().into_iter().flatten().flatten().map(|it| it.path()));
            inner.sort();
            all.extend(
                inner.into_iter().map(|it| (it.clone(), name_of(&it))).filter(|it| !it.1.starts_with('.')),
            );
        }
    }
    files
}

/// Its command, and the scripts that the command names.
pub fn commands(service: &ComposeService) -> String {
    let line = words_in(service).join(" ");
    let scripts =
        mounted_files(service).into_iter().filter(|it| it.text.starts_with("#!") || it.name.ends_with(".sh"));
    let named = Vec::from_iter(scripts.filter(|it| line.contains(&it.name)).map(|it| it.text));
    [vec![line], named].concat().join("\n")
}

/// The same, with the values of its variables.
pub fn settings(service: &ComposeService) -> String {
    let values = Vec::from_iter(service.environment.values().cloned());
    [vec![commands(service)], values].concat().join("\n")
}
