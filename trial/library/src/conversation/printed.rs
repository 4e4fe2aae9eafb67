//! The lines that programs print: which are warnings, and how a row shows them.

use serde_json::Value;
use trial_model::printable::printable;

use crate::report::words::shortened;

/// The width of a tag in square brackets, such as the name of a thread.
const TAG: usize = 36;
/// The width of a printed line in a row.
const PRINTED: usize = 280;

/// Whether a printed line looks like a warning or an error. The frames of a stack are indented, and do not.
pub fn is_alarm(line: &str) -> bool {
    const WORDS: [&str; 10] =
        ["warn", "warning", "error", "fatal", "severe", "critical", "panic", "fail", "failed", "deadlock"];
    let words = || line.split(|it: char| !it.is_alphanumeric() && it != '=').filter(|it| !it.is_empty());
    let words = || words().map(|it| it.strip_prefix("level=").unwrap_or(it)).take(16);
    let is_among = |word: &str, all: &[&str]| all.iter().any(|it| word.eq_ignore_ascii_case(it));
    let alarms = |it: &str| is_among(it, &WORDS) || it.ends_with("Error") || it.ends_with("Exception");
    match line.as_bytes() {
        // librdkafka begins with the level of syslog.
        [b'%', level, b'|', ..] => *level <= b'4',
        [b' ', ..] => false,
        _ => words().take_while(|it| !is_among(it, &["trace", "debug", "info"])).any(alarms),
    }
}

/// A line, shortened where it says least. Of a JSON object, that leaves the level, the message and the error.
pub(super) fn gist(line: &str) -> String {
    let object: Value =
        if line.starts_with('{') { serde_json::from_str(line).unwrap_or_default() } else { Value::Null };
    let text_of = |keys: [&str; 2]| keys.into_iter().find_map(|key| object[key].as_str());
    if let message @ Some(_) = text_of(["message", "msg"]) {
        let parts = [text_of(["level", "severity"]), message, text_of(["error", "err"])];
        return shortened(&printable(&Vec::from_iter(parts.into_iter().flatten()).join(": ")), PRINTED);
    }
    let part = |it: &str| match it.split_once(']') {
        Some((tag, rest)) if line.len() > PRINTED => format!("{}]{rest}", shortened(tag, TAG)),
        _ => it.into(),
    };
    shortened(&line.split('[').map(part).collect::<Vec<String>>().join("["), PRINTED)
}

/// `order 3…57` of `order 3` and `order 57`. A long word, such as a time, keeps only its first value.
pub(super) fn with_last_values(first: &str, last: &str) -> String {
    if first.split(' ').count() != last.split(' ').count() {
        return first.into();
    }
    let word = |(first, last): (&str, &str)| {
        if first == last || first.len() > 10 { first.into() } else { format!("{first}…{last}") }
    };
    first.split(' ').zip(last.split(' ')).map(word).collect::<Vec<String>>().join(" ")
}
