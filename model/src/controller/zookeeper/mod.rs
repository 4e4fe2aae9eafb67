//! The controller of Kafka 3.9 on ZooKeeper. Every broker has one; that of the broker which owns `/controller` is active.
//!
//! A controller works on one task at a time. A task makes a call to ZooKeeper, waits for all answers, and may put further
//! tasks at the front of the queue. So while ZooKeeper does not answer, nothing is decided.
//!
//! Every write of an active controller is a `multi` that first checks the version of `/controller_epoch`. A controller that
//! was replaced can therefore change nothing, even before it knows.
//!
//! | file, in reading order | job |
//! |---|---|
//! | `znodes.rs` | what Kafka keeps in ZooKeeper |
//! | `membership.rs` | the broker's registration, and the election of the controller |
//! | `loading.rs` | how a new controller reads the cluster, and notices new topics |
//! | `brokers.rs` | brokers that come, go and shut down |
//! | `partitions.rs` | leaders and ISRs: the rules, and how a new state is written |
//! | `requests.rs` | AlterPartition and the requests of operators |
//! | `deletion.rs`, `reassignment.rs` | the work that operators order through znodes below `/admin` |
//! | `channel.rs` | LeaderAndIsr, UpdateMetadata and StopReplica on their way to the brokers |

pub(crate) mod znodes;
mod membership;
mod loading;
mod brokers;
mod partitions;
mod requests;
mod deletion;
mod reassignment;
mod channel;

use alloc::{boxed::Box, collections::VecDeque, format, sync::Arc, vec::Vec};
use core::time::Duration;

use self::{
    channel::BrokerChannels,
    deletion::Deletion,
    loading::Reading,
    partitions::{NewStates, Rule},
};
use super::{
    announce::announce,
    image::{Change, Image},
    quotas::MutationBuckets,
};
use crate::{
    config::{BrokerConfig, ControllerConfig},
    event::Event,
    flat::FlatMap,
    machine::{Caller, Effects, NodeSetup},
    museum::{Bug, Museum},
    protocol::{ErrorCode, Request, Response, TopicName},
    quota::QuotaSetup,
    rng::Rng,
    time::{Instant, Now, earliest},
    units::{BrokerEpoch, LeaderEpoch, NodeId, Offset, TopicPartition},
    zookeeper::{
        Answer, KeeperError, Operation, ZnodeWrite, Zxid,
        client::{Notice, ZooKeeperClient},
    },
};

/// Something that a controller has to do.
#[derive(Clone, Debug, PartialEq)]
enum Task {
    /// Create the znodes that must exist.
    Prepare,
    Register,
    /// Look who the controller is, and become it if there is none.
    Elect,
    /// Give up being the controller, so that a broker reads everything anew.
    Abdicate,
    ReadBrokers,
    ReadTopics,
    ReadReassignments,
    /// A broker has registered, with this broker epoch and rack.
    Welcome(NodeId, BrokerEpoch, Option<Arc<str>>),
    /// A registration has ended. The second task reports it, once the broker's partitions have moved.
    Dismiss(NodeId),
    ReportDismissed(NodeId, BrokerEpoch),
    /// Change the partitions that a rule is about.
    Apply(Rule),
    Balance,
    ContinueDeletions,
    ContinueReassignments,
    Serve(Caller, Box<Request>),
    Reply(Caller, Box<Response>),
    /// Tell a broker in controlled shutdown how many partitions it still leads.
    ReplyToShutdown(Caller, NodeId),
}

/// What a controller does with the answers of its call.
#[derive(Clone, Debug)]
enum Then {
    Nothing,
    Registered,
    SawRegistration,
    SawController,
    /// It has tried to become the controller of this epoch.
    Claimed(LeaderEpoch),
    ListedBrokers,
    SawBrokers(Vec<NodeId>),
    ListedTopics,
    SawTopics(Reading),
    SawStates(Reading),
    SawReassignments,
    WroteStates(NewStates),
    /// It has read the states whose writes were refused. The answers of the writes are kept.
    RereadStates(NewStates, Vec<Answer>),
    /// It has written the changes of an operator.
    WroteChanges(Vec<Change>),
    RemovedTopic(TopicName),
}

/// The state that only the active controller has.
#[derive(Clone, Debug)]
struct Active {
    epoch: LeaderEpoch,
    /// The version of `/controller_epoch` that this controller has written.
    epoch_version: i32,
    /// The live brokers, and the topics that are not being deleted.
    image: Image,
    /// The transaction that has elected this controller, until it has read the cluster.
    loads_since: Option<Zxid>,
    /// The position of the last change that was reported.
    reported: Offset,
    /// The id of the next topic. Each controller epoch has ids of its own.
    next_topic_id: u64,
    deletions: FlatMap<TopicName, Deletion>,
    /// The wanted replicas of partitions that are being moved. `None` without the znode.
    reassignments: Option<FlatMap<TopicPartition, Vec<NodeId>>>,
    balance_at: Option<Instant>,
    channels: BrokerChannels,
}

/// How many changes can be reported at one transaction. Brokers come and go without a write of the controller.
const POSITIONS: u64 = 256;

impl Active {
    /// The position of a change that was written by `zxid`, or noticed after it. It stands for the offset of a metadata
    /// record: positions grow from one controller to the next.
    fn position(&mut self, zxid: Zxid) -> Offset {
        self.reported = Offset(zxid.0.wrapping_mul(POSITIONS)).max(self.reported.next());
        self.reported
    }

    fn report(&mut self, change: &Change, zxid: Zxid, effects: &mut Effects) {
        let at = self.position(zxid);
        let first = effects.events.len();
        announce(&self.image, change, at, true, &mut effects.events);
        // The leader epoch also grows when only a follower leaves the ISR. That is no election.
        if let [Event::LeaderElected { from, state, .. }, Event::IsrShrunk { .. }] = &effects.events[first..]
            && *from == state.leader
        {
            effects.events.remove(first);
        }
    }
}

/// What a step of the controller works with.
pub(crate) struct Step<'a> {
    pub now: Now,
    /// The metadata that this broker has got from controllers so far.
    pub cache: &'a Image,
    pub effects: &'a mut Effects,
}

/// A broker's session with ZooKeeper, and its controller.
#[derive(Clone, Debug)]
pub(crate) struct ZooKeeperController {
    id: NodeId,
    rack: Option<Arc<str>>,
    config: ControllerConfig,
    /// `controller.socket.timeout.ms`
    socket_timeout: Duration,
    museum: Museum,
    rng: Rng,
    pub client: ZooKeeperClient,
    /// The quotas that a simulated cluster has from its start.
    pub quota_setup: Option<Arc<QuotaSetup>>,
    mutations: MutationBuckets,
    /// The broker epoch: the zxid that has created the broker's registration.
    broker_epoch: Option<BrokerEpoch>,
    /// When the broker tries again to register.
    registers_at: Option<Instant>,
    tasks: VecDeque<Task>,
    /// Set while a call is in progress.
    then: Option<Then>,
    /// Whether the writes of that call check the controller epoch.
    is_fenced_call: bool,
    active: Option<Box<Active>>,
    /// Responses that the broker has to send.
    pub replies: Vec<(Caller, Response)>,
}

impl ZooKeeperController {
    pub fn new(setup: &NodeSetup, broker: &BrokerConfig, config: ControllerConfig) -> ZooKeeperController {
        ZooKeeperController {
            id: setup.id,
            rack: broker.broker_rack.filled(),
            config: ControllerConfig { eligible_leader_replicas_enable: false, ..config },
            socket_timeout: broker.controller_socket_timeout_ms,
            museum: setup.museum,
            rng: Rng::named(setup.seed, &format!("{}/placement", setup.id)),
            client: ZooKeeperClient::new(setup, broker.zookeeper_session_timeout_ms),
            quota_setup: None,
            mutations: MutationBuckets::default(),
            broker_epoch: None,
            registers_at: None,
            tasks: [Task::Prepare].into(),
            then: None,
            is_fenced_call: false,
            active: None,
            replies: Vec::new(),
        }
    }

    /// The broker epoch of the broker's last registration.
    pub fn broker_epoch(&self) -> Option<BrokerEpoch> {
        self.broker_epoch
    }

    pub fn deadline(&self) -> Option<Instant> {
        let active = self.active.as_ref().and_then(|it| earliest(it.balance_at, it.channels.deadline()));
        earliest(self.client.deadline(), earliest(self.registers_at, active))
    }

    pub fn active_controller(&self) -> Option<super::ActiveController<'_>> {
        let Active { image, epoch, .. } = &**self.active.as_ref().filter(|it| it.loads_since.is_none())?;
        let is_idle = self.then.is_none() && self.tasks.is_empty();
        Some(super::ActiveController { image, config: &self.config, epoch: *epoch, is_idle })
    }

    /// Queues a request that only the active controller can answer. The response appears in `replies`.
    pub fn serve(&mut self, caller: Caller, request: Request) {
        match self.active {
            Some(_) => self.tasks.push_back(Task::Serve(caller, Box::new(request))),
            None => self.replies.push((caller, request.refused(ErrorCode::NotController))),
        }
    }

    /// The broker shuts down: its controller ends all work.
    pub fn stop(&mut self, effects: &mut Effects) {
        self.resign(effects);
        self.tasks.clear();
        self.registers_at = None;
    }

    /// Does all work that is possible. Without `works` it only keeps the session alive.
    pub fn step(&mut self, works: bool, step: &mut Step<'_>) {
        let now = step.now.monotonic;
        while let Some(notice) = self.client.take_notice() {
            self.on_notice(notice, step.effects);
        }
        if self.registers_at.take_if(|at| *at <= now).is_some() {
            self.enqueue(Task::Register);
        }
        if self.active.as_mut().is_some_and(|it| it.balance_at.take_if(|at| *at <= now).is_some()) {
            self.enqueue(Task::Balance);
        }
        while works && self.work(step) {}
        if let Some(active) = &mut self.active {
            active.channels.send(now, self.socket_timeout, step.effects);
        }
        self.client.step(now, step.effects);
    }

    /// Goes on with the call in progress, or begins the next task. Returns false if there is nothing to do now.
    fn work(&mut self, step: &mut Step<'_>) -> bool {
        if self.then.is_none() {
            return self.tasks.pop_front().map(|task| self.begin(task, step)).is_some();
        }
        let Some(answers) = self.client.take_answers() else { return false };
        let is_moved =
            |it: &Answer| it.result.as_ref().is_err_and(|it| *it == KeeperError::BadVersion.into());
        if self.is_fenced_call && answers.iter().any(is_moved) {
            self.resign(step.effects);
            self.enqueue(Task::Elect);
        } else if let Some(then) = self.then.take() {
            self.go_on(then, answers, step);
        }
        true
    }

    fn on_notice(&mut self, notice: Notice, effects: &mut Effects) {
        match notice {
            Notice::NewSession => self.enqueue(Task::Register),
            Notice::Expired if self.is_fenced_call && self.then.is_some() => {
                // BUG(deposed-controller-writes, KAFKA-6082): finishes its task in the next session, and its writes do not
                // check the controller epoch.
                if !self.museum.has(Bug::DeposedControllerWrites) {
                    self.resign(effects);
                }
            }
            // The znodes that must exist do not depend on the session.
            Notice::Expired if self.broker_epoch.is_none() && matches!(self.then, Some(Then::Nothing)) => {}
            Notice::Expired => self.resign(effects),
            Notice::Fired(path) => self.enqueue(match path.as_str() {
                znodes::CONTROLLER => Task::Elect,
                znodes::BROKER_IDS => Task::ReadBrokers,
                znodes::REASSIGN => Task::ReadReassignments,
                _ => Task::ReadTopics,
            }),
        }
    }

    /// Adds a task at the end of the queue, unless it waits already.
    fn enqueue(&mut self, task: Task) {
        if !self.tasks.contains(&task) {
            self.tasks.push_back(task);
        }
    }

    /// These tasks come next, in this order.
    fn next(&mut self, tasks: impl IntoIterator<Item = Task, IntoIter: DoubleEndedIterator>) {
        tasks.into_iter().rev().for_each(|task| self.tasks.push_front(task));
    }

    fn call(&mut self, operations: impl IntoIterator<Item = Operation>, then: Then) {
        self.client.call(operations.into_iter().collect());
        (self.then, self.is_fenced_call) = (Some(then), false);
    }

    /// Writes as the active controller. Each inner list is one transaction. A refusal counts its changes from one.
    fn write(&mut self, transactions: impl IntoIterator<Item = Vec<ZnodeWrite>>, then: Then) {
        let Some(active) = &self.active else { return };
        let mut fence = ZnodeWrite::check(znodes::CONTROLLER_EPOCH, active.epoch_version);
        // BUG(deposed-controller-writes, KAFKA-6082): any controller epoch will do.
        fence.version = fence.version.filter(|_| !self.museum.has(Bug::DeposedControllerWrites));
        let fenced = |writes| Operation::Multi([fence.clone()].into_iter().chain(writes).collect());
        self.call(transactions.into_iter().map(fenced), then);
        self.is_fenced_call = true;
    }

    fn begin(&mut self, task: Task, step: &mut Step<'_>) {
        match task {
            Task::Prepare => self.prepare(),
            Task::Register => self.register(step.now),
            Task::Elect => self.look_for_controller(),
            Task::Abdicate => self.abdicate(step.effects),
            Task::ReadBrokers => self.list_brokers(),
            Task::ReadTopics => self.list_topics(),
            Task::ReadReassignments => self.read_reassignments(),
            Task::Welcome(broker, epoch, rack) => self.welcome(broker, epoch, rack, step.effects),
            Task::Dismiss(broker) => self.dismiss(broker, step.effects),
            Task::ReportDismissed(broker, epoch) => self.report_dismissed(broker, epoch, step.effects),
            Task::Apply(rule) => self.apply(rule),
            Task::Balance => self.balance(step.now),
            Task::ContinueDeletions => self.continue_deletions(),
            Task::ContinueReassignments => self.continue_reassignments(),
            Task::Serve(caller, request) => self.decide(step.now, caller, *request),
            Task::Reply(caller, response) => self.replies.push((caller, *response)),
            Task::ReplyToShutdown(caller, broker) => self.reply_to_shutdown(caller, broker, step.effects),
        }
    }

    fn go_on(&mut self, then: Then, answers: Vec<Answer>, step: &mut Step<'_>) {
        match then {
            Then::Nothing => {}
            Then::Registered => self.on_registered(&answers, step),
            Then::SawRegistration => self.on_registration(&answers, step),
            Then::SawController => self.on_controller(&answers, step),
            Then::Claimed(epoch) => self.on_claimed(epoch, &answers, step),
            Then::ListedBrokers => self.read_brokers(&answers),
            Then::SawBrokers(brokers) => self.on_brokers(&brokers, &answers, step),
            Then::ListedTopics => self.read_topics(&answers, step),
            Then::SawTopics(reading) => self.read_states(reading, &answers),
            Then::SawStates(reading) => self.on_states(reading, &answers, step),
            Then::SawReassignments => self.on_reassignments(&answers),
            Then::WroteStates(states) => self.on_states_written(states, answers, step.effects),
            Then::RereadStates(states, written) => {
                self.on_states_reread(states, &written, &answers, step.effects)
            }
            Then::WroteChanges(changes) => self.on_changes_written(changes, &answers, step.effects),
            Then::RemovedTopic(name) => self.on_topic_removed(&name),
        }
    }

    /// Stops being the active controller, and drops the call in progress. Requests that wait are refused.
    fn resign(&mut self, effects: &mut Effects) {
        self.client.drop_call();
        self.then = None;
        for task in core::mem::take(&mut self.tasks) {
            match task {
                Task::Serve(caller, request) => {
                    self.replies.push((caller, request.refused(ErrorCode::NotController)))
                }
                Task::Reply(caller, reply) => {
                    self.replies.push((caller, reply.refused(ErrorCode::NotController)))
                }
                Task::ReplyToShutdown(caller, _) => {
                    self.replies.push((caller, brokers::shutdown_response(Err(ErrorCode::NotController))));
                }
                Task::Prepare | Task::Register | Task::Elect => self.tasks.push_back(task),
                _ => {}
            }
        }
        if let Some(mut active) = self.active.take() {
            active.channels.close_all(effects);
            effects.note(Event::ControllerResigned { epoch: active.epoch });
        }
    }
}
