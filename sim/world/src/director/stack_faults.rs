//! What the world does for the faults of a stack: its instances, its load, its names and its connections.

use std::time::Duration;

use trial_model::{
    printable::printable,
    time::Instant,
    units::{NodeId, NodeSet},
};
use trial_scenario::{
    Scenario,
    faults::{
        BetweenNodes,
        break_connection::{BreakConnection, Breakage},
        dns_failure::{DnsError, DnsFailure},
    },
    values::Selector,
};
use trial_trace::fault_record::FaultRecord;

use super::{Control, Director, faults::FaultBuilder};
use crate::network::FaultId;

/// What happens to one node.
#[derive(Clone, Debug)]
pub enum StackControl {
    /// Whether a spare instance may run.
    Admit(bool),
    /// Multiplies its rate by a factor. `None` ends that.
    Pace(FaultId, Option<u32>),
    /// It gets another address.
    Move,
    /// Begins a fault of a program's network, which has this id in the scenario.
    Begin(FaultId, String, PeerFault),
    /// Ends it.
    End(FaultId),
}

/// A fault between a program and its peers.
#[derive(Clone, Debug)]
pub enum PeerFault {
    /// Its lookups fail.
    Dns(DnsFailure),
    /// These peers lose its connections.
    HalfOpen(NodeSet),
    /// A request to one of these peers is hit.
    Request(NodeSet, BreakConnection),
}

impl StackControl {
    fn of(self, node: NodeId) -> Control {
        Control::Stack(node, Box::new(self))
    }
}

impl FaultBuilder<'_> {
    pub(super) fn add_instance(&mut self, spare: &Selector, lasts: Option<Duration>) {
        self.choose(spare, "add the instance");
        let view = self.context.view;
        for &node in &self.nodes {
            if view.absent.contains(node) && !view.is_alive(node) {
                self.begin.push(StackControl::Admit(true).of(node));
                self.undo.extend(lasts.map(|_| StackControl::Admit(false).of(node)));
            } else {
                self.what += ": no effect, it runs already";
            }
        }
    }

    pub(super) fn pace(&mut self, load: &Selector, factor: u32) {
        let verb: String =
            if factor == 0 { "silence".into() } else { format!("burst of {factor} times the rate from") };
        self.choose(load, &verb);
        let id = self.id.take();
        for &node in &self.nodes {
            self.begin.push(StackControl::Pace(id, Some(factor)).of(node));
            self.undo.push(StackControl::Pace(id, None).of(node));
        }
    }

    pub(super) fn change_address(&mut self, node: &Selector, lasts: Option<Duration>) {
        self.choose(node, "new IP address after a crash of");
        self.stop(lasts, |node| Control::Crash { node, power: false, lose_disk: false });
        self.begin.extend(self.nodes.iter().map(|it| StackControl::Move.of(*it)));
    }

    pub(super) fn dns_failure(&mut self, it: &DnsFailure) {
        let error = match it.error {
            DnsError::Nxdomain => "NXDOMAIN",
            DnsError::Servfail => "SERVFAIL",
            DnsError::Timeout => "timeout",
        };
        self.choose(
            &it.node,
            &format!("DNS {error} for {} on", printable(it.host.as_deref().unwrap_or("all names"))),
        );
        self.between_peers(&self.nodes.iter().copied().collect(), &PeerFault::Dns(it.clone()));
    }

    pub(super) fn half_open(&mut self, it: &BetweenNodes) {
        self.what = "half-open connections".into();
        self.link(&it.from, &it.to, false, Vec::new());
        self.between_peers(&self.ends[0].clone(), &PeerFault::HalfOpen(self.ends[1].clone()));
    }

    pub(super) fn break_connection(&mut self, it: &BreakConnection) {
        let name = printable(it.request.as_deref().unwrap_or("request"));
        let request = it
            .nth
            .filter(|nth| *nth > 1)
            .map_or(format!("the next {name}"), |nth| format!("{name} no. {nth}"));
        let message = if it.response { format!("the response to {request}") } else { request };
        self.what = match it.how {
            Breakage::Reset => format!("reset that loses {message},"),
            Breakage::Drop => format!("drop {message},"),
            Breakage::Delay(by) => format!("delay {message} by {by},"),
        };
        self.link(&it.from, &it.to, false, Vec::new());
        self.between_peers(&self.ends[0].clone(), &PeerFault::Request(self.ends[1].clone(), it.clone()));
    }

    fn between_peers(&mut self, programs: &NodeSet, fault: &PeerFault) {
        let id = self.id.take();
        for node in programs.iter() {
            self.begin.push(StackControl::Begin(id, self.name.clone(), fault.clone()).of(node));
            self.undo.push(StackControl::End(id).of(node));
        }
    }
}

impl Director {
    /// The same run with spare instances that do not start by themselves.
    #[must_use]
    pub fn with_spares(mut self, scenario: &Scenario) -> Director {
        self.view.absent = scenario.spares().iter().map(|it| it.id).collect();
        self
    }

    pub(crate) fn admit_spare(&mut self, now: Instant, node: NodeId, may_run: bool) {
        self.record(now, || super::PlanInput::Spare(node, may_run));
        if may_run {
            self.view.absent.remove(node);
        } else {
            self.view.absent.insert(node);
        }
    }

    /// Begins or ends a burst or a silence.
    pub(crate) fn set_pace(&mut self, now: Instant, node: NodeId, fault: FaultId, factor: Option<u32>) {
        self.workload.set_pace(self.time_of_workload(now), node, fault, factor);
    }

    /// The description of a fault that began at this time.
    pub fn fault_record(&mut self, id: &str, began: Instant) -> Option<&mut FaultRecord> {
        self.plan.records.iter_mut().rfind(|it| it.id == id && it.at == began)
    }
}
