//! Records that consumer groups have not committed at the end of a run, although there was time for it.
//!
//! A group may be slow, or have lost its members. No check fails then, but the user of the scenario wants to know of it.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use serde::{Deserialize, Serialize};
use trial_model::units::{GroupId, TopicPartition};

use super::{
    history::{SendOutcome, SentRecord},
    scene::Scene,
    setup::{WorkPlan, WorkResult},
    unread::positions_of_group,
};

/// How much a group has committed of its topics, if records have waited for long.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupLag {
    /// The group.
    pub group: String,
    /// How many records it has committed.
    pub committed: u64,
    /// How many records there are.
    pub records: u64,
}

/// The groups that lag. Members without a `WorkPlan` may rest, and some never commit: their groups are left out.
pub(crate) fn group_lags(scene: Scene<'_>) -> Vec<GroupLag> {
    let members = scene.setup.clients.iter().filter_map(|client| client.member.as_ref());
    let groups: BTreeSet<&GroupId> = members.map(|member| &member.group).collect();
    let mut acked = AckedRecords::new();
    for sent in
        scene.history.records.iter().filter(|sent| !groups.is_empty() && sent.outcome == SendOutcome::Acked)
    {
        acked.entry(scene.history.partitions[sent.place as usize].id).or_default().push(sent);
    }
    groups.into_iter().filter_map(|group| lag_of(scene, group, &acked)).collect()
}

/// The acknowledged records of each partition.
type AckedRecords<'a> = BTreeMap<TopicPartition, Vec<&'a SentRecord>>;

/// How soon after its acknowledgement a group should have committed a record. `None` if one of its members may rest, or
/// never commits.
pub(crate) fn commit_time(scene: Scene<'_>, id: &GroupId) -> Option<Duration> {
    let members = scene
        .setup
        .clients
        .iter()
        .filter(|client| client.member.as_ref().is_some_and(|member| member.group == *id));
    let plans = members.map(|client| client.work.as_ref().filter(|plan| plan.result == WorkResult::Commit));
    let plans = plans.collect::<Option<Vec<&WorkPlan>>>()?;
    let pace = plans.iter().map(|plan| plan.pace).max()?;
    Some(pace.saturating_add(scene.setup.patience.progress))
}

fn lag_of(scene: Scene<'_>, id: &GroupId, acked: &AckedRecords<'_>) -> Option<GroupLag> {
    let in_time = commit_time(scene, id)?;
    let (mut committed, mut records, mut is_late) = (0, 0, false);
    for position in positions_of_group(scene, id) {
        let of = position.partition.id;
        let is_due = |sent: &&SentRecord| {
            sent.acked_at.is_some_and(|at| at >= position.began && !scene.is_deleted(of, at))
                && !scene.history.is_auditor(sent.node)
                && scene.history.is_for_all(sent)
        };
        for sent in acked.get(&of).into_iter().flatten().copied().filter(is_due) {
            let is_committed = sent.acked_at < Some(position.next);
            records += 1;
            committed += u64::from(is_committed);
            is_late |= !is_committed && scene.at.since(sent.told) > in_time;
        }
    }
    is_late.then(|| GroupLag { group: id.to_string(), committed, records })
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::testing::*;

    fn lags(result: WorkResult, commits: Option<u64>, waits: u64) -> Vec<GroupLag> {
        let mut bench = Bench::with("consumers_reach_the_end", |setup| {
            let [pace, recovery] = [5, 30].map(Duration::from_secs);
            setup.clients[1].work = Some(WorkPlan::endless(result, pace, recovery));
        })
        .begun();
        bench.named("orders").coordinates(1, 4);
        bench.send(P1, 0).ack(P1, 0, 0).send(P1, 1).ack(P1, 1, 1);
        bench.replicated(0, 1, 7, &[2, 3]).replicated(1, 1, 8, &[2, 3]).hw(1, 1, 2, &[1, 2, 3]);
        if let Some(offset) = commits {
            bench.owns(C1, 1, &[P]).accepts(1, 4, C1, 1, offset);
        }
        bench.wait(waits).judge.group_lags()
    }

    #[test]
    fn a_group_lags_if_a_record_has_waited_for_longer_than_a_commit_takes() {
        let lag = |committed| GroupLag { group: GROUP.into(), committed, records: 2 };
        assert_eq!(lags(WorkResult::Commit, Some(1), 10), []);
        assert_eq!(lags(WorkResult::Commit, Some(1), 40), [lag(1)]);
        assert_eq!(lags(WorkResult::Commit, Some(2), 40), []);
        assert_eq!(lags(WorkResult::Commit, None, 40), [lag(0)], "it has never come to read");
    }

    #[test]
    fn a_group_that_never_commits_does_not_lag() {
        assert_eq!(lags(WorkResult::NewRecord, Some(1), 40), []);
    }
}
