//! Finds scenarios by name: `leader-crash-mid-produce`, `replication/leader-crash-mid-produce`, `replication`.
//!
//! A name is the path below `scenarios/` without the ending, or only its last part. The files of the current directory
//! come first, then the scenarios that are part of the program.

use std::{
    fs,
    path::{Path, PathBuf},
};

use trial_model::printable::printable;

use crate::{
    scenario::{Source, diagnostic::suggest, shipped},
    shown::ShowPath,
};

/// The folder whose scenarios have names.
const FOLDER: &str = "scenarios";
/// The endings of scenario files.
const ENDINGS: [&str; 2] = [".scenario.json", ".repro.json"];
/// How many names an error lists.
const LISTED: usize = 5;

/// A scenario that has a name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NamedScenario {
    /// The name, such as `replication/leader-crash-mid-produce`.
    pub name: String,
    /// Its file. `None` if it is part of the program.
    pub file: Option<PathBuf>,
}

impl NamedScenario {
    /// What a command takes for this scenario: the file, or else the name.
    pub fn path(&self) -> PathBuf {
        self.file.clone().unwrap_or_else(|| PathBuf::from(&self.name))
    }

    /// The last part of the name.
    fn last(&self) -> &str {
        self.name.rsplit('/').next().unwrap_or(&self.name)
    }
}

/// All scenarios that have names. A file hides the program's scenario of the same name.
pub fn all() -> Vec<NamedScenario> {
    // Without this folder only the program's scenarios have names.
    let files = files_below(Path::new(FOLDER)).unwrap_or_default();
    let mut found: Vec<NamedScenario> =
        files.into_iter().map(|file| NamedScenario { name: name_of(&file), file: Some(file) }).collect();
    let own: Vec<String> = found.iter().map(|it| it.name.clone()).collect();
    let others = shipped().iter().filter(|it| !own.iter().any(|name| name == it.name));
    found.extend(others.map(|it| NamedScenario { name: it.name.into(), file: None }));
    found
}

/// Whether a path is that of the folder whose scenarios have names.
pub fn is_folder(asked: &Path) -> bool {
    !asked.as_os_str().is_empty() && name_of(asked).is_empty()
}

/// The scenarios below a folder. `asked` may be `replication` or `scenarios/replication`.
pub fn below(asked: &Path) -> Vec<PathBuf> {
    let folder = name_of(asked);
    if asked.as_os_str().is_empty() {
        return Vec::new();
    }
    let below = |it: &NamedScenario| {
        folder.is_empty() || it.name.strip_prefix(&folder).is_some_and(|rest| rest.starts_with('/'))
    };
    all().iter().filter(|it| below(it)).map(NamedScenario::path).collect()
}

/// `app.scenario.json` for `app`, unless `app` itself is JSON or a directory with scenarios. Often it is the program
/// under test, or the directory of its sources.
pub fn file_meant_by(asked: &Path) -> Option<PathBuf> {
    let file = ENDINGS.iter().map(|ending| with_ending(asked, ending)).find(|file| file.is_file())?;
    let is_meant_itself = match asked.is_dir() {
        true => files_below(asked).is_ok_and(|files| !files.is_empty()),
        // A scenario may begin with a comment.
        false => Source::read(asked).is_ok_and(|it| it.text.trim_start().starts_with(['{', '/'])),
    };
    (!is_meant_itself).then_some(file)
}

/// Reads the scenario at a path, or the scenario of that name. Refuses a directory.
pub fn read(asked: &Path) -> Result<Source, String> {
    if let Some(file) = file_meant_by(asked) {
        return Source::read(&file);
    }
    if asked.is_dir() {
        return Err(is_directory(asked));
    }
    if asked.exists() {
        return Source::read(asked);
    }
    let (name, all) = (name_of(asked), all());
    let found = match &with_name(&name, &all)[..] {
        [] => return Err(unknown(asked, &name, &all)),
        [found] => *found,
        several => {
            return Err(format!("`{}` names several scenarios: {}", printable(&name), listed(several)));
        }
    };
    match &found.file {
        Some(file) => Source::read(file),
        None => {
            let text = shipped().iter().find(|it| it.name == found.name).map_or("", |it| it.text);
            Ok(Source { path: found.name.clone(), file: None, text: text.into() })
        }
    }
}

/// The scenarios that `name` may mean: the scenario with exactly this name, else the files whose name ends with this
/// part, else the program's scenarios whose name ends with it.
fn with_name<'a>(name: &str, all: &'a [NamedScenario]) -> Vec<&'a NamedScenario> {
    let whole: Vec<_> = all.iter().filter(|it| it.name == name).collect();
    let part =
        |own: bool| all.iter().filter(move |it| it.last() == name && it.file.is_some() == own).collect();
    [whole, part(true), part(false)].into_iter().find(|found| !found.is_empty()).unwrap_or_default()
}

/// The name that a path asks for: without `./`, `scenarios/` and the ending.
fn name_of(path: &Path) -> String {
    let text = path.to_string_lossy().replace('\\', "/");
    let text = text.strip_prefix("./").unwrap_or(&text).trim_end_matches('/');
    let text = match text.strip_prefix(FOLDER) {
        Some("") => "",
        Some(rest) => rest.strip_prefix('/').unwrap_or(text),
        None => text,
    };
    ENDINGS.iter().find_map(|ending| text.strip_suffix(ending)).unwrap_or(text).into()
}

fn with_ending(path: &Path, ending: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(ending);
    name.into()
}

fn is_directory(dir: &Path) -> String {
    let shown = dir.shown();
    if dir.join("result.json").is_file() {
        let path = crate::report::commands::path(dir);
        return format!("{shown} is the directory of a run: `trial replay {path}` repeats it");
    }
    let mut inside = files_below(dir).unwrap_or_default();
    inside.extend(below(dir));
    match inside.first() {
        Some(first) => format!(
            "{shown} is a directory; expected one scenario, such as {}. `trial check` and `trial fuzz` take \
             directories",
            first.shown()
        ),
        None => format!("{shown} is a directory; expected a scenario file"),
    }
}

/// The error for a scenario that does not exist, with the scenarios that may be meant.
fn unknown(asked: &Path, name: &str, all: &[NamedScenario]) -> String {
    let shown = asked.shown();
    let below = below(asked);
    if let Some(first) = below.first() {
        return format!("{shown} is a folder of scenarios; expected one of them, such as {}", first.shown());
    }
    let missing = format!("{shown} cannot be read: there is no such file, and no scenario of that name");
    if asked.components().any(|part| part.as_os_str() == "buckets" || part.as_os_str() == "runs") {
        return format!("{missing}; if it was made on another machine, name the folder that you have copied");
    }
    let beside = beside(asked);
    let names = all.iter().flat_map(|it| [it.name.as_str(), it.last()]);
    if let Some(nearest) =
        suggest(&asked.to_string_lossy(), beside.iter().map(String::as_str)).or_else(|| suggest(name, names))
    {
        return format!("{missing}; {nearest}");
    }
    let similar: Vec<&NamedScenario> =
        all.iter().filter(|it| name.len() > 2 && it.name.contains(name)).collect();
    match similar[..] {
        [] => format!("{missing}; `trial list scenarios` prints the names"),
        _ => format!("{missing}; similar: {}", listed(&similar)),
    }
}

/// The scenario files in the directory of a missing file, with and without their endings. Their paths begin as `asked`
/// does.
fn beside(asked: &Path) -> Vec<String> {
    let dir = match asked.parent() {
        Some(dir) if !dir.as_os_str().is_empty() => dir,
        _ => Path::new("."),
    };
    let names = fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.file_name());
    let names = names.map(|name| name.to_string_lossy().into_owned());
    let names = names.filter(|name| ENDINGS.iter().any(|ending| name.ends_with(ending)));
    let mut found: Vec<String> =
        names.map(|name| asked.with_file_name(name).to_string_lossy().into_owned()).collect();
    let short: Vec<String> = found
        .iter()
        .filter_map(|name| ENDINGS.iter().find_map(|ending| name.strip_suffix(ending)))
        .map(str::to_string)
        .collect();
    found.extend(short);
    found
}

fn listed(scenarios: &[&NamedScenario]) -> String {
    let mut shown: Vec<&str> = scenarios.iter().take(LISTED).map(|it| it.name.as_str()).collect();
    let more = format!("{} more", scenarios.len().saturating_sub(LISTED));
    if scenarios.len() > LISTED {
        shown.push(&more);
    }
    match shown.split_last() {
        Some((last, [])) => printable(last).into_owned(),
        Some((last, others)) => printable(&format!("{} and {last}", others.join(", "))).into_owned(),
        None => String::new(),
    }
}

/// All scenario and repro files below a directory, sorted by path.
///
/// These are `NAME.scenario.json`, `NAME.repro.json`, and what `trial` itself writes into the directories of buckets
/// and runs: `repro.json` and `scenario.json`.
pub fn files_below(dir: &Path) -> Result<Vec<PathBuf>, String> {
    Ok(walk(dir)?.into_iter().filter(|file| is_scenario(file)).collect())
}

/// True if a file has the name of a scenario or repro.
pub fn is_scenario(file: &Path) -> bool {
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    ["repro.json", "scenario.json"]
        .iter()
        .any(|own| name.strip_suffix(own).is_some_and(|before| before.is_empty() || before.ends_with('.')))
}

/// All files below a directory, sorted by path. Symbolic links are listed like files. Links to directories are not
/// followed, because they may form a loop.
pub fn walk(dir: &Path) -> Result<Vec<PathBuf>, String> {
    let failed = |error: std::io::Error| format!("{} cannot be read: {error}", dir.shown());
    let mut entries: Vec<PathBuf> = Vec::new();
    for entry in fs::read_dir(dir).map_err(failed)? {
        entries.push(entry.map_err(failed)?.path());
    }
    entries.sort();
    let mut found = Vec::new();
    for path in entries {
        if path.is_dir() && !path.is_symlink() {
            found.extend(walk(&path)?);
        } else {
            found.push(path);
        }
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_wins_over_a_scenario_of_the_program() {
        let of = |name: &str, own: bool| NamedScenario { name: name.into(), file: own.then(|| name.into()) };
        let all = [
            of("mine/a", true),
            of("museum/a", false),
            of("museum/b", false),
            of("gate/b", false),
            of("b", false),
        ];
        let found = |name: &str| with_name(name, &all).iter().map(|it| it.name.as_str()).collect::<Vec<_>>();
        assert_eq!(found("a"), ["mine/a"]);
        assert_eq!(found("museum/a"), ["museum/a"]);
        assert_eq!(found("b"), ["b"]);
        assert_eq!(with_name("b", &all[..4]).len(), 2);
        assert!(found("c").is_empty());
    }

    #[test]
    fn a_path_asks_for_the_name_below_the_folder() {
        for (path, name) in [
            ("a", "a"),
            ("./scenarios/a/b.scenario.json", "a/b"),
            ("scenarios\\a\\b", "a/b"),
            ("scenarios/", ""),
            ("scenarios-old/a", "scenarios-old/a"),
            ("a.repro.json", "a"),
            ("a.json", "a.json"),
        ] {
            assert_eq!(name_of(Path::new(path)), name, "{path}");
        }
    }

    #[test]
    fn scenarios_are_known_by_their_names() {
        for name in ["a.scenario.json", "b/a.repro.json", "b/repro.json", "scenario.json"] {
            assert!(is_scenario(Path::new(name)), "{name}");
        }
        for name in ["found.json", "a.json", "my-repro.json", "a.repro (1).json", "a.repro.json.bak"] {
            assert!(!is_scenario(Path::new(name)), "{name}");
        }
    }
}
