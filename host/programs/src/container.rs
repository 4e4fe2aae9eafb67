//! What makes a machine a container: an image, a disk of its own, volumes and a working directory.

use std::{
    io,
    os::unix::ffi::OsStrExt,
    path::{Path, PathBuf},
    sync::Arc,
};

use trial_image::Image;
use trial_loader::line::hash_name;

use crate::{
    Stage, Trouble, WORKING_DIRECTORY,
    files::{Mount, Source},
    mounts,
};

/// The files of a machine. By default they are the real machine's, with the working directory that all machines share.
#[derive(Clone, Default)]
pub struct Container {
    /// Its root file system. Changes go to a copy, which outlasts restarts.
    pub image: Option<Arc<Image>>,
    /// Whether [`Launch::run`](crate::Launch::run) replaces the image's `ENTRYPOINT`, and not only its `CMD`.
    pub replaces_entrypoint: bool,
    /// `USER[:GROUP]`, in place of the image's.
    pub user: Option<String>,
    /// Its working directory. A relative path counts from the usual one.
    pub workdir: Option<PathBuf>,
    /// Whether it has its own copy of the folder, even without volumes.
    pub own_disk: bool,
    /// Without an image: a directory of [`Machine::save_home`](crate::Machine::save_home), as whose copy its home begins.
    pub home: Option<PathBuf>,
    /// Its volumes, besides those that the image declares.
    pub volumes: Vec<Volume>,
    /// With its own disk: the directories that [`Machine::real_path`](crate::Machine::real_path) leads to.
    pub private: Vec<PathBuf>,
    /// Whether it sees the own disks of other machines in `/trial/disks`, whatever their permissions.
    pub sees_disks: bool,
    /// Whether its command ignores signals without a handler, as process 1 does.
    pub is_process_one: bool,
    /// Its host name, in place of the machine's name.
    pub host_name: Option<String>,
    /// The limit of its cgroup, in bytes. [`Machine::enforce_memory_limit`](crate::Machine::enforce_memory_limit) applies it.
    pub memory_limit: Option<u64>,
}

/// A mount of a container.
#[derive(Clone, Debug)]
pub struct Volume {
    /// What is mounted.
    pub source: VolumeSource,
    /// An absolute path.
    pub target: PathBuf,
    /// Whether changes fail with `EROFS`.
    pub is_read_only: bool,
}

/// A new volume is a copy of what the image has at its target.
#[derive(Clone, Debug)]
pub enum VolumeSource {
    /// A volume of one machine.
    Anonymous,
    /// A volume that machines share.
    Named(String),
    /// A real file or directory, counted from the folder. Changes go to a copy that machines share.
    Bind(PathBuf),
    /// A directory of one machine that is empty after each stop. It begins empty, too.
    Tmpfs,
}

/// The real directory that mirrors a volume.
fn mirror(below: &Path, name: impl AsRef<Path>) -> PathBuf {
    below.join(format!("volume-{:x}", hash_name(0, name.as_ref().as_os_str().as_bytes())))
}

fn unusable(role: &str, path: &Path, error: &io::Error) -> Trouble {
    Trouble::BadContainer(format!("{role} {} cannot be used: {}", path.to_string_lossy(), error.kind()))
}

impl Container {
    /// The words that the machine starts for this [`Launch::run`](crate::Launch::run).
    pub fn command(&self, run: &[String]) -> Vec<String> {
        match self.image.as_ref().filter(|_| !self.replaces_entrypoint) {
            Some(it) => {
                [&it.config.entrypoint[..], if run.is_empty() { &it.config.cmd } else { run }].concat()
            }
            None => run.into(),
        }
    }

    /// Called when the machine has stopped.
    pub(crate) fn empty_tmpfs(&self, stage: &mut Stage) {
        self.tmpfs().for_each(|target| stage.files.empty_tmpfs(target));
    }

    /// The mount points of its tmpfs volumes.
    pub(crate) fn tmpfs(&self) -> impl Iterator<Item = &Path> {
        let volumes = self.volumes.iter().filter(|it| matches!(it.source, VolumeSource::Tmpfs));
        volumes.map(|it| it.target.as_path())
    }

    pub(crate) fn has_own_disk(&self) -> bool {
        self.own_disk || self.image.is_some() || !self.volumes.is_empty()
    }

    pub(crate) fn working_directory(&self) -> PathBuf {
        let mut path =
            Path::new("/").join(self.image.as_ref().map_or(WORKING_DIRECTORY, |it| &it.config.workdir));
        path.extend(&self.workdir);
        path
    }

    /// The real file that a path has shown before the run. The symlinks of an image are not followed.
    pub(crate) fn real_path(&self, folder: &Path, seen: &Path) -> PathBuf {
        let absolute = self.working_directory().join(seen);
        let bound = self.volumes.iter().filter_map(|it| match &it.source {
            VolumeSource::Bind(source) => Some((source, absolute.strip_prefix(&it.target).ok()?)),
            _ => None,
        });
        match (bound.min_by_key(|it| it.1.iter().count()), &self.image) {
            (Some((source, rest)), _) => folder.join(source).join(rest).components().collect(),
            (None, Some(image)) => mounts::inside(&image.contents, &absolute),
            (None, None) => folder.join(self.workdir.clone().unwrap_or_default()).join(seen),
        }
    }

    /// Why a command is not found.
    pub(crate) fn lacks(&self, command: &str) -> Trouble {
        let directory = self.working_directory();
        match (command.contains('/'), self.image.is_some()) {
            (_, true) if command.is_empty() => {
                Trouble::BadContainer("its image has no command; set `run`".into())
            }
            (false, true) => {
                Trouble::BadContainer(format!("there is no command `{command}` on the `PATH` of its image"))
            }
            (true, has_image) if has_image || self.workdir.is_some() => Trouble::BadContainer(format!(
                "there is no file `{command}` on its disk; its working directory is {}",
                directory.to_string_lossy()
            )),
            _ => Trouble::NoCommand,
        }
    }

    /// Adds the volumes to a machine's mounts. `own` has its private directories.
    pub(crate) fn mount(&self, name: &str, stage: &mut Stage, own: &Path) -> Result<(), Trouble> {
        if self.sees_disks {
            stage.files.mount_disks("/trial/disks".as_ref())?;
        }
        if !self.has_own_disk() {
            return Ok(());
        }
        let top = Path::new(if self.image.is_some() { "/" } else { WORKING_DIRECTORY });
        stage.files.add_to_disk(name.into(), top)?;
        let declared = self.image.iter().flat_map(|it| &it.config.volumes).map(|it| Volume {
            source: VolumeSource::Anonymous,
            target: top.join(it),
            is_read_only: false,
        });
        let mut volumes: Vec<Volume> = self.volumes.iter().cloned().chain(declared).collect();
        volumes.sort_by(|one, other| one.target.cmp(&other.target));
        volumes.dedup_by(|later, first| later.target == first.target);
        // First all roots: a volume may cover what the image has for another.
        let failed = |it: &Volume, error| unusable("the volume at", &it.target, &error);
        let roots = volumes.iter().map(|it| root_of(it, stage, own).map_err(|error| failed(it, error)));
        let roots: Vec<u64> = roots.collect::<Result<_, _>>()?;
        for (it, root) in volumes.iter().zip(roots) {
            let place = stage
                .files
                .mount_volume(&it.target, root, it.is_read_only)
                .map_err(|error| failed(it, error))?;
            if matches!(it.source, VolumeSource::Tmpfs) {
                continue;
            }
            let on_disk = place.strip_prefix(top).or(place.strip_prefix("/")).unwrap_or(&place);
            stage.files.add_to_disk(Path::new(name).join(on_disk), &place)?;
        }
        for seen in &self.private {
            let source = Source::Volume { mirror: mounts::inside(own, seen), lower: None, mode: 0o755 };
            stage.files.mount(&Mount(seen.clone(), source))?;
        }
        Ok(())
    }

    /// The inode of the working directory. A missing one is created, as in Docker.
    pub(crate) fn enter(&self, stage: &mut Stage, own: &Path) -> Result<u64, Trouble> {
        let path = self.working_directory();
        stage
            .files
            .enter(&path, &mirror(own, &path))
            .map_err(|error| unusable("the working directory", &path, &error))
    }
}

fn root_of(volume: &Volume, stage: &mut Stage, own: &Path) -> io::Result<u64> {
    let source = match &volume.source {
        VolumeSource::Anonymous => {
            return stage.files.volume_for(&volume.target, &mirror(own, &volume.target));
        }
        VolumeSource::Named(name) => {
            let (name, inside) = name.split_once('/').unwrap_or((name, ""));
            let mirror = mirror(&stage.root, name);
            return match inside {
                "" => stage.files.volume_for(&volume.target, &mirror),
                _ => stage.files.part_of_volume(&mirror, inside.as_ref()),
            };
        }
        VolumeSource::Tmpfs => {
            return stage.files.bind_source(&Mount(volume.target.clone(), Source::Tmpfs), Path::new(""));
        }
        VolumeSource::Bind(source) => stage.folder.join(source),
    };
    let known =
        source.ancestors().find_map(|it| Some(it.canonicalize().ok()?.join(source.strip_prefix(it).ok()?)));
    let real: PathBuf = known.as_ref().unwrap_or(&source).components().collect();
    if let Ok(inside) = real.strip_prefix(&stage.folder) {
        return stage.files.bind_source(&mounts::folder(stage, stage.working_directory()), inside);
    }
    let top = real.ancestors().find(|it| it.is_dir()).unwrap_or(&real);
    let copy = Source::Volume { mirror: mirror(&stage.root, top), lower: Some(top.into()), mode: 0o755 };
    stage.files.bind_source(&Mount(volume.target.clone(), copy), real.strip_prefix(top).unwrap_or(&real))
}
