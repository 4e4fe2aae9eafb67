//! What must hold for a consumer's partitions after each step. `group` has its membership, and `duties` its timers.

mod group;
mod duties;

use super::{
    Consumer, LookupTarget, Schedule, SentRequest,
    positions::{FetchState, PartitionIndex},
};
use crate::{
    client::invariants::{Broken, LastStep, rules},
    machine::Channel,
    protocol::Response,
};

impl Consumer {
    fn assigned(&self) -> usize {
        self.partitions.iter().filter(|it| it.assigned).count()
    }

    fn looks_up(&self, target: LookupTarget) -> bool {
        self.net.has(|sent| match sent {
            SentRequest::ListOffsets(asked, _) => asked.iter().any(|it| it.0 == target),
            SentRequest::EpochEnds(asked) => asked.iter().any(|it| LookupTarget::Partition(it.0) == target),
            _ => false,
        })
    }

    pub(crate) fn verify(&self, step: LastStep<'_>, broken: &mut Broken) {
        let response = step.response(Channel::MAIN);
        let schedules = self
            .partitions
            .iter()
            .map(|it| it.schedule)
            .chain(self.end_queries.values().map(|it| it.schedule));
        let by_broker = self
            .fetchable
            .values()
            .map(|it| it.len())
            .chain(self.lookups_by_broker.values().map(|it| it.len()));
        let listed = by_broker.sum::<usize>() + self.leaderless.len() + self.backing_off.iter().count();
        let is_misled = matches!(response, Some(Response::OffsetForLeaderEpoch(it)) if it.partitions.iter().any(|it| it.result.is_err()));
        rules! { broken;
            "its lists do not have the waiting partitions": schedules.filter(|it| *it != Schedule::Idle).count() == listed;
            "it is wrong about its Fetch requests":
                self.net.purposes().filter(|it| matches!(it.1, SentRequest::Fetch(_))).count() == self.fetching.len();
            "it is wrong about its fetched records": self.partitions.iter().filter(|it| it.buffered).count() == self.buffered.len();
            "it is wrong about an end offset": self.end_queries.iter().all(|(nth, it)| {
                [it.schedule == Schedule::Idle, self.looks_up(LookupTarget::End(*nth))] == [it.asked; 2]
            });
            "it announces its partitions again": self.announced.is_none_or(|it| it < self.assigned());
            "it trusts doubtful metadata":
                is_misled || step.has_lost(Channel::MAIN) || step.has_lost(Channel::GROUP) => self.view.is_in_doubt();
            "a failed lookup has no back-off": is_misled => self.partitions.iter().any(|it| it.failures > 0 && it.retry_at >= step.now);
        }
        (0..self.partitions.len()).for_each(|at| self.verify_partition(PartitionIndex(at), broken));
        self.net.verify(broken);
        self.view.verify(step.now, self.net.has(|it| matches!(it, SentRequest::Metadata)), response, broken);
        if let Some(group) = &self.group {
            self.verify_group(group, step, broken);
        }
    }

    fn verify_partition(&self, at: PartitionIndex, broken: &mut Broken) {
        let it = &self.partitions[at.0];
        let needs_leader = match it.state {
            _ if !it.assigned => {
                rules! { broken;
                    "it keeps the state of a revoked partition": it.state == FetchState::Starting
                        && it.position.is_none() && it.preferred.is_none() && it.schedule == Schedule::Idle;
                }
                return;
            }
            // A processor that goes back leaves the schedule as it is.
            FetchState::AwaitingCommitted { .. } => {
                rules! { broken; "it keeps a position that it gave up": it.position.is_none(); }
                return;
            }
            FetchState::Resetting { asked, .. } | FetchState::Validating { asked } => {
                rules! { broken; "it waits for a lookup that is not in flight": asked => self.looks_up(LookupTarget::Partition(at)); }
                !asked
            }
            FetchState::Fetching => !(it.paused || it.buffered || it.pending),
            FetchState::Starting | FetchState::Seeking(_) => true,
            FetchState::Stuck => false,
        };
        rules! { broken; "the schedule of a partition does not fit its state": needs_leader == (it.schedule != Schedule::Idle); }
        let known = self.view.leadership(it.topic, it.partition);
        let Some(leader) = known.leader else { return };
        rules! { broken;
            "it forgets the id of a topic": it.known == self.view.partition(it.topic, it.partition);
            "it has not validated a position": it.state == FetchState::Fetching
                => it.position.and_then(|it| it.leader).map(|it| it.1) == known.epoch;
            "the schedule of a partition does not fit its leader": match it.schedule {
                Schedule::Fetch(from) => it.state == FetchState::Fetching && from == it.preferred.map_or(leader, |it| it.replica),
                Schedule::LookUp(at) => it.state != FetchState::Fetching && at == leader,
                Schedule::BackingOff(until) => until == it.retry_at,
                Schedule::Leaderless => false,
                Schedule::Idle => true,
            };
        }
    }
}
