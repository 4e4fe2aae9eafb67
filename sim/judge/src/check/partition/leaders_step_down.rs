//! Does a leader stop appending once it knows of a newer leader epoch? (`WB-StepDown`)

use trial_model::{
    controller::image::Image,
    event::{Event, EventKind, ReplicaRole},
    node::Node,
    units::{LeaderEpoch, NodeId, TopicPartition},
};

use super::{
    Callers, Cited, Finding, Found, Inside, Inspect, Label, Mistake, Name, Outside, Violation, declare,
};

declare! {
    safety(leaders_step_down, "WB-StepDown");
    about "A broker that has applied a newer leader epoch of a partition appends nothing more as leader of an older one, not even during its shutdown.";
    needs [ShutdownLines];
    judged_by Inspect: LeadersStepDown;
    leads_to [];
    relies_on OwnTopic;
    finds AppendsInOldEpoch "{node} appends to {partition} in epoch, which is over" ["it leads" "it applied"]
        as AppendedWhenDeposed;
}

struct LeadersStepDown;

impl Inspect for LeadersStepDown {
    fn inspects(&self) -> &'static [EventKind] {
        &[EventKind::Appended]
    }

    fn inspect(&mut self, inside: Inside<'_>, found: &mut Found) {
        let Inside { node, state, events, .. } = inside;
        let Node::Broker(broker) = state else { return };
        let Some((id, epoch, newer)) = late(events, |id| broker.epoch_applied(id)) else { return };
        tell(node, id, [epoch, newer], broker.image(), found);
    }

    fn observes(&self) -> bool {
        true
    }

    fn observe(&mut self, outside: &Outside<'_>, _: Callers<'_>, found: &mut Found) {
        let applied = |id| Some(outside.image.partition(id).filter(|_| outside.is_current)?.leader_epoch);
        if let Some((id, epoch, newer)) = late(outside.events, applied) {
            tell(outside.node, id, [epoch, newer], outside.image, found);
        }
    }
}

/// The first append that the broker made in a step as leader of an old epoch. Returns the partition, the old epoch, and
/// the newer epoch that the broker had applied before.
fn late(
    events: &[Event],
    applied: impl Fn(TopicPartition) -> Option<LeaderEpoch>,
) -> Option<(TopicPartition, LeaderEpoch, LeaderEpoch)> {
    // Metadata applied in the same step may have come after the append.
    if events
        .iter()
        .any(|event| matches!(event, Event::MetadataApplied { .. } | Event::ControlRequestHandled { .. }))
    {
        return None;
    }
    events.iter().find_map(|event| {
        let Event::Appended { partition, role: ReplicaRole::Leader, epoch, .. } = *event else { return None };
        let newer = applied(partition).filter(|newer| *newer > epoch)?;
        Some((partition, epoch, newer))
    })
}

fn tell(
    node: NodeId,
    id: TopicPartition,
    [epoch, newer]: [LeaderEpoch; 2],
    image: &Image,
    found: &mut Found,
) {
    let is_moved = image.partition(id).is_some_and(|it| !it.replicas.contains(&node));
    found.report(INFO.name, |n| {
        Violation::new(
            Finding::AppendsInOldEpoch,
            format!("{} appends to {} as leader of epoch {epoch}, which is over", Name(n, node), Name(n, id)),
        )
        .in_partition(id)
        .by(node)
        .mistaken(is_moved.then_some(Mistake::KeptMovedReplica))
        .against(Cited::state_of(id))
        .told(
            format!("appended to {} as leader of epoch {epoch}", Name(n, id)),
            format!("it had applied epoch {newer}"),
        )
        .line(Label::Leader, format!("epoch {epoch}"))
        .line(Label::Applied, format!("epoch {newer}"))
    });
}

#[cfg(test)]
mod tests {
    use trial_model::units::Offset;

    use super::*;
    use crate::testing::*;

    fn appended(role: ReplicaRole, epoch: u32) -> Event {
        Event::Appended {
            partition: P,
            role,
            base: Offset(4),
            end: Offset(5),
            epoch: LeaderEpoch(epoch),
            crc: 7,
            producer: None,
            control: false,
            max_timestamp: trial_model::time::Timestamp(0),
        }
    }

    #[test]
    fn an_append_in_an_old_epoch_is_reported() {
        let two = |_| Some(LeaderEpoch(2));
        assert_eq!(late(&[appended(ReplicaRole::Leader, 1)], two), Some((P, LeaderEpoch(1), LeaderEpoch(2))));
    }

    #[test]
    fn appends_of_the_newest_leader_and_of_followers_pass() {
        let two = |_| Some(LeaderEpoch(2));
        assert_eq!(late(&[appended(ReplicaRole::Leader, 2)], two), None);
        assert_eq!(late(&[appended(ReplicaRole::Follower, 1)], two), None);
        assert_eq!(late(&[appended(ReplicaRole::Leader, 1)], |_| None), None);
        let heard = Event::MetadataApplied {
            end: Offset(9),
            epoch: LeaderEpoch(1),
            fingerprint: 3,
            from_snapshot: false,
        };
        assert_eq!(late(&[appended(ReplicaRole::Leader, 1), heard], two), None);
    }
}
