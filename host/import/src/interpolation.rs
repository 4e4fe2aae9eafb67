//! Puts the values of variables into a text, as Compose does: `$NAME`, `${NAME}`, `${NAME:-default}`, `${NAME:+other}`,
//! `${NAME:?message}`.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    Place, PropertiesError,
    files::{Budget, DEEPEST_REFERENCE},
    listed, shown,
};

/// Variables by their names.
pub(super) type Environment = BTreeMap<String, String>;

/// The variables that a text can refer to.
#[derive(Clone)]
pub(super) struct Scope<'a> {
    /// Those of the user's shell. They win.
    pub(super) shell: &'a Environment,
    /// Those of files.
    pub(super) of_files: Environment,
    pub(super) budget: &'a Budget,
}

/// The variables whose values are not in the user's files.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct OutsideVariables {
    /// They have no value and no default, and count as empty.
    pub(super) unset: BTreeSet<String>,
    /// They are taken from the shell.
    pub(super) of_shell: BTreeSet<String>,
    /// All that were used, of the shell or of a file, with their values.
    pub(super) values: Environment,
}

impl OutsideVariables {
    pub(super) fn add(&mut self, other: &OutsideVariables) {
        self.unset.extend(other.unset.iter().cloned());
        self.of_shell.extend(other.of_shell.iter().cloned());
        self.values.extend(other.values.clone());
    }

    /// Takes the variable for a part of the compose file.
    pub(super) fn forget(&mut self, name: &str) {
        self.of_shell.remove(name);
        self.values.remove(name);
    }

    /// The end of an error about a text that lacks the values of variables.
    pub(super) fn hint(&self) -> String {
        if self.unset.is_empty() { String::new() } else { format!(" (not set: {})", listed(&self.unset)) }
    }
}

impl Scope<'_> {
    pub(super) fn get(&self, name: &str, outside: &mut OutsideVariables) -> Option<&str> {
        if self.shell.contains_key(name) {
            outside.of_shell.insert(name.to_owned());
        }
        let value = self.shell.get(name).or_else(|| self.of_files.get(name))?;
        outside.values.entry(name.to_owned()).or_insert_with(|| value.clone());
        Some(value)
    }

    /// The text with the values of its variables. `$$` stands for `$`.
    pub(super) fn filled_in(
        &self,
        text: &str,
        place: &Place,
        outside: &mut OutsideVariables,
    ) -> Result<String, PropertiesError> {
        self.fill(text, place, outside, 0)
    }

    fn fill(
        &self,
        text: &str,
        place: &Place,
        outside: &mut OutsideVariables,
        depth: usize,
    ) -> Result<String, PropertiesError> {
        if depth > DEEPEST_REFERENCE {
            return Err(place.error(format!("more than {DEEPEST_REFERENCE} variables lie in each other")));
        }
        self.budget.spend(text.len(), place)?;
        let mut out = String::with_capacity(text.len());
        let mut rest = text;
        while let Some((before, after)) = rest.split_once('$') {
            out.push_str(before);
            let (name, operator, after) = match after.strip_prefix('{') {
                Some(open) => {
                    let wrong = || {
                        place.error("expected `${NAME}` or `${NAME:-default}`: write `$$` for a dollar sign")
                    };
                    let (name, operator, after) = braced(open).ok_or_else(wrong)?;
                    (name, operator, after)
                }
                None if after.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_') => {
                    let (name, after) = split_name(after);
                    (name, "", after)
                }
                None => {
                    out.push('$');
                    rest = after.strip_prefix('$').unwrap_or(after);
                    continue;
                }
            };
            rest = after;
            let value =
                self.get(name, outside).filter(|value| !value.is_empty() || !operator.starts_with(':'));
            if let (None, Some(message)) = (value, after_operator(operator, '?')) {
                let message = shown(&self.fill(message, place, outside, depth + 1)?);
                let message = if message.is_empty() { message } else { format!(" ({message})") };
                return Err(place.error(format!(
                    "{} needs a value{message}: set it in your shell or in .env",
                    shown(name)
                )));
            }
            match (value, after_operator(operator, '-'), after_operator(operator, '+')) {
                (Some(_), _, Some(other)) | (None, Some(other), _) => {
                    out.push_str(&self.fill(other, place, outside, depth + 1)?);
                }
                (Some(value), ..) => {
                    self.budget.spend(value.len(), place)?;
                    out.push_str(value);
                }
                (None, _, Some(_)) => {}
                (None, ..) => drop(outside.unset.insert(name.to_owned())),
            }
        }
        out.push_str(rest);
        Ok(out)
    }
}

/// The name and the operator of the reference that is open in front of `text`, and the text behind it.
///
/// It ends in its line. Compose counts no brace that follows `{`, and takes the last one if they do not pair up then.
fn braced(text: &str) -> Option<(&str, &str, &str)> {
    let (name, rest) = split_name(text);
    let is_operator = ['-', '+', '?'].into_iter().any(|sign| after_operator(rest, sign).is_some());
    if !name.starts_with(|it: char| !it.is_ascii_digit()) || !is_operator && !rest.starts_with('}') {
        return None;
    }
    let (mut open, mut end, mut is_skipped) = (1, None, false);
    for (at, c) in rest.char_indices().take_while(|it| it.1 != '\n') {
        end = (c == '}').then_some(at).or(end);
        if !is_skipped {
            open += i32::from(c == '{') - i32::from(c == '}');
        }
        is_skipped = c == '{' && !is_skipped;
        if open == 0 {
            break;
        }
    }
    end.map(|end| (name, &rest[..end], &rest[end + 1..]))
}

/// The name of a variable at the beginning of a text, and the rest.
pub(super) fn split_name(text: &str) -> (&str, &str) {
    text.split_at(text.find(|c: char| !c.is_ascii_alphanumeric() && c != '_').unwrap_or(text.len()))
}

/// The text behind `:-` or `-`, if the operator has this sign.
pub(super) fn after_operator(operator: &str, sign: char) -> Option<&str> {
    operator.strip_prefix(':').unwrap_or(operator).strip_prefix(sign)
}

/// The text up to the bracket that closes it, and the text behind that bracket.
pub(super) fn enclosed(text: &str, opening: char, closing: char) -> Option<(&str, &str)> {
    let mut open = 1;
    for (at, c) in text.char_indices() {
        open += i32::from(c == opening) - i32::from(c == closing);
        if open == 0 {
            return Some((&text[..at], &text[at + 1..]));
        }
    }
    None
}
