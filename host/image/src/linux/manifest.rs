//! Which config and which layers an image has, by OCI's `index.json` or by the `manifest.json` of `docker save`
//! or of the `dir:` form.

use std::io;

use serde_json::Value;

use super::{
    about,
    bundle::{Bundle, decompressed},
    config::ARCHITECTURE,
    config::{self, items, texts},
    fail, hash_in, layer, sha256,
    tree::Tree,
};

const MOST_LAYERS: usize = 500;
const TAG_ANNOTATIONS: [&str; 2] = ["org.opencontainers.image.ref.name", "io.containerd.image.name"];

pub struct Manifest {
    pub config: Vec<u8>,
    /// Files of the bundle. The lowest layer is the first.
    layers: Vec<String>,
}

fn json(name: &str, bytes: &[u8]) -> io::Result<Value> {
    serde_json::from_slice(bytes).or_else(|error| fail(format!("{name} is damaged: {error}")))
}

/// The `dir:` form has its blobs at the top.
fn blob_name(bundle: &Bundle, descriptor: &Value) -> io::Result<String> {
    match descriptor["digest"].as_str().and_then(hash_in) {
        Some(hash) => {
            let flat =
                [hash.to_owned(), format!("{hash}.manifest.json")].into_iter().find(|it| bundle.has(it));
            Ok(flat.unwrap_or_else(|| format!("blobs/sha256/{hash}")))
        }
        None => fail(format!("{} is no SHA-256 digest", descriptor["digest"])),
    }
}

fn read_blob(bundle: &Bundle, descriptor: &Value) -> io::Result<Vec<u8>> {
    let name = blob_name(bundle, descriptor)?;
    let bytes = bundle.read(&name)?;
    if name.contains(&sha256(&bytes)) { Ok(bytes) } else { fail(format!("{name} does not match its digest")) }
}

/// The entries of an index for Linux on this processor. That leaves out attestations.
fn runnable(index: &Value) -> io::Result<Vec<&Value>> {
    let fits = |it: &Value| it.is_null() || it["os"] == "linux" && it["architecture"] == ARCHITECTURE;
    let all: Vec<&Value> = items(&index["manifests"]).iter().filter(|it| fits(&it["platform"])).collect();
    if all.is_empty() { fail(format!("it has no image for linux/{ARCHITECTURE}")) } else { Ok(all) }
}

/// The entry with this tag, or the only one.
fn choose<'a>(
    all: &[&'a Value],
    tag: Option<&str>,
    tags_of: fn(&Value) -> Vec<String>,
) -> io::Result<&'a Value> {
    let tags = all.iter().flat_map(|it| tags_of(it)).collect::<Vec<_>>().join(", ");
    let is_tagged =
        |it: &Value, tag| tags_of(it).iter().any(|it| it == tag || it.ends_with(&format!("/{tag}")));
    match (all, tag) {
        ([], _) => fail("it has no image"),
        ([only], None) => Ok(only),
        (_, None) => fail(format!("it has several images; add `:` and one of these tags: {tags}")),
        (_, Some(tag)) => match all.iter().find(|it| is_tagged(it, tag)) {
            Some(it) => Ok(it),
            None => fail(format!("it has no tag `{tag}`; its tags: {tags}")),
        },
    }
}

impl Manifest {
    pub fn read(bundle: &Bundle, tag: Option<&str>) -> io::Result<Manifest> {
        let read = |name| json(name, &bundle.read(name)?);
        if bundle.has("manifest.json") {
            let all = read("manifest.json")?;
            if all.is_object() {
                return match tag {
                    Some(_) => fail("the `dir:` form has no tags"),
                    None => Manifest::of(bundle, all),
                };
            }
            let it = choose(&Vec::from_iter(items(&all)), tag, |it| texts(&it["RepoTags"]))?;
            let Some(config) = it["Config"].as_str() else { return fail("manifest.json names no config") };
            return Ok(Manifest { config: bundle.read(config)?, layers: texts(&it["Layers"]) });
        }
        if !bundle.has("index.json") {
            return fail("it has neither manifest.json nor index.json; make the archive with `docker save`");
        }
        let tags_of =
            |it: &Value| TAG_ANNOTATIONS.iter().flat_map(|key| texts(&it["annotations"][key])).collect();
        let chosen = read_blob(bundle, choose(&runnable(&read("index.json")?)?, tag, tags_of)?)?;
        Manifest::of(bundle, json("its manifest", &chosen)?)
    }

    /// Takes the manifest of an image, or an index of images for several platforms.
    fn of(bundle: &Bundle, mut it: Value) -> io::Result<Manifest> {
        // Digests cannot form a cycle.
        while it["manifests"].is_array() {
            it = json("its manifest", &read_blob(bundle, runnable(&it)?[0])?)?;
        }
        let layers =
            items(&it["layers"]).iter().map(|it| blob_name(bundle, it)).collect::<io::Result<_>>()?;
        Ok(Manifest { config: read_blob(bundle, &it["config"])?, layers })
    }

    /// Returns the config. Each layer must have the hash that the config names, so the config's hash covers all files.
    pub fn unpack(&self, bundle: &Bundle, tree: &mut Tree) -> io::Result<Vec<u8>> {
        let description = json("its config", &self.config)?;
        config::parse(&description)?;
        let (digests, count) = (texts(&description["rootfs"]["diff_ids"]), self.layers.len());
        if count > MOST_LAYERS {
            return fail(format!("it has more than {MOST_LAYERS} layers"));
        }
        if digests.len() != count {
            return fail("its manifest and its config differ in the number of layers");
        }
        for (nth, (name, digest)) in self.layers.iter().zip(&digests).enumerate() {
            let layer = format!("layer {}", nth + 1);
            let hash = layer::apply(decompressed(bundle.open(name)?)?, tree).map_err(about(&layer))?;
            if hash_in(digest) != Some(&hash) {
                return fail(format!("{layer} does not match its digest"));
            }
        }
        Ok(self.config.clone())
    }
}
