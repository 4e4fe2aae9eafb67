//! The placeholders in a program's commands and variables, such as `{name}`. `{{name}}` stands for the text `{name}`.

use std::ops::Range;

/// The placeholders that every program has.
pub const COMMON: [&str; 3] = ["bootstrap", "name", "nth"];
const OF_SECURITY: [&str; 3] = ["security", "user", "password"];

/// A word in braces that a scenario does not take for plain text.
struct Occurrence<'a> {
    /// With one pair of braces.
    bytes: Range<usize>,
    name: &'a str,
    /// Whether a further pair of braces is around it.
    is_escaped: bool,
}

fn occurrences(text: &str) -> impl Iterator<Item = Occurrence<'_>> {
    let core = text.trim_start_matches('{').trim_end_matches('}');
    let is_near_miss = text.starts_with('{') && is_misspelled(core);
    text.match_indices('{').filter_map(move |(start, _)| {
        let rest = &text[start + 1..];
        let (name, after) = rest.split_at(rest.find(['{', '}'])?);
        let after = after.strip_prefix('}')?;
        let is_known = COMMON.contains(&name) || OF_SECURITY.contains(&name) || name.starts_with("env:");
        (is_known || is_near_miss).then(|| Occurrence {
            bytes: start..text.len() - after.len(),
            name,
            is_escaped: text[..start].ends_with('{') && after.starts_with('}'),
        })
    })
}

fn is_misspelled(word: &str) -> bool {
    let is_word = word.len() < 20 && word.chars().all(|it| it.is_ascii_alphabetic() || it == '_');
    let is_near = |name: &&str| strsim::damerau_levenshtein(&word.to_lowercase(), name) <= 1 + name.len() / 4;
    is_word && !COMMON.contains(&word) && !OF_SECURITY.contains(&word) && COMMON.iter().any(is_near)
}

/// The word of a text such as `{bootstrp}`. Braces are common in JSON and in shell commands, so only such a near miss is a mistake.
pub fn misspelled(text: &str) -> Option<&str> {
    text.strip_prefix('{')?.strip_suffix('}').filter(|word| is_misspelled(word))
}

/// The names of the placeholders of a text, such as `nth` and `env:TOKEN`.
pub fn named_in(text: &str) -> impl Iterator<Item = &str> {
    occurrences(text).filter(|it| !it.is_escaped).map(|it| it.name)
}

/// The text with the values of its placeholders. One without a value stays, and so do the braces in a value.
pub fn filled<'v>(text: &str, value_of: impl Fn(&str) -> Option<&'v str>) -> String {
    let (mut out, mut done) = (String::new(), 0);
    for Occurrence { bytes, name, is_escaped } in occurrences(text) {
        out += &text[done..bytes.start];
        out += if is_escaped { name } else { value_of(name).unwrap_or(&text[bytes.clone()]) };
        done = bytes.end;
    }
    out + &text[done..]
}

/// What a scenario must have, so that a program gets exactly this text.
pub fn escaped(text: &str) -> String {
    let (mut out, mut done) = (String::new(), 0);
    for Occurrence { bytes, .. } in occurrences(text) {
        out.extend([&text[done..bytes.start], "{", &text[bytes.clone()], "}"]);
        done = bytes.end;
    }
    out + &text[done..]
}
