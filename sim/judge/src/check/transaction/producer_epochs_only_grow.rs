//! Do the producer epochs of a transactional id only grow? (`WB-ProducerEpoch`)

use trial_model::{
    event::{Event, EventKind},
    units::{NodeId, ProducerEpoch, ProducerId, TransactionalId},
};

use super::{Check, Finding, Found, Hears, Label, Name, Scene, Violation, declare};
use crate::state::Lookup;

declare! {
    safety(producer_epochs_only_grow, "WB-ProducerEpoch");
    about "The producer epoch of a transactional id never goes back, and no two producers have the same epoch. So a new producer always fences the one before it (KIP-98).";
    needs [TransactionLines];
    judged_by Check: ProducerEpochsOnlyGrow::default();
    leads_to [transactions_end_one_way producer_state_matches_log producers_fail_for_a_reason];
    finds ProducerEpochGoesBack "{node} goes back to an older producer epoch";
    finds ProducerEpochShared "{node} has the producer epoch of another producer";
}

#[derive(Default)]
struct ProducerEpochsOnlyGrow {
    /// The producer ids that each transactional id has had before its present one.
    former: Lookup<TransactionalId, Vec<ProducerId>>,
    /// The process that has each epoch: its node, and which of the processes of this node it is.
    holders: Lookup<(ProducerId, ProducerEpoch), (NodeId, u32)>,
}

impl Check for ProducerEpochsOnlyGrow {
    fn hears(&self) -> Hears {
        let before = &[EventKind::TransactionStateChanged, EventKind::ProducerEpochRaised];
        Hears { before, ..Hears::default() }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        match event {
            Event::TransactionStateChanged { transactional_id, by, coordinator, producer, epoch, .. } => {
                let Some(known) = scene.cluster.transactions.get(transactional_id) else { return };
                // A former coordinator may report late what the next one has found in the log.
                if known.by == *by && known.coordinator > *coordinator {
                    return;
                }
                let former = self.former.entry(transactional_id.clone()).or_default();
                let goes_back = match known.producer == *producer {
                    true => *epoch < known.epoch,
                    false => former.contains(producer),
                };
                if known.producer != *producer {
                    former.push(known.producer);
                }
                if !goes_back {
                    return;
                }
                let node = scene.node;
                let excuse = scene.excuse(|scene| scene.excuses_outcomes(INFO.name, Some(transactional_id)));
                found.report_unless(excuse, INFO.name, |n| {
                    Violation::new(
                        Finding::ProducerEpochGoesBack,
                        format!("{} goes back to an older epoch of {transactional_id}", Name(n, node)),
                    )
                    .in_partition(*by)
                    .by(node)
                    .line(
                        Label::Before,
                        format!("producer {} epoch {}, {}s", known.producer, known.epoch, known.at),
                    )
                    .line(Label::Now, format!("producer {producer} epoch {epoch}"))
                });
            }
            Event::ProducerEpochRaised { id, epoch } => {
                let transactional = scene.cluster.transactions.of_producer(*id);
                let Some(known) = transactional else { return };
                let life = scene.cluster.process(scene.node).map_or(0, |process| process.lives);
                let holder = (scene.node, life);
                let other = *self.holders.entry((*id, *epoch)).or_insert(holder);
                if other == holder {
                    return;
                }
                let excuse = scene.excuse(|scene| scene.excuses_outcomes(INFO.name, Some(&known.id)));
                found.report_unless(excuse, INFO.name, |n| {
                    Violation::new(
                        Finding::ProducerEpochShared,
                        format!("two producers have the same epoch of {}", known.id),
                    )
                    .by(scene.node)
                    .line(Label::Producer, format!("{id} epoch {epoch}"))
                    .line(Label::First, Name(n, other.0).to_string())
                    .line(Label::Second, Name(n, scene.node).to_string())
                });
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::Event,
        protocol::transactions::TransactionState::Empty,
        units::{ProducerEpoch, ProducerId},
    };

    use super::INFO;
    use crate::testing::*;

    #[test]
    fn an_epoch_never_goes_back() {
        let mut bench = Bench::of(INFO.name);
        bench.txn_state(1, 1, Empty, 7, 3).txn_state(1, 1, Empty, 7, 3).txn_state(2, 2, Empty, 7, 4);
        assert_eq!(bench.fired(), 0);
        assert_eq!(bench.txn_state(1, 1, Empty, 7, 3).fired(), 0, "a former coordinator reports late");
        assert_eq!(bench.txn_state(2, 2, Empty, 7, 2).fired(), 1);
    }

    #[test]
    fn a_producer_id_whose_epochs_are_used_up_never_returns() {
        let mut bench = Bench::of(INFO.name);
        bench.txn_state(1, 1, Empty, 7, 32_766).txn_state(1, 1, Empty, 8, 0);
        assert_eq!(bench.fired(), 0);
        assert_eq!(bench.txn_state(1, 1, Empty, 7, 32_766).fired(), 1);
    }

    #[test]
    fn two_producers_never_have_the_same_epoch() {
        let raised = || Event::ProducerEpochRaised { id: ProducerId(7), epoch: ProducerEpoch(3) };
        let mut bench = Bench::of(INFO.name);
        bench.txn_state(1, 1, Empty, 7, 3).say(P1, raised()).say(P1, raised());
        assert_eq!(bench.fired(), 0);
        assert_eq!(bench.say(P9, raised()).fired(), 1);
    }
}
