//! Does a controller replay its whole log before it becomes active? (`WB-Replay`)

use trial_model::event::{Event, EventKind};

use super::{Check, Coordination, Finding, Found, Hears, Scene, Violation, declare};

declare! {
    safety(controllers_replay_first, "WB-Replay").only_under(Coordination::KRaft).early();
    about "A controller becomes active only when it has replayed all records of its metadata log.";
    judged_by Check: ControllersReplayFirst;
    leads_to [controller_state_is_valid epochs_increase producer_ids_are_unique brokers_are_unfenced];
    relies_on Nothing;
    finds ActiveBeforeReplay "{node} becomes active before it has replayed its log" as ActiveBeforeReplay;
}

struct ControllersReplayFirst;

impl Check for ControllersReplayFirst {
    fn hears(&self) -> Hears {
        Hears { before: &[EventKind::ControllerActivated], ..Hears::default() }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Event::ControllerActivated { end, .. } = *event else { return };
        let Some(log) = scene.cluster.quorum.log.replica(scene.node).filter(|log| end < log.end) else {
            return;
        };
        let what = format!("became active having replayed metadata up to {end}");
        found.report(INFO.name, |n| {
            Violation::of(
                Finding::ActiveBeforeReplay,
                n,
                scene.node,
                what,
                format!("its own log ends at {}", log.end),
            )
        });
    }
}

#[cfg(test)]
mod tests {
    use trial_model::units::{LeaderEpoch, Offset};

    use super::*;
    use crate::testing::*;

    #[test]
    fn a_controller_must_have_replayed_its_last_record() {
        for (replayed, fired) in [(2, 0), (1, 1)] {
            let mut bench = Bench::of(INFO.name);
            bench.metadata(1, 0, 1, 7).metadata(1, 1, 1, 8);
            bench.say(c(1), Event::ControllerActivated { epoch: LeaderEpoch(1), end: Offset(replayed) });
            assert_eq!(bench.fired(), fired);
        }
    }
}
