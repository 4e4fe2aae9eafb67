//! Is a static member fenced only if another process replaced it? (`WB-Static`)

use trial_model::event::{Event, EventKind, MembershipEnd};

use super::{Check, Finding, Found, Hears, Label, Name, Scene, Violation, declare};

declare! {
    safety(fenced_members_were_replaced, "WB-Static").about_groups();
    about "A static member receives FENCED_INSTANCE_ID only if another process joined with its group.instance.id (KIP-345).";
    judged_by Check: FencedMembersWereReplaced;
    leads_to [];
    finds FencedByItself "{node} is fenced by its own former process" ["member" "wrong"];
}

struct FencedMembersWereReplaced;

impl Check for FencedMembersWereReplaced {
    fn hears(&self) -> Hears {
        Hears { after: &[EventKind::MembershipLost], ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Event::MembershipLost { group: id, member, why: MembershipEnd::InstanceFenced, .. } = event
        else {
            return;
        };
        let Some(group) = scene.cluster.groups.group(id) else { return };
        // A member that follows KIP-848 also ends for UNRELEASED_INSTANCE_ID: a process that was fenced, and that joins again
        // before its session has expired, gets it for its own former membership. Its group may be a classic one by now.
        let member_info = scene.setup.client(scene.node).and_then(|client| client.member.as_ref());
        if group.is_modern() || member_info.is_some_and(|it| it.modern) {
            return;
        }
        let Some(instance) = group.instances.iter().rev().find(|it| it.member == *member) else { return };
        // The member may have joined at a coordinator that crashed or was replaced before it wrote the member to the
        // log.
        if !group.written.contains(member) {
            return;
        }
        let newest = group.instances.iter().rev().find(|it| it.name == instance.name);
        if newest.is_none_or(|newest| newest.member != *member) {
            return;
        }
        let node = scene.node;
        // A coordinator that was replaced before the member joined knows only the member's former process.

        let excuse =
            scene.excuse(|scene| scene.excuses_group(id) || scene.mistakes_instance(group, instance));
        found.report_unless(excuse, INFO.name, |n| {
            Violation::new(
                Finding::FencedByItself,
                format!("{} is fenced although no other process replaced it", Name(n, node)),
            )
            .by(node)
            .of_group(id)
            .line(Label::Member, format!("{member}, as {} in {id}", instance.name))
            .line(Label::Wrong, format!("no other process has joined as {} since", instance.name))
        });
    }
}

#[cfg(test)]
mod tests {
    use trial_model::event::{Event, MembershipEnd};

    use super::INFO;
    use crate::testing::*;

    fn fenced(bench: &mut Bench) {
        let (group, why) = (GROUP.into(), MembershipEnd::InstanceFenced);
        bench.say(C1, Event::MembershipLost { group, member: member(C1), generation: 1, why });
    }

    fn stable(bench: &mut Bench) {
        bench.coordinates(1, 4).group(1, 4, trial_model::event::GroupState::Stable, 1, &[C1]);
    }

    fn added(bench: &mut Bench, node: trial_model::units::NodeId) {
        let (group, member, instance) = (GROUP.into(), member(node), Some("till-1".into()));
        bench.say(b(1), Event::MemberAdded { group, member, instance, node });
    }

    #[test]
    fn fencing_without_a_replacement_is_reported() {
        let mut bench = Bench::of(INFO.name);
        added(&mut bench, C9);
        added(&mut bench, C1);
        fenced(&mut bench);
        assert_eq!(bench.fired(), 0, "the member was never written to the log");
        stable(&mut bench);
        fenced(&mut bench);
        assert_eq!(bench.fired(), 1);
    }

    /// The group may be a classic one by now, while a former coordinator still knows the member by KIP-848.
    #[test]
    fn a_member_that_follows_kip_848_may_be_fenced_by_its_own_former_membership() {
        for (modern, fired) in [(true, 0), (false, 1)] {
            let mut bench = Bench::with(INFO.name, |setup| {
                let members = setup.clients.iter_mut().filter_map(|client| client.member.as_mut());
                members.for_each(|it| it.modern = modern);
            });
            added(&mut bench, C1);
            stable(&mut bench);
            fenced(&mut bench);
            assert_eq!(bench.fired(), fired, "modern: {modern}");
        }
    }

    #[test]
    fn fencing_a_replaced_member_passes() {
        let mut bench = Bench::of(INFO.name);
        added(&mut bench, C1);
        stable(&mut bench);
        added(&mut bench, C9);
        fenced(&mut bench);
        assert_eq!(bench.fired(), 0);
    }
}
