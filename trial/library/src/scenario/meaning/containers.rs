//! Checks the image, the user, the volumes and the limits of a program.

use std::path::Path;

use trial_sim::scenario::{containers::VolumeEntry, placeholders};

use super::Checker;
use crate::scenario::{file::Program, text::JsonLocation};

pub fn check(it: &mut Checker<'_>, program: &Program, at: JsonLocation<'_>) {
    for (key, text) in [("image", &program.image), ("workdir", &program.workdir), ("run_as", &program.run_as)]
    {
        if text.as_ref().is_some_and(|it| it.is_empty() || it.contains('\0')) {
            it.report_at(at.key(key), format!("`{key}` is empty, or has the character 0"), "remove it");
        }
    }
    if program.entrypoint.iter().flatten().any(|it| it.contains('\0')) {
        it.report_at(at.key("entrypoint"), "a command cannot have the character 0", "remove it");
    }
    preparation(it, program, at.key("prepare"));
    if program.run_as.is_some() && program.image.is_none() {
        it.report_at(
            at.key("run_as"),
            "a program without an image runs as the user `trial`",
            "needs `image`",
        );
    }
    if program.image.is_none() && program.workdir.as_ref().is_some_and(|it| Path::new(it).starts_with("..")) {
        let help = r#"set "folder": ".." in the scenario, and let paths count from there"#;
        it.report_at(at.key("workdir"), "the working directory is outside the scenario's folder", help);
    }
    for (nth, text) in program.volumes.iter().enumerate() {
        if let Some((title, label)) = mistake(&VolumeEntry::of(text), &program.volumes[..nth]) {
            it.report_at(at.key("volumes").nth(nth), title, label);
        }
    }
    for (nth, target) in program.tmpfs.iter().enumerate() {
        let earlier = [&program.volumes[..], &program.tmpfs[..nth]].concat();
        let has_options = target.contains(':').then(|| ("a tmpfs takes no options".into(), "only its path"));
        let entry = VolumeEntry { source: None, target, mode: "rw" };
        if let Some((title, label)) = has_options.or_else(|| mistake(&entry, &earlier)) {
            it.report_at(at.key("tmpfs").nth(nth), title, label);
        }
    }
    if program.memory_limit.is_some_and(|limit| limit.0 < 6 << 20) {
        it.report_at(at.key("memory_limit"), "`memory_limit` is out of range", "at least 6MiB, as in Docker");
    }
    if program.stop_grace_period.is_some_and(|grace| grace.0.as_secs() > 3600) {
        it.report_at(at.key("stop_grace_period"), "`stop_grace_period` is out of range", "at most 1h");
    }
}

fn preparation(it: &mut Checker<'_>, program: &Program, at: JsonLocation<'_>) {
    if !program.prepare.is_empty() && program.image.is_some() {
        it.report_at(at, "a program with an image has no `prepare`", "make it a `RUN` line of the image");
    }
    for (nth, word) in program.prepare.iter().enumerate() {
        if word.contains('\0') {
            it.report_at(at.nth(nth), "a command cannot have the character 0", "remove it");
        } else if placeholders::named_in(word).next().is_some() {
            let label = "its result is cached, and serves all instances";
            it.report_at(at.nth(nth), "`prepare` gets no variables and no placeholders", label);
        }
    }
}

fn mistake(entry: &VolumeEntry<'_>, earlier: &[String]) -> Option<(String, &'static str)> {
    let VolumeEntry { source, target, mode } = *entry;
    let is_in = |path: &str, tops: &[&str]| tops.iter().any(|top| Path::new(path).starts_with(top));
    let is_name =
        |it: &str| !it.is_empty() && it.chars().all(|it| it.is_ascii_alphanumeric() || "._-".contains(it));
    Some(if !target.starts_with('/') || target.contains('\0') || target.split('/').any(|it| it == "..") {
        (
            format!("`{target}` is no absolute path"),
            "expected NAME:/path, ./file:/path or /path, without `..`",
        )
    } else if ["/", "/dev", "/trial"].iter().any(|it| Path::new(it) == target)
        || is_in(target, &["/proc", "/sys"])
    {
        (format!("no volume can be at `{target}`"), "the machine needs that directory")
    } else if !matches!(mode, "ro" | "rw") {
        (format!("a volume has no mode `{mode}`"), "expected `ro` or `rw`")
    } else if earlier.iter().any(|it| Path::new(VolumeEntry::of(it).target) == target) {
        (format!("two volumes are at `{target}`"), "remove one")
    } else if let Some(path) = entry.bound() {
        let title = format!("`{path}` would show the state of the real machine");
        (Path::new(path) == "/" || is_in(path, &["/proc", "/sys", "/dev"])).then_some((title, "remove it"))?
    } else {
        let is_valid = |source: &str| {
            let (name, inside) = source.split_once('/').unwrap_or((source, ""));
            is_name(name)
                && !inside.starts_with('/')
                && !inside.contains('\0')
                && inside.split('/').all(|it| it != "..")
        };
        let name = source.filter(|it| !is_valid(it))?;
        (
            format!("`{name}` cannot name a volume"),
            "letters, digits, `.`, `_` and `-`; a path begins with `./`",
        )
    })
}
