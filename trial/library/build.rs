//! Packs the scenarios of the repository into the program, which then knows them without a checkout.
//!
//! `trial/scenarios` is a link to the folder at the top of the repository. `cargo package` follows it, so a package
//! has the files, too.

use std::{
    env, fs, io,
    path::{Path, PathBuf},
};

fn main() -> io::Result<()> {
    let here = PathBuf::from(env::var_os("CARGO_MANIFEST_DIR").expect("cargo sets it"));
    let folder = scenarios(&here)?;
    println!("cargo::rerun-if-changed=build.rs");
    if env::var("PROFILE").is_ok_and(|profile| profile == "release") {
        // Not in other profiles: each change of a scenario would compile the crate again, and in a checkout the files
        // are read from the disk anyway.
        println!("cargo::rerun-if-changed={}", folder.display());
    }
    let mut files = Vec::new();
    collect(&folder, "", &mut files)?;
    files.sort();
    // Similar files stand together and are compressed as one text.
    let text: String = files.iter().map(|(name, text)| format!("{name}\0{text}\0")).collect();
    let packed = miniz_oxide::deflate::compress_to_vec(text.as_bytes(), 8);
    let out = PathBuf::from(env::var_os("OUT_DIR").expect("cargo sets it"));
    fs::write(out.join("scenarios"), packed)
}

/// The folder of the scenarios. Git without support for links writes a file with the target's path instead.
fn scenarios(here: &Path) -> io::Result<PathBuf> {
    let link = here.join("scenarios");
    if link.is_file() { here.join(fs::read_to_string(link)?.trim()) } else { link }.canonicalize()
}

/// Adds name and text of each scenario below `folder`. The name is the path without the ending, with slashes.
fn collect(folder: &Path, above: &str, files: &mut Vec<(String, String)>) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let name = format!("{above}{}", entry.file_name().to_string_lossy());
        if entry.file_type()?.is_dir() {
            collect(&entry.path(), &format!("{name}/"), files)?;
        } else if let Some(name) = name.strip_suffix(".scenario.json") {
            files.push((name.into(), fs::read_to_string(entry.path())?));
        }
    }
    Ok(())
}
