//! Do a leader epoch and an offset identify one record? (`WB-UniqueEO`)

use trial_model::{
    event::{Event, EventKind},
    near_end,
    units::{LeaderEpoch, NodeId, Offset, TopicPartition},
};

use super::{Check, Finding, Found, Hears, Label, Name, Scene, Violation, declare};
use crate::state::{CommittedLog, Lookup};

declare! {
    safety(epoch_and_offset_name_one_record, "WB-UniqueEO");
    about "A leader epoch and an offset identify at most one record, on all replicas and at all times.";
    judged_by Check: EpochAndOffsetNameOneRecord::default();
    leads_to [replicas_agree isr_members_agree];
    relies_on OwnTopic;
    finds TwoRecordsInOneEpoch "epoch offset of {partition} names two records" ["first" "second"];
}

/// The end, the CRC and one broker of each batch, sorted by leader epoch and base offset. New batches mostly come last.
type KnownBatches = Vec<((LeaderEpoch, Offset), (Offset, u32, NodeId))>;

/// The uncommitted batches of each partition, and at which length to prune the list.
#[derive(Default)]
struct EpochAndOffsetNameOneRecord {
    names: Lookup<TopicPartition, (KnownBatches, usize)>,
}

impl Check for EpochAndOffsetNameOneRecord {
    fn hears(&self) -> Hears {
        Hears { after: &[EventKind::Appended], ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Event::Appended { partition: id, base, end, epoch, crc, .. } = *event else { return };
        let Some(partition) = scene.cluster.partition(id) else { return };
        let committed =
            (base < partition.committed_log.end).then(|| partition.committed_log.at(base)).flatten();
        // Compaction changes a batch's CRC. `compaction_keeps_newest` checks its records.
        let cleaned = base < partition.committed_log.cleaned;
        let before = match committed {
            Some((known, other)) if known == epoch => (other != crc && !cleaned).then_some((other, None)),
            _ => {
                let (names, prune_at) = self.names.entry(id).or_insert_with(|| (KnownBatches::new(), 256));
                let clash = clash(names, (epoch, base, end), crc, cleaned);
                if clash.is_none() {
                    let at = near_end::partition_point(names.len(), |at| names[at].0 < (epoch, base));
                    if names.get(at).is_none_or(|(name, _)| *name != (epoch, base)) {
                        names.insert(at, ((epoch, base), (end, crc, scene.node)));
                    }
                    if names.len() >= *prune_at {
                        prune(names, &partition.committed_log);
                        *prune_at = (names.len() * 2).max(256);
                    }
                }
                clash
            }
        };
        let Some((other, who)) = before else { return };
        let node = scene.node;
        let excuse = scene
            .excuse(|scene| !scene.setup.demands(INFO.name) && scene.is_rewritten(partition, epoch, base));
        found.report_unless(excuse, INFO.name, |n| {
            Violation::new(
                Finding::TwoRecordsInOneEpoch,
                format!("{} has two different records at epoch {epoch}, offset {base}", Name(n, id)),
            )
            .in_partition(id)
            .line(
                Label::First,
                format!(
                    "crc {other:08x}{}",
                    who.map_or(", committed".into(), |who| format!(" on {}", Name(n, who)))
                ),
            )
            .line(Label::Second, format!("crc {crc:08x} on {}", Name(n, node)))
        });
    }
}

/// The CRC of a different batch that has some of the same offsets in the same leader epoch, and the broker that has
/// this batch.
fn clash(
    names: &KnownBatches,
    (epoch, base, end): (LeaderEpoch, Offset, Offset),
    crc: u32,
    cleaned: bool,
) -> Option<(u32, Option<NodeId>)> {
    let after = near_end::partition_point(names.len(), |at| names[at].0 <= (epoch, base));
    let ((known, at), (known_end, known_crc, node)) = names.get(after.checked_sub(1)?)?;
    if *known != epoch
        || *known_end <= base
        || (*at == base && *known_end == end && (*known_crc == crc || cleaned))
    {
        return None;
    }
    Some((*known_crc, Some(*node)))
}

/// Forgets committed batches, which the committed log of the judge has, and the oldest of the others if there are more than 16,384.
fn prune(names: &mut KnownBatches, committed_log: &CommittedLog) {
    names.retain(|((epoch, base), (_, crc, _))| committed_log.at(*base) != Some((*epoch, *crc)));
    names.drain(..names.len().saturating_sub(16_384));
}

#[cfg(test)]
mod tests {
    use trial_trace::world_event::Stop;

    use super::{Event, INFO, LeaderEpoch, Offset};
    use crate::testing::*;

    #[test]
    fn reusing_offsets_in_the_same_epoch_is_reported() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.replicated(0, 1, 7, &[2]).stop(b(1), Stop::PowerLoss).start(b(1)).recovered(1, 0, None);
        bench.append(b(1), Leader, 0, 1, 9);
        assert_eq!(bench.fired(), 1);
    }

    /// Broker 2 copies the same batch twice: first as it was written, then compacted, from a new leader. An unclean
    /// election gave up the committed records at this offset, so the check cannot compare the batch with them.
    #[test]
    fn a_compacted_batch_is_still_the_same_batch() {
        for (cleaned, end, fired) in [(2, 1, 0), (0, 1, 1), (2, 2, 1)] {
            let mut bench = Bench::of(INFO.name).begun();
            bench.replicated(0, 2, 7, &[3]).replicated(1, 2, 7, &[3]).hw(1, 2, 2, &[1, 3]).cleans(3, cleaned);
            bench.append(b(2), Follower, 0, 1, 8).truncate(2, 0, 0);
            let event = Event::Appended {
                partition: P,
                role: Follower,
                base: Offset(0),
                end: Offset(end),
                epoch: LeaderEpoch(1),
                crc: 9,
                producer: None,
                control: false,
                max_timestamp: trial_model::time::Timestamp(0),
            };
            bench.say(b(2), event);
            assert_eq!(bench.fired(), fired);
        }
    }

    #[test]
    fn the_same_offset_in_another_epoch_may_be_another_record() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.replicated(0, 1, 7, &[2, 3]).truncate(3, 0, 0).append(b(3), Leader, 0, 2, 9);
        bench.append(b(2), Follower, 1, 1, 8).append(b(3), Follower, 1, 1, 8);
        assert_eq!(bench.fired(), 0);
    }
}
