//! What the name of an image refers to, and how each kind of source gets into the cache.

use std::{
    fs::Metadata,
    io,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
};

use super::{
    Image, about, bundle::Bundle, cache::Cache, config, fail, folder::RootFolder, hash_in,
    manifest::Manifest, tools::StoredImage,
};
use crate::Config;

const ARCHIVES: [&str; 7] = [".tar", ".tar.gz", ".tgz", ".tar.zst", ".tar.xz", ".txz", ".tar.bz2"];

/// A `tag` chooses one of several images.
pub enum ImageSource {
    Layout { path: PathBuf, tag: Option<String> },
    Archive { path: PathBuf, tag: Option<String> },
    Folder(PathBuf),
    Tool(StoredImage),
    Cached(Image),
}

/// Numbers that change whenever a real file does.
pub fn version_of(it: &Metadata) -> [u8; 48] {
    let numbers =
        [it.dev() as i64, it.ino() as i64, it.len() as i64, it.mtime(), it.ctime(), it.ctime_nsec()];
    let mut bytes = [0; 48];
    bytes.copy_from_slice(numbers.map(i64::to_le_bytes).as_flattened());
    bytes
}

impl ImageSource {
    /// A plain word is a name even if a folder has it, too: `api/` usually holds the sources of the image `api`.
    pub fn find(name: &str, folder: &Path) -> io::Result<ImageSource> {
        if let Some(image) = hash_in(name).and_then(|hash| Cache::new().ok()?.load(hash)) {
            return Ok(ImageSource::Cached(image));
        }
        let tagged = name.split_once(':').filter(|_| !folder.join(name).exists());
        let (file, tag) = tagged.map_or((name, None), |(file, tag)| (file, Some(tag.to_owned())));
        let path = folder.join(file);
        if path.join("oci-layout").is_file() {
            return Ok(ImageSource::Layout { path, tag });
        }
        if !file.starts_with(['.', '/']) && !ARCHIVES.iter().any(|it| file.ends_with(it)) {
            return StoredImage::find(name).map(ImageSource::Tool);
        }
        match path.metadata() {
            Ok(it) if it.is_file() => Ok(ImageSource::Archive { path, tag }),
            // An unpacked `docker save`, or the `dir:` form of Podman and skopeo.
            Ok(_)
                if path.join("manifest.json").is_file()
                    && ["repositories", "version"].iter().any(|it| path.join(it).is_file()) =>
            {
                Ok(ImageSource::Layout { path, tag })
            }
            Ok(_) if tag.is_some() => fail(format!("{file} is no OCI layout, so it has no tags")),
            Ok(_) => Ok(ImageSource::Folder(path)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                fail("there is no such file; paths count from the scenario's folder")
            }
            Err(error) => Err(about(file)(error)),
        }
    }

    pub fn config(self) -> io::Result<Config> {
        match self {
            ImageSource::Tool(stored) => config::parse(&stored.description),
            other => Ok(other.open()?.config),
        }
    }

    pub fn open(self) -> io::Result<Image> {
        let cache = Cache::new()?;
        match self {
            ImageSource::Cached(image) => Ok(image),
            ImageSource::Layout { path, tag } => {
                let bundle = Bundle::Directory(path);
                let manifest = Manifest::read(&bundle, tag.as_deref())?;
                cache.get_or_unpack(&manifest.config, |tree, _| manifest.unpack(&bundle, tree))
            }
            ImageSource::Archive { path, tag } => {
                let key =
                    [&version_of(&path.metadata()?), tag.as_deref().unwrap_or_default().as_bytes()].concat();
                cache.get_or_unpack(&key, |tree, scratch| {
                    let bundle = Bundle::of_archive(&path, scratch)?;
                    Manifest::read(&bundle, tag.as_deref())?.unpack(&bundle, tree)
                })
            }
            ImageSource::Tool(stored) => cache.get_or_unpack(stored.id.as_bytes(), |tree, scratch| {
                let bundle = Bundle::of_archive(&stored.save(scratch)?, scratch)?;
                Manifest::read(&bundle, None)?.unpack(&bundle, tree)
            }),
            ImageSource::Folder(path) => {
                let folder = RootFolder::scan(&path)?;
                cache.get_or_unpack(&folder.version(), |tree, _| folder.unpack(tree))
            }
        }
    }
}
