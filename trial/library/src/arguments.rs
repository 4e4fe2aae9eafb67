//! Parses the arguments that name a run: seeds, `NAME@SEED` and `--set`.

use std::{
    hash::{BuildHasher, Hasher},
    path::{Path, PathBuf},
    str::FromStr,
};

use crate::{
    names::bug_name,
    scenario::{
        Change, named,
        values::{BugName, Seed},
    },
    shown::ShowPath,
};

/// The commands of `trial`, separated by spaces. `cargo first` refers its users to them.
pub const COMMANDS: &str = "run new check list fuzz sweep merge failures story view plot explain \
    shrink remedy confirm replay diff trace serve node lesson lessons studio museum schema completions man check-determinism clean";

/// A seed on the command line: `0x…`, decimal, a 40-digit commit hash, or `random`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SeedArg(pub Seed);

impl FromStr for SeedArg {
    type Err = String;
    fn from_str(text: &str) -> Result<SeedArg, String> {
        if text == "random" {
            // The standard library gets the hasher's keys from the operating system's random source.
            let hasher = std::hash::RandomState::new().build_hasher();
            return Ok(SeedArg(Seed(hasher.finish())));
        }
        if text.len() == 40 && text.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            let first = u64::from_str_radix(&text[..16], 16).map_err(|error| error.to_string())?;
            return Ok(SeedArg(Seed(first)));
        }
        let why = "expected a hexadecimal number such as 0x9c1f2ab4, a decimal number below 2^64, a 40-digit commit hash, or random";
        text.parse().map(SeedArg).map_err(|_| format!("`{text}` is not a seed: {why}"))
    }
}

/// Parses `PATH=VALUE` of `--set`. A value that is not valid JSON is taken as a string.
pub fn change(text: &str) -> Result<Change, String> {
    let (path, value) = text.split_once('=').ok_or("expected PATH=VALUE, such as faults.0.for=100ms")?;
    let path = self::path(path)?;
    let value = serde_json::from_str(value).unwrap_or_else(|_| value.into());
    Ok(Change { path, value })
}

/// Parses the path of a value in a scenario: `faults.0.for`.
pub fn path(text: &str) -> Result<Vec<String>, String> {
    let path = keys(text);
    if path.iter().any(String::is_empty) {
        return Err("expected keys and positions separated by dots, such as faults.0.for".into());
    }
    Ok(path)
}

/// Splits a path at its dots. Configuration keys that contain dots are in brackets: `broker_config[a.b.c]`.
fn keys(path: &str) -> Vec<String> {
    let mut keys = vec![String::new()];
    let mut bracketed = false;
    for c in path.chars() {
        match c {
            '[' if !bracketed => {
                bracketed = true;
                keys.push(String::new());
            }
            ']' if bracketed => bracketed = false,
            '.' if !bracketed => keys.push(String::new()),
            c => {
                if let Some(last) = keys.last_mut() {
                    last.push(c);
                }
            }
        }
    }
    keys
}

/// A run as commands take it: `FILE`, `FILE@SEED` or `FILE@SEED+BUG`.
#[derive(Debug, PartialEq, Eq)]
pub struct ChosenRun {
    /// The path or name.
    pub path: PathBuf,
    /// The seed behind `@`.
    pub seed: Option<Seed>,
    /// The bugs behind each `+`.
    pub plant: Vec<BugName>,
}

/// Separates a seed and bugs from a path. If there is a file with the whole path, it is meant.
pub fn with_suffixes(whole: &Path) -> Result<ChosenRun, String> {
    let plain = ChosenRun { path: whole.into(), seed: None, plant: Vec::new() };
    let has_suffix =
        |name: &&str| name.contains(['@', '+']) && !whole.exists() && named::read(whole).is_err();
    let Some(text) = whole.file_name().and_then(|name| name.to_str()).filter(has_suffix) else {
        return Ok(plain);
    };
    let wrong = |why: String| format!("{}: {why}", whole.shown());
    let (rest, bugs) = text.split_once('+').map_or((text, None), |(rest, bugs)| (rest, Some(bugs)));
    let (path, seed) = rest.rsplit_once('@').map_or((rest, None), |(path, seed)| (path, Some(seed)));
    let seed: Option<SeedArg> = seed.map(str::parse).transpose().map_err(wrong)?;
    let bugs = bugs.into_iter().flat_map(|bugs| bugs.split('+'));
    let plant = bugs.map(bug_name).collect::<Result<_, _>>().map_err(wrong)?;
    Ok(ChosenRun { path: whole.with_file_name(path), seed: seed.map(|seed| seed.0), plant })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seed_has_four_forms() {
        assert_eq!("0x10".parse(), Ok(SeedArg(Seed(16))));
        assert_eq!("16".parse(), Ok(SeedArg(Seed(16))));
        let commit = "00000000000000ffaaaaaaaaaaaaaaaaaaaaaaaa";
        assert_eq!(commit.parse(), Ok(SeedArg(Seed(255))));
        assert!("random".parse::<SeedArg>().is_ok());
        for text in ["", "0x", "-1", "18446744073709551616", "abc", "0xg"] {
            assert!(text.parse::<SeedArg>().is_err(), "{text}");
        }
    }

    #[test]
    fn a_change_is_a_path_and_a_value() {
        let it = change("faults.0.for=100ms").expect("the change is valid");
        assert_eq!((it.path, it.value), (vec!["faults".into(), "0".into(), "for".into()], "100ms".into()));
        let it = change("topology.broker_config[replica.lag.time.max.ms]=500").expect("the change is valid");
        assert_eq!(it.path, ["topology", "broker_config", "replica.lag.time.max.ms"]);
        assert_eq!(it.value, 500);
        assert!(change("faults.0.for").is_err() && change("=3").is_err() && change("a..b=3").is_err());
    }

    #[test]
    fn a_seed_and_bugs_may_follow_a_path() {
        let read = |text: &str| with_suffixes(Path::new(text));
        let bug = |name| bug_name(name).expect("the bug exists");
        let chosen = |path: &str, seed: Option<u64>, plant| ChosenRun {
            path: path.into(),
            seed: seed.map(Seed),
            plant,
        };
        assert_eq!(read("a.json"), Ok(chosen("a.json", None, vec![])));
        assert_eq!(read("a@b@7"), Ok(chosen("a@b", Some(7), vec![])));
        assert_eq!(read("c++/a@7"), Ok(chosen("c++/a", Some(7), vec![])));
        let both = vec![bug("truncate-to-local-hw"), bug("raft-ack-before-flush")];
        assert_eq!(read("a@0x7+truncate-to-local-hw+raft-ack-before-flush"), Ok(chosen("a", Some(7), both)));
        assert!(
            read("a+truncate-to-local-hv")
                .expect_err("the bug does not exist")
                .contains("truncate-to-local-hw")
        );
        assert!(read("a@x").expect_err("it is no seed").starts_with("a@x: "));
    }
}
