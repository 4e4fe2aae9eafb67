//! Reads the lines that Antithesis' SDKs write to the file in `ANTITHESIS_SDK_LOCAL_OUTPUT`.

use serde_json::Value;
use trial_judge::check::Need;
use trial_model::{event::Event, machine::Effects, printable::printable};
use trial_scenario::words::shortened;

use super::observer::Observer;

/// The id of an assertion that the Go SDK makes about its own build. It says nothing about the program.
const ABOUT_CGO: &str = "Go application under test compiled with CGO enabled";
/// An event has so many characters of an assertion's details.
const LONGEST_DETAILS: usize = 1 << 16;

/// A line that may be a broken assertion.
#[derive(Debug, PartialEq)]
struct Unreadable;

/// Reports the assertion in a line, or that the line cannot be read.
pub fn read(line: &str, observer: &mut Observer, effects: &mut Effects) {
    match event_of(line) {
        Ok(event) => effects.events.extend(event),
        Err(Unreadable) => {
            let what =
                format!("wrote an assertion that cannot be decoded, in a line of {} bytes", line.len());
            observer.cannot_read(Need::Assertions, what);
        }
    }
}

/// Python writes these numbers as they are, although JSON has no such words. They become strings.
fn with_quoted_numbers(line: &str) -> String {
    let (mut out, mut rest, mut in_string) = (String::new(), line, false);
    while let Some(first) = rest.chars().next() {
        let number =
            ["NaN", "Infinity", "-Infinity"].into_iter().find(|it| !in_string && rest.starts_with(it));
        let escaped = rest.chars().nth(1).filter(|_| first == '\\').map_or(0, char::len_utf8);
        let (part, after) = rest.split_at(number.map_or(first.len_utf8() + escaped, str::len));
        let quote = if number.is_some() { "\"" } else { "" };
        out.extend([quote, part, quote]);
        (rest, in_string) = (after, in_string != (first == '"'));
    }
    out
}

/// The event of a line. `None` for lines that are no assertions, and for those that declare one that need not be reached.
fn event_of(line: &str) -> Result<Option<Event>, Unreadable> {
    if line.is_empty() {
        return Ok(None);
    }
    let parsed = serde_json::from_str(line).or_else(|_| serde_json::from_str(&with_quoted_numbers(line)));
    let line: Value = parsed.map_err(|_| Unreadable)?;
    let Some(it) = line.get("antithesis_assert").filter(|it| it["id"] != ABOUT_CGO) else { return Ok(None) };
    let flag = |name: &str| it[name].as_bool().ok_or(Unreadable);
    let text = |name: &str| it[name].as_str().ok_or(Unreadable);
    let is_reached = flag("hit")?;
    let (is_goal, holds) = match (text("assert_type")?, flag("must_hit")?) {
        ("sometimes", _) => (true, is_reached && flag("condition")?),
        ("reachability", true) => (true, is_reached),
        ("always", true) if !is_reached => (true, false),
        ("always" | "reachability", false) if !is_reached => return Ok(None),
        ("reachability", false) => (false, false),
        ("always", _) => (false, flag("condition")?),
        _ => return Err(Unreadable),
    };
    let file = it["location"]["file"].as_str().unwrap_or_default().trim_start_matches("/trial/work/");
    let place = it["location"]["begin_line"]
        .as_u64()
        .filter(|_| !file.is_empty())
        .map(|line| format!("{file}:{line}"));
    let details = Some(&it["details"])
        .filter(|it| it.as_object().is_some_and(|all| !all.is_empty()))
        .map(Value::to_string);
    let details = place.into_iter().chain(details).collect::<Vec<_>>().join(" ");
    Ok(Some(Event::ProgramAsserted {
        message: printable(text("message")?).into(),
        is_goal,
        holds,
        details: printable(&shortened(&details, LONGEST_DETAILS)).into(),
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(kind: &str, must_hit: bool, hit: bool, condition: bool) -> Option<(bool, bool)> {
        let it = serde_json::json!({ "assert_type": kind, "must_hit": must_hit, "hit": hit, "condition": condition, "message": "m" });
        match event_of(&serde_json::json!({ "antithesis_assert": it }).to_string()).unwrap()? {
            Event::ProgramAsserted { is_goal, holds, .. } => Some((is_goal, holds)),
            _ => None,
        }
    }

    #[test]
    fn always_and_unreachable_can_fail_and_the_others_are_goals() {
        assert_eq!(read("always", true, true, false), Some((false, false)));
        assert_eq!(read("always", true, false, false), Some((true, false)));
        assert_eq!(read("always", false, false, false), None);
        assert_eq!(read("reachability", false, true, true), Some((false, false)));
        assert_eq!(read("reachability", true, true, true), Some((true, true)));
        assert_eq!(read("sometimes", true, false, false), Some((true, false)));
        assert_eq!(read("sometimes", true, true, true), Some((true, true)));
        assert_eq!(event_of(r#"{"antithesis_sdk": {}}"#), Ok(None));
    }

    #[test]
    fn numbers_that_json_lacks_are_quoted_outside_strings() {
        let line = r#"{"a \" NaN": NaN, "b": [-Infinity, "\\", Infinity]}"#;
        assert_eq!(with_quoted_numbers(line), r#"{"a \" NaN": "NaN", "b": ["-Infinity", "\\", "Infinity"]}"#);
    }
}
