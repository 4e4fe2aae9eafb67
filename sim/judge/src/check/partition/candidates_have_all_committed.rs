//! Does every broker that may be elected leader have all committed records? (`WB-LCC`)

use trial_model::{
    event::{Event, EventKind},
    time::Instant,
    units::{NodeId, NodeSet, TopicPartition},
};

use super::{
    Check, Cited, Finding, Found, Hears, Label, Mistake, Name, Scene, Violation, declare,
    leader_has_all_committed::moved,
};
use crate::state::{Lookup, Partition};

declare! {
    safety(candidates_have_all_committed, "WB-LCC");
    about "Every unfenced member of the ISR and of the ELR has all committed records, unless the topic allows unclean elections or min.insync.replicas disks lost records.";
    judged_by Check: CandidatesHaveAllCommitted::default();
    leads_to [leader_has_all_committed];
    relies_on OwnTopic;
    finds CandidateLacksRecords "{node} could be elected for {partition} without every committed record"
        ["candidate" "committed" "in sync" "lossy"];
}

#[derive(Default)]
struct CandidatesHaveAllCommitted {
    /// When the leader of each partition last proposed an ISR.
    proposed: Lookup<TopicPartition, Instant>,
    /// The candidates before the present election.
    before: NodeSet,
}

impl Check for CandidatesHaveAllCommitted {
    fn hears(&self) -> Hears {
        Hears {
            before: &[EventKind::IsrProposed, EventKind::LeaderElected],
            after: &[
                EventKind::HighWatermarkAdvanced,
                EventKind::Truncated,
                EventKind::IsrExpanded,
                EventKind::LeaderElected,
                EventKind::PartitionChanged,
                EventKind::BrokerUnfenced,
                EventKind::BrokerEpochReceived,
            ],
            ..Hears::default()
        }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, _: &mut Found) {
        let Some(partition) = event.partition().and_then(|id| scene.cluster.partition(id)) else { return };
        match event {
            Event::IsrProposed { .. } => drop(self.proposed.insert(partition.id, scene.at)),
            _ => self.before = partition.candidates().collect(),
        }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        match event {
            Event::BrokerUnfenced { broker, .. } => all_of(scene, *broker, found),
            Event::BrokerEpochReceived { .. } => all_of(scene, scene.node, found),
            Event::Truncated { partition, .. } => {
                if let Some(partition) = scene.cluster.partition(*partition)
                    && partition.candidates().any(|candidate| candidate == scene.node)
                {
                    look(scene, partition, (scene.node, None), found);
                }
            }
            _ => {
                let Some(partition) = event.partition().and_then(|id| scene.cluster.partition(id)) else {
                    return;
                };
                partition
                    .candidates()
                    .for_each(|it| look(scene, partition, (it, self.mistake(scene, event, it)), found));
            }
        }
    }
}

impl CandidatesHaveAllCommitted {
    /// The decision by which this event makes `broker` a candidate, if it does.
    fn mistake(&self, scene: Scene<'_>, event: &Event, broker: NodeId) -> Option<Mistake> {
        match event {
            Event::LeaderElected { .. } if !self.before.contains(broker) => Some(Mistake::ElectedOutsideIsr),
            // The controller must refuse a proposal from before the broker's restart. It has no reason to refuse a later one.
            Event::IsrExpanded { partition, from, state, .. } if state.isr.minus(from).contains(broker) => {
                let is_old = *self.proposed.get(partition)? < scene.cluster.process(broker)?.since;
                Some(if is_old { Mistake::AddedLaggingBroker } else { Mistake::ProposedLaggingReplica })
            }
            _ => None,
        }
    }
}

fn all_of(scene: Scene<'_>, broker: NodeId, found: &mut Found) {
    for partition in &scene.cluster.partitions {
        if partition.candidates().any(|candidate| candidate == broker) {
            look(scene, partition, (broker, None), found);
        }
    }
}

fn look(
    scene: Scene<'_>,
    partition: &Partition,
    (candidate, mistake): (NodeId, Option<Mistake>),
    found: &mut Found,
) {
    let Some(replica) = partition.replica(candidate).filter(|replica| replica.open) else { return };
    if partition.deleted
        || replica.holds(&partition.committed_log, partition.high_watermark)
        // DeleteRecords or retention has deleted all of them. A follower that does not know this may follow a leader
        // that does not know it either.
        || partition.high_watermark <= partition.committed_log.start
        || !scene.cluster.serves(candidate)
    {
        return;
    }
    let excuse = scene
        .excuse(|scene| scene.gives_up_records(partition) || scene.excuses_replica(partition, candidate));
    found.report_unless(excuse, INFO.name, |n| {
        let (broker, of) = (Name(n, candidate), Name(n, partition.id));
        let what = match mistake {
            Some(Mistake::ElectedOutsideIsr) => format!("elected {broker} for {of}"),
            Some(Mistake::ProposedLaggingReplica) => format!("proposed {broker} for the ISR of {of}"),
            Some(_) => format!("added {broker} to the ISR of {of}"),
            None => String::new(),
        };
        let proposal = Cited::last(&[EventKind::IsrProposed]).of(partition.id);
        Violation::new(
            Finding::CandidateLacksRecords,
            format!(
                "{} may be elected leader of {} but lacks committed records",
                Name(n, candidate),
                Name(n, partition.id)
            ),
        )
        .in_partition(partition.id)
        .by(candidate)
        .mistaken(mistake)
        .decided((mistake == Some(Mistake::ProposedLaggingReplica)).then_some(proposal))
        .against(Cited::commit_of(partition.id))
        .told(
            what,
            format!(
                "the log of {} matches up to {}, but {} is committed",
                Name(n, candidate),
                replica.agreed,
                partition.high_watermark
            ),
        )
        .line(
            Label::Candidate,
            format!(
                "{}: its log ends at {} and matches up to {}",
                Name(n, candidate),
                replica.end,
                replica.agreed
            ),
        )
        .line(Label::Committed, format!("up to {}{}", partition.high_watermark, moved(partition, n)))
        .line(
            Label::InSync,
            partition
                .truth
                .as_ref()
                .map_or(String::new(), |state| format!("{} elr {}", state.isr, state.elr)),
        )
        .line(Label::Lossy, format!("{} restarts lost records on disk", partition.lossy_restarts))
    });
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::{Event, LogStartReason},
        units::Offset,
    };
    use trial_trace::world_event::Stop;

    use super::INFO;
    use crate::testing::*;

    #[test]
    fn an_isr_member_without_a_committed_record_is_reported() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.replicated(0, 1, 7, &[2, 3]).replicated(1, 1, 8, &[2]).hw(1, 1, 2, &[1, 2]);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn a_member_may_lack_records_that_were_deleted() {
        for (start, fired) in [(2, 0), (1, 1)] {
            let mut bench = Bench::of(INFO.name).begun();
            bench.replicated(0, 1, 7, &[2, 3]).replicated(1, 1, 8, &[2, 3]).hw(1, 1, 2, &[1, 2, 3]);
            let why = LogStartReason::DeleteRecords;
            bench.say(b(1), Event::LogStartMoved { partition: P, from: Offset(0), to: Offset(start), why });
            bench.truncate(3, 1, 1);
            assert_eq!(bench.fired(), fired);
        }
    }

    #[test]
    fn a_member_that_has_left_or_restarts_is_not_counted() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]).shrink(1, 1, &[1, 2]);
        bench.replicated(1, 1, 8, &[2]).hw(1, 1, 2, &[1, 2]);
        // Broker 2 restarts without its unflushed records, and stays in the ISR until it registers.
        bench.stop(b(2), Stop::PowerLoss).start(b(2)).recovered(2, 0, None).hw(1, 1, 2, &[1, 2]);
        assert_eq!(bench.fired(), 0);
    }
}
