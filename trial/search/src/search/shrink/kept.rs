//! The parts of a scenario that shrinking must not change (`--keep`).

use serde_json::Value;
use trial_model::printable::printable;
use trial_sim::scenario::aliases::other_name;

/// Paths into a scenario with the values that must stay there.
#[derive(Clone, Debug, Default)]
pub struct KeptParts(Vec<(Vec<String>, Value)>);

impl KeptParts {
    /// Looks up `paths` in a scenario. Each path is a list of keys, positions, and names of faults, topics
    /// and clients.
    ///
    /// A position is replaced by the name of the element there, so that it still means the same element when
    /// an earlier one is removed. Fails if a path leads nowhere.
    pub fn new(scenario: &Value, paths: &[Vec<String>]) -> Result<KeptParts, String> {
        let mut kept = Vec::new();
        for path in paths {
            let mut at = scenario;
            let mut named = Vec::new();
            for (nth, step) in path.iter().enumerate() {
                // The scenario has the standard names of keys.
                let step = other_name(&named, step).filter(|other| at.get(other).is_some()).unwrap_or(step);
                let Some(next) = child(at, step) else {
                    let shown = path[..=nth].join(".");
                    return Err(format!("there is nothing at `{}` to keep", printable(&shown)));
                };
                named.push(match at {
                    Value::Array(_) => identity(next).unwrap_or(step).to_string(),
                    _ => step.to_string(),
                });
                at = next;
            }
            kept.push((named, at.clone()));
        }
        Ok(KeptParts(kept))
    }

    /// Whether `scenario` still has the same values at all paths.
    pub fn is_unchanged_in(&self, scenario: &Value) -> bool {
        self.0.iter().all(|(path, value)| {
            path.iter().try_fold(scenario, |at, step| child(at, step)).is_some_and(|found| found == value)
        })
    }
}

/// The value one step below `at`.
fn child<'a>(at: &'a Value, step: &str) -> Option<&'a Value> {
    match at {
        Value::Object(map) => map.get(step),
        Value::Array(list) => list
            .iter()
            .find(|it| identity(it) == Some(step))
            .or_else(|| list.get(step.parse::<usize>().ok()?)),
        _ => None,
    }
}

/// The name of a list element: the id of a fault, or the name of a topic or client.
fn identity(it: &Value) -> Option<&str> {
    let map = it.as_object()?;
    if let Some(own) = map.get("id").or_else(|| map.get("name")) {
        return own.as_str();
    }
    match map.values().next() {
        Some(only) if map.len() == 1 => only.get("name")?.as_str(),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn path(text: &str) -> Vec<String> {
        text.split('.').map(str::to_string).collect()
    }

    #[test]
    fn a_kept_part_may_move_but_not_change() {
        let before = json!({ "faults": [{ "id": "a", "for": "1s" }, { "id": "b", "for": "2s" }],
            "workload": [{ "producer": { "name": "p", "rate": "9/s" } }] });
        for text in ["faults.1", "faults.b", "faults.b.for"] {
            let kept =
                KeptParts::new(&before, &[path(text)]).expect("the path leads to a part of the scenario");
            assert!(kept.is_unchanged_in(&json!({ "faults": [{ "id": "b", "for": "2s" }] })), "{text}");
            assert!(!kept.is_unchanged_in(&json!({ "faults": [{ "id": "b", "for": "1s" }] })), "{text}");
            assert!(!kept.is_unchanged_in(&json!({ "faults": [{ "id": "a", "for": "1s" }] })), "{text}");
        }
        let kept = KeptParts::new(&before, &[path("workload.p.producer.rate")])
            .expect("the path leads to a part of the scenario");
        assert!(kept.is_unchanged_in(&before));
        assert!(!kept.is_unchanged_in(&json!({ "workload": [] })));
    }

    #[test]
    fn a_path_that_leads_nowhere_is_refused() {
        let why = KeptParts::new(&json!({ "faults": [] }), &[path("faults.3.for")])
            .expect_err("a path that leads to no part is refused");
        assert_eq!(why, "there is nothing at `faults.3` to keep");
    }
}
