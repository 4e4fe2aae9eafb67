//! Does a broker on ZooKeeper carry out the requests of the newest controller, and of no other? (`WB-Zk-Obey`)

use trial_model::{
    event::{Event, EventKind},
    protocol::ErrorCode,
    units::{LeaderEpoch, NodeId},
};
use trial_trace::world_event::WorldEvent;

use super::{Check, Coordination, Finding, Found, Hears, Label, Name, Scene, Violation, declare};
use crate::state::Lookup;

declare! {
    safety(brokers_obey_newest_controller, "WB-Zk-Obey").only_under(Coordination::ZooKeeper);
    about "A broker on ZooKeeper rejects a controller's request if it has obeyed a newer controller, or if the request is meant for an earlier registration. It carries out all others.";
    judged_by Check: BrokersObeyNewestController::default();
    leads_to [metadata_never_goes_back partitions_have_leaders];
    finds ObeysFormerController "{node} obeys a controller that was replaced";
    finds ObeysFormerRegistration "{node} obeys a request for its earlier registration";
    finds RefusesNewestController "{node} refuses a request of the newest controller";
}

/// The newest controller that the process of each broker has obeyed.
#[derive(Default)]
struct BrokersObeyNewestController {
    obeyed: Lookup<NodeId, (LeaderEpoch, NodeId)>,
}

impl Check for BrokersObeyNewestController {
    fn hears(&self) -> Hears {
        Hears { after: &[EventKind::ControlRequestHandled], ..Hears::default() }
    }

    fn world(&mut self, _scene: Scene<'_>, event: &WorldEvent, _found: &mut Found) {
        if let WorldEvent::NodeStopped { node, .. } = event {
            self.obeyed.remove(node);
        }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Event::ControlRequestHandled { api, controller, epoch, broker_epoch, error, .. } = *event else {
            return;
        };
        let node = scene.node;
        let own = scene.cluster.broker(node).and_then(|it| it.epoch).unwrap_or_default();
        let (newest, by) = *self.obeyed.entry(node).or_insert((LeaderEpoch(0), controller));
        let (finding, what) = match error {
            None if epoch < newest => {
                (Finding::ObeysFormerController, "obeys a controller that was replaced")
            }
            None if broker_epoch < own => {
                (Finding::ObeysFormerRegistration, "obeys a request for its earlier registration")
            }
            None => {
                self.obeyed.insert(node, (epoch, controller));
                return;
            }
            Some(ErrorCode::StaleBrokerEpoch) if broker_epoch < own => return,
            Some(ErrorCode::StaleControllerEpoch) if epoch < newest => return,
            Some(_) => (Finding::RefusesNewestController, "rejects a request of the newest controller"),
        };
        found.report(INFO.name, |n| {
            let request = format!(
                "{} of {}, controller epoch {epoch}, broker epoch {broker_epoch}",
                api.name(),
                Name(n, controller)
            );
            Violation::new(finding, format!("{} {what}", Name(n, node)))
                .by(node)
                .line(Label::Told, request)
                .line(
                    Label::Knew,
                    format!("controller epoch {newest} of {}, broker epoch {own}", Name(n, by)),
                )
        });
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::Event,
        protocol::{ApiKey, ErrorCode},
        units::{BrokerEpoch, LeaderEpoch},
    };

    use super::INFO;
    use crate::testing::*;

    fn handled(epoch: u32, error: Option<ErrorCode>) -> Event {
        let (api, epoch, broker_epoch) = (ApiKey::LeaderAndIsr, LeaderEpoch(epoch), BrokerEpoch(99));
        Event::ControlRequestHandled { api, controller: b(2), epoch, broker_epoch, is_late: false, error }
    }

    #[test]
    fn a_former_controller_must_be_refused() {
        let mut bench = Bench::on_zookeeper(INFO.name);
        bench.say(b(1), handled(2, None)).say(b(1), handled(1, Some(ErrorCode::StaleControllerEpoch)));
        assert_eq!(bench.fired(), 0);
        assert_eq!(bench.say(b(1), handled(1, None)).fired(), 1);
    }

    #[test]
    fn a_newer_broker_epoch_must_not_be_refused() {
        let mut bench = Bench::on_zookeeper(INFO.name);
        assert_eq!(bench.say(b(1), handled(2, Some(ErrorCode::StaleBrokerEpoch))).fired(), 1);
    }
}
