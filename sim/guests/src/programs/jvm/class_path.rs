//! A class path that an archive can serve.
//!
//! The JVM archives only the jars in front of the first directory. So directories go to the end, unless one of their
//! files hides that of a jar. Wildcards are expanded, because the order of their jars must not change.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use trial_programs::{Jar, SeenFiles};

#[derive(Clone)]
pub struct ClassPath {
    /// The jars with which it begins, each with its real place. The run has made none of them.
    pub jars: Vec<(String, PathBuf)>,
    /// The entries behind them.
    pub rest: Vec<String>,
}

impl ClassPath {
    /// `None` if it has no such jar.
    pub fn of(text: &str, files: &mut SeenFiles<'_>) -> Option<ClassPath> {
        let mut entries: Vec<(String, Option<PathBuf>)> = Vec::new();
        for entry in text.split(':') {
            let names = match entry.strip_suffix('*').filter(|it| it.is_empty() || it.ends_with('/')) {
                Some(parent) => [".jar", ".JAR"]
                    .map(|it| files.names(parent, it))
                    .concat()
                    .iter()
                    .map(|it| format!("{parent}{it}"))
                    .collect(),
                None => vec![if entry.is_empty() { "." } else { entry }.to_owned()],
            };
            entries.extend(names.into_iter().map(|it| (it.clone(), files.original(it))));
        }
        let others: Vec<&str> = entries.iter().filter(|it| it.1.is_none()).map(|it| it.0.as_str()).collect();
        // A jar of the run may have any class. A missing entry has none.
        let are_directories = others.iter().all(|it| files.is_directory(it) != Some(false));
        let mut later_jars = entries.iter().skip_while(|it| it.1.is_some()).flat_map(|it| &it.1);
        if are_directories && !later_jars.any(|it| may_overlap(it, &others, files)) {
            entries.sort_by_key(|it| it.1.is_none());
        }
        let jars: Vec<_> =
            entries.iter().map_while(|(name, real)| Some((name.clone(), real.clone()?))).collect();
        let rest = entries.into_iter().skip(jars.len()).map(|it| it.0).collect();
        (!jars.is_empty()).then_some(ClassPath { jars, rest })
    }

    pub fn jar_names(&self) -> impl Iterator<Item = &str> {
        self.jars.iter().map(|it| it.0.as_str())
    }

    pub fn text(&self) -> String {
        Vec::from_iter(self.jar_names().chain(self.rest.iter().map(String::as_str))).join(":")
    }

    /// The number of files in its jars.
    pub fn size(&self) -> u64 {
        self.jars.iter().flat_map(|it| Jar::open(&it.1)).map(|it| it.count).sum()
    }
}

/// Whether a file of the jar may be in one of the directories, too.
fn may_overlap(jar: &Path, directories: &[&str], files: &mut SeenFiles<'_>) -> bool {
    let Ok(entries) = Jar::open(jar).and_then(|it| it.entries()) else { return true };
    let names = || entries.iter().map(|it| it.name.as_str()).filter(|it| !it.ends_with('/'));
    let parents = BTreeSet::from_iter(names().map(parent_of));
    directories.iter().map(Path::new).any(|directory| {
        let there: BTreeSet<&str> = parents
            .iter()
            .copied()
            .filter(|it| files.is_directory(directory.join(it)) == Some(true))
            .collect();
        names()
            .any(|it| there.contains(parent_of(it)) && files.is_directory(directory.join(it)) == Some(false))
    })
}

fn parent_of(name: &str) -> &str {
    name.rsplit_once('/').map_or("", |it| it.0)
}
