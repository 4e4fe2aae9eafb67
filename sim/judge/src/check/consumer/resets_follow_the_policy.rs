//! Does a consumer without a valid position start where its settings say? (`BB-reset`)
//!
//! Kafka's documentation of `auto.offset.reset`: "What to do when there is no initial offset in Kafka or if the current offset
//! does not exist any more on the server". And of `isolation.level`: "when in read_committed the seekToEnd method will return
//! the LSO".

use trial_model::{
    config::AutoOffsetReset,
    event::{Event, EventKind, ReplicaRole, SeekReason},
    time::Instant,
    units::{NodeId, Offset, TopicPartition},
};

use super::{Check, Finding, Found, Hears, Label, Name, Scene, Violation, declare};
use crate::state::{Lookup, Partition};

declare! {
    safety(resets_follow_the_policy, "BB-reset");
    about "A consumer without a valid position goes on where auto.offset.reset says: at the log start, or at the end, or nowhere. With isolation.level=read_committed the end is the first record of an open transaction.";
    judged_by Check: ResetsFollowThePolicy::default();
    leads_to [];
    finds ResetSkipsRecords "{node} is reset behind the start of {partition}" as ResetElsewhere
        but "its settings say otherwise";
    finds ResetBeforeTheEnd "{node} is reset before the end of {partition}" as ResetElsewhere
        but "its settings say otherwise";
    finds ResetIntoTransaction "{node} is reset into an open transaction in {partition}" as ResetElsewhere
        but "its settings say otherwise";
    finds ResetWithoutPolicy "{node} is reset in {partition} although it must not be" as ResetElsewhere
        but "its settings say otherwise";
}

#[derive(Default)]
struct ResetsFollowThePolicy {
    /// The highest log start that any replica has had.
    starts: Lookup<TopicPartition, Offset>,
    /// The end that a consumer could read when it got a partition, and when that was.
    ends: Lookup<(NodeId, TopicPartition), (Offset, Instant)>,
}

impl Check for ResetsFollowThePolicy {
    fn hears(&self) -> Hears {
        let after = &[
            EventKind::LeaderStarted,
            EventKind::LogStartMoved,
            EventKind::Recovered,
            EventKind::Assigned,
            EventKind::PartitionsOwned,
            EventKind::PositionMoved,
        ];
        Hears { after, ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        match event {
            Event::Assigned { partitions } | Event::PartitionsOwned { partitions, .. } => {
                self.assigned(scene, partitions)
            }
            &Event::PositionMoved { partition, to, why, .. } => {
                let known = scene.cluster.partition(partition);
                let is_reset = matches!(why, SeekReason::Reset | SeekReason::OutOfRange);
                let wrong = known.filter(|_| is_reset).and_then(|known| self.wrong(scene, known, to));
                let Some((finding, setting, instead)) = wrong else { return };
                let excuse = scene.excuse(|scene| scene.is_ambiguous(partition.topic));
                found.report_unless(excuse, INFO.name, |n| {
                    let (reader, of) = (Name(n, scene.node), Name(n, partition));
                    Violation::new(
                        finding,
                        format!("{reader} is reset to @{to} of {of} although it has {setting}"),
                    )
                    .in_partition(partition)
                    .by(scene.node)
                    .line(Label::Wrong, instead)
                });
            }
            _ => {
                let Some(partition) = event.partition().and_then(|id| scene.cluster.partition(id)) else {
                    return;
                };
                let start = self.starts.entry(partition.id).or_default();
                *start = partition.replica(scene.node).map_or(*start, |replica| replica.start.max(*start));
            }
        }
    }
}

impl ResetsFollowThePolicy {
    fn assigned(&mut self, scene: Scene<'_>, partitions: &[TopicPartition]) {
        let Some(client) = scene.setup.client(scene.node) else { return };
        if client.reset != Some(AutoOffsetReset::Latest) {
            return;
        }
        for known in partitions.iter().filter_map(|id| scene.cluster.partition(*id)) {
            let mut leaders = known.replicas.iter().filter(|it| it.role == Some(ReplicaRole::Leader));
            // A former leader would tell an older end.
            let leader =
                leaders.next().filter(|it| leaders.next().is_none() && known.is_newest(it.node, it.epoch));
            let open =
                known.transactions.first_open().filter(|_| client.read_committed).map(|(_, first, _)| first);
            let end = leader
                .and_then(|it| it.high_watermark)
                .filter(|_| is_whole(scene, known))
                .unwrap_or_default();
            // The consumer may have asked since its first assignment.
            self.ends
                .entry((scene.node, known.id))
                .or_insert((open.map_or(end, |open| open.min(end)), scene.at));
        }
    }

    /// What is wrong with a reset to `to`: the finding, the setting that it ignores, and what is right.
    fn wrong(
        &self,
        scene: Scene<'_>,
        partition: &Partition,
        to: Offset,
    ) -> Option<(Finding, &'static str, String)> {
        let client = scene.setup.client(scene.node)?;
        let start = self.starts.get(&partition.id).copied().unwrap_or_default();
        match client.reset? {
            AutoOffsetReset::None => Some((
                Finding::ResetWithoutPolicy,
                "auto.offset.reset=none",
                "the application must get an error".into(),
            )),
            AutoOffsetReset::Earliest if to > start => Some((
                Finding::ResetSkipsRecords,
                "auto.offset.reset=earliest",
                format!("no replica's log starts behind @{start}"),
            )),
            AutoOffsetReset::Latest if is_whole(scene, partition) => {
                let open = partition.transactions.first_open().filter(|_| client.read_committed);
                if let Some((producer, first, _)) = open.filter(|(_, first, _)| to > start.max(*first)) {
                    let instead = format!("the transaction of producer {producer} is open since @{first}");
                    return Some((Finding::ResetIntoTransaction, "isolation.level=read_committed", instead));
                }
                let (end, since) = self.ends.get(&(scene.node, partition.id)).filter(|(end, _)| to < *end)?;
                Some((
                    Finding::ResetBeforeTheEnd,
                    "auto.offset.reset=latest",
                    format!("it could read up to @{end} at {since}s"),
                ))
            }
            _ => None,
        }
    }
}

/// Whether every leader has known all committed records and transactions of the partition.
fn is_whole(scene: Scene<'_>, partition: &Partition) -> bool {
    partition.regime.is_none()
        && partition.losses.is_empty()
        && partition.lossy_restarts == 0
        && partition.damaged.is_empty()
        && !scene.has_forgetful_replica(partition)
        && !scene.lacks_marker(partition)
        && !partition.transactions.has_gaps()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::*;

    /// Whether a reset to `to` is reported. The log has the records 1 and 2.
    fn is_wrong(policy: AutoOffsetReset, to: u64) -> bool {
        let mut bench = Bench::with(INFO.name, |setup| setup.clients[1].reset = Some(policy)).begun();
        for base in 0..3 {
            bench.replicated(base, 1, 7, &[2, 3]).hw(1, 1, base + 1, &[1, 2, 3]);
        }
        bench.deletes(1, 1).say(C1, Event::Assigned { partitions: vec![P] });
        let why = SeekReason::Reset;
        bench.say(C1, Event::PositionMoved { partition: P, from: None, to: Offset(to), why }).fired() > 0
    }

    #[test]
    fn each_policy_has_its_place() {
        assert_eq!([1, 2, 3].map(|to| is_wrong(AutoOffsetReset::Earliest, to)), [false, true, true]);
        assert_eq!([1, 2, 3].map(|to| is_wrong(AutoOffsetReset::Latest, to)), [true, true, false]);
        assert!(is_wrong(AutoOffsetReset::None, 1));
    }
}
