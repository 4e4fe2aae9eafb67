//! Does a group have one coordinator at a time? (`WB-OneCoord`)

use trial_model::event::{Event, EventKind};

use super::{Check, Finding, Found, Hears, Label, Name, Scene, Violation, declare};

declare! {
    safety(one_coordinator_per_group, "WB-OneCoord").about_groups();
    about "In a leader epoch only one broker coordinates the groups of a partition, and only after it has loaded their log.";
    judged_by Check: OneCoordinatorPerGroup;
    leads_to [coordinator_state_matches_log one_owner_per_partition];
    finds TwoCoordinators "two brokers look after the groups of {partition} in epoch" ["first" "second"];
    finds CommitAtForeignCoordinator "{node} takes a commit of {group}, which it does not look after" ["log"];
}

struct OneCoordinatorPerGroup;

impl Check for OneCoordinatorPerGroup {
    fn hears(&self) -> Hears {
        Hears { before: &[EventKind::CoordinatorLoaded, EventKind::OffsetAccepted], ..Hears::default() }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let hosted = &scene.cluster.groups.hosted;
        let node = scene.node;
        match event {
            Event::CoordinatorLoaded { partition, epoch, .. } => {
                let other = hosted
                    .iter()
                    .find(|it| it.partition == *partition && it.epoch == *epoch && it.node != node);
                let Some(other) = other.copied() else { return };
                found.report(INFO.name, |n| {
                    Violation::new(
                        Finding::TwoCoordinators,
                        format!(
                            "two brokers coordinate the groups of {} in epoch {epoch}",
                            Name(n, *partition)
                        ),
                    )
                    .in_partition(*partition)
                    .line(Label::First, Name(n, other.node).to_string())
                    .line(Label::Second, Name(n, node).to_string())
                });
            }
            Event::OffsetAccepted { group, by, coordinator, .. } => {
                let serves = |it: &&crate::state::groups::CoordinatorState| {
                    it.partition == *by && it.epoch == *coordinator && it.node == node && it.until.is_none()
                };
                if hosted.iter().any(|it| serves(&it)) {
                    return;
                }
                found.report(INFO.name, |n| {
                    Violation::new(
                        Finding::CommitAtForeignCoordinator,
                        format!(
                            "{} accepts an offset commit of group {group}, which it does not coordinate",
                            Name(n, node)
                        ),
                    )
                    .in_partition(*by)
                    .by(node)
                    .of_group(group)
                    .line(Label::Log, format!("{} epoch {coordinator}", Name(n, *by)))
                });
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::INFO;
    use crate::testing::*;

    #[test]
    fn two_coordinators_in_one_epoch_are_reported() {
        let mut bench = Bench::of(INFO.name);
        bench.coordinates(1, 4).coordinates(2, 4);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn a_commit_at_a_broker_that_does_not_coordinate_is_reported() {
        let mut bench = Bench::of(INFO.name);
        bench.accepts(1, 4, C1, 1, 10);
        assert_eq!(bench.fired(), 1);
        bench.coordinates(1, 4).accepts(1, 4, C1, 1, 10);
        assert_eq!(bench.fired(), 1);
        bench.uncoordinates(1, 4).coordinates(2, 5).accepts(2, 5, C1, 1, 10);
        assert_eq!(bench.fired(), 1);
        bench.accepts(1, 4, C1, 1, 11);
        assert_eq!(bench.fired(), 2);
    }
}
