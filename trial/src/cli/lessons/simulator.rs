//! Finds the simulator for browsers. In a checkout, builds it.

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use crate::{
    cli::Output,
    report::commands::{path, program},
};

/// The file name of an installed simulator.
const INSTALLED: &str = "trial-simulator.wasm";
/// Where it lies, seen from the program: in the archive of a release, and after `pip install`.
const INSTALLED_IN: [&str; 2] = [".", "../share/kafka-trial"];
const TARGET: &str = "wasm32-unknown-unknown";
const BUILD: [&str; 7] = ["build", "--profile", "browser", "--target", TARGET, "-p", "trial-web"];

/// The given file, else the installed one, else the one of a checkout. A note says why there is none.
pub fn find(given: Option<&Path>, site: &Path, output: &mut Output) -> Result<Option<Vec<u8>>, String> {
    let beside = env::current_exe().ok().and_then(|program| Some(program.parent()?.to_path_buf()));
    let built = Path::new(TARGET).join("browser/trial_web.wasm");
    let places = beside.iter().flat_map(|dir| INSTALLED_IN.map(|place| dir.join(place).join(INSTALLED)));
    let installed = { places }.find(|place| place.is_file());
    let place = match given.map(Path::to_path_buf).or(installed) {
        Some(place) => Ok(place),
        None if has_sources(Path::new(".")) => build(output).map(|target| target.join(&built)),
        None => beside
            .map(|dir| dir.join("..").join(&built))
            .filter(|it| it.is_file())
            .ok_or_else(|| advice(site)),
    };
    let place = match place {
        Ok(place) => place,
        Err(why) => {
            output.note(&format!("the pages have recorded runs only. {why}\n"));
            return Ok(None);
        }
    };
    let shown = path(&place);
    let bytes = fs::read(&place).map_err(|error| format!("{shown} cannot be read: {error}"))?;
    if !bytes.starts_with(b"\0asm") {
        return Err(format!("{shown} is not a WebAssembly file. The archive of a release has {INSTALLED}"));
    }
    Ok(Some(bytes))
}

fn has_sources(dir: &Path) -> bool {
    dir.join("trial/web/Cargo.toml").is_file() && dir.join("trial/Cargo.toml").is_file()
}

/// The command that gives a program from `cargo install` the simulator. Cargo keeps the sources, also those from git.
fn advice(site: &Path) -> String {
    let site = path(std::path::absolute(site).unwrap_or(site.into()));
    let command = format!("{} lessons --site {site}", program());
    match Path::new(env!("CARGO_MANIFEST_DIR")).parent().filter(|dir| has_sources(dir)) {
        Some(sources) => format!(
            "To let readers change the runs, build the simulator from Trial's sources:\n  (cd {} && {command})",
            path(sources)
        ),
        None => format!("To let readers change the runs, type this in a clone of Trial:\n  {command}"),
    }
}

/// Builds the simulator, so that it is of the same sources as the lessons. Returns cargo's target folder.
fn build(output: &mut Output) -> Result<PathBuf, String> {
    output.note("building the simulator for browsers; the first time takes some minutes, and --recorded leaves it out\n");
    // Without rustup, the target may be there all the same.
    let listed =
        Command::new("rustup").args(["target", "list", "--installed"]).stderr(Stdio::null()).output();
    if listed.is_ok_and(|it| it.status.success() && !String::from_utf8_lossy(&it.stdout).contains(TARGET)) {
        call("rustup", &["target", "add", TARGET])?;
    }
    call(&env::var("CARGO").unwrap_or("cargo".into()), &BUILD)?;
    Ok(env::var_os("CARGO_TARGET_DIR").map_or("target".into(), PathBuf::from))
}

fn call(program: &str, words: &[&str]) -> Result<(), String> {
    let status = Command::new(program).args(words).stdin(Stdio::null()).stdout(Stdio::null()).status();
    let command = format!("`{program} {}`", words.join(" "));
    match status {
        Ok(status) if status.success() => Ok(()),
        Ok(_) => Err(format!("{command} has failed")),
        Err(error) => Err(format!("{command} cannot be started: {error}")),
    }
}
