//! Reads a file of samples: one JSON value, an array of them, JSON lines, or lines of text.

use std::{fs::File, io::Read, path::Path};

use serde::de::IgnoredAny;

use super::json::tokens;

/// The largest file of samples or schema, in MiB. Each run reads it.
const LARGEST: u64 = 4;
const MOST_SAMPLES: usize = 10_000;

pub(super) struct Sample {
    pub text: String,
    pub is_json: bool,
    /// The line in which it begins.
    pub line: usize,
}

/// The text of a file, without a byte order mark.
pub(super) fn read(folder: &Path, file: &str) -> Result<String, String> {
    let path = folder.join(file);
    let unreadable = |error| format!("cannot read {}: {error}", path.to_string_lossy());
    if !path.metadata().map_err(unreadable)?.is_file() {
        return Err(format!("{file} is not a regular file"));
    }
    let mut bytes = Vec::new();
    File::open(&path)
        .and_then(|it| it.take((LARGEST << 20) + 1).read_to_end(&mut bytes))
        .map_err(unreadable)?;
    if bytes.len() as u64 > LARGEST << 20 {
        return Err(format!("{file} is larger than {LARGEST} MiB"));
    }
    let text = str::from_utf8(&bytes).map_err(|error| {
        let line = bytes[..error.valid_up_to()].split(|it| *it == b'\n').count();
        format!("{file}:{line}: this is not UTF-8")
    })?;
    Ok(text.trim_start_matches('\u{feff}').into())
}

/// Whether a text begins as an object does, or an array of objects.
pub(super) fn looks_like_json(text: &str) -> bool {
    let start = text.trim_start_matches(|it: char| it == '[' || it.is_whitespace());
    start.strip_prefix('{').is_some_and(|rest| rest.trim_start().starts_with('"'))
}

/// A syntax error with its place in front.
pub(super) fn syntax_error(file: &str, error: &serde_json::Error) -> String {
    let text = error.to_string();
    let why = text.rsplit_once(" at line ").map_or(text.as_str(), |it| it.0);
    format!("{file}:{}:{}: invalid JSON: {why}", error.line(), error.column())
}

pub(super) fn of_file(folder: &Path, file: &str) -> Result<Vec<Sample>, String> {
    let text = read(folder, file)?;
    let is_json = match file.rsplit('.').next() {
        Some("json" | "jsonl" | "ndjson") => true,
        Some("txt") => false,
        _ => looks_like_json(&text),
    };
    let samples = if is_json {
        of_json(&text).map_err(|error| syntax_error(file, &error))?
    } else {
        let lines = text.lines().zip(1..).filter(|it| !it.0.trim().is_empty()).take(MOST_SAMPLES + 1);
        lines.map(|(text, line)| Sample { text: text.into(), is_json, line }).collect()
    };
    match samples.len() {
        0 => Err(format!("{file} has no samples")),
        1..=MOST_SAMPLES => Ok(samples),
        _ => Err(format!("{file} has more than {MOST_SAMPLES} samples")),
    }
}

fn of_json(text: &str) -> Result<Vec<Sample>, serde_json::Error> {
    let mut values = serde_json::Deserializer::from_str(text).into_iter::<IgnoredAny>();
    let (mut spans, mut start) = (Vec::new(), 0);
    while spans.len() <= MOST_SAMPLES && values.next().transpose()?.is_some() {
        spans.push(start..values.byte_offset());
        start = values.byte_offset();
    }
    if spans.len() == 1 && text.trim_start().starts_with('[') {
        spans.clear();
        let mut depth = 0;
        for (at, token) in tokens(text) {
            if depth == 1 && matches!(token, "," | "]") {
                spans.push(start..at);
            }
            if depth == 0 || (depth == 1 && token == ",") {
                start = at + 1;
            }
            depth += i32::from(matches!(token, "[" | "{")) - i32::from(matches!(token, "]" | "}"));
        }
    }
    let (mut line, mut counted) = (1, 0);
    let samples = spans.into_iter().take(MOST_SAMPLES + 1).filter_map(|span| {
        let sample = text[span.clone()].trim_start();
        let start = span.end - sample.len();
        line += text[counted..start].matches('\n').count();
        counted = start;
        (!sample.is_empty()).then(|| Sample { text: sample.into(), is_json: true, line })
    });
    Ok(samples.collect())
}
