//! What a machine runs, and the paths and variables that its first process gets.
//!
//! As little as possible comes from the user's own environment, so that a seed gives the same run for everybody.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::File,
    io::Read,
    net::Ipv4Addr,
    os::unix::{ffi::OsStrExt, fs::PermissionsExt},
    path::{Path, PathBuf},
    time::Duration,
};

use trial_loader::line::{Credentials, Setup};

use crate::{
    Container, Stage, Trouble, WORKING_DIRECTORY,
    files::Bell,
    mounts::{self, ASSERTIONS},
    users::User,
};

/// For an image that sets none.
const DOCKER_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
const USUAL_PATH: [&str; 3] = ["/usr/local/bin", "/usr/bin", "/bin"];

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

fn is_executable(path: &Path) -> bool {
    path.metadata().is_ok_and(|it| it.is_file() && it.permissions().mode() & 0o111 != 0)
}

/// The words of a text that could be commands.
fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|it: char| !it.is_alphanumeric() && !"._-+/".contains(it)).filter(|word| !word.is_empty())
}

impl Launch {
    /// What `gethostname` returns.
    pub(crate) fn host_name<'a>(&'a self, container: &'a Container) -> &'a str {
        container.host_name.as_ref().unwrap_or(&self.name)
    }

    /// Mounts the machine's files, and returns what the first process is told. `own` has its private directories.
    /// Without a `bell`, the process joins a machine that has its files.
    pub(crate) fn setup(
        &self,
        stage: &mut Stage,
        own: &Path,
        bell: Option<Bell>,
        container: &Container,
    ) -> Result<Setup, Trouble> {
        stage.files.credentials = Credentials::root();
        let run = &self.run;
        let command = run.first().ok_or_else(|| container.lacks(""))?;
        let (table, real_program, path) = match &container.image {
            Some(image) => (mounts::of_image(image, stage, own), None, Vec::new()),
            None => {
                let path = self.search_path(&stage.folder, container);
                let program = match command.contains('/') {
                    true => Some(container.real_path(&stage.folder, command.as_ref()))
                        .filter(|it| it.exists() || it.starts_with(WORKING_DIRECTORY)),
                    false => {
                        path.iter().map(|directory| directory.join(command)).find(|it| is_executable(it))
                    }
                };
                let real = program.iter().flat_map(|it| [it.clone(), it.canonicalize().unwrap_or_default()]);
                let in_texts =
                    run.iter().chain(self.environment.values()).flat_map(|it| words(it)).map(PathBuf::from);
                let named: Vec<PathBuf> = [stage.folder.clone()]
                    .into_iter()
                    .chain(real)
                    .chain(path.clone())
                    .chain(in_texts)
                    .collect();
                (mounts::table(self, stage, own, &named, container), program, path)
            }
        };
        match bell {
            Some(bell) => {
                stage.files.mount_all(&table, bell)?;
                container.mount(&self.name, stage, own)?;
            }
            None => stage.files.mount_missing(&table)?,
        }
        let (directory, user) = (container.enter(stage, own)?, User::of(container, &mut stage.files)?);
        let environment = self.variables(stage, container, &path, &user.home);
        let program = match container.has_own_disk() || container.workdir.is_some() {
            true => stage.files.find_command(directory, command, &environment["PATH"]),
            false => real_program.map(|it| stage.files.relocation.seen(&it)),
        };
        let program = program.ok_or_else(|| container.lacks(command))?;
        let text = |it: &String| match container.image {
            Some(_) => bytes(it),
            None => stage.files.relocation.of_text(it.as_bytes()),
        };
        Ok(Setup {
            program: bytes(program),
            arguments: run.iter().map(text).collect(),
            environment: environment.iter().map(|(name, value)| text(&format!("{name}={value}"))).collect(),
            directory,
            credentials: user.credentials,
            host_name: bytes(self.host_name(container)),
            address: self.address.to_bits(),
            announces_writes: self.may_lose_power,
            memory_limit: self.memory_limit,
            cgroup_limit: container.memory_limit.unwrap_or(0),
            patience: self.patience.as_secs(),
            ..Setup::default()
        })
    }

    /// `path` has real directories.
    fn variables(
        &self,
        stage: &Stage,
        container: &Container,
        path: &[PathBuf],
        home: &str,
    ) -> BTreeMap<String, String> {
        let seen_path: Vec<String> =
            path.iter().map(|it| stage.files.relocation.seen(it).to_string_lossy().into_owned()).collect();
        let usual = [
            ("ANTITHESIS_SDK_LOCAL_OUTPUT", ASSERTIONS),
            // For a processor that cannot trap `cpuid`, libraries are told to do without `rdrand`, AVX-512 and TSX.
            ("DOTNET_EnableAVX512", "0"),
            ("GLIBC_TUNABLES", "glibc.cpu.hwcaps=-AVX512F,-AVX512CD,-AVX512BW,-AVX512DQ,-AVX512VL,-RTM"),
            ("OPENSSL_ia32cap", "~0x4000000000000000:~0xc0270000"),
            ("HOME", home),
            ("HOSTNAME", self.host_name(container)),
            ("PATH", DOCKER_PATH),
            ("PYTHONDONTWRITEBYTECODE", "1"),
            ("PYTHONUNBUFFERED", "1"),
        ];
        let without_image =
            [("LANG", "C.UTF-8"), ("PATH", &seen_path.join(":")), ("TZ", "UTC"), ("USER", "trial")];
        let owned = |(name, value): (&str, &str)| (name.to_owned(), value.to_owned());
        let mut all = BTreeMap::from(usual.map(owned));
        all.extend(
            container
                .image
                .as_ref()
                .map_or_else(|| without_image.map(owned).into(), |it| it.config.env.clone()),
        );
        all.extend(self.environment.clone());
        all
    }

    /// The program's `PATH`, then all of the user's. The system's directories come last.
    pub(crate) fn path_with_that_of_user(&self, folder: &Path, container: &Container) -> String {
        let mut all = self.search_path(folder, container);
        all.extend(std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()));
        all.sort_by_key(|directory| USUAL_PATH.iter().any(|usual| directory == Path::new(usual)));
        all.iter().map(|it| it.to_string_lossy()).collect::<Vec<_>>().join(":")
    }

    /// The program's `PATH`, with real directories. Of the user's own it has only those in which a word of the command is
    /// found, or a word of a script that the command names.
    fn search_path(&self, folder: &Path, container: &Container) -> Vec<PathBuf> {
        if let Some(given) = self.environment.get("PATH") {
            return given.split(':').map(|directory| folder.join(directory)).collect();
        }
        let script = |word: &str| {
            let mut start = String::new();
            File::open(container.real_path(folder, word.as_ref()))
                .ok()?
                .take(1 << 16)
                .read_to_string(&mut start)
                .ok()?;
            (start.starts_with("#!") || word.ends_with(".sh")).then_some(start)
        };
        let in_command = || self.run.iter().flat_map(|argument| words(argument));
        let scripts: Vec<String> = in_command()
            .filter(|word| container.real_path(folder, word.as_ref()).is_file())
            .filter_map(script)
            .collect();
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
