//! The images and the volumes of programs.

use trial_model::printable::printable;

use super::file::{Program, Scenario};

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

impl Scenario {
    /// The digest of an image. It is unpacked at its first use. Fails with a sentence.
    pub fn image_digest(&self, name: &str) -> Result<String, String> {
        #[cfg(all(
            feature = "wire",
            target_os = "linux",
            any(target_arch = "x86_64", target_arch = "aarch64")
        ))]
        return trial_image::Image::open(name, &self.real_folder()).map(|it| it.digest.clone());
        #[cfg(not(all(
            feature = "wire",
            target_os = "linux",
            any(target_arch = "x86_64", target_arch = "aarch64")
        )))]
        Err(format!("the image `{name}` needs Linux on x86-64 or arm64"))
    }

    /// Fails with a sentence if an image is missing, or the source of a read-only bind mount.
    pub fn check_containers(&self) -> Result<(), String> {
        for program in self.programs() {
            let failed =
                |why: String| String::from(printable(&format!("{} cannot start: {why}", program.name)));
            if let Some(name) = &program.image {
                self.image_digest(name).map_err(failed)?;
            }
            let read_only = program.volumes.iter().map(|it| VolumeEntry::of(it)).filter(|it| it.mode == "ro");
            if let Some(path) =
                read_only.filter_map(|it| it.bound()).find(|it| !self.real_folder().join(it).exists())
            {
                return Err(failed(format!(
                    "there is no `{path}` to mount; paths count from the scenario's folder"
                )));
            }
        }
        Ok(())
    }
}
