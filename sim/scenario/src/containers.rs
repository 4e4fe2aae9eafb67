//! The images and the volumes of programs.

use super::file::Program;

/// An entry of `volumes`: `[SOURCE:]TARGET[:MODE]`.
pub struct VolumeEntry<'a> {
    /// The name of a volume, or a real path.
    pub source: Option<&'a str>,
    /// The path that the program sees.
    pub target: &'a str,
    /// `ro` or `rw`, if the entry is valid.
    pub mode: &'a str,
}

impl<'a> VolumeEntry<'a> {
    /// Splits an entry, and checks nothing.
    pub fn of(text: &'a str) -> VolumeEntry<'a> {
        let (source, rest) = match text.split_once(':') {
            None | Some((_, "ro" | "rw")) => (None, text),
            Some((source, rest)) => (Some(source), rest),
        };
        let (target, mode) = rest.split_once(':').unwrap_or((rest, "rw"));
        VolumeEntry { source, target, mode }
    }

    /// The real path, if it is a bind mount.
    pub fn bound(&self) -> Option<&'a str> {
        self.source.filter(|it| it.starts_with(['.', '/']))
    }
}

impl Program {
    /// `entrypoint`, then `run`.
    pub fn words(&self) -> impl Iterator<Item = &String> {
        self.entrypoint.iter().flatten().chain(&self.run)
    }

    /// Whether its instances do not share the working directory.
    pub fn has_own_disk(&self) -> bool {
        self.own_disk || self.image.is_some() || !self.volumes.is_empty() || !self.tmpfs.is_empty()
    }

    /// Whether other programs may see files that it writes.
    pub fn shares_files(&self) -> bool {
        let mut volumes = self.volumes.iter().map(|it| VolumeEntry::of(it));
        !self.has_own_disk() || volumes.any(|it| it.source.is_some())
    }
}
