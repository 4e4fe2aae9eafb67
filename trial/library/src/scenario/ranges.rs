//! Finds the ranges of times in a scenario's text, such as `"at": "20s..40s"`.

use serde_json::Value;
use trial_sim::scenario::ranges::TimeRange;

use super::values::Span;

/// The parts of a scenario whose times may be ranges.
const PARTS: [&str; 3] = ["faults", "workload", "second_cluster"];
/// Below these keys stand the user's own texts, or Kafka's settings.
const TEXTS: [&str; 15] = [
    "run", "env", "headers", "name", "id", "topic", "topics", "group", "instance", "user", "pattern",
    "topology", "input", "body", "prepare",
];

/// Writes the entries of `ranges` back into their places, so that `--set` can change them.
pub(super) fn spell_out(root: &mut Value) {
    let Some(Ok(ranges)) = root.get("ranges").map(super::part_from_json::<Vec<TimeRange>>) else {
        return;
    };
    if ranges.iter().all(|it| root.pointer(&it.pointer()).is_some()) {
        root.as_object_mut().map(|all| all.remove("ranges"));
        for range in ranges {
            root.pointer_mut(&range.pointer())
                .into_iter()
                .for_each(|place| *place = format!("{}..{}", range.from, range.to).into());
        }
    }
}

/// Replaces each range by its shortest time, and returns the ranges.
pub(super) fn take(root: &mut Value) -> Vec<TimeRange> {
    let mut found = Vec::new();
    for part in PARTS {
        root.get_mut(part).into_iter().for_each(|value| take_below(value, part, &mut found));
    }
    found
}

fn take_below(value: &mut Value, path: &str, found: &mut Vec<TimeRange>) {
    match value {
        Value::String(text) => {
            let ends = text.split_once("..").map(|(from, to)| (from.parse::<Span>(), to.parse::<Span>()));
            if let Some((Ok(from), Ok(to))) = ends {
                found.push(TimeRange { path: path.into(), from, to });
                *text = from.to_string();
            }
        }
        Value::Array(list) => {
            list.iter_mut().enumerate().for_each(|(nth, it)| take_below(it, &format!("{path}.{nth}"), found))
        }
        Value::Object(map) => {
            for (key, it) in
                map.iter_mut().filter(|(key, _)| !TEXTS.contains(&key.as_str()) && !key.ends_with("config"))
            {
                take_below(it, &format!("{path}.{key}"), found);
            }
        }
        _ => {}
    }
}
