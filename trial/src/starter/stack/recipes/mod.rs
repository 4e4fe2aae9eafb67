//! The servers and tools that a local installation can stand in for. Each has a script in this folder, and a row.
//!
//! - `rows`: the table.
//! - `program`: the program that a service with a recipe becomes.
//! - `gaps`: what a service asks for, and its recipe lacks.
//! - `texts`: the commands and files in which a service asks for that.

mod rows;
mod program;
mod gaps;
mod texts;

use std::collections::BTreeMap;

use super::{catalog::ImageName, local, member::Probe};

/// How a server or a tool runs without its image.
pub struct Recipe {
    pub title: &'static str,
    /// The script's name and text. It takes the server's arguments, and gets `IMAGE_OWNER`, `IMAGE_NAME` and `IMAGE_VERSION` if
    /// it uses them.
    pub script: (&'static str, &'static str),
    /// The names of its images, as patterns of the catalog.
    images: &'static str,
    kind: RecipeKind,
    installation: Installation,
    /// The commands by which the image starts its program.
    pub servers: &'static [&'static str],
    pub clients: &'static [&'static str],
    /// Further commands of the image that the script plays. It tells them apart by its `$0`.
    companions: &'static [&'static str],
    /// The `WORKDIR` of its image, if the arguments may have relative paths.
    workdir: Option<&'static str>,
    /// Where the program must find the installed jars.
    jars_at: Option<&'static str>,
    /// The usual port, and the variable and the options that change it.
    port: (u16, &'static [&'static str]),
    /// The path that responds with 200 when the server is ready.
    ready_path: Option<&'static str>,
    /// Where its images keep their data.
    pub data: &'static [&'static str],
    /// Variables of Bitnami's image, each with the one that the script takes.
    pub of_bitnami: &'static [(&'static str, &'static str)],
    /// The setting without which a crash loses confirmed changes.
    pub durable_with: Option<&'static str>,
    /// The `STOPSIGNAL` of its image.
    pub stop_signal: Option<&'static str>,
    /// Whether the script initialises the database and exits if it gets `TRIAL_PREPARE`.
    pub preparation: Option<Preparation>,
    /// Variables of its clients, each with the server's variables and options that give its value. `=` begins a default.
    login: &'static [(&'static str, &'static [&'static str])],
    /// How it always differs from what a user may expect.
    note: Option<&'static str>,
    /// Looks for what a service needs beyond the installation.
    check: fn(&mut gaps::RecipeUse<'_>),
}

#[derive(PartialEq)]
enum RecipeKind {
    /// Any other command on its image is a client, and runs as a local command.
    Database,
    /// A shell line or a script starts the server if it has one of these texts. Otherwise it is a client.
    Server(&'static [&'static str]),
    /// It does its work, and exits.
    Tool,
}

enum Installation {
    /// The program is on the `PATH`, after this command.
    System(&'static str),
    /// The script's `--install` puts it beside the script. On the `PATH`, `mc` or `migrate` may be another program.
    ByScript,
}

/// The settings on which the files of a new database depend. The script uses prepared files only if it has the same.
pub struct Preparation {
    /// How the names of the variables begin.
    pub on_variables: &'static [&'static str],
    /// Whether the server's arguments count.
    pub on_arguments: bool,
    /// A directory with settings, which a volume may fill.
    pub on_directory: Option<&'static str>,
}

/// The value of a variable, of an option in `words`, or of `=default`.
pub fn value_of(name: &str, words: &[String], env: &BTreeMap<String, String>) -> Option<String> {
    let parts = || words.iter().flat_map(|it| it.split_whitespace());
    let joined = parts().find_map(|it| it.strip_prefix(name)?.strip_prefix('='));
    let of_option = joined.or_else(|| parts().skip_while(|it| *it != name).nth(1));
    // In a shell line, the option may name a variable.
    let variable = of_option.and_then(|it| it.trim_matches('"').strip_prefix('$'));
    let of_variable = env.get(variable.map_or(name, |it| it.trim_matches(['{', '}']))).map(String::as_str);
    name.strip_prefix('=').or(of_variable).or(of_option).map(str::to_owned)
}

impl Recipe {
    pub fn of(image: &str) -> Option<&'static Recipe> {
        rows::RECIPES.iter().find(|it| ImageName::of(image).is_among(it.images))
    }

    /// The command that runs `script` in place of the server. `None` if `words` start no server.
    pub fn command(&self, script: &str, words: &[String]) -> Option<Vec<String>> {
        let is_server = |word: &str| {
            let name = word.rsplit('/').next().unwrap_or(word);
            self.servers.contains(&name) || name == "docker-entrypoint.sh"
        };
        if let [shell, flag, line] = words
            && shell.ends_with("sh")
            && flag == "-c"
        {
            let line = line.trim().trim_start_matches("exec ");
            let start: usize =
                line.split_inclusive(' ').take_while(|it| is_server(it.trim())).map(str::len).sum();
            let line = format!("exec bash {} {}", crate::report::commands::quoted(script), &line[start..]);
            return (start > 0).then(|| vec![shell.clone(), flag.clone(), line]);
        }
        let arguments = &words[words.iter().take_while(|it| is_server(it)).count()..];
        let starts =
            words.first().is_none_or(|it| is_server(it) || it.starts_with('-') || it.ends_with(".conf"));
        starts.then(|| [&["bash".into(), script.into()], arguments].concat())
    }

    fn port(&self, words: &[String], env: &BTreeMap<String, String>) -> u16 {
        // `9000`, `":9000"`, or a list such as `http://0.0.0.0:8083,https://0.0.0.0:8443`.
        let port = |text: String| {
            text.split(',').next()?.rsplit(':').next()?.trim_matches(['"', '\'', ';', '/']).parse().ok()
        };
        self.port.1.iter().find_map(|name| port(value_of(name, words, env)?)).unwrap_or(self.port.0)
    }

    /// The probe for its server, if that needs no script.
    pub fn probe(&self, words: &[String], env: &BTreeMap<String, String>) -> Probe {
        let port = self.port(words, env);
        self.ready_path.map_or(Probe::Port(port), |it| Probe::Http(format!("http://localhost:{port}{it}")))
    }

    /// The variables with which its clients log in to this server.
    pub fn login(&self, words: &[String], env: &BTreeMap<String, String>) -> BTreeMap<String, String> {
        let first = |names: &[&str]| names.iter().find_map(|name| value_of(name, words, env));
        self.login.iter().filter_map(|(name, sources)| Some(((*name).into(), first(sources)?))).collect()
    }

    /// Whether the script finds a server. Distributions keep servers outside a user's `PATH`.
    fn is_on_system(&self) -> bool {
        let versions =
            ["/usr/lib/postgresql", "/usr"].into_iter().flat_map(std::fs::read_dir).flatten().flatten();
        let mut folders =
            versions.map(|it| it.path().join("bin")).chain(["/usr/sbin".into(), "/usr/libexec".into()]);
        self.servers.iter().any(|it| local::is_installed(it))
            || folders.any(|folder| self.servers.iter().any(|it| folder.join(it).is_file()))
    }
}
