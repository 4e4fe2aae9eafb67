//! Does every quorum leader have all committed metadata? (`WB-Raft-LC`)

use trial_model::event::{Event, EventKind};

use super::{Check, CheckInfo, Coordination, Finding, Found, Hears, Label, Name, Scene, Violation, safety};

pub(super) const INFO: CheckInfo = safety(
    "quorum_leader_has_all_committed",
    "WB-Raft-LC",
    "A newly elected quorum leader has all committed metadata records, as long as no voter lost its disk.",
)
.only_under(Coordination::KRaft);

struct QuorumLeaderHasAllCommitted;

pub(super) fn check() -> Box<dyn Check> {
    Box::new(QuorumLeaderHasAllCommitted)
}

impl Check for QuorumLeaderHasAllCommitted {
    fn hears(&self) -> Hears {
        Hears { before: &[EventKind::QuorumLeaderElected], ..Hears::default() }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Event::QuorumLeaderElected { epoch, votes, log_end } = event else { return };
        let quorum = &scene.cluster.quorum;
        let log = &quorum.log;
        if log.lost_disks > 0 || quorum.elections.iter().any(|(known, ..)| known > epoch) {
            return;
        }
        let replica = log.replica(scene.node);
        let parts = replica.is_some_and(|replica| replica.parts(&log.committed_log));
        if *log_end >= log.high_watermark && !parts {
            return;
        }
        let node = scene.node;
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
    use crate::judge::testing::*;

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
