//! Does a leader adopt the ISR that the controller has committed? (`WB-IsrAdopted`)

use trial_model::{
    event::{Event, EventKind},
    units::{NodeSet, PartitionEpoch, TopicPartition},
};

use super::{Check, Cited, Coordination, Finding, Found, Hears, Name, Scene, Violation, declare};
use crate::judge::state::Lookup;

declare! {
    safety(leaders_adopt_committed_isr, "WB-IsrAdopted").only_under(Coordination::KRaft).early();
    about "A leader adopts an ISR only together with the partition epoch under which the controller has committed it (KIP-497).";
    leads_to [maximal_isr_covers_isr isr_is_full];
    finds AdoptedOtherIsr "{node} adopts another ISR of {partition} than was committed" as AdoptedOtherIsr;
    finds KeptOldPartitionEpoch "{node} adopts an ISR of {partition} with an old partition epoch" as KeptOldPartitionEpoch;
}

#[derive(Default)]
struct LeadersAdoptCommittedIsr {
    committed: Lookup<(TopicPartition, PartitionEpoch), NodeSet>,
}

pub(super) fn check() -> Box<dyn Check> {
    Box::<LeadersAdoptCommittedIsr>::default()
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
        let finding =
            if truth.isr == *isr { Finding::KeptOldPartitionEpoch } else { Finding::AdoptedOtherIsr };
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
