//! A cluster for tests of the controller's decisions. It consists of an image only.

use alloc::{vec, vec::Vec};
use core::time::Duration;

use super::{
    decide::{Context, ControllerTask},
    heartbeats::Sessions,
    image::{Change, Image, PartitionImage},
    record::Record,
};
use crate::{
    config::{ControllerConfig, MinInsyncReplicas},
    museum::Museum,
    protocol::{
        ErrorCode, Request, Response,
        alter_partition::{AlterPartitionRequest, AlteredPartition, IsrProposal},
        broker_heartbeat::{BrokerHeartbeatRequest, BrokerStanding},
        broker_registration::BrokerRegistrationRequest,
        topics::{CreateTopicsRequest, NewTopic},
    },
    replicated::Replicated,
    rng::Rng,
    time::Instant,
    units::{BrokerEpoch, Incarnation, NodeId, NodeSet, Offset, ProducerId, TopicPartition},
};

const SESSION: Duration = Duration::from_secs(9);

pub(super) fn broker(nth: u32) -> NodeId {
    NodeId::broker(nth)
}

pub(super) fn set(nth: &[u32]) -> NodeSet {
    nth.iter().copied().map(NodeId::broker).collect()
}

/// A cluster that applies the records of every decision at once, as if they were committed.
pub(super) struct Cluster {
    pub(super) image: Image,
    pub(super) config: ControllerConfig,
    pub(super) museum: Museum,
    pub(super) sessions: Sessions,
    pub(super) now: Instant,
    pub(super) next: Offset,
    /// The records of the last decision.
    pub(super) records: Vec<Record>,
    pub(super) changes: Vec<Change>,
    /// The `broker.rack` of each broker, the first broker first. Brokers after the last one have none.
    racks: Vec<&'static str>,
    rng: Rng,
}

impl Cluster {
    /// A cluster with this number of brokers, all registered and unfenced.
    pub(super) fn of(brokers: u32) -> Cluster {
        Cluster::with(brokers, Vec::new())
    }

    /// A cluster with a broker in each of these racks.
    pub(super) fn in_racks(racks: &[&'static str]) -> Cluster {
        Cluster::with(racks.len() as u32, racks.to_vec())
    }

    fn with(brokers: u32, racks: Vec<&'static str>) -> Cluster {
        let mut cluster = Cluster {
            image: Image::new(),
            config: ControllerConfig::default(),
            museum: Museum::CLOSED,
            sessions: Sessions::new(Instant(0), SESSION),
            now: Instant(0),
            next: Offset(1),
            records: Vec::new(),
            changes: Vec::new(),
            racks,
            rng: Rng::named(7, "fixture"),
        };
        for nth in 1..=brokers {
            cluster.register(nth, u64::from(nth), None).expect("the controller registers the new broker");
            assert!(!cluster.beat(nth).expect("the controller accepts the broker's heartbeat").fenced);
        }
        cluster
    }

    #[cfg(feature = "museum")]
    pub(super) fn planted(mut self, bug: crate::museum::Bug) -> Cluster {
        self.museum = self.museum.with(bug);
        self
    }

    /// Configures all controllers with this value, and makes the active controller write it to the log.
    pub(super) fn set_min_isr(mut self, min_isr: u32) -> Cluster {
        self.config.min_insync_replicas = MinInsyncReplicas(Some(min_isr));
        self.ask(ControllerTask::Activated);
        self
    }

    pub(super) fn ask(&mut self, task: ControllerTask) -> Option<Response> {
        let voters = crate::units::NodeSet::new();
        let mut context = Context {
            quorum: Some(super::decide::QuorumFacts { voters: &voters, can_change: false }),
            mutations: None,
            config: &self.config,
            museum: self.museum,
            sessions: &self.sessions,
            rng: &mut self.rng,
            now: self.now,
            next: self.next,
            next_own_producer_id: ProducerId(0),
        };
        let decision = self.image.decide(&mut context, &task);
        self.changes.clear();
        for record in &decision.records {
            // Encodes and decodes the record, as the log does.
            let record = Record::decode(&record.encode()).expect("a metadata record can be decoded");
            self.changes.push(self.image.apply(self.next, &record));
            self.next = self.next.next();
        }
        self.records = decision.records;
        let copy = Image::from_snapshot(&self.image.to_snapshot()).expect("a snapshot can be read");
        assert_eq!(copy.fingerprint(), self.image.fingerprint(), "every change updates the fingerprint");
        assert_eq!(copy, self.image);
        decision.reply
    }

    pub(super) fn register(
        &mut self,
        nth: u32,
        incarnation: u64,
        previous: Option<BrokerEpoch>,
    ) -> Result<BrokerEpoch, ErrorCode> {
        let request = BrokerRegistrationRequest {
            log_dirs: Default::default(),
            release: Default::default(),
            broker: broker(nth),
            incarnation: Incarnation(incarnation),
            previous_broker_epoch: previous,
            rack: self.racks.get(nth as usize - 1).map(|rack| (*rack).into()),
        };
        match self.ask(ControllerTask::Request(Request::BrokerRegistration(request))) {
            Some(Response::BrokerRegistration(response)) => {
                if response.result.is_ok() && self.image.broker(broker(nth)).is_some_and(|b| b.fenced) {
                    self.sessions.register(broker(nth), true);
                }
                response.result
            }
            other => panic!("expected a BrokerRegistration response: {other:?}"),
        }
    }

    /// The heartbeat of a broker that has applied all metadata and wants to be unfenced.
    pub(super) fn beat(&mut self, nth: u32) -> Result<BrokerStanding, ErrorCode> {
        self.heartbeat(nth, self.next, false, false)
    }

    pub(super) fn heartbeat(
        &mut self,
        nth: u32,
        metadata_end: Offset,
        want_fence: bool,
        want_shutdown: bool,
    ) -> Result<BrokerStanding, ErrorCode> {
        let broker_epoch = self.epoch(nth);
        let request = BrokerHeartbeatRequest {
            offline_log_dirs: Default::default(),
            broker: broker(nth),
            broker_epoch,
            metadata_end,
            want_fence,
            want_shutdown,
        };
        self.sessions.hear(self.now, broker(nth), broker_epoch);
        match self.ask(ControllerTask::Request(Request::BrokerHeartbeat(request))) {
            Some(Response::BrokerHeartbeat(response)) => {
                if let Ok(standing) = response.result {
                    self.sessions.update(broker(nth), standing.fenced, metadata_end);
                    if want_shutdown && !standing.fenced {
                        self.sessions.begin_controlled_shutdown(broker(nth), self.next);
                    }
                }
                response.result
            }
            other => panic!("expected a BrokerHeartbeat response: {other:?}"),
        }
    }

    pub(super) fn epoch(&self, nth: u32) -> BrokerEpoch {
        self.image.broker(broker(nth)).map_or(BrokerEpoch(0), |broker| broker.epoch)
    }

    /// The broker's session expires. The other brokers go on sending heartbeats.
    pub(super) fn expire(&mut self, nth: u32) {
        self.now = self.now + SESSION + Duration::from_nanos(1);
        for (other, registration) in self.image.brokers().filter(|(other, _)| *other != broker(nth)) {
            self.sessions.hear(self.now, other, registration.epoch);
        }
        self.ask(ControllerTask::SessionExpired(broker(nth)));
        self.sessions.fence(broker(nth));
    }

    /// The broker's process dies and loses the end of its logs. A new process registers once the session has
    /// expired.
    pub(super) fn lose_power(&mut self, nth: u32) {
        self.expire(nth);
        let incarnation = self.next.0;
        self.register(nth, incarnation, None)
            .expect("the controller registers the broker again: its former session has ended");
    }

    /// Creates a topic with one partition on these brokers.
    pub(super) fn topic(&mut self, name: &str, replicas: &[u32], config: &[(&str, &str)]) -> TopicPartition {
        let topic = NewTopic {
            name: name.into(),
            partitions: 0,
            replication_factor: 0,
            assignment: vec![replicas.iter().copied().map(broker).collect()],
            config: config.iter().map(|(key, value)| ((*key).into(), (*value).into())).collect(),
        };
        let result = self.create(topic);
        TopicPartition::new(result.expect("the topic can be created"), 0)
    }

    pub(super) fn create(&mut self, topic: NewTopic) -> Result<crate::units::TopicId, ErrorCode> {
        let request = CreateTopicsRequest::new(vec![topic], Duration::ZERO);
        match self.ask(ControllerTask::Request(Request::CreateTopics(request))) {
            Some(Response::CreateTopics(response)) => response.topics[0].1.clone().map(|topic| topic.id),
            other => panic!("expected a CreateTopics response: {other:?}"),
        }
    }

    pub(super) fn state(&self, partition: TopicPartition) -> &PartitionImage {
        self.image.partition(partition).expect("the partition exists")
    }

    /// The proposal of a leader that knows the current broker epochs.
    pub(super) fn proposal(&self, partition: TopicPartition, isr: &[u32]) -> IsrProposal {
        let state = self.state(partition);
        IsrProposal {
            partition,
            leader_epoch: state.leader_epoch,
            partition_epoch: state.partition_epoch,
            isr: isr.iter().map(|nth| (broker(*nth), Some(self.epoch(*nth)))).collect(),
        }
    }

    pub(super) fn propose(
        &mut self,
        from: u32,
        proposal: IsrProposal,
    ) -> Result<AlteredPartition, ErrorCode> {
        let broker_epoch = self.epoch(from);
        let request =
            AlterPartitionRequest { broker: broker(from), broker_epoch, partitions: vec![proposal] };
        match self.ask(ControllerTask::Request(Request::AlterPartition(request))) {
            Some(Response::AlterPartition(response)) => match response.error {
                Some(error) => Err(error),
                None => response.partitions[0].1.clone(),
            },
            other => panic!("expected an AlterPartition response: {other:?}"),
        }
    }

    /// The leader proposes an ISR, which the controller accepts.
    pub(super) fn set_isr(&mut self, partition: TopicPartition, isr: &[u32]) {
        let leader = self.state(partition).leader.expect("the partition has a leader").nth();
        let proposal = self.proposal(partition, isr);
        self.propose(leader, proposal).expect("the controller accepts the proposed ISR");
    }
}
