//! Reads Java's properties.

use super::{Place, PropertiesError, WrittenSetting, files::MOST_SETTINGS, last_of_each};

/// Reads the lines `key=value` as `java.util.Properties` does. The separator may also be a colon or a space. Lines that
/// begin with `#` or `!` are comments, and an odd number of backslashes at the end of a line joins it with the next. Of a
/// repeated key the last line counts.
pub(super) fn properties(text: &str, file: Option<&str>) -> Result<Vec<WrittenSetting>, PropertiesError> {
    let mut found: Vec<WrittenSetting> = Vec::new();
    let mut lines = text.lines().zip(1..);
    while let Some((first, line)) = lines.next() {
        let mut joined = trimmed(first).to_owned();
        if joined.is_empty() || joined.starts_with(['#', '!']) {
            continue;
        }
        while joined.chars().rev().take_while(|c| *c == '\\').count() % 2 == 1 {
            joined.pop();
            let Some((next, _)) = lines.next() else { break };
            joined.push_str(trimmed(next));
        }
        let (key, value) = split(&joined);
        let place = Place::new(file, line);
        if key.is_empty() {
            return Err(place.error("expected KEY=VALUE"));
        }
        if found.len() == MOST_SETTINGS {
            return Err(place.error(format!("a file has at most {MOST_SETTINGS} settings")));
        }
        found.push(WrittenSetting { place, name: key.clone(), key, value });
    }
    Ok(last_of_each(found))
}

fn trimmed(line: &str) -> &str {
    line.trim_start_matches([' ', '\t', '\u{c}'])
}

/// Splits a line at the first separator that has no backslash in front. Kafka ignores spaces at the end of a value.
fn split(line: &str) -> (String, String) {
    let mut escaped = false;
    let separator = line.char_indices().find(|(_, c)| {
        let found = !escaped && ['=', ':', ' ', '\t', '\u{c}'].contains(c);
        escaped = !escaped && *c == '\\';
        found
    });
    let (key, rest) = line.split_at(separator.map_or(line.len(), |(at, _)| at));
    let rest = trimmed(rest);
    let value = trimmed(rest.strip_prefix(['=', ':']).unwrap_or(rest));
    (unescaped(key), unescaped(value).trim_end().to_owned())
}

/// Replaces `\t`, `\u0041` and the like. A backslash before any other character disappears.
fn unescaped(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    let mut rest = text.chars();
    while let Some(c) = rest.next() {
        if c != '\\' {
            out.push(c);
            continue;
        }
        match rest.next() {
            Some('t') => out.push('\t'),
            Some('n') => out.push('\n'),
            Some('r') => out.push('\r'),
            Some('f') => out.push('\u{c}'),
            Some('u') => {
                let digits: String = rest.by_ref().take(4).collect();
                let code = u32::from_str_radix(&digits, 16).ok().and_then(char::from_u32);
                out.push(code.unwrap_or(char::REPLACEMENT_CHARACTER));
            }
            Some(other) => out.push(other),
            None => {}
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_read_as_java_reads_them() {
        let text = "  num.partitions : 3\r\n! c\nlog.retention.ms 5\nlog.cleanup.policy=compact,\\\n  delete\n\
                    a\\=b=c\\\\\nx\\u002ey=\\u0041\\tb  \n#d\nnum.partitions=4\nempty";
        let read = properties(text, None).expect("every line is fine");
        let read: Vec<_> =
            read.iter().map(|it| (it.place.line, it.key.as_str(), it.value.as_str())).collect();
        let expected = [
            (3, "log.retention.ms", "5"),
            (4, "log.cleanup.policy", "compact,delete"),
            (6, "a=b", "c\\"),
            (7, "x.y", "A\tb"),
            (9, "num.partitions", "4"),
            (10, "empty", ""),
        ];
        assert_eq!(read, expected);
        assert_eq!(properties("\n=5", None).expect_err("the line has no key").line, 2);
    }
}
