//! A command `java OPTIONS -cp PATH CLASS` or `java OPTIONS -jar JAR`, with a class path that an archive can serve.
//!
//! The JVM archives only the jars in front of the first directory. So directories go to the end, unless one of their
//! files hides that of a jar. Wildcards are expanded, because the order of their jars must not change.

use std::{
    collections::{BTreeMap, BTreeSet},
    env,
    fs::{self, File},
    os::unix::fs::FileExt,
    path::{Path, PathBuf},
};

use trial_scenario::{Scenario, file::Program};

/// The variables from which a JVM takes options.
pub const OPTION_VARIABLES: [&str; 3] = ["JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"];
/// A command stays as it is if an option begins like this: it decides about sharing itself, or changes how classes load.
const EXCLUDED: [&str; 12] = [
    "-Xshare",
    "-XX:Shared",
    "-XX:Archive",
    "-XX:AOT",
    "-XX:DumpLoadedClassList",
    "-XX:Flags",
    "-XX:VMOptionsFile",
    "-Djava.class.path",
    "-Djava.system.class.loader",
    "-javaagent",
    "-agent",
    "@",
];
/// The options whose value may be the next word.
const WITH_VALUE: [&str; 5] =
    ["--add-opens", "--add-exports", "--add-reads", "--add-modules", "--enable-native-access"];

pub struct JavaCommand {
    /// With the new class path.
    pub program: Program,
    pub environment: BTreeMap<String, String>,
    /// The real working directory.
    pub directory: PathBuf,
    /// The options of the JVM, without the class path and system properties.
    pub options: Vec<String>,
    /// The jars with which the class path begins.
    pub jars: Vec<String>,
    /// The real directories of the class path.
    pub class_directories: Vec<PathBuf>,
}

impl JavaCommand {
    pub fn of(program: &Program, scenario: &Scenario) -> Option<JavaCommand> {
        let is_plain = program.image.is_none() && program.entrypoint.is_none() && program.volumes.is_empty();
        if !is_plain || !Path::new(program.run.first()?).ends_with("java") {
            return None;
        }
        let (place, mut options) = class_path_and_options(&program.run)?;
        let of_file = program.env_file.iter().flat_map(|it| scenario.read_env_file(it)).flatten();
        let environment: BTreeMap<String, String> = of_file.chain(program.environment()).collect();
        let of_variables = OPTION_VARIABLES
            .iter()
            .filter_map(|it| environment.get(*it))
            .flat_map(|it| it.split_whitespace());
        let is_excluded = |option: &str| EXCLUDED.iter().any(|it| option.starts_with(it));
        if options.iter().map(String::as_str).chain(of_variables).any(is_excluded) {
            return None;
        }
        options.retain(|it| !it.starts_with("-D"));
        let directory = scenario.real_folder().join(program.workdir.as_deref().unwrap_or("."));
        let directory = directory.canonicalize().ok()?;
        let mut entries = expanded(&program.run[place], &directory)?;
        let is_jar = |entry: &String| directory.join(entry).is_file();
        let class_directories: Vec<PathBuf> =
            entries.iter().filter(|it| !is_jar(it)).map(|it| directory.join(it)).collect();
        let mut later_jars = entries.iter().skip_while(|it| is_jar(it)).filter(|it| is_jar(it));
        if !later_jars.any(|it| may_overlap(&directory.join(it), &class_directories)) {
            entries.sort_by_key(|it| !is_jar(it));
        }
        let mut program = program.clone();
        program.run[place] = entries.join(":");
        let jars: Vec<String> = entries.into_iter().take_while(is_jar).collect();
        (!jars.is_empty()).then_some(JavaCommand {
            program,
            environment,
            directory,
            options,
            jars,
            class_directories,
        })
    }

    pub fn with_option(&self, option: &str) -> Vec<String> {
        let mut words = self.program.run.clone();
        words.insert(1, option.into());
        words
    }

    /// The real files that the first word may stand for.
    pub fn executables(&self) -> Vec<PathBuf> {
        let path =
            self.environment.get("PATH").map(Into::into).or_else(|| env::var_os("PATH")).unwrap_or_default();
        let places = env::split_paths(&path).chain([PathBuf::new()]);
        places.flat_map(|it| self.directory.join(it).join(&self.program.run[0]).canonicalize()).collect()
    }
}

/// The index of the word with the class path, and the other options. `None` for modules and source files.
fn class_path_and_options(run: &[String]) -> Option<(usize, Vec<String>)> {
    let (mut words, mut place, mut options) = (run.iter().enumerate().skip(1), None, Vec::new());
    loop {
        match words.next()?.1.as_str() {
            "-jar" => return Some((words.next()?.0, options)),
            "-cp" | "-classpath" | "--class-path" => place = Some(words.next()?.0),
            "-p" | "-m" => return None,
            word if WITH_VALUE.contains(&word) => options.push(format!("{word}={}", words.next()?.1)),
            word if word.starts_with("--") && !WITH_VALUE.iter().any(|it| word.starts_with(it)) => {
                return None;
            }
            word if word.starts_with(['-', '@']) => options.push(word.into()),
            word if word.ends_with(".java") => return None,
            _ => return Some((place?, options)),
        }
    }
}

fn names_in(directory: &Path) -> BTreeSet<String> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    entries.map(|it| it.file_name().to_string_lossy().into_owned()).collect()
}

/// The entries of a class path. `None` if one is missing: the run may create it.
fn expanded(class_path: &str, directory: &Path) -> Option<Vec<String>> {
    let mut entries = Vec::new();
    for entry in class_path.split(':') {
        let count = entries.len();
        match entry.strip_suffix('*').filter(|it| it.is_empty() || it.ends_with('/')) {
            Some(parent) => {
                let names = names_in(&directory.join(parent)).into_iter();
                let jars = names.filter(|it| it.ends_with(".jar") || it.ends_with(".JAR"));
                entries.extend(jars.map(|it| format!("{parent}{it}")));
            }
            None => entries.extend(directory.join(entry).exists().then(|| entry.to_owned())),
        }
        entries.get(count)?;
    }
    Some(entries)
}

/// Whether a file of the jar may be in one of the directories, too.
fn may_overlap(jar: &Path, directories: &[PathBuf]) -> bool {
    let Some(names) = names_in_zip(jar) else { return true };
    directories.iter().any(|directory| {
        let tops = names_in(directory);
        let may_be_there = |name: &&String| name.split('/').next().is_some_and(|top| tops.contains(top));
        names.iter().filter(may_be_there).any(|name| directory.join(name).is_file())
    })
}

/// The names in the central directory of a ZIP file. `None` for ZIP64, and for a file with a comment.
fn names_in_zip(path: &Path) -> Option<Vec<String>> {
    const HEADER: usize = 46;
    let (file, mut end) = (File::open(path).ok()?, [0_u8; 22]);
    let end_at = file.metadata().ok()?.len().checked_sub(end.len() as u64)?;
    file.read_exact_at(&mut end, end_at).ok()?;
    let size = u32::from_le_bytes(*end.strip_prefix(b"PK\x05\x06")?[8..].first_chunk()?);
    let start = end_at.checked_sub(size.into())?;
    let mut bytes = vec![0; size as usize];
    file.read_exact_at(&mut bytes, start).ok()?;
    let (mut rest, mut names) = (&bytes[..], Vec::new());
    while !rest.is_empty() {
        let header = rest.get(..HEADER).filter(|it| it.starts_with(b"PK\x01\x02"))?;
        let [name, extra, comment] =
            [28, 30, 32].map(|at| usize::from(u16::from_le_bytes([header[at], header[at + 1]])));
        names.push(String::from_utf8_lossy(rest.get(HEADER..HEADER + name)?).into_owned());
        rest = rest.get(HEADER + name + extra + comment..)?;
    }
    Some(names)
}
