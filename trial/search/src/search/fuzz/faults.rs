//! Draws single faults for a cluster, and their triggers.
//!
//! Several strategies use this for faults that are triggered by events, faults that delay messages, and
//! mutations. The faults name roles rather than nodes (`leader:orders-0`), so that they have the same effect
//! under other seeds.

use trial_model::{
    event::EventKind,
    group::OFFSETS_TOPIC,
    protocol::share::SHARE_STATE_TOPIC,
    protocol::{
        ApiKey,
        api::{self, Party},
    },
    transaction::TRANSACTIONS_TOPIC,
};

use super::{dice::Dice, kinds::FaultKind};
use crate::scenario::{
    Scenario,
    file::{
        Action, Actor, BetweenNodes, Consumer, Crash, Cut, DelayMessages, DiskErrorKind, DropMessages,
        EventPattern, FailDisk, Fault, Length, LossyLink, OnNode, Part, ShiftClock, SlowLink, SlowNode, When,
    },
    values::{
        Api, Chance, NodeKind, PartitionName, Ratio, Selector, Shift, Span, Spread, TriggerKind, WorldKind,
    },
};

/// The nodes and partitions of a cluster that faults can hit.
pub struct FaultTargets {
    /// Each partition with its number of replicas.
    partitions: Vec<(PartitionName, u32)>,
    brokers: u32,
    controllers: u32,
    clients: Vec<String>,
    /// The clients that are group members.
    members: Vec<String>,
    /// Whether there are group members, and all use the protocol of KIP-848.
    modern: bool,
    /// Whether there are transactions.
    transactions: bool,
    /// The length of the chaos phase, in milliseconds.
    chaos: u64,
}

/// Events of a partition that can trigger a fault.
const PARTITION_EVENTS: [EventKind; 14] = [
    EventKind::LeaderElected,
    EventKind::LeaderStarted,
    EventKind::FollowerStarted,
    EventKind::IsrProposed,
    EventKind::IsrShrunk,
    EventKind::IsrExpanded,
    EventKind::IsrAdopted,
    EventKind::IsrProposalFailed,
    EventKind::Truncated,
    EventKind::SegmentRolled,
    EventKind::Recovered,
    EventKind::HighWatermarkAdvanced,
    EventKind::BatchRetried,
    EventKind::DivergenceFound,
];

/// Events of a node that can trigger a fault.
const NODE_EVENTS: [TriggerKind; 15] = [
    TriggerKind::Node(EventKind::ControllerActivated),
    TriggerKind::Node(EventKind::ControllerResigned),
    TriggerKind::Node(EventKind::QuorumVoted),
    TriggerKind::Node(EventKind::QuorumLeaderElected),
    TriggerKind::Node(EventKind::QuorumRoleChanged),
    TriggerKind::Node(EventKind::BrokerFenced),
    TriggerKind::Node(EventKind::BrokerUnfenced),
    TriggerKind::Node(EventKind::BrokerEpochReceived),
    TriggerKind::Node(EventKind::BrokerStateChanged),
    TriggerKind::Node(EventKind::BrokerLeaving),
    TriggerKind::Node(EventKind::SnapshotWritten),
    TriggerKind::Node(EventKind::SnapshotLoaded),
    TriggerKind::Node(EventKind::ProducerEpochRaised),
    TriggerKind::World(WorldKind::Start),
    TriggerKind::World(WorldKind::Crash),
];

/// Requests that can be dropped or delayed.
const REQUESTS: [ApiKey; 13] = [
    ApiKey::Produce,
    ApiKey::Fetch,
    ApiKey::OffsetForLeaderEpoch,
    ApiKey::ListOffsets,
    ApiKey::Metadata,
    ApiKey::AlterPartition,
    ApiKey::BrokerHeartbeat,
    ApiKey::BrokerRegistration,
    ApiKey::AllocateProducerIds,
    ApiKey::InitProducerId,
    ApiKey::Vote,
    ApiKey::BeginQuorumEpoch,
    ApiKey::FetchSnapshot,
];

/// Whether the victim of a fault starts again afterwards.
fn comes_back(fault: &Fault) -> bool {
    fault.act.about().length == Length::Returns
}

impl FaultTargets {
    /// The targets in the cluster of `scenario`.
    pub fn of(scenario: &Scenario) -> FaultTargets {
        let topics = &scenario.topology.topics;
        let partitions = topics.iter().flat_map(|topic| {
            (0..topic.partitions).map(|nth| (partition(&topic.name, nth), topic.replication))
        });
        let members = members_of(scenario);
        // The leader of a partition of `__consumer_offsets` is the coordinator of groups.
        let replication = scenario.topology.brokers.min(3);
        let offsets = (!members.is_empty()).then(|| (partition(OFFSETS_TOPIC, 0), replication));
        // In the same way, the leader of a partition of `__transaction_state` coordinates transactions.
        let writes =
            |actor: &Actor| matches!(actor, Actor::Producer(producer) if producer.transactions.is_some());
        let transactions = scenario.workload.iter().any(writes);
        let states = transactions.then(|| (partition(TRANSACTIONS_TOPIC, 0), replication));
        let has_shares = scenario.workload.iter().any(|it| matches!(it, Actor::ShareConsumer(_)));
        let shares = has_shares.then(|| (partition(SHARE_STATE_TOPIC, 0), replication));
        FaultTargets {
            transactions,
            partitions: partitions.chain(offsets).chain(states).chain(shares).collect(),
            members,
            modern: are_modern(scenario),
            brokers: scenario.topology.brokers,
            controllers: scenario.topology.voter_count(),
            clients: (scenario.clients().into_iter())
                .filter(|it| scenario.workload[it.actor].takes_random_faults())
                .map(|client| client.name)
                .collect(),
            chaos: u64::try_from(scenario.phases.chaos.0.as_millis()).unwrap_or(u64::MAX),
        }
    }

    /// The clients that are group members.
    pub fn members(&self) -> &[String] {
        &self.members
    }

    /// Whether there are group members, and all use the protocol of KIP-848.
    pub(crate) fn are_modern(&self) -> bool {
        self.modern
    }

    /// Whether there are transactions.
    pub(crate) fn have_transactions(&self) -> bool {
        self.transactions
    }

    /// The length of the chaos phase, in milliseconds.
    pub fn chaos(&self) -> u64 {
        self.chaos
    }

    /// A random partition with the number of its replicas.
    fn partition(&self, dice: &mut Dice) -> Option<&(PartitionName, u32)> {
        self.partitions.get(dice.below(self.partitions.len() as u64) as usize)
    }

    /// A random partition with followers; any partition if none has followers; `None` if there are no
    /// partitions.
    pub(crate) fn replicated_partition(&self, dice: &mut Dice) -> Option<PartitionName> {
        let replicated: Vec<&PartitionName> = self
            .partitions
            .iter()
            .filter(|(_, replication)| *replication > 1)
            .map(|(name, _)| name)
            .collect();
        let all = || self.partitions.iter().map(|(name, _)| name).collect();
        let among: Vec<&PartitionName> = if replicated.is_empty() { all() } else { replicated };
        (!among.is_empty()).then(|| dice.one(&among).clone())
    }

    /// A random broker by its number.
    pub(crate) fn one_broker(&self, dice: &mut Dice) -> Selector {
        Selector::Broker(dice.between(1, self.brokers.into()) as u32)
    }

    fn one_controller(&self, dice: &mut Dice) -> Selector {
        Selector::Controller(dice.between(1, self.controllers.into()) as u32)
    }

    fn broker(&self, dice: &mut Dice) -> Selector {
        let drawn = self.partition(dice);
        match (dice.below(6), drawn) {
            (0..=2, Some((partition, 1..))) => Selector::Leader(partition.clone()),
            (3, Some((partition, 2..))) => Selector::Follower(partition.clone()),
            (4, _) => Selector::Any(NodeKind::Brokers),
            _ => self.one_broker(dice),
        }
    }

    fn controller(&self, dice: &mut Dice) -> Selector {
        match dice.below(4) {
            0 | 1 => Selector::ActiveController,
            2 if self.controllers > 1 => Selector::StandbyController,
            _ => self.one_controller(dice),
        }
    }

    fn server(&self, dice: &mut Dice) -> Selector {
        if dice.below(3) == 0 { self.controller(dice) } else { self.broker(dice) }
    }

    fn client(&self, dice: &mut Dice) -> Selector {
        let nth = dice.below(self.clients.len() as u64) as usize;
        self.clients.get(nth).map_or(Selector::Any(NodeKind::Clients), |name| Selector::Client(name.clone()))
    }

    /// A random node of a group of nodes, or the whole group.
    fn node_of(&self, party: Party, dice: &mut Dice) -> Selector {
        let all = dice.below(3) == 0;
        match party {
            _ if all => Selector::All(party.into()),
            Party::Clients => self.client(dice),
            Party::Brokers => self.broker(dice),
            Party::Controllers => self.controller(dice),
            Party::Servers => self.server(dice),
        }
    }

    /// Faults that are triggered by events or by each other, often on the same node. Many bugs show only
    /// within a short time after an event, which a random time rarely hits.
    pub fn chain(&self, name: &str, many: u64, kinds: &[FaultKind], dice: &mut Dice) -> Vec<Fault> {
        let mut faults: Vec<Fault> = Vec::new();
        for nth in 1..=many {
            let last = faults.last();
            let again =
                last.filter(|last| comes_back(last) && dice.below(2) == 0).map(|last| last.id.clone());
            if let Some(last) = again {
                faults.push(crash_again(format!("{name}{nth}"), &last, dice));
                continue;
            }
            let before = last.map(|fault| fault.id.clone());
            let before = before.as_deref().filter(|_| dice.below(2) == 0);
            let when = self.trigger(before, dice);
            let mut fault = self.fault(format!("{name}{nth}"), when, kinds, before, dice);
            if fault.when.event.as_ref().is_some_and(|event| event.every.is_some()) {
                fault.times = Some(dice.one(&[2, 5]));
            }
            faults.push(fault);
        }
        faults
    }

    /// A trigger: an event, or a delay after the fault `before`. If `before` is given, the event must come
    /// after that fault.
    fn trigger(&self, before: Option<&str>, dice: &mut Dice) -> When {
        if let Some(before) = before.filter(|_| dice.below(3) == 0) {
            return When::after(before, Span::millis(dice.one(&[1, 20, 100, 400, 1_000, 2_000])));
        }
        let partition = self.partition(dice).map(|(name, _)| name.clone());
        let mut event = if dice.below(2) == 0 {
            EventPattern::of(dice.one(&NODE_EVENTS))
        } else {
            EventPattern { partition, ..EventPattern::of(dice.one(&PARTITION_EVENTS)) }
        };
        match before {
            Some(before) => {
                event.after = Some(before.into());
                event.nth = Some(dice.one(&[1, 1, 1, 2, 3]));
                if dice.below(3) == 0 {
                    event.node = Some(Selector::Victim(before.into()));
                }
            }
            // Counts up to 9, because the first events of a kind mostly belong to the start of the cluster.
            None => {
                let count = Some(dice.between(1, 9) as u32);
                if dice.below(3) < 2 { event.nth = count } else { event.every = count }
            }
        }
        When::on(event, self.delay(dice))
    }

    /// A delay between an event and its fault.
    pub fn delay(&self, dice: &mut Dice) -> Span {
        Span::micros(dice.one(&[1, 1, 1_000, 5_000, 20_000, 100_000, 400_000]))
    }

    /// A trigger at a random time between two, in milliseconds.
    pub(crate) fn time_between(&self, from: u64, to: u64, dice: &mut Dice) -> When {
        When::at(Span::millis(dice.between(from, to)))
    }

    /// A fault of one of `kinds`, with a length if its kind has one. It may hit the victim of the fault
    /// `before`.
    pub fn fault(
        &self,
        id: String,
        when: When,
        kinds: &[FaultKind],
        before: Option<&str>,
        dice: &mut Dice,
    ) -> Fault {
        let kind = dice.one(kinds);
        let mut act = self.act(kind, dice);
        // The victim of the other fault may be a controller. No quorum protects against voters that lose
        // their votes and their log, so only brokers lose a disk.
        if let Some(before) = before.filter(|_| dice.below(2) == 0 && kind != FaultKind::LoseDisk) {
            for (_, part) in act.parts() {
                if let Part::Node(node) | Part::Disk(node) = part {
                    *node = Selector::Victim(before.into());
                }
            }
        }
        let lasts = (act.about().length != Length::AtOnce)
            .then(|| Span::millis(dice.one(&[50, 50, 300, 300, 1_000, 1_000, 3_000, 8_000])));
        Fault { id, when, act, lasts, times: None }
    }

    /// The action of a fault of this kind.
    fn act(&self, kind: FaultKind, dice: &mut Dice) -> Action {
        let node = self.server(dice);
        match kind {
            FaultKind::Crash => Action::Crash(Crash { node, lose_unsynced: false }),
            // Unflushed data may be lost here. The checks know exactly which data that is.
            FaultKind::PowerLoss => Action::Crash(Crash { node, lose_unsynced: true }),
            FaultKind::LoseDisk => Action::LoseDisk(OnNode { node: self.broker(dice) }),
            FaultKind::DiskError => {
                let kind = dice.one(&[DiskErrorKind::Read, DiskErrorKind::Write, DiskErrorKind::Flush]);
                Action::DiskError(FailDisk { node, kind, chance: one_in(20) })
            }
            FaultKind::Shutdown => Action::Shutdown(OnNode { node }),
            FaultKind::Pause => Action::Pause(OnNode { node }),
            FaultKind::SlowNode => Action::SlowNode(SlowNode { node, by: self.latency(dice) }),
            FaultKind::Cut => {
                // Cuts the node off from all others, or only from some. In the second case, the other nodes
                // reach both sides.
                let others = match dice.below(5) {
                    0 | 1 => Selector::Rest,
                    2 => Selector::All(NodeKind::Controllers),
                    3 => Selector::All(NodeKind::Brokers),
                    _ => Selector::All(NodeKind::Clients),
                };
                Action::Cut(Cut { sides: vec![vec![node], vec![others]], one_way: false })
            }
            FaultKind::OneWayCut => {
                let (from, to) = self.link_ends(dice);
                Action::Cut(Cut { sides: vec![vec![from], vec![to]], one_way: true })
            }
            FaultKind::SlowLink => {
                let (from, to) = self.link_ends(dice);
                Action::SlowLink(SlowLink { from, to, one_way: dice.below(2) == 0, by: self.latency(dice) })
            }
            FaultKind::LossyLink => {
                let (from, to) = self.link_ends(dice);
                let loss = one_in(dice.one(&[3, 10, 30]));
                Action::LossyLink(LossyLink { from, to, one_way: false, loss })
            }
            FaultKind::Reset => {
                Action::Reset(BetweenNodes { from: node, to: Selector::All(NodeKind::Nodes) })
            }
            FaultKind::SlowDisk => Action::SlowDisk(SlowNode { node, by: self.latency(dice) }),
            FaultKind::ClockJump => {
                let (back, by) = (dice.below(2) == 0, Span::millis(dice.between(100, 60_000)));
                Action::ClockJump(ShiftClock { node, by: Shift { back, by } })
            }
            FaultKind::ClientRestart => {
                Action::Crash(Crash { node: self.client(dice), lose_unsynced: false })
            }
            FaultKind::ClientPause => Action::Pause(OnNode { node: self.client(dice) }),
            FaultKind::Drop => {
                let Messages { from, to, api, response } = self.messages(dice);
                let chance = one_in(dice.one(&[1, 1, 3, 10]));
                Action::Drop(DropMessages { from, to, api, response, chance, reset_after: None })
            }
            FaultKind::Delay => {
                let messages = self.messages(dice);
                messages.late(self.latency(dice))
            }
        }
    }

    /// Delays one kind of message between two nodes, so that everything else happens first.
    pub(crate) fn delayed_messages(&self, id: String, when: When, dice: &mut Dice) -> Fault {
        let messages = self.messages(dice);
        // This number is not used. Without it, every seed would draw other faults.
        self.latency(dice);
        let by = Spread::fixed(Span::millis(dice.one(&[50, 200, 700, 2_000, 5_000])));
        let lasts = Some(Span::millis(dice.one(&[100, 500, 2_000, 6_000])));
        Fault { id, when, act: messages.late(by), lasts, times: None }
    }

    /// A link that is slow during the whole chaos phase. It must recover afterwards: with one batch per fetch, a
    /// distant follower or consumer might never catch up, and that is not a bug.
    pub fn slow_link(&self, id: String, dice: &mut Dice) -> Fault {
        let from = match dice.below(3) {
            0 => self.one_controller(dice),
            _ => self.one_broker(dice),
        };
        let to = Selector::All(dice.one(&[NodeKind::Brokers, NodeKind::Controllers, NodeKind::Clients]));
        let by = Spread::fixed(Span::millis(dice.one(&[10, 40, 150])));
        let act = Action::SlowLink(SlowLink { from, to, one_way: dice.below(2) == 0, by });
        let when = When::at(Span::default());
        Fault { id, when, act, lasts: Some(Span::millis(self.chaos)), times: None }
    }

    /// A delay, for slow nodes, disks and links.
    fn latency(&self, dice: &mut Dice) -> Spread {
        Spread::fixed(Span::millis(dice.one(&[5, 20, 100, 400, 1_500])))
    }

    /// Two nodes, or groups of nodes, that send messages to each other.
    fn link_ends(&self, dice: &mut Dice) -> (Selector, Selector) {
        match dice.below(4) {
            0 => (self.broker(dice), Selector::All(NodeKind::Controllers)),
            1 => (self.client(dice), self.broker(dice)),
            2 => (self.controller(dice), Selector::All(NodeKind::Servers)),
            _ => (self.broker(dice), Selector::All(NodeKind::Brokers)),
        }
    }

    /// One kind of message between two nodes.
    fn messages(&self, dice: &mut Dice) -> Messages {
        let requests: Vec<_> = api::routes(&REQUESTS).collect();
        let (api, from, to) = dice.one(&requests);
        let (from, to) = (self.node_of(from, dice), self.node_of(to, dice));
        let response = dice.below(2) == 0;
        // A response travels in the other direction.
        let (from, to) = if response { (to, from) } else { (from, to) };
        Messages { from, to, api: Some(Api(api)), response }
    }
}

/// One kind of message between two nodes.
pub struct Messages {
    /// The sender.
    pub from: Selector,
    /// The receiver.
    pub to: Selector,
    /// The request.
    pub api: Option<Api>,
    /// Whether it is the response to this request.
    pub response: bool,
}

impl Messages {
    /// Delays all these messages.
    pub fn late(self, by: Spread) -> Action {
        let Messages { from, to, api, response } = self;
        Action::Delay(DelayMessages { from, to, api, response, chance: Chance::ALWAYS, by })
    }

    /// Loses all these messages.
    pub fn lost(self) -> Action {
        let Messages { from, to, api, response } = self;
        Action::Drop(DropMessages { from, to, api, response, chance: Chance::ALWAYS, reset_after: None })
    }
}

/// Crashes a node again while it restarts after another fault, so that its startup is interrupted
/// halfway.
fn crash_again(id: String, last: &str, dice: &mut Dice) -> Fault {
    let node = Selector::Victim(last.into());
    let kind = dice.one(&[
        TriggerKind::World(WorldKind::Start),
        TriggerKind::Node(EventKind::Recovered),
        TriggerKind::Node(EventKind::BrokerStateChanged),
        TriggerKind::Node(EventKind::BrokerEpochReceived),
        TriggerKind::Node(EventKind::LeaderStarted),
    ]);
    let nth = Some(dice.one(&[1, 1, 2]));
    let event =
        EventPattern { node: Some(node.clone()), after: Some(last.into()), nth, ..EventPattern::of(kind) };
    let when = When::on(event, Span::micros(dice.one(&[1, 500, 1_000, 3_000, 10_000, 30_000])));
    let act = Action::Crash(Crash { node, lose_unsynced: dice.below(2) == 0 });
    Fault { id, when, act, lasts: Some(Span::millis(dice.one(&[50, 300]))), times: None }
}

/// A partition by its topic and number.
pub fn partition(topic: &str, nth: u32) -> PartitionName {
    PartitionName { topic: topic.into(), partition: nth }
}

/// A chance of one in `n`.
fn one_in(n: u64) -> Chance {
    Chance(Ratio(1, n))
}

/// Whether there are group members, and all use the protocol of KIP-848.
fn are_modern(scenario: &Scenario) -> bool {
    let members = scenario.workload.iter().filter_map(|actor| match actor {
        Actor::Consumer(consumer) if consumer.group.is_some() => Some(consumer),
        _ => None,
    });
    let modern = |it: &Consumer| it.config.get("group.protocol").is_some_and(|it| it.0 == "consumer");
    let mut protocols = members.map(modern).peekable();
    protocols.peek().is_some() && protocols.all(|modern| modern)
}

/// The clients of a scenario that are group members.
fn members_of(scenario: &Scenario) -> Vec<String> {
    let is_member = |actor: &Actor| actor.group().is_some() && !matches!(actor, Actor::ShareConsumer(_));
    let clients = scenario.clients().into_iter();
    clients.filter(|it| is_member(&scenario.workload[it.actor])).map(|it| it.name).collect()
}
