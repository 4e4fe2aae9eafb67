//! A set of areas, and how `summary.json` writes it.

use std::{collections::BTreeMap, fmt};

use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error};
use trial_model::museum::Museum;

use super::{Area, groups};

/// A set of areas. In JSON, each is a key with the value `true`.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub struct Areas(u64);

impl Areas {
    /// This set with one more area.
    #[must_use]
    pub fn with(self, area: &Area) -> Areas {
        Areas(self.0 | bit(area))
    }

    /// Whether an area is in the set.
    pub fn has(self, area: &Area) -> bool {
        self.0 & bit(area) != 0
    }

    /// The areas in the order of [`Area::ALL`].
    pub fn iter(self) -> impl Iterator<Item = &'static Area> {
        Area::ALL.iter().copied().filter(move |area| self.has(area))
    }

    /// This set with the areas that a planted bug needs, once for each different need. Never empty.
    pub fn for_each_need(self, planted: Museum) -> Vec<Areas> {
        let mut all = Vec::new();
        for bug in planted.bugs().map(|bug| Museum::CLOSED.with(bug)) {
            let needed = Area::ALL.iter().copied().filter(|area| (area.is_needed)(bug));
            let areas = needed.fold(self, Areas::with);
            if !all.contains(&areas) {
                all.push(areas);
            }
        }
        if all.is_empty() { vec![self] } else { all }
    }
}

fn bit(area: &Area) -> u64 {
    1 << Area::ALL.iter().position(|it| it.name == area.name).expect("every area has a row")
}

impl<'a> FromIterator<&'a Area> for Areas {
    fn from_iter<I: IntoIterator<Item = &'a Area>>(areas: I) -> Areas {
        areas.into_iter().fold(Areas::default(), Areas::with)
    }
}

impl fmt::Debug for Areas {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.iter().map(|area| area.name)).finish()
    }
}

impl Serialize for Areas {
    fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        // Format 2 of `summary.json` has `groups` also if it is false.
        s.collect_map(self.with(&groups::AREA).iter().map(|area| (area.name, self.has(area))))
    }
}

/// Refuses a key that names no area.
impl<'de> Deserialize<'de> for Areas {
    fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Areas, D::Error> {
        let mut areas = Areas::default();
        for (name, value) in BTreeMap::<String, serde_json::Value>::deserialize(d)? {
            let area =
                Area::named(&name).ok_or_else(|| D::Error::custom(format!("unknown field `{name}`")))?;
            if bool::deserialize(value).map_err(D::Error::custom)? {
                areas = areas.with(area);
            }
        }
        Ok(areas)
    }
}

#[cfg(test)]
mod tests {
    use trial_model::museum::Bug;

    use super::*;

    fn areas(names: &str) -> Areas {
        names.split_whitespace().map(|name| Area::named(name).expect("it is an area")).collect()
    }

    #[test]
    fn each_need_of_the_planted_bugs_has_one_turn() {
        let asked = areas("racks");
        assert_eq!(asked.for_each_need(Museum::CLOSED), [asked]);
        let bugs = [Bug::TruncateToLocalHw, Bug::HwGoesBack, Bug::DiffWithoutTrunc];
        let turns = asked.for_each_need(bugs.into_iter().fold(Museum::CLOSED, Museum::with));
        assert_eq!(turns, [asked, areas("racks zookeeper")]);
        for (bug, needs) in [
            (Bug::RejoinNotRetried, "racks groups"),
            (Bug::WaitingMemberExpires, "racks groups"),
            (Bug::MirrorGuessesOffsets, "racks groups mirror"),
        ] {
            assert_eq!(asked.for_each_need(Museum::CLOSED.with(bug)), [areas(needs)]);
        }
    }

    #[test]
    fn a_summary_has_a_key_for_each_area() {
        let text = r#"{"groups":false,"quotas":true,"mirror":true}"#;
        assert_eq!(serde_json::to_string(&areas("mirror quotas")).expect("a set is JSON"), text);
        assert_eq!(serde_json::from_str::<Areas>(text).ok(), Some(areas("mirror quotas")));
        let unknown = serde_json::from_str::<Areas>(r#"{"tides":true}"#).expect_err("there is no such area");
        assert!(unknown.to_string().contains("unknown field `tides`"), "{unknown}");
    }
}
