//! Which checks fail because another one has failed?
//!
//! For example, when an acknowledged record is lost, another record takes its offset. Each check names its direct
//! consequences in its `leads_to`. Expectations of scenarios, explanations and buckets all ask this one relation.

use std::collections::BTreeSet;

use super::scene::{CheckInfo, Kind};
use crate::check::{CATALOGUE, CHECKS, Finding};

/// The checks of `catalogue` that may fail because those in `broken` do, without `broken` itself.
///
/// The catalogue lists liveness checks in causal order. If one fails, the liveness checks after it may fail because of
/// it, and acknowledged records may stay unread.
pub fn consequences_of(broken: &[&str], catalogue: &'static [CheckInfo]) -> BTreeSet<&'static str> {
    let mut found: BTreeSet<&'static str> = BTreeSet::new();
    let mut next: Vec<&str> = broken.to_vec();
    while let Some(name) = next.pop() {
        let mut effects =
            CHECKS.iter().find(|it| it.info.name == name).map_or(Vec::new(), |it| it.leads_to.to_vec());
        let mut liveness = catalogue.iter().filter(|info| info.kind == Kind::Liveness).map(|info| info.name);
        if liveness.any(|liveness| liveness == name) {
            effects.extend(liveness.chain([Finding::AckedRecordUnread.check()]));
        }
        effects.retain(|effect| !found.contains(effect));
        found.extend(&effects);
        next.extend(effects.iter().map(|effect| &**effect));
    }
    found.retain(|name| !broken.iter().any(|known| known == name));
    found
}

/// Whether `later` is the check `earlier`, or may fail because of it.
pub fn leads_to(earlier: &str, later: &str) -> bool {
    earlier == later || consequences_of(&[earlier], CATALOGUE).contains(later)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lost_record_leaves_its_offset_to_another() {
        let found = consequences_of(&["candidates_have_all_committed"], CATALOGUE);
        assert!(found.contains("acked_offset_holds_the_record") && !found.contains("generations_only_grow"));
        assert!(!found.contains("candidates_have_all_committed"));
    }

    #[test]
    fn nothing_works_without_a_leader_but_the_leader_does_not_depend_on_readers() {
        assert!(leads_to("partitions_have_leaders", "writes_complete"));
        assert!(!leads_to("writes_complete", "partitions_have_leaders"));
    }
}
