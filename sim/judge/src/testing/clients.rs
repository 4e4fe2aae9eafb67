//! What clients say, for tests of several checks and excuses.

use std::time::Duration;

use trial_model::{
    event::{Event, RecordTag},
    protocol::ErrorCode,
    time::Instant,
    units::{LeaderEpoch, NodeId, Offset, ProducerEpoch, ProducerId},
};

use super::{Bench, C1, GROUP, P, P1, TXN, b, member};
use crate::{
    check::{WorkPlan, WorkResult},
    setup::OperatorCalls,
};

/// A client is told the latest or the first offset of the partition.
pub fn listed(offset: u64, latest: bool) -> Event {
    Event::OffsetListed { partition: P, latest, offset: Some(Offset(offset)), asked_after: u64::MAX }
}

/// The producer's record 1 was not written.
pub fn failed(error: ErrorCode) -> Event {
    Event::RecordFailed { tag: RecordTag(1), partition: Some(P), error, maybe_written: false }
}

/// The producer has got an id and an epoch.
pub fn holds(bench: &mut Bench, id: u64, epoch: u16) -> &mut Bench {
    bench.say(P1, Event::ProducerEpochRaised { id: ProducerId(id), epoch: ProducerEpoch(epoch) })
}

/// The producer gets a fatal error. Returns the number of violations.
pub fn fails_with(bench: &mut Bench, error: ErrorCode) -> u64 {
    let (transactional_id, nth, fatal, maybe_committed) = (TXN.into(), 1, true, false);
    bench.say(P1, Event::TransactionFailed { transactional_id, nth, error, fatal, maybe_committed });
    bench.fired()
}

/// The consumer learns of a partition and is told that it is the group leader.
pub fn joins_as_leader(bench: &mut Bench) {
    let (leader, epoch) = (Some(b(1)), LeaderEpoch(1));
    bench.say(C1, Event::MetadataLearned { partition: P, leader, epoch });
    let (group, member) = (GROUP.into(), member(C1));
    bench.say(C1, Event::GroupJoined { group, member, generation: 5, leads: true });
}

/// One client has work, and needs up to five seconds for a result. `clients_make_progress` judges it.
pub fn at_work(node: NodeId, result: WorkResult) -> Bench {
    at_work_until(node, result, Instant::FOREVER, false)
}

/// The same, with an application that ends. `old` are the rules before `transaction.version` 2.
pub fn at_work_until(node: NodeId, result: WorkResult, until: Instant, old: bool) -> Bench {
    at_work_with(node, result, old, |plan| plan.until = until)
}

/// The same, with another plan.
pub fn at_work_by(node: NodeId, result: WorkResult, change: impl FnOnce(&mut WorkPlan)) -> Bench {
    at_work_with(node, result, false, change)
}

fn at_work_with(node: NodeId, result: WorkResult, old: bool, change: impl FnOnce(&mut WorkPlan)) -> Bench {
    let [pace, recovery] = [5, 30].map(Duration::from_secs);
    let steps = [20, 22].map(|second| Instant(second * 1_000_000_000)).into();
    let calls = OperatorCalls { steps, timeout: Duration::from_secs(60), ..OperatorCalls::default() };
    let endless = WorkPlan::endless(result, pace, recovery);
    let mut plan = WorkPlan { topic: Some("orders".into()), calls, ..endless };
    change(&mut plan);
    let mut bench = Bench::with("clients_make_progress", |setup| {
        setup.old_transactions = old;
        for client in &mut setup.clients {
            client.work = (client.node == node).then(|| plan.clone());
        }
    })
    .begun();
    bench.named("orders");
    bench
}
