//! What a transaction reports shows in the znodes of the server, and in their fingerprint.

use trial_model::{
    event::Event,
    node::Node,
    zookeeper::{ZnodeEvent, Zxid},
};

use super::demand;
use crate::monitor::{Breach, InFlight, Inspect, Step};

const APPLY: &str = "apply a transaction as it reports";

#[derive(Default)]
pub(super) struct Znodes {
    /// The last transaction in the present role, and the fingerprint after it.
    last: Option<(Zxid, u64)>,
}

impl Inspect for Znodes {
    fn stepped(&mut self, step: &Step<'_>, _: &InFlight) -> Result<(), Breach> {
        let Node::ZooKeeper(server) = step.state else { return Ok(()) };
        for event in step.events {
            self.last.take_if(|_| matches!(event, Event::ZooKeeperRoleChanged { .. }));
            let Event::ZooKeeperApplied { transaction: it } = event else { continue };
            let zxid = it.call.zxid;
            if let Some((_, before)) =
                self.last.replace((zxid, it.fingerprint)).filter(|last| last.0 == it.previous)
            {
                let fits = match it.call.error {
                    Some(_) => before == it.fingerprint && it.changes.is_empty(),
                    None => {
                        before != it.fingerprint
                            || it.changes.is_empty() && !it.call.operation.ends_with("Session")
                    }
                };
                demand(fits, APPLY, "its result and the fingerprint disagree")?;
            }
            // A later change may have deleted the znode.
            for (what, stat) in
                it.changes.iter().filter_map(|(what, path)| Some((what, server.tree().stat(path)?)))
            {
                let changed = match what {
                    ZnodeEvent::NodeCreated | ZnodeEvent::NodeDeleted => stat.czxid,
                    ZnodeEvent::NodeDataChanged => stat.mzxid,
                    // `watches_fire_before_new_data` judges `pzxid`.
                    ZnodeEvent::NodeChildrenChanged => zxid,
                };
                // `cversion` counts each present child once, and each former one twice.
                let has_counted =
                    (stat.cversion as u32).checked_sub(stat.children).is_some_and(|it| it.is_multiple_of(2));
                demand(changed >= zxid && has_counted, APPLY, "the stat of a znode lacks the change")?;
            }
        }
        Ok(())
    }
}
