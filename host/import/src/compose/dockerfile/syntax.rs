//! Splits a Dockerfile into instructions, and an instruction into words with the values of their variables.

use super::patterns::fits;
use crate::{
    files::DEEPEST_REFERENCE,
    interpolation::{Environment, enclosed, split_name},
};

/// The most bytes of a word with its variables filled in.
const LONGEST_WORD: usize = 1 << 20;

#[derive(Clone, Debug)]
pub(super) struct Instruction {
    /// Its first line, from 1.
    pub(super) line: usize,
    /// In capitals.
    pub(super) name: String,
    /// Its options, such as `--from=build`.
    pub(super) flags: Vec<String>,
    /// The text behind them, on one line.
    pub(super) rest: String,
    pub(super) documents: Vec<HereDocument>,
    /// The escape character of its file.
    pub(super) escape: char,
}

#[derive(Clone, Debug)]
pub(super) struct HereDocument {
    pub(super) name: String,
    pub(super) text: String,
    /// Whether its name is quoted, so that variables stay as they are.
    pub(super) is_literal: bool,
}

pub(super) fn instructions(text: &str) -> Vec<Instruction> {
    let directives = text.lines().map_while(|it| it.strip_prefix('#')?.split_once('='));
    let mut escapes = directives.filter(|(key, _)| key.trim().eq_ignore_ascii_case("escape"));
    let escape = if escapes.any(|(_, value)| value.trim() == "`") { '`' } else { '\\' };
    let is_code = |(line, _): &(&str, usize)| !line.trim().is_empty() && !line.trim_start().starts_with('#');
    let (mut lines, mut all) = (text.lines().zip(1..), Vec::new());
    while let Some((mut part, line)) = lines.find(is_code) {
        let mut whole = String::new();
        while let Some(start) = part.trim_end().strip_suffix(escape) {
            whole.push_str(start);
            part = lines.find(is_code).map_or("", |it| it.0);
        }
        let mut instruction = Instruction::of(&(whole + part), line, escape);
        if ["RUN", "COPY", "ADD", "ONBUILD"].contains(&instruction.name.as_str()) {
            let opened = split(&instruction.rest, escape).into_iter();
            for word in opened.filter_map(|it| it.strip_prefix("<<").filter(|it| !it.contains('<'))) {
                let name = word.trim_start_matches('-').replace(['"', '\''], "");
                if name.is_empty() {
                    continue;
                }
                let body = lines.by_ref().map(|it| match word.starts_with('-') {
                    true => it.0.trim_start_matches('\t'),
                    false => it.0,
                });
                let text = body.take_while(|it| *it != name).flat_map(|it| [it, "\n"]).collect();
                instruction.documents.push(HereDocument {
                    name,
                    text,
                    is_literal: word.contains(['"', '\'']),
                });
            }
        }
        all.push(instruction);
    }
    all
}

impl Instruction {
    pub(super) fn of(text: &str, line: usize, escape: char) -> Instruction {
        let (name, mut rest) = first_word(text);
        let mut flags = Vec::new();
        while rest.starts_with("--") {
            let (flag, after) = first_word(rest);
            flags.push(flag.to_owned());
            rest = after;
        }
        let name = name.to_ascii_uppercase();
        Instruction { line, name, flags, rest: rest.into(), documents: Vec::new(), escape }
    }

    /// Its arguments, if they are written as a JSON list.
    pub(super) fn list(&self) -> Option<Vec<String>> {
        serde_json::from_str(&self.rest).ok()
    }
}

pub(super) fn first_word(text: &str) -> (&str, &str) {
    let (first, rest) = text.trim().split_once(char::is_whitespace).unwrap_or((text.trim(), ""));
    (first, rest.trim_start())
}

/// The words of a text, with their quotes.
pub(super) fn split(text: &str, escape: char) -> Vec<&str> {
    let (mut quote, mut is_escaped) = (None, false);
    let ends = move |c: char| {
        match (std::mem::take(&mut is_escaped), quote) {
            (true, _) => {}
            (_, None | Some('"')) if c == escape => is_escaped = true,
            (_, None) if c == '"' || c == '\'' => quote = Some(c),
            (_, None) => return c.is_whitespace(),
            (_, Some(open)) => quote = (open != c).then_some(open),
        }
        false
    };
    text.split(ends).filter(|it| !it.is_empty()).collect()
}

/// Removes quotes and fills in variables. One without a value is empty. Errors are parts of a sentence.
pub(super) struct Expander<'a> {
    pub(super) variables: &'a Environment,
    pub(super) escape: char,
}

impl Expander<'_> {
    pub(super) fn word(&self, text: &str) -> Result<String, String> {
        self.expand(text, true, 0)
    }

    /// A here-document keeps its quotes.
    pub(super) fn document(&self, text: &str) -> Result<String, String> {
        self.expand(text, false, 0)
    }

    fn expand(&self, mut rest: &str, has_quotes: bool, depth: usize) -> Result<String, String> {
        let (mut out, mut is_quoted) = (String::new(), false);
        while let Some(c) = rest.chars().next() {
            rest = &rest[c.len_utf8()..];
            let is_special = |next: char| next == '$' || next == self.escape || next == '"' && has_quotes;
            match c {
                '"' if has_quotes => is_quoted = !is_quoted,
                '\'' if has_quotes && !is_quoted => {
                    let (inner, after) = rest.split_once('\'').ok_or("a quote is not closed")?;
                    out.push_str(inner);
                    rest = after;
                }
                _ if c == self.escape && (has_quotes && !is_quoted || rest.starts_with(is_special)) => {
                    let mut after = rest.chars();
                    out.extend(after.next());
                    rest = after.as_str();
                }
                '$' if rest.starts_with('{') => {
                    let (inner, after) = enclosed(&rest[1..], '{', '}').ok_or("`${` lacks its `}`")?;
                    out += &self.substitute(inner, depth + 1)?;
                    rest = after;
                }
                '$' if !split_name(rest).0.is_empty() => {
                    let (name, after) = split_name(rest);
                    out += self.variables.get(name).map_or("", String::as_str);
                    rest = after;
                }
                _ => out.push(c),
            }
            if out.len() > LONGEST_WORD {
                return Err(format!("a word has more than {} MiB", LONGEST_WORD >> 20));
            }
        }
        if is_quoted { Err("a quote is not closed".into()) } else { Ok(out) }
    }

    /// The value of `${inner}`.
    fn substitute(&self, inner: &str, depth: usize) -> Result<String, String> {
        if depth > DEEPEST_REFERENCE {
            return Err(format!("more than {DEEPEST_REFERENCE} variables lie in each other"));
        }
        let (name, operator) = split_name(inner);
        let value = self.variables.get(name).filter(|it| !it.is_empty() || !operator.starts_with(':'));
        let (text, operator) = (value.map_or("", String::as_str), operator.trim_start_matches(':'));
        let signs = ["##", "%%", "//", "#", "%", "/", "-", "+", "?"];
        let sign = signs.into_iter().find(|it| operator.starts_with(it)).unwrap_or_default();
        let word = self.expand(&operator[sign.len()..], true, depth)?;
        // Each cut costs a match of the pattern.
        let mut cuts = (0..=text.len()).filter(|it| text.is_char_boundary(*it));
        let is_short = text.len() + word.len() < 1_000;
        let (begins, ends) = (|at: &usize| fits(&word, &text[..*at]), |at: &usize| fits(&word, &text[*at..]));
        let (old, new) = word.split_once('/').unwrap_or((&word, ""));
        let is_fixed = is_short && !old.is_empty() && !old.contains(['*', '?']);
        Ok(match (sign, value) {
            ("", _) if operator.is_empty() => text.into(),
            ("-" | "?", Some(_)) | ("+", None) => text.into(),
            ("-" | "+", _) => word.clone(),
            ("?", None) => return Err(format!("{name} has no value")),
            ("#", _) if is_short => text[cuts.find(begins).unwrap_or(0)..].into(),
            ("##", _) if is_short => text[cuts.rfind(begins).unwrap_or(0)..].into(),
            ("%", _) if is_short => text[..cuts.rfind(ends).unwrap_or(text.len())].into(),
            ("%%", _) if is_short => text[..cuts.find(ends).unwrap_or(text.len())].into(),
            ("/", _) if is_fixed => text.replacen(old, new, 1),
            ("//", _) if is_fixed => text.replace(old, new),
            _ => return Err(format!("Trial does not know what `${{…}}` does to {name}")),
        })
    }
}
