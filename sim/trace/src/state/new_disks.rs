//! The brokers whose disks were replaced, until they lead again.

use std::collections::BTreeMap;

use trial_model::{
    event::{Event, PartitionState},
    units::{BrokerEpoch, NodeId, NodeSet, Offset},
};

/// The brokers whose disks were replaced.
#[derive(Default)]
pub struct NewDisks {
    /// Those that have not been unfenced since, with the epoch of their present process.
    fenced: BTreeMap<NodeId, Option<BrokerEpoch>>,
    /// Those that have been unfenced once, in their present process.
    unfenced: NodeSet,
    /// The last record that unfenced each broker. Every controller reports it.
    records: BTreeMap<NodeId, Offset>,
}

impl NewDisks {
    pub fn replaced(&mut self, node: NodeId) {
        self.fenced.insert(node, None);
    }

    /// Whether no process of a broker has been unfenced with its new disks.
    pub fn are_unused(&self, node: NodeId) -> bool {
        self.fenced.contains_key(&node)
    }

    pub fn started(&mut self, node: NodeId) {
        self.unfenced.remove(node);
    }

    #[inline]
    pub fn hear(&mut self, node: NodeId, event: &Event) {
        if let Event::BrokerEpochReceived { epoch } = *event {
            self.fenced.entry(node).and_modify(|it| *it = Some(epoch));
        } else if let Event::BrokerUnfenced { broker, epoch, at, .. } = *event
            && self.records.get(&broker) < Some(&at)
        {
            self.records.insert(broker, at);
            self.unfenced.remove(broker);
            // A late heartbeat may unfence the process that had the former disks.
            if self.fenced.get(&broker) == Some(&Some(epoch)) {
                self.fenced.remove(&broker);
                self.unfenced.insert(broker);
            }
        }
    }

    /// The brokers that were unfenced with new disks since the last call, and for which one of the partitions still waits.
    pub fn take_passed_over<'a>(&mut self, partitions: impl Iterator<Item = &'a PartitionState>) -> NodeSet {
        let unfenced = std::mem::take(&mut self.unfenced);
        if unfenced.is_empty() {
            return unfenced;
        }
        partitions
            .flat_map(|state| unfenced.iter().filter(move |node| NewDisks::waits_for(state, *node)))
            .collect()
    }

    /// Whether a partition has no leader, and no other candidate than the replica on `node`.
    pub fn waits_for(state: &PartitionState, node: NodeId) -> bool {
        state.leader.is_none()
            && state.replicas.contains(&node)
            && state.isr.iter().chain(state.elr.iter()).all(|it| it == node)
    }
}
