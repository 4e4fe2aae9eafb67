//! Which of the packages that a Dockerfile installs the user's machine lacks.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::OnceLock,
};

use serde_json::Value;
use trial_serve::existing::stack::{Language, PackageInstall, names_in};

use super::local::{Layout, directory_of};

/// `run` is the service's command.
pub fn lacking(install: &PackageInstall, run: &[String], layout: &Layout<'_>) -> BTreeSet<String> {
    let names = install.names.iter().cloned();
    match install.language {
        Language::Python => {
            let installed =
                BTreeSet::from_iter(search_path(run, layout).iter().flat_map(|it| distributions(it)));
            names.filter(|it| !installed.contains(&canonical(it))).collect()
        }
        Language::Node => {
            let lacking_in = |directory: &Path, named: Vec<String>| {
                let text = layout.read("package.json", directory).unwrap_or_default();
                let package: Value = serde_json::from_str(&text).unwrap_or_default();
                let listed =
                    package["dependencies"].as_object().into_iter().flat_map(|it| it.keys().cloned());
                // Yarn may keep its packages in archives.
                let has = |name: &String| {
                    directory.ancestors().any(|it| {
                        layout.has(&format!("node_modules/{name}"), it) || it.join(".pnp.cjs").exists()
                    })
                };
                Vec::from_iter(listed.chain(named).filter(|it| !has(it)))
            };
            let own = lacking_in(&install.step.directory, names.collect());
            own.into_iter().chain(lacking_in(&layout.home, Vec::new())).collect()
        }
    }
}

/// The name by which PyPI compares packages (PEP 503).
fn canonical(name: &str) -> String {
    name.to_lowercase().replace(['_', '.'], "-")
}

fn distributions(directory: &Path) -> Vec<String> {
    let name = |entry: &String| {
        let stem = entry.strip_suffix(".dist-info").or(entry.strip_suffix(".egg-info"))?;
        stem.split('-').next().map(canonical)
    };
    names_in(directory).iter().filter_map(name).collect()
}

/// Where the Python of a command finds packages. An interpreter among the project's files is not run.
fn search_path(run: &[String], layout: &Layout<'_>) -> Vec<PathBuf> {
    static OF_MACHINE: OnceLock<Vec<PathBuf>> = OnceLock::new();
    let words = Vec::from_iter(run.iter().flat_map(|it| it.split_whitespace()));
    let programs =
        words.iter().filter(|it| it.contains("bin/")).filter_map(|it| Some(layout.real(it).parent()?.into()));
    let managed =
        words.iter().any(|it| ["uv", "poetry", "pdm"].contains(it)).then(|| layout.home.join(".venv/bin"));
    let mut folders = programs.chain(layout.own_path.iter().map(|it| layout.real(it))).chain(managed);
    if let Some(bin) = folders.find(|it: &PathBuf| it.with_file_name("pyvenv.cfg").is_file()) {
        let lib = bin.with_file_name("lib");
        return names_in(&lib).iter().map(|it| lib.join(it).join("site-packages")).collect();
    }
    let ask = || {
        let python = ["python", "python3"].into_iter().find_map(|it| Some(directory_of(it)?.join(it)))?;
        let mut command = Command::new(python);
        let output = command
            .args(["-I", "-c", "import sys; print(*sys.path, sep='\\n')"])
            .stdin(Stdio::null())
            .output();
        Some(String::from_utf8_lossy(&output.ok()?.stdout).lines().map(PathBuf::from).collect())
    };
    OF_MACHINE.get_or_init(|| ask().unwrap_or_default()).clone()
}
