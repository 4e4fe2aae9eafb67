//! Looks for wrong decisions, event by event, with the state of the cluster before each event.

use std::collections::BTreeMap;

use trial_model::{
    event::{Event, EventKind},
    time::Instant,
    units::{LeaderEpoch, NodeId, TopicPartition},
};
use trial_sim::{
    check::{self, Judge, JudgeSetup, Violation},
    judge::mirror::Cluster,
    trace::names::RunNames,
};

use super::{
    Mistake, Place, Wrong, client, committed_at, controller, coordinator, judged,
    judged::{Committed, NoticedEvent},
    replica, transactional,
};
use crate::{
    explain::{
        reach::{can_break, can_follow},
        record::{CausalTrace, EventSource, StepId, TraceEntry, TracedStep},
    },
    report::words::seconds,
};

/// The last event of a kind for each partition, and the one before it, as places in the record.
#[derive(Default)]
pub(super) struct LatestEvents(BTreeMap<TopicPartition, [Option<usize>; 2]>);

impl LatestEvents {
    /// The last one. `None` if there was none, or if it was not recorded.
    pub(super) fn get(&self, partition: TopicPartition) -> Option<usize> {
        self.0.get(&partition)?[0]
    }

    /// The last one before the event at `entry`.
    pub(super) fn before(&self, partition: TopicPartition, entry: usize) -> Option<usize> {
        self.0.get(&partition)?.iter().flatten().copied().find(|other| *other < entry)
    }

    fn insert(&mut self, partition: TopicPartition, entry: Option<usize>) {
        let latest = self.0.entry(partition).or_default();
        *latest = [entry, latest[0]];
    }
}

/// One event, and the state of the cluster before it.
pub(super) struct Scene<'a> {
    pub(super) record: &'a CausalTrace,
    pub(super) names: &'a RunNames,
    pub(super) setup: &'a JudgeSetup,
    pub(super) cluster: &'a Cluster,
    /// What the checks see. It knows which situations Kafka's rules permit.
    pub(super) judged: check::Scene<'a>,
    /// The events that last changed each partition's committed state.
    pub(super) truths: &'a LatestEvents,
    /// The events that last moved each partition's high watermark.
    pub(super) marks: &'a LatestEvents,
    pub(super) at: Instant,
    pub(super) node: NodeId,
    /// The place of the event in the record, if it is recorded.
    pub(super) entry: usize,
    /// Whether the event is recorded even if it shows no wrong decision.
    pub(super) recorded: bool,
    pub(super) step: StepId,
}

impl Scene<'_> {
    pub(super) fn name(&self, node: NodeId) -> String {
        self.names.node_name(node)
    }

    pub(super) fn part(&self, partition: TopicPartition) -> String {
        if partition.is_metadata() { "the metadata log".into() } else { self.names.partition_name(partition) }
    }

    /// Whether the leader of a later epoch has started. What the leader of `epoch` appends now will be truncated.
    pub(super) fn is_past(&self, id: TopicPartition, epoch: LeaderEpoch) -> bool {
        self.cluster.partition(id).is_some_and(|partition| {
            let leader = partition.truth.as_ref().and_then(|truth| partition.replica(truth.leader?));
            leader.is_some_and(|leader| leader.epoch > epoch)
        })
    }

    /// Names the event that committed a value: `controller-1 had committed {1,2,3} at 3.060s`.
    pub(super) fn told(&self, entry: Option<usize>, what: &str) -> String {
        match entry.and_then(|entry| Some((self.record.entries[entry].event()?.0, entry))) {
            Some((node, entry)) => {
                let at = seconds(self.record.entries[entry].at.0, 3);
                format!("{} had committed {what} at {at}s", self.name(node))
            }
            None => format!("{what} was committed"),
        }
    }

    /// The place of the event, for later decisions that contradict it. `None` if the record may lack the event.
    pub(super) fn noted(&self) -> Option<usize> {
        self.recorded.then_some(self.entry)
    }

    /// The steps of a node up to this event, the latest first.
    pub(super) fn steps_of(&self, node: NodeId) -> impl Iterator<Item = &TracedStep> {
        let now = self.step;
        let until = self.record.steps.numbered().rev().skip_while(move |(step, _)| *step > now);
        until.map(|(_, step)| step).filter(move |step| step.node == node)
    }

    pub(super) fn wrong(
        &self,
        mistake: Mistake,
        partition: Option<TopicPartition>,
        what: String,
        but: String,
        mark: String,
        against: Option<usize>,
    ) -> Option<Wrong> {
        let (at, node, place) = (self.at, self.node, Place::Entry(self.entry));
        Some(Wrong { mistake, place, at, node, partition, what, but, mark, against })
    }
}

/// The search for wrong decisions. It takes the events of a run in their order, during the run or afterwards.
pub struct WrongSearch {
    setup: JudgeSetup,
    names: RunNames,
    /// All checks, also those that the scenario switches off.
    judge: Judge,
    now: Instant,
    /// How many of the judge's violations were looked at.
    seen: usize,
    truths: LatestEvents,
    marks: LatestEvents,
    replicas: replica::Memory,
    controllers: controller::Memory,
    clients: client::Memory,
    coordinators: coordinator::Memory,
    transactions: transactional::Memory,
    /// Wrong decisions, and the events at which they were found.
    decisions: Vec<(usize, Wrong)>,
    /// Wrong decisions that violations show, and the events at which the checks noticed them.
    judged: Vec<(usize, Wrong)>,
    /// Violations, and the events at which they were noticed.
    pub violations: Vec<(usize, Violation)>,
}

impl WrongSearch {
    /// A search from the start of a run whose nodes and topics have these names.
    pub fn new(setup: &JudgeSetup, names: &RunNames) -> WrongSearch {
        let all = JudgeSetup { only: None, keep: 64, ..setup.clone() };
        WrongSearch {
            judge: Judge::new(all, Box::new(names.clone())),
            setup: setup.clone(),
            names: names.clone(),
            now: Instant::ZERO,
            seen: 0,
            truths: LatestEvents::default(),
            marks: LatestEvents::default(),
            replicas: replica::Memory::default(),
            controllers: controller::Memory::default(),
            clients: client::Memory::default(),
            coordinators: coordinator::Memory::default(),
            transactions: transactional::Memory::default(),
            decisions: Vec::new(),
            judged: Vec::new(),
            violations: Vec::new(),
        }
    }

    /// Searches a whole record.
    pub fn over(record: &CausalTrace, setup: &JudgeSetup, names: &RunNames) -> WrongSearch {
        let mut search = WrongSearch::new(setup, names);
        for (nth, entry) in record.entries.iter().enumerate() {
            search.event(record, nth, true, entry);
        }
        search
    }

    /// All wrong decisions, in the order in which they were made. A decision that only a violation shows is left out if
    /// the search found another one at the same event.
    pub fn found(&self) -> Vec<Wrong> {
        let alone = |(entry, _): &&(usize, Wrong)| self.decisions.iter().all(|(other, _)| other != entry);
        let mut found: Vec<&(usize, Wrong)> =
            self.decisions.iter().chain(self.judged.iter().filter(alone)).collect();
        found.sort_by_key(|(entry, _)| *entry);
        found.into_iter().map(|(_, wrong)| wrong.clone()).collect()
    }

    /// The wrong decision behind a violation; `anchor` is the event at which the check noticed it.
    ///
    /// A run can show several bugs. So a decision counts only if it can break this promise: by itself, or through
    /// promises that were broken in between.
    pub(in crate::explain) fn decision(
        &self,
        record: &CausalTrace,
        violation: &Violation,
        anchor: Option<usize>,
    ) -> Option<Wrong> {
        let mut leading = vec![violation.check];
        for (_, earlier) in self.violations.iter().rev().filter(|(_, it)| it.at <= violation.at) {
            if !leading.contains(&earlier.check) && leading.iter().any(|it| can_follow(earlier.check, it)) {
                leading.push(earlier.check);
            }
        }
        let mut found = self.found();
        found.retain(|wrong| match wrong.mistake {
            Mistake::Noticed => {
                let mut there = self.violations.iter().filter(|(nth, _)| wrong.place == Place::Entry(*nth));
                there.any(|(_, it)| leading.contains(&it.check))
            }
            mistake => leading.iter().any(|check| can_break(mistake, check)),
        });
        super::choose(record, &self.names, violation, anchor, &found)
    }

    /// Whether an event reports a committed metadata record, and `node` is the first controller to report that record.
    pub fn is_news(&self, node: NodeId, event: &Event) -> bool {
        committed_at(event).is_some_and(|at| self.judge.cluster().is_news(node, at))
    }

    /// Takes the next event. `nth` is its position in the record, or the position that it will get. `recorded` says
    /// whether it is recorded in any case. Returns true if it shows a wrong decision or a violation: then it must be
    /// recorded.
    pub fn event(&mut self, record: &CausalTrace, nth: usize, recorded: bool, entry: &TraceEntry) -> bool {
        if entry.at != self.now {
            self.judge.end_of_instant(self.now);
            self.end_of_instant(record, nth);
            self.now = entry.at;
        }
        let before = self.decisions.len() + self.violations.len();
        match &entry.what {
            EventSource::Done(event) => {
                self.replicas.world(event);
                self.controllers.world(event);
                self.clients.world(event);
                self.transactions.world(event);
                self.judge.world(entry.at, event);
                let new = self.judge.violations()[self.seen..].iter().cloned();
                self.violations.extend(new.map(|violation| (nth, violation)));
            }
            EventSource::Stated { node, step, event } => {
                let news = committed_at(event).is_some_and(|at| self.judge.cluster().is_news(*node, at));
                self.stated(record, (nth, recorded), (entry.at, *node, *step), event, news);
                if let Some(id) = event.partition() {
                    let place = recorded.then_some(nth);
                    if news {
                        self.truths.insert(id, place);
                    }
                    if event.kind() == EventKind::HighWatermarkAdvanced {
                        self.marks.insert(id, place);
                    }
                }
            }
        }
        self.seen = self.judge.violations().len();
        self.decisions.len() + self.violations.len() > before
    }

    fn stated(
        &mut self,
        record: &CausalTrace,
        (nth, recorded): (usize, bool),
        (at, node, step): (Instant, NodeId, StepId),
        event: &Event,
        news: bool,
    ) {
        let before = Scene {
            record,
            names: &self.names,
            setup: &self.setup,
            cluster: self.judge.cluster(),
            judged: self.judge.scene(),
            truths: &self.truths,
            marks: &self.marks,
            at,
            node,
            entry: nth,
            recorded,
            step,
        };
        let own = self.replicas.look(&before, event);
        let own = own.or_else(|| self.controllers.look(&before, event, news));
        let own = own.or_else(|| self.clients.look(&before, event));
        // It learns from every event, also from those that are already known to be wrong.
        let own = own.or(self.coordinators.look(&before, event));
        let own = own.or(self.transactions.look(&before, event));
        self.decisions.extend(own.map(|wrong| (nth, wrong)));
        self.judge.step(at, node, std::slice::from_ref(event));
        let new = &self.judge.violations()[self.seen..];
        if let Some(violation) = new.first() {
            let against = self.against(violation, nth);
            let noticed =
                NoticedEvent { record, names: &self.names, at, node, step, event, entry: nth, against };
            self.judged.push((nth, judged::decision(&noticed, violation)));
        }
        self.violations.extend(new.iter().map(|violation| (nth, violation.clone())));
    }

    /// The event before `entry` that committed what a violation contradicts: a high watermark or an ISR.
    fn against(&self, violation: &Violation, entry: usize) -> Option<usize> {
        let known = match judged::contradicts(violation)? {
            Committed::Records => &self.marks,
            Committed::Isr => &self.truths,
        };
        known.before(violation.partition?, entry)
    }

    /// Takes the violations that were noticed at the end of an instant, before the event `end`.
    fn end_of_instant(&mut self, record: &CausalTrace, end: usize) {
        for violation in &self.judge.violations()[self.seen..] {
            let Some(nth) = last_about(record, end, self.now, violation.partition) else { continue };
            self.violations.push((nth, violation.clone()));
            let EventSource::Stated { node, step, event } = &record.entries[nth].what else { continue };
            if self.judged.iter().any(|(other, _)| *other == nth) {
                continue;
            }
            let noticed = NoticedEvent {
                record,
                names: &self.names,
                at: self.now,
                node: *node,
                step: *step,
                event,
                entry: nth,
                against: self.against(violation, nth),
            };
            self.judged.push((nth, judged::decision(&noticed, violation)));
        }
        self.seen = self.judge.violations().len();
    }
}

/// The event to which a violation at the end of the instant `now` is attributed. `end` is the position of the first
/// event after that instant.
///
/// That is the last event about the partition. Without such an event, it is the last event of a metadata commit, or
/// else the last event of the instant. `None` if no event of the instant is recorded.
fn last_about(
    record: &CausalTrace,
    end: usize,
    now: Instant,
    partition: Option<TopicPartition>,
) -> Option<usize> {
    let end = end.min(record.entries.len());
    let instant = || (0..end).rev().take_while(|nth| record.entries[*nth].at == now);
    let about = instant().find(|nth| {
        let event = record.entries[*nth].event().map(|(_, event)| event);
        event.is_some_and(|event| partition.is_some() && event.partition() == partition)
    });
    let committed = instant().find(|nth| {
        record.entries[*nth].event().is_some_and(|(_, event)| {
            committed_at(event).is_some() || event.kind() == EventKind::QuorumHighWatermarkAdvanced
        })
    });
    about.or(committed).or_else(|| instant().next())
}
