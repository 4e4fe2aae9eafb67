//! Whether a local command can start: the programs and files that it needs, with those of its scripts.

use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use serde_json::Value;
use trial_serve::existing::stack::{name_of, started_commands};

use super::local::{Layout, is_executable, is_installed, is_script};

/// The commands of a shell that are no files.
const OF_SHELL: &str = "alias bg break builtin caller cd command continue declare disown echo eval exit export false fg \
                        getopts hash jobs kill let local mapfile popd printf pushd pwd read readarray readonly return select \
                        set shift shopt source test times trap true type typeset ulimit umask unalias unset wait";
/// Programs that take the code to run as an argument.
const INTERPRETERS: &str = "python node nodemon tsx ts-node bun deno ruby php dotnet java";
/// After one of these, files may exist that do not yet.
const WRITERS: &str = "cp mv ln tar unzip curl wget make tsc nest esbuild javac";
/// How deep the scripts of a package.json may call each other.
const DEEPEST: usize = 4;

/// Why a command cannot start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Lack {
    /// A program that is not on the `PATH`, or a file at a path of the image.
    Program(String),
    /// A file of the user's.
    File(PathBuf),
    NotExecutable(PathBuf),
    /// A script with the line ends of Windows.
    CarriageReturns(PathBuf),
    /// A script that package.json lacks.
    NodeScript(String),
    /// Spring Boot's launcher, without its classes.
    Launcher,
    /// A command that downloads, or reads a cache in the user's home directory.
    Download(String),
    /// A command that only root may use.
    Root(String),
}

/// What a command needs.
#[derive(Default)]
pub struct CommandNeeds {
    pub lacks: Vec<Lack>,
    /// The programs that it takes from the `PATH`.
    pub programs: BTreeSet<String>,
}

struct Checker<'a> {
    layout: &'a Layout<'a>,
    env: &'a BTreeMap<String, String>,
    needs: CommandNeeds,
    /// Whether all files that the next command finds exist already.
    knows_files: bool,
}

/// `words` have the paths that the program sees.
pub fn needs_of(
    words: &[String],
    env: &BTreeMap<String, String>,
    directory: &Path,
    layout: &Layout<'_>,
) -> CommandNeeds {
    let mut checker = Checker { layout, env, needs: CommandNeeds::default(), knows_files: true };
    checker.follow(words, directory, 0);
    // `wait-for-it db:5432 -- COMMAND`
    checker.knows_files = true;
    let line = words.last().and_then(|it| it.split_once(" -- ")).filter(|it| it.0.contains("wait"));
    let at = words.iter().position(|it| it == "--").filter(|at| words[..*at].concat().contains("wait"));
    match (line, at) {
        (_, Some(at)) => checker.follow(&words[at + 1..], directory, 0),
        (Some((_, rest)), None) => checker.follow(&["sh".into(), "-c".into(), rest.into()], directory, 0),
        (None, None) => {}
    }
    checker.check_modes(words, directory);
    checker.needs
}

pub fn is_shell_script(path: &str, text: &str) -> bool {
    let first = text.lines().next().unwrap_or_default();
    (path.ends_with(".sh") || first.starts_with("#!") && first.contains("sh"))
        && !["mvnw", "gradlew"].contains(&name_of(path))
}

fn is_among(list: &str, word: &str) -> bool {
    list.split(' ').any(|it| it == word)
}

impl Checker<'_> {
    fn lack(&mut self, lack: Lack) {
        if !self.needs.lacks.contains(&lack) {
            self.needs.lacks.push(lack);
        }
    }

    /// `depth` counts the scripts of package.json that lead here. They find the programs in `node_modules`.
    fn follow(&mut self, words: &[String], directory: &Path, depth: usize) {
        let (layout, with_returns) = (self.layout, RefCell::new(Vec::new()));
        let script = |path: &str| {
            let path = layout.own_command(path).filter(|_| !path.contains('/')).unwrap_or(path.into());
            let is_named = path.contains('/') || path.ends_with(".sh");
            let text = layout.read(&path, directory).filter(|it| is_named && is_shell_script(&path, it))?;
            with_returns
                .borrow_mut()
                .extend(layout.source(&path, directory).filter(|_| text.contains("\r\n")));
            Some(text.replace('\r', ""))
        };
        let commands = started_commands(words, self.env, &script);
        with_returns.take().into_iter().for_each(|it| self.lack(Lack::CarriageReturns(it)));
        let mut directory = directory.to_owned();
        for command in commands {
            let words = Vec::from_iter(command.words.iter().map(String::as_str));
            match words[..] {
                ["cd" | "pushd", path] if !path.contains(['$', '`']) => {
                    directory = self.real(path, &directory)
                }
                ["cd" | "pushd", ..] => self.knows_files = false,
                [program, ..] if command.is_conditional => self.needs.programs.extend([program.into()]),
                _ => self.check(&words, &directory, depth),
            }
        }
    }

    /// A script has the paths of the image.
    fn real(&self, path: &str, directory: &Path) -> PathBuf {
        self.layout.real_from(&self.layout.below_workdir(path).unwrap_or(path.into()), directory)
    }

    fn check(&mut self, words: &[&str], directory: &Path, depth: usize) {
        let Some((program, arguments)) = words.split_first() else { return };
        let is_plain = program.chars().all(|it| it.is_alphanumeric() || "./_-+".contains(it))
            && !program.starts_with('-');
        if program.starts_with("$JAVA_HOME/") {
            self.lack(Lack::Program((*program).into()));
        }
        if !is_plain || !program.contains(char::is_alphabetic) || is_among(OF_SHELL, program) {
            return;
        }
        let name = name_of(*program);
        let of_package =
            || directory.ancestors().any(|it| self.layout.has(&format!("node_modules/.bin/{name}"), it));
        if program.contains('/') || program.ends_with(".sh") && !is_installed(program) {
            self.check_file(program, directory);
        } else if is_installed(program)
            || self.layout.own_command(program).is_some()
            || depth > 0 && of_package()
        {
            self.needs.programs.insert((*program).into());
        } else if depth > 0 {
            self.lack(Lack::File(directory.join("node_modules/.bin").join(name)));
        } else {
            self.lack(Lack::Program((*program).into()));
        }
        let operands = Vec::from_iter(arguments.iter().copied().filter(|it| !it.starts_with('-')));
        match (name, &operands[..]) {
            ("mvn" | "mvnw" | "gradle" | "gradlew" | "sbt" | "air" | "CompileDaemon", _)
            | ("go" | "cargo" | "dotnet", ["run" | "build" | "watch" | "mod", ..])
            | (
                "pip" | "pip3" | "npm" | "yarn" | "pnpm" | "poetry" | "apt-get" | "apk",
                ["install" | "ci" | "i" | "add", ..],
            ) => {
                self.lack(Lack::Download([&[name], &operands[..operands.len().min(1)]].concat().join(" ")));
                self.knows_files = false;
            }
            ("npm" | "yarn" | "pnpm", ["run" | "run-script", script] | [script])
                if operands.len() == arguments.len() =>
            {
                self.follow_package(script, directory, depth);
            }
            ("chown" | "gosu" | "su-exec" | "su" | "useradd" | "adduser", _) => {
                self.lack(Lack::Root(name.into()))
            }
            ("npx", [_, ..]) if operands.len() == arguments.len() && depth < DEEPEST => {
                self.check(arguments, directory, depth + 1)
            }
            _ if is_among(
                INTERPRETERS,
                name.trim_end_matches(|it: char| it.is_ascii_digit() || it == '.'),
            ) =>
            {
                self.check_code(name, arguments, directory);
            }
            _ => self.knows_files &= !is_among(WRITERS, name),
        }
    }

    fn check_file(&mut self, path: &str, directory: &Path) {
        let real = self.real(path, directory);
        let exists = self.layout.has(path, directory) || self.layout.has(&real.to_string_lossy(), directory);
        if self.knows_files && !path.contains(['$', '`', '{']) && !exists {
            self.lack(if real.starts_with(&self.layout.folder.root) {
                Lack::File(real)
            } else {
                Lack::Program(path.into())
            });
        }
    }

    /// The script, jar or class path of an interpreter.
    fn check_code(&mut self, interpreter: &str, arguments: &[&str], directory: &Path) {
        let value =
            |options: &[&str]| arguments.windows(2).find(|it| options.contains(&it[0])).map(|it| it[1]);
        if interpreter == "java" {
            let class_path =
                value(&["-cp", "-classpath", "--class-path"]).filter(|_| value(&["-jar"]).is_none());
            let agents = arguments.iter().filter_map(|it| it.strip_prefix("-javaagent:")?.split('=').next());
            let jar = arguments.iter().skip_while(|it| **it != "-jar").find(|it| !it.starts_with(['-', '$']));
            // An entry that does not exist is legal, so only a class path without any fails.
            let entries = Vec::from_iter(class_path.iter().flat_map(|it| it.split(':')));
            let first = entries.first().filter(|_| entries.iter().all(|it| !self.layout.has(it, directory)));
            agents.chain(jar.copied()).chain(first.copied()).for_each(|it| self.check_file(it, directory));
            let launches = arguments.iter().any(|it| it.starts_with("org.springframework.boot.loader."));
            if launches
                && class_path.is_none()
                && self.knows_files
                && !self.layout.has("org/springframework", directory)
            {
                self.lack(Lack::Launcher);
            }
        } else if value(&["-m", "-c", "-e", "-p", "--eval"]).is_none() {
            let has_value =
                |nth: usize| nth > 0 && is_among("-r --require --import --loader -W -X", arguments[nth - 1]);
            let first = arguments
                .iter()
                .enumerate()
                .find(|(nth, it)| !it.starts_with('-') && !has_value(*nth) && **it != "run");
            let Some((_, file)) = first else { return };
            if is_script(file) || file.ends_with(".dll") {
                self.check_file(file, directory);
            } else if interpreter == "node" && !self.layout.has(file, directory) {
                // `node dist/main`
                self.check_file(&format!("{file}.js"), directory);
            }
        }
    }

    /// `npm run SCRIPT`.
    fn follow_package(&mut self, script: &str, directory: &Path, depth: usize) {
        self.check_file("package.json", directory);
        self.needs.programs.insert("node".into());
        let package = self
            .layout
            .read("package.json", directory)
            .and_then(|it| serde_json::from_str::<Value>(&it).ok());
        let Some(package) = package.filter(|_| depth < DEEPEST) else { return };
        let line = |name: &str| package["scripts"][name].as_str();
        match line(script).or((script == "start").then_some("node server.js")) {
            None if self.layout.has(&format!("node_modules/.bin/{script}"), directory) => {}
            None => self.lack(Lack::NodeScript(script.into())),
            Some(own) => {
                for line in line(&format!("pre{script}")).into_iter().chain([own]) {
                    self.follow(&["sh".into(), "-c".into(), line.into()], directory, depth + 1);
                }
            }
        }
    }

    /// The user's files that a command executes. A Dockerfile often sets their modes.
    fn check_modes(&mut self, words: &[String], directory: &Path) {
        let line = match words {
            [shell, flag, line, ..] if shell.ends_with("sh") && flag == "-c" => line,
            [program, ..] => program,
            [] => return,
        };
        let first_words =
            line.split([';', '&', '|', '\n']).filter_map(|it| it.split_whitespace().find(|it| *it != "exec"));
        let paths = first_words.filter(|it| it.contains('/') && !line.contains("chmod"));
        let files = paths.filter_map(|it| self.layout.source(it, directory));
        for file in Vec::from_iter(files.filter(|it| it.is_file() && !is_executable(it))) {
            self.lack(Lack::NotExecutable(file));
        }
    }
}
