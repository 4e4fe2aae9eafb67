//! Does every controlled shutdown complete? (`L-shutdown`)

use trial_model::event::BrokerState;

use trial_model::protocol::ApiKey;

use super::{Check, Finding, Label, Mistake, Scene, Violation, Wait, declare};

declare! {
    liveness(shutdown_completes, "L-shutdown");
    about "A broker in controlled shutdown ends its process.";
    needs [ShutdownLines];
    judged_by Check: ShutdownCompletes;
    leads_to [];
    finds StillShuttingDown "{node} is still shutting down" ["broker" "leads"];
}

struct ShutdownCompletes;

impl Check for ShutdownCompletes {
    fn unsettled(&self, scene: Scene<'_>) -> Option<Violation> {
        let ends = [Some(BrokerState::PendingControlledShutdown), Some(BrokerState::ShuttingDown)];
        let (node, broker) = scene
            .cluster
            .brokers()
            .find(|(_, broker)| broker.process.is_running() && ends.contains(&broker.state))?;
        let state = broker.state.map_or(String::new(), |state| state.to_string());
        let leads = scene
            .cluster
            .partitions
            .iter()
            .filter(|partition| partition.truth.as_ref().is_some_and(|state| state.leader == Some(node)));
        let withheld = leads.clone().next().is_none().then_some(Mistake::HeldUpShutdown);
        let wait = Wait::of(node, scene.controller(), &[ApiKey::BrokerHeartbeat, ApiKey::ControlledShutdown]);
        Some(
            Violation::new(Finding::StillShuttingDown, format!("{node} is still shutting down"))
                .by(node)
                .waiting(Wait { withheld, ..wait })
                .line(Label::Broker, state)
                .line(Label::Leads, format!("{} partitions, according to the controller", leads.count())),
        )
    }
}

#[cfg(test)]
mod tests {
    use trial_model::event::{BrokerState, Event, HaltReason};
    use trial_trace::world_event::{Phase, Stop};

    use super::INFO;
    use crate::testing::*;

    #[test]
    fn a_shutdown_that_hangs_is_reported() {
        let mut bench = Bench::of(INFO.name);
        bench.phase(Phase::Settle);
        bench.say(b(1), Event::BrokerStateChanged { state: BrokerState::PendingControlledShutdown });
        assert_eq!(bench.unsettled().len(), 1);
        bench.stop(b(1), Stop::Halted(HaltReason::Shutdown)).finish();
        assert_eq!(bench.fired(), 0);
    }

    #[test]
    fn a_shutdown_that_never_completes_is_reported() {
        let mut bench = Bench::of(INFO.name);
        bench.say(b(1), Event::BrokerStateChanged { state: BrokerState::ShuttingDown });
        bench.phase(Phase::Settle).finish();
        assert_eq!(bench.fired(), 1);
    }
}
