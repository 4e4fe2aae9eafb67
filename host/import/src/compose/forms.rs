//! Brings the tree of a project into Compose's long forms, and moves its paths to another folder.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Component, Path, PathBuf},
    rc::Rc,
};

use super::{merging::as_list, scalars::text_at};
use crate::{
    PropertiesError, shown,
    yaml::{Entry, Value},
};

const WRITTEN_TARGET: &str = "x-written-target";

type Changed = Result<Rc<Value>, PropertiesError>;

/// A copy in which `change` has replaced values. It gets the path of each, with `[]` for an item. It returns `None` for a
/// value that stays, and is then asked about the values in that one.
pub(super) fn rewritten(
    value: &Rc<Value>,
    path: &[&str],
    change: &impl Fn(&[&str], &Rc<Value>) -> Option<Changed>,
) -> Changed {
    if let Some(changed) = change(path, value) {
        return changed;
    }
    if value.is_list() {
        let path = [path, &["[]"]].concat();
        let items = value.items().iter().map(|it| rewritten(it, &path, change));
        return Ok(value.with_items(items.collect::<Result<_, _>>()?));
    }
    let mut entries = Vec::new();
    for entry in value.entries() {
        entries.push(entry.with_value(rewritten(
            &entry.value,
            &[path, &[entry.key.as_str()]].concat(),
            change,
        )?));
    }
    Ok(if value.is_map() { value.with_entries(entries) } else { Rc::clone(value) })
}

/// The project with long forms, and with only the last of the entries that set the same thing.
pub(super) fn canonical(project: &Rc<Value>) -> Changed {
    rewritten(project, &[], &|path, value| {
        let ["services", _, key] = path else { return None };
        let long = |inner: &str| {
            let long = |item: &Rc<Value>| if item.is_map() { Rc::clone(item) } else { item.below(&[inner]) };
            value.with_items(as_list(value).items().iter().map(long).collect())
        };
        let name = |item: &Value| item.text().and_then(|it| it.split('=').next()).map(str::to_owned);
        Some(Ok(match *key {
            "build" => {
                let build = as_map(key, value);
                build.get("args").map_or(Rc::clone(&build), |it| build.with("args", Some(unique(it, name))))
            }
            "depends_on" | "networks" | "models" => as_map(key, value),
            "environment" | "tmpfs" => unique(value, name),
            "env_file" => unique(&long("path"), |it| text_at(it, &["path"])),
            "configs" | "secrets" => unique(&long("source"), |it| {
                let folder = if *key == "secrets" { "/run/secrets" } else { "" };
                text_at(it, &["target"]).or_else(|| Some(format!("{folder}/{}", text_at(it, &["source"])?)))
            }),
            "volumes" if value.is_list() => match value.items().iter().map(long_volume).collect() {
                Ok(items) => {
                    // `/data/` and `/data` first count as two targets.
                    let written = |it: &Value| text_at(it, &[WRITTEN_TARGET]).or(text_at(it, &["target"]));
                    let items = unique(&value.with_items(items), written);
                    let bare = |it: &Rc<Value>| {
                        if it.is_map() { it.with(WRITTEN_TARGET, None) } else { Rc::clone(it) }
                    };
                    unique(&items.with_items(items.items().iter().map(bare).collect()), written)
                }
                Err(error) => return Some(Err(error)),
            },
            _ => Rc::clone(value),
        }))
    })
}

/// Of the items with the same key, the last takes the place of the first.
fn unique(list: &Value, key_of: impl Fn(&Value) -> Option<String>) -> Rc<Value> {
    let (mut items, mut positions) = (Vec::new(), BTreeMap::new());
    for item in list.items() {
        match key_of(item).map(|key| *positions.entry(key).or_insert(items.len())) {
            Some(nth) if nth < items.len() => items[nth] = Rc::clone(item),
            _ => items.push(Rc::clone(item)),
        }
    }
    if list.is_list() { list.with_items(items) } else { Rc::new(list.clone()) }
}

/// The map that the short form of a service's `build`, `depends_on`, `networks` or `models` stands for.
pub(super) fn as_map(key: &str, value: &Rc<Value>) -> Rc<Value> {
    if key == "build" {
        return if value.text().is_some() { value.below(&["context"]) } else { Rc::clone(value) };
    }
    let names: Option<Vec<&str>> = value.items().iter().map(|it| it.text()).collect();
    let Some(names) = names.filter(|_| value.is_list()) else { return Rc::clone(value) };
    let entry = |(name, item): (&str, &Rc<Value>)| {
        let dependency = [("condition", "service_started"), ("required", "true")];
        let value = map_of(item, if key == "depends_on" { &dependency } else { &[] });
        Entry { line: item.line, key: name.into(), value }
    };
    let mut seen = BTreeSet::new();
    value.with_entries(
        names.into_iter().zip(value.items()).filter(|it| seen.insert(it.0)).map(entry).collect(),
    )
}

/// A map at the place of `short`.
fn map_of(short: &Value, fields: &[(&str, &str)]) -> Rc<Value> {
    let entry = |(key, text): &(&str, &str)| Entry {
        line: short.line,
        key: (*key).into(),
        value: short.with_text(text),
    };
    short.with_entries(fields.iter().map(entry).collect())
}

/// The long form of `[SOURCE:]TARGET[:OPTIONS]`.
fn long_volume(item: &Rc<Value>) -> Changed {
    let Some(short) = item.text() else { return Ok(Rc::clone(item)) };
    // A single letter and a colon begin a path of Windows.
    let has_drive = |text: &str| text.starts_with(char::is_alphabetic) && text.chars().nth(1) == Some(':');
    let (mut parts, mut start) = (Vec::new(), 0);
    for (at, _) in short.match_indices(':') {
        if !has_drive(&short[start..]) || short[start..at].contains(':') {
            parts.push(&short[start..at]);
            start = at + 1;
        }
    }
    parts.push(&short[start..]);
    let (source, target, options) = match parts[..] {
        _ if parts.contains(&"") || parts.len() > 3 => {
            let (short, hint) = (shown(short), item.outside().hint());
            return Err(item
                .place()
                .error(format!("expected a volume such as `./data:/data`, not `{short}`{hint}")));
        }
        [source, target, options] => (source, target, options),
        [source, target] => (source, target, ""),
        _ => ("", short, ""),
    };
    let is_path = source.starts_with(['.', '/', '~']) || source.starts_with(r"\\") || has_drive(source);
    let is_read_only = options.split(',').rfind(|it| ["ro", "rw"].contains(it)) == Some("ro");
    let long = map_of(
        item,
        &[
            ("type", if is_path { "bind" } else { "volume" }),
            ("source", source),
            ("target", &cleaned(Path::new(target))),
            (WRITTEN_TARGET, target),
            ("read_only", &is_read_only.to_string()),
        ],
    );
    let copies_nothing = options.split(',').any(|it| it == "nocopy");
    Ok(long.with("volume", copies_nothing.then(|| map_of(item, &[("nocopy", "true")]))))
}

/// A path without needless `.`, `..` and slashes.
pub(super) fn cleaned(path: &Path) -> String {
    let mut out = PathBuf::new();
    for part in path.components() {
        match part {
            Component::CurDir => {}
            Component::ParentDir if out.file_name().is_some() || out.has_root() => drop(out.pop()),
            _ => out.push(part),
        }
    }
    if out.as_os_str().is_empty() { ".".into() } else { out.to_string_lossy().into_owned() }
}

/// Whether a path names a repository, an image or a service.
pub(super) fn is_remote(path: &str) -> bool {
    path.contains("://") || ["service:", "github.com/", "git@"].iter().any(|it| path.starts_with(it))
}

/// A canonical project of `folder`, with the paths that it has for the folder above.
pub(super) fn rebased(project: &Rc<Value>, folder: &Path) -> Changed {
    let moved = |value: &Value| match value.text() {
        Some(path) if !path.is_empty() && !path.starts_with('~') && !is_remote(path) => {
            value.with_text(&cleaned(&folder.join(path)))
        }
        _ => Rc::new(value.clone()),
    };
    rewritten(project, &[], &|path, value| {
        let with_moved = |map: &Value, key: &str| map.with(key, map.get(key).map(moved));
        Some(Ok(match path {
            ["services", _, "build", "context"]
            | ["services", _, "env_file", "[]", "path"]
            | ["services", _, "extends", "file"]
            | ["configs" | "secrets", _, "file"] => moved(value),
            ["services", _, "volumes", "[]"] if value.text_at(&["type"]) == Some("bind") => {
                with_moved(value, "source")
            }
            ["volumes", _] if value.text_at(&["driver"]) == Some("local") => {
                let options = value.get("driver_opts").filter(|it| it.text_at(&["o"]) == Some("bind"))?;
                value.with("driver_opts", Some(with_moved(options, "device")))
            }
            _ => return None,
        }))
    })
}
