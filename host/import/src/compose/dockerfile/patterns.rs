//! Paths and their wildcards, as in `COPY` and `.dockerignore`.

use std::path::{Component, Path, PathBuf};

/// A path without `.` and `..`.
pub fn normal(path: &Path) -> PathBuf {
    let mut out = PathBuf::new();
    for part in path.components() {
        match part {
            Component::CurDir => {}
            Component::ParentDir => drop(out.pop()),
            _ => out.push(part),
        }
    }
    out
}

/// The way from a directory to a path.
pub fn relative(path: &Path, directory: &Path) -> PathBuf {
    let common = path.iter().zip(directory).take_while(|(one, other)| one == other).count();
    let up = directory.iter().skip(common).map(|_| "..".as_ref());
    let way = PathBuf::from_iter(up.chain(path.iter().skip(common)));
    if way.as_os_str().is_empty() { ".".into() } else { way }
}

/// The last part of a path. Empty for the root.
pub fn name_of(path: &(impl AsRef<Path> + ?Sized)) -> &str {
    path.as_ref().file_name().and_then(|it| it.to_str()).unwrap_or_default()
}

pub(super) fn is_pattern(path: &Path) -> bool {
    path.to_string_lossy().contains(['*', '?', '['])
}

/// Whether a text matches a pattern with `*`, `?` and `[a-z]`.
pub fn fits(pattern: &str, text: &str) -> bool {
    let (pattern, text) = (Vec::from_iter(pattern.chars()), Vec::from_iter(text.chars()));
    // `star` has the positions behind the last `*`, where a failed match goes on.
    let (mut at, mut nth, mut star) = (0, 0, None);
    while nth < text.len() {
        if pattern.get(at) == Some(&'*') {
            at += 1;
            star = Some((at, nth));
        } else if let Some(length) = accepts(&pattern[at..], text[nth]) {
            (at, nth) = (at + length, nth + 1);
        } else if let Some((behind, taken)) = star {
            (at, nth, star) = (behind, taken + 1, Some((behind, taken + 1)));
        } else {
            return false;
        }
    }
    pattern[at..].iter().all(|it| *it == '*')
}

/// The length of the pattern's first element, if that matches `c`.
fn accepts(pattern: &[char], c: char) -> Option<usize> {
    let ['[', rest @ ..] = pattern else {
        return pattern.first().filter(|it| **it == '?' || **it == c).map(|_| 1);
    };
    let end = rest.iter().position(|it| *it == ']')?;
    let is_negated = matches!(rest[0], '^' | '!');
    let set = &rest[usize::from(is_negated)..end];
    let is_in = set.contains(&c) || set.windows(3).any(|it| it[1] == '-' && (it[0]..=it[2]).contains(&c));
    (is_in != is_negated).then_some(end + 2)
}

/// The names in a real directory, in their order.
pub fn names_in(directory: &Path) -> Vec<String> {
    let entries = directory.read_dir().into_iter().flatten().flatten();
    let mut names = Vec::from_iter(entries.filter_map(|it| it.file_name().into_string().ok()));
    names.sort();
    names
}

/// Whether the text of a `.dockerignore` leaves out a file at the top of the context.
pub(super) fn is_ignored(rules: &str, name: &str) -> bool {
    let decides = |line: &str| {
        let pattern = line.trim_start_matches('!').trim_start_matches("./").trim_matches('/');
        fits(pattern.trim_start_matches("**/"), name).then(|| !line.starts_with('!'))
    };
    rules.lines().rev().find_map(|it| decides(it.trim())).unwrap_or(false)
}
