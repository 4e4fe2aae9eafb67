//! Reads what a service mounts: its `volumes`, `tmpfs`, `configs` and `secrets`.

use std::path::Path;

use super::{
    forms::cleaned,
    keys,
    loader::{COST, OF_ENVIRONMENT},
    runtime::ServiceReader,
    scalars::{flag_at, printed, text_at},
    service::{Mount, MountSource, Service},
    stack::ComposeVolume,
};
use crate::{PropertiesError, shown, yaml::Value};

const UNREAD_SIZE: &str = "the size of a tmpfs is not limited";

impl ServiceReader<'_> {
    pub(super) fn add_mounts(&self, value: &Value, service: &mut Service) -> Result<(), PropertiesError> {
        for item in value.items_at(&["volumes"]) {
            let missing = || item.place().error("this volume lacks its `target`");
            let target = text_at(item, &["target"]).ok_or_else(missing)?;
            // Docker rejects it. To Compose, `d:/data` is a path of Windows.
            if target.contains(':') {
                service.runtime.note(format!(
                    "`volumes`: {} is no path in a container, and is not read",
                    shown(&target)
                ));
            } else if let Some(volume) = self.volume(item, service)? {
                self.mount(&target, volume, "", service);
            }
            if item.at(&["tmpfs", "size"]).is_some() {
                service.runtime.note(UNREAD_SIZE);
            }
        }
        for entry in value.get("tmpfs").into_iter().flat_map(Value::one_or_more).filter_map(printed) {
            let (target, options) = entry.split_once(':').unwrap_or((&entry, ""));
            self.mount(target, ComposeVolume::Tmpfs, "", service);
            if options.contains("size=") {
                service.runtime.note(UNREAD_SIZE);
            }
        }
        for (kind, folder, shape) in
            [("configs", "/", keys::CONFIG), ("secrets", "/run/secrets", keys::SECRET)]
        {
            for item in value.items_at(&[kind]) {
                let name = text_at(item, &["source"]).unwrap_or_default();
                let target =
                    cleaned(&Path::new(folder).join(text_at(item, &["target"]).unwrap_or(name.clone())));
                let Some(defined) = self.resource(kind, &name, item)? else { continue };
                service.outside.add(&defined.outside());
                service.runtime.note_unread(shape.unread(defined, &format!("{kind}.{name}")));
                let file =
                    text_at(defined, &["file"]).map(|it| ComposeVolume::Bind(self.loader.path(&it), true));
                let text = ["content", OF_ENVIRONMENT].into_iter().find_map(|key| printed(defined.get(key)?));
                let label = format!("the {} {name},", kind.trim_end_matches('s'));
                match file.or(text.map(ComposeVolume::Content)) {
                    Some(volume) => self.mount(&target, volume, &label, service),
                    None => service.runtime.note(format!("{} is not among your files", shown(&target))),
                }
            }
        }
        Ok(())
    }

    /// The project's definition of what `user` refers to. The search and the definition count in the budget.
    fn resource(&self, kind: &str, name: &str, user: &Value) -> Result<Option<&Value>, PropertiesError> {
        self.loader.scope.budget.spend(COST + self.project.entries_at(&[kind]).len(), &user.place())?;
        self.project.at(&[kind, name]).map(|it| self.loader.spend(it).map(|()| it)).transpose()
    }

    /// `label` names a text in places.
    fn mount(&self, target: &str, volume: ComposeVolume, label: &str, service: &mut Service) {
        let target = cleaned(&Path::new("/").join(target));
        let source = match &volume {
            ComposeVolume::Bind(path, _) => {
                Some((self.loader.name_of(path), MountSource::Path(path.clone())))
            }
            ComposeVolume::Content(text) => Some((label.into(), MountSource::Text(text.clone()))),
            _ => None,
        };
        service.mounts.extend(source.map(|(name, source)| Mount { name, source, target: target.clone() }));
        service.runtime.volumes.insert(target, volume);
    }

    fn volume(&self, item: &Value, service: &mut Service) -> Result<Option<ComposeVolume>, PropertiesError> {
        let is_read_only = flag_at(item, &["read_only"])?.unwrap_or_default();
        Ok(Some(match (item.text_at(&["type"]).unwrap_or_default(), text_at(item, &["source"])) {
            ("bind", Some(path)) if path.contains(':') => {
                service
                    .runtime
                    .note(format!("`volumes`: the source {} has a colon, and is not mounted", shown(&path)));
                return Ok(None);
            }
            ("bind", Some(path)) => ComposeVolume::Bind(self.loader.path(&path), is_read_only),
            ("bind", None) => {
                return Err(item
                    .place()
                    .error(format!("this bind mount lacks its `source`{}", item.outside().hint())));
            }
            ("volume", Some(name)) => self.named_volume(&name, item, is_read_only, service)?,
            ("volume", None) => ComposeVolume::Anonymous,
            ("tmpfs", _) => ComposeVolume::Tmpfs,
            (other, _) => {
                service.runtime.note(format!("`volumes` of the type `{other}` are not read"));
                return Ok(None);
            }
        }))
    }

    fn named_volume(
        &self,
        key: &str,
        item: &Value,
        is_read_only: bool,
        service: &mut Service,
    ) -> Result<ComposeVolume, PropertiesError> {
        let subpath =
            text_at(item, &["volume", "subpath"]).map(|it| cleaned(Path::new(&it))).filter(|it| it != ".");
        if subpath.as_ref().is_some_and(|it| it.starts_with('/') || Path::new(it).starts_with("..")) {
            return Err(item.place().error("`subpath` must lie inside its volume"));
        }
        let with_subpath = |name: &str| subpath.as_ref().map_or(name.into(), |it| format!("{name}/{it}"));
        let Some(defined) = self.resource("volumes", key, item)? else {
            return Ok(ComposeVolume::Named(with_subpath(key), is_read_only));
        };
        service.outside.add(&defined.outside());
        service.runtime.note_unread(keys::VOLUME.unread(defined, &format!("volumes.{key}")));
        let option = |name: &str| text_at(defined, &["driver_opts", name]).unwrap_or_default();
        let is_local = defined.text_at(&["driver"]).is_none_or(|it| it == "local");
        let is_bound = option("o").split(',').any(|it| ["bind", "rbind"].contains(&it));
        if is_local && is_bound && !option("device").is_empty() {
            return Ok(ComposeVolume::Bind(self.loader.path(&with_subpath(&option("device"))), is_read_only));
        }
        if is_local && option("type") == "tmpfs" && self.has_one_user(key, service)? {
            if option("o").contains("size=") {
                service.runtime.note(UNREAD_SIZE);
            }
            return Ok(ComposeVolume::Tmpfs);
        }
        let has_options = !defined.entries_at(&["driver_opts"]).is_empty();
        for (unread, _) in [("driver", !is_local), ("driver_opts", has_options)].iter().filter(|it| it.1) {
            service
                .runtime
                .note(format!("`volumes.{key}.{unread}` is not read: it is a durable volume here"));
        }
        // Keys with the same `name` are one volume.
        let name = given_name(defined);
        let all = self.project.entries_at(&["volumes"]).iter();
        let same = all.filter(|it| name.is_some() && given_name(&it.value) == name).map(|it| it.key.as_str());
        Ok(ComposeVolume::Named(with_subpath(same.min().unwrap_or(key)), is_read_only))
    }

    /// Docker empties a volume in memory when its last container stops.
    fn has_one_user(&self, volume: &str, service: &Service) -> Result<bool, PropertiesError> {
        let all =
            self.project.entries_at(&["services"]).iter().flat_map(|it| it.value.items_at(&["volumes"]));
        self.loader.scope.budget.spend(all.clone().count(), &service.place)?;
        let is_it =
            |it: &Value| it.text_at(&["type"]) == Some("volume") && it.text_at(&["source"]) == Some(volume);
        Ok(service.replicas.is_none_or(|it| it <= 1) && all.filter(|it| is_it(it)).count() == 1)
    }
}

fn given_name(volume: &Value) -> Option<&str> {
    volume.text_at(&["name"]).or(volume.text_at(&["external", "name"]))
}
