//! Makes arguments of a word of a script: removes its quotes, and fills in its variables.

use super::{LISTED, Shell, UNKNOWN};
use crate::{
    Place, PropertiesError,
    interpolation::{after_operator, enclosed, split_name},
};

/// The most numbers in `{1..9}` or `$(seq 9)`.
const LONGEST_RANGE: u32 = 10_000;

impl Shell<'_> {
    /// The arguments that a word stands for. With `splits`, spaces in variables outside quotes separate them.
    pub(super) fn expand(
        &self,
        word: &str,
        splits: bool,
        place: &Place,
    ) -> Result<Vec<String>, PropertiesError> {
        let braces = word.strip_prefix('{').and_then(|it| it.strip_suffix('}')?.split_once(".."));
        if let Some(numbers) = braces.and_then(|(first, last)| range(first, last)) {
            self.budget.spend(numbers.len() * size_of::<String>(), place)?;
            return Ok(numbers);
        }
        self.budget.spend(word.len(), place)?;
        let mut all = Vec::new();
        let mut open: Option<String> = None;
        let (mut rest, mut is_quoted) = (word, false);
        while let Some(c) = rest.chars().next() {
            rest = &rest[c.len_utf8()..];
            match c {
                '"' => {
                    is_quoted = !is_quoted;
                    open.get_or_insert_default();
                }
                '\'' if !is_quoted => {
                    let (inner, after) = rest.split_once('\'').unwrap_or((rest, ""));
                    open.get_or_insert_default().push_str(inner);
                    rest = after;
                }
                '\\' if rest.starts_with(|next| !is_quoted || "$`\"\\\n".contains(next)) => {
                    let mut after = rest.chars();
                    open.get_or_insert_default().extend(after.next().filter(|next| *next != '\n'));
                    rest = after.as_str();
                }
                '`' => {
                    open.get_or_insert_default().extend([UNKNOWN].into_iter().chain("`...`".chars()));
                    rest = rest.split_once('`').map_or("", |it| it.1);
                }
                '$' => {
                    let (values, after) = self.substitute(rest);
                    rest = after;
                    for (nth, value) in values.iter().enumerate() {
                        self.budget.spend(value.len() + size_of::<String>(), place)?;
                        all.extend(open.take_if(|_| nth > 0));
                        for c in value.chars() {
                            match c.is_whitespace() && splits && !is_quoted {
                                true => all.extend(open.take()),
                                false => open.get_or_insert_default().push(c),
                            }
                        }
                    }
                }
                _ => open.get_or_insert_default().push(c),
            }
        }
        all.extend(open);
        Ok(all)
    }

    /// A text with the values of its variables, as in a here-document.
    pub(crate) fn expand_text(&self, text: &str, place: &Place) -> Result<String, PropertiesError> {
        Ok(self.expand(&format!("\"{}\"", text.replace('"', "\\\"")), false, place)?.join(" "))
    }

    /// The pattern of the files whose paths a command prints: `target/*.jar` for `ls target/*.jar | head -n 1`.
    fn listed_pattern(&self, command: &str) -> Option<String> {
        if !self.keeps_patterns || command.contains([';', '(', '`']) || command.contains("&&") {
            return None;
        }
        let mut pipeline = command.split('|').map(|it| Vec::from_iter(it.split_whitespace()));
        let mut words = pipeline.next()?;
        if !pipeline.all(|it| matches!(it[..], ["head" | "tail" | "sort" | "grep", ..])) {
            return None;
        }
        words.retain(|it| !it.starts_with("2>"));
        let written = match &words[..] {
            ["ls", pattern] | ["ls", "-1" | "-t" | "-1t" | "-S" | "-d", pattern] => (*pattern).to_owned(),
            ["find", directory, tests @ ..] => {
                let directory = directory.trim_end_matches('/');
                // `find` also searches subfolders. The folders of Maven and Gradle have their results at the top.
                let is_flat = tests.windows(2).any(|it| matches!(it, ["-maxdepth", "1"]))
                    || matches!(directory.trim_matches('"').rsplit('/').next(), Some("target" | "libs"));
                let is_negated = |at: usize| matches!(tests[..at], [.., "!" | "\\!" | "-not"]);
                let at = (0..tests.len()).find(|at| tests[*at] == "-name" && !is_negated(*at))?;
                if !is_flat || tests.iter().any(|it| ["-o", "-exec", "-printf"].contains(it)) {
                    return None;
                }
                format!("{directory}/{}", tests.get(at + 1)?)
            }
            _ => return None,
        };
        let pattern = self.expand(&written, false, &Place::default()).ok()?.concat();
        // `ls FOLDER` and `ls FOLDER/*` may print the names within a folder.
        let names_files = words[0] == "find" || pattern.contains('*') && !pattern.ends_with(['*', '/']);
        (names_files && !pattern.contains(UNKNOWN)).then_some(pattern)
    }

    /// What the text behind a `$` stands for, and the rest of the word. An array has several values.
    fn substitute<'w>(&self, text: &'w str) -> (Vec<String>, &'w str) {
        let unknown = |written: &str| vec![format!("{UNKNOWN}${written}")];
        if let Some(open) = text.strip_prefix('(') {
            let (inner, after) = enclosed(open, '(', ')').unwrap_or((open, ""));
            if let Some(pattern) = self.listed_pattern(inner) {
                return (vec![format!("{LISTED}{pattern}")], after);
            }
            let numbers = match inner.split_whitespace().collect::<Vec<_>>()[..] {
                ["seq", last] => range("1", last),
                ["seq", first, last] => range(first, last),
                _ => None,
            };
            return (numbers.unwrap_or_else(|| unknown("(...)")), after);
        }
        let (inner, after) = match text.strip_prefix('{') {
            Some(open) => enclosed(open, '{', '}').unwrap_or((open, "")),
            None if text.starts_with(|c: char| c.is_ascii_digit() || "@*?#$!".contains(c)) => {
                text.split_at(1)
            }
            None => split_name(text),
        };
        let (name, operator) = if ["@", "*"].contains(&inner) { ("@", "[@]") } else { split_name(inner) };
        let values = match name.parse::<usize>() {
            Ok(nth) => self.variables.get("@").and_then(|all| all.get(nth.checked_sub(1)?..nth)),
            Err(_) => self.variables.get(name).map(Vec::as_slice),
        };
        let first = values.and_then(<[String]>::first);
        let first = first.filter(|value| !value.is_empty() || !operator.starts_with(':'));
        let default = after_operator(operator, '-').or_else(|| after_operator(operator, '='));
        let found = match (first, default) {
            _ if inner.is_empty() => Some(vec!["$".to_owned()]),
            _ if ["[@]", "[*]"].contains(&operator) => values.map(<[String]>::to_vec),
            (Some(value), _)
                if operator.is_empty() || default.is_some() || after_operator(operator, '?').is_some() =>
            {
                Some(vec![value.clone()])
            }
            (Some(value), _) if !value.contains(UNKNOWN) => {
                stripped(value, operator).map(|it| vec![it.to_owned()])
            }
            (None, Some(default)) if !default.contains(['$', '`']) => {
                Some(vec![default.replace(['"', '\''], "")])
            }
            _ => None,
        };
        (found.unwrap_or_else(|| unknown(name)), after)
    }
}

/// `${name%%:*}` and its three siblings, for a pattern with a fixed text.
fn stripped<'v>(value: &'v str, operator: &str) -> Option<&'v str> {
    let pattern = operator.trim_start_matches(['%', '#']);
    let signs = &operator[..operator.len() - pattern.len()];
    let fixed = if signs.starts_with('%') { pattern.strip_suffix('*') } else { pattern.strip_prefix('*') };
    let fixed = fixed.filter(|it| !it.contains(['*', '?', '[', '$', '"', '\'', '\\']))?;
    let rest = match signs {
        "%%" => value.split_once(fixed).map(|it| it.0),
        "%" => value.rsplit_once(fixed).map(|it| it.0),
        "#" => value.split_once(fixed).map(|it| it.1),
        "##" => value.rsplit_once(fixed).map(|it| it.1),
        _ => return None,
    };
    Some(rest.unwrap_or(value))
}

fn range(first: &str, last: &str) -> Option<Vec<String>> {
    let (first, last): (u32, u32) = (first.parse().ok()?, last.parse().ok()?);
    (last.checked_sub(first)? < LONGEST_RANGE).then(|| (first..=last).map(|nth| nth.to_string()).collect())
}
