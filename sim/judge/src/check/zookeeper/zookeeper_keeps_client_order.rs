//! Do the operations of a ZooKeeper client take effect in its order? (`BB-Zk-Order`)

use trial_model::{
    event::{Event, EventKind},
    zookeeper::{KeeperError, SessionId, Zxid},
};

use super::{Check, Coordination, Finding, Found, Hears, Label, Name, Scene, Violation, declare};
use crate::state::Lookup;

declare! {
    safety(zookeeper_keeps_client_order, "BB-Zk-Order").only_under(Coordination::ZooKeeper);
    about "The writes of a ZooKeeper session take effect in the order in which it has sent them, and it never reads older data than it has seen.";
    judged_by Check: ZooKeeperKeepsClientOrder::default();
    leads_to [watches_fire_before_new_data controller_state_is_valid];
    finds ZooKeeperReadGoesBack "{node} reads older data than it has seen";
    finds ZooKeeperWriteOvertaken "a write of {node} takes effect after a later one";
}

/// For each session, the newest transaction that it has seen, and its last write that was tried.
#[derive(Default)]
struct ZooKeeperKeepsClientOrder {
    seen: Lookup<SessionId, Zxid>,
    written: Lookup<SessionId, u32>,
}

impl Check for ZooKeeperKeepsClientOrder {
    fn hears(&self) -> Hears {
        Hears { before: &[EventKind::ZooKeeperAnswered, EventKind::ZooKeeperApplied], ..Hears::default() }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let ensemble = &scene.cluster.ensemble;
        match event {
            _ if !ensemble.lossy.is_empty() => {}
            Event::ZooKeeperAnswered { call, .. } => {
                let before = self.seen.insert(call.session, call.zxid);
                let Some(before) = before.filter(|before| *before > call.zxid) else { return };
                found.report(INFO.name, |n| {
                    let what =
                        format!("{} reads older data from ZooKeeper than it has seen", Name(n, scene.node));
                    Violation::new(Finding::ZooKeeperReadGoesBack, what)
                        .by(scene.node)
                        .line(Label::Seen, before.to_string())
                        .line(Label::Read, format!("{call}, at {}", call.zxid))
                });
            }
            Event::ZooKeeperApplied { transaction } if transaction.call.zxid > ensemble.committed => {
                // The leader closes an expired session with a request that has no number.
                let call = &transaction.call;
                if call.xid == 0
                    || matches!(call.error, Some(KeeperError::SessionMoved | KeeperError::SessionExpired))
                {
                    return;
                }
                let before = self.written.insert(call.session, call.xid);
                let Some(before) = before.filter(|before| *before >= call.xid) else { return };
                found.report(INFO.name, |n| {
                    let what =
                        format!("a write of {} takes effect after a later one", Name(n, transaction.client));
                    Violation::new(Finding::ZooKeeperWriteOvertaken, what)
                        .by(transaction.client)
                        .line(Label::First, format!("request {before}"))
                        .line(Label::Second, format!("request {}: {call}", call.xid))
                });
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::INFO;
    use crate::testing::*;

    #[test]
    fn a_read_that_goes_back_is_reported() {
        let mut bench = Bench::on_zookeeper(INFO.name);
        bench.reads_znode(5, "/a", None).reads_znode(5, "/a", None);
        assert_eq!(bench.fired(), 0);
        bench.reads_znode(4, "/a", None);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn an_overtaken_write_is_reported() {
        let mut bench = Bench::on_zookeeper(INFO.name);
        bench.applies(1, Applied::after(0, 1).of_request(7)).applies(2, Applied::after(0, 1).of_request(7));
        assert_eq!(bench.fired(), 0);
        bench.applies(1, Applied::after(1, 2).of_request(6));
        assert_eq!(bench.fired(), 1);
    }
}
