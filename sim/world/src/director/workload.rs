//! The commands for clients, and when each is due.
//!
//! Every client has random numbers of its own, from a stream such as `workload/p1`. A client whose process is down
//! misses its commands. The value of a record is the record's name, such as `p1/000042`, padded with dots.

use std::{
    cmp::Reverse,
    collections::{BTreeSet, BinaryHeap, VecDeque},
    time::Duration,
};

use trial_model::{
    client::NamedPartition,
    command::{ApplicationBehaviour, CommitTiming, NodeCommand, TopicSubscription},
    config::{BrokerConfig, TopicConfig},
    event::Event,
    protocol::{TopicName, list_offsets::OffsetSpec, topics::NewTopic, transactions::TransactionResult},
    rng::Rng,
    time::{Instant, Timestamp},
    units::{NodeId, Offset, TopicPartition},
};
use trial_scenario::{
    Scenario,
    file::{self, AdminAction, Client, CommitPolicy, ConsumerAction, Start, apply},
    operations::create_topic::new_topic,
    values::PartitionName,
};
use trial_trace::names::{RunNames, is_internal};

use super::{
    producer::{Producer, RecordFiller, record},
    setup::{MOST_SINGLE_REQUESTS, Setup},
    view::ClusterView,
};
use crate::{clock::EPOCH, network::FaultId};

/// A command for a client, and its number among the commands for this client.
pub struct ClientTask {
    pub node: NodeId,
    pub nth: u64,
    pub command: NodeCommand,
}

/// The applications of all clients.
pub struct Workload {
    actors: Vec<Actor>,
    /// When each of `actors` is due next.
    agenda: BinaryHeap<Reverse<(Instant, usize)>>,
    chaos_ends: Instant,
    /// When the setup client has seen all topics of the scenario.
    pub(super) setup_done: Option<Instant>,
    /// The clients whose processes start after the others, with their times, the latest first.
    late: Vec<(Instant, NodeId)>,
    /// While clients wait for the cluster: those of `actors` that have become due.
    held: Option<Vec<usize>>,
    /// While the stack starts: the entries of `agenda` for the load. No late process starts then.
    suspended: Option<Vec<Reverse<(Instant, usize)>>>,
    /// The producers that have had a result since the settle phase began.
    worked: Vec<NodeId>,
    /// The bursts and silences that last, with their factors.
    paces: Vec<(NodeId, FaultId, u32)>,
}

/// The application of one client.
struct Actor {
    node: NodeId,
    name: String,
    commands: u64,
    behaviour: Behaviour,
}

/// What a client does.
enum Behaviour {
    Producer(Box<Producer>),
    Consumer(Consumer),
    Admin(Admin),
    Setup(Setup),
    /// Reads all partitions at the end of the run.
    Auditor {
        assigned: bool,
    },
    /// Writes to all partitions at the end of the run. Partitions of the topics in `first` come first. Records for the
    /// topics in `compacted` have a key. Programs can make any topic compacted: it is `None` then, and all have one.
    Prober {
        pending: VecDeque<NamedPartition>,
        round: u64,
        first: BTreeSet<String>,
        compacted: Option<Vec<String>>,
    },
}

/// A consumer's application.
struct Consumer {
    /// For a member of a group: its subscription, and how it processes and commits.
    member: Option<(TopicSubscription, ApplicationBehaviour)>,
    topic: Option<(TopicName, u32)>,
    partitions: Vec<NamedPartition>,
    from: Start,
    /// Steps of the scenario that are not due yet.
    steps: VecDeque<(Instant, ConsumerAction)>,
    /// Commands that the client has not received yet, each with the time at which it is due.
    queue: VecDeque<(Instant, NodeCommand)>,
    /// Whether the last such step was `unsubscribe`. A process that starts again then joins no group.
    has_unsubscribed: bool,
    /// How much later than the scenario says the records are sent.
    head_start: Duration,
}

/// An admin client.
struct Admin {
    steps: VecDeque<(Instant, AdminAction)>,
    every: Option<Duration>,
    ops: Vec<AdminAction>,
    next: Instant,
    rng: Rng,
}

/// Time after which the prober writes to every partition once more. A partition whose last write failed may accept the
/// next one.
const PROBE_AGAIN: Duration = Duration::from_secs(10);
/// An upper bound for the number of partitions. It gives the prober's records different numbers in each round.
const MOST_PARTITIONS: u64 = 1_000_000;

pub use trial_scenario::own_nodes::BuiltInClients;
pub use trial_trace::names::MIRROR;

impl Workload {
    /// The workload of a scenario. `seed` decides times and keys.
    pub fn new(scenario: &Scenario, clients: &[Client], built_in: BuiltInClients, seed: u64) -> Workload {
        let stay: BTreeSet<String> =
            scenario.topology.topics.iter().map(|topic| topic.name.clone()).collect();
        let chaos_ends = Instant::ZERO + scenario.phases.chaos.0;
        let mut workload = Workload {
            actors: Vec::new(),
            agenda: BinaryHeap::new(),
            chaos_ends,
            setup_done: scenario.topology.topics.is_empty().then_some(Instant::ZERO),
            late: Vec::new(),
            held: None,
            suspended: None,
            worked: Vec::new(),
            paces: Vec::new(),
        };
        for client in clients {
            let rng = Rng::named(seed, &format!("workload/{}", client.name));
            let (behaviour, first) = match &scenario.workload[client.actor] {
                file::Actor::Producer(it) => {
                    // A producer takes over its `transactional.id` when it starts.
                    if it.transactions.is_some() && !it.from.0.is_zero() {
                        workload.late.push((Instant::ZERO + it.from.0, client.id));
                    }
                    let producer = Producer::new(it, chaos_ends, rng);
                    let first = producer.first();
                    (Behaviour::Producer(Box::new(producer)), Some(first))
                }
                file::Actor::Consumer(it) => (Behaviour::Consumer(Consumer::new(it, scenario)), None),
                file::Actor::Processor(it) => {
                    (Behaviour::Consumer(Consumer::new(&it.consumer(), scenario)), None)
                }
                file::Actor::Admin(it) => {
                    let admin = Admin::new(it, rng);
                    let first = admin.due(chaos_ends);
                    (Behaviour::Admin(admin), first)
                }
                // The others take no commands.
                _ => continue,
            };
            let planned = scenario.planned_start().and_then(|it| it.consumers.get(&client.name));
            workload.late.extend(planned.map(|at| (Instant::ZERO + at.0, client.id)));
            workload.add(client.id, &client.name, behaviour, first);
        }
        let planned =
            scenario.planned_start().filter(|_| scenario.phases.start == file::ClusterStart::UnderLoad);
        let planned = planned
            .into_iter()
            .flat_map(|it| &it.topics)
            .map(|(name, at)| (name.clone(), Instant::ZERO + at.0));
        let planned: Vec<(String, Instant)> = planned.filter(|_| !scenario.waits_for_stack()).collect();
        // A client that starts before the brokers would back off.
        workload.late.extend(planned.iter().map(|it| (it.1, built_in.setup)).min());
        workload.late.sort_by_key(|late| std::cmp::Reverse(*late));
        let topics: Vec<NewTopic> = scenario.topology.topics.iter().map(new_topic).collect();
        let first = (!topics.is_empty()).then_some(Instant::ZERO + Duration::from_millis(1));
        let changelogs = scenario.workload.iter().filter_map(|actor| match actor {
            file::Actor::Processor(it) => Some(TopicName::from(it.changelog()?.as_str())),
            _ => None,
        });
        let mut setup = Setup::new(topics, changelogs.collect());
        setup.planned.extend(planned);
        setup.earliest_end =
            Instant::ZERO + scenario.planned_start().and_then(|it| it.setup_done).unwrap_or_default().0;
        workload.add(built_in.setup, "setup", Behaviour::Setup(setup), first);
        workload.add(built_in.auditor, "auditor", Behaviour::Auditor { assigned: false }, None);
        workload.add(
            built_in.prober,
            "prober",
            Behaviour::Prober {
                pending: VecDeque::new(),
                round: 0,
                first: stay,
                compacted: (!scenario.starts_commands()).then(|| compacted(scenario)),
            },
            None,
        );
        workload
    }

    /// Lets `input` fill the records of a client, if it is a producer.
    pub fn set_input(&mut self, node: NodeId, input: RecordFiller) {
        let actor = self.actors.iter_mut().find(|actor| actor.node == node);
        if let Some(Actor { behaviour: Behaviour::Producer(producer), .. }) = actor {
            producer.input = Some(input);
        }
    }

    /// Begins or ends a burst or a silence.
    pub(crate) fn set_pace(&mut self, now: Instant, node: NodeId, fault: FaultId, factor: Option<u32>) {
        self.paces.retain(|it| (it.0, it.1) != (node, fault));
        self.paces.extend(factor.map(|factor| (node, fault, factor)));
        let pace = self.pace_of(node);
        let Some(at) = self.actors.iter().position(|actor| actor.node == node) else { return };
        let Behaviour::Producer(producer) = &mut self.actors[at].behaviour else { return };
        let waits = self.agenda.iter().find(|it| it.0.1 == at).map(|it| it.0.0);
        if let Some((next, due)) = producer.set_pace(now, pace).zip(waits) {
            self.agenda.retain(|it| it.0.1 != at);
            self.agenda.push(Reverse((next.min(due), at)));
        }
    }

    /// The factor of a client's rate. The latest fault counts.
    pub fn pace_of(&self, node: NodeId) -> u32 {
        self.paces.iter().rfind(|it| it.0 == node).map_or(1, |it| it.2)
    }

    /// From now on, `seed` decides keys and operations.
    pub fn reseed(&mut self, seed: u64) {
        for actor in &mut self.actors {
            let rng = Rng::named(seed, &format!("workload/{}", actor.name));
            match &mut actor.behaviour {
                Behaviour::Producer(it) => it.rng = rng,
                Behaviour::Admin(it) => it.rng = rng,
                _ => {}
            }
        }
    }

    /// The latest time at which a client plans its next record or drawn operation.
    pub(super) fn next_load(&self) -> Option<Instant> {
        let next = |actor: &Actor| match &actor.behaviour {
            Behaviour::Producer(it) => Some(it.first()),
            Behaviour::Admin(it) => it.every.map(|_| it.next),
            _ => None,
        };
        self.actors.iter().filter_map(next).max()
    }

    /// Lets the load end as in `other`, which has the same clients.
    pub(super) fn take_end(&mut self, other: &Workload) {
        self.chaos_ends = other.chaos_ends;
        for (own, other) in self.actors.iter_mut().zip(&other.actors) {
            if let (Behaviour::Producer(own), Behaviour::Producer(other)) =
                (&mut own.behaviour, &other.behaviour)
            {
                own.until = other.until;
            }
        }
    }

    fn add(&mut self, node: NodeId, name: &str, behaviour: Behaviour, first: Option<Instant>) {
        let at = self.actors.len();
        self.actors.push(Actor { node, name: name.into(), commands: 0, behaviour });
        if let Some(first) = first {
            self.agenda.push(Reverse((first, at)));
        }
    }

    /// The client that creates the topics, and its index in `actors`.
    fn setup(&mut self) -> (usize, &mut Setup) {
        let found = self.actors.iter_mut().enumerate().find_map(|(at, actor)| match &mut actor.behaviour {
            Behaviour::Setup(setup) => Some((at, setup)),
            _ => None,
        });
        found.expect("every run has this client")
    }

    /// Lets no client act until [`Workload::release`], and no topic be created until [`Workload::create_topics`]. Returns
    /// the topics that are requested then: those of the scenario, and the `internal` ones.
    pub(super) fn hold(&mut self, internal: Vec<NewTopic>) -> &[NewTopic] {
        let setup = self.setup().0;
        self.agenda.retain(|Reverse((_, at))| *at != setup);
        self.held = Some(Vec::new());
        self.setup().1.request_at_once(internal)
    }

    /// Lets the topics be created, unless that has begun.
    pub(super) fn create_topics(&mut self, now: Instant) {
        let setup = self.setup().0;
        if self.actors[setup].commands == 0 {
            self.agenda.push(Reverse((now, setup)));
        }
    }

    /// The clients begin. Steps that have become due are taken now.
    pub(super) fn release(&mut self, now: Instant) {
        for at in self.held.take().unwrap_or_default() {
            let due = match &mut self.actors[at].behaviour {
                Behaviour::Producer(producer) => producer.begin_late(now),
                _ => now,
            };
            self.agenda.push(Reverse((due, at)));
        }
    }

    /// These clients start only after [`Workload::resume`].
    pub(super) fn suspend(&mut self, load: impl Iterator<Item = NodeId>) {
        let at_once: Vec<NodeId> = load.filter(|node| self.late.iter().all(|it| it.1 != *node)).collect();
        self.late.extend(at_once.into_iter().rev().map(|node| (Instant::ZERO, node)));
        let setup = self.setup().0;
        let (of_setup, of_load): (Vec<_>, Vec<_>) = self.agenda.drain().partition(|it| it.0.1 == setup);
        (self.agenda, self.suspended) = (of_setup.into(), Some(of_load));
    }

    /// The same, and no topic is requested before.
    pub(super) fn suspend_all(&mut self, clients: impl Iterator<Item = NodeId>) {
        self.suspend(clients);
        self.suspended.get_or_insert_default().extend(self.agenda.drain());
    }

    /// The load begins. From here on, all times of the workload count from `now`.
    pub(super) fn resume(&mut self, now: Instant) {
        for actor in &mut self.actors {
            if let Behaviour::Producer(producer) = &mut actor.behaviour {
                producer.delay = now.since(Instant::ZERO);
            }
        }
        let of_setup =
            self.agenda.drain().map(|Reverse((due, at))| Reverse((Instant::ZERO + due.since(now), at)));
        self.agenda = of_setup.chain(self.suspended.take().unwrap_or_default()).collect();
    }

    /// When the next command or the next late process is due at the earliest.
    #[inline]
    pub fn next_due(&self) -> Option<Instant> {
        let command = self.agenda.peek().map(|Reverse((due, _))| *due);
        trial_model::time::earliest(
            command,
            self.late.last().filter(|_| self.suspended.is_none()).map(|(due, _)| *due),
        )
    }

    /// The clients whose processes start only later.
    pub fn late(&self) -> impl Iterator<Item = NodeId> {
        self.late.iter().map(|(_, node)| *node)
    }

    /// A client whose process has to start now.
    pub fn starts_late(&mut self, now: Instant) -> Option<NodeId> {
        self.late.pop_if(|(due, _)| *due <= now && self.suspended.is_none()).map(|(_, node)| node)
    }

    /// The next command that is due at `now` or earlier.
    pub fn next_told(&mut self, now: Instant, view: &ClusterView, names: &RunNames) -> Option<ClientTask> {
        while let Some(Reverse((due, at))) = self.agenda.peek().copied()
            && due <= now
        {
            self.agenda.pop();
            let chaos_ends = self.chaos_ends;
            let actor = &mut self.actors[at];
            if let Some(held) = self.held.as_mut().filter(|_| !matches!(actor.behaviour, Behaviour::Setup(_)))
            {
                held.push(at);
                continue;
            }
            let (command, next) = actor.behaviour.act(&actor.name, now, chaos_ends, view, names);
            if let Behaviour::Setup(setup) = &actor.behaviour {
                self.setup_done = self.setup_done.or(setup.is_done(now).then_some(now));
            }
            if let Some(next) = next {
                self.agenda.push(Reverse((next.max(due), at)));
            }
            if let Some(command) = command {
                actor.commands += 1;
                return Some(ClientTask { node: actor.node, nth: actor.commands, command });
            }
        }
        None
    }

    /// Whether the setup client has seen all topics of the scenario. It looks a while after its requests.
    pub(crate) fn has_set_up_topics(&self) -> bool {
        self.setup_done.is_some()
    }

    /// Whether all topics of the scenario have been created.
    pub(crate) fn has_its_topics(&self, names: &RunNames) -> bool {
        self.actors.iter().all(|actor| match &actor.behaviour {
            Behaviour::Setup(setup) => setup.has_its_topics(names),
            _ => true,
        })
    }

    /// A client's process has started. Schedules the first command of a consumer, the auditor or the prober.
    pub fn started(&mut self, node: NodeId, now: Instant) {
        let Some(at) = self.actors.iter().position(|actor| actor.node == node) else { return };
        let soon = now + Duration::from_micros(1);
        match &mut self.actors[at].behaviour {
            Behaviour::Consumer(consumer) => {
                // The process before it has not had its commands.
                if self.held.is_some() {
                    consumer.queue.clear();
                }
                consumer.begin(soon);
                if let Some(due) = consumer.due() {
                    self.agenda.push(Reverse((due, at)));
                }
            }
            Behaviour::Producer(producer) => producer.started(),
            Behaviour::Auditor { .. } | Behaviour::Prober { .. } => self.agenda.push(Reverse((soon, at))),
            _ => {}
        }
    }

    /// Whether the scenario has ended a client, so that its process is not started again.
    pub fn has_finished(&self, node: NodeId, now: Instant) -> bool {
        let actor = self.actors.iter().find(|actor| actor.node == node);
        actor.is_some_and(|actor| match &actor.behaviour {
            Behaviour::Producer(producer) => producer.has_finished(now),
            _ => false,
        })
    }

    /// Lets every producer send one more record, unless the scenario has ended it. Clients that lived through the faults
    /// must still work.
    pub(crate) fn probe_producers(&mut self, now: Instant) {
        self.worked.clear();
        self.probe(now, |_| true);
    }

    /// The same for producers that have had no result since. A record may have timed out with the faults, or a
    /// transaction may have to be aborted for something that happened before.
    pub(crate) fn probe_again(&mut self, now: Instant) {
        let worked = std::mem::take(&mut self.worked);
        self.probe(now, |node| !worked.contains(&node));
        self.worked = worked;
    }

    /// Lets each producer with `input` go on with its records after the faults. Returns whether any has more.
    pub fn send_new_input(&mut self, now: Instant, view: &ClusterView, names: &RunNames) -> bool {
        let (all, mut sends) = (every_partition(view, names), false);
        for (at, actor) in self.actors.iter_mut().enumerate() {
            let Behaviour::Producer(producer) = &mut actor.behaviour else { continue };
            let partitions = all.iter().filter(|it| it.topic == *producer.topic()).count();
            if producer.send_new_input(partitions as u64, now) {
                self.agenda.extend((producer.first() == now).then_some(Reverse((now, at))));
                sends = true;
            }
        }
        sends
    }

    fn probe(&mut self, now: Instant, chosen: impl Fn(NodeId) -> bool) {
        for at in 0..self.actors.len() {
            let actor = &mut self.actors[at];
            if let Behaviour::Producer(producer) = &mut actor.behaviour
                && !producer.has_finished(now)
                && chosen(actor.node)
            {
                producer.probe(now);
                self.agenda.push(Reverse((now, at)));
            }
        }
    }

    /// Processes an event of a client after the faults. A producer has a result if a record is acknowledged, or if it has
    /// committed a transaction.
    pub fn observe(&mut self, node: NodeId, event: &Event) {
        let commits = match event {
            Event::RecordAcked { .. } => false,
            Event::TransactionEnded { result: TransactionResult::Commit, .. } => true,
            _ => return,
        };
        let actor = self.actors.iter().find(|actor| actor.node == node);
        let has_worked = actor.is_some_and(|actor| match &actor.behaviour {
            Behaviour::Producer(producer) => producer.has_transactions() == commits,
            _ => false,
        });
        if has_worked && !self.worked.contains(&node) {
            self.worked.push(node);
        }
    }
}

impl Behaviour {
    /// The client's next command, if there is one now, and when to ask again.
    fn act(
        &mut self,
        name: &str,
        now: Instant,
        chaos_ends: Instant,
        view: &ClusterView,
        names: &RunNames,
    ) -> (Option<NodeCommand>, Option<Instant>) {
        match self {
            Behaviour::Producer(producer) => producer.act(name, now),
            Behaviour::Consumer(consumer) => consumer.act(now),
            Behaviour::Admin(admin) => admin.act(now, chaos_ends),
            Behaviour::Setup(setup) => setup.act(now, names),
            Behaviour::Auditor { assigned } => {
                if std::mem::replace(assigned, true) {
                    return (None, None);
                }
                (Some(NodeCommand::Assign(every_partition(view, names))), None)
            }
            Behaviour::Prober { pending, round, first, compacted } => {
                if pending.is_empty() {
                    // A topic that is created and deleted during the run may vanish while the prober sends to it. The
                    // send then waits until it times out. So the permanent topics come first.
                    let mut all = every_partition(view, names);
                    all.sort_by_key(|partition| !first.contains(partition.topic.as_str()));
                    pending.extend(all);
                    if first.len() > MOST_SINGLE_REQUESTS && *round == 0 && !pending.is_empty() {
                        let topics = first.iter().map(|name| name.as_str().into()).collect();
                        return (Some(NodeCommand::LookUp(topics)), Some(now));
                    }
                }
                let Some(partition) = pending.pop_front() else { return (None, None) };
                let number = *round * MOST_PARTITIONS + pending.len() as u64;
                let next = if pending.is_empty() {
                    *round += 1;
                    now + PROBE_AGAIN
                } else {
                    now
                };
                let has_keys =
                    compacted.as_ref().is_none_or(|all| all.iter().any(|it| partition.topic.as_str() == it));
                let mut record = record(name, number, partition.topic, Some(partition.partition), 32);
                record.key = record.value.clone().filter(|_| has_keys);
                (Some(NodeCommand::Send(record)), Some(next))
            }
        }
    }
}

/// The compacted topics. They only take records with keys.
fn compacted(scenario: &Scenario) -> Vec<String> {
    let mut broker = BrokerConfig::default();
    apply(&scenario.topology.broker_config, None, |key, value| broker.set(key, value).is_ok());
    let is_compacted = |topic: &&file::Topic| {
        let mut config = TopicConfig::of_broker(&broker);
        apply(&topic.config, None, |key, value| config.set(key, value).is_ok());
        config.cleanup_policy.compacts()
    };
    let made = scenario.topics_of_clients();
    let topics = scenario.topology.topics.iter().chain(scenario.created_topics()).chain(&made);
    topics.filter(is_compacted).map(|topic| topic.name.clone()).collect()
}

/// All partitions except those of internal topics, which only brokers write to.
fn every_partition(view: &ClusterView, names: &RunNames) -> Vec<NamedPartition> {
    let known = view.partitions().filter_map(|(partition, _)| named(partition, names));
    known.filter(|partition| !is_internal(partition.topic.as_str())).collect()
}

fn named(partition: TopicPartition, names: &RunNames) -> Option<NamedPartition> {
    Some(NamedPartition { topic: names.topic(partition.topic)?, partition: partition.partition })
}

impl Consumer {
    fn new(it: &file::Consumer, scenario: &Scenario) -> Consumer {
        let made = scenario.topics_of_clients();
        let of_topic = it.topic.as_ref().map(|topic| {
            let mut topics = scenario.topology.topics.iter().chain(&made);
            let count = topics.find(|t| t.name == *topic).map_or(1, |t| t.partitions);
            (TopicName::from(topic.as_str()), count)
        });
        let named = it.partitions.iter().flatten().map(PartitionName::named).collect();
        let steps = it.steps.iter().map(|step| (Instant::ZERO + step.at.0, step.act.clone()));
        let mut steps: Vec<_> = steps.collect();
        steps.sort_by_key(|(at, _)| *at);
        Consumer {
            member: it.group.is_some().then(|| (topics_of(it), application_of(it))),
            topic: of_topic,
            partitions: named,
            from: it.from,
            steps: steps.into(),
            queue: VecDeque::new(),
            has_unsubscribed: false,
            head_start: scenario.head_start().unwrap_or_default(),
        }
    }

    fn assigned(&self) -> Vec<NamedPartition> {
        let whole = self.topic.iter().flat_map(|(topic, count)| {
            (0..*count).map(|partition| NamedPartition { topic: topic.clone(), partition })
        });
        self.partitions.iter().cloned().chain(whole).collect()
    }

    /// The process has started. Queues the commands that tell the consumer what to read, and from where.
    fn begin(&mut self, at: Instant) {
        if self.has_unsubscribed {
            return;
        }
        if let Some((topics, application)) = &self.member {
            return self.queue.push_back((at, NodeCommand::Subscribe(topics.clone(), *application)));
        }
        let partitions = self.assigned();
        if partitions.is_empty() {
            return;
        }
        let seek = |spec| partitions.iter().map(move |p| NodeCommand::SeekTo(p.clone(), spec));
        let starts: Vec<NodeCommand> = match self.from {
            Start::Earliest | Start::Latest => Vec::new(),
            Start::Offset(offset) => {
                partitions.iter().map(|p| NodeCommand::Seek(p.clone(), Offset(offset))).collect()
            }
            Start::Time(time) => seek(OffsetSpec::Time(wall(time.0 + self.head_start))).collect(),
        };
        self.queue.push_back((at, NodeCommand::Assign(partitions.clone())));
        self.queue.extend(starts.into_iter().map(|start| (at, start)));
    }

    fn due(&self) -> Option<Instant> {
        let queued = self.queue.front().map(|(at, _)| *at);
        let step = self.steps.front().map(|(at, _)| *at);
        trial_model::time::earliest(queued, step)
    }

    /// The next command that is due, and when to ask again.
    fn act(&mut self, now: Instant) -> (Option<NodeCommand>, Option<Instant>) {
        while self.queue.front().is_none_or(|(at, _)| *at > now)
            && self.steps.front().is_some_and(|(at, _)| *at <= now)
        {
            let Some((_, action)) = self.steps.pop_front() else { break };
            match action {
                ConsumerAction::Unsubscribe(_) => self.has_unsubscribed = true,
                ConsumerAction::Subscribe(_) => self.has_unsubscribed = false,
                _ => {}
            }
            let commands = self.commands(action);
            self.queue.extend(commands.into_iter().map(|command| (now, command)));
        }
        let due = self.queue.front().is_some_and(|(at, _)| *at <= now);
        let command = if due { self.queue.pop_front().map(|(_, command)| command) } else { None };
        (command, self.due())
    }

    fn commands(&self, action: ConsumerAction) -> Vec<NodeCommand> {
        let these = |named: &Option<Vec<PartitionName>>| match named {
            Some(named) => named.iter().map(PartitionName::named).collect(),
            None => self.assigned(),
        };
        let seek = |partitions: Vec<NamedPartition>, spec| {
            partitions.into_iter().map(|p| NodeCommand::SeekTo(p, spec)).collect()
        };
        match action {
            ConsumerAction::Seek(it) => vec![NodeCommand::Seek(it.partition.named(), Offset(it.offset))],
            ConsumerAction::SeekToTime(it) => {
                seek(these(&it.partitions), OffsetSpec::Time(wall(it.time.0 + self.head_start)))
            }
            ConsumerAction::SeekToBeginning(it) => seek(these(&it.partitions), OffsetSpec::Earliest),
            ConsumerAction::SeekToEnd(it) => seek(these(&it.partitions), OffsetSpec::Latest),
            ConsumerAction::Pause(it) => vec![NodeCommand::Pause(these(&it.partitions))],
            ConsumerAction::Resume(it) => vec![NodeCommand::Resume(these(&it.partitions))],
            ConsumerAction::Assign(it) => {
                vec![NodeCommand::Assign(it.partitions.iter().map(PartitionName::named).collect())]
            }
            ConsumerAction::EndOffset(it) => {
                these(&it.partitions).into_iter().map(NodeCommand::EndOffset).collect()
            }
            ConsumerAction::Commit(it) => vec![NodeCommand::Commit(it.sync)],
            ConsumerAction::Stall(it) => vec![NodeCommand::Stall(it.duration.0)],
            ConsumerAction::Unsubscribe(_) => vec![NodeCommand::Unsubscribe],
            ConsumerAction::Subscribe(_) => {
                let of = |(topics, application): &(TopicSubscription, ApplicationBehaviour)| {
                    NodeCommand::Subscribe(topics.clone(), *application)
                };
                self.member.iter().map(of).collect()
            }
        }
    }
}

/// The topics that a member of a group subscribes to.
fn topics_of(it: &file::Consumer) -> TopicSubscription {
    match &it.pattern {
        Some(pattern) => TopicSubscription::Pattern(pattern.as_str().into()),
        None => TopicSubscription::Named(
            it.topic.iter().chain(&it.topics).map(|name| name.as_str().into()).collect(),
        ),
    }
}

/// How a member's application processes records and commits.
fn application_of(it: &file::Consumer) -> ApplicationBehaviour {
    let commits = match it.commits {
        Some(CommitPolicy::Before) => CommitTiming::Before,
        Some(CommitPolicy::After) => CommitTiming::After,
        Some(CommitPolicy::AfterAsync) => CommitTiming::AfterAsync,
        Some(CommitPolicy::Auto | CommitPolicy::Never) | None => CommitTiming::Never,
    };
    ApplicationBehaviour { per_record: it.per_record.map_or(Duration::ZERO, |span| span.0), commits }
}

/// What an exact wall clock shows at this time of the run.
fn wall(time: Duration) -> Timestamp {
    Timestamp(EPOCH.0 + i64::try_from(time.as_millis()).unwrap_or(i64::MAX))
}

impl Admin {
    fn new(it: &file::Admin, rng: Rng) -> Admin {
        let mut steps: Vec<_> =
            it.steps.iter().map(|step| (Instant::ZERO + step.at.0, step.act.clone())).collect();
        steps.sort_by_key(|(at, _)| *at);
        let every = it.every.map(|every| every.0);
        let next = every.map_or(Instant::FOREVER, |every| Instant::ZERO + every);
        Admin { steps: steps.into(), every, ops: it.ops.clone(), next, rng }
    }

    fn due(&self, chaos_ends: Instant) -> Option<Instant> {
        let drawn = (self.next < chaos_ends).then_some(self.next);
        trial_model::time::earliest(self.steps.front().map(|(at, _)| *at), drawn)
    }

    fn act(&mut self, now: Instant, chaos_ends: Instant) -> (Option<NodeCommand>, Option<Instant>) {
        let action = if self.steps.front().is_some_and(|(at, _)| *at <= now) {
            self.steps.pop_front().map(|(_, action)| action)
        } else if self.next <= now {
            self.next = now + self.every.unwrap_or(Duration::MAX);
            self.rng.pick(&self.ops).cloned()
        } else {
            None
        };
        (action.map(|action| NodeCommand::Call(action.request())), self.due(chaos_ends))
    }
}
