//! Chooses the events to show: those of the record, and the crashes, rebalances and faults that came between.

use std::collections::{BTreeMap, BTreeSet};

use trial_model::units::NodeRole;
use trial_sim::{run::FaultRecord, trace::names::RunNames};

use super::{
    RecordEvent,
    follower::{RecordFollower, Sighting, Stage},
    outcome::RecordOutcome,
};
use crate::report::words::{counted, seconds};

/// Further events of one node and stage are only counted.
const MOST_ALIKE: usize = 4;

impl RecordFollower {
    pub(super) fn selected(
        &self,
        outcomes: &[RecordOutcome],
        names: &RunNames,
        faults: &[FaultRecord],
    ) -> Vec<RecordEvent> {
        let cited: BTreeSet<usize> = outcomes.iter().flat_map(|it| it.cited.iter().copied()).collect();
        let cited_events = || cited.iter().map(|it| &self.sightings[it]);
        // After an interruption it matters where the group continues.
        let stops = cited_events().filter(|it| matches!(it.stage, Stage::Stopped | Stage::Revoked));
        let resumed = stops.filter_map(|stop| {
            let later = self.sightings.range(stop.number..).map(|it| it.1);
            later
                .filter(|it| it.group == stop.group)
                .find(|it| matches!(it.stage, Stage::Skipped | Stage::Fetched))
        });
        let is_own = |it: &Sighting| {
            it.stage < Stage::Started && !matches!(it.stage, Stage::Skipped | Stage::LastFetch)
        };
        let first = self.sightings.values().find(|it| is_own(it) || cited.contains(&it.number));
        // If a consumer stops fetching, it matters which errors it gets from then on.
        let is_stalled = cited_events().any(|it| it.stage == Stage::LastFetch);
        let errors = self.all(Stage::Rejected).filter(|_| is_stalled);
        let last = cited_events()
            .chain(resumed)
            .chain(errors)
            .chain(self.all(Stage::Fetched))
            .max_by_key(|it| it.number);
        let (Some(first), Some(last)) = (first, last) else { return Vec::new() };
        let mut nodes: BTreeSet<_> =
            self.sightings.values().filter(|it| is_own(it)).map(|it| it.node).collect();
        nodes.extend(self.consumers.groups.keys());
        // What happens to brokers and the network matters up to the turning points.
        let decided = outcomes
            .iter()
            .map(|it| self.sightings[&it.turning_point].at)
            .max()
            .filter(|_| !is_stalled)
            .unwrap_or(last.at);
        let is_between = |it: &Sighting| {
            let is_involved = match &it.group {
                Some(_) => self.consumers.groups.values().any(|group| *group == it.group),
                None => nodes.contains(&it.node) && (it.node.role() == NodeRole::Client || it.at <= decided),
            };
            is_involved && it.stage != Stage::LastFetch && (first.number..=last.number).contains(&it.number)
        };
        let mut alike: BTreeMap<_, Vec<&Sighting>> = BTreeMap::new();
        for it in
            self.sightings.values().filter(|it| !cited.contains(&it.number) && (is_own(it) || is_between(it)))
        {
            // Each printed line and each error may say something else.
            alike
                .entry((
                    it.node,
                    it.stage,
                    matches!(it.stage, Stage::Printed | Stage::Rejected).then_some(&it.text),
                ))
                .or_default()
                .push(it);
        }
        let mut events: Vec<RecordEvent> = cited_events().map(|it| self.described(it, names)).collect();
        for ((_, _, text), all) in &alike {
            let (shown, more) = all.split_at(all.len().min(if text.is_some() { 1 } else { MOST_ALIKE }));
            events.extend(shown.iter().map(|it| self.described(it, names)));
            if let (Some(event), Some(last)) = (events.last_mut(), more.last()) {
                event.what +=
                    &format!("; {} until {} s", counted(more.len(), "similar event"), seconds(last.at.0, 3));
            }
        }
        events.extend(self.faults.iter().filter_map(|(number, at, id, hit)| {
            let fault =
                faults.iter().filter(|it| it.id == *id && it.hit).min_by_key(|it| it.at.0.abs_diff(at.0))?;
            let is_shown = *at >= first.at && self.all(Stage::Stopped).any(|it| it.at == *at);
            let is_involved = hit.as_ref().is_none_or(|hit| hit.iter().any(|it| nodes.contains(&it)));
            // Without an end, a fault of the network lasts. Any other one happens at once.
            let lasts = fault.ended.unwrap_or(if fault.sides.is_empty() && fault.ends.is_empty() {
                *at
            } else {
                last.at
            });
            let (node, what) = ("fault".into(), fault.what.clone());
            (is_involved && !is_shown && *at <= decided && lasts >= first.at).then_some(RecordEvent {
                event: *number,
                at: at.0,
                node,
                life: None,
                is_call: false,
                what,
            })
        }));
        events.sort_by_key(|it| it.event);
        events
    }
}
