//! When faults were active, and for how long requests failed after that.

use std::time::Duration;

use trial_judge::served::RecoveryTime;
use trial_model::{time::Instant, units::NodeId};
use trial_services::{
    client::{SentRequest, ServiceResult},
    recovery::UsualResults,
};
use trial_trace::{fault_record::FaultRecord, world_event::WorldEvent};
use trial_world::World;

use crate::{judging::ask_judge, programs::Programs};

/// With these a working service says that a token has expired, or that the money or the stock is used up.
pub const OF_APPLICATIONS: [u16; 8] = [401, 402, 403, 409, 410, 412, 422, 429];
/// Rejections may be the effect of a fault if they begin while it is active, or this soon after it.
const NEAR: Duration = Duration::from_secs(5);
/// So may those that follow such rejections within this many requests.
const RELAPSE: usize = 20;
/// Shares are counted in so many parts.
const SCALE: usize = 1_000;
/// A window has clearly too many bad requests if it has this many more than are tolerated.
const CLEAR_EXCESS: usize = 3;

/// A fault, until the nodes that it has stopped are back.
pub struct Outage {
    pub at: Instant,
    pub until: Instant,
    pub what: String,
}

/// The faults that had an effect, in the order of their beginnings.
pub struct Outages(pub Vec<Outage>);

/// An entry of the journal: the number of an event of the world, its time, and the event.
type Entry = (usize, Instant, WorldEvent);

impl Outages {
    /// `None` in a run without a judge.
    pub fn of(world: &mut World, programs: &Programs) -> Option<Outages> {
        let faults =
            world.director.faults().iter().filter(|it| it.hit && !programs.has_missed(&it.id, it.at));
        let faults: Vec<FaultRecord> = faults.cloned().collect();
        let mut all: Vec<Outage> = ask_judge(world, move |judge| {
            let events = &judge.journal.as_ref()?.world;
            let outage =
                |fault: FaultRecord| Outage { at: fault.at, until: end_of(&fault, events), what: fault.what };
            Some(faults.into_iter().map(outage).collect())
        })??;
        if let Some((at, ready)) = programs.services.first_stub_fault().zip(world.director.stack_ready()) {
            let what = "stubs fail or are slow at random".into();
            let place = all.partition_point(|it| it.at < at);
            all.insert(place, Outage { at, until: ready + programs.services.chaos.0, what });
        }
        Some(Outages(all))
    }

    /// The faults that were active during a request, the latest first, and last those that began after it was sent. If there
    /// is none, the one that ended last before.
    pub fn before(&self, request: &SentRequest) -> Vec<&Outage> {
        let begun = || self.0.iter().filter(|it| it.at.0 <= request.ended.unwrap_or(request.sent));
        let mut active: Vec<&Outage> = begun().rev().filter(|it| it.until.0 >= request.sent).collect();
        active.sort_by_key(|it| it.at.0 > request.sent);
        if active.is_empty() { begun().max_by_key(|it| it.until).into_iter().collect() } else { active }
    }

    pub(crate) fn last_end(&self) -> Option<Instant> {
        self.0.iter().map(|it| it.until).max()
    }

    /// Whether the request with this index is sent during a fault, or soon after it. At a low rate, it may be the first one since.
    pub fn is_near(&self, sent: &[SentRequest], index: usize) -> bool {
        let previous = index.checked_sub(1).map_or(0, |it| sent[it].sent);
        self.before(&sent[index]).iter().any(|it| it.until + NEAR >= Instant(previous))
    }

    pub fn usual(&self, sent: &[SentRequest]) -> UsualResults {
        UsualResults::of(sent, self.0.first().map_or(u64::MAX, |it| it.at.0))
    }

    /// For each request: is it part of an unusually long series without an accepted one, which a fault has started? A rejection
    /// in it is no service.
    pub(crate) fn in_outages(&self, sent: &[SentRequest]) -> Vec<bool> {
        let unusual = self.usual(sent).unaccepted.unusual_series();
        let is_accepted = |it: &SentRequest| it.result() == ServiceResult::Accepted;
        let mut marks: Vec<bool> = Vec::new();
        for series in sent.chunk_by(|one, next| is_accepted(one) == is_accepted(next)) {
            let is_used_up = marks.len() + series.len() == sent.len()
                && series.last().and_then(|it| it.status).is_some_and(|it| OF_APPLICATIONS.contains(&it));
            let is_outage = !is_accepted(&series[0])
                && series.len() >= unusual
                && !is_used_up
                && (self.is_near(sent, marks.len()) || marks.iter().rev().take(RELAPSE).any(|it| *it));
            marks.extend(series.iter().map(|_| is_outage));
        }
        marks
    }

    /// The longest time for which requests were not served while no fault was active. If the service failed requests before the
    /// faults, later failures count only while their share is larger beyond doubt.
    pub fn slowest_recovery(&self, sent: &[SentRequest]) -> Option<RecoveryTime> {
        let UsualResults { failed: usual, has_worsened, .. } = self.usual(sent);
        self.slowest(sent, |requests| match usual.bad {
            0 if !has_worsened => requests.iter().rposition(is_failed),
            _ => last_of_excess(requests, usual.conceivable(SCALE), is_failed),
        })
    }

    /// The same if a share of failures or rejections counts that chance may still explain.
    pub(crate) fn slowest_suspected(&self, sent: &[SentRequest]) -> Option<RecoveryTime> {
        let usual = self.usual(sent);
        let is_unserved = |it: &SentRequest| {
            it.result() != ServiceResult::Accepted
                && !it.status.is_some_and(|status| OF_APPLICATIONS.contains(&status))
        };
        self.slowest(sent, |requests| {
            last_of_excess(requests, usual.failed.plausible(SCALE), is_failed).max(last_of_excess(
                requests,
                usual.unaccepted.plausible(SCALE),
                is_unserved,
            ))
        })
    }

    /// `last_bad` gets the requests between two faults, from the first that has not failed. Those before it always count, and so
    /// does an outage. A request that the next fault hits does not.
    fn slowest(
        &self,
        sent: &[SentRequest],
        last_bad: impl Fn(&[SentRequest]) -> Option<usize>,
    ) -> Option<RecoveryTime> {
        let (in_outages, mut healed) = (self.in_outages(sent), 0);
        let times = self.0.iter().enumerate().filter_map(|(nth, outage)| {
            healed = healed.max(outage.until.0);
            let next_fault = self.0.get(nth + 1).map_or(u64::MAX, |next| next.at.0);
            let is_in_time = |request: &SentRequest| request.ended.is_some_and(|at| at < next_fault);
            let first = sent.partition_point(|request| request.sent < healed);
            let end = first + sent[first..].iter().rposition(is_in_time)? + 1;
            let served = first + sent[first..end].iter().take_while(|request| is_failed(request)).count();
            let is_cut_off = |request: &SentRequest| !is_in_time(request) && is_failed(request);
            let mut start = served;
            let mut last = (first..end)
                .rfind(|index| (*index < served || in_outages[*index]) && is_in_time(&sent[*index]));
            for requests in sent[served..end].split(is_cut_off) {
                last = last.max(last_bad(requests).map(|index| start + index));
                start += requests.len() + 1;
            }
            let last = last?;
            // A request may hang until its timeout, while later ones are served.
            let until = sent[last].ended?.min(sent.get(last + 1).map_or(u64::MAX, |next| next.sent));
            Some(RecoveryTime { healed, took: until - healed })
        });
        times.max_by_key(|it| it.took)
    }
}

fn is_failed(request: &SentRequest) -> bool {
    request.result() == ServiceResult::Failed
}

/// The end of the last window in which clearly more requests are bad than `tolerated` of [`SCALE`].
fn last_of_excess(
    requests: &[SentRequest],
    tolerated: usize,
    is_bad: impl Fn(&SentRequest) -> bool,
) -> Option<usize> {
    let (mut excess, mut peak, mut last) = (0, 0, None);
    for (index, request) in requests.iter().enumerate() {
        excess = (excess + SCALE * usize::from(is_bad(request))).saturating_sub(tolerated);
        if excess > peak && excess >= CLEAR_EXCESS * SCALE {
            last = Some(index);
        }
        peak = if excess == 0 { 0 } else { peak.max(excess) };
    }
    last
}

/// A crash and a shutdown have no end of their own.
fn end_of(fault: &FaultRecord, events: &[Entry]) -> Instant {
    let began = events.iter().enumerate().find_map(|(nth, (_, at, event))| match event {
        WorldEvent::FaultBegan { id, nodes } if (id, *at) == (&fault.id, fault.at) => {
            Some((nth, nodes.as_ref()?))
        }
        _ => None,
    });
    let Some((nth, nodes)) = began.filter(|_| fault.ended.is_none()) else {
        return fault.ended.unwrap_or(fault.at);
    };
    // A later fault on the same node has stops of its own.
    let restart = |hit: NodeId| {
        let later = &events[nth + 1..];
        let first = later.iter().position(|(_, _, event)| match event {
            WorldEvent::NodeStopped { node, .. } => *node == hit,
            WorldEvent::FaultBegan { nodes, .. } => nodes.as_ref().is_some_and(|nodes| nodes.contains(hit)),
            _ => false,
        })?;
        let is_start =
            |(_, _, event): &&Entry| matches!(event, WorldEvent::NodeStarted { node } if *node == hit);
        let start = later[first..].iter().find(is_start).map(|(_, at, _)| *at);
        start.filter(|_| matches!(later[first].2, WorldEvent::NodeStopped { .. }))
    };
    nodes.iter().filter_map(restart).max().unwrap_or(fault.at)
}
