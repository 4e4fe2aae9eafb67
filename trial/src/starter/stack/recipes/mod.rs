//! The databases that a local installation can stand in for. Each has a script in this folder, and a row.

use std::collections::BTreeMap;

use super::{catalog::ImageName, local};

/// How a database runs without its image.
pub struct Recipe {
    pub title: &'static str,
    /// The script's name and text. It takes the server's arguments, and gets `IMAGE_NAME` and `IMAGE_VERSION` if it uses them.
    pub script: (&'static str, &'static str),
    /// The names of its images.
    images: &'static [&'static str],
    pub servers: &'static [&'static str],
    pub clients: &'static [&'static str],
    /// The usual port, and the variable and the options that change it.
    port: (u16, &'static [&'static str]),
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

const RECIPES: [Recipe; 4] = [
    Recipe {
        title: "PostgreSQL",
        script: ("postgres.sh", include_str!("postgres.sh")),
        images: &["postgres", "postgresql", "postgis", "pgvector", "timescaledb"],
        servers: &["postgres"],
        clients: &["psql"],
        port: (5432, &["-p", "--port", "port", "PGPORT"]),
        data: &["/var/lib/postgresql", "/bitnami/postgresql"],
        of_bitnami: &[
            ("POSTGRESQL_USERNAME", "POSTGRES_USER"),
            ("POSTGRESQL_PASSWORD", "POSTGRES_PASSWORD"),
            ("POSTGRESQL_DATABASE", "POSTGRES_DB"),
        ],
        durable_with: None,
        stop_signal: Some("SIGINT"),
        preparation: Some(Preparation {
            on_variables: &["IMAGE_VERSION", "POSTGRES_INITDB_ARGS", "TZ", "LANG", "LC_"],
            on_arguments: false,
            on_directory: None,
        }),
        login: &[
            ("PGUSER", &["POSTGRES_USER", "=postgres"]),
            ("PGPASSWORD", &["POSTGRES_PASSWORD"]),
            ("PGDATABASE", &["POSTGRES_DB"]),
        ],
    },
    Recipe {
        title: "MySQL or MariaDB",
        script: ("mysql.sh", include_str!("mysql.sh")),
        images: &["mysql", "mariadb", "mysql-server", "percona", "percona-server"],
        servers: &["mysqld", "mariadbd"],
        clients: &["mysql", "mariadb"],
        port: (3306, &["-P", "--port", "MYSQL_TCP_PORT"]),
        data: &["/var/lib/mysql", "/bitnami/mysql", "/bitnami/mariadb"],
        of_bitnami: &[],
        durable_with: None,
        stop_signal: None,
        preparation: Some(Preparation {
            on_variables: &["IMAGE_NAME"],
            on_arguments: true,
            on_directory: Some("/etc/mysql"),
        }),
        login: &[("MYSQL_PWD", &["MARIADB_ROOT_PASSWORD", "MYSQL_ROOT_PASSWORD"])],
    },
    Recipe {
        title: "Redis",
        script: ("redis.sh", include_str!("redis.sh")),
        images: &["redis", "valkey", "redis-stack", "redis-stack-server"],
        servers: &["redis-server", "valkey-server"],
        clients: &["redis-cli", "valkey-cli"],
        port: (6379, &["--port"]),
        data: &["/data", "/bitnami/redis"],
        of_bitnami: &[("REDIS_PASSWORD", "REQUIREPASS"), ("=--appendonly yes", "REDIS_ARGS")],
        durable_with: Some("--appendonly yes"),
        stop_signal: None,
        preparation: None,
        login: &[("REDISCLI_AUTH", &["--requirepass", "REQUIREPASS"])],
    },
    Recipe {
        title: "MongoDB",
        script: ("mongodb.sh", include_str!("mongodb.sh")),
        images: &["mongo", "mongodb", "mongodb-community-server"],
        servers: &["mongod"],
        clients: &["mongosh", "mongo", "mongoexport"],
        port: (27017, &["--port"]),
        data: &["/data/db", "/data/configdb", "/bitnami/mongodb"],
        of_bitnami: &[
            ("MONGODB_ROOT_USER", "MONGO_INITDB_ROOT_USERNAME"),
            ("MONGODB_ROOT_PASSWORD", "MONGO_INITDB_ROOT_PASSWORD"),
        ],
        durable_with: None,
        stop_signal: None,
        preparation: None,
        login: &[],
    },
];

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
        RECIPES.iter().find(|it| it.images.contains(&ImageName::of(image).name))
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

    pub fn port(&self, words: &[String], env: &BTreeMap<String, String>) -> u16 {
        self.port.1.iter().find_map(|name| value_of(name, words, env)?.parse().ok()).unwrap_or(self.port.0)
    }

    /// The variables with which its clients log in to this server.
    pub fn login(&self, words: &[String], env: &BTreeMap<String, String>) -> BTreeMap<String, String> {
        let first = |names: &[&str]| names.iter().find_map(|name| value_of(name, words, env));
        self.login.iter().filter_map(|(name, sources)| Some(((*name).into(), first(sources)?))).collect()
    }

    /// Whether the script finds a server. Distributions keep servers outside a user's `PATH`.
    pub fn is_installed(&self) -> bool {
        let versions =
            ["/usr/lib/postgresql", "/usr"].into_iter().flat_map(std::fs::read_dir).flatten().flatten();
        let mut folders =
            versions.map(|it| it.path().join("bin")).chain(["/usr/sbin".into(), "/usr/libexec".into()]);
        self.servers.iter().any(|it| local::is_installed(it))
            || folders.any(|folder| self.servers.iter().any(|it| folder.join(it).is_file()))
    }
}
