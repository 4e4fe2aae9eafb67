//! No circle of imports crosses the folders of a crate.
//!
//! Within a folder, a type and the files that implement it may import each other. A circle between top-level
//! folders would tie them together: none could be read or changed alone.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

use trial_tests::root;

/// A module by its path below the crate: `["log", "tail"]`.
type Module = Vec<String>;

/// The paths of a use tree: `a::{b, c::D}` is `a::b` and `a::c::D`.
fn paths(tree: &str) -> Vec<Module> {
    let tree = tree.trim();
    let segments = |text: &str| -> Module {
        let text = text.split(" as ").next().unwrap_or_default();
        text.split("::").map(|part| part.trim().to_owned()).filter(|part| !part.is_empty()).collect()
    };
    let Some((head, body)) = tree.split_once('{') else { return vec![segments(tree)] };
    let body = &body[..body.rfind('}').expect("every opening brace of the import has a closing one")];
    let (mut depth, mut begin, mut found) = (0, 0, Vec::new());
    for (at, c) in body.char_indices().chain([(body.len(), ',')]) {
        match c {
            '{' => depth += 1,
            '}' => depth -= 1,
            ',' if depth == 0 => {
                let part = &body[begin..at];
                begin = (at + 1).min(body.len());
                let whole = |rest| [segments(head), rest].concat();
                found.extend(paths(part).into_iter().filter(|path| !path.is_empty()).map(whole));
            }
            _ => {}
        }
    }
    found
}

/// Every module of a crate with what its file imports for itself, tests left out.
fn modules(sources: &Path) -> BTreeMap<Module, Vec<Module>> {
    let mut found = BTreeMap::new();
    let mut folders = vec![(sources.to_path_buf(), Module::new())];
    while let Some((folder, module)) = folders.pop() {
        for entry in std::fs::read_dir(folder).expect("the directory can be read") {
            let path = entry.expect("the directory entry can be read").path();
            let name = path.file_stem().expect("the file has a name").to_string_lossy().into_owned();
            let inner = [module.clone(), vec![name.clone()]].concat();
            if path.is_dir() {
                folders.push((path, inner));
            } else if path.extension().is_some_and(|ending| ending == "rs") && !name.contains("test") {
                let text = std::fs::read_to_string(&path).expect("the source file can be read");
                let text = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default().to_owned();
                let module =
                    if ["mod", "lib", "main"].contains(&name.as_str()) { module.clone() } else { inner };
                found.insert(module.clone(), imports(&module, &text));
            }
        }
    }
    found
}

fn imports(module: &Module, text: &str) -> Vec<Module> {
    let statements = text.split("\nuse ").skip(1).filter_map(|rest| rest.split(';').next());
    let absolute = |path: Module| {
        let mut base = module.clone();
        let mut rest = &path[..];
        match rest.first().map(String::as_str) {
            Some("crate") => base.clear(),
            Some("self" | "super") => {}
            _ => return None,
        }
        while let [first, others @ ..] = rest
            && ["crate", "self", "super"].contains(&first.as_str())
        {
            if first == "super" {
                base.pop();
            }
            rest = others;
        }
        Some([base, rest.to_vec()].concat())
    };
    statements.flat_map(paths).filter_map(absolute).collect()
}

/// The module that a path leads to or into.
fn owner<'a>(modules: &'a BTreeMap<Module, Vec<Module>>, path: &[String]) -> Option<&'a Module> {
    let known = (1..=path.len()).rev().find_map(|length| modules.get_key_value(&path[..length]));
    known.map(|(module, _)| module)
}

/// Everything that a module imports, and what that imports.
fn reach(modules: &BTreeMap<Module, Vec<Module>>, from: &Module) -> BTreeSet<Module> {
    let (mut seen, mut next) = (BTreeSet::new(), vec![from.clone()]);
    while let Some(module) = next.pop() {
        for to in modules[&module].iter().filter_map(|path| owner(modules, path)) {
            if *to != module && seen.insert(to.clone()) {
                next.push(to.clone());
            }
        }
    }
    seen
}

#[test]
fn circles_of_imports_stay_within_a_folder() {
    let mut wrong = Vec::new();
    for sources in
        ["model/src", "sim/src", "trial/library/src", "trial/pages/src", "trial/search/src", "trial/src"]
    {
        let modules = modules(&root().join(sources));
        let reach: BTreeMap<&Module, BTreeSet<Module>> =
            modules.keys().map(|module| (module, reach(&modules, module))).collect();
        assert!(reach.values().any(|reached| reached.len() > 5), "{sources}: no imports were found");
        for (module, reached) in &reach {
            for other in
                reached.iter().filter(|other| other[0] != module[0] && reach[other].contains(*module))
            {
                wrong.push(format!("{sources}: {} and {}", module.join("::"), other.join("::")));
            }
        }
    }
    assert!(wrong.is_empty(), "these import each other, directly or by way of others:\n{}", wrong.join("\n"));
}

/// Cargo rejects an import that a manifest does not allow. This test keeps the manifests from allowing more.
#[test]
fn the_judge_and_the_world_do_not_depend_on_each_other() {
    for (folder, allowed) in [
        ("scenario", &["model"][..]),
        ("trace", &["model", "host", "scenario"]),
        ("judge", &["model", "scenario", "trace"]),
        ("world", &["model", "host", "scenario", "trace", "wire"]),
    ] {
        let manifest = std::fs::read_to_string(root().join("sim").join(folder).join("Cargo.toml")).unwrap();
        let ours = manifest.lines().filter_map(|line| line.strip_prefix("trial-")?.split([' ', '.']).next());
        assert_eq!(ours.collect::<Vec<_>>(), allowed, "the dependencies of sim/{folder}");
    }
}

#[test]
fn use_trees_are_read() {
    let read: Vec<String> =
        paths("crate::{a::B, c::{self, D as E}, f}").iter().map(|path| path.join("::")).collect();
    assert_eq!(read, ["crate::a::B", "crate::c::self", "crate::c::D", "crate::f"]);
}
