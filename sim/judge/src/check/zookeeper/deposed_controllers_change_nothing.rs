//! Does only the newest controller write the states of partitions in ZooKeeper? (`WB-Zk-Fence`)

use trial_model::{
    event::{Event, EventKind},
    printable::printable,
    units::NodeId,
    zookeeper::{ZnodeEvent, Zxid},
};

use super::{Check, Coordination, Finding, Found, Hears, Label, Name, Scene, Violation, declare};

declare! {
    safety(deposed_controllers_change_nothing, "WB-Zk-Fence").only_under(Coordination::ZooKeeper);
    about "Once another broker has become the controller in ZooKeeper, the former controller changes no topic and no partition there.";
    judged_by Check: DeposedControllersChangeNothing::default();
    leads_to [epochs_increase single_leader_per_epoch partitions_have_leaders];
    finds DeposedControllerWrites "{node} changes metadata although it is no longer the controller";
}

/// The broker that has last created `/controller`, and when.
#[derive(Default)]
struct DeposedControllersChangeNothing {
    elected: Option<(NodeId, Zxid)>,
}

impl Check for DeposedControllersChangeNothing {
    fn hears(&self) -> Hears {
        Hears { before: &[EventKind::ZooKeeperApplied], ..Hears::default() }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Event::ZooKeeperApplied { transaction } = event else { return };
        let (writer, zxid) = (transaction.client, transaction.call.zxid);
        if zxid <= scene.cluster.ensemble.committed {
            return;
        }
        if transaction.changes.iter().any(|it| it.0 == ZnodeEvent::NodeCreated && it.1 == "/controller") {
            self.elected = Some((writer, zxid));
        }
        let Some((controller, since)) = self.elected.filter(|it| it.0 != writer) else { return };
        let Some((_, path)) = transaction.changes.iter().find(|it| it.1.starts_with("/brokers/topics/"))
        else {
            return;
        };
        found.report(INFO.name, |n| {
            let what = format!(
                "{} changes metadata in ZooKeeper although it is no longer the controller",
                Name(n, writer)
            );
            Violation::new(Finding::DeposedControllerWrites, what)
                .by(writer)
                .line(Label::Controller, format!("{}, since {since}", Name(n, controller)))
                .line(Label::Wrong, format!("{} changes at {zxid}", printable(path)))
        });
    }
}

#[cfg(test)]
mod tests {
    use trial_model::zookeeper::ZnodeEvent::{NodeCreated, NodeDataChanged};

    use super::INFO;
    use crate::testing::*;

    #[test]
    fn a_write_after_the_next_election_is_reported() {
        let state = |zxid| {
            Applied::after(zxid - 1, zxid).changing(NodeDataChanged, "/brokers/topics/t/partitions/0/state")
        };
        let elects = |zxid| Applied::after(zxid - 1, zxid).changing(NodeCreated, "/controller");
        let mut bench = Bench::on_zookeeper(INFO.name);
        bench.applies(1, elects(1)).applies(1, state(2)).applies(1, elects(3).by(b(2))).applies(2, state(2));
        assert_eq!(bench.fired(), 0, "a server that is behind applies old writes");
        bench.applies(1, state(4));
        assert_eq!(bench.fired(), 1);
    }
}
