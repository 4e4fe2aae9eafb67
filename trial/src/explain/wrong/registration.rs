//! Wrong decisions about a broker's registration in ZooKeeper, which leave a running broker unknown to the controller.

use std::collections::BTreeMap;

use trial_model::{
    event::Event,
    units::{BrokerEpoch, NodeId},
};
use trial_sim::trace::names::RunNames;

use super::{super::record::CausalTrace, Mistake, Place, Wrong};
use crate::report::words::seconds;

/// The last registration of a broker, if it is that of an earlier process, or no controller has seen it.
pub(super) fn unknown(record: &CausalTrace, names: &RunNames) -> Option<Wrong> {
    let mut received: BTreeMap<NodeId, Vec<(usize, BrokerEpoch)>> = BTreeMap::new();
    // The newest epoch of each broker that a controller has reported, and whether the broker counts as alive.
    let mut known: BTreeMap<NodeId, (BrokerEpoch, bool)> = BTreeMap::new();
    let (mut controller, mut on_zookeeper) = (None, false);
    for (nth, entry) in record.entries.iter().enumerate() {
        match entry.event() {
            Some((node, Event::BrokerEpochReceived { epoch })) => {
                received.entry(node).or_default().push((nth, *epoch));
            }
            Some((_, Event::BrokerUnfenced { broker, epoch, .. })) => {
                known.insert(*broker, (*epoch, true));
            }
            Some((_, Event::BrokerFenced { broker, epoch, .. })) => {
                known.insert(*broker, (*epoch, false));
            }
            Some((node, Event::ControllerActivated { .. })) => controller = Some(node),
            Some((node, _)) => on_zookeeper |= node.is_zookeeper(),
            None => {}
        }
    }
    let controller = controller.filter(|_| on_zookeeper)?;
    received.iter().find_map(|(broker, epochs)| {
        let [.., (before, old), (nth, epoch)] = epochs[..] else { return None };
        let (seen, is_alive) = *known.get(broker)?;
        let (name, since) = (names.node_name(*broker), seconds(record.entries[before].at.0, 3));
        let (mistake, node, what, but, mark) = if old == epoch && !is_alive {
            let what = format!("{name} took the znode of its former session for its registration");
            let but = format!("that session had registered at {since}s, and its znode ended with it");
            (Mistake::KeptOldRegistration, *broker, what, but, "an old session's")
        } else if seen < epoch && is_alive {
            let what = format!("{} did not notice that {name} registered again", names.node_name(controller));
            let but = format!("the broker epoch is {epoch}, and the controller keeps that of {since}s");
            (Mistake::MissedRestart, controller, what, but, "never noticed")
        } else {
            return None;
        };
        let (place, at) = (Place::Entry(nth), record.entries[nth].at);
        Some(Wrong {
            mistake,
            place,
            at,
            node,
            partition: None,
            what,
            but,
            mark: mark.into(),
            against: Some(before),
        })
    })
}
