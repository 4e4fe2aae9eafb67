//! Does every voter catch up with the metadata log? (`L-raft-voter`)

use trial_model::units::Offset;

use trial_model::protocol::ApiKey;

use super::{
    Check, Coordination, Finding, Found, Hears, Label, Scene, Violation, Wait, declare,
    quorum_elects_leader::can_elect,
};
use crate::lag::Lag;

declare! {
    liveness(voters_catch_up, "L-raft-voter").only_under(Coordination::KRaft);
    about "Every running voter gets all committed metadata and learns that it is committed.";
    judged_by Check: VotersCatchUp::default();
    leads_to [];
    finds VoterBehind "{node} is behind with the metadata log: of" ["knows"];
}

/// The high watermark of the metadata log a while ago.
#[derive(Default)]
struct VotersCatchUp {
    committed: Lag<Offset>,
}

impl Check for VotersCatchUp {
    fn hears(&self) -> Hears {
        Hears { ticks: true, ..Hears::default() }
    }

    fn tick(&mut self, scene: Scene<'_>, _found: &mut Found) {
        let committed = scene.cluster.quorum.log.high_watermark;
        self.committed.look(scene.at, scene.setup.patience.lag, || committed);
    }

    fn unsettled(&self, scene: Scene<'_>) -> Option<Violation> {
        let mark = *self.committed.then(scene.at, scene.setup.patience.lag)?;
        let quorum = &scene.cluster.quorum;
        let behind = quorum.voters.iter().find(|voter| {
            let end = quorum.log.replica(voter.node).map_or(Offset::ZERO, |replica| replica.end);
            voter.process.is_running() && (end < mark || voter.high_watermark < mark)
        });
        let voter = behind.filter(|_| can_elect(scene))?;
        let end = quorum.log.replica(voter.node).map_or(0, |replica| replica.end.0);
        let what = format!("{} is behind with the metadata log", voter.node);
        let knows =
            format!("committed up to {}, {} in epoch {}", voter.high_watermark, voter.role, voter.epoch);
        Some(
            Violation::new(Finding::VoterBehind, what)
                .because(format!("it ends at {end}, {mark} is committed"))
                .by(voter.node)
                .waiting(
                    Wait::of(voter.node, scene.controller(), &[ApiKey::Fetch, ApiKey::FetchSnapshot])
                        .about(scene.cluster.quorum.log.id),
                )
                .line(Label::Voter, knows),
        )
    }
}

#[cfg(test)]
mod tests {
    use trial_trace::world_event::{Phase, Stop};

    use super::INFO;
    use crate::testing::*;

    fn committed() -> Bench {
        let mut bench = Bench::of(INFO.name);
        bench
            .metadata(1, 0, 1, 7)
            .metadata(2, 0, 1, 7)
            .metadata_hw(1, 1, 1, true)
            .metadata_hw(2, 1, 1, false);
        bench.phase(Phase::Settle);
        bench
    }

    #[test]
    fn a_voter_that_stays_behind_is_reported() {
        let mut bench = committed();
        assert!(bench.unsettled().is_empty(), "the records were committed just now");
        bench.wait(5).finish();
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn a_voter_that_has_caught_up_or_stopped_passes() {
        let mut bench = committed();
        bench.metadata(3, 0, 1, 7).metadata_hw(3, 1, 1, false).wait(5).finish();
        assert_eq!(bench.fired(), 0);
        let mut bench = committed();
        bench.stop(c(3), Stop::Crash).wait(5).finish();
        assert_eq!(bench.fired(), 0);
    }
}
