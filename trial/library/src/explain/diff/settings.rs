//! Compares the settings of two scenarios.

use std::collections::BTreeSet;

use serde_json::Value;
use trial_sim::Scenario;

/// A setting that two scenarios do not have in common.
#[derive(Clone, Debug, PartialEq)]
pub struct SettingDifference {
    /// Its path, as `--set` takes it: `workload.1.consumer.config[max.poll.interval.ms]`.
    pub path: String,
    /// Its value in each scenario. `None` where it is not set.
    pub values: [Option<Value>; 2],
}

/// The settings that differ, in the order of their paths. What a file says about itself, such as its seed and its
/// origin, is no setting.
pub fn settings_apart(one: &Scenario, other: &Scenario) -> Vec<SettingDifference> {
    let plain = |scenario: &Scenario| {
        let scenario = Scenario { seed: None, schema: None, origin: None, ..scenario.clone() };
        serde_json::to_value(scenario).unwrap_or_default()
    };
    let mut found = Vec::new();
    collect("", &plain(one), &plain(other), &mut found);
    found
}

fn collect(path: &str, one: &Value, other: &Value, found: &mut Vec<SettingDifference>) {
    match (one, other) {
        _ if one == other => {}
        (Value::Object(a), Value::Object(b)) => {
            let keys: BTreeSet<&String> = a.keys().chain(b.keys()).collect();
            for key in keys {
                let value = |of: &serde_json::Map<String, Value>| of.get(key).cloned().unwrap_or_default();
                collect(&below(path, key), &value(a), &value(b), found);
            }
        }
        // One list is longer: the entries that both have are compared one by one.
        (Value::Array(a), Value::Array(b)) if [a, b].iter().all(|list| list.iter().all(Value::is_object)) => {
            for nth in 0..a.len().max(b.len()) {
                let value = |of: &Vec<Value>| of.get(nth).cloned().unwrap_or_default();
                collect(&below(path, &nth.to_string()), &value(a), &value(b), found);
            }
        }
        _ => {
            let values = [one, other].map(|value| (!value.is_null()).then(|| value.clone()));
            found.push(SettingDifference { path: path.into(), values });
        }
    }
}

fn below(path: &str, key: &str) -> String {
    match key {
        key if key.contains('.') => format!("{path}[{key}]"),
        key if path.is_empty() => key.into(),
        key => format!("{path}.{key}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario;

    fn scenario(changes: &[(&[&str], Value)]) -> Scenario {
        let text = include_str!("../../../../../scenarios/groups/eager-rebalance.scenario.json");
        let changes: Vec<scenario::Change> = changes
            .iter()
            .map(|(path, value)| scenario::Change {
                path: path.iter().map(|key| (*key).into()).collect(),
                value: value.clone(),
            })
            .collect();
        scenario::load(text, &changes).expect("the scenario is valid")
    }

    #[test]
    fn a_setting_has_the_path_that_set_takes() {
        let path = ["workload", "1", "consumer", "config", "max.poll.interval.ms"];
        let found = settings_apart(&scenario(&[]), &scenario(&[(&path, 7_000.into())]));
        let expected = SettingDifference {
            path: "workload.1.consumer.config[max.poll.interval.ms]".into(),
            values: [Some(6_000.into()), Some(7_000.into())],
        };
        assert_eq!(found, [expected]);
    }

    #[test]
    fn only_the_additional_fault_differs() {
        let faults = serde_json::to_value(&scenario(&[]).faults).expect("faults can be written as JSON");
        let mut more = faults.as_array().cloned().expect("it is a list");
        more.push(
            serde_json::json!({ "id": "late", "when": { "at": "9s" }, "do": { "crash": { "node": "c-1" } } }),
        );
        let found = settings_apart(&scenario(&[]), &scenario(&[(&["faults"], more.into())]));
        let paths: Vec<&str> = found.iter().map(|it| it.path.as_str()).collect();
        assert_eq!(paths, ["faults.1"]);
        assert!(found[0].values[0].is_none() && found[0].values[1].is_some());
    }
}
