//! The mount table of a machine.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    sync::Arc,
};

use trial_image::Image;
use trial_loader::line::{OF_THE_PROCESS, devices};

use crate::{
    Container, Launch, Stage, WORKING_DIRECTORY,
    files::{Mount, Source},
    system_files,
};

pub const ASSERTIONS: &str = "/trial/assertions.jsonl";
/// Without an image, each machine has these directories on its disk for itself.
pub const HOME: &str = "/trial/home";
const TEMPORARY: [&str; 2] = ["/tmp", "/var/tmp"];
const DEVICES: [(&str, u64); 8] = [
    ("/dev/null", devices::NULL),
    ("/dev/zero", devices::ZERO),
    ("/dev/full", devices::FULL),
    ("/dev/random", devices::RANDOM),
    ("/dev/urandom", devices::URANDOM),
    ("/dev/tty", devices::TTY),
    ("/dev/ptmx", devices::PTMX),
    (ASSERTIONS, devices::ASSERTIONS),
];
const SYMLINKS: [(&str, &str); 5] = [
    ("/dev/fd", "/proc/self/fd"),
    ("/dev/stdin", "/proc/self/fd/0"),
    ("/dev/stdout", "/proc/self/fd/1"),
    ("/dev/stderr", "/proc/self/fd/2"),
    ("/etc/mtab", "/proc/mounts"),
];

/// The real place of a path in a private directory.
pub fn inside(own: &Path, seen: &Path) -> PathBuf {
    let seen = Path::new(WORKING_DIRECTORY).join(seen);
    own.join(seen.strip_prefix("/").unwrap_or(&seen))
}

fn mount(seen: &str, source: Source) -> Mount {
    Mount(seen.into(), source)
}

/// What every machine has, with or without an image.
fn of_kernel() -> Vec<Mount> {
    let mut table = Vec::from(["/dev", "/trial"].map(|seen| mount(seen, Source::Empty)));
    table.push(mount("/dev/shm", Source::Tmpfs));
    table.extend(OF_THE_PROCESS.map(|seen| mount(seen, Source::OfTheProcess)));
    table.extend(DEVICES.map(|(seen, number)| mount(seen, Source::Device(number))));
    table.extend(SYMLINKS.map(|(seen, target)| mount(seen, Source::Symlink(target.into()))));
    table
}

fn shown(stage: &Stage) -> impl Iterator<Item = Mount> {
    stage.files.shown.iter().map(|(seen, real)| Mount(seen.clone(), Source::Real(real.clone())))
}

/// Nothing of the real machine shows. As in Docker, `/tmp` and `/run` are those of the image.
pub fn of_image(image: &Arc<Image>, stage: &Stage, own: &Path) -> Vec<Mount> {
    let root = Source::Image { mirror: own.join("image"), image: image.clone() };
    let mut table: Vec<Mount> = [mount("/", root)].into_iter().chain(of_kernel()).collect();
    table.extend(
        ["/etc/hosts", "/etc/resolv.conf"]
            .map(|seen| mount(seen, Source::Real(inside(&stage.root, seen.as_ref())))),
    );
    table.push(mount("/etc/hostname", Source::Real(own.join("hostname"))));
    table.extend(shown(stage));
    table
}

/// A copy of the scenario's folder.
pub fn folder(stage: &Stage, mirror: PathBuf) -> Mount {
    let lower = Some(stage.folder.clone()).filter(|it| it.exists());
    mount(WORKING_DIRECTORY, Source::Volume { mirror, lower, mode: 0o755 })
}

/// `own` has the machine's private directories. `named` are real paths that the program needs: what they name in `/tmp`
/// shows through the private one, and their virtual environments get fixed places.
pub fn table(
    launch: &Launch,
    stage: &mut Stage,
    own: &Path,
    named: &[PathBuf],
    container: &Container,
) -> Vec<Mount> {
    let private = |seen: &Path, mode| {
        Mount(
            Path::new(WORKING_DIRECTORY).join(seen),
            Source::Volume { mirror: inside(own, seen), lower: None, mode },
        )
    };
    let mut table = vec![mount("/", Source::Real("/".into()))];
    table.extend(of_kernel());
    table.push(folder(
        stage,
        if container.has_own_disk() { own.join("folder") } else { stage.working_directory() },
    ));
    table.push(match &container.home {
        Some(real) => mount(HOME, Source::Saved { mirror: inside(own, HOME.as_ref()), real: real.clone() }),
        None => private(HOME.as_ref(), 0o755),
    });
    table.extend(TEMPORARY.map(|seen| private(seen.as_ref(), 0o1777)));
    table.extend([mount("/run", Source::Tmpfs), mount("/var/run", Source::Symlink("/run".into()))]);
    let of_etc = system_files::OF_ETC.map(|name| Path::new("/etc").join(name));
    table.extend(of_etc.map(|seen| Mount(seen.clone(), Source::Real(inside(&stage.root, &seen)))));
    table.extend(system_files::OWN.map(|(seen, name)| mount(seen, Source::Real(own.join(name)))));

    let environments = named.iter().filter_map(|path| stage.files.relocation.place_environment(path));
    table.extend(environments.map(|(real, seen)| Mount(seen, Source::Environment(real))));
    let in_tmp =
        |path: &PathBuf| Some(Path::new("/tmp").join(path.strip_prefix("/tmp").ok()?.iter().next()?));
    let needed = named
        .iter()
        .filter_map(in_tmp)
        .filter(|it| it.file_name().is_some_and(|it| it != "tmp") && it.exists());
    table.extend(needed.collect::<BTreeSet<_>>().into_iter().map(|it| Mount(it.clone(), Source::Real(it))));
    table.extend(shown(stage));

    if let Some(server) = &launch.server {
        let mut directories: Vec<Mount> = server.private.iter().map(|seen| private(seen, 0o755)).collect();
        directories.sort_by(|one, other| one.0.cmp(&other.0));
        directories.dedup_by(|inner, outer| inner.0.starts_with(&outer.0));
        table.extend(directories);
        table.extend(server.shown.iter().map(|(seen, real)| Mount(seen.clone(), Source::Real(real.clone()))));
    }
    table
}
