//! Where a repro came from: the entry `origin` of a scenario file.

use std::collections::BTreeMap;

use super::Build;
use crate::scenario::Scenario;

/// The key of the scenario's hash in `origin.build`.
const SCENARIO: &str = "scenario";

/// The entries of `origin.build`: the program, and a hash of the scenario as it was run.
pub fn build_entries(build: &Build, scenario: &Scenario) -> BTreeMap<String, String> {
    let mut entries = build.entries();
    entries.insert(SCENARIO.into(), hash(scenario));
    entries.extend(super::machine::entries(scenario));
    entries
}

/// True if the scenario was changed since this program wrote its origin. Its trace then differs for a good reason.
pub fn was_changed(scenario: &Scenario) -> bool {
    let entries = scenario.origin.iter().map(|origin| &origin.build);
    entries.into_iter().any(|entries| {
        // Another build may write the same scenario in another way.
        let ours = Build::of_entries(entries).is_some_and(|build| build.is_this());
        ours && entries.get(SCENARIO).is_some_and(|known| *known != hash(scenario))
    })
}

/// A hash of everything that has an effect on the run.
fn hash(scenario: &Scenario) -> String {
    let name = String::new();
    let plain = Scenario { schema: None, name, about: None, origin: None, ..scenario.clone() };
    let text = serde_json::to_string(&plain).unwrap_or_default();
    blake3::hash(text.as_bytes()).to_hex()[..8].to_string()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::{file::Origin, values::Seed};

    #[test]
    fn a_change_is_noticed_unless_it_is_only_in_words() {
        let text = r#"{ "version": 1, "name": "it", "topology": { "controllers": 1, "brokers": 1 },
            "phases": { "chaos": "9s" }, "seed": "0x1" }"#;
        let mut it: Scenario = serde_json::from_str(text).expect("it is a scenario");
        assert!(!was_changed(&it), "it has no origin");
        let build = build_entries(&Build::this(), &it);
        it.origin = Some(Origin { build, ..Origin::default() });
        it.about = Some("In other words.".into());
        assert!(!was_changed(&it));
        it.seed = Some(Seed(2));
        assert!(was_changed(&it));
        let other = Build { binary: "0a1b2c3d".into(), ..Build::this() };
        it.origin = Some(Origin { build: build_entries(&other, &it), ..Origin::default() });
        it.seed = Some(Seed(3));
        assert!(!was_changed(&it), "another build may write it in another way");
    }
}
