//! In which order and under which conditions Strimzi's operator restarts pods.
//!
//! Strimzi: `KafkaRoller`, `KafkaQuorumCheck`, `KafkaAvailability`, and `ZooKeeperRoller` of 0.45. A reconciliation looks at every
//! pod, one at a time, also at those that are up to date. The operator is no node, so no network fault hits its requests.

use std::time::Duration;

use trial_model::{
    machine::{Caller, ConnectionId, Effects, Outgoing},
    protocol::{
        Request, Response,
        quorum::{DescribeQuorumRequest, DescribeQuorumResponse},
    },
    quorum::{Quorum, QuorumContext},
    rng::Rng,
    time::{Instant, Now},
    units::{CorrelationId, NodeId, NodeRole},
};
use trial_scenario::{
    pods::{PodProbe, ProbeCheck},
    values::Span,
};

use super::{Kubernetes, container::Ticker, is_voter, kubelet::Server};
use crate::{TICK, World};

/// `STRIMZI_OPERATION_TIMEOUT_MS`: how long the operator waits for a pod to go, or to get ready.
const OPERATION_TIMEOUT: Duration = Duration::from_secs(300);
/// `STRIMZI_FULL_RECONCILIATION_INTERVAL_MS`.
const RECONCILE_EVERY: Duration = Duration::from_secs(120);
/// How long it waits for the configs of a node.
const CONFIG_TIMEOUT: Duration = Duration::from_secs(30);
/// `default.api.timeout.ms` of its admin clients.
const ADMIN_TIMEOUT: Duration = Duration::from_secs(40);
const POLL_EVERY: Duration = Duration::from_secs(1);
/// A reconciliation tries each pod so often.
const TRIES: u32 = 10;
/// The wait after the first try. It doubles with each further one.
const FIRST_BACK_OFF: Duration = Duration::from_millis(250);

/// Sends DescribeQuorum to a copy of the leader, so that the question changes no node. `None` while the leader waits for its disk.
pub(super) fn describe(leader: &Quorum, now: Now) -> Option<DescribeQuorumResponse> {
    let (mut effects, mut correlation) = (Effects::default(), CorrelationId::default());
    let caller = Caller { node: leader.leader()?, connection: ConnectionId(u64::MAX), correlation };
    let mut context = QuorumContext { effects: &mut effects, correlation: &mut correlation };
    leader.clone().on_request(now, caller, &Request::DescribeQuorum(DescribeQuorumRequest {}), &mut context);
    effects.mail.into_iter().find_map(|it| match it {
        Outgoing::Reply { response, .. } => match *response {
            Response::DescribeQuorum(description) if description.error.is_none() => Some(description),
            _ => None,
        },
        _ => None,
    })
}

/// What the operator does next.
pub(super) enum Turn {
    Delete(NodeId),
    /// It does not go on with this pod yet.
    Spare {
        node: NodeId,
        why: String,
    },
    Sleep(Instant),
}

/// A pod that the present reconciliation has not finished.
#[derive(Clone, Copy)]
struct Task {
    node: NodeId,
    due: Instant,
    failed_tries: u32,
}

/// The stages of one try, in their order.
#[derive(Clone, Copy)]
enum Stage {
    Begin,
    /// An unready pod gets time before it is judged.
    Readiness,
    /// DescribeConfigs proves that the node responds.
    Config,
    /// Can the quorum and the partitions do without it?
    Safety,
    Termination,
    /// The pod must be ready before the operator turns to the next one.
    Return,
}

/// The result of one look at a stage.
enum Progress {
    Next(Stage),
    /// The stage lasts, for this reason.
    Wait(String),
    /// A response is under way.
    Listen,
    Delete,
    Done,
    /// The try has failed.
    Retry(String),
    /// The whole reconciliation has failed.
    Fatal(String),
}

/// The try that occupies the roller's only thread.
#[derive(Clone, Copy)]
struct Attempt {
    task: Task,
    stage: Stage,
    /// When the stage began.
    since: Instant,
}

/// The operator during one rolling update.
pub(super) struct Roller {
    timer: Ticker,
    /// The operator does nothing earlier.
    wakes: Instant,
    is_reconciling: bool,
    attempt: Option<Attempt>,
    queue: Vec<Task>,
    /// The pods without a voter. They join the queue when all voters have succeeded.
    brokers: Vec<NodeId>,
}

impl Roller {
    pub(super) fn new(mut rng: Rng) -> Roller {
        Roller {
            timer: Ticker::drawn(RECONCILE_EVERY, &mut rng),
            wakes: Instant::ZERO,
            is_reconciling: false,
            attempt: None,
            queue: Vec::new(),
            brokers: Vec::new(),
        }
    }

    /// Call it until it sleeps. `outdated` are the pods with the old revision.
    pub(super) fn turn(&mut self, pods: &Kubernetes, world: &World, outdated: &[NodeId]) -> Turn {
        let now = world.now;
        while now >= self.wakes {
            let Some(attempt) = self.attempt.take() else {
                self.choose(pods, world);
                continue;
            };
            let (task, node) = (attempt.task, attempt.task.node);
            let look =
                Look { attempt, pods, world, is_outdated: outdated.contains(&node), queue: &self.queue };
            let gives_up = |why: &str| format!("{why}, so Strimzi gives up until its next reconciliation");
            match look.progress() {
                Progress::Next(stage) => self.attempt = Some(Attempt { task, stage, since: now }),
                Progress::Listen => (self.attempt, self.wakes) = (Some(attempt), now + POLL_EVERY),
                Progress::Wait(why) => {
                    (self.attempt, self.wakes) = (Some(attempt), now + POLL_EVERY);
                    return Turn::Spare { node, why };
                }
                Progress::Delete => {
                    self.attempt = Some(Attempt { task, stage: Stage::Termination, since: now });
                    return Turn::Delete(node);
                }
                Progress::Done => {}
                Progress::Retry(why) if !task.is_last_try() => {
                    let due = now + FIRST_BACK_OFF * (1 << task.failed_tries);
                    self.queue.push(Task { node, due, failed_tries: task.failed_tries + 1 });
                    return Turn::Spare { node, why };
                }
                // The other pods of the queue keep their tries.
                Progress::Retry(why) => {
                    self.brokers.clear();
                    return Turn::Spare { node, why: gives_up(&why) };
                }
                Progress::Fatal(why) => {
                    self.queue.clear();
                    self.brokers.clear();
                    return Turn::Spare { node, why: gives_up(&why) };
                }
            }
        }
        Turn::Sleep(self.wakes)
    }

    /// Begins the next try, or else sleeps until there is one.
    fn choose(&mut self, pods: &Kubernetes, world: &World) {
        let now = world.now;
        if !std::mem::replace(&mut self.is_reconciling, true) {
            self.plan(pods, world);
        }
        if self.queue.is_empty() {
            self.queue.extend(self.brokers.drain(..).map(|node| Task { node, due: now, failed_tries: 0 }));
        }
        match (0..self.queue.len()).min_by_key(|nth| self.queue[*nth].due) {
            Some(nth) if self.queue[nth].due > now => self.wakes = self.queue[nth].due,
            Some(nth) => {
                self.attempt = Some(Attempt { task: self.queue.remove(nth), stage: Stage::Begin, since: now })
            }
            None => (self.is_reconciling, self.wakes) = (false, self.timer.next(now + TICK)),
        }
    }

    /// Orders the pods for a reconciliation: voters before brokers, and unready pods before ready ones.
    fn plan(&mut self, pods: &Kubernetes, world: &World) {
        let (mut voters, mut brokers) = (Vec::new(), Vec::new());
        for server in pods.servers.values().filter(|it| it.pod.is_some()) {
            let list = if is_voter(server.node, world) { &mut voters } else { &mut brokers };
            list.insert(if server.ready_since.is_some() { list.len() } else { 0 }, server.node);
        }
        // ZooKeeper's leader must be ready at its own place, and restarts after all others.
        let leader =
            world.director.view().leading_voter().filter(|it| pods.has_zookeeper && voters.contains(it));
        let tasks =
            voters.into_iter().chain(leader).map(|node| Task { node, due: world.now, failed_tries: 0 });
        (self.queue, self.brokers) = (tasks.collect(), brokers);
    }
}

impl Task {
    fn is_last_try(self) -> bool {
        self.failed_tries + 1 == TRIES
    }
}

/// What the operator sees during a try.
struct Look<'a> {
    attempt: Attempt,
    pods: &'a Kubernetes,
    world: &'a World,
    is_outdated: bool,
    /// The other tasks.
    queue: &'a [Task],
}

impl Look<'_> {
    fn progress(&self) -> Progress {
        let (now, node) = (self.world.now, self.attempt.task.node);
        let server = &self.pods.servers[&node];
        let (is_ready, unready) = (server.ready_since.is_some(), || format!("{node} is not ready"));
        match self.attempt.stage {
            // Nothing asks whether ZooKeeper keeps its quorum.
            Stage::Begin if self.pods.has_zookeeper && node.role() == NodeRole::Controller => {
                let comes_again = self.queue.iter().any(|it| it.node == node);
                if self.is_outdated && !comes_again {
                    Progress::Delete
                } else {
                    Progress::Next(Stage::Return)
                }
            }
            Stage::Begin if !server.is_stuck(now) => Progress::Next(Stage::Readiness),
            Stage::Begin if self.is_outdated => Progress::Delete,
            Stage::Begin => Progress::Fatal(format!("{node} does not start")),

            Stage::Readiness if is_ready => Progress::Next(Stage::Config),
            Stage::Readiness if self.is_within(OPERATION_TIMEOUT) => Progress::Wait(unready()),
            Stage::Readiness if server.container.as_ref().is_some_and(|it| it.is_recovering()) => {
                Progress::Retry(format!("{node} is in log recovery"))
            }
            Stage::Readiness => Progress::Next(Stage::Config),

            Stage::Config if self.responds(server, node) => {
                Progress::Next(if self.is_outdated { Stage::Safety } else { Stage::Return })
            }
            Stage::Config => match self.unanswered(CONFIG_TIMEOUT, format!("{node} does not respond")) {
                // A restart may help, even if the pod is up to date.
                Progress::Retry(_) if self.attempt.task.is_last_try() => Progress::Next(Stage::Safety),
                other => other,
            },

            Stage::Safety => {
                self.quorum_obstacle().or_else(|| self.broker_obstacle(server)).unwrap_or(Progress::Delete)
            }

            Stage::Termination if server.is_terminating() => self.unanswered(OPERATION_TIMEOUT, unready()),
            Stage::Termination => Progress::Next(Stage::Return),

            Stage::Return if is_ready => Progress::Done,
            Stage::Return if self.is_within(OPERATION_TIMEOUT) => Progress::Wait(unready()),
            Stage::Return => {
                Progress::Fatal(format!("{node} is not ready after {} s", OPERATION_TIMEOUT.as_secs()))
            }
        }
    }

    fn is_within(&self, timeout: Duration) -> bool {
        self.world.now.since(self.attempt.since) < timeout
    }

    fn unanswered(&self, timeout: Duration, why: String) -> Progress {
        if self.is_within(timeout) { Progress::Wait(why) } else { Progress::Retry(why) }
    }

    /// Whether this role of a server responds to an admin client.
    fn responds(&self, server: &Server, role: NodeId) -> bool {
        let request = PodProbe { timeout: Span(CONFIG_TIMEOUT), ..PodProbe::of(ProbeCheck::Request) };
        let (slot, view) = (&self.world.slots[self.world.index_of(role)], self.world.director.view());
        server.container.as_ref().is_some_and(|it| it.failure(&request, slot, view).is_none())
    }

    /// The active controller goes last, unless this is its last try.
    fn deferral(&self) -> Option<Progress> {
        let task = self.attempt.task;
        (!self.queue.is_empty() && !task.is_last_try())
            .then(|| Progress::Retry(format!("{} is the active controller, and goes last", task.node)))
    }

    /// The response to DescribeQuorum.
    fn quorum(&self) -> Option<&DescribeQuorumResponse> {
        let leaders = self.pods.servers.values().filter_map(|server| {
            server.quorum.as_ref().filter(|it| it.leader.is_some_and(|leader| self.responds(server, leader)))
        });
        leaders.max_by_key(|it| it.epoch)
    }

    /// A majority of the voters must remain that has caught up within `controller.quorum.fetch.timeout.ms`.
    fn quorum_obstacle(&self) -> Option<Progress> {
        let (node, world) = (self.attempt.task.node, self.world);
        let own = world.combined.roles(node).find(|it| it.role() == NodeRole::Controller)?;
        let Some((quorum, leader)) = self.quorum().and_then(|it| Some((it, it.leader?))) else {
            // A leader responds with its next step.
            return Some(match self.is_within(POLL_EVERY) {
                true => Progress::Listen,
                false => self.unanswered(ADMIN_TIMEOUT, "the quorum has no leader".into()),
            });
        };
        if let Some(deferral) = self.deferral().filter(|_| leader == own) {
            return Some(deferral);
        }
        let wall = world.slots[world.index_of(leader)].clock.now(world.now).wall;
        let timeout = self.pods.fetch_timeouts[&own].as_millis() as i64;
        let has_caught_up = |voter: &NodeId| {
            let caught_up = quorum.fetches.get(voter).and_then(|it| it.caught_up);
            *voter == leader || caught_up.is_some_and(|at| wall.0 - at.0 < timeout)
        };
        let others = quorum.voters.iter().map(|it| it.0).filter(|it| *it != own);
        let (remaining, behind): (Vec<NodeId>, Vec<NodeId>) = others.partition(has_caught_up);
        // A quorum of one or two cannot be rolled without a gap.
        let all = quorum.voters.len();
        (remaining.len() < (all / 2 + 1).min(all.saturating_sub(1))).then(|| {
            let behind =
                behind.first().map(|it| format!(", since {it} has not caught up")).unwrap_or_default();
            Progress::Retry(format!("the quorum needs {node}{behind}"))
        })
    }

    /// No partition of a broker may fall below `min.insync.replicas`, or be below it already.
    fn broker_obstacle(&self, server: &Server) -> Option<Progress> {
        let (node, view) = (server.node, self.world.director.view());
        if node.role() != NodeRole::Broker {
            return None;
        }
        let mut brokers = self.pods.servers.values().filter(|it| it.node.role() == NodeRole::Broker);
        if !brokers.any(|it| self.responds(it, it.node)) {
            return Some(self.unanswered(ADMIN_TIMEOUT, "no broker responds".into()));
        }
        if let Some(deferral) = self.deferral().filter(|_| view.controller() == Some(node)) {
            return Some(deferral);
        }
        server.min_isr.iter().find_map(|(id, least)| {
            // With so few replicas, no restart could ever keep the minimum.
            let it =
                view.partition(*id).filter(|it| it.replicas.len() > *least && it.replicas.contains(&node))?;
            // Below the minimum, a replica outside the ISR may be the first to catch up.
            let is_needed = it.isr.len() < *least || it.isr.len() == *least && it.isr.contains(node);
            let name = || self.world.names.partition_name(*id);
            is_needed
                .then(|| Progress::Retry(format!("{} needs {node} for min.insync.replicas={least}", name())))
        })
    }
}
