//! Records only a part of a long run, so that its page needs memory for the events that it shows.
//!
//! The events before the part are forgotten once the state of the nodes has taken them in.

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use trial_model::time::Instant;
use trial_sim::{
    Scenario,
    check::JudgeSetup,
    simulate::AllNodes,
    trace::{
        causes::{CausalTrace, CauseRecorder, EventSource, Selection, TraceEntry},
        names::RunNames,
    },
};

use super::{Window, lanes::Lanes, state::States};

/// Also recorded before and after the window: the senders and receivers of the messages that cross its ends.
const MARGIN: Duration = Duration::from_secs(1);

/// What a page needs to know of the time before the recorded part.
pub struct EarlierPart {
    /// The first recorded moment.
    pub from: Instant,
    /// All nodes of the run.
    pub lanes: Lanes,
    followed: Arc<Mutex<Followed>>,
}

/// What is known of the events that are not recorded.
struct Followed {
    /// The state at the first recorded moment. It is gone once the page has it.
    states: Option<States>,
    /// The time of the last event.
    ended: Instant,
}

impl EarlierPart {
    /// A recorder for the part of a run around `window`. Outside of it, only faults and phases stay in the record.
    pub fn skipping_to(
        window: Window,
        scenario: &Scenario,
        setup: &JudgeSetup,
    ) -> (EarlierPart, CauseRecorder) {
        let nodes = AllNodes::of(scenario);
        let lanes = Lanes::of_nodes(nodes.nodes());
        let mut names = RunNames::default();
        scenario.client_names().iter().for_each(|(node, name)| names.call(*node, name));
        let margin = MARGIN.as_nanos() as u64;
        let (start, end) = (window.from.0.saturating_sub(margin), window.to.0.saturating_add(margin));
        let from = Instant(start);
        let states = Some(States::new(setup, names, lanes.clone()));
        let followed = Arc::new(Mutex::new(Followed { states, ended: Instant::ZERO }));
        let follower = followed.clone();
        let keep = move |_: &CausalTrace, entry: &TraceEntry| {
            let mut followed = locked(&follower);
            followed.ended = entry.at;
            if let Some(states) = &mut followed.states {
                states.learn(entry);
                if entry.at < from {
                    states.entry(entry);
                }
            }
            matches!(entry.what, EventSource::Done(_))
        };
        let recorder =
            CauseRecorder::selecting(Selection { whole: from..Instant(end), keep: Box::new(keep) });
        (EarlierPart { from, lanes, followed }, recorder)
    }

    /// The state at the first recorded moment. Can be taken once.
    pub(crate) fn take_states(&self) -> Option<States> {
        locked(&self.followed).states.take()
    }

    /// When the run ended.
    pub fn ended(&self) -> Instant {
        locked(&self.followed).ended
    }
}

fn locked<T>(it: &Mutex<T>) -> MutexGuard<'_, T> {
    it.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use trial_sim::{Options, Run, simulate};

    use super::*;
    use crate::{
        explain::setup_of,
        view::{EventTexts, ViewedRun, page},
    };

    const SMALL: &str = include_str!("../../../../tests/tests/suite/cli/small.scenario.json");

    #[test]
    fn the_page_of_a_part_is_the_same_if_only_that_part_is_recorded() {
        let mut scenario = crate::scenario::load(SMALL, &[]).expect("the scenario is valid");
        // More happens before the window then.
        scenario.phases.start = crate::scenario::file::ClusterStart::UnderLoad;
        let setup = setup_of(&scenario);
        let window = Window { from: Instant(4_200_000_000), to: Instant(4_300_000_000) };
        let recorded = |recorder: CauseRecorder| {
            let run =
                simulate(&scenario, 1, Options { scribe: Some(recorder.clone()), ..Options::default() });
            (run, recorder.take())
        };
        let html = |(run, record): &(Run, CausalTrace), earlier: Option<&EarlierPart>| {
            let viewed = ViewedRun {
                name: &scenario.name,
                about: String::new(),
                verdict: "PASS",
                but: None,
                report: String::new(),
                notes: Vec::new(),
                again: None,
                campaign: None,
                setup: &setup,
                record,
                earlier,
                texts: &EventTexts::of_record(record, &run.names),
                names: &run.names,
                faults: &run.faults,
                violations: &run.violations,
                partition: None,
                chain: &[],
                needed: None,
                decision: None,
                lost: &[],
                lesson: &[],
                plotted: None,
            };
            page(&viewed, window, 1_000_000).expect("the window has events").html
        };
        let whole = recorded(CauseRecorder::new());
        let (earlier, recorder) = EarlierPart::skipping_to(window, &scenario, &setup);
        let part = recorded(recorder);
        let (all, kept) = (whole.1.entries.len(), part.1.entries.len());
        assert!(kept * 2 < all, "{kept} of {all} events were recorded");
        assert!(html(&whole, None) == html(&part, Some(&earlier)), "the pages differ");
    }
}
