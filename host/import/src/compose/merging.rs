//! Merges the trees of compose files, by Compose's rules for each path.

use std::{
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
};

use super::{forms, scalars::printed};
use crate::yaml::{Entry, Merging, Value};

/// `base` as `other` changes it. Both lie at `path` of a project.
pub(super) fn merged(base: &Rc<Value>, other: &Rc<Value>, path: &[&str]) -> Rc<Value> {
    match path {
        ["services", _, "command" | "entrypoint"] | ["services", _, "healthcheck", "test"] => {
            Rc::clone(other)
        }
        ["services", _, "environment" | "env_file" | "tmpfs" | "labels" | "label_file" | "annotations"]
        | ["services", _, "dns" | "dns_opt" | "dns_search" | "extra_hosts" | "sysctls"]
        | ["services", _, "build", "args" | "additional_contexts" | "extra_hosts" | "labels"]
        | ["services", _, "deploy", "labels"]
        | ["networks" | "volumes", _, "labels"] => appended(&as_list(base), &as_list(other)),
        _ if other.is_null() => Rc::clone(base),
        ["services", _, key @ ("build" | "depends_on" | "networks" | "models")] => {
            merged_plainly(&forms::as_map(key, base), &forms::as_map(key, other), path)
        }
        _ => merged_plainly(base, other, path),
    }
}

fn merged_plainly(base: &Rc<Value>, other: &Rc<Value>, path: &[&str]) -> Rc<Value> {
    if base.is_list() && other.is_list() {
        return appended(base, other);
    }
    if !base.is_map() || !other.is_map() {
        return Rc::clone(other);
    }
    let mut entries = base.entries().to_vec();
    let positions: BTreeMap<&str, usize> = base.entries().iter().map(|it| it.key.as_str()).zip(0..).collect();
    for entry in other.entries() {
        let Some(&nth) = positions.get(entry.key.as_str()) else {
            entries.push(entry.clone());
            continue;
        };
        let known = &entries[nth];
        let value = merged(&known.value, &entry.value, &[path, &[entry.key.as_str()]].concat());
        // The line of a key counts in the file of its value.
        let is_replaced = value.place() != known.value.place();
        entries[nth] = if is_replaced { entry } else { known }.with_value(value);
    }
    base.with_entries(entries)
}

/// The items of `base`, and those of `other` that are new.
fn appended(base: &Value, other: &Value) -> Rc<Value> {
    let mut seen: BTreeSet<String> = base.items().iter().map(|it| fingerprint(it)).collect();
    let new = other.items().iter().filter(|it| seen.insert(fingerprint(it)));
    base.with_items(base.items().iter().chain(new).cloned().collect())
}

/// A text that is the same for equal values, whatever their places and the order of their keys.
pub(super) fn fingerprint(value: &Value) -> String {
    let items = Vec::from_iter(value.items().iter().map(|it| fingerprint(it)));
    let entries = value.entries().iter().map(|it| format!("{:?}:{}", it.key, fingerprint(&it.value)));
    let entries = Vec::from_iter(BTreeSet::from_iter(entries));
    format!("{:?}[{}]{{{}}}", printed(value), items.join(","), entries.join(","))
}

/// A map as a list of `KEY=VALUE`, and a text as a list with itself.
pub(super) fn as_list(value: &Rc<Value>) -> Rc<Value> {
    if value.is_list() {
        return Rc::clone(value);
    }
    let mut items = Vec::from_iter(value.text().map(|_| Rc::clone(value)));
    let pair = |entry: &Entry, inner: &Value| match printed(inner) {
        Some(text) => inner.with_text(&format!("{}={text}", entry.key)).at_place(&entry.place()),
        // It is wrong here, and stays for the check of shapes.
        None => Rc::new(inner.clone()),
    };
    for entry in value.entries() {
        items.extend(entry.value.is_null().then(|| entry.value.with_text(&entry.key)));
        items.extend(entry.value.one_or_more().into_iter().map(|inner| pair(entry, inner)));
    }
    value.with_items(items)
}

/// `base` without the keys that have `!reset` or `!override` in `written`, a later document as it is in its file.
pub(super) fn without_tagged(base: &Rc<Value>, written: &Value) -> Rc<Value> {
    if !base.is_map() || !written.is_map() {
        return Rc::clone(base);
    }
    let later: BTreeMap<&str, &Value> =
        written.entries().iter().map(|it| (it.key.as_str(), &*it.value)).collect();
    let kept = base.entries().iter().filter_map(|entry| match later.get(entry.key.as_str()) {
        None => Some(entry.clone()),
        Some(later) if later.merging == Merging::Merge => {
            Some(entry.with_value(without_tagged(&entry.value, later)))
        }
        Some(_) => None,
    });
    base.with_entries(kept.collect())
}
