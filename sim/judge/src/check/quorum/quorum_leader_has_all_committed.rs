//! Does every quorum leader have all committed metadata? (`WB-Raft-LC`)

use trial_model::{
    event::{Event, EventKind},
    units::{NodeId, NodeRole, Offset},
};
use trial_trace::world_event::WorldEvent;

use super::{Check, Coordination, Finding, Found, Hears, Label, Name, Scene, Violation, declare};
use crate::excuse::EARLY_COMMITS;

declare! {
    safety(quorum_leader_has_all_committed, "WB-Raft-LC").only_under(Coordination::KRaft);
    about "A newly elected quorum leader has all committed metadata records. With fixed voters, one lost disk can break this, in Kafka, too.";
    judged_by Check: QuorumLeaderHasAllCommitted::default();
    leads_to [quorum_high_watermark_is_monotone metadata_log_agrees metadata_images_agree
        controller_state_is_valid committed_records_exist partitions_have_leaders producer_ids_are_unique];
    relies_on Nothing;
    finds QuorumLeaderLacksRecords "{node} leads the quorum without all committed metadata"
        ["elected" "committed" "agrees"];
    finds MetadataForgotten "the controllers forget committed metadata with a lost disk";
}

#[derive(Default)]
struct QuorumLeaderHasAllCommitted {
    /// The controllers that have lost their disks.
    emptied: Vec<NodeId>,
    /// The records that operators would miss, in words, with their offsets.
    changes: Vec<(Offset, String)>,
}

impl QuorumLeaderHasAllCommitted {
    /// The log of `leader` lacks the records from `from` on. The voter `emptied` has helped to elect it. Without one, it
    /// is the only voter, and had not flushed them.
    fn forgotten(
        &self,
        scene: Scene<'_>,
        leader: NodeId,
        emptied: Option<NodeId>,
        from: Offset,
    ) -> Violation {
        let log = &scene.cluster.quorum.log;
        let mut changes = self.changes.iter().filter(|(at, _)| *at >= from).map(|(_, what)| what);
        let among = match (changes.next(), changes.count()) {
            (None, _) => String::new(),
            (Some(first), 0) => format!(": {first}"),
            (Some(first), more) => format!(": {first}, and {more} more of this kind"),
        };
        let (finding, cause, kafka) = match emptied {
            Some(emptied) => (
                Finding::MetadataForgotten,
                format!("{emptied} had lost its disk, and voted for {leader}, which lacks these records"),
                "brokers that have them end themselves: seen on Kafka 4.3.1. With voters that can change, an empty disk has no vote (KIP-853)",
            ),
            None => (
                Finding::QuorumLeaderLacksRecords,
                format!("{leader} is the only voter, and stopped between their commit and their flush"),
                "a single voter commits before the flush: seen on Kafka 4.3.1. Three voters do not",
            ),
        };
        Violation::new(finding, format!("the controllers have forgotten committed metadata{among}"))
            .in_partition(log.id)
            .by(leader)
            .naming(emptied)
            .line(Label::Cause, cause)
            .line(Label::Gone, format!("@{from}..{} of the metadata log", log.high_watermark))
            .line(Label::Kafka, kafka.into())
    }
}

impl Check for QuorumLeaderHasAllCommitted {
    fn hears(&self) -> Hears {
        let after = &[EventKind::TopicCreated, EventKind::TopicDeleted];
        Hears { before: &[EventKind::QuorumLeaderElected], after, ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, _found: &mut Found) {
        let (topic, at, how) = match event {
            Event::TopicCreated { topic, at, .. } => (topic, at, "creation"),
            Event::TopicDeleted { topic, at, .. } => (topic, at, "deletion"),
            _ => return,
        };
        if let Some(name) = scene.cluster.topic_name(*topic)
            && self.changes.last().is_none_or(|(last, _)| last < at)
        {
            self.changes.push((*at, format!("the {how} of topic {name}")));
        }
    }

    fn world(&mut self, _: Scene<'_>, event: &WorldEvent, _found: &mut Found) {
        if let WorldEvent::NodeStopped { node, lost_disk: true, .. } = event
            && node.role() == NodeRole::Controller
        {
            self.emptied.push(*node);
        }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Event::QuorumLeaderElected { epoch, votes, log_end } = event else { return };
        let quorum = &scene.cluster.quorum;
        let log = &quorum.log;
        if quorum.elections.iter().any(|(known, ..)| known > epoch) {
            return;
        }
        let replica = log.replica(scene.node);
        let parts = replica.is_some_and(|replica| replica.parts(&log.committed_log));
        if *log_end >= log.high_watermark && !parts {
            return;
        }
        let node = scene.node;
        // A voter that has caught up since its disk was lost is as good as any other.
        let is_empty =
            |voter: &&NodeId| votes.contains(**voter) && log.replica(**voter).is_some_and(|it| it.lossy);
        let emptied = self.emptied.iter().find(is_empty).copied();
        if emptied.is_some() || !parts && scene.cluster.quorum.lacks_early_commits(*log_end) {
            let excuse = (emptied.is_none() && !scene.setup.demands(INFO.name)).then_some(&EARLY_COMMITS);
            let from = replica.filter(|_| parts).map_or(*log_end, |replica| replica.agreed);
            return found.report_unless(excuse, INFO.name, |_| self.forgotten(scene, node, emptied, from));
        }
        found.report(INFO.name, |n| {
            Violation::new(
                Finding::QuorumLeaderLacksRecords,
                format!("{} leads the quorum without all committed metadata", Name(n, node)),
            )
            .in_partition(log.id)
            .by(node)
            .line(
                Label::Elected,
                format!("{} in epoch {epoch} with {votes}, its log ends at {log_end}", Name(n, node)),
            )
            .line(Label::Committed, format!("up to {}", log.high_watermark))
            .line(Label::Agrees, format!("up to {}", replica.map_or(0, |replica| replica.agreed.0)))
        });
    }
}

#[cfg(test)]
mod tests {
    use super::INFO;
    use crate::testing::*;

    #[test]
    fn a_quorum_leader_without_committed_metadata_is_reported() {
        let mut bench = Bench::of(INFO.name);
        bench.metadata(1, 0, 1, 7).metadata(2, 0, 1, 7).metadata_hw(1, 1, 1, true).quorum(3, 2);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn a_quorum_leader_without_uncommitted_metadata_passes() {
        let mut bench = Bench::of(INFO.name);
        bench
            .metadata(1, 0, 1, 7)
            .metadata(2, 0, 1, 7)
            .metadata(1, 1, 1, 8)
            .metadata_hw(1, 1, 1, true)
            .quorum(2, 2);
        assert_eq!(bench.fired(), 0);
    }
}
