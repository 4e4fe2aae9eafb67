//! From the name of an image to its files.
//!
//! - `source`: what the name of an image refers to.
//! - `tools`: Docker, Podman and skopeo.
//! - `bundle`, `manifest`, `config`: an OCI layout or an archive, and its JSON files.
//! - `layer`, `folder`, `tree`: the files of an image while it is unpacked.
//! - `cache`, `index`: an unpacked image.

mod source;
mod tools;
mod bundle;
mod manifest;
mod config;
mod layer;
mod folder;
mod tree;
mod cache;
mod index;

use std::{
    collections::BTreeMap,
    io,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, PoisonError},
};

use ring::digest::{Digest, SHA256};

pub use self::index::ImageFile;
use self::source::ImageSource;
use crate::Config;

/// An unpacked image.
pub struct Image {
    /// `sha256:` and the hash of its config, which has the hashes of its layers. OCI calls it the image ID.
    pub digest: String,
    /// How it wants to be run.
    pub config: Config,
    /// The real directory with the contents of its regular files, under their paths. It has no symlinks.
    pub contents: PathBuf,
    index: Vec<u8>,
}

impl Image {
    /// Finds an image, and unpacks it unless the cache has it. A path counts from `folder`. A name keeps its meaning until
    /// the process ends. Fails with a sentence.
    pub fn open(name: &str, folder: &Path) -> Result<Arc<Image>, String> {
        static OPEN: Mutex<BTreeMap<(String, PathBuf), Arc<Image>>> = Mutex::new(BTreeMap::new());
        let mut open = OPEN.lock().unwrap_or_else(PoisonError::into_inner);
        let key = (name.to_owned(), folder.to_owned());
        if let Some(image) = open.get(&key) {
            return Ok(image.clone());
        }
        let image = ImageSource::find(name, folder).and_then(ImageSource::open);
        Ok(open.entry(key).or_insert(Arc::new(image.map_err(|why| unusable(name, &why))?)).clone())
    }
}

/// The config of an image, if this machine has the image. A path counts from `folder`. Fails with a sentence.
pub fn inspect(name: &str, folder: &Path) -> Result<Config, String> {
    ImageSource::find(name, folder).and_then(ImageSource::config).map_err(|why| unusable(name, &why))
}

fn unusable(name: &str, why: &io::Error) -> String {
    format!("the image `{name}` cannot be used: {why}").replace(char::is_control, " ")
}

fn fail<T>(why: impl Into<String>) -> io::Result<T> {
    Err(io::Error::other(why.into()))
}

/// Adds the name of a file to an error.
fn about(file: impl AsRef<Path>) -> impl Fn(io::Error) -> io::Error {
    move |error| io::Error::other(format!("{:.200}: {error}", file.as_ref().to_string_lossy()))
}

fn hex(digest: Digest) -> String {
    digest.as_ref().iter().fold(String::new(), |text, byte| text + &format!("{byte:02x}"))
}

fn sha256(bytes: &[u8]) -> String {
    hex(ring::digest::digest(&SHA256, bytes))
}

/// The digits of `sha256:…`. They are safe as the name of a file.
fn hash_in(digest: &str) -> Option<&str> {
    digest.strip_prefix("sha256:").filter(|it| it.len() == 64 && it.bytes().all(|it| it.is_ascii_hexdigit()))
}
