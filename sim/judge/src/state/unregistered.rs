//! What a restarted coordinator does before it has registered again.

use trial_model::{
    event::{BrokerState, Event, GroupState},
    units::{NodeId, TopicPartition},
};

use super::Cluster;

impl Cluster {
    /// Whether checks may judge an event, and [`Cluster::apply`] may take it. Of the others, notes what lasts.
    #[inline]
    pub(crate) fn admits(&mut self, node: NodeId, event: &Event) -> bool {
        self.groups.note_downgrade(event);
        let is_unseen = self.is_unseen_group_state(node, event) && !self.setup.has_zookeeper();
        if is_unseen {
            self.groups.note_unseen(node, event);
        }
        !is_unseen
    }

    /// Whether a restarted coordinator reports a group before its registration. No member can see that state, and the next
    /// coordinator reports what lasts of it, except for a deletion.
    #[inline]
    fn is_unseen_group_state(&self, node: NodeId, event: &Event) -> bool {
        match event {
            Event::GroupStateChanged { state: GroupState::Dead, .. } => false,
            Event::GroupStateChanged { .. } | Event::MemberReconciled { .. } => self
                .broker(node)
                .is_some_and(|it| it.epoch.is_none() && it.state == Some(BrokerState::Starting)),
            _ => false,
        }
    }

    /// Whether a broker that appends to this partition as its leader does so as an unregistered coordinator. It also
    /// leads on after its registration, until its metadata has caught up.
    #[inline]
    pub(crate) fn writes_unregistered(&self, node: NodeId, id: TopicPartition) -> bool {
        self.broker(node).is_some_and(|it| it.epoch.is_none() || it.state == Some(BrokerState::Starting))
            && self.is_internal(id.topic)
    }
}
