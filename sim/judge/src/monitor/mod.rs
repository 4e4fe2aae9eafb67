//! Monitors: each follows one process of the model through its inputs, messages and events.
//!
//! A monitor is the instance of an [`Inspect`] for one process. It knows only what its process knows, and uses that process's
//! clock. So no fault explains what it finds.

pub(crate) mod control_plane;
mod in_flight;
#[cfg(test)]
pub mod testing;

use std::{mem, time::Duration};

use trial_model::{
    config::{ConsumerConfig, ProducerConfig},
    event::{Event, EventKind},
    machine::{Channel, Input, Outgoing, command::NodeCommand},
    node::{Node, Role},
    protocol::Request,
    security::InnerStep,
    time::{ClockJump, ClockWatch, Instant, Now},
    units::{GroupId, NodeId, TopicPartition},
};

pub use self::in_flight::{InFlight, Route, Sent};
pub(crate) use super::scene::Inspect;
use super::{
    findings::Finding,
    found::{Found, Name, Violation},
    scene::Rest,
};

/// Clocks and timers round to less than this.
pub(crate) const ROUNDING: Duration = Duration::from_millis(1);

/// A process that has just started.
#[derive(Clone, Copy)]
pub struct Process<'a> {
    /// Its kind and its settings.
    pub role: &'a Role,
    /// Whether its threads are simulated. A response then leaves later than it was made.
    pub has_threads: bool,
    /// The number of controllers, or of ZooKeeper's servers.
    pub voters: usize,
}

impl<'a> Process<'a> {
    /// The settings of its producer, and the channel of that producer.
    pub fn producer(self) -> Option<(&'a ProducerConfig, Channel)> {
        match self.role {
            Role::Producer(it) => Some((it, Channel::MAIN)),
            Role::Processor(it) => Some((&it.producer, Channel::OUTPUT)),
            _ => None,
        }
    }

    /// The group of which it is a member.
    pub fn group(self) -> Option<GroupId> {
        self.consumer().map(|it| GroupId(it.group_id.0.clone())).filter(|it| !it.is_empty())
    }

    /// The settings of its consumer, which has the channels `MAIN` and `GROUP`.
    pub fn consumer(self) -> Option<&'a ConsumerConfig> {
        match self.role {
            Role::Consumer(it) => Some(it),
            Role::Processor(it) => Some(&it.consumer),
            Role::ShareConsumer(it) => Some(&it.consumer),
            _ => None,
        }
    }
}

/// What a process has done with an input.
#[derive(Clone, Copy)]
pub struct Step<'a> {
    /// The time on its monotonic clock.
    pub now: Instant,
    /// Its memory.
    pub state: &'a Node,
    /// Tells when it wants to be woken.
    pub deadline: &'a dyn Fn() -> Instant,
    /// Its messages.
    pub mail: &'a [Outgoing],
    /// Its events.
    pub events: &'a [Event],
}

impl<'a> Step<'a> {
    /// The requests among its messages.
    pub fn requests(self) -> impl Iterator<Item = (Route, &'a Request)> {
        self.mail.iter().filter_map(|mail| match mail {
            Outgoing::Request { to, channel, request, .. } => Some(((*to, *channel), &**request)),
            _ => None,
        })
    }

    /// Whether it has such an event.
    pub fn has(self, kind: EventKind) -> bool {
        self.events.iter().any(|it| it.kind() == kind)
    }
}

/// A rule that a node has broken.
#[derive(Debug)]
pub struct Breach {
    finding: Finding,
    detail: &'static str,
    /// The headline after the name of the node.
    what: String,
    but: String,
    partition: Option<TopicPartition>,
    group: Option<GroupId>,
}

impl Breach {
    /// The headline is the node, `verb` and `detail`. The detail tells kinds of failures apart.
    #[cold]
    pub fn new(finding: Finding, verb: &str, detail: &'static str, but: impl Into<String>) -> Breach {
        Breach {
            finding,
            detail,
            what: format!("{verb} {detail}"),
            but: but.into(),
            partition: None,
            group: None,
        }
    }

    /// The same, about a partition.
    #[must_use]
    pub fn in_partition(self, partition: TopicPartition) -> Breach {
        Breach { partition: Some(partition), ..self }
    }

    /// The same, about one of a coordinator's groups.
    #[must_use]
    pub fn in_group(self, group: &GroupId) -> Breach {
        Breach { group: Some(group.clone()), ..self }
    }

    pub fn report(self, node: NodeId, group: Option<GroupId>, found: &mut Found) {
        let Breach { finding, detail, what, but, partition, group: named } = self;
        let group = named.or(group);
        found.report(finding.check(), |n| {
            let place = partition.map_or(String::new(), |id| format!(" in {}", Name(n, id)));
            let mut violation = Violation::of(finding, n, node, what + &place, but);
            violation.evidence.is_step = true;
            violation.of_group(group.as_ref()).detailed(detail).in_partition(partition)
        });
    }
}

/// Two monitors of one check.
impl<A: Inspect, B: Inspect> Inspect for (A, B) {
    fn takes(&mut self, now: Instant, input: &Input, answered: Option<Sent>) {
        self.0.takes(now, input, answered);
        self.1.takes(now, input, answered);
    }

    fn jumped(&mut self, now: Instant, jump: ClockJump) {
        self.0.jumped(now, jump);
        self.1.jumped(now, jump);
    }

    fn stepped(&mut self, step: &Step<'_>, in_flight: &InFlight) -> Result<(), Breach> {
        self.0.stepped(step, in_flight)?;
        self.1.stepped(step, in_flight)
    }

    fn rests(&mut self, step: &Step<'_>, in_flight: &InFlight, rest: Rest<'_>) -> Result<(), Breach> {
        self.0.rests(step, in_flight, rest)?;
        self.1.rests(step, in_flight, rest)
    }
}

/// A monitor, and the name of its check.
pub(crate) struct Monitor {
    pub check: &'static str,
    pub rule: Box<dyn Inspect>,
}

/// The monitors of one process.
#[derive(Default)]
pub(crate) struct Monitors {
    all: Vec<Monitor>,
    in_flight: InFlight,
    clock: ClockWatch,
    is_starting: bool,
    /// The time of the last input.
    pub now: Instant,
    pub breaches: Vec<Breach>,
    /// The checks whose monitors a stalled thread has ended.
    pub stalled: Vec<&'static str>,
}

impl Monitors {
    #[inline]
    pub fn takes(&mut self, now: Instant, input: &Input) {
        match input {
            Input::Start => *self = Monitors { is_starting: true, ..Monitors::default() },
            // A stalled thread reads its inputs later than they arrive.
            Input::Told(it) if matches!(**it, NodeCommand::StallThread(_)) => {
                self.stalled.extend(self.all.drain(..).map(|it| it.check))
            }
            Input::Deadline | Input::Disk(_) => {}
            _ => {
                let answered = self.in_flight.takes(input);
                self.all.iter_mut().for_each(|it| it.rule.takes(now, input, answered));
            }
        }
        self.now = now;
    }

    /// The clocks of the process, after an input and before its step.
    #[inline]
    pub fn reads(&mut self, now: Now) {
        if let Some(jump) = self.clock.jump(now) {
            self.in_flight.jumped(jump);
            self.all.iter_mut().for_each(|it| it.rule.jumped(now.monotonic, jump));
        }
    }

    /// `new` gives the monitors of a process that starts.
    #[inline]
    pub fn stepped(&mut self, step: &Step<'_>, new: impl FnOnce() -> Vec<Monitor>) {
        if mem::take(&mut self.is_starting) {
            self.all = new();
        }
        if !self.all.is_empty() {
            self.in_flight.sends(step.now, step.mail);
            self.ask(|monitor, in_flight| monitor.stepped(step, in_flight));
        }
    }

    /// The steps of a process behind TLS or SASL, as it has seen them itself. `whole` has the events of all, and the
    /// memory after the last.
    pub fn follow(
        &mut self,
        local: Now,
        inner: &[InnerStep],
        whole: &Step<'_>,
        new: impl Fn() -> Vec<Monitor>,
    ) {
        for (nth, it) in inner.iter().enumerate() {
            self.takes(local.monotonic, &it.input);
            self.reads(local);
            // A step without effects must not be taken for the cause of what a later one has changed in the memory.
            if nth + 1 == inner.len() || !it.mail.is_empty() || !it.events.is_empty() {
                let events = &whole.events[it.events.clone()];
                self.stepped(&Step { now: local.monotonic, mail: &it.mail, events, ..*whole }, &new);
            }
        }
    }

    pub fn at_rest(&mut self, step: &Step<'_>, rest: Rest<'_>) {
        self.ask(|monitor, in_flight| monitor.rests(step, in_flight, rest));
    }

    #[inline]
    fn ask(&mut self, judge: impl Fn(&mut dyn Inspect, &InFlight) -> Result<(), Breach>) {
        let Monitors { all, in_flight, breaches, .. } = self;
        all.retain_mut(|it| judge(&mut *it.rule, in_flight).map_err(|breach| breaches.push(breach)).is_ok());
    }
}
