//! What a rule is, what it sees, and what it reports. A rule is a check or a requirement. It implements [`Check`] if it
//! reads events, and [`Inspect`] if it reads a process.

use trial_model::{
    event::{Event, EventKind, EventNames, ReplicaRole},
    machine::Input,
    node::Node,
    protocol::{ApiKey, Request, Response},
    time::{ClockJump, Instant, Now},
    units::{NodeId, TopicPartition},
};
use trial_scenario::file::{Coordination, Kafka};
use trial_trace::{observer::NodeMachine, stored::DiskFiles, world_event::WorldEvent};

use super::{
    client::{
        ClientFinding,
        rule::{Context, Observation},
    },
    evidence::{Cited, Wait},
    excuse::{ExcuseStates, Hearing},
    findings::Finding,
    found::{Found, Violation},
    history::{History, SentRecord},
    mistake::Mistake,
    monitor::{Breach, InFlight, Process, Sent, Step},
    needs::{Need, Needs},
    outside::{Callers, Outside},
    requests::OpenRequests,
    require::Outcome,
    setup::{ClientKind, JudgeSetup},
    state::{Cluster, Partition},
};

/// Whether a check demands that something bad never happens, or that something good happens in time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// Something bad never happens.
    Safety,
    /// Something good happens within bounded time once faults are over.
    Liveness,
}

/// A check, as lists and reports show it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CheckInfo {
    /// The name that scenarios and reports use.
    pub name: &'static str,
    /// A short code, such as `WB-LC` or `L-isr`. The part before the hyphen is `WB` for white-box checks, which judge
    /// nodes, `BB` for black-box checks, which judge what clients see, and `L` for liveness checks.
    pub code: &'static str,
    /// Safety or liveness.
    pub kind: Kind,
    /// What the check demands, in a sentence or two.
    pub about: &'static str,
    /// The way of coordination that the check is about. `None` if it applies under both.
    pub under: Option<Coordination>,
    /// Whether it judges the user's programs. It is on exactly if the scenario has some.
    pub of_programs: bool,
    /// Whether only a cluster with a consumer group can fail it.
    pub of_groups: bool,
    /// Whether it waits for clients, whose timeouts can be longer than the settle phase.
    pub waits_for_clients: bool,
    /// Whether it finds a wrong decision before other checks see its effects. If they do, a report is about the effect, and
    /// names this decision. A scenario that expects the effect also expects this check to fail.
    pub is_early: bool,
    /// Whether it is a requirement: a rule that is off unless the scenario asks for it.
    pub is_requirement: bool,
    /// The evidence that it declares. [`needs`](crate::check::needs) adds what follows from its methods.
    pub(crate) declared: Needs,
}

impl CheckInfo {
    pub(crate) const fn needing(self, need: Need) -> CheckInfo {
        CheckInfo { declared: self.declared.with(need), ..self }
    }

    /// The same check, if neither a violation nor its excuse needs a log line of Apache Kafka.
    pub(crate) const fn without_log_lines(self) -> CheckInfo {
        CheckInfo { declared: self.declared.without(Need::ClusterLines), ..self }
    }

    /// Whether it judges the user's system, and not Kafka.
    pub const fn is_of_user(&self) -> bool {
        self.is_requirement || self.of_programs
    }

    pub(crate) const fn only_with_programs(self) -> CheckInfo {
        CheckInfo { of_programs: true, ..self.without_log_lines() }
    }

    pub(crate) const fn about_groups(self) -> CheckInfo {
        CheckInfo { of_groups: true, ..self.needing(Need::GroupLines) }
    }

    pub(crate) const fn waiting_for_clients(self) -> CheckInfo {
        CheckInfo { waits_for_clients: true, ..self.needing(Need::AccessLines) }
    }

    pub(crate) const fn early(self) -> CheckInfo {
        CheckInfo { is_early: true, ..self }
    }

    /// The same check, applied only under one way of coordination.
    pub(crate) const fn only_under(self, coordination: Coordination) -> CheckInfo {
        CheckInfo { under: Some(coordination), ..self }
    }

    /// Whether the check applies to a cluster with this way of coordination.
    pub fn applies_under(&self, coordination: Coordination) -> bool {
        self.under.is_none_or(|own| own == coordination)
    }
}

/// All that the file of a check or a requirement declares.
#[derive(Clone, Copy)]
pub(crate) struct Declared {
    pub(crate) info: CheckInfo,
    /// The checks that can fail as a direct consequence.
    pub(crate) leads_to: &'static [&'static str],
    pub(crate) findings: &'static [Finding],
    /// `None` if it may rely on any topic.
    pub(crate) relies_on: Option<ReliesOn>,
}

/// The committed metadata on which a check relies. The excuse `early_commits` covers it only after a loss of that.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReliesOn {
    /// It judges programs, elections of the quorum, or a node by what it knows itself.
    Nothing,
    /// The topic that its violation names.
    OwnTopic,
    /// Any topic, and registrations, ACLs, passwords or quotas. Liveness checks do so by default.
    Cluster,
    /// Every record, also a no-op record.
    Log,
}

/// What a check listens to.
#[derive(Clone, Copy, Debug, Default)]
pub struct Hears {
    /// Events before the judge applies them to its state.
    pub before: &'static [EventKind],
    /// Events after the judge has applied them.
    pub after: &'static [EventKind],
    /// Events right after a node's step, with the node's memory.
    pub inspects: &'static [EventKind],
    /// The end of every instant with a newly committed metadata record.
    pub truths: bool,
    /// Ten times per simulated second.
    pub ticks: bool,
}

/// Whether the leader that the controller elected is unfenced and has started to lead.
pub(crate) fn is_led(scene: Scene<'_>, partition: &Partition) -> bool {
    let Some(state) = &partition.truth else { return false };
    state.leader.is_some_and(|leader| {
        let leads = partition.replica(leader).is_some_and(|replica| {
            replica.role == Some(ReplicaRole::Leader) && replica.epoch == state.leader_epoch
        });
        leads && scene.cluster.serves(leader)
    })
}

/// What a check can see.
#[derive(Clone, Copy)]
pub struct Scene<'a> {
    /// Now.
    pub at: Instant,
    /// The node of the event; node 0 at ticks and at the end.
    pub node: NodeId,
    /// The cluster.
    pub cluster: &'a Cluster,
    /// What clients sent, read and were told.
    pub history: &'a History,
    /// The scenario.
    pub setup: &'a JudgeSetup,
    /// What the excuses remember.
    pub(crate) excuse_states: &'a ExcuseStates,
    /// Set while the judge wants to know which excuse applies.
    pub hearing: Option<&'a Hearing>,
}

/// What a check can see of a node right after its step.
#[derive(Clone, Copy)]
pub struct Inside<'a> {
    /// The node.
    pub node: NodeId,
    /// Its memory.
    pub state: &'a Node,
    /// Its disks, including the page cache, before the disk operations of this step.
    pub machine: &'a dyn NodeMachine,
    /// The time on its clocks.
    pub now: Now,
    /// The events of the step.
    pub events: &'a [Event],
}

/// A server at rest: no input waits, no timer is due, and its disks and threads have nothing to do. So no fault and no
/// latency explains work that it has left undone.
#[derive(Clone, Copy)]
pub struct Rest<'a> {
    /// The requests that it has not answered.
    pub requests: &'a OpenRequests,
    /// Whether its disks have never been damaged, and have carried out every operation.
    pub are_disks_sound: bool,
    /// Whether one of its processes has ended in another way than by a shutdown.
    pub has_crashed: bool,
}

/// A response with its request. Neither has the wrapping of a forwarded request or of a throttle time.
#[derive(Clone, Copy)]
pub struct Answer<'a> {
    /// The server.
    pub by: NodeId,
    /// The node that has asked.
    pub to: NodeId,
    /// Whether that node runs a user's program.
    pub is_for_program: bool,
    /// The request.
    pub request: &'a Request,
    /// The response.
    pub response: &'a Response,
    /// The other requests that the server has not answered.
    pub others: &'a OpenRequests,
    /// Whether such a request has lost its connection while this one was open, or has overtaken it.
    pub has_lost_rival: bool,
}

impl<'a> Inside<'a> {
    /// Its disks: one for each log directory.
    pub fn disks(&self) -> impl Iterator<Item = &'a dyn DiskFiles> + use<'a> {
        let machine = self.machine;
        (0..).map_while(move |index| machine.disk(index))
    }

    /// The disk that has the log of a partition.
    pub fn disk_of(&self, partition: TopicPartition) -> &'a dyn DiskFiles {
        let index = if let Node::Broker(broker) = self.state { broker.disk_of(partition).index() } else { 0 };
        self.machine.disk(index).expect("a log is on a disk of its machine")
    }
}

impl Scene<'_> {
    /// The leader of the quorum, or the controller on ZooKeeper.
    pub fn controller(&self) -> Option<NodeId> {
        let on_zookeeper = self.cluster.ensemble.controller.map(|(node, _)| node);
        on_zookeeper.or_else(|| Some(self.cluster.quorum.leader()?.node))
    }

    /// A client waits for the leader of a partition. Without a leader, no request of the client is to blame.
    pub(crate) fn wait_of(&self, client: NodeId, id: TopicPartition) -> Option<Wait> {
        use ApiKey::*;
        let leader = self.cluster.partition(id).and_then(|it| it.truth.as_ref()?.leader);
        let apis: &[ApiKey] = match self.setup.client(client).map(|it| it.kind) {
            Some(ClientKind::Producer) => &[Produce, InitProducerId, AddPartitionsToTxn, EndTxn],
            _ => &[Fetch, ListOffsets, OffsetForLeaderEpoch, OffsetFetch],
        };
        let is_new = |it: &&Partition| {
            !it.deleted && it.id.partition == id.partition && self.history.are_namesakes(it.id, id)
        };
        let new = self.cluster.partitions.iter().find(is_new).map_or(id, |it| it.id);
        if self.cluster.has_namesake(id.topic) && self.cluster.groups.heard.get(client, new).is_none() {
            let unused = Some(Mistake::IgnoredRecreatedTopic);
            return Some(Wait { unused, silent: unused, ..Wait::of(client, None, &[Metadata]).about(new) });
        }
        leader.map(|_| Wait::of(client, leader, apis).about(id))
    }

    /// A producer waits for the leader of its last record.
    pub(crate) fn wait_of_producer(&self, client: NodeId) -> Option<Wait> {
        let sent = self.history.records.iter().rev().find(|it| it.node == client)?;
        self.wait_of(client, self.history.partitions[sent.place as usize].id)
    }

    /// Whether the consumer of the current event is promised only committed records: it has
    /// `isolation.level=read_committed`, or the scenario expects `check` to fail.
    pub(crate) fn promises_committed_reads(&self, check: &str) -> bool {
        let client = self.setup.client(self.node);
        client.is_some_and(|client| client.read_committed || (self.setup.demands(check) && !client.auditor))
    }

    /// Whether every consumer must read the record, also one with `isolation.level=read_committed`. A committed
    /// transaction may be aborted later if its marker was lost.
    pub(crate) fn is_shown_to_all(&self, check: &str, sent: &SentRecord) -> bool {
        self.history.is_for_all(sent) && (sent.transaction.is_none() || !self.excuses_outcome_of(check, sent))
    }
}

/// A rule that reads events. The judge has one instance for the run. A rule about clients has one for each process of a
/// program, which gets only [`observe`](Self::observe) and [`finding`](Self::finding).
pub trait Check: Send {
    /// What it listens to.
    fn hears(&self) -> Hears {
        Hears::default()
    }
    /// An event, before the judge applies it.
    fn before(&mut self, _scene: Scene<'_>, _event: &Event, _found: &mut Found) {}
    /// An event, after the judge has applied it.
    fn after(&mut self, _scene: Scene<'_>, _event: &Event, _found: &mut Found) {}
    /// An event of the simulated world, after the judge has applied it.
    fn world(&mut self, _scene: Scene<'_>, _event: &WorldEvent, _found: &mut Found) {}
    /// The end of an instant with a newly committed metadata record.
    fn truth(&mut self, _scene: Scene<'_>, _found: &mut Found) {}
    /// A tenth of a second has passed.
    fn tick(&mut self, _scene: Scene<'_>, _found: &mut Found) {}
    /// The run goes on with other faults, and its load ends at another time. A rule that keeps such a time renews it.
    fn take_future(&mut self, _setup: &JudgeSetup) {}
    /// For liveness checks: what has not come to rest yet, if anything.
    fn unsettled(&self, _scene: Scene<'_>) -> Option<Unsettled> {
        None
    }
    /// For liveness checks: whether it is too early to tell. That fails nothing, but the run goes on.
    fn is_undecided(&self, _scene: Scene<'_>) -> bool {
        false
    }
    /// The run is over.
    /// A rule with this method declares [`Need::WholeRun`].
    fn finish(&mut self, _scene: Scene<'_>, _found: &mut Found) {}
    /// After `finish`: a violation that the ledger and the totals show.
    fn conclude(&self, _run: Outcome<'_>, _names: &dyn EventNames) -> Option<Violation> {
        None
    }
    /// After `conclude`: why the evidence fits a wrong system, too. Unless it is violated, the rule is then not judged.
    fn doubt(&self, _run: Outcome<'_>) -> Option<String> {
        None
    }
    /// For rules about clients: an event of the connections of its process. `cx` has the process as it was before.
    fn observe(&mut self, _cx: Context<'_>, _observation: Observation<'_>) {}
    /// For rules about clients: the first wrong behaviour of its process. `end` is the end of the run.
    fn finding(&self, _end: Scene<'_>) -> Option<ClientFinding> {
        None
    }
}

/// A rule that reads a process, right after its steps. The inspector has one instance for the run. That may give each
/// process a [`monitor`](Self::monitor): an instance that gets only the methods from [`takes`](Self::takes) on.
pub trait Inspect: Send {
    /// The events after which to look into the node.
    fn inspects(&self) -> &'static [EventKind] {
        &[]
    }
    /// The APIs whose responses it judges. Not Produce, Fetch or those of ZooKeeper.
    fn judges(&self) -> &'static [ApiKey] {
        &[]
    }
    /// An event of the simulated world.
    fn world(&mut self, _event: &WorldEvent) {}
    /// Looks into a node right after a step with one of those events. Sees this node only.
    fn inspect(&mut self, _inside: Inside<'_>, _found: &mut Found) {}
    /// Looks into a server right after a step in which it has answered a request. Not called if threads are simulated: a
    /// response then leaves later than it was made.
    fn answered(&mut self, _inside: Inside<'_>, _answer: Answer<'_>, _found: &mut Found) {}
    /// Looks into a server at rest, up to four times a second.
    fn at_rest(&mut self, _inside: Inside<'_>, _rest: Rest<'_>, _found: &mut Found) {}
    /// A monitor for a process of the model that has just started.
    fn monitor(&self, _process: Process<'_>) -> Option<Box<dyn Inspect>> {
        None
    }
    /// Whether it can [observe](Self::observe) Apache Kafka's servers.
    fn observes(&self) -> bool {
        false
    }
    /// Looks at a server of Apache Kafka right after a step. Such a server gets none of the other looks.
    fn observe(&mut self, _outside: &Outside<'_>, _callers: Callers<'_>, _found: &mut Found) {}
    /// A node has asked to be woken in every microsecond for long. Returns whether that ends the run.
    fn spins(&mut self, _inside: Inside<'_>, _found: &mut Found) -> bool {
        false
    }
    /// For monitors: an input, before the step. `answered` is set for the response to the oldest request of a connection.
    fn takes(&mut self, _now: Instant, _input: &Input, _answered: Option<Sent>) {}
    /// For monitors: the wall clock has jumped since the last step.
    fn jumped(&mut self, _now: Instant, _jump: ClockJump) {}
    /// For monitors: a step. `in_flight` has its requests already. A monitor ends with its first breach.
    fn stepped(&mut self, _step: &Step<'_>, _in_flight: &InFlight) -> Result<(), Breach> {
        Ok(())
    }
    /// For monitors: a server is at rest after its step. Called up to four times a second.
    fn rests(&mut self, _step: &Step<'_>, _in_flight: &InFlight, _rest: Rest<'_>) -> Result<(), Breach> {
        Ok(())
    }
}

/// What a check looks at.
pub enum Watch {
    /// The events of nodes.
    Stated(Box<dyn Check>),
    /// The memory of nodes.
    Inside(Box<dyn Inspect>),
}

impl From<Box<dyn Check>> for Watch {
    fn from(check: Box<dyn Check>) -> Watch {
        Watch::Stated(check)
    }
}

impl From<Box<dyn Inspect>> for Watch {
    fn from(check: Box<dyn Inspect>) -> Watch {
        Watch::Inside(check)
    }
}

impl Watch {
    /// What the check declares, and what follows from the way in which it looks.
    pub(crate) fn needs(&self, info: CheckInfo) -> Needs {
        match self {
            Watch::Stated(check) => {
                let Hears { before, after, .. } = check.hears();
                let is_shown = before.iter().chain(after).all(|kind| Kafka::shows(*kind));
                info.declared.with_if(Need::InternalEvents, info.kind == Kind::Safety && !is_shown)
            }
            Watch::Inside(check) => (info.declared.with(Need::Processes))
                .with_if(Need::Memory, !check.observes())
                .with_if(Need::TimelyResponses, !check.judges().is_empty()),
        }
    }

    pub(crate) fn hears(&self) -> Hears {
        match self {
            Watch::Stated(check) => check.hears(),
            Watch::Inside(check) => Hears { inspects: check.inspects(), ..Hears::default() },
        }
    }
}

/// What a liveness check still waits for. It becomes a violation only if the run ends before it has happened.
pub type Unsettled = Violation;

pub(crate) const fn safety(name: &'static str, code: &'static str, about: &'static str) -> CheckInfo {
    let [of_programs, of_groups, waits_for_clients, is_early, is_requirement] = [false; 5];
    CheckInfo {
        name,
        code,
        kind: Kind::Safety,
        about,
        under: None,
        of_programs,
        of_groups,
        waits_for_clients,
        is_early,
        is_requirement,
        declared: Needs::NONE.with(Need::ClusterLines),
    }
}

pub(crate) const fn liveness(name: &'static str, code: &'static str, about: &'static str) -> CheckInfo {
    CheckInfo { kind: Kind::Liveness, ..safety(name, code, about).needing(Need::WholeRun) }
}

pub(crate) const fn requirement(name: &'static str, about: &'static str) -> CheckInfo {
    CheckInfo { is_requirement: true, ..safety(name, "REQ", about).needing(Need::WholeRun) }
}

impl Cited {
    /// The event in which an application has handed a record to its producer.
    pub(crate) fn sending_of(sent: &SentRecord, partition: TopicPartition) -> Cited {
        Cited::last(&[EventKind::RecordSent]).by(sent.node).of(partition).until(sent.at)
    }
}
