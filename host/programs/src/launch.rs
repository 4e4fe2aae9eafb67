//! What a machine runs, and the paths and variables that its first process gets.
//!
//! As little as possible comes from the user's own environment, so that a seed gives the same run for everybody.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File},
    io::{self, Read},
    net::Ipv4Addr,
    os::unix::{ffi::OsStrExt, fs::PermissionsExt},
    path::{Path, PathBuf},
    time::Duration,
};

use trial_loader::line::{Mount, Setup};

use crate::{Stage, Trouble, WORKING_DIRECTORY, system_files};

const ASSERTIONS: &str = "/trial/assertions.jsonl";
const USUAL_PATH: [&str; 3] = ["/usr/local/bin", "/usr/bin", "/bin"];
/// The directories that each machine has for itself, and their names in the machine's real one.
const PRIVATE: [(&str, &str); 6] = [
    ("/trial/home", "home"),
    ("/tmp", "tmp"),
    ("/var/tmp", "var-tmp"),
    ("/run", "run"),
    ("/var/run", "run"),
    ("/dev/shm", "shm"),
];

/// What a machine runs.
#[derive(Clone, Debug)]
pub struct Launch {
    /// The name of the machine.
    pub name: String,
    /// Its address.
    pub address: Ipv4Addr,
    /// The command and its arguments.
    pub run: Vec<String>,
    /// The variables that it gets besides the usual ones, or in their place.
    pub environment: BTreeMap<String, String>,
    /// Whether the machine may lose its power. Each write to a file costs more then.
    pub may_lose_power: bool,
    /// The most bytes of memory for each process.
    pub memory_limit: u64,
    /// The most bytes that the machine may print in a run.
    pub output_limit: u64,
    /// The most processor time that a process may use without a wait.
    pub patience: Duration,
    /// What the machine has besides, if it runs a server of the cluster.
    pub server: Option<ServerLaunch>,
}

/// What the machine of a server has. It computes for long at its start, and its disk has faults.
#[derive(Clone, Debug, Default)]
pub struct ServerLaunch {
    /// More directories that the machine has for itself, by the paths that it sees.
    pub private: Vec<PathBuf>,
    /// Real directories and files that it sees at other paths: the path that it sees, and the real one.
    pub shown: Vec<(PathBuf, PathBuf)>,
    /// Whether [`Machine::disk`](crate::Machine::disk) counts. Each write to a file costs more then.
    pub has_disk_faults: bool,
}

fn bytes(path: impl AsRef<Path>) -> Vec<u8> {
    path.as_ref().as_os_str().as_bytes().to_vec()
}

/// The real place of a path in a private directory.
pub(crate) fn inside(own: &Path, seen: &Path) -> PathBuf {
    let seen = Path::new(WORKING_DIRECTORY).join(seen);
    own.join(seen.strip_prefix("/").unwrap_or(&seen))
}

fn is_executable(path: &Path) -> bool {
    path.metadata().is_ok_and(|it| it.is_file() && it.permissions().mode() & 0o111 != 0)
}

/// The words of a text that could be commands.
fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|it: char| !it.is_alphanumeric() && !"._-+/".contains(it)).filter(|word| !word.is_empty())
}

impl Launch {
    /// Makes the machine's private directories below `own`. A restart empties those that are in memory on Linux.
    pub(crate) fn prepare(&self, own: &Path) -> io::Result<()> {
        for seen in self.server.iter().flat_map(|it| &it.private) {
            fs::create_dir_all(inside(own, seen))?;
        }
        for (_, name) in PRIVATE {
            if matches!(name, "run" | "shm") {
                let _ = fs::remove_dir_all(own.join(name));
            }
            fs::create_dir_all(own.join(name))?;
        }
        Ok(())
    }

    /// What the first process is told. `own` has the machine's private directories.
    pub(crate) fn setup(&self, stage: &Stage, own: &Path) -> Result<Setup, Trouble> {
        let seen = |path: &Path| {
            path.strip_prefix(&stage.folder).map_or(path.into(), |it| Path::new(WORKING_DIRECTORY).join(it))
        };
        let command = self.run.first().ok_or(Trouble::NoCommand)?;
        let path = self.search_path(&stage.folder);
        let program = match command.contains('/') {
            true => {
                Some(stage.folder.join(command)).filter(|it| it.exists() || it.starts_with(WORKING_DIRECTORY))
            }
            false => path.iter().map(|directory| directory.join(command)).find(|it| is_executable(it)),
        };
        let program = program.ok_or(Trouble::NoCommand)?;
        let seen_path: Vec<String> = path.iter().map(|it| seen(it).to_string_lossy().into_owned()).collect();
        let usual = [
            ("ANTITHESIS_SDK_LOCAL_OUTPUT", ASSERTIONS),
            ("HOME", "/trial/home"),
            ("HOSTNAME", &self.name),
            ("LANG", "C.UTF-8"),
            ("PATH", &seen_path.join(":")),
            ("PYTHONDONTWRITEBYTECODE", "1"),
            ("PYTHONUNBUFFERED", "1"),
            ("TZ", "UTC"),
            ("USER", "trial"),
        ];
        let mut environment: BTreeMap<&str, &str> = usual.into_iter().collect();
        environment.extend(self.environment.iter().map(|(name, value)| (&name[..], &value[..])));
        let real_program = program.canonicalize().unwrap_or_default();
        let named =
            path.iter().chain([&stage.folder, &real_program]).map(|it| it.to_string_lossy().into_owned());
        let named = named.chain(self.run.iter().chain(self.environment.values()).cloned());
        let of_server = self.server.iter().flat_map(|it| {
            let private = it.private.iter().map(|seen| (seen.clone(), inside(own, seen)));
            it.shown.iter().cloned().chain(private)
        });
        let of_server = of_server.map(|(seen, real)| Mount { seen: bytes(seen), real: bytes(real) });
        Ok(Setup {
            program: bytes(seen(&program)),
            arguments: self.run.iter().map(bytes).collect(),
            environment: environment.iter().map(|(name, value)| bytes(format!("{name}={value}"))).collect(),
            directory: bytes(WORKING_DIRECTORY),
            host_name: bytes(&self.name),
            address: self.address.to_bits(),
            mounts: of_server.chain(mounts(stage, own, named)).collect(),
            hidden_links: bytes(stage.hidden_links()),
            own_files: bytes(&stage.root),
            assertions: bytes(ASSERTIONS),
            announces_writes: self.may_lose_power,
            asks_disk: self.server.as_ref().is_some_and(|it| it.has_disk_faults),
            has_busy_threads: self.server.is_some(),
            began: stage.began,
            memory_limit: self.memory_limit,
            patience: self.patience.as_secs(),
            ..Setup::default()
        })
    }

    /// The program's `PATH`, with real directories. Of the user's own it has only those in which a word of the command is
    /// found, or a word of a script that the command names.
    fn search_path(&self, folder: &Path) -> Vec<PathBuf> {
        if let Some(given) = self.environment.get("PATH") {
            return given.split(':').map(|directory| folder.join(directory)).collect();
        }
        let script = |word: &str| {
            let mut start = String::new();
            File::open(folder.join(word)).ok()?.take(1 << 16).read_to_string(&mut start).ok()?;
            (start.starts_with("#!") || word.ends_with(".sh")).then_some(start)
        };
        let in_command = || self.run.iter().flat_map(|argument| words(argument));
        let scripts: Vec<String> =
            in_command().filter(|word| folder.join(word).is_file()).filter_map(script).collect();
        let all = in_command().chain(scripts.iter().flat_map(|it| words(it)));
        let commands: BTreeSet<&str> = all.filter(|word| !word.contains('/')).collect();
        let users: Vec<PathBuf> =
            std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()).collect();
        let first_with =
            |command: &&str| users.iter().position(|directory| is_executable(&directory.join(command)));
        let used: BTreeSet<usize> = commands.iter().filter_map(first_with).collect();
        let used = used.into_iter().filter_map(|nth| std::path::absolute(&users[nth]).ok());
        let unusual = used.filter(|directory| USUAL_PATH.iter().all(|usual| directory != Path::new(usual)));
        unusual.chain(USUAL_PATH.map(PathBuf::from)).collect()
    }
}

/// `named` are texts with real paths that the program needs. What they name in `/tmp` shows through the private one.
fn mounts(stage: &Stage, own: &Path, named: impl Iterator<Item = String>) -> Vec<Mount> {
    let mount = |seen: &Path, real: &Path| Mount { seen: bytes(seen), real: bytes(real) };
    let of_run = |seen: &str| mount(Path::new(seen), &stage.root.join(&seen[1..]));
    // The second one translates only from real paths.
    let mut mounts = vec![of_run(WORKING_DIRECTORY), mount(Path::new(WORKING_DIRECTORY), &stage.folder)];
    let in_tmp = |word: &str| Some(Path::new("/tmp").join(word.strip_prefix("/tmp/")?.split('/').next()?));
    let needed: BTreeSet<PathBuf> =
        named.flat_map(|text| words(&text).filter_map(in_tmp).collect::<Vec<_>>()).collect();
    mounts.extend(
        needed
            .iter()
            .filter(|path| path.file_name() != Some("tmp".as_ref()) && path.exists())
            .map(|it| mount(it, it)),
    );
    mounts.extend(PRIVATE.map(|(seen, name)| mount(Path::new(seen), &own.join(name))));
    mounts.extend(["/trial", "/proc", "/sys"].map(of_run));
    mounts.extend(system_files::OF_ETC.map(|name| of_run(&format!("/etc/{name}"))));
    mounts
}
