//! The unpacked images of a user, each in a directory that is named by its digest. Many processes may use them at once.

use std::{
    env,
    fs::{self, DirBuilder, File},
    io,
    os::unix::fs::DirBuilderExt,
    path::{Path, PathBuf},
};

use super::{Image, config, fail, hash_in, index, sha256, tree::Tree};

/// Change it with the format of the index, or with the meaning of a layer.
const FORMAT: &str = "v1";

pub struct Cache(PathBuf);

impl Cache {
    pub fn new() -> io::Result<Cache> {
        let given = |name: &str| env::var_os(name).filter(|it| !it.is_empty()).map(PathBuf::from);
        let usual = given("XDG_CACHE_HOME").or_else(|| Some(given("HOME")?.join(".cache")));
        match given("TRIAL_IMAGE_CACHE").or_else(|| Some(usual?.join("trial/images"))) {
            Some(place) => Ok(Cache(std::path::absolute(place)?.join(FORMAT))),
            None => fail("there is no place to unpack it; set HOME or TRIAL_IMAGE_CACHE"),
        }
    }

    pub fn load(&self, hash: &str) -> Option<Image> {
        let place = self.0.join(hash);
        let description = serde_json::from_slice(&fs::read(place.join("config.json")).ok()?).ok()?;
        let image = Image {
            digest: format!("sha256:{hash}"),
            config: config::parse(&description).ok()?,
            contents: place.join("contents").canonicalize().ok()?,
            index: fs::read(place.join("index")).ok()?,
        };
        image.is_complete().then_some(image)
    }

    /// `key` changes whenever the source does. `unpack` gets a directory for temporary files, and returns the config.
    pub fn get_or_unpack(
        &self,
        key: &[u8],
        unpack: impl FnOnce(&mut Tree, &Path) -> io::Result<Vec<u8>>,
    ) -> io::Result<Image> {
        let alias = self.0.join("sources").join(sha256(key));
        let known = || self.load(hash_in(&fs::read_to_string(&alias).ok()?)?);
        if let Some(image) = known() {
            return Ok(image);
        }
        let _lock = self.lock().or_else(|error| {
            fail(format!("{}: {error}; TRIAL_IMAGE_CACHE names another place", self.0.to_string_lossy()))
        })?;
        if let Some(image) = known() {
            return Ok(image);
        }
        // A process that was killed may have left it.
        let scratch = self.0.join("scratch");
        let _ = fs::remove_dir_all(&scratch);
        fs::create_dir(&scratch)?;
        let mut tree = Tree::new(&scratch);
        let image = unpack(&mut tree, &scratch).and_then(|config| self.store(&tree, &config, &scratch));
        let _ = fs::remove_dir_all(&scratch);
        image.and_then(|it| fs::write(&alias, &it.digest).and(Ok(it)))
    }

    fn lock(&self) -> io::Result<File> {
        // An image may hold secrets.
        DirBuilder::new().recursive(true).mode(0o700).create(self.0.join("sources"))?;
        let lock = File::create(self.0.join("lock"))?;
        lock.lock().and(Ok(lock))
    }

    fn store(&self, tree: &Tree, config: &[u8], scratch: &Path) -> io::Result<Image> {
        let (hash, draft) = (sha256(config), scratch.join("image"));
        if self.load(&hash).is_none() {
            fs::create_dir(&draft)?;
            fs::write(draft.join("index"), index::write(tree, &draft.join("contents"))?)?;
            fs::write(draft.join("config.json"), config)?;
            let _ = fs::remove_dir_all(self.0.join(&hash));
            fs::rename(draft, self.0.join(&hash))?;
        }
        self.load(&hash).map_or_else(|| fail("its unpacked files cannot be read"), Ok)
    }
}
