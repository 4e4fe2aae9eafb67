//! Builds the record from the notes of the simulation and the events of the trace.

use std::{
    collections::{BTreeMap, VecDeque},
    ops::Range,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use trial_model::{
    disk::DiskRequest,
    machine::{Input, Outgoing},
    node::Node,
    protocol::ApiKey,
    quorum::ElectionTimer,
    time::Instant,
    units::{NodeId, TopicPartition},
};

use super::{
    CausalTrace, EventSource, LostMessage, MessageContent, StepId, TimerChange, TraceEntry, TracedStep,
    notes::{InFlight, Note, Notes, Unread},
};
use crate::{
    InputKind, Reader, Step, clock::NodeClock, names::RunNames, state::Lookup, world_event::WorldEvent,
};

/// Which events and steps to keep of a run that is too long to be kept as a whole.
pub struct Selection {
    /// Within this time, every event and every step is kept.
    pub whole: Range<Instant>,
    /// Sees every event, with the record before it. Returns whether to keep the event even outside of `whole`.
    pub keep: Box<dyn FnMut(&CausalTrace, &TraceEntry) -> bool + Send>,
}

/// How many of the latest steps are known at any time, for [`Selection::keep`].
const RECENT: usize = 5_000;

/// The step that sent a message or started a disk operation, with the API of the message.
#[derive(Clone, Copy)]
struct Sent {
    step: StepId,
    api: Option<ApiKey>,
    /// How many replies will come. Several operations on one file may have the same tag, and then share one entry.
    open: u32,
}

/// What is known of a node while its steps are recorded.
#[derive(Default)]
struct Stepping {
    /// The input that it has received and not yet processed.
    given: Option<(InputKind, Option<StepId>, Vec<MessageContent>)>,
    /// The last step of its current process.
    last: Option<StepId>,
    /// Its steps whose events have not arrived yet, by their number.
    waiting: VecDeque<(u64, StepId)>,
    /// The election timer that was recorded last.
    timer: Option<(ElectionTimer, Instant)>,
}

impl Sent {
    fn lost(self, message: InFlight) -> Option<LostMessage> {
        let (to, is_response) = match message {
            InFlight::Request(_, to, ..) => (to, false),
            InFlight::Reply(_, to, ..) => (to, true),
            InFlight::Disk(..) => return None,
        };
        Some(LostMessage { sent_by: self.step, to, api: self.api?, is_response })
    }
}

/// The record of a run while it grows.
#[derive(Default)]
struct GrowingRecord {
    /// What the simulation has noted, and the record does not have yet.
    unread: Unread,
    record: CausalTrace,
    selection: Option<Selection>,
    /// The greatest number of events to record. A run with more is not recorded at all.
    most: Option<usize>,
    /// The latest steps outside of the selected time.
    recent: VecDeque<StepId>,
    /// Of the older steps, the last one with each kind of input stays, for each partition. It may be a last answer.
    last: Lookup<(NodeId, InputKind, Option<TopicPartition>), StepId>,
    /// The step that caused each message and disk operation.
    in_flight: Lookup<InFlight, Sent>,
    nodes: BTreeMap<NodeId, Stepping>,
}

impl GrowingRecord {
    /// Whether the run is longer than what may be recorded.
    fn is_over(&self) -> bool {
        self.most.is_some_and(|most| self.record.events > most)
    }

    /// Adds an event, if it is to be kept.
    fn add(&mut self, at: Instant, what: EventSource) {
        let entry = TraceEntry { number: self.record.events, at, what };
        self.record.events += 1;
        let keep = match &mut self.selection {
            // `keep` must see every event, also those that are kept anyway.
            Some(selection) => (selection.keep)(&self.record, &entry) || selection.whole.contains(&at),
            None => true,
        };
        if self.is_over() {
            let events = self.record.events;
            self.record = CausalTrace { events, ..CausalTrace::default() };
            self.in_flight.clear();
            self.nodes.clear();
            self.unread = Unread::default();
        } else if keep {
            self.record.entries.push(entry);
        }
    }

    /// The step with this number of a node. Forgets the earlier ones, whose events have all arrived.
    fn step_of(&mut self, node: NodeId, nth: u64) -> Option<StepId> {
        let waiting = &mut self.nodes.get_mut(&node)?.waiting;
        while waiting.front().is_some_and(|(other, _)| *other < nth) {
            waiting.pop_front();
        }
        waiting.front().filter(|(other, _)| *other == nth).map(|(_, step)| *step)
    }

    /// Takes over the notes up to a step of a node, with what that step sends.
    fn read_up_to(&mut self, written: &Mutex<Notes>, node: NodeId, nth: u64) {
        let waiting = self.nodes.get(&node).and_then(|it| it.waiting.back());
        let mut is_found = waiting.is_some_and(|(last, _)| *last >= nth);
        loop {
            if self.unread.notes.is_empty() {
                std::mem::swap(&mut self.unread, &mut locked(written).unread);
            }
            match self.unread.notes.front() {
                None => return,
                Some(Note::Given { .. }) if is_found => return,
                Some(Note::Stepped { node: of, nth: at, .. }) => is_found |= (*of, *at) == (node, nth),
                Some(_) => {}
            }
            self.read_note();
        }
    }

    /// Takes over the next note.
    fn read_note(&mut self) -> bool {
        match self.unread.notes.pop_front() {
            Some(Note::Given { node, input, message, got }) => {
                let got = self.unread.content.drain(..got).collect();
                let cause = message.and_then(|message| self.arrived(message));
                let stepping = self.nodes.entry(node).or_default();
                if input == InputKind::Start {
                    stepping.last = None;
                }
                stepping.given = Some((input, cause, got));
            }
            Some(Note::Stepped { at, node, nth }) => self.stepped(at, node, nth),
            Some(Note::Leaves(message, api)) => {
                if let Some(step) = self.last_step(message.sender()) {
                    self.leaves(message, step, api);
                }
            }
            Some(Note::Sent(node, count)) => {
                let step = self.last_step(node);
                let content = self.unread.content.drain(..count);
                if let Some(taken) = step.and_then(|step| self.record.steps.get_mut(step)) {
                    taken.sent.extend(content);
                }
            }
            Some(Note::Timer(change)) => {
                if self.selection.as_ref().is_none_or(|it| it.whole.contains(&change.at))
                    && let Some(stepping) = self.nodes.get_mut(&change.node)
                    && stepping.timer != change.timer
                {
                    stepping.timer = change.timer;
                    self.record.timers.push(change);
                }
            }
            None => return false,
        }
        true
    }

    fn last_step(&self, node: NodeId) -> Option<StepId> {
        self.nodes.get(&node)?.last
    }

    fn stepped(&mut self, at: Instant, node: NodeId, nth: u64) {
        let Some(stepping) = self.nodes.get_mut(&node) else { return };
        let Some((input, cause, got)) = stepping.given.take() else { return };
        let before = stepping.last;
        let taken = TracedStep { at, node, nth, input, cause, before, sent: Vec::new(), got };
        let step = self.record.steps.push(taken);
        stepping.last = Some(step);
        stepping.waiting.push_back((nth, step));
        if self.selection.as_ref().is_some_and(|selection| !selection.whole.contains(&at)) {
            self.recent.push_back(step);
            if self.recent.len() > RECENT
                && let Some(old) = self.recent.pop_front()
            {
                let taken = &self.record.steps[old];
                let about = taken.got.first().and_then(MessageContent::partition);
                if let Some(older) = self.last.insert((taken.node, taken.input, about), old) {
                    self.record.steps.forget(older);
                }
            }
        }
    }

    /// The step that sent the message or started the disk operation.
    fn arrived(&mut self, message: InFlight) -> Option<StepId> {
        let sent = self.in_flight.get_mut(&message)?;
        let step = sent.step;
        sent.open -= 1;
        if sent.open == 0 {
            self.in_flight.remove(&message);
        }
        Some(step)
    }

    fn leaves(&mut self, message: InFlight, step: StepId, api: Option<ApiKey>) {
        let before = self.in_flight.insert(message, Sent { step, api, open: 1 });
        let Some(before) = before else { return };
        match (message, self.in_flight.get_mut(&message)) {
            (InFlight::Disk(..), Some(sent)) => sent.open += before.open,
            // A restarted process uses the same correlation ids again. The earlier message never arrived.
            _ => self.record.lost.extend(before.lost(message)),
        }
    }
}

/// Records a run, so that it can be explained. Clones share one record.
#[derive(Clone, Default)]
pub struct CauseRecorder(Arc<Shared>);

/// The two sides of a recorder. The simulation locks only `written`, and the observers lock it only to take all notes.
#[derive(Default)]
struct Shared {
    written: Mutex<Notes>,
    growing: Mutex<GrowingRecord>,
}

fn locked<T>(it: &Mutex<T>) -> MutexGuard<'_, T> {
    it.lock().unwrap_or_else(PoisonError::into_inner)
}

impl CauseRecorder {
    /// An empty record.
    pub fn new() -> CauseRecorder {
        CauseRecorder::default()
    }

    /// Records a run only if it has at most `events` events. The record of a longer run has only the number of events.
    pub fn up_to(events: usize) -> CauseRecorder {
        CauseRecorder::of(GrowingRecord { most: Some(events), ..GrowingRecord::default() })
    }

    /// Records a part of a run.
    pub fn selecting(selection: Selection) -> CauseRecorder {
        CauseRecorder::of(GrowingRecord { selection: Some(selection), ..GrowingRecord::default() })
    }

    fn of(growing: GrowingRecord) -> CauseRecorder {
        CauseRecorder(Arc::new(Shared { growing: Mutex::new(growing), ..Shared::default() }))
    }

    /// The reader that adds the events to this record.
    pub fn reader(&self) -> Box<dyn Reader> {
        Box::new(self.clone())
    }

    /// Takes the record out.
    pub fn take(&self) -> CausalTrace {
        let mut growing = locked(&self.0.growing);
        let mut written = std::mem::take(&mut locked(&self.0.written).unread);
        growing.unread.notes.append(&mut written.notes);
        growing.unread.content.append(&mut written.content);
        while growing.read_note() {}
        let mut record = std::mem::take(&mut growing.record);
        let mut left: Vec<_> = std::mem::take(&mut growing.in_flight).into_iter().collect();
        left.sort_unstable_by_key(|(message, _)| *message);
        record.lost.extend(left.into_iter().filter_map(|(message, sent)| sent.lost(message)));
        record.lost.sort_by_key(|lost| lost.sent_by);
        record
    }

    /// A node receives an input. Must be called before `stepped`.
    pub fn given(&self, node: NodeId, input: &Input) {
        locked(&self.0.written).given(node, input);
    }

    /// The node has processed the input.
    pub fn stepped(&self, at: Instant, node: NodeId, nth: u64) {
        locked(&self.0.written).stepped(at, node, nth);
    }

    /// Notes the election timer of a node that has taken a step, if it is a voter.
    pub fn note_timer(&self, at: Instant, node: NodeId, state: &Node, clock: &NodeClock) {
        let timer = match state.unguarded() {
            Node::Controller(controller) => controller.quorum().election_timer(),
            Node::ZooKeeper(server) => server.election_timer(),
            _ => return,
        };
        let timer = timer.map(|(kind, until)| (kind, clock.global_of(until)));
        locked(&self.0.written).timer(TimerChange { at, node, timer });
    }

    /// The effects of the node's last step.
    pub fn wants(&self, node: NodeId, mail: &[Outgoing], disk: &[DiskRequest]) {
        if !mail.is_empty() || !disk.is_empty() {
            locked(&self.0.written).wants(node, mail, disk);
        }
    }
}

impl Reader for CauseRecorder {
    fn step(&mut self, step: Step<'_>, _: &RunNames) {
        let mut growing = locked(&self.0.growing);
        if growing.is_over() {
            growing.record.events += step.events.len();
            locked(&self.0.written).close();
            return;
        }
        growing.read_up_to(&self.0.written, step.node, step.nth);
        let Some(id) = growing.step_of(step.node, step.nth) else { return };
        for event in step.events {
            growing.add(step.at, EventSource::Stated { node: step.node, step: id, event: event.clone() });
        }
    }

    fn world(&mut self, at: Instant, event: &WorldEvent, _: &RunNames) {
        locked(&self.0.growing).add(at, EventSource::Done(event.clone()));
    }
}
