//! Do ZooKeeper's servers apply the same transactions in the same order? (`WB-Zab-Order`)
//!
//! Then writes are linearisable: a client gets its answer after a server has applied the write, and a later write comes
//! after it in the one history.

use std::collections::BTreeMap;

use trial_model::{
    event::{AppliedTransaction, Event, EventKind, ZooKeeperRole},
    units::NodeId,
    zookeeper::Zxid,
};

use super::{Check, Coordination, Finding, Found, Hears, Label, Name, Scene, Violation, declare};

declare! {
    safety(zookeeper_has_one_history, "WB-Zab-Order").only_under(Coordination::ZooKeeper);
    about "An epoch of ZooKeeper has at most one leader, and all servers apply the same transactions in the same order, with the same results. So writes are linearisable.";
    judged_by Check: ZooKeeperHasOneHistory::default();
    leads_to [zookeeper_keeps_client_order watches_fire_before_new_data deposed_controllers_change_nothing];
    finds TwoZooKeeperLeaders "an epoch of ZooKeeper begins twice";
    finds ZooKeeperHistoryForks "{node} applies another transaction than others";
    finds ZooKeeperTreesDiffer "{node} has other znodes than others";
}

/// How many transactions are remembered.
const KEPT: usize = 65_536;

/// A transaction, as the first server has applied it.
struct First {
    server: NodeId,
    zxid: Zxid,
    fingerprint: u64,
}

#[derive(Default)]
struct ZooKeeperHasOneHistory {
    leaders: BTreeMap<u32, NodeId>,
    /// The transaction after each transaction.
    next: BTreeMap<Zxid, First>,
}

impl Check for ZooKeeperHasOneHistory {
    fn hears(&self) -> Hears {
        Hears { after: &[EventKind::ZooKeeperRoleChanged, EventKind::ZooKeeperApplied], ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        match event {
            _ if !scene.cluster.ensemble.lossy.is_empty() => {}
            Event::ZooKeeperRoleChanged { role: ZooKeeperRole::Leading, epoch, .. } => {
                let Some(first) = self.leaders.insert(*epoch, scene.node) else { return };
                found.report(INFO.name, |n| {
                    Violation::new(
                        Finding::TwoZooKeeperLeaders,
                        format!("epoch {epoch} of ZooKeeper begins twice"),
                    )
                    .by(scene.node)
                    .line(Label::First, Name(n, first).to_string())
                    .line(Label::Second, Name(n, scene.node).to_string())
                });
            }
            Event::ZooKeeperApplied { transaction } => self.applied(scene.node, transaction, found),
            _ => {}
        }
    }
}

impl ZooKeeperHasOneHistory {
    fn applied(&mut self, server: NodeId, transaction: &AppliedTransaction, found: &mut Found) {
        let AppliedTransaction { call, previous, fingerprint, .. } = transaction;
        if self.next.len() > KEPT {
            self.next.pop_first();
        }
        let zxid = call.zxid;
        let first = self.next.entry(*previous).or_insert(First { server, zxid, fingerprint: *fingerprint });
        let (finding, what) = match (first.zxid == zxid, first.fingerprint == *fingerprint) {
            (true, true) => return,
            (true, false) => (Finding::ZooKeeperTreesDiffer, format!("has other znodes after {zxid}")),
            (false, _) => {
                (Finding::ZooKeeperHistoryForks, format!("applies another transaction after {previous}"))
            }
        };
        found.report(INFO.name, |n| {
            Violation::new(finding, format!("{} {what} than {}", Name(n, server), Name(n, first.server)))
                .by(server)
                .line(Label::Own, format!("{zxid}: {call}"))
                .line(Label::Committed, format!("{}, on {}", first.zxid, Name(n, first.server)))
        });
    }
}

#[cfg(test)]
mod tests {
    use super::INFO;
    use crate::testing::*;

    #[test]
    fn a_server_that_applies_another_transaction_is_reported() {
        let mut bench = Bench::on_zookeeper(INFO.name);
        bench
            .applies(1, Applied::after(0, 1))
            .applies(2, Applied::after(0, 1))
            .applies(1, Applied::after(1, 2));
        assert_eq!(bench.fired(), 0);
        bench.applies(2, Applied::after(1, 1 << 32 | 1));
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn a_second_leader_of_an_epoch_is_reported_unless_a_disk_was_lost() {
        let mut bench = Bench::on_zookeeper(INFO.name);
        bench.leads_ensemble(2, 2);
        assert_eq!(bench.fired(), 0);
        bench.leads_ensemble(3, 2);
        assert_eq!(bench.fired(), 1);
        bench.loses_disk(z(1)).leads_ensemble(1, 2);
        assert_eq!(bench.fired(), 1);
    }
}
