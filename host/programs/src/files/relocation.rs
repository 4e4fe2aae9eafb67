//! Hides where a checkout and its virtual environments really are, and when they were installed.
//!
//! An installer writes real paths into scripts, `pyvenv.cfg` and the files of editable installs. A `.pyc` has the path
//! and the time of its source. The program sees such files as if they had been installed at the paths that it sees.

use std::{
    fs::{self, File},
    io::Read,
    os::unix::fs::MetadataExt,
    path::{Component, Path, PathBuf},
};

use trial_loader::line::LONG_AGO;

use super::{as_bytes, as_path};

/// Real directories, each with the path at which programs see it. The longest is the last.
#[derive(Default)]
pub struct Relocation(Vec<(PathBuf, PathBuf)>);

fn name_of(path: &Path) -> &[u8] {
    as_bytes(path.file_name().unwrap_or_default().as_ref())
}

fn is_environment(directory: &Path) -> bool {
    directory.join("pyvenv.cfg").is_file()
}

/// Whether a directory has the bytecode of installed packages. That of the user's own sources comes and goes.
pub fn is_cache_of_packages(directory: &Path) -> bool {
    name_of(directory) == b"__pycache__" && directory.iter().any(|it| it == "site-packages")
}

/// The finder of an editable install has real paths as constants.
pub fn is_cache_with_paths(name: &[u8]) -> bool {
    name.starts_with(b"__editable__") && name.ends_with(b".pyc")
}

/// Whether a directory may have files that are rewritten.
pub fn may_rewrite_in(directory: &Path) -> bool {
    let name = name_of(directory);
    matches!(name, b"__pycache__" | b"site-packages" | b"bin")
        || name.ends_with(b".dist-info")
        || is_environment(directory)
}

/// `a/b.py` for `a/__pycache__/b.cpython-311.pyc`.
pub fn source_of_cache(cache: &Path) -> Option<PathBuf> {
    let module = name_of(cache).strip_suffix(b".pyc")?.split(|byte| *byte == b'.').next()?;
    let directory = cache.parent().filter(|it| name_of(it) == b"__pycache__")?;
    Some(directory.with_file_name(as_path(&[module, b".py"].concat())))
}

impl Relocation {
    pub fn add(&mut self, real: PathBuf, seen: PathBuf) {
        // Every path begins with `/`.
        if real.parent().is_some() && self.0.iter().all(|it| it.0 != real) {
            self.0.push((real, seen));
            self.0.sort_by_key(|it| as_bytes(&it.0).len());
        }
    }

    /// If `path` is in a virtual environment outside the folder, gives that a place. Returns its real and its seen path.
    pub fn place_environment(&mut self, path: &Path) -> Option<(PathBuf, PathBuf)> {
        const PLACE: &str = "/trial/venv";
        let named = path.ancestors().find(|it| it.is_absolute() && is_environment(it))?;
        let real = named.canonicalize().ok()?;
        let places = (1..u32::MAX)
            .map(|nth| PathBuf::from(if nth == 1 { PLACE.into() } else { format!("{PLACE}-{nth}") }));
        if self.seen(&real) == real {
            let free = places.into_iter().find(|place| self.0.iter().all(|it| it.1 != *place))?;
            self.add(real.clone(), free);
        }
        let seen = self.seen(&real);
        self.add(named.into(), seen.clone());
        as_bytes(&seen).starts_with(PLACE.as_bytes()).then_some((real, seen))
    }

    pub fn places(&self) -> &[(PathBuf, PathBuf)] {
        &self.0
    }

    /// How programs see a real path.
    pub fn seen(&self, real: &Path) -> PathBuf {
        let moved = self.0.iter().rev().find_map(|(top, seen)| Some(seen.join(real.strip_prefix(top).ok()?)));
        moved.map_or_else(|| real.into(), |it| it.components().collect())
    }

    /// The target of a real symlink. A relative one that leaves its tree must still find its file.
    pub(super) fn of_symlink(&self, link: &Path, target: PathBuf) -> PathBuf {
        let ups = target.components().take_while(|it| *it == Component::ParentDir).count();
        match link.ancestors().nth(ups + 1) {
            _ if target.is_absolute() => self.seen(&target),
            Some(top) if ups > 0 && self.seen(top) == top => {
                self.seen(&top.join(target.iter().skip(ups).collect::<PathBuf>()))
            }
            _ => target,
        }
    }

    /// Replaces the real paths in a text.
    pub fn of_text(&self, text: &[u8]) -> Vec<u8> {
        let is_of_name = |byte: &u8| byte.is_ascii_alphanumeric() || b"._-".contains(byte);
        let (mut rest, mut new) = (text, Vec::new());
        while let Some((first, others)) = rest.split_first() {
            // The host of a URL is no path.
            let begins_path = *first == b'/' && !new.last().is_some_and(is_of_name) && !new.ends_with(b":/");
            let moved = self.0.iter().rev().filter(|_| begins_path).find_map(|(real, seen)| {
                let after = rest.strip_prefix(as_bytes(real))?;
                // A name as short as `/app` or `/tmp` may mean something else.
                let next = after.strip_prefix(b"/").and_then(|it| it.split(|byte| !is_of_name(byte)).next());
                let is_meant =
                    real.iter().count() > 2 || real.join(as_path(next.unwrap_or_default())).exists();
                (is_meant && !after.first().is_some_and(is_of_name)).then_some((as_bytes(seen), after))
            });
            let (part, after) = moved.unwrap_or((&rest[..1], others));
            new.extend_from_slice(part);
            rest = after;
        }
        new
    }

    /// The content that programs see, if the file is one that is rewritten.
    pub(super) fn rewritten(&self, real: &Path) -> Option<Vec<u8>> {
        if let Some(source) = source_of_cache(real) {
            return self.of_bytecode(fs::read(real).ok()?, &source);
        }
        let (directory, name) = (real.parent()?, name_of(real));
        let has_paths = match name_of(directory) {
            b"bin" if is_environment(directory.parent()?) => {
                let mut start = [0; 2];
                File::open(real).ok()?.read_exact(&mut start).ok()?;
                start == *b"#!" || name.starts_with(b"activate")
            }
            b"site-packages" => {
                name.ends_with(b".pth") || name.ends_with(b".egg-link") || name.starts_with(b"__editable__")
            }
            other => name == b"pyvenv.cfg" || name == b"direct_url.json" && other.ends_with(b".dist-info"),
        };
        let text = has_paths.then(|| fs::read(real))?.ok()?;
        Some(self.of_text(&text)).filter(|new| *new != text).map(with_plain_shebang)
    }

    /// The header is that of PEP 552. A cache that is stale stays so.
    fn of_bytecode(&self, mut bytes: Vec<u8>, source: &Path) -> Option<Vec<u8>> {
        let (flags, time) = bytes.get_mut(4..12)?.split_at_mut(4);
        if *flags == [0; 4] {
            let is_fresh = *time == (source.metadata().ok()?.mtime() as u32).to_le_bytes();
            time.copy_from_slice(&if is_fresh { LONG_AGO.seconds as u32 } else { 0 }.to_le_bytes());
        }
        // The environment may have been moved, so only the end of `co_filename` is known.
        let packages = source.ancestors().find(|it| name_of(it) == b"site-packages")?;
        let tail = &as_bytes(source)[as_bytes(packages.parent()?).len()..];
        let ends = bytes.windows(tail.len()).enumerate().filter(|it| it.1[0] == b'/' && it.1 == tail);
        if let Some((start, end)) =
            ends.map(|it| it.0 + tail.len()).find_map(|end| Some((start_of_string(&bytes[..end])?, end)))
        {
            let seen = self.seen(source);
            let head = [b'u' | bytes[start] & FLAG_REF]
                .into_iter()
                .chain((as_bytes(&seen).len() as u32).to_le_bytes());
            bytes.splice(start..end, head.chain(as_bytes(&seen).iter().copied()));
        }
        Some(bytes)
    }
}

/// Marks a value of Python's `marshal` to which later ones refer.
const FLAG_REF: u8 = 0x80;

/// Where the marshalled string begins that is an absolute path and ends with `bytes`.
fn start_of_string(bytes: &[u8]) -> Option<usize> {
    let candidates = (1..bytes.len().min(4096)).map(|length| bytes.split_at(bytes.len() - length));
    let mut paths = candidates.take_while(|(_, text)| text[0] != 0).filter(|(_, text)| text[0] == b'/');
    paths.find_map(|(before, text)| match *before {
        [.., kind, length] if b"zZ".contains(&(kind & !FLAG_REF)) && usize::from(length) == text.len() => {
            Some(before.len() - 2)
        }
        [.., kind, low, high, 0, 0]
            if b"aAut".contains(&(kind & !FLAG_REF))
                && usize::from(u16::from_le_bytes([low, high])) == text.len() =>
        {
            Some(before.len() - 5)
        }
        _ => None,
    })
}

/// Installers start a script through `sh` if the real path of Python is long or has a space.
fn with_plain_shebang(script: Vec<u8>) -> Vec<u8> {
    let plain = || {
        let rest = str::from_utf8(&script).ok()?.strip_prefix("#!/bin/sh\n'''exec' ")?;
        let (python, body) = rest.split_once(" \"$0\" \"$@\"\n' '''")?;
        let python = python.trim_matches(['"', '\'']);
        (python.starts_with('/') && !python.contains(' ')).then(|| format!("#!{python}{body}").into_bytes())
    };
    plain().unwrap_or(script)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_paths_are_replaced() {
        let mut relocation = Relocation::default();
        relocation.add("/home/shop".into(), "/trial/work".into());
        relocation.add("/usr".into(), "/trial/venv".into());
        let kept = "/home/shop2 /old/home/shop http://home/shop /usr/no-such-file";
        let text = format!("a=/home/shop:/usr/bin file:///home/shop/a {kept}");
        let expected = format!("a=/trial/work:/trial/venv/bin file:///trial/work/a {kept}");
        assert_eq!(String::from_utf8(relocation.of_text(text.as_bytes())), Ok(expected));
    }
}
