//! Does a committed offset expire only when it may? (`WB-OffsetExpiry`)
//!
//! Kafka's documentation of `offsets.retention.minutes`: an offset is "expired and discarded when 1) this retention period has
//! elapsed after the consumer group loses all its consumers (i.e. becomes empty); 2) this retention period has elapsed since
//! the last time an offset is committed for the partition and the group is no longer subscribed to the corresponding topic."

use std::time::Duration;

use trial_model::event::{Event, EventKind, ForgetReason, GroupState};

use super::{Check, Finding, Found, Hears, Label, Name, Scene, Violation, declare};

declare! {
    safety(only_unused_offsets_expire, "WB-OffsetExpiry").about_groups();
    about "A committed offset does not expire while its group reads the partition, nor before offsets.retention.minutes have passed since a member committed it (KIP-211).";
    judged_by Check: OnlyUnusedOffsetsExpire;
    leads_to [];
    finds UsedOffsetExpires "the offset of {group} in {partition} expires while the group reads there"
        as ExpiredUsedOffset but "only old, unused offsets expire";
    finds YoungOffsetExpires "the offset of {group} in {partition} expires before its retention is over"
        as ExpiredUsedOffset but "only old, unused offsets expire";
}

/// Wall clocks count whole milliseconds.
const ROUNDING: Duration = Duration::from_millis(2);

struct OnlyUnusedOffsetsExpire;

impl Check for OnlyUnusedOffsetsExpire {
    fn hears(&self) -> Hears {
        Hears { before: &[EventKind::OffsetForgotten], ..Hears::default() }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Event::OffsetForgotten { group: id, partition, why: ForgetReason::Expired } = event else {
            return;
        };
        let groups = &scene.cluster.groups;
        let Some(group) = groups.group(id).filter(|it| it.coordinator.2 == scene.node) else { return };

        let is_empty = group.unseen_state == Some((scene.node, GroupState::Empty));
        let reader = groups.holders(id, *partition).find(|it| {
            !is_empty
                && group.state == GroupState::Stable
                && it.generation == group.generation
                && group.members.contains(&it.member)
        });
        let last = group
            .progress_in(*partition)
            .and_then(|it| it.commits.iter().rfind(|it| it.told && it.by.is_some()));
        let patience = &scene.setup.patience;
        let young =
            last.filter(|it| scene.at.since(it.at) + patience.clocks + ROUNDING < patience.offsets_retention);
        let (finding, when) = match (reader, young) {
            (Some(_), _) => (Finding::UsedOffsetExpires, "while the group reads there"),
            (None, Some(_)) => (Finding::YoungOffsetExpires, "before its retention is over"),
            (None, None) => return,
        };
        let excuse = scene.excuse(|scene| scene.excuses_group(id) || scene.is_ambiguous(partition.topic));
        found.report_unless(excuse, INFO.name, |n| {
            let committed = last.map_or("by no member".into(), |it| format!("@{} at {}s", it.offset, it.at));
            Violation::new(
                finding,
                format!("the offset of group {id} in {} expires {when}", Name(n, *partition)),
            )
            .in_partition(*partition)
            .by(scene.node)
            .of_group(id)
            .line(Label::Committed, committed)
            .line(Label::Group, format!("{}, {} members", group.state, group.members.len()))
        });
    }
}

#[cfg(test)]
mod tests {
    use trial_model::event::BrokerState;

    use super::*;
    use crate::testing::*;

    /// The offset expires so many seconds after its commit. It may after 60.
    fn expires(seconds: u64, is_empty: bool, restarts: bool) -> u64 {
        let mut bench =
            Bench::with(INFO.name, |setup| setup.patience.offsets_retention = Duration::from_secs(60))
                .begun();
        bench.coordinates(1, 4);
        bench.say(
            b(1),
            Event::MemberAdded { group: GROUP.into(), member: member(C1), instance: None, node: C1 },
        );
        bench.group(1, 4, GroupState::Stable, 5, &[C1]).owns(C1, 5, &[P]);
        bench.commit_sent(C1, 3).accepts(1, 4, C1, 5, 3).commit_acked(C1, 3);
        if restarts {
            bench.crash(b(1)).start(b(1));
            bench.say(b(1), Event::BrokerStateChanged { state: BrokerState::Starting });
            bench.coordinates(1, 4).group(1, 4, GroupState::Stable, 5, &[C1]);
        }
        if is_empty {
            bench.group(1, 4, GroupState::Empty, 6, &[]);
        }
        let why = ForgetReason::Expired;
        bench
            .wait(seconds)
            .say(b(1), Event::OffsetForgotten { group: GROUP.into(), partition: P, why })
            .fired()
    }

    #[test]
    fn an_offset_expires_only_when_it_is_old_and_unused() {
        for restarts in [false, true] {
            let cases = [(61, true), (30, true), (61, false)];
            let fired = cases.map(|(seconds, is_empty)| expires(seconds, is_empty, restarts));
            assert_eq!(fired, [0, 1, 1], "restarts: {restarts}");
        }
    }
}
