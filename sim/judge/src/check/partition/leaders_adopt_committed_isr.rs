//! Does a leader adopt the ISR that the controller has committed? (`WB-IsrAdopted`)

use trial_model::{
    event::{Event, EventKind},
    units::{NodeSet, PartitionEpoch, TopicPartition},
};

use super::{Check, Cited, Coordination, Finding, Found, Hears, Name, Scene, Violation, declare};
use crate::state::Lookup;

declare! {
    safety(leaders_adopt_committed_isr, "WB-IsrAdopted").only_under(Coordination::KRaft).early();
    about "A leader adopts an ISR only together with the partition epoch under which the controller has committed it (KIP-497).";
    judged_by Check: LeadersAdoptCommittedIsr::default();
    leads_to [maximal_isr_covers_isr isr_is_full];
    relies_on OwnTopic;
    finds AdoptedOtherIsr "{node} adopts another ISR of {partition} than was committed" as AdoptedOtherIsr;
    finds KeptOldPartitionEpoch "{node} adopts an ISR of {partition} with an old partition epoch"
        as KeptOldPartitionEpoch;
}

#[derive(Default)]
struct LeadersAdoptCommittedIsr {
    committed: Lookup<(TopicPartition, PartitionEpoch), NodeSet>,
}

impl Check for LeadersAdoptCommittedIsr {
    fn hears(&self) -> Hears {
        use EventKind::*;
        Hears {
            after: &[IsrAdopted, LeaderElected, IsrShrunk, IsrExpanded, PartitionChanged],
            ..Hears::default()
        }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Some(id) = event.partition() else { return };
        let Some(truth) = scene.cluster.partition(id).and_then(|it| it.truth.as_ref()) else { return };
        let Event::IsrAdopted { epoch, partition_epoch, isr, .. } = event else {
            self.committed.insert((id, truth.partition_epoch), truth.isr.clone());
            return;
        };
        let other = self.committed.get(&(id, *partition_epoch)).filter(|it| *it != isr);
        let Some(other) = other.filter(|_| truth.leader_epoch == *epoch) else { return };
        let is_newer =
            |(of, it): (&(_, PartitionEpoch), &NodeSet)| of.0 == id && of.1 > *partition_epoch && it == isr;
        let finding = if self.committed.iter().any(is_newer) {
            Finding::KeptOldPartitionEpoch
        } else {
            Finding::AdoptedOtherIsr
        };
        found.report(INFO.name, |n| {
            let what =
                format!("adopted the ISR {isr} of {} with partition epoch {partition_epoch}", Name(n, id));
            let but = format!(
                "that partition epoch has the ISR {other}, and the newest is {}",
                truth.partition_epoch
            );
            Violation::of(finding, n, scene.node, what, but).in_partition(id).against(Cited::state_of(id))
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::*;

    #[test]
    fn the_isr_must_be_that_of_its_partition_epoch() {
        for (isr, fired) in [(&[1, 2][..], 0), (&[1, 2, 3], 1)] {
            let mut bench = Bench::of(INFO.name).begun();
            let truth =
                bench.shrink(1, 1, &[1, 2]).judge.cluster().partition(P).unwrap().truth.clone().unwrap();
            let (epoch, partition_epoch) = (truth.leader_epoch, truth.partition_epoch);
            bench.say(b(1), Event::IsrAdopted { partition: P, epoch, partition_epoch, isr: set(isr) });
            assert_eq!(bench.fired(), fired);
        }
    }
}
