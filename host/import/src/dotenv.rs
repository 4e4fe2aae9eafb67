//! Reads files of environment variables, as Compose reads `.env` and `env_file`.

use super::{
    Place, PropertiesError,
    files::MOST_SETTINGS,
    interpolation::{OutsideVariables, Scope},
};

const EXPECTED: &str = "expected NAME=VALUE, such as KAFKA_NUM_PARTITIONS=3";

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
/// quotes, a value may refer to the variables of `scope`, and else to earlier lines and to those of `earlier` files.
pub(super) fn variables(
    text: &str,
    file: Option<&str>,
    scope: &Scope<'_>,
    earlier: &[Variable],
    outside: &mut OutsideVariables,
) -> Result<Vec<Variable>, PropertiesError> {
    let mut known = scope.clone();
    let learn = |known: &mut Scope<'_>, it: &Variable| {
        if !scope.of_files.contains_key(&it.name) {
            known.of_files.insert(it.name.clone(), it.value.clone());
        }
    };
    earlier.iter().for_each(|it| learn(&mut known, it));
    let mut found = Vec::new();
    let mut lines = text.lines().zip(1..);
    // What follows a closing quote is read like a further line.
    let mut behind_quote = None;
    while let Some((line, number)) = behind_quote.take().or_else(|| lines.next()) {
        let Some((line, place)) = statement(line, Place::new(file, number), &found)? else { continue };
        let line = line.strip_prefix("export").filter(|it| it.starts_with([' ', '\t'])).unwrap_or(line);
        let (name, written) =
            line.split_once(['=', ':']).map_or((line, None), |it| (it.0, Some(it.1.trim_start())));
        let name = name.trim();
        if name.is_empty() || !name.chars().all(|c| c.is_alphanumeric() || "_.-[]".contains(c)) {
            return Err(place.error(EXPECTED));
        }
        let value = match written.map(|written| (written, written.chars().next())) {
            None => match known.get(name, outside) {
                Some(value) => value.to_owned(),
                None => continue,
            },
            Some((written, Some(quote @ ('"' | '\'')))) => {
                let all = [(&written[1..], number)].into_iter().chain(lines.by_ref());
                let (inner, rest) =
                    quoted(all, quote).ok_or_else(|| place.error(format!("this {quote} is not closed")))?;
                behind_quote = Some(rest);
                if quote == '"' { known.filled_in(&inner, &place, outside)? } else { inner }
            }
            Some((written, _)) => {
                let comment = written.find(" #").unwrap_or(written.len());
                known.filled_in(written[..comment].trim_end(), &place, outside)?
            }
        };
        scope.budget.spend(value.len(), &place)?;
        let variable = Variable { place, name: name.to_owned(), value };
        learn(&mut known, &variable);
        found.push(variable);
    }
    Ok(found)
}

/// Reads a file with `format: raw`: a value is the rest of its line, as it is.
pub(super) fn raw_variables(
    text: &str,
    file: Option<&str>,
    scope: &Scope<'_>,
    outside: &mut OutsideVariables,
) -> Result<Vec<Variable>, PropertiesError> {
    let mut found = Vec::new();
    for (line, number) in text.lines().zip(1..) {
        let Some((line, place)) = statement(line, Place::new(file, number), &found)? else { continue };
        let (name, value) = line.split_once('=').map_or((line, None), |it| (it.0, Some(it.1)));
        if name.is_empty() || name.contains([' ', '\t']) {
            return Err(place.error(EXPECTED));
        }
        if let Some(value) = value.or_else(|| scope.get(name, outside)) {
            scope.budget.spend(value.len(), &place)?;
            found.push(Variable { place, name: name.into(), value: value.into() });
        }
    }
    Ok(found)
}

/// `None` for an empty line or a comment.
fn statement<'a>(
    line: &'a str,
    place: Place,
    found: &[Variable],
) -> Result<Option<(&'a str, Place)>, PropertiesError> {
    match line.trim_start() {
        line if line.is_empty() || line.starts_with('#') => Ok(None),
        _ if found.len() == MOST_SETTINGS => {
            Err(place.error(format!("a file has at most {MOST_SETTINGS} settings")))
        }
        line => Ok(Some((line, place))),
    }
}

/// A text with the number of its line.
type Line<'a> = (&'a str, usize);

/// The text up to the closing quote, and the rest of that line. In double quotes, `\$` becomes the `$$` of interpolation.
fn quoted<'a>(lines: impl Iterator<Item = Line<'a>>, quote: char) -> Option<(String, Line<'a>)> {
    const ESCAPES: [(char, &str); 9] = [
        ('n', "\n"),
        ('r', "\r"),
        ('t', "\t"),
        ('\\', "\\"),
        ('$', "$$"),
        ('a', "\x07"),
        ('b', "\x08"),
        ('f', "\x0c"),
        ('v', "\x0b"),
    ];
    let mut out = String::new();
    for (line, number) in lines {
        let mut rest = line.chars();
        while let Some(c) = rest.next() {
            if c == quote {
                return Some((out, (rest.as_str(), number)));
            } else if c != '\\' {
                out.push(c);
                continue;
            }
            let next = rest.next();
            let octal = rest.as_str().get(..3).and_then(|it| u8::from_str_radix(it, 8).ok());
            match (next, ESCAPES.iter().find(|it| Some(it.0) == next), octal) {
                (Some(next), ..) if next == quote => out.push(quote),
                (_, Some((_, text)), _) if quote == '"' => out.push_str(text),
                (Some('0'), _, Some(code)) if quote == '"' => {
                    out.push(code.into());
                    rest.nth(2);
                }
                _ => out.extend(['\\'].into_iter().chain(next)),
            }
        }
        out.push('\n');
    }
    None
}
