//! Keeps what depends only on unchanged files. A run is the same after the cache is deleted.
//!
//! An entry is a directory. Its name is a hash of its key, of this build of Trial, and of the state of its inputs: the real
//! paths that were used to make it. Keys are never stored, so they may have secrets.

use std::{
    collections::BTreeSet,
    env,
    ffi::OsStr,
    fs::{self, DirBuilder, File, Permissions},
    io::{self, Read, Write},
    os::unix::{
        ffi::OsStrExt,
        fs::{DirBuilderExt, FileExt, MetadataExt, PermissionsExt},
    },
    path::{Path, PathBuf},
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use trial_programs::Stage;
use trial_scenario::{Scenario, results};
use trial_trace::secrets::Secrets;

use crate::{ProgramOutcome, containers::image_digest};

/// Above this many bytes, the entries are removed that were used longest ago.
const ROOM: u64 = 2 << 30;
/// A run may still need an entry that was used within this time.
const IN_USE: Duration = Duration::from_secs(3600);
/// An entry that was not used for so long is removed in any case.
const FORGOTTEN: Duration = Duration::from_secs(30 * 24 * 3600);

/// Real paths. A last component `*` stands for the names in a directory, and `*.jar` for those with that ending.
pub(crate) type InputPaths = BTreeSet<PathBuf>;

/// The result of a run of the scenario, such as what was learned from it. `purpose` names the kind of result.
///
/// `run` is called unless the cache has a result for the same scenario, files, images and variables. Its bytes are not
/// kept if they have a secret, if the run had trouble, or if it ran on Apache Kafka, whose files are not tracked.
pub fn cached_result(
    purpose: &str,
    scenario: &Scenario,
    run: impl FnOnce() -> Option<(Vec<u8>, ProgramOutcome)>,
) -> Option<Vec<u8>> {
    let (mut run, mut fresh) = (Some(run), None);
    let mut make = |directory: &Path| {
        let (bytes, outcome) = run.take().and_then(|run| run()).ok_or(io::ErrorKind::Interrupted)?;
        let bytes = fresh.insert(bytes);
        if outcome.trouble.is_some() || Secrets::of(scenario).are_in(bytes) {
            return Err(io::ErrorKind::InvalidData.into());
        }
        write(&directory.join("result"), |file| file.write_all(bytes))?;
        inputs_of(scenario, outcome)
    };
    let mut load = || {
        let entry = Cache::open(&stage_of(scenario)?)?.entry(&key_of(purpose, scenario), &mut make)?;
        fs::read(entry.directory.join("result"))
    };
    let kept = if scenario.kafka.is_none() { load().ok() } else { None };
    fresh.or(kept).or_else(|| Some(run?()?.0))
}

/// A stage that shows the scenario's folder as its runs see it.
pub(crate) fn stage_of(scenario: &Scenario) -> io::Result<Stage> {
    let mut stage = Stage::new(&scenario.real_folder(), &[])?;
    results::paths().for_each(|it| stage.hide(&it));
    Ok(stage)
}

/// All that a run of the scenario depends on, apart from its seed and its [`inputs_of`].
pub(crate) fn key_of(purpose: &str, scenario: &Scenario) -> String {
    let folder = scenario.real_folder().canonicalize().ok();
    let images = scenario.programs().filter_map(|it| Some(image_digest(scenario, it.image.as_ref()?)));
    let path = env::var_os("PATH").unwrap_or_default();
    // A command that is installed later may hide the one that was read.
    let verify = scenario.verify.iter().map(|it| &it.run);
    let commands = scenario.programs().map(|it| &it.run).chain(verify).filter_map(|run| {
        env::split_paths(&path).filter_map(|it| Some(it.join(run.first()?))).find(|it| it.is_file())
    });
    let outside =
        (folder, Vec::from_iter(images), &path, Vec::from_iter(commands), scenario.private_variables());
    format!("{purpose} {:?} {outside:?}", Scenario { folder: None, ..scenario.clone() })
}

/// What a run has read or looked for.
pub(crate) fn inputs_of(scenario: &Scenario, outcome: ProgramOutcome) -> io::Result<InputPaths> {
    let folder = scenario.real_folder().canonicalize()?;
    // A program may try a secret as the name of a file. So a missing name is not stored, and all names beside it count.
    let has_secrets = !Secrets::of(scenario).is_empty();
    let is_stored = |path: &Path| {
        !has_secrets || path.symlink_metadata().is_ok() || path.file_name().is_some_and(|it| it == "*.jar")
    };
    let sought =
        outcome.paths_sought.into_iter().map(|it| if is_stored(&it) { it } else { it.with_file_name("*") });
    Ok(outcome.files_read.iter().map(|it| folder.join(it)).chain(sought).collect())
}

/// Writes a file of an entry. Programs see its mode, so the umask must not decide it.
pub(crate) fn write(path: &Path, fill: impl FnOnce(&mut File) -> io::Result<()>) -> io::Result<()> {
    if let Some(directory) = path.parent() {
        fs::create_dir_all(directory)?;
        fs::set_permissions(directory, Permissions::from_mode(0o755))?;
    }
    let mut file = File::create(path)?;
    fill(&mut file)?;
    file.set_permissions(Permissions::from_mode(0o644))?;
    file.sync_all()
}

pub(crate) struct Cache<'a> {
    directory: PathBuf,
    /// It knows which files the programs do not see.
    stage: &'a Stage,
}

pub(crate) struct Entry {
    pub directory: PathBuf,
    pub inputs: InputPaths,
}

impl<'a> Cache<'a> {
    /// If the usual place cannot be written, the cache lasts as long as the stage.
    pub fn open(stage: &'a Stage) -> io::Result<Cache<'a>> {
        let given = |name: &str| env::var_os(name).filter(|it| !it.is_empty()).map(PathBuf::from);
        let usual = given("XDG_CACHE_HOME").or_else(|| Some(given("HOME")?.join(".cache")));
        let open = |directory: PathBuf| -> io::Result<Cache<'a>> {
            // Entries have copies of the user's files.
            DirBuilder::new().recursive(true).mode(0o700).create(&directory)?;
            fs::write(directory.join("CACHEDIR.TAG"), "Signature: 8a477f597d28d172789f06886806bc55\n")?;
            Ok(Cache { directory: directory.canonicalize()?, stage })
        };
        let usual = usual.and_then(|it| open(it.join("trial/starts")).ok());
        usual.map_or_else(|| open(stage.working_directory().with_file_name("cache")), Ok)
    }

    /// Finds an entry, or lets `make` fill a new directory and name its inputs. Other runs wait for it meanwhile.
    pub fn entry(&self, key: &str, make: impl FnOnce(&Path) -> io::Result<InputPaths>) -> io::Result<Entry> {
        let list = self.path_of(key, &InputPaths::new()).with_extension("inputs");
        let mut file = File::options().read(true).write(true).create(true).truncate(false).open(&list)?;
        file.lock()?;
        let entry = self.locked_entry(key, &mut file, &list.with_extension("partial"), make);
        // A fork of this process may have the file, too.
        file.unlock().and(entry)
    }

    /// `list` has the inputs of the last entry with this key, each with a zero at its end.
    fn locked_entry(
        &self,
        key: &str,
        list: &mut File,
        partial: &Path,
        make: impl FnOnce(&Path) -> io::Result<InputPaths>,
    ) -> io::Result<Entry> {
        let (began, mut bytes) = (SystemTime::now(), Vec::new());
        list.read_to_end(&mut bytes)?;
        list.set_modified(began)?;
        let paths = bytes.split(|it| *it == 0).filter(|it| !it.is_empty());
        let inputs = paths.map(|it| OsStr::from_bytes(it).into()).collect();
        let directory = self.path_of(key, &inputs);
        if File::open(&directory).and_then(|it| it.set_modified(began)).is_ok() {
            return Ok(Entry { directory, inputs });
        }
        let _ = fs::remove_dir_all(partial);
        fs::create_dir(partial)?;
        let inputs = make(partial).inspect_err(|_| _ = fs::remove_dir_all(partial))?;
        // If a file was saved meanwhile, the entry may be of its old content. Then no later run finds it.
        let directory = match inputs.iter().any(|it| changed_at(it).is_some_and(|at| at > began)) {
            true => self.path_of(&format!("{key} {began:?}"), &inputs),
            false => self.path_of(key, &inputs),
        };
        // It exists if the list was that of another state of the files.
        if File::open(&directory).and_then(|it| it.set_modified(began)).is_ok() {
            fs::remove_dir_all(partial)?;
        } else {
            fs::rename(partial, &directory)?;
        }
        let bytes: Vec<u8> =
            inputs.iter().flat_map(|it| [it.as_os_str().as_bytes(), b"\0"].concat()).collect();
        list.set_len(0)?;
        list.write_all_at(&bytes, 0)?;
        self.evict();
        Ok(Entry { directory, inputs })
    }

    fn path_of(&self, key: &str, inputs: &InputPaths) -> PathBuf {
        let build = fs::metadata("/proc/self/exe").ok().map(|it| (it.len(), it.ctime(), it.ctime_nsec()));
        let mut hasher = blake3::Hasher::new();
        hasher.update(format!("{build:?} {key}").as_bytes());
        for path in inputs {
            hasher.update(format!("{path:?} {}", self.state_of(path)).as_bytes());
        }
        self.directory.join(&hasher.finalize().to_hex()[..32])
    }

    /// A text that changes with what a program finds at a path.
    fn state_of(&self, path: &Path) -> String {
        let name = path.file_name().unwrap_or_default().as_bytes();
        if let Some((ending, directory)) = name.strip_prefix(b"*").zip(path.parent()) {
            let entries = fs::read_dir(directory).into_iter().flatten().flatten().map(|it| it.path());
            let shown =
                entries.filter(|it| it.as_os_str().as_bytes().ends_with(ending) && !self.stage.hides(it));
            return format!("{:?}", BTreeSet::from_iter(shown));
        }
        match path.symlink_metadata() {
            Ok(it) if it.is_file() => format!("{:?}", (it.len(), it.ctime(), it.ctime_nsec())),
            Ok(it) if it.is_symlink() => format!("{:?}", path.read_link().ok()),
            Ok(_) if !self.stage.hides(path) => "present".into(),
            _ => "missing".into(),
        }
    }

    fn evict(&self) {
        let described = |path: PathBuf| Some((path.metadata().ok()?.modified().ok()?, size_of(&path), path));
        let entries = fs::read_dir(&self.directory).into_iter().flatten().flatten();
        let all: BTreeSet<(SystemTime, u64, PathBuf)> =
            entries.filter_map(|it| described(it.path())).collect();
        let mut total = 0;
        for (used, size, path) in all.into_iter().rev() {
            total += size;
            if used.elapsed().is_ok_and(|it| it > if total > ROOM { IN_USE } else { FORGOTTEN }) {
                let _ = fs::remove_file(&path).or_else(|_| fs::remove_dir_all(&path));
            }
        }
    }
}

/// When a regular file has last changed.
fn changed_at(path: &Path) -> Option<SystemTime> {
    let it = path.metadata().ok().filter(|it| it.is_file())?;
    Some(UNIX_EPOCH + Duration::new(it.ctime().try_into().ok()?, it.ctime_nsec().try_into().ok()?))
}

/// The bytes of a file, or of all below a directory. Entries share a file by hard links.
fn size_of(path: &Path) -> u64 {
    match fs::read_dir(path) {
        Ok(entries) => entries.flatten().map(|it| size_of(&it.path())).sum(),
        Err(_) => path.metadata().map_or(0, |it| it.len() / it.nlink().max(1)),
    }
}
