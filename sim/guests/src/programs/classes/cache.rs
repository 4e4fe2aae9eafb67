//! Keeps trainings and archives between runs. An entry is used only while all that it was made from is unchanged.

use std::{
    collections::BTreeSet,
    env,
    ffi::OsStr,
    fs::{self, File, Permissions},
    io::{self, Write},
    os::unix::{
        ffi::OsStrExt,
        fs::{MetadataExt, PermissionsExt},
    },
    path::{Path, PathBuf},
    time::{Duration, SystemTime},
};

use trial_programs::Stage;

use super::training::Training;

/// Above this many bytes, the entries are removed that were used longest ago.
const ROOM: u64 = 1 << 30;
/// A run may still need an entry that was used within this time.
const IN_USE: Duration = Duration::from_secs(3600);

pub struct Cache<'a> {
    directory: PathBuf,
    stage: &'a Stage,
}

impl<'a> Cache<'a> {
    /// If the usual place cannot be written, the cache lasts as long as the stage.
    pub fn open(stage: &'a Stage) -> io::Result<Cache<'a>> {
        let given = |name: &str| env::var_os(name).filter(|it| !it.is_empty()).map(PathBuf::from);
        let usual = given("XDG_CACHE_HOME").or_else(|| Some(given("HOME")?.join(".cache")));
        let open = |directory: PathBuf| -> io::Result<Cache<'a>> {
            fs::create_dir_all(&directory)?;
            fs::write(directory.join("CACHEDIR.TAG"), "Signature: 8a477f597d28d172789f06886806bc55\n")?;
            Ok(Cache { directory: directory.canonicalize()?, stage })
        };
        let usual = usual.and_then(|it| open(it.join("trial/classes")).ok());
        usual.map_or_else(|| open(stage.working_directory().with_file_name("classes")), Ok)
    }

    /// The file has the stamp of the inputs, the classes and each input, with zeros between them.
    pub(crate) fn training(
        &self,
        key: &str,
        run: impl FnOnce() -> io::Result<Training>,
    ) -> io::Result<Training> {
        let (path, _lock) = self.lock(key, &[], "list")?;
        let bytes = fs::read(&path).unwrap_or_default();
        if let [stamp, classes, inputs @ ..] = &Vec::from_iter(bytes.split(|it| *it == 0))[..] {
            let inputs: Vec<PathBuf> = inputs.iter().map(|it| OsStr::from_bytes(it).into()).collect();
            if self.stamp(key, &inputs).as_bytes() == *stamp {
                return Ok(Training { classes: String::from_utf8_lossy(classes).into_owned(), inputs });
            }
        }
        let training = run()?;
        let stamp = self.stamp(key, &training.inputs);
        let mut fields = vec![stamp.as_bytes(), training.classes.as_bytes()];
        fields.extend(training.inputs.iter().map(|it| it.as_os_str().as_bytes()));
        self.keep(&path, &fields.join(&0_u8))?;
        Ok(training)
    }

    /// `None` if `dump` has given no bytes.
    pub fn archive(
        &self,
        key: &str,
        inputs: &[PathBuf],
        dump: impl FnOnce() -> io::Result<Vec<u8>>,
    ) -> io::Result<Option<PathBuf>> {
        let (path, _lock) = self.lock(key, inputs, "jsa")?;
        if !path.exists() {
            self.keep(&path, &dump()?)?;
        }
        Ok((path.metadata()?.len() > 0).then_some(path))
    }

    /// A hash that changes with the key, with this build of Trial, with each file, and with the names in each directory.
    fn stamp(&self, key: &str, inputs: &[PathBuf]) -> String {
        let mut text = key.to_owned();
        for path in inputs.iter().map(PathBuf::as_path).chain([Path::new("/proc/self/exe")]) {
            let file = path.metadata().ok().filter(|it| it.is_file());
            let version = file.map(|it| (it.len(), it.ctime(), it.ctime_nsec()));
            let entries = fs::read_dir(path).into_iter().flatten().flatten().map(|it| it.path());
            let names: BTreeSet<PathBuf> = entries.filter(|it| !self.stage.hides(it)).collect();
            text += &format!("{:?}", (path, version, names));
        }
        blake3::hash(text.as_bytes()).to_hex()[..32].into()
    }

    /// The path of an entry. Other runs wait for it while the file lives, whose time is that of the last use.
    fn lock(&self, key: &str, inputs: &[PathBuf], extension: &str) -> io::Result<(PathBuf, File)> {
        let path = self.directory.join(self.stamp(key, inputs)).with_extension(extension);
        let lock = File::create(path.with_extension("lock"))?;
        lock.lock().map(|()| (path, lock))
    }

    fn keep(&self, path: &Path, bytes: &[u8]) -> io::Result<()> {
        let partial = path.with_extension("partial");
        let mut file = File::create(&partial)?;
        file.write_all(bytes)?;
        // The program sees the mode, so the umask must not decide it.
        file.set_permissions(Permissions::from_mode(0o644))?;
        file.sync_all()?;
        fs::rename(partial, path).map(|()| self.evict())
    }

    fn evict(&self) {
        let described = |path: PathBuf| {
            Some((
                path.with_extension("lock").metadata().ok()?.modified().ok()?,
                path.metadata().ok()?.len(),
                path,
            ))
        };
        let entries = fs::read_dir(&self.directory).into_iter().flatten().flatten();
        let files: BTreeSet<(SystemTime, u64, PathBuf)> =
            entries.filter_map(|it| described(it.path())).collect();
        let mut total = 0;
        for (used, size, path) in files.into_iter().rev() {
            total += size;
            if total > ROOM && used.elapsed().is_ok_and(|it| it > IN_USE) {
                let _ = fs::remove_file(path);
            }
        }
    }
}
