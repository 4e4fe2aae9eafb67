//! Do all brokers catch up with the metadata? (`L-meta`)

use trial_model::units::{NodeId, Offset};

use trial_model::protocol::ApiKey;

use super::{Check, Coordination, Finding, Found, Hears, Label, Scene, Violation, Wait, declare};
use crate::lag::Lag;

declare! {
    liveness(metadata_converges, "L-meta").only_under(Coordination::KRaft);
    about "Every running broker applies all committed metadata in the end.";
    judged_by Check: MetadataConverges::default();
    leads_to [];
    finds BrokersBehind "brokers are behind with the metadata: {node} at" ["behind" "since"];
}

/// The offset of the newest metadata record as it was `patience.lag` ago.
#[derive(Default)]
struct MetadataConverges {
    truth: Lag<Offset>,
}

impl Check for MetadataConverges {
    fn hears(&self) -> Hears {
        Hears { ticks: true, ..Hears::default() }
    }

    fn tick(&mut self, scene: Scene<'_>, _found: &mut Found) {
        let truth = scene.cluster.truth.0;
        self.truth.look(scene.at, scene.setup.patience.lag, || truth);
    }

    fn unsettled(&self, scene: Scene<'_>) -> Option<Violation> {
        let mark = *self.truth.then(scene.at, scene.setup.patience.lag).filter(|mark| mark.0 > 0)?;
        let behind = |node: &NodeId| {
            scene.cluster.process(*node).filter(|process| process.is_running() && process.applied <= mark)
        };
        let brokers = scene.setup.brokers.iter();
        let late: Vec<(NodeId, Offset)> =
            brokers.filter_map(|node| Some((*node, behind(node)?.applied))).collect();
        let first = late.first()?.0;
        let told: Vec<String> = late.iter().map(|(node, applied)| format!("{node} at {applied}")).collect();
        let told = told.join(", ");
        Some(
            Violation::new(
                Finding::BrokersBehind,
                format!("brokers have not applied the metadata record @{mark}"),
            )
            .because(&*told)
            .by(first)
            .of_record(mark)
            .naming(late.iter().map(|(node, _)| *node))
            .waiting(
                Wait::of(first, scene.controller(), &[ApiKey::Fetch, ApiKey::FetchSnapshot])
                    .about(scene.cluster.quorum.log.id),
            )
            .line(Label::Behind, told)
            .line(Label::Since, format!("{}s, when the newest record was committed", scene.cluster.truth_at)),
        )
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::Event,
        units::{LeaderEpoch, Offset},
    };
    use trial_trace::world_event::Phase;

    use super::INFO;
    use crate::testing::*;

    fn applied(end: u64) -> Event {
        Event::MetadataApplied {
            end: Offset(end),
            epoch: LeaderEpoch(1),
            fingerprint: end,
            from_snapshot: false,
        }
    }

    #[test]
    fn a_broker_that_stays_behind_is_reported() {
        let mut bench = Bench::of(INFO.name);
        bench
            .phase(Phase::Settle)
            .say(b(1), applied(50))
            .say(b(2), applied(50))
            .say(b(3), applied(2))
            .wait(5)
            .finish();
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn brokers_that_have_applied_the_newest_record_pass() {
        let mut bench = Bench::of(INFO.name);
        let end = bench.next_record().0;
        bench.phase(Phase::Settle);
        (1..=3).for_each(|nth| {
            bench.say(b(nth), applied(end));
        });
        bench.wait(5).finish();
        assert_eq!(bench.fired(), 0);
    }
}
