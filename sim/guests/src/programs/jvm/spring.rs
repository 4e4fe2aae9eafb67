//! Starts a Spring Boot application without its launcher, whose class loader is slow and gets no class archive.
//!
//! An executable jar is extracted as by `java -Djarmode=tools -jar app.jar extract`, which only Spring Boot 3.3 and newer have.

use std::{
    collections::BTreeMap,
    io::{self, BufWriter, Write},
    path::{Path, PathBuf},
};

use trial_programs::{Jar, JarEntry, SeenFiles, Stage};

use super::command::Main;
use crate::cache::{self, Cache};

const LAUNCHERS: [&str; 2] =
    ["org.springframework.boot.loader.launch.JarLauncher", "org.springframework.boot.loader.JarLauncher"];
const MANIFEST: &str = "META-INF/MANIFEST.MF";
/// An empty file that says that a library is signed. With it, the JVM would take the application for signed.
const SIGNED_LIBRARIES: &str = "META-INF/BOOT.SF";
const CLASSES: &str = "BOOT-INF/classes/";
const LIBRARIES: &str = "BOOT-INF/lib/";
/// It has the order of the libraries.
const INDEX: &str = "BOOT-INF/classpath.idx";
/// The name of the extracted application. `lib` beside it has the libraries.
pub const APPLICATION: &str = "application.jar";

/// The real directory with the extracted form of a jar. `None` if it is no such jar, or cannot be extracted faithfully.
pub fn extracted(real: &Path, stage: &Stage) -> io::Result<Option<PathBuf>> {
    let Some(jar) = ExecutableJar::open(real) else { return Ok(None) };
    let entry = Cache::open(stage)?.entry(&format!("extracted {real:?}"), |directory| {
        match jar.extract(directory) {
            Err(error) if error.kind() != io::ErrorKind::InvalidData => return Err(error),
            Err(_) => _ = std::fs::remove_file(directory.join(APPLICATION)),
            Ok(()) => {}
        }
        Ok([real.to_owned()].into())
    })?;
    Ok(Some(entry.directory).filter(|it| it.join(APPLICATION).exists()))
}

/// The application of a launcher that runs in an unpacked jar, as in a layered image.
pub fn unpacked(main: &Main, files: &mut SeenFiles<'_>) -> Option<Main> {
    let Main::Class { class_path: top, name } = main else { return None };
    let top = LAUNCHERS.contains(&name.as_str()).then_some(Path::new(top))?;
    let name = attribute(&attributes(&files.read(top.join(MANIFEST))?), "Start-Class")?.into();
    let libraries = files.names(top.join(LIBRARIES), ".jar").into_iter().map(|it| format!("{LIBRARIES}{it}"));
    let mut libraries: Vec<String> = libraries.collect();
    sort_by_index(&mut libraries, &files.read(top.join(INDEX)).unwrap_or_default(), String::as_str);
    // The launcher's own directory comes first, because its loader is the parent of the application's.
    let entries = ["".into(), CLASSES.into()].into_iter().chain(libraries);
    let entries: Vec<String> = entries.map(|it: String| top.join(it).to_string_lossy().into()).collect();
    Some(Main::Class { class_path: entries.join(":"), name })
}

struct ExecutableJar {
    jar: Jar,
    entries: Vec<JarEntry>,
    /// The main section of its manifest.
    attributes: Vec<String>,
}

impl ExecutableJar {
    fn open(real: &Path) -> Option<ExecutableJar> {
        let jar = Jar::open(real).ok()?;
        let entries = jar.entries().ok()?;
        let manifest = jar.read(entries.iter().find(|it| it.name == MANIFEST)?).ok()?;
        let attributes = attributes(str::from_utf8(&manifest).ok()?);
        let is_signature = |name: &str| [".RSA", ".DSA", ".EC"].iter().any(|it| name.ends_with(it));
        let is_signed = entries.iter().any(|it| it.name.starts_with("META-INF/") && is_signature(&it.name));
        let is_plain = LAUNCHERS.contains(&attribute(&attributes, "Main-Class")?)
            && attribute(&attributes, "Class-Path").is_none()
            && !is_signed;
        is_plain.then_some(ExecutableJar { jar, entries, attributes })
    }

    /// Fails with `InvalidData` if the result would differ from what the launcher loads.
    fn extract(&self, to: &Path) -> io::Result<()> {
        let (mut libraries, mut index, mut own) = (Vec::new(), Vec::new(), BTreeMap::new());
        for entry in self.entries.iter().filter(|it| it.name != MANIFEST && it.name != SIGNED_LIBRARIES) {
            let name = entry.name.strip_prefix(CLASSES).unwrap_or(&entry.name);
            if entry.name == INDEX {
                index = self.jar.read(entry)?;
            }
            if let Some(library) = entry.name.strip_prefix(LIBRARIES).filter(|it| !it.is_empty()) {
                // The name becomes a real path, and a URL in the manifest.
                let is_usual = |it: char| it.is_ascii_alphanumeric() || "._-+".contains(it);
                if !library.chars().all(is_usual) || library.starts_with('.') {
                    return Err(io::ErrorKind::InvalidData.into());
                }
                libraries.push((entry, format!("lib/{library}")));
            } else if !name.is_empty()
                && name != MANIFEST
                && own.insert(name, entry).is_some()
                && !name.ends_with('/')
            {
                return Err(io::ErrorKind::InvalidData.into());
            }
        }
        sort_by_index(&mut libraries, &String::from_utf8_lossy(&index), |it| &it.0.name);
        for (entry, path) in &libraries {
            cache::write(&to.join(path), |file| file.write_all(&self.jar.read(entry)?))?;
        }
        let manifest =
            self.manifest(libraries.iter().map(|it| it.1.as_str())).ok_or(io::ErrorKind::InvalidData)?;
        let mut entries = vec![(JarEntry::stored(MANIFEST, &manifest), manifest)];
        for (name, entry) in own {
            let mut renamed = entry.clone();
            renamed.name = name.into();
            entries.push((renamed, self.jar.packed(entry)?));
        }
        cache::write(&to.join(APPLICATION), |file| {
            let mut buffered = BufWriter::new(file);
            Jar::write(&entries, &mut buffered).and_then(|()| buffered.flush())
        })
    }

    fn manifest<'a>(&self, libraries: impl Iterator<Item = &'a str>) -> Option<Vec<u8>> {
        /// A line has at most 72 bytes. The next one goes on after a space.
        const LINE: usize = 68;
        let kept = self.attributes.iter().filter(|it| !it.starts_with("Main-Class:")).cloned();
        let new = [
            format!("Main-Class: {}", attribute(&self.attributes, "Start-Class")?),
            format!("Class-Path: {}", Vec::from_iter(libraries).join(" ")),
        ];
        let folded = |line: String| Vec::from_iter(line.as_bytes().chunks(LINE)).join(&b"\r\n "[..]);
        Some(kept.chain(new).flat_map(|it| [folded(it), b"\r\n".into()].concat()).collect())
    }
}

/// The lines of a manifest's main section, unfolded.
fn attributes(manifest: &str) -> Vec<String> {
    let unfolded = manifest.replace("\r\n", "\n").replace("\n ", "");
    unfolded.lines().take_while(|it| !it.is_empty()).map(String::from).collect()
}

fn attribute<'a>(attributes: &'a [String], name: &str) -> Option<&'a str> {
    attributes.iter().find_map(|it| Some(it.strip_prefix(name)?.strip_prefix(':')?.trim()))
}

/// The index has lines such as `- "BOOT-INF/lib/a.jar"`. Libraries that it lacks come first, as with the launcher.
fn sort_by_index<T>(libraries: &mut [T], index: &str, path: impl Fn(&T) -> &str) {
    libraries
        .sort_by_cached_key(|it| index.lines().position(|line| line.split('"').nth(1) == Some(path(it))));
}
