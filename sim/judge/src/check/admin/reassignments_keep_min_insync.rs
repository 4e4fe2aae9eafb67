//! Does a reassignment leave enough replicas in sync? (`WB-Move`)

use trial_model::event::{Event, EventKind};

use super::{Check, Coordination, Finding, Found, Hears, Label, Name, Scene, Violation, declare};

declare! {
    safety(reassignments_keep_min_insync, "WB-Move").only_under(Coordination::KRaft);
    about "The end of a reassignment never takes the ISR below min.insync.replicas, unless it was that small before or fewer replicas are wanted.";
    judged_by Check: ReassignmentsKeepMinInsync;
    leads_to [];
    relies_on OwnTopic;
    finds MoveShrinksIsr "a reassignment takes the ISR of {partition} below min.insync.replicas"
        as EndedMoveEarly at [ReplicasMoved] but "replicas that stay are not in sync";
}

struct ReassignmentsKeepMinInsync;

impl Check for ReassignmentsKeepMinInsync {
    fn hears(&self) -> Hears {
        use EventKind::{IsrExpanded, IsrShrunk, LeaderElected, PartitionChanged};
        Hears { before: &[LeaderElected, IsrShrunk, IsrExpanded, PartitionChanged], ..Hears::default() }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let (at, state) = match event {
            Event::LeaderElected { at, state, .. }
            | Event::IsrShrunk { at, state, .. }
            | Event::IsrExpanded { at, state, .. }
            | Event::PartitionChanged { at, state, .. } => (*at, state),
            _ => return,
        };
        let partition = event.partition().and_then(|id| scene.cluster.partition(id));
        let Some(partition) = partition.filter(|_| scene.cluster.is_news(scene.node, at)) else { return };
        let Some(before) = &partition.truth else { return };
        let adding = partition.moving.as_ref().map(|it| it.adding.clone()).unwrap_or_default();
        if before.replicas.iter().all(|it| state.replicas.contains(it)) {
            return;
        }
        let least = partition.rules.min_insync.min(state.replicas.len()).min(before.isr.minus(&adding).len());
        if state.isr.len() >= least {
            return;
        }
        found.report(INFO.name, |n| {
            let what = format!(
                "a reassignment takes the ISR of {} below min.insync.replicas",
                Name(n, partition.id)
            );
            Violation::new(Finding::MoveShrinksIsr, what)
                .in_partition(partition.id)
                .line(Label::Before, before.isr.to_string())
                .line(Label::After, state.isr.to_string())
                .line(Label::AskedFor, format!("min.insync.replicas={}", partition.rules.min_insync))
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::*;

    #[test]
    fn a_replica_goes_only_if_enough_stay_in_sync() {
        let fired = |isr: &[u32]| {
            let mut bench =
                Bench::with(INFO.name, |setup| setup.topics.iter_mut().for_each(|it| it.1.min_insync = 2))
                    .begun();
            let mut state = Box::new(bench.shrink(1, 0, &[1, 3]).moves(&[], &[3]).state(Some(1), 0, isr));
            state.replicas.pop();
            let at = bench.next_record();
            bench.say(c(1), Event::PartitionChanged { partition: P, state, at, active: true }).fired()
        };
        assert_eq!((fired(&[1]), fired(&[1, 2])), (1, 0));
    }
}
