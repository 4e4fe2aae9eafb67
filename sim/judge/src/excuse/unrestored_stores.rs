//! A changelog loses the marker of a transaction, or has a damaged batch.

use trial_model::units::{NodeId, TopicPartition};

use super::{Excuse, OnKafka};
use crate::{MemberInfo, scene::Scene, state::Partition};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "unrestored_stores",
    is_bug: false,
    lasts: true,
    happens: "the changelog of a `processor` loses the marker of a transaction, or has a damaged batch",
    then: "the processor cannot read past the open transaction or the batch, and its store is never restored",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/changelog-is-damaged-before-a-restore"),
};

impl<'a> Scene<'a> {
    /// The partition from which a processor restores its store of `input`.
    pub(crate) fn changelog_of(&self, client: NodeId, input: TopicPartition) -> Option<&'a Partition> {
        let topic = self.setup.client(client)?.member.as_ref()?.changelog.as_ref()?;
        self.cluster.partition_named(topic, input.partition)
    }

    /// Whether a changelog of a member's group has lost records, or cannot be read to its end.
    pub(super) fn has_damaged_changelog(&self, member: &MemberInfo) -> bool {
        let is_changelog = |name: &str| {
            let store = name.strip_prefix(&*member.group.0).and_then(|rest| rest.strip_suffix("-changelog"));
            store.is_some_and(|store| store.starts_with('-'))
        };
        let all =
            self.cluster.partitions.iter().filter(|it| it.has_lost_records() || it.has_unreadable_batch());
        let mut changelogs = all.filter(|it| self.cluster.topic_name(it.id.topic).is_some_and(is_changelog));
        self.grants(&EXCUSE, changelogs.any(|it| it.has_unreadable_batch() || self.has_loss(it, |_| true)))
    }
}

#[cfg(test)]
mod tests {
    use trial_model::event::{Event, ReplicaRole};
    use trial_trace::world_event::Phase;

    use crate::testing::*;

    /// Its store is never restored behind a transaction whose marker is lost.
    #[test]
    fn a_processor_whose_changelog_has_lost_records_is_excused() {
        for (topic, reported) in [("billing-counts-changelog", 0), ("billing-counts", 1)] {
            let mut bench =
                Bench::with("consumers_reach_the_end", |setup| setup.topic_defaults.unclean = true).begun();
            bench.named(topic).say(C1, Event::Assigned { partitions: vec![P] });
            bench.replicated(0, 1, 7, &[]).hw(1, 1, 1, &[1]).elected(2, 2, &[2], true).leads(2, 2);
            bench.append(b(2), ReplicaRole::Leader, 0, 2, 8).hw(2, 2, 1, &[2]).phase(Phase::Settle).wait(5);
            assert_eq!(bench.unsettled().len(), reported, "{topic}");
        }
    }
}
