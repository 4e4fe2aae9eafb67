//! The `volumes` of a program. A run starts without the data that earlier containers have left.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

use serde_json::json;
use trial_serve::existing::{
    stack::{ComposeService, ComposeVolume, EntrySource},
    text_of,
};

use super::{
    SECRETS, Stack,
    local::Layout,
    member::{Member, given},
};
use crate::shown::ShowPath;

/// A recipe keeps its data below this directory.
pub const HOME: &str = "/trial/home";

impl Stack<'_> {
    /// Whether a container may see what another one writes to this volume.
    fn is_shared(&self, volume: &ComposeVolume) -> bool {
        let source = |it: &ComposeVolume| match it {
            ComposeVolume::Named(name, _) => name.split('/').next().map(Into::into),
            ComposeVolume::Bind(path, _) => Some(self.folder.absolute(path)),
            _ => None,
        };
        let own = source(volume);
        let users = self
            .services
            .iter()
            .filter(|it| own.is_some() && it.volumes.values().any(|it| source(it) == own));
        users.map(|it| it.replicas).sum::<u32>() > 1
    }

    /// Also sets `tmpfs`. `layout` is that of a local command.
    pub(super) fn volumes(
        &mut self,
        service: &ComposeService,
        member: &mut Member,
        layout: Option<&Layout<'_>>,
    ) -> Vec<String> {
        let is_recipe = layout.is_none() && !member.fields.contains_key("image");
        let data = member.database.iter().flat_map(|it| it.0.data).copied();
        let data: Vec<&str> = data.chain(service.environment.get("PGDATA").map(String::as_str)).collect();
        // The Dockerfile of a database adds its scripts and settings.
        let entries = service.dockerfile.iter().flat_map(|it| &it.entries);
        let copies = entries.filter(|it| is_recipe && it.target.parent().is_some()).filter_map(|entry| {
            let volume = match &entry.source {
                EntrySource::Local(local) if local.exists() => ComposeVolume::Bind(local.clone(), true),
                EntrySource::Text(text) => ComposeVolume::Content(text.clone()),
                _ => return None,
            };
            Some((entry.target.to_string_lossy().into(), volume))
        });
        let mut all: BTreeMap<String, ComposeVolume> = copies.collect();
        all.extend(service.volumes.clone());
        let (mut out, mut tmpfs) = (Vec::new(), BTreeSet::new());
        for (mut target, volume) in all {
            let is_file = matches!(&volume, ComposeVolume::Bind(path, _) if path.is_file());
            let is_data = !is_file && data.iter().any(|it| Path::new(&target).starts_with(it));
            let is_shared = self.is_shared(&volume);
            if let Some((layout, moved)) = layout.and_then(|it| Some((it, it.below_workdir(&target)?))) {
                // The sources, and what the image would put into a volume such as node_modules, are there already.
                let real = layout.real(&moved);
                let is_there = match &volume {
                    ComposeVolume::Bind(path, _) => self.folder.absolute(path) == real && real.exists(),
                    ComposeVolume::Anonymous => true,
                    ComposeVolume::Tmpfs => false,
                    _ => {
                        real.ends_with("node_modules")
                            || real.read_dir().is_ok_and(|mut it| it.next().is_some())
                    }
                };
                if is_there && (!is_shared || real.ends_with("node_modules")) {
                    continue;
                }
                target = moved;
            }
            let with = |source: &str, is_read_only| {
                format!("{source}:{target}{}", if is_read_only { ":ro" } else { "" })
            };
            out.extend(match volume {
                ComposeVolume::Tmpfs => {
                    tmpfs.insert(if is_data && is_recipe { HOME.into() } else { target.clone() });
                    None
                }
                _ if is_data && is_recipe => None,
                _ if !is_shared && ["/tmp", "/run", "/dev/shm"].contains(&target.as_str()) => None,
                ComposeVolume::Named(name, is_read_only) => Some(with(&name, is_read_only)),
                ComposeVolume::Bind(path, is_read_only) if !is_data => {
                    let inside = self.folder.inside(&path).filter(|_| !path.starts_with("~"));
                    let why = if inside.is_some() { "does not exist" } else { "is outside the project" };
                    let source = inside.filter(|_| path.exists() || !is_read_only);
                    let note = format!("{}: {} {why}, and is not mounted", service.name, path.shown());
                    self.notes.extend(source.is_none().then_some(note));
                    source.map(|it| with(&format!("./{it}"), is_read_only))
                }
                ComposeVolume::Content(text) => {
                    let name = format!("{}{target}", service.name).replace(['/', ':'], "-");
                    Some(with(&format!("./{}", self.add_file(&format!("{SECRETS}/{name}"), &text)), true))
                }
                ComposeVolume::Bind(..) | ComposeVolume::Anonymous => Some(target.clone()),
            });
        }
        member.fields.extend(given(json!({ "tmpfs": tmpfs })));
        out
    }
}

/// The variables, with `NAME` for each `NAME_FILE` that names a mounted file.
pub fn with_secret_files(
    service: &ComposeService,
    env: &BTreeMap<String, String>,
) -> BTreeMap<String, String> {
    let read = env.iter().filter_map(|(name, path)| {
        let name = name.strip_suffix("_FILE")?;
        let text = match service.volumes.get(path)? {
            ComposeVolume::Bind(file, _) if file.is_file() => text_of(file).ok()?,
            ComposeVolume::Content(text) => text.clone(),
            _ => return None,
        };
        Some((name.into(), text.trim_end_matches('\n').into()))
    });
    env.clone().into_iter().chain(read).collect()
}
