//! A topic is deleted while clients write to it or commit.

use trial_model::{
    event::{Event, EventKind},
    protocol::ErrorCode,
    time::Instant,
    units::{GroupId, NodeId, TopicPartition},
};

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{
    history::{SendOutcome, SentRecord, SettleProgress},
    scene::Scene,
    setup::JudgeSetup,
    state::Lookup,
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "deleted_topics",
    is_bug: false,
    lasts: false,
    happens: "a topic is deleted while clients write to it or commit",
    then: "they try again until their timeouts are over: an unknown topic may only mean that the broker's metadata is old",
    ticket: "",
    on_kafka: OnKafka::Seen("regressions/producer-aborts-records-for-a-deleted-topic"),
};

/// For each group and partition, the client whose last commit failed because the topic is unknown, and when. The client
/// tries again until the commit times out.
#[derive(Default)]
pub(super) struct CommitsInVain(Lookup<GroupId, Lookup<TopicPartition, (NodeId, Instant)>>);

impl ExcuseState for CommitsInVain {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks { after: &[EventKind::CommitFailed], ..Hooks::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event) {
        if let Event::CommitFailed {
            group,
            partition,
            error: ErrorCode::UnknownTopicOrPartition,
            retried: true,
            ..
        } = event
        {
            self.0.entry(group.clone()).or_default().insert(*partition, (scene.node, scene.at));
        }
    }
}

impl Scene<'_> {
    /// Whether a producer has sent only records to deleted topics since the faults ended, besides those that timed out.
    pub(crate) fn sends_to_deleted_topics(&self, producer: NodeId, since: &SettleProgress) -> bool {
        let (all, waiting) = self.records_for_deleted_topics(producer, since.first.unwrap_or_default());
        self.grants(&EXCUSE, since.sent == all || since.sent == since.timed_out + waiting)
    }

    /// Whether a member is stuck in `commitSync` because one of its topics was deleted.
    pub(crate) fn commits_to_deleted_topic(&self, member: NodeId) -> bool {
        let Some(owner) = self.cluster.groups.owner(member) else { return false };
        let state = self.state::<CommitsInVain>();
        let Some(failed) = state.0.get(&owner.group) else { return false };
        let in_vain = owner.partitions.iter().filter_map(|id| failed.get(id).copied());
        self.grants(
            &EXCUSE,
            in_vain
                .into_iter()
                .any(|(node, at)| node == member && self.at.since(at) < self.setup.patience.lag),
        )
    }

    /// How many records a producer has sent since `first` to topics that are deleted, and how many of them have no
    /// outcome.
    fn records_for_deleted_topics(&self, producer: NodeId, first: Instant) -> (u32, u32) {
        let sent = self.history.records.iter().rev().take_while(|sent| sent.at >= first);
        let is_for_deleted = |sent: &&SentRecord| {
            let place = self.history.partitions.get(sent.place as usize);
            sent.node == producer && place.is_some_and(|place| self.cluster.is_name_deleted(place.id.topic))
        };
        let (mut all, mut waiting) = (0, 0);
        for sent in sent.filter(is_for_deleted) {
            all += 1;
            waiting += u32::from(sent.outcome == SendOutcome::InFlight);
        }
        (all, waiting)
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::Event,
        protocol::ErrorCode,
        units::{NodeId, Offset},
    };
    use trial_trace::world_event::Phase;

    use crate::testing::*;

    #[test]
    fn a_member_whose_commit_waits_for_a_deleted_topic_is_excused() {
        let mut bench = Bench::of("consumers_reach_the_end").begun();
        bench.owns(C1, 3, &[P]).send(P1, 0);
        bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]).phase(Phase::Settle).wait(5);
        assert_eq!(bench.unsettled().len(), 1);
        bench.commit_sent(C1, 9).commit_retried(C1, 9, ErrorCode::CoordinatorLoadInProgress);
        assert_eq!(bench.unsettled().len(), 1);
        bench.commit_retried(C1, 9, ErrorCode::UnknownTopicOrPartition);
        assert!(bench.unsettled().is_empty());
        bench.wait(5);
        assert_eq!(bench.unsettled().len(), 1, "the commit has not been retried for a while");
    }

    #[test]
    fn a_producer_that_waits_for_a_deleted_topic_is_excused() {
        let mut bench = Bench::of("clients_recover").begun();
        bench.phase(Phase::Settle).send(P1, 1);
        assert_eq!(bench.unsettled().len(), 1);
        let (topic, name) = (P.topic, || "orders".into());
        bench.say(
            NodeId::controller(1),
            Event::TopicCreated { topic, name: name(), at: Offset(8), active: true },
        );
        assert_eq!(bench.unsettled().len(), 1);
        bench.say(
            NodeId::controller(1),
            Event::TopicDeleted { topic, name: name(), at: Offset(9), active: true },
        );
        assert!(bench.unsettled().is_empty());
        // An application also drops records when it aborts their transaction.
        bench.say(P1, failed(ErrorCode::TransactionAbortable));
        assert!(bench.unsettled().is_empty());
    }
}
