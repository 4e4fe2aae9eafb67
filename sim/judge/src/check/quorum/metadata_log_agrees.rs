//! Do controllers and brokers have the same committed metadata records? (`WB-Raft-LM`)

use trial_model::event::{Event, EventKind};

use super::{Check, Coordination, Finding, Found, Hears, Label, Name, Scene, Violation, declare};

declare! {
    safety(metadata_log_agrees, "WB-Raft-LM").only_under(Coordination::KRaft);
    about "Any two copies of the metadata log have the same records below both their high watermarks.";
    judged_by Check: MetadataLogAgrees;
    leads_to [metadata_images_agree];
    relies_on Log;
    finds MetadataLogDiffers "{node} holds other metadata than was committed" ["own" "committed" "below"];
}

struct MetadataLogAgrees;

impl Check for MetadataLogAgrees {
    fn hears(&self) -> Hears {
        Hears { after: &[EventKind::QuorumHighWatermarkAdvanced], ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Event::QuorumHighWatermarkAdvanced { to, .. } = *event else { return };
        let log = &scene.cluster.quorum.log;
        let Some(replica) = log.replica(scene.node).filter(|replica| replica.parts(&log.committed_log))
        else {
            return;
        };
        let Some(own) = replica.tail.front().filter(|own| own.base < to) else { return };
        let node = scene.node;
        found.report(INFO.name, |n| {
            let other = log.committed_log.at(own.base);
            Violation::new(
                Finding::MetadataLogDiffers,
                format!("{} has another metadata record @{} than the committed one", Name(n, node), own.base),
            )
            .in_partition(log.id)
            .by(node)
            .of_record(own.base)
            .line(Label::Own, format!("@{}..{} epoch {} crc {:08x}", own.base, own.end, own.epoch, own.crc))
            .line(
                Label::Committed,
                other.map_or("?".into(), |(epoch, crc)| format!("epoch {epoch} crc {crc:08x}")),
            )
            .line(Label::Below, format!("high watermark {to} of {}", Name(n, node)))
        });
    }
}

#[cfg(test)]
mod tests {
    use super::INFO;
    use crate::testing::*;

    #[test]
    fn a_voter_that_commits_another_record_is_reported() {
        let mut bench = Bench::of(INFO.name);
        bench.metadata(1, 0, 1, 7).metadata(2, 0, 1, 7).metadata(3, 0, 1, 9).metadata_hw(1, 1, 1, true);
        bench.metadata_hw(2, 1, 1, false);
        assert_eq!(bench.fired(), 0);
        bench.metadata_hw(3, 1, 1, false);
        assert_eq!(bench.fired(), 1);
    }
}
