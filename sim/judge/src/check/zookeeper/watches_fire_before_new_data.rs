//! Does a ZooKeeper client learn of a change that it watches, before it can see the change? (`BB-Zk-Watch`)

use std::collections::BTreeMap;

use trial_model::{
    event::{Event, EventKind, SessionState, ZooKeeperCall},
    printable::printable,
    units::NodeId,
    zookeeper::{WatchKind, ZnodeEvent, Zxid},
};
use trial_trace::world_event::WorldEvent;

use super::{Check, Coordination, Finding, Found, Hears, Label, Name, Scene, Violation, declare};
use crate::state::Lookup;

declare! {
    safety(watches_fire_before_new_data, "BB-Zk-Watch").only_under(Coordination::ZooKeeper);
    about "A client of ZooKeeper gets the event of a watch before any response that includes the change, also if it has changed its server.";
    judged_by Check: WatchesFireBeforeNewData::default();
    leads_to [controller_is_active];
    finds WatchMissed "{node} misses a change that it watches";
}

#[derive(Default)]
struct WatchesFireBeforeNewData {
    /// The changes of each znode, in order.
    changes: Lookup<String, Vec<(Zxid, ZnodeEvent)>>,
    /// The watches of each client, with the transaction after which they were set.
    watches: Lookup<NodeId, BTreeMap<(WatchKind, String), Zxid>>,
}

impl Check for WatchesFireBeforeNewData {
    fn hears(&self) -> Hears {
        Hears {
            before: &[
                EventKind::ZooKeeperApplied,
                EventKind::ZooKeeperAnswered,
                EventKind::ZooKeeperWatchFired,
                EventKind::ZooKeeperSessionChanged,
            ],
            ..Hears::default()
        }
    }

    fn world(&mut self, _scene: Scene<'_>, event: &WorldEvent, _found: &mut Found) {
        if let WorldEvent::NodeStopped { node, .. } = event {
            self.watches.remove(node);
        }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let watches = self.watches.entry(scene.node).or_default();
        match event {
            _ if !scene.cluster.ensemble.lossy.is_empty() => {}
            Event::ZooKeeperApplied { transaction }
                if transaction.call.zxid > scene.cluster.ensemble.committed =>
            {
                for (what, path) in &transaction.changes {
                    self.changes.entry(path.clone()).or_default().push((transaction.call.zxid, *what));
                }
            }
            Event::ZooKeeperWatchFired { what, path } => {
                watches.retain(|(kind, watched), _| watched != path || !what.fires().contains(kind));
            }
            Event::ZooKeeperSessionChanged { state: SessionState::Expired, .. } => watches.clear(),
            // ZooKeeper's guide: a znode that comes and goes while the client is disconnected fires no watch.
            Event::ZooKeeperSessionChanged { .. } => {
                watches.retain(|(kind, _), _| *kind != WatchKind::Exists)
            }
            Event::ZooKeeperAnswered { call, watch } => {
                self.answered(scene.node, call, found);
                let watches = self.watches.entry(scene.node).or_default();
                watches.extend(watch.map(|kind| ((kind, call.path.clone()), call.zxid)));
            }
            _ => {}
        }
    }
}

impl WatchesFireBeforeNewData {
    fn answered(&mut self, client: NodeId, call: &ZooKeeperCall, found: &mut Found) {
        self.watches.entry(client).or_default().retain(|(kind, path), since| {
            let changes = self.changes.get(path).map_or(&[][..], Vec::as_slice);
            let later = changes[changes.partition_point(|it| it.0 <= *since)..].iter();
            let mut seen = later.take_while(|it| it.0 <= call.zxid);
            let Some((zxid, what)) = seen.find(|it| it.1.fires().contains(kind)) else { return true };
            found.report(INFO.name, |n| {
                let headline =
                    format!("{} misses a change of {}, which it watches", Name(n, client), printable(path));
                Violation::new(Finding::WatchMissed, headline)
                    .by(client)
                    .line(Label::Since, format!("{since}, when it set the watch"))
                    .line(Label::Missing, format!("{what:?} at {zxid}"))
                    .line(Label::Read, format!("{call}, at {}", call.zxid))
            });
            false
        });
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::Event,
        zookeeper::{WatchKind, ZnodeEvent},
    };

    use super::INFO;
    use crate::testing::*;

    fn changed() -> Bench {
        let mut bench = Bench::on_zookeeper(INFO.name);
        bench.reads_znode(1, "/a", Some(WatchKind::Data));
        bench.applies(1, Applied::after(1, 2).changing(ZnodeEvent::NodeDataChanged, "/a"));
        bench
    }

    #[test]
    fn an_answer_after_the_change_needs_the_event_first() {
        let mut bench = changed();
        bench.reads_znode(1, "/b", None);
        assert_eq!(bench.fired(), 0, "a server may be behind");
        bench.reads_znode(2, "/b", None);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn a_watch_that_has_fired_passes() {
        let mut bench = changed();
        bench.say(b(1), Event::ZooKeeperWatchFired { what: ZnodeEvent::NodeDataChanged, path: "/a".into() });
        assert_eq!(bench.reads_znode(2, "/a", None).fired(), 0);
    }
}
