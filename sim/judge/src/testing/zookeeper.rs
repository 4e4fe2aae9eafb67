//! Test histories of a cluster on ZooKeeper.

use trial_model::{
    event::{AppliedTransaction, Event, ZooKeeperCall, ZooKeeperRole},
    units::NodeId,
    zookeeper::{SessionId, WatchKind, ZnodeEvent, Zxid},
};
use trial_scenario::file::Coordination;
use trial_trace::world_event::{Stop, WorldEvent};

use super::{Bench, b};

pub fn z(nth: u32) -> NodeId {
    NodeId::zookeeper(nth)
}

fn call(zxid: u64, operation: &str, path: &str) -> ZooKeeperCall {
    let (session, zxid) = (SessionId(1), Zxid(zxid));
    ZooKeeperCall { session, xid: 0, zxid, operation: operation.into(), path: path.into(), error: None }
}

/// A transaction of broker-1.
pub struct Applied(AppliedTransaction);

impl Applied {
    pub fn after(previous: u64, zxid: u64) -> Applied {
        let (call, previous) = (call(zxid, "setData", "/a"), Zxid(previous));
        Applied(AppliedTransaction { call, client: b(1), previous, changes: Vec::new(), fingerprint: zxid })
    }

    pub fn of_request(mut self, xid: u32) -> Applied {
        self.0.call.xid = xid;
        self
    }

    pub fn by(mut self, client: NodeId) -> Applied {
        self.0.client = client;
        self
    }

    pub fn opening(mut self, session: SessionId) -> Applied {
        (self.0.call.operation, self.0.call.session) = ("createSession".into(), session);
        self
    }

    pub fn changing(mut self, what: ZnodeEvent, path: &str) -> Applied {
        self.0.changes.push((what, path.into()));
        self
    }
}

impl Bench {
    /// A running cluster on ZooKeeper, whose leader in epoch 1 is zookeeper-1.
    pub fn on_zookeeper(check: &'static str) -> Bench {
        let mut bench = Bench::with(check, |setup| {
            (setup.coordination, setup.controllers) = (Coordination::ZooKeeper, (1..=3).map(z).collect());
        });
        bench.start(z(1)).leads_ensemble(1, 1);
        for nth in [2, 3] {
            let (role, leader) = (ZooKeeperRole::Following, Some(z(1)));
            bench.start(z(nth)).say(z(nth), Event::ZooKeeperRoleChanged { role, epoch: 1, leader });
        }
        bench
    }

    pub fn leads_ensemble(&mut self, nth: u32, epoch: u32) -> &mut Self {
        self.say(
            z(nth),
            Event::ZooKeeperRoleChanged { role: ZooKeeperRole::Leading, epoch, leader: Some(z(nth)) },
        )
    }

    pub fn has_flushed(&mut self, nth: u32, epoch: u32, last: u64) -> &mut Self {
        self.say(z(nth), Event::ZooKeeperFlushed { epoch, last: Zxid(last) })
    }

    pub fn applies(&mut self, nth: u32, applied: Applied) -> &mut Self {
        self.say(z(nth), Event::ZooKeeperApplied { transaction: Box::new(applied.0) })
    }

    /// broker-1 reads a znode on a server that has applied `zxid`.
    pub fn reads_znode(&mut self, zxid: u64, path: &str, watch: Option<WatchKind>) -> &mut Self {
        self.say(b(1), Event::ZooKeeperAnswered { call: Box::new(call(zxid, "getData", path)), watch })
    }

    pub fn loses_disk(&mut self, node: NodeId) -> &mut Self {
        self.world(WorldEvent::NodeStopped { node, how: Stop::Crash, lost_disk: true })
    }
}
