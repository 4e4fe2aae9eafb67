//! The files that the programs of a run have read, by hash. They tell whether a repro still runs the same program.

use std::{
    collections::BTreeMap,
    fs::File,
    path::{Path, PathBuf},
    time::SystemTime,
};

use crate::scenario::Scenario;

/// The hash of a file, or `None` if it cannot be read.
fn hash(file: &Path) -> Option<String> {
    let mut hasher = blake3::Hasher::new();
    hasher.update_reader(File::open(file).ok()?).ok()?;
    Some(hasher.finalize().to_hex()[..16].to_string())
}

/// The digest of each image, under `image NAME`.
fn images(scenario: &Scenario) -> BTreeMap<String, String> {
    let names = scenario.programs().filter_map(|it| it.image.as_ref());
    names
        .filter_map(|name| {
            Some((format!("image {name}"), trial_sim::guests::containers::image_digest(scenario, name).ok()?))
        })
        .collect()
}

/// The hash of each file, by its path from the scenario's folder, and the digests of the images.
pub fn hashes<'a>(
    scenario: &Scenario,
    files: impl IntoIterator<Item = &'a PathBuf>,
) -> BTreeMap<String, String> {
    let folder = scenario.real_folder();
    files
        .into_iter()
        .filter_map(|file| Some((file.to_str()?.to_owned(), hash(&folder.join(file))?)))
        .chain(images(scenario))
        .collect()
}

/// The files of a repro that have changed or are gone. Those of the scenario's folder come first.
pub fn changed(scenario: &Scenario) -> Vec<String> {
    let folder = scenario.real_folder();
    let images = images(scenario);
    let known = scenario.origin.iter().flat_map(|origin| &origin.files);
    let mut changed: Vec<String> = known
        .filter(|(file, known)| {
            images.get(*file).cloned().or_else(|| hash(&folder.join(file))).as_ref() != Some(known)
        })
        .map(|it| it.0.clone())
        .collect();
    changed.sort_by_key(|file| file.starts_with('/'));
    changed
}

/// The first of the files that was written after this time.
pub fn written_since<'a>(scenario: &Scenario, files: &'a [PathBuf], time: SystemTime) -> Option<&'a PathBuf> {
    let folder = scenario.real_folder();
    files
        .iter()
        .find(|file| folder.join(file).metadata().and_then(|it| it.modified()).is_ok_and(|at| at > time))
}
