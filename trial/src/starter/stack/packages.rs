//! Which of the packages that a Dockerfile installs the user's machine lacks.

use std::{
    collections::BTreeSet,
    io,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::{OnceLock, mpsc},
    thread,
    time::Duration,
};

use serde_json::Value;
use trial_serve::existing::stack::{Language, PackageInstall, names_in};

use super::local::{Folder, Layout, small_text};

/// How long Python may take to print its search path.
const TIME_LIMIT: Duration = Duration::from_secs(10);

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

/// Where the Python of a command finds packages. An interpreter of the project or of a virtual environment is not run.
fn search_path(run: &[String], layout: &Layout<'_>) -> Vec<PathBuf> {
    static OF_MACHINE: OnceLock<Vec<PathBuf>> = OnceLock::new();
    let words = Vec::from_iter(run.iter().flat_map(|it| it.split_whitespace()));
    let programs =
        words.iter().filter(|it| it.contains("bin/")).filter_map(|it| Some(layout.real(it).parent()?.into()));
    let managed =
        words.iter().any(|it| ["uv", "poetry", "pdm"].contains(it)).then(|| layout.home.join(".venv/bin"));
    let pythons = interpreters(layout.folder);
    let activated = pythons.first().and_then(|it| it.parent()).map(Path::to_path_buf);
    let mut folders =
        programs.chain(layout.own_path.iter().map(|it| layout.real(it))).chain(managed).chain(activated);
    let mut all = Vec::new();
    if let Some(bin) = folders.find(|it: &PathBuf| is_virtual(it)) {
        let lib = bin.with_file_name("lib");
        all.extend(names_in(&lib).iter().map(|it| lib.join(it).join("site-packages")));
        let settings = small_text(&bin.with_file_name("pyvenv.cfg")).unwrap_or_default();
        if !settings.replace(' ', "").contains("include-system-site-packages=true") {
            return all;
        }
    }
    let python = pythons.iter().find(|it| !it.parent().is_some_and(is_virtual));
    let ask = || python.and_then(|it| ask_for_search_path(it)).unwrap_or_default();
    all.extend(OF_MACHINE.get_or_init(ask).iter().cloned());
    all
}

/// Whether a directory is the `bin` of a virtual environment.
fn is_virtual(bin: &Path) -> bool {
    bin.with_file_name("pyvenv.cfg").is_file()
}

/// The interpreters on the user's `PATH`. One among the project's files counts only if it is in a virtual environment.
fn interpreters(folder: &Folder) -> Vec<PathBuf> {
    let is_of_project = |path: &Path| path.canonicalize().is_ok_and(|it| it.starts_with(&folder.root));
    let path = std::env::var_os("PATH").unwrap_or_default();
    let mut all = Vec::new();
    for name in ["python", "python3"] {
        for bin in std::env::split_paths(&path).map(|it| folder.absolute(&it)) {
            let python = bin.join(name);
            if python.is_file() && (is_virtual(&bin) || !is_of_project(&bin) && !is_of_project(&python)) {
                all.push(python);
            }
        }
    }
    all
}

/// Runs an interpreter, and returns its `sys.path`. `None` if it fails, or takes longer than `TIME_LIMIT`.
fn ask_for_search_path(python: &Path) -> Option<Vec<PathBuf>> {
    let mut command = Command::new(python);
    command.args(["-I", "-c", "import sys; print(*sys.path, sep='\\n')"]);
    let mut child = command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().ok()?;
    let (sender, receiver) = mpsc::channel::<Option<String>>();
    let output = child.stdout.take();
    thread::spawn(move || sender.send(output.and_then(|it| io::read_to_string(it).ok())));
    let text = receiver.recv_timeout(TIME_LIMIT).ok().flatten();
    // It may have exited already.
    let _ = child.kill();
    let _ = child.wait();
    Some(text?.lines().map(PathBuf::from).collect())
}
