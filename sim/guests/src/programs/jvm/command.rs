//! A `java` command as its launcher reads it: the options from all their sources, and what it starts.

use trial_programs::{Invocation, SeenFiles};

/// The variables from which a JVM takes options.
pub const OPTION_VARIABLES: [&str; 3] = ["JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"];
const CLASS_PATH: [&str; 3] = ["-cp", "-classpath", "--class-path"];
/// The other options whose value may be the next word.
const WITH_VALUE: [&str; 12] = [
    "--add-opens",
    "--add-exports",
    "--add-reads",
    "--add-modules",
    "--enable-native-access",
    "--limit-modules",
    "--module-path",
    "--patch-module",
    "--source",
    "--upgrade-module-path",
    "--describe-module",
    "-p",
];
const COMPILERS: [&str; 7] = [
    "-XX:Tier",
    "-XX:CompilationMode",
    "-XX:UseJVMCICompiler",
    "-XX:UseGraalJIT",
    "-Xint",
    "-Xcomp",
    "-client",
];
/// Besides `-XX:+Use…GC`.
const COLLECTORS: [&str; 4] =
    ["-XX:G1", "-XX:UseStringDeduplication", "-XX:AggressiveHeap", "-XX:AlwaysActAsServerClassMachine"];
/// These decide about sharing, or where classes come from. The class path then stays as it is.
const OWN_LOADING: [&str; 21] = [
    "-Xshare",
    "-XX:Shared",
    "-XX:UseSharedSpaces",
    "-XX:RequireSharedSpaces",
    "-XX:AutoCreateSharedArchive",
    "-XX:Archive",
    "-XX:AOT",
    "-XX:DumpLoadedClassList",
    "-XX:CRaC",
    "-Xbootclasspath",
    "-Djava.class.path",
    "-Djava.system.class.loader",
    "-Djava.security.manager",
    "-Djarmode",
    "-Dloader.",
    "--limit-modules",
    "--module-path",
    "--patch-module",
    "--upgrade-module-path",
    "--source",
    "-p=",
];
const AGENTS: [&str; 3] = ["-javaagent", "-agent", "-Xrun"];

/// What a JVM starts.
#[derive(Clone, Debug, PartialEq)]
pub enum Main {
    Jar(String),
    Class {
        class_path: String,
        name: String,
    },
    /// A module, a source file, or a class path that a variable sets.
    Other,
}

pub struct JavaCommand {
    /// The feature release of its JDK, such as 25.
    pub release: u32,
    /// The options of the command line, with the content of its @files, and without the class path.
    own_options: Vec<String>,
    /// The options of all sources. Each has its value in the same word.
    options: Vec<String>,
    pub main: Main,
    /// The arguments of the program.
    arguments: Vec<String>,
}

impl JavaCommand {
    /// `None` unless HotSpot starts a program, and all its options can be read.
    pub fn of(invocation: &Invocation, files: &mut SeenFiles<'_>) -> Option<JavaCommand> {
        // The launcher of JDK 8 may be in `jre/bin`.
        let release =
            invocation.path.ancestors().skip(2).take(2).find_map(|it| files.read(it.join("release")))?;
        JavaCommand::parse(feature_release(&release)?, invocation, &mut |path| files.read(path))
    }

    fn parse(
        release: u32,
        invocation: &Invocation,
        read: &mut dyn FnMut(&str) -> Option<String>,
    ) -> Option<JavaCommand> {
        let variable = |name: &str| {
            invocation.environment.iter().find_map(|it| it.strip_prefix(name)?.strip_prefix('='))
        };
        let mut line = Words::of(invocation.arguments.iter().skip(1).cloned());
        let (mut own_options, mut is_jar) = (Vec::new(), false);
        let mut class_path = variable("CLASSPATH").unwrap_or(".").to_owned();
        let mut main = loop {
            match line.next(read)? {
                word if word == "-jar" => is_jar = true,
                word if CLASS_PATH.contains(&word.as_str()) => class_path = line.next(read)?,
                word if word.starts_with("--class-path=") => class_path = word.split_once('=')?.1.into(),
                word if WITH_VALUE.contains(&word.as_str()) => {
                    own_options.push(format!("{word}={}", line.next(read)?))
                }
                word if word == "-m" || word == "--module" || word.starts_with("--module=") => {
                    break Main::Other;
                }
                word if word == "--disable-@files" => return None,
                word if word.starts_with('-') => own_options.push(word),
                word if is_jar => break Main::Jar(word),
                word if word.ends_with(".java") => break Main::Other,
                name => break Main::Class { class_path, name },
            }
        };
        let mut options = Vec::new();
        for name in OPTION_VARIABLES {
            let mut words = Words::of(split(variable(name).unwrap_or_default(), false));
            while !words.left.is_empty() {
                let word = words.next(read)?;
                if CLASS_PATH.iter().any(|it| word.starts_with(it)) {
                    main = Main::Other;
                }
                let has_value = WITH_VALUE.contains(&word.as_str());
                options.push(if has_value { format!("{word}={}", words.next(read)?) } else { word });
            }
            // The command line wins over all but the last variable.
            if name == OPTION_VARIABLES[1] {
                options.extend(own_options.iter().cloned());
            }
        }
        for option in options.clone() {
            if let Some(path) = option.strip_prefix("-XX:VMOptionsFile=") {
                options.extend(split(&read(path)?, false));
            } else if let Some(path) = option.strip_prefix("-XX:Flags=") {
                options.extend(split(&read(path)?, true).iter().map(|it| format!("-XX:{it}")));
            }
        }
        let arguments = line.left.into_iter().rev().map(|it| it.0).collect();
        Some(JavaCommand { release, own_options, options, main, arguments })
    }

    /// Whether an option begins with one of these. `-XX:Name` also stands for `-XX:+Name` and `-XX:-Name`.
    pub fn has(&self, starts: &[&str]) -> bool {
        let unsigned =
            self.options.iter().map(|it| it.replacen("-XX:+", "-XX:", 1).replacen("-XX:-", "-XX:", 1));
        unsigned.into_iter().any(|option| starts.iter().any(|it| option.starts_with(it)))
    }

    pub fn chooses_compiler(&self) -> bool {
        self.has(&COMPILERS)
    }

    pub fn chooses_collector(&self) -> bool {
        let is_choice =
            |it: &String| it.get(5..).is_some_and(|it| it.starts_with("Use")) && it.ends_with("GC");
        self.has(&COLLECTORS) || self.options.iter().any(is_choice)
    }

    pub fn decides_loading(&self) -> bool {
        self.has(&OWN_LOADING)
    }

    pub fn has_agent(&self) -> bool {
        self.has(&AGENTS)
    }

    pub fn logs_sharing(&self) -> bool {
        self.options.iter().any(|it| it.starts_with("-Xlog:") && (it.contains("cds") || it.contains("aot")))
    }

    /// The options that an archive must be made with. No text of the user is among them but the names of modules.
    pub fn layout_options(&self) -> Vec<String> {
        let is_number = |option: &str| {
            option.split_once('=').is_some_and(|it| it.1.starts_with(|digit: char| digit.is_ascii_digit()))
        };
        let matters = |option: &&String| {
            ["-Xmx", "-XX:+", "-XX:-", "--add-", "--enable-"].iter().any(|it| option.starts_with(it))
                || option.starts_with("-XX:") && is_number(option)
        };
        self.options.iter().filter(matters).cloned().collect()
    }

    /// The arguments after `java`, with another jar or class path. `None` for [`Main::Other`].
    pub fn arguments_with(&self, main: &Main) -> Option<Vec<String>> {
        let main = match main {
            Main::Jar(jar) => vec!["-jar".into(), jar.clone()],
            Main::Class { class_path, name } => vec!["-cp".into(), class_path.clone(), name.clone()],
            Main::Other => return None,
        };
        let escaped = |it: String| if it.starts_with('@') { format!("@{it}") } else { it };
        Some(
            self.own_options
                .iter()
                .cloned()
                .chain(main.into_iter().map(escaped))
                .chain(self.arguments.clone())
                .collect(),
        )
    }
}

/// The words that a launcher has yet to read.
struct Words {
    /// The next is the last. The flag says that it comes from an @file, and so names no other.
    left: Vec<(String, bool)>,
}

impl Words {
    fn of(words: impl IntoIterator<Item = String, IntoIter: DoubleEndedIterator>) -> Words {
        Words { left: words.into_iter().rev().map(|it| (it, false)).collect() }
    }

    fn next(&mut self, read: &mut dyn FnMut(&str) -> Option<String>) -> Option<String> {
        loop {
            let (word, is_of_file) = self.left.pop()?;
            match word.strip_prefix('@').filter(|_| !is_of_file) {
                Some(escaped) if escaped.starts_with('@') => return Some(escaped.into()),
                Some(path) => {
                    self.left.extend(split(&read(path)?, true).into_iter().rev().map(|it| (it, true)))
                }
                None => return Some(word),
            }
        }
    }
}

/// The words of a variable, or of an @file, which also has comments and escapes.
fn split(text: &str, is_file: bool) -> Vec<String> {
    let (mut words, mut word, mut quote) = (Vec::new(), None::<String>, None);
    let mut rest = text.chars().peekable();
    while let Some(it) = rest.next() {
        match (quote, it) {
            (None, _) if it.is_ascii_whitespace() => words.extend(word.take()),
            (Some(_), '\n' | '\r') if is_file => {
                quote = None;
                words.extend(word.take());
            }
            (None, '#') if is_file => {
                word = None;
                while rest.next_if(|it| !matches!(it, '\n' | '\r')).is_some() {}
            }
            (None, '"' | '\'') => (quote, word) = (Some(it), Some(word.unwrap_or_default())),
            (Some(_), '\\') if is_file => match rest.next() {
                Some('\n' | '\r') => while rest.next_if(char::is_ascii_whitespace).is_some() {},
                escaped => word.get_or_insert_default().extend(escaped.map(|it| match it {
                    'n' => '\n',
                    'r' => '\r',
                    't' => '\t',
                    'f' => '\x0c',
                    other => other,
                })),
            },
            _ if quote == Some(it) => quote = None,
            _ => word.get_or_insert_default().push(it),
        }
    }
    words.extend(word);
    words
}

/// The number in a JDK's file `release`. `None` for OpenJ9, which has other options.
fn feature_release(release: &str) -> Option<u32> {
    let version = release.lines().find_map(|it| it.strip_prefix("JAVA_VERSION="))?.trim_matches('"');
    let number =
        version.strip_prefix("1.").unwrap_or(version).split(|it: char| !it.is_ascii_digit()).next()?;
    number.parse().ok().filter(|_| !release.to_lowercase().contains("openj9"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(line: &str, variable: &str, file: &str) -> Option<JavaCommand> {
        let (arguments, environment) = (line.split(' ').map(String::from).collect(), vec![variable.into()]);
        let invocation = Invocation { process: 1, path: "java".into(), arguments, environment };
        JavaCommand::parse(25, &invocation, &mut |path| (path == "file").then(|| file.into()))
    }

    #[test]
    fn a_choice_counts_wherever_it_stands() {
        let chooses = |line, variable, file| parsed(line, variable, file).unwrap().chooses_collector();
        assert!(!chooses("java App -XX:+UseZGC", "", ""));
        assert!(!chooses("java @file App", "", "# -XX:+UseZGC"));
        assert!(chooses("java @file App", "", "# none\n'-XX:+UseZGC'"));
        assert!(chooses("java App", "JAVA_TOOL_OPTIONS=-Xmx1g -XX:+UseZGC", ""));
        assert!(chooses("java App", "JDK_JAVA_OPTIONS=@file", "-XX:-UseSerialGC"));
        assert!(chooses("java -XX:Flags=file App", "", "+UseG1GC"));
        assert!(chooses("java -XX:VMOptionsFile=file App", "", "-XX:+UseG1GC"));
    }

    #[test]
    fn a_command_without_a_program_or_with_a_missing_file_is_left_alone() {
        assert!(parsed("java -version", "", "").is_none());
        assert!(parsed("java @other App", "", "").is_none());
    }

    #[test]
    fn a_new_class_path_leaves_all_other_words() {
        let file = "-Dname=\"a \\\n  b\\t\" --add-opens java.base/java.lang=ALL-UNNAMED -cp lib/* App one";
        let java = parsed("java @file @two", "CLASSPATH=other", file).unwrap();
        assert_eq!(java.main, Main::Class { class_path: "lib/*".into(), name: "App".into() });
        let words =
            ["-Dname=a b\t", "--add-opens=java.base/java.lang=ALL-UNNAMED", "-jar", "a.jar", "one", "@two"];
        assert_eq!(java.arguments_with(&Main::Jar("a.jar".into())).unwrap(), words);
    }

    #[test]
    fn the_release_is_that_of_hotspot() {
        let releases = [
            "JAVA_VERSION=\"1.8.0_402\"",
            "JAVA_VERSION=\"25\"",
            "JAVA_VERSION=\"21.0.2\"\nJVM_VARIANT=\"Openj9\"",
        ];
        assert_eq!(releases.map(feature_release), [Some(8), Some(25), None]);
    }
}
