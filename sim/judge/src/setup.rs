//! What the judge has to know of a scenario.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use trial_model::{
    config::{AutoOffsetReset, MirrorConfig},
    protocol::produce::Acks,
    quota::QuotaWindows,
    threads::ThreadCounts,
    time::Instant,
    units::{GroupId, NodeId},
};
use trial_scenario::file::Coordination;

use crate::{
    failure::output::is_prose,
    needs::{Gap, Need},
    require::Requirement,
};

/// The kind of a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ClientKind {
    /// Sends records.
    Producer,
    /// Reads records.
    Consumer,
    /// Changes the cluster.
    Admin,
    /// A user's program, which may do all of these.
    Program,
    /// A member of a share group.
    ShareConsumer,
}

/// A client and the settings that decide what it is promised.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientInfo {
    /// Its node.
    pub node: NodeId,
    /// Its name in the scenario.
    pub name: String,
    /// The name of its entry in the workload, which may have several processes.
    pub application: String,
    /// Producer, consumer or admin client.
    pub kind: ClientKind,
    /// `enable.idempotence`.
    pub idempotent: bool,
    /// `acks`.
    pub acks: Acks,
    /// `max.in.flight.requests.per.connection`.
    pub max_in_flight: u32,
    /// Whether it belongs to the audit at the end of the run instead of the workload.
    pub auditor: bool,
    /// Whether it reads only records of committed transactions, and those outside of transactions
    /// (`isolation.level=read_committed`).
    pub read_committed: bool,
    /// Its membership, if it is in a consumer group.
    pub member: Option<MemberInfo>,
    /// Its group and its topic, if it is in a share group.
    pub shares: Option<(GroupId, String)>,
    /// The settings of its transactions, if it has a `transactional.id` that other processes may have, too.
    pub transactions: Option<TransactionInfo>,
    /// The work of its application, if it never rests.
    pub work: Option<WorkPlan>,
    /// `auto.offset.reset` of a consumer, or `share.auto.offset.reset` of a share consumer.
    pub reset: Option<AutoOffsetReset>,
    /// How long it may linger and back off before a request goes to a new leader or coordinator.
    pub backoff: Duration,
    /// How late a heartbeat may be before the session expires. `None` if it is no member, or if its application stalls.
    pub spare_session: Option<Duration>,
}

/// The settings of a transactional producer that decide what it is promised.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransactionInfo {
    /// `transactional.id`.
    pub id: String,
    /// `transaction.timeout.ms`.
    pub timeout: Duration,
}

/// What shows that an application gets on with its work.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum WorkResult {
    /// An acknowledged record.
    Acknowledgement,
    /// The end of a transaction as the application has wanted it.
    Transaction,
    /// A record that the consumer has not read before.
    NewRecord,
    /// A commit of more records than the group has committed before.
    Commit,
    /// The answer to an operator.
    Answer,
}

/// The work of a client's application, and how soon something must come of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WorkPlan {
    /// What shows that it gets on.
    pub result: WorkResult,
    /// When the application begins.
    pub from: Instant,
    /// When it ends.
    pub until: Instant,
    /// Whether it still works when all faults are over.
    pub stays: bool,
    /// The longest time between two results if nothing hinders the client.
    pub pace: Duration,
    /// The longest timeout that the client may have to wait for after a fault.
    pub recovery: Duration,
    /// Whether a group's commit that fails is not repeated, as with `commitAsync`. Only the next record brings another one.
    pub commits_once: bool,
    /// The topic that a producer writes to.
    pub topic: Option<String>,
    /// The calls of an operator.
    pub calls: OperatorCalls,
}

impl WorkPlan {
    /// The work of an application that never ends.
    pub fn endless(result: WorkResult, pace: Duration, recovery: Duration) -> WorkPlan {
        WorkPlan {
            result,
            from: Instant::ZERO,
            until: Instant::FOREVER,
            stays: true,
            pace,
            recovery,
            commits_once: false,
            topic: None,
            calls: OperatorCalls::default(),
        }
    }
}

/// When an operator calls the cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OperatorCalls {
    /// The times of single calls, in order.
    pub steps: Vec<Instant>,
    /// The time between calls that the seed draws.
    pub every: Option<Duration>,
    /// When the drawn calls end.
    pub until: Instant,
    /// `default.api.timeout.ms`: how long a call may take.
    pub timeout: Duration,
    /// Whether the clients wait until the cluster runs.
    pub begins_late: bool,
}

impl OperatorCalls {
    /// How many calls were made up to `at`.
    pub fn made(&self, at: Instant) -> u64 {
        self.steps.partition_point(|step| *step <= at) as u64 + self.periodic(at)
    }

    /// The same without the steps.
    pub(crate) fn periodic(&self, at: Instant) -> u64 {
        let last = at.min(Instant(self.until.0.saturating_sub(1)));
        self.every.map_or(0, |every| last.0 / (every.as_nanos() as u64).max(1))
    }
}

/// A group member and the settings that decide what it is promised.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberInfo {
    /// `group.id`.
    pub group: GroupId,
    /// Whether it commits records before it processes them. The group may then miss records.
    pub commits_before: bool,
    /// Whether its application ever commits.
    pub commits: bool,
    /// Whether it revokes all partitions before it joins again. A cooperative member keeps them (KIP-429).
    pub eager: bool,
    /// Whether it follows KIP-848 (`group.protocol=consumer`).
    pub modern: bool,
    /// Whether its group lives in ZooKeeper, without a coordinator (`group.protocol=zookeeper`).
    pub in_zookeeper: bool,
    /// The topics that it subscribes to; empty if it subscribes to a pattern.
    pub topics: Vec<String>,
    /// Whether the group begins at the start of the log if it has no committed offset (`auto.offset.reset=earliest`).
    pub from_start: bool,
    /// `metadata.max.age.ms`.
    pub metadata_age: Duration,
    /// The topic from which a processor restores its store, before it reads a partition.
    pub changelog: Option<String>,
}

/// The settings of a topic that decide what it is promised.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicRules {
    /// `min.insync.replicas`; the lowest if the topic has several values during the run, because the scenario alters it
    /// or creates it again.
    pub min_insync: usize,
    /// The highest `min.insync.replicas` in that case. Otherwise the same as `min_insync`.
    pub most_insync: usize,
    /// `unclean.leader.election.enable`.
    pub unclean: bool,
    /// Whether an operator may switch that off again.
    pub unclean_may_end: bool,
    /// Whether an operator requests unclean elections, which no topic can refuse (KIP-460).
    pub unclean_on_request: bool,
    /// `delete.retention.ms`; the shortest if the topic has several values during the run.
    pub delete_retention: Duration,
}

impl TopicRules {
    /// The rules that hold for a topic created with either configuration.
    pub fn or(&self, other: &TopicRules) -> TopicRules {
        TopicRules {
            min_insync: self.min_insync.min(other.min_insync),
            most_insync: self.most_insync.max(other.most_insync),
            unclean: self.unclean || other.unclean,
            unclean_may_end: self.unclean_may_end || other.unclean_may_end,
            unclean_on_request: self.unclean_on_request || other.unclean_on_request,
            delete_retention: self.delete_retention.min(other.delete_retention),
        }
    }

    /// Whether the controller must elect any replica at the end of the run, if it has no better one.
    pub(crate) fn stays_unclean(&self) -> bool {
        self.unclean && !self.unclean_may_end
    }

    /// Whether an election may be unclean and so lose records.
    pub fn may_be_unclean(&self) -> bool {
        self.unclean || self.unclean_on_request
    }
}

impl Default for TopicRules {
    fn default() -> Self {
        TopicRules {
            min_insync: 1,
            most_insync: 1,
            unclean: false,
            unclean_may_end: false,
            unclean_on_request: false,
            delete_retention: Duration::from_secs(86_400),
        }
    }
}

/// How long something may take before a check reports it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Patience {
    /// How long a quorum leader may lead while no majority fetches from it, slack included.
    pub check_quorum: Duration,
    /// How long a partition with enough healthy replicas may refuse writes: time to detect a failure, elect a leader
    /// and tell the clients.
    pub unavailability: Duration,
    /// How long a record may wait for its answer: `delivery.timeout.ms` and some slack.
    pub delivery: Duration,
    /// How far a node may lag behind under a light load without faults.
    pub lag: Duration,
    /// `producer.id.expiration.ms`.
    pub producer_expiration: Duration,
    /// `transactional.id.expiration.ms`.
    pub id_expiration: Duration,
    /// How long a group may take to become stable: time to notice dead members, join and assign partitions.
    pub rebalance: Duration,
    /// How far apart the wall clocks of two nodes may be, or of one node at two times.
    pub clocks: Duration,
    /// How much longer than its pace a client may take that nothing hinders: time to connect, to find a leader or a
    /// coordinator, and to join a group.
    pub progress: Duration,
    /// How long the brokers may take to hand a partition over on purpose. `None` if the cluster has troubles without any
    /// fault, such as lost packets.
    pub handover: Option<Duration>,
    /// `offsets.retention.minutes`; zero if clocks drift.
    pub offsets_retention: Duration,
    /// How long a new consumer group takes until it reads.
    pub first_start: FirstStart,
}

/// The parts of a group's first start without faults.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FirstStart {
    /// `group.initial.rebalance.delay.ms`, of classic groups.
    pub rebalance_delay: Duration,
    /// The heartbeat interval of other groups. The assignment may come with the second heartbeat.
    pub heartbeat: Duration,
    /// Time to connect, to create the offsets topic, and to find the coordinator and the offsets.
    pub lookups: Duration,
}

impl Default for Patience {
    fn default() -> Self {
        Patience {
            check_quorum: Duration::from_secs(10),
            unavailability: Duration::from_secs(45),
            delivery: Duration::from_secs(150),
            lag: Duration::from_secs(3),
            producer_expiration: Duration::from_secs(86_400),
            id_expiration: Duration::from_secs(604_800),
            rebalance: Duration::from_secs(3),
            clocks: Duration::ZERO,
            progress: Duration::from_secs(10),
            handover: Some(Duration::from_secs(3)),
            offsets_retention: Duration::from_secs(7 * 86_400),
            first_start: FirstStart::default(),
        }
    }
}

/// The rack in which a broker stands.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RackInfo {
    /// The broker.
    pub broker: NodeId,
    /// The name of the rack.
    pub name: String,
    /// Whether the broker's `broker.rack` has this name.
    pub is_known: bool,
}

/// What a judge is told before a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct JudgeSetup {
    /// The nodes that run the user's programs, with `verify`.
    pub programs: Vec<NodeId>,
    /// The clients that send ids.
    pub with_input: Vec<NodeId>,
    /// The programs that may end with an error.
    pub may_fail: Vec<NodeId>,
    /// The programs whose scenario names a restart policy other than `no`.
    pub counts_on_restart: Vec<NodeId>,
    /// The programs with `may_fail` that no policy restarts.
    pub may_stay_dead: Vec<NodeId>,
    /// The programs that run once and must exit with 0.
    pub jobs: Vec<NodeId>,
    /// The programs whose `FAIL` lines are only a log.
    pub only_log: Vec<NodeId>,
    /// The programs that may see each other's files.
    pub share_files: Vec<NodeId>,
    /// The stubs that are slow or fail at random.
    pub faulty_stubs: Vec<NodeId>,
    /// Where the source code of the programs is.
    pub program_context: super::failure::ProgramContext,
    /// Whether the servers are Apache Kafka's own.
    pub on_kafka: bool,
    /// Who holds the metadata.
    pub coordination: Coordination,
    /// The quorum's voters, or the servers of ZooKeeper.
    pub controllers: Vec<NodeId>,
    /// The brokers and controllers that are one process.
    pub combined: trial_scenario::combined::Combined,
    /// The brokers.
    pub brokers: Vec<NodeId>,
    /// The brokers that stand in a rack.
    pub racks: Vec<RackInfo>,
    /// The servers whose threads are simulated.
    pub threads: Vec<(NodeId, ThreadCounts)>,
    /// The clients, those of the audit included.
    pub clients: Vec<ClientInfo>,
    /// The topics that differ from `topic_defaults`, by name.
    pub topics: Vec<(String, TopicRules)>,
    /// The rules of every other topic.
    pub topic_defaults: TopicRules,
    /// Whether eligible leader replicas are on during the whole run (KIP-966).
    pub elr: bool,
    /// Whether an operator turns them on or off.
    pub elr_changes: bool,
    /// Whether transactions may follow the rules before `transaction.version` 2.
    pub old_transactions: bool,
    /// Whether the cluster begins with `transaction.version` 0 or 1.
    pub begins_with_old_transactions: bool,
    /// The checks to run, by name; all of them if `None`.
    pub only: Option<BTreeSet<String>>,
    /// The checks that the scenario expects to fail. They judge every client, even if its settings do not promise what
    /// the check demands. Such a scenario shows what the safe setting is for.
    pub demanded: Vec<String>,
    /// What the user's system needs.
    pub required: Vec<Requirement>,
    /// Whether the operating system writes dirty pages by itself.
    pub writes_back: bool,
    /// The brokers that measure quotas in other windows than Kafka's default ones.
    pub quota_windows: Vec<(NodeId, QuotaWindows)>,
    /// The listeners, if the cluster has security.
    pub security: Option<Box<trial_model::security::AuthSetup>>,
    /// Whether `group.share.isolation.level` is `read_committed`.
    pub shares_read_committed: bool,
    /// The id of each `clock_jump`, and how many nanoseconds it adds.
    pub clock_jumps: Vec<(String, i64)>,
    /// The same for `clock_offset`, whose end takes them back.
    pub clock_offsets: Vec<(String, i64)>,
    /// The ids of the faults that end a process, such as `crash`. They have no end of their own.
    pub stops: BTreeSet<String>,
    /// The ids of those that restart nodes one after the other.
    pub rolls: BTreeSet<String>,
    /// The ids of those that are orderly shutdowns.
    pub shutdowns: BTreeSet<String>,
    /// The ids of the faults that stall a client's thread for a moment, as every busy machine does. They excuse nothing.
    pub hiccups: BTreeSet<String>,
    /// The ids of the faults that work until they end, such as a network partition.
    pub lasting: BTreeSet<String>,
    /// The ids of the faults that fail operations of a disk.
    pub disk_errors: BTreeSet<String>,
    /// The faults that only change the load or add an instance. They keep no client from its work.
    pub harmless: BTreeSet<String>,
    /// The faults that fail requests of a program, each with its API.
    pub failed_apis: Vec<(String, trial_model::protocol::ApiKey)>,
    /// The faults that wait for a request, a lookup or a connection of a program. The wire tells when they have an effect.
    pub aimed: BTreeSet<String>,
    /// The faults that drop or delay only messages of programs, each with its API.
    pub held_apis: BTreeMap<String, trial_model::protocol::ApiKey>,
    /// The faults that live on in a DNS cache, and for how long.
    pub dns_caches: Vec<(String, Duration)>,
    /// The faults that a program's write can outlast, and for how long.
    pub hanging_writes: Vec<(String, Duration)>,
    /// The instances of programs that run only during a fault.
    pub spares: Vec<NodeId>,
    /// Whether a `max.message.bytes` is too small for the records of the audit.
    pub has_tiny_batches: bool,
    /// `group.consumer.session.timeout.ms`, which the wire does not show.
    pub consumer_session_timeout: Duration,
    /// `group.share.session.timeout.ms`.
    pub share_session_timeout: Duration,
    /// The settings of MirrorMaker, if the cluster is its source or its target.
    pub mirror: Option<MirrorConfig>,
    /// Checks to leave out.
    pub except: BTreeSet<String>,
    /// The time limits.
    pub patience: Patience,
    /// How many violations of one check are kept; 4 if zero.
    pub keep: usize,
}

impl JudgeSetup {
    /// Without what the judge looks up only when a fault begins, and without the ends of work after this time of the scenario.
    pub(crate) fn without_future(&self, time: Instant) -> JudgeSetup {
        let mut past = self.clone();
        for plan in past.clients.iter_mut().flat_map(|it| &mut it.work) {
            for end in [&mut plan.until, &mut plan.calls.until].into_iter().filter(|end| **end > time) {
                *end = Instant::FOREVER;
            }
        }
        let JudgeSetup { stops, rolls, shutdowns, hiccups, lasting, disk_errors, harmless, aimed, .. } =
            &mut past;
        [stops, rolls, shutdowns, hiccups, lasting, disk_errors, harmless, aimed]
            .into_iter()
            .for_each(BTreeSet::clear);
        (past.clock_jumps, past.clock_offsets, past.failed_apis) = Default::default();
        (past.held_apis, past.dns_caches, past.hanging_writes) = Default::default();
        past
    }

    /// Whether a line that begins like a failure is a part of a service's ordinary log.
    pub(crate) fn is_only_logged(&self, node: NodeId, line: &str) -> bool {
        self.only_log.contains(&node) || is_prose(line) && !self.jobs.contains(&node)
    }

    /// The rules of the topic with this name.
    pub fn rules(&self, topic: &str) -> &TopicRules {
        self.topics.iter().find(|(name, _)| name == topic).map_or(&self.topic_defaults, |(_, rules)| rules)
    }

    /// The windows in which a broker measures quotas.
    pub fn quota_windows(&self, broker: NodeId) -> QuotaWindows {
        let own = self.quota_windows.iter().find(|(node, _)| *node == broker);
        own.map_or(QuotaWindows::DEFAULT, |(_, windows)| *windows)
    }

    /// The rack of a broker, if it stands in one.
    pub fn rack(&self, broker: NodeId) -> Option<&RackInfo> {
        self.racks.iter().find(|rack| rack.broker == broker)
    }

    /// The settings of a client.
    pub fn client(&self, node: NodeId) -> Option<&ClientInfo> {
        self.clients.iter().find(|client| client.node == node)
    }

    /// Whether a check also judges clients whose settings give no such promise.
    pub(crate) fn demands(&self, check: &str) -> bool {
        self.demanded.iter().any(|demanded| demanded == check)
    }

    /// Whether ZooKeeper holds the metadata.
    pub fn has_zookeeper(&self) -> bool {
        self.coordination == Coordination::ZooKeeper
    }

    /// Whether a client is a member of a group in ZooKeeper.
    pub(crate) fn is_member_in_zookeeper(&self, node: NodeId) -> bool {
        self.has_zookeeper()
            && self.client(node).and_then(|it| it.member.as_ref()).is_some_and(|it| it.in_zookeeper)
    }

    /// The evidence that no run of this scenario has.
    pub(crate) fn gaps(&self) -> Vec<Gap> {
        let threads = "with `request_costs` a response leaves later than it was made";
        let troubles = "clients of this cluster may be delayed without a fault";
        let threads = (!self.threads.is_empty()).then(|| Gap::new(Need::TimelyResponses, threads));
        let troubles = self.patience.handover.is_none().then(|| Gap::new(Need::Calm, troubles));
        threads.into_iter().chain(troubles).collect()
    }

    /// Whether a check is to be run.
    pub(crate) fn enables(&self, check: &str) -> bool {
        !self.except.contains(check) && self.only.as_ref().is_none_or(|only| only.contains(check))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn calls_are_counted_up_to_their_end() {
        let at = |millis: u64| Instant(millis * 1_000_000);
        let (steps, every) = (vec![at(50), at(900)], Some(Duration::from_millis(100)));
        let calls = OperatorCalls { steps, every, until: at(300), ..OperatorCalls::default() };
        assert_eq!(
            [0, 50, 99, 100, 299, 300, 900].map(|millis| calls.made(at(millis))),
            [0, 1, 1, 2, 3, 3, 4]
        );
    }
}
