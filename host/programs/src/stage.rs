//! The real directory of one run. It has the working directory that all programs share, and is removed afterwards.

use std::{
    collections::BTreeSet,
    fs::{self, DirBuilder, File},
    io,
    net::Ipv4Addr,
    os::unix::fs::DirBuilderExt,
    path::{Path, PathBuf},
    sync::atomic::{AtomicU64, Ordering},
    time::Duration,
};

use crate::{ProgramCpu, TrustStores, files::FileSystem, system_files};

/// The working directory, as programs see it.
pub const WORKING_DIRECTORY: &str = "/trial/work";
const PREFIX: &str = "trial-programs-";

/// A machine of the simulated network, as `/etc/hosts` or a name server has it.
#[derive(Clone, Debug)]
pub struct Host {
    /// Its address.
    pub address: Ipv4Addr,
    /// Its names.
    pub names: Vec<String>,
}

/// What the machines of one run share.
///
/// The working directory begins as a view of a folder. A file is copied when a
/// program changes it, so the folder itself never changes.
pub struct Stage {
    pub(crate) root: PathBuf,
    pub(crate) folder: PathBuf,
    pub(crate) files: FileSystem,
    pub(crate) cpu: ProgramCpu,
    /// Asked while a process keeps its turn for long. If it says no, the machine is stopped as broken.
    pub keeps_waiting: Option<Box<dyn Fn() -> bool + Send + Sync>>,
    /// Tells other runs that the directory is in use.
    _lock: File,
    /// The real process that removes the directory. A branch of the run leaves it.
    owner: u32,
}

impl Stage {
    /// Makes the directory of a run, below the system's temporary one.
    pub fn new(folder: &Path, hosts: &[Host]) -> io::Result<Stage> {
        let mut stage = Stage::empty(hosts)?;
        stage.folder = folder.canonicalize()?;
        stage.files.relocation.add(stage.folder.clone(), WORKING_DIRECTORY.into());
        stage.hide(&stage.folder.join("target/trial"));
        Ok(stage)
    }

    /// The same with an empty working directory.
    pub fn empty(hosts: &[Host]) -> io::Result<Stage> {
        static STAGES: AtomicU64 = AtomicU64::new(0);
        let temporary = std::env::temp_dir().canonicalize()?;
        let root = loop {
            let nth = STAGES.fetch_add(1, Ordering::Relaxed);
            if nth == 0 {
                remove_abandoned(&temporary);
            }
            let root = temporary.join(format!("{PREFIX}{}-{nth}", std::process::id()));
            match DirBuilder::new().mode(0o700).create(&root) {
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
                created => break created.map(|()| root)?,
            }
        };
        let lock = File::open(&root)?;
        lock.lock()?;
        let files = FileSystem::new(root.join("inodes"))?;
        let folder = root.join("folder");
        let stage = Stage {
            root,
            folder,
            files,
            cpu: ProgramCpu::default(),
            keeps_waiting: None,
            _lock: lock,
            owner: std::process::id(),
        };
        fs::create_dir_all(stage.working_directory())?;
        system_files::write(&stage.root, hosts)?;
        Ok(stage)
    }

    /// Removes the directories of a real process that was killed and reaped. It waits up to a second for a branch of that
    /// process to end.
    pub fn remove_left_by(process: u32) {
        let prefix = format!("{PREFIX}{process}-");
        let entries = fs::read_dir(std::env::temp_dir()).into_iter().flatten().flatten();
        for entry in entries.filter(|entry| entry.file_name().to_string_lossy().starts_with(&prefix)) {
            let Ok(directory) = File::open(entry.path()) else { continue };
            for _ in 0..100 {
                if directory.try_lock().is_ok() && fs::remove_dir_all(entry.path()).is_ok() {
                    break;
                }
                std::thread::sleep(Duration::from_millis(10));
            }
        }
    }

    /// Lets the kernels write changes of files after this time, in place of 30 s.
    pub fn write_back_after(&mut self, time: Duration) {
        self.files.write_back = time.as_nanos() as u64;
    }

    /// The real place of what programs have written to the working directory.
    pub fn working_directory(&self) -> PathBuf {
        self.root.join(&WORKING_DIRECTORY[1..])
    }

    /// Real directories, each with the path at which programs see it.
    pub fn places(&self) -> &[(PathBuf, PathBuf)] {
        self.files.relocation.places()
    }

    /// Sets the seed that orders the entries of directories. Call it before a machine starts.
    pub fn set_seed(&mut self, seed: u64) {
        self.files.seed = seed;
    }

    /// Lets programs find a further authority in the trust stores that they open. Call it before a machine starts.
    pub fn extend_trust_stores(&mut self, stores: Box<dyn TrustStores>) {
        self.files.trust.stores = Some(stores);
    }

    /// Hides a real path in the folder, which need not exist yet. Call it before a machine starts.
    pub fn hide(&mut self, real: &Path) {
        let real = std::path::absolute(real).unwrap_or_default();
        let without_symlinks = real
            .ancestors()
            .skip(1)
            .find_map(|top| Some(top.canonicalize().ok()?.join(real.strip_prefix(top).ok()?)));
        self.files
            .hidden
            .extend(without_symlinks.filter(|it| it.starts_with(&self.folder) && *it != self.folder));
    }

    /// Whether programs do not see a real path in the folder.
    pub fn hides(&self, real: &Path) -> bool {
        self.files.is_hidden(real, real.file_name().unwrap_or_default().as_encoded_bytes(), true)
    }

    /// Shows a real file or directory at another path, from the next start of a machine on. It is none of the files that they have read.
    pub fn show(&mut self, seen: PathBuf, real: PathBuf) {
        self.files.shown.insert(seen, real);
    }

    /// The real paths that programs have looked for in the user's directories, and the symlinks that they have met elsewhere.
    /// A last component `*` stands for all names of a directory, and `*.jar` for those with that ending.
    pub fn paths_sought(&self) -> BTreeSet<PathBuf> {
        self.files.paths_sought().filter(|it| !it.starts_with(&self.root)).collect()
    }

    /// The files that programs have read or executed, and that were there before the run. Those of the folder count from it.
    pub fn files_read(&self) -> BTreeSet<PathBuf> {
        self.files
            .read
            .iter()
            .filter(|path| {
                !path.starts_with(&self.root) && self.files.shown.values().all(|it| !path.starts_with(it))
            })
            .map(|path| path.strip_prefix(&self.folder).unwrap_or(path).to_owned())
            .collect()
    }

    /// The real directories outside the user's own in which programs may have looked for a file.
    pub fn system_directories(&self) -> BTreeSet<PathBuf> {
        self.files.system_directories().filter(|it| !it.starts_with(&self.root)).cloned().collect()
    }

    /// Copies what programs have written to the working directory, and into `disks/NAME` what is on their own disks.
    pub fn keep_written(&self, to: &Path) -> io::Result<()> {
        self.files.keep_written(&self.working_directory(), to)?;
        self.files.keep_disks(&to.join("disks"))
    }

    /// The CPU time of its processes. It is complete once all machines have stopped.
    pub fn cpu(&self) -> ProgramCpu {
        self.cpu
    }
}

impl Drop for Stage {
    fn drop(&mut self) {
        if self.owner == std::process::id() {
            let _ = fs::remove_dir_all(&self.root);
        }
    }
}

/// Removes the directories of runs that were killed. A new directory may not have its lock yet.
fn remove_abandoned(temporary: &Path) {
    let entries = fs::read_dir(temporary).into_iter().flatten().flatten();
    for entry in entries.filter(|entry| entry.file_name().to_string_lossy().starts_with(PREFIX)) {
        let age = entry.metadata().and_then(|it| it.modified()).ok().and_then(|time| time.elapsed().ok());
        let is_old = age.is_some_and(|age| age > Duration::from_secs(60));
        if is_old && File::open(entry.path()).is_ok_and(|directory| directory.try_lock().is_ok()) {
            let _ = fs::remove_dir_all(entry.path());
        }
    }
}
