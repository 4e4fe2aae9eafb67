//! Why a leader may reject a producer's oldest open batch as out of order. `new_numbers` and `overtaken_batches` need a reason.

use trial_model::{
    event::{Event, EventKind},
    time::Instant,
    units::{NodeId, TopicPartition},
};

use super::{ExcuseState, Hooks};
use crate::{
    history::{SendOutcome, SentRecord},
    scene::Scene,
    setup::JudgeSetup,
    state::{Lookup, Partition},
};

/// How many batches of each producer a leader remembers.
const REMEMBERED: usize = 5;

/// When each replica last rebuilt its producer state. A producer snapshot has only one batch of each producer.
#[derive(Default)]
pub(super) struct ProducerReloads(Lookup<(TopicPartition, NodeId), Instant>);

impl ExcuseState for ProducerReloads {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks {
            before: &[EventKind::Recovered, EventKind::Truncated, EventKind::LogPlaced],
            ..Hooks::default()
        }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event) {
        if let Event::Recovered { partition, .. }
        | Event::Truncated { partition, .. }
        | Event::LogPlaced { partition, from: Some(_), .. } = event
        {
            self.0.insert((*partition, scene.node), scene.at);
        }
    }
}

impl ProducerReloads {
    /// Whether a replica that has led since then has also rebuilt its state since then.
    fn by_a_leader(&self, partition: &Partition, since: Instant) -> bool {
        let first = partition.leaderships.partition_point(|it| it.at <= since).saturating_sub(1);
        let mut leaders = partition.leaderships[first..].iter();
        leaders.any(|it| self.0.get(&(partition.id, it.node)).is_some_and(|at| *at >= since))
    }
}

impl Scene<'_> {
    /// Whether a leader may take the batch that begins with `sent` neither for the next one nor for a retry.
    pub(super) fn may_be_out_of_order(&self, sent: &SentRecord) -> bool {
        let id = self.history.partitions[sent.place as usize].id;
        let own =
            || self.history.records.iter().rev().filter(|it| (it.node, it.place) == (sent.node, sent.place));
        let earlier = || own().filter(|it| it.nth < sent.nth);
        let previous = earlier().next().filter(|it| self.history.are_of_one_process(it, sent));
        // A leader accepts any sequence number of a new producer, so a later batch may have come first.
        let (Some(previous), Some(partition)) = (previous, self.cluster.partition(id)) else { return true };
        let follows_gap = previous.outcome != SendOutcome::Acked
            || earlier().any(|it| it.outcome != SendOutcome::Acked && it.told >= sent.at);
        let later = own().take_while(|it| it.nth > sent.nth);
        let is_evicted = later.filter(|it| it.outcome == SendOutcome::Acked).count() >= REMEMBERED;
        let patience = &self.setup.patience;
        follows_gap
            || is_evicted
            || self.at.since(previous.at).saturating_add(patience.clocks) >= patience.producer_expiration
            || self.state::<ProducerReloads>().by_a_leader(partition, sent.at)
            || self.has_had_forgetful_leader(partition)
            || self.may_lack_records_since(partition, previous.at)
            || self.cluster.has_namesake(id.topic)
    }
}
