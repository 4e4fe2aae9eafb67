//! Is committed metadata flushed to disk by a majority of the voters? (`WB-Raft-Durability`)

use trial_model::event::{Event, EventKind};

use super::{Check, Cited, Coordination, Finding, Found, Hears, Label, Name, Scene, Violation, declare};

declare! {
    safety(committed_metadata_is_durable, "WB-Raft-Durability").only_under(Coordination::KRaft);
    about "Metadata that the quorum leader commits is flushed to disk by a majority of the voters, and stays there.";
    needs [FlushedCommits];
    judged_by Check: CommittedMetadataIsDurable { look: false };
    leads_to [quorum_leader_has_all_committed];
    relies_on Nothing;
    finds MetadataNotDurable "committed metadata is flushed by of voters" ["committed" "flushed"]
        as CommittedUnflushed;
}

struct CommittedMetadataIsDurable {
    look: bool,
}

impl Check for CommittedMetadataIsDurable {
    fn hears(&self) -> Hears {
        Hears {
            after: &[EventKind::QuorumHighWatermarkAdvanced, EventKind::Recovered],
            truths: true,
            ..Hears::default()
        }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        match event {
            Event::QuorumHighWatermarkAdvanced { leader: true, .. } => self.look = true,
            Event::Recovered { partition, .. } if partition.is_metadata() => judge(scene, found),
            _ => {}
        }
    }

    // The check waits until the end of the instant, because in one step the event of the flush may come after the event
    // of the commit.
    fn truth(&mut self, scene: Scene<'_>, found: &mut Found) {
        if std::mem::take(&mut self.look) {
            judge(scene, found);
        }
    }
}

fn judge(scene: Scene<'_>, found: &mut Found) {
    let quorum = &scene.cluster.quorum;
    let (log, committed) = (&quorum.log, quorum.log.high_watermark);
    // If a power loss takes such records, `quorum_leader_has_all_committed` reports it.
    if committed.0 == 0 || scene.has_committed_after_flush_wait() {
        return;
    }
    let members = quorum.members();
    // Kafka's only voter always commits first: `early_commits`. A dynamic quorum can begin or end with one.
    if scene.setup.on_kafka && quorum.majority() == 1 {
        return;
    }
    let copies = log.replicas.iter().filter(|replica| members.contains(replica.node));
    let durable = copies.clone().filter(|replica| {
        // A snapshot has the records from before the log start.
        let has = replica.opaque || replica.flushed.max(replica.start) >= committed;
        has && !replica.parts(&log.committed_log)
    });
    let durable = durable.count() + log.lost_disks as usize;
    if durable >= quorum.majority() {
        return;
    }
    found.report(INFO.name, |n| {
        let flushed = copies.map(|replica| format!("{} to {}", Name(n, replica.node), replica.flushed));
        Violation::new(
            Finding::MetadataNotDurable,
            format!("committed metadata is flushed to disk by only {durable} of {} voters", members.len()),
        )
        .in_partition(log.id)
        .decided(
            log.moved
                .as_ref()
                .map(|it| Cited::last(&[EventKind::QuorumHighWatermarkAdvanced]).by(it.node).until(it.at)),
        )
        .told(
            format!("committed metadata up to {committed}"),
            format!("only {durable} of {} voters had flushed it", members.len()),
        )
        .line(Label::Committed, format!("up to {committed}"))
        .line(Label::Flushed, flushed.collect::<Vec<_>>().join(", "))
    });
}

#[cfg(test)]
mod tests {
    use trial_model::units::TopicPartition;

    use super::INFO;
    use crate::testing::*;

    const METADATA: TopicPartition = TopicPartition::METADATA;

    #[test]
    fn committing_metadata_that_one_voter_has_flushed_is_reported() {
        let mut bench = Bench::of(INFO.name);
        bench.metadata(1, 0, 1, 7).metadata(2, 0, 1, 7).flushed(c(1), METADATA, 1).metadata_hw(1, 1, 1, true);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn only_a_single_voter_of_kafka_may_commit_before_the_flush() {
        for (on_kafka, voters, fired) in [(true, 1, 0), (true, 2, 1), (false, 1, 1)] {
            let mut bench = Bench::with(INFO.name, |it| {
                it.on_kafka = on_kafka;
                it.controllers.truncate(voters);
            });
            bench.metadata(1, 0, 1, 7).metadata_hw(1, 1, 1, true);
            assert_eq!(bench.fired(), fired, "{on_kafka} {voters}");
        }
    }

    #[test]
    fn a_majority_that_has_flushed_is_enough() {
        let mut bench = Bench::of(INFO.name);
        bench.metadata(1, 0, 1, 7).metadata(2, 0, 1, 7).flushed(c(1), METADATA, 1).flushed(c(2), METADATA, 1);
        bench.metadata_hw(1, 1, 1, true);
        assert_eq!(bench.fired(), 0);
    }
}
