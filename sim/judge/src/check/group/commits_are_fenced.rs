//! Does a coordinator accept offset commits of current members only? (`WB-CommitFence`)

use trial_model::{
    event::{Event, EventKind, GroupState},
    units::{MemberId, TopicPartition},
};

use super::{Check, Finding, Found, Hears, Label, Name, Scene, Violation, declare};
use crate::state::groups::Group;

declare! {
    safety(commits_are_fenced, "WB-CommitFence").about_groups();
    about "While a group has members, its coordinator accepts offset commits of these members only, in the current generation or in their own member epoch.";
    judged_by Check: CommitsAreFenced;
    leads_to [committed_offsets_never_go_back groups_process_every_record];
    finds CommitNotFenced "{node} takes a commit of {group} from who may not commit" ["commit" "wrong"];
}

struct CommitsAreFenced;

impl Check for CommitsAreFenced {
    fn hears(&self) -> Hears {
        Hears { before: &[EventKind::OffsetAccepted], ..Hears::default() }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Event::OffsetAccepted {
            group: id, partition, member, generation, offset, by, coordinator, ..
        } = event
        else {
            return;
        };
        let Some(group) = scene.cluster.groups.group(id) else { return };
        if group.coordinator != (*by, *coordinator, scene.node) {
            // This coordinator has reported no state of the group yet: the group has no members. Or a newer coordinator
            // has reported the group: its members say nothing about this one.
            return;
        }
        // While the group is empty, any client may commit without a generation, even a former member.
        let why = if *generation < 0 {
            (!group.members.is_empty()).then(|| format!("the group has {} members", group.members.len()))
        } else if group.is_modern() {
            why_not(group, member, *generation, *partition)
        } else if *generation != group.generation {
            Some(format!("the group is in generation {}", group.generation))
        } else if !group.members.contains(member) {
            Some("the group has no such member".into())
        } else if group.state == GroupState::CompletingRebalance {
            Some("the partitions of this generation are not assigned yet".into())
        } else {
            None
        };
        let Some(why) = why else { return };
        let node = scene.node;
        found.report(INFO.name, |n| {
            let who =
                if member.is_empty() { "a client without a member id".into() } else { member.to_string() };
            Violation::new(
                Finding::CommitNotFenced,
                format!(
                    "{} accepts an offset commit of group {id} from a client that may not commit",
                    Name(n, node)
                ),
            )
            .in_partition(*partition)
            .by(node)
            .of_group(id)
            .of_record(*offset)
            .line(
                Label::Commit,
                format!("@{offset} of {} by {who}, generation {generation}", Name(n, *partition)),
            )
            .line(Label::Wrong, why)
        });
    }
}

/// Why a member of a KIP-848 group may not commit in this member epoch; `None` if it may. A member may commit in its
/// current epoch, and in an older one in which it already owned the partition (KIP-1251).
fn why_not(group: &Group, member: &MemberId, epoch: i32, partition: TopicPartition) -> Option<String> {
    let Some(standing) = group.standing(member) else { return Some("the group has no such member".into()) };
    let since = standing.held.iter().find(|(held, _)| *held == partition).map(|(_, since)| *since);
    let allowed =
        epoch == standing.epoch || (epoch < standing.epoch && since.is_some_and(|since| since <= epoch));
    (!allowed).then(|| match since {
        Some(since) => {
            format!("the member is in epoch {} and owns the partition since epoch {since}", standing.epoch)
        }
        None => format!("the member is in epoch {} and does not own the partition", standing.epoch),
    })
}

#[cfg(test)]
mod tests {
    use trial_model::event::GroupState;

    use super::INFO;
    use crate::testing::*;

    #[test]
    fn a_commit_of_an_old_generation_is_reported() {
        let mut bench = Bench::of(INFO.name);
        bench.coordinates(1, 4).group(1, 4, GroupState::Stable, 5, &[C1]);
        bench.accepts(1, 4, C1, 5, 10);
        assert_eq!(bench.fired(), 0);
        bench.accepts(1, 4, C1, 4, 9);
        assert_eq!(bench.fired(), 1);
        bench.accepts(1, 4, C9, 5, 9);
        assert_eq!(bench.fired(), 2);
    }

    #[test]
    fn a_kip_848_member_commits_in_its_own_epoch() {
        let mut bench = Bench::of(INFO.name);
        bench.coordinates(1, 4).reconciles(1, 4, C1, 5, &[(P, 3)]).reconciles(1, 4, C9, 7, &[]);
        bench.group(1, 4, GroupState::Reconciling, 7, &[C1, C9]);
        bench.accepts(1, 4, C1, 5, 10).accepts(1, 4, C1, 3, 10).accepts(1, 4, C9, 7, 10);
        assert_eq!(bench.fired(), 0);
        bench.accepts(1, 4, C1, 2, 10);
        assert_eq!(
            bench.fired(),
            1,
            "a member that did not own the partition in that epoch must be reported"
        );
        bench.accepts(1, 4, C1, 7, 10);
        assert_eq!(bench.fired(), 2, "that is another member's epoch");
        bench.accepts(1, 4, C9, 6, 10);
        assert_eq!(bench.fired(), 3, "a member that does not own the partition must be reported");
    }

    #[test]
    fn during_a_rebalance_the_last_generation_may_still_commit() {
        let mut bench = Bench::of(INFO.name);
        bench.coordinates(1, 4).group(1, 4, GroupState::PreparingRebalance, 5, &[C1]);
        bench.accepts(1, 4, C1, 5, 10);
        assert_eq!(bench.fired(), 0);
        bench.group(1, 4, GroupState::CompletingRebalance, 6, &[C1]).accepts(1, 4, C1, 6, 11);
        assert_eq!(bench.fired(), 1);
    }
}
