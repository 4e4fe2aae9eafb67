//! The placeholders in a program's commands and variables, such as `{name}`. `{literal:name}` stands for the text `{name}`.

use std::ops::Range;

/// The placeholders that every program has.
pub const COMMON: [&str; 3] = ["bootstrap", "name", "nth"];
const OF_SECURITY: [&str; 3] = ["security", "user", "password"];
const LITERAL: &str = "literal:";

/// A word in braces that a scenario does not take for plain text.
struct Occurrence<'a> {
    /// With its braces.
    bytes: Range<usize>,
    name: &'a str,
}

fn occurrences(text: &str) -> impl Iterator<Item = Occurrence<'_>> {
    text.match_indices('{').filter_map(move |(start, _)| {
        let rest = &text[start + 1..];
        let (name, after) = rest.split_at(rest.find(['{', '}'])?);
        let bytes = start..text.len() - after.strip_prefix('}')?.len();
        let core = name.trim_start_matches(LITERAL);
        let is_known = COMMON.contains(&core) || OF_SECURITY.contains(&core) || core.starts_with("env:");
        (is_known || bytes.len() == text.len() && is_misspelled(core)).then_some(Occurrence { bytes, name })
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
    occurrences(text).map(|it| it.name).filter(|name| !name.starts_with(LITERAL))
}

/// The text with the values of its placeholders. One without a value stays, and so do the braces in a value.
pub fn filled<'v>(text: &str, value_of: impl Fn(&str) -> Option<&'v str>) -> String {
    let (mut out, mut done) = (String::new(), 0);
    for Occurrence { bytes, name } in occurrences(text) {
        out += &text[done..bytes.start];
        match name.strip_prefix(LITERAL) {
            Some(word) => out.extend(["{", word, "}"]),
            None => out += value_of(name).unwrap_or(&text[bytes.clone()]),
        }
        done = bytes.end;
    }
    out + &text[done..]
}

/// What a scenario must have, so that a program gets exactly this text.
pub fn escaped(text: &str) -> String {
    let (mut out, mut done) = (String::new(), 0);
    for Occurrence { bytes, name } in occurrences(text) {
        out.extend([&text[done..bytes.start], "{", LITERAL, name, "}"]);
        done = bytes.end;
    }
    out + &text[done..]
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of_app(text: &str) -> String {
        filled(text, |name| (name == "name").then_some("app"))
    }

    #[test]
    fn escaped_text_arrives_as_it_is() {
        for text in ["{asctime} {name}", "{{name}}", "{literal:name}", "{nmae}", "{env:A}", "{literal:>9}"] {
            let written = escaped(text);
            assert_eq!((of_app(&written).as_str(), named_in(&written).count()), (text, 0));
        }
    }

    #[test]
    fn other_braces_stay() {
        assert_eq!(
            of_app("orders:{{name}} {{user}} {{date}} {literal:x}"),
            "orders:{app} {{user}} {{date}} {literal:x}"
        );
    }
}
