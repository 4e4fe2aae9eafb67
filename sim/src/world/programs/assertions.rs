//! Reads the lines that Antithesis' SDKs write to the file in `ANTITHESIS_SDK_LOCAL_OUTPUT`.

use serde_json::Value;
use trial_model::{event::Event, printable::printable};

/// The event of a line. `None` for lines that are no assertions, and for those that only announce an `always`.
pub fn event_of(line: &str) -> Option<Event> {
    let line: Value = serde_json::from_str(line).ok()?;
    let it = line.get("antithesis_assert")?;
    let (is_reached, is_true) = (it["hit"].as_bool()?, it["condition"].as_bool().unwrap_or(false));
    let (is_goal, holds) = match (it["assert_type"].as_str()?, it["must_hit"].as_bool()?) {
        ("sometimes", _) => (true, is_reached && is_true),
        ("reachability", true) => (true, is_reached),
        _ if !is_reached => return None,
        ("reachability", false) => (false, false),
        _ => (false, is_true),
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
    Some(Event::ProgramAsserted {
        message: printable(it["message"].as_str()?).into(),
        is_goal,
        holds,
        details: printable(&details).into(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(kind: &str, must_hit: bool, hit: bool, condition: bool) -> Option<(bool, bool)> {
        let it = serde_json::json!({ "assert_type": kind, "must_hit": must_hit, "hit": hit, "condition": condition, "message": "m" });
        match event_of(&serde_json::json!({ "antithesis_assert": it }).to_string())? {
            Event::ProgramAsserted { is_goal, holds, .. } => Some((is_goal, holds)),
            _ => None,
        }
    }

    #[test]
    fn always_and_unreachable_can_fail_and_the_others_are_goals() {
        assert_eq!(read("always", true, true, false), Some((false, false)));
        assert_eq!(read("always", true, false, false), None);
        assert_eq!(read("reachability", false, true, true), Some((false, false)));
        assert_eq!(read("reachability", true, true, true), Some((true, true)));
        assert_eq!(read("sometimes", true, false, false), Some((true, false)));
        assert_eq!(read("sometimes", true, true, true), Some((true, true)));
        assert_eq!(event_of(r#"{"antithesis_sdk": {}}"#), None);
    }
}
