//! What the request queues of the servers have to do with a record's wait.

use std::{ops::Range, time::Duration};

use trial_model::{
    event::Event,
    time::Instant,
    units::{NodeId, TopicPartition},
};
use trial_sim::{
    check::JudgeSetup,
    judge::{
        state::Cluster,
        totals::queued::{QueueStall, RequestHistory},
    },
    trace::names::RunNames,
};

use crate::explain::record::{CausalTrace, EventSource};

/// Clients may need so long to find the leader after the controller's queue has moved again.
const AFTERMATH: Duration = Duration::from_secs(2);

/// The requests of a record.
pub(super) fn history(record: &CausalTrace) -> RequestHistory {
    let mut history = RequestHistory::default();
    for entry in &record.entries {
        if let Some((node, event)) = entry.event() {
            history.event(entry.at, node, event);
        }
    }
    history
}

/// A leader was fenced, because its heartbeats did not get through the request queue of the controller.
pub(super) struct FencedInQueue {
    /// The position of `broker.fenced` in the record.
    pub entry: usize,
    pub controller: NodeId,
    broker: NodeId,
    stall: QueueStall,
}

impl FencedInQueue {
    /// The first such fencing of a partition's leader that `wait` may follow from.
    pub fn before(
        record: &CausalTrace,
        history: &RequestHistory,
        id: TopicPartition,
        wait: &Range<Instant>,
    ) -> Option<FencedInQueue> {
        // Only the processes of brokers matter, and those need no setup.
        let (mut deposed, mut cluster) = (None, Cluster::new(&JudgeSetup::default()));
        let entries = record.entries.iter().enumerate().take_while(|(_, entry)| entry.at < wait.end);
        for (nth, entry) in entries {
            if let EventSource::Done(event) = &entry.what {
                cluster.world(entry.at, event);
            }
            match entry.event() {
                Some((_, Event::LeaderElected { partition, from, active: true, .. })) if *partition == id => {
                    deposed = from.map(|leader| (leader, entry.at));
                }
                // The same decision takes the broker's partitions from it first.
                Some((controller, Event::BrokerFenced { broker, active: true, .. }))
                    if deposed == Some((*broker, entry.at)) && cluster.silent_since(*broker).is_none() =>
                {
                    let stall = history.stall(controller, entry.at);
                    if let Some(stall) = stall.filter(|it| wait.start <= it.during.end + AFTERMATH) {
                        return Some(FencedInQueue { entry: nth, controller, broker: *broker, stall });
                    }
                }
                _ => {}
            }
        }
        None
    }

    /// The decision, what stands against it, and a remark for the margin.
    pub fn words(&self, names: &RunNames) -> [String; 3] {
        let (controller, broker) = (names.node_name(self.controller), names.node_name(self.broker));
        [
            format!("{controller} fenced {broker}"),
            format!(
                "{broker} was running. Its heartbeats waited in the request queue of {controller}: {}",
                self.stall.cause()
            ),
            format!("its heartbeats wait in the queue of {controller}"),
        ]
    }
}
