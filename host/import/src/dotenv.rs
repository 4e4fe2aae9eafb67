//! Reads files of environment variables, as Compose reads `.env` and `env_file`.

use super::{
    Place, PropertiesError,
    files::MOST_SETTINGS,
    interpolation::{OutsideVariables, Scope},
};

/// An environment variable.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Variable {
    pub(super) place: Place,
    pub(super) name: String,
    pub(super) value: String,
}

/// Reads the lines `NAME=value`. A name alone passes on the value that `scope` has.
///
/// A value in quotes may have several lines. Behind one without quotes, a space and `#` begin a comment. Outside single
/// quotes, a value may refer to the variables of `scope`, and to earlier ones.
pub(super) fn variables(
    text: &str,
    file: Option<&str>,
    scope: &Scope<'_>,
    outside: &mut OutsideVariables,
) -> Result<Vec<Variable>, PropertiesError> {
    let mut known = scope.clone();
    let mut found = Vec::new();
    let mut lines = text.lines().zip(1..);
    while let Some((line, number)) = lines.next() {
        let line = line.trim_start();
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        let place = Place::new(file, number);
        if found.len() == MOST_SETTINGS {
            return Err(place.error(format!("a file has at most {MOST_SETTINGS} settings")));
        }
        let line = line.strip_prefix("export ").unwrap_or(line);
        let (name, written) =
            line.split_once(['=', ':']).map_or((line, None), |it| (it.0, Some(it.1.trim_start())));
        let name = name.trim();
        if name.is_empty() || !name.chars().all(|c| c.is_alphanumeric() || "_.-[]".contains(c)) {
            return Err(place.error("expected NAME=VALUE, such as KAFKA_NUM_PARTITIONS=3"));
        }
        let value = match written.map(|written| (written, written.chars().next())) {
            None => match known.get(name, outside) {
                Some(value) => value.to_owned(),
                None => continue,
            },
            Some((written, Some(quote @ ('"' | '\'')))) => {
                let all = [&written[1..]].into_iter().chain(lines.by_ref().map(|(line, _)| line));
                let inner =
                    quoted(all, quote).ok_or_else(|| place.error(format!("this {quote} is not closed")))?;
                if quote == '"' { known.filled_in(&inner, &place, outside)? } else { inner }
            }
            Some((written, _)) => {
                let comment = written.find(" #").or_else(|| written.find("\t#"));
                known.filled_in(written[..comment.unwrap_or(written.len())].trim_end(), &place, outside)?
            }
        };
        if !scope.of_files.contains_key(name) {
            known.of_files.insert(name.to_owned(), value.clone());
        }
        found.push(Variable { place, name: name.to_owned(), value });
    }
    Ok(found)
}

/// The text up to the closing quote. In double quotes, `\$` becomes the `$$` of interpolation.
fn quoted<'a>(lines: impl Iterator<Item = &'a str>, quote: char) -> Option<String> {
    let mut out = String::new();
    for line in lines {
        let mut rest = line.chars();
        while let Some(c) = rest.next() {
            match (c, quote) {
                _ if c == quote => return Some(out),
                ('\\', _) => match (rest.next(), quote) {
                    (Some(next), _) if next == quote => out.push(quote),
                    (Some('n'), '"') => out.push('\n'),
                    (Some('r'), '"') => out.push('\r'),
                    (Some('t'), '"') => out.push('\t'),
                    (Some('\\'), '"') => out.push('\\'),
                    (Some('$'), '"') => out.push_str("$$"),
                    (next, _) => out.extend(['\\'].into_iter().chain(next)),
                },
                _ => out.push(c),
            }
        }
        out.push('\n');
    }
    None
}
