//! Are records processed before their offsets are committed? (`BB-alo`)

use trial_model::{
    event::{Event, EventKind, SeekReason},
    time::Instant,
    units::{NodeId, Offset, TopicPartition},
};

use super::{Check, Finding, Found, Hears, Label, Name, Scene, Violation, declare};
use crate::state::{Lookup, Partition};

declare! {
    safety(commits_follow_processing, "BB-alo").about_groups();
    about "A member commits the offset of a record only after its application has processed the record, unless the application commits first on purpose.";
    judged_by Check: CommitsFollowProcessing::default();
    leads_to [groups_process_every_record];
    finds CommitsTooEarly "{node} commits of {partition} for {group} too early" ["wrong" "commit"];
}

/// The highest offset that each consumer may commit in each partition, and since when.
#[derive(Default)]
struct CommitsFollowProcessing {
    done: Lookup<(NodeId, TopicPartition), (Offset, Instant)>,
}

/// The first record in `from..to` that a consumer gets. A damaged file may have taken others. If it has taken a marker,
/// the records before it may count as aborted.
fn first_readable(partition: &Partition, from: Offset, to: Offset, isolated: bool) -> Option<Offset> {
    let is_damaged = |at: Offset| partition.is_damaged_at(at, Instant::FOREVER);
    let readable = |from| partition.transactions.next_readable(from, to, isolated).filter(|next| *next < to);
    let mut next = readable(from)?;
    if isolated && let Some(last) = (next.0..to.0).rev().map(Offset).find(|at| is_damaged(*at)) {
        next = last;
    }
    while is_damaged(next) {
        next = readable(next.next())?;
    }
    Some(next)
}

impl Check for CommitsFollowProcessing {
    fn hears(&self) -> Hears {
        Hears {
            after: &[EventKind::PositionMoved, EventKind::Processed, EventKind::CommitSent],
            ..Hears::default()
        }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let node = scene.node;
        match event {
            Event::PositionMoved {
                partition, to, why: SeekReason::Committed | SeekReason::Reset, ..
            } => {
                self.done.insert((node, *partition), (*to, scene.at));
            }
            // A seek may come while the application still processes or commits earlier records.
            Event::PositionMoved { partition, to, .. } | Event::Processed { partition, to, .. } => {
                let done = self.done.entry((node, *partition)).or_default();
                if *to > done.0 {
                    *done = (*to, scene.at);
                }
                // The consumer has fetched from a former leader, so it has not seen the election that lost the records.
                if matches!(event, Event::PositionMoved { why: SeekReason::Truncated, .. }) {
                    done.1 = Instant::ZERO;
                }
            }
            Event::CommitSent { group, partition, offset, why, .. } => {
                let member = scene.setup.client(node).and_then(|client| client.member.as_ref());
                if member.is_some_and(|member| member.commits_before) && !scene.setup.demands(INFO.name) {
                    return;
                }
                let (done, since) = self.done.get(&(node, *partition)).copied().unwrap_or_default();
                // Records that compaction removed are never delivered, nor are markers and what the isolation level
                // hides.
                let known = scene.cluster.partition(*partition);
                let from = done.max(known.map_or(Offset::ZERO, |it| it.committed_log.cleaned));
                let isolated = scene.setup.client(node).is_some_and(|client| client.read_committed);
                let unread = known
                    .map_or(Some(from), |it| first_readable(it, from, *offset, isolated))
                    .filter(|unread| unread < offset);
                let excuse = unread.and_then(|_| {
                    scene.excuse(|scene| {
                        scene.excuses_early_commit(node, *partition, since)
                            || scene.excuses_commit_in_lost_log(*partition, done, *offset)
                    })
                });
                if unread.is_none() || excuse.is_some() {
                    // The member may commit the same offset again after the log has lost records.
                    self.done.insert((node, *partition), (done.max(*offset), scene.at));
                }
                if unread.is_none() {
                    return;
                }
                found.report_unless(excuse, INFO.name, |n| {
                    Violation::new(
                        Finding::CommitsTooEarly,
                        format!(
                            "{} commits @{offset} of {} for group {group} before processing the records",
                            Name(n, node),
                            Name(n, *partition)
                        ),
                    )
                    .in_partition(*partition)
                    .by(node)
                    .of_group(group)
                    .of_record(done)
                    .line(
                        Label::Wrong,
                        format!("its application has processed only the records before @{done}"),
                    )
                    .line(Label::Commit, why.to_string())
                });
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::{Event, SeekReason},
        units::Offset,
    };

    use super::INFO;
    use crate::testing::*;

    #[test]
    fn committing_unprocessed_records_is_reported() {
        let mut bench = Bench::of(INFO.name);
        let (from, to) = (Offset(0), Offset(5));
        let why = SeekReason::Committed;
        bench.say(C1, Event::PositionMoved { partition: P, from: None, to: from, why });
        bench.commit_sent(C1, 0);
        bench.say(C1, Event::Processed { partition: P, from, to }).commit_sent(C1, 5);
        assert_eq!(bench.fired(), 0);
        bench.commit_sent(C1, 6);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn compacted_records_need_not_be_processed() {
        let mut bench = Bench::of(INFO.name);
        bench.processed(C1, 0, 5).cleans(1, 8).commit_sent(C1, 8);
        assert_eq!(bench.fired(), 0);
        bench.commit_sent(C1, 9);
        assert_eq!(bench.fired(), 1);
    }
}
