//! Tests a client without a cluster.
//!
//! The test reads the client's requests and writes the responses. The clock jumps from one deadline to the
//! next.

use alloc::{vec, vec::Vec};

use crate::{
    command::NodeCommand,
    event::{Event, EventKind},
    machine::{Channel, DisconnectReason, Effects, Input, Machine, NodeSetup, Outgoing},
    museum::Museum,
    protocol::{
        ApiKey, ErrorCode, Request, Response, TopicRef,
        metadata::{MetadataResponse, PartitionMetadata, TopicMetadata},
    },
    time::{Instant, Now, Timestamp},
    units::{CorrelationId, LeaderEpoch, NodeId, NodeSet, TopicId, TopicPartition},
};

/// The id of the topic `orders` in all tests.
pub const ORDERS: TopicId = TopicId(7);

/// A partition of `orders`.
pub const fn orders(partition: u32) -> TopicPartition {
    TopicPartition::new(ORDERS, partition)
}

/// The setup of a client whose only bootstrap server is broker 1.
pub fn setup(museum: Museum) -> NodeSetup {
    NodeSetup {
        id: NodeId::client(1),
        seed: 1,
        museum,
        voters: NodeSet::new(),
        bootstrap: [NodeId::broker(1)].into_iter().collect(),
    }
}

/// A request that the client has sent.
#[derive(Clone, Debug)]
pub struct Question {
    /// The broker.
    pub to: NodeId,
    /// The correlation id.
    pub correlation: CorrelationId,
    /// The connection.
    pub channel: Channel,
    /// The request.
    pub request: Request,
}

/// A client, its clock and what it has done.
pub struct Script<M> {
    /// The client.
    pub client: M,
    /// The time on the client's clock, in nanoseconds.
    pub now: u64,
    /// The requests without a response, the oldest first.
    pub questions: Vec<Question>,
    /// The brokers to which the client has closed a connection.
    pub closed: Vec<NodeId>,
    /// The events that the client has emitted and the test has not taken yet.
    pub events: Vec<Event>,
    /// True once the client's process has ended.
    pub halted: bool,
}

impl<M: Machine> Script<M> {
    /// Starts a client.
    pub fn start(client: M) -> Script<M> {
        let mut script = Script {
            client,
            now: 1_000_000,
            questions: Vec::new(),
            closed: Vec::new(),
            events: Vec::new(),
            halted: false,
        };
        script.step(Input::Start);
        script
    }

    /// Gives the client one input.
    pub fn step(&mut self, input: Input) {
        let mut effects = Effects::new();
        let now = Now {
            monotonic: Instant(self.now),
            wall: Timestamp(1_000_000 + (self.now / 1_000_000).cast_signed()),
        };
        self.client.step(now, input, &mut effects);
        for mail in effects.mail {
            match mail {
                Outgoing::Request { to, correlation, request, channel } => {
                    assert!(matches!(channel, Channel::MAIN | Channel::GROUP));
                    self.questions.push(Question { to, correlation, channel, request: *request });
                }
                Outgoing::Disconnect { peer, channel } => {
                    self.questions.retain(|question| (question.to, question.channel) != (peer, channel));
                    self.closed.push(peer);
                }
                other => panic!("a client must not request {other:?}"),
            }
        }
        self.events.extend(effects.events);
        self.halted |= effects.halt.is_some();
    }

    /// Gives the client a command.
    pub fn tell(&mut self, command: NodeCommand) {
        self.step(Input::Told(command.into()));
    }

    /// Lets time pass. The client gets an input at each of its deadlines.
    pub fn pass(&mut self, millis: u64) {
        let until = self.now + millis * 1_000_000;
        let mut steps = 0;
        while let Some(due) = self.client.deadline().filter(|due| due.0 <= until) {
            self.now = self.now.max(due.micros_up() * 1_000);
            self.step(Input::Deadline);
            steps += 1;
            assert!(steps < 10_000, "the client sets new deadlines without end");
        }
        self.now = until;
    }

    /// Takes the oldest request of a kind.
    pub fn question(&mut self, api: ApiKey) -> Question {
        let at = self.questions.iter().position(|question| question.request.api() == api);
        let at = at
            .unwrap_or_else(|| panic!("the client has sent no {} request: {:?}", api.name(), self.questions));
        self.questions.remove(at)
    }

    /// The number of requests of a kind without a response.
    pub fn unanswered(&self, api: ApiKey) -> usize {
        self.questions.iter().filter(|question| question.request.api() == api).count()
    }

    /// Answers a request. A broker answers the requests of a connection in order.
    pub fn answer(&mut self, question: &Question, response: Response) {
        let same = |other: &Question| (other.to, other.channel) == (question.to, question.channel);
        let older = |other: &&Question| same(other) && other.correlation < question.correlation;
        assert!(
            !self.questions.iter().any(|other| older(&other)),
            "an older request of this connection has no response yet"
        );
        self.step(Input::Response {
            from: question.to,
            channel: question.channel,
            correlation: question.correlation,
            response: response.into(),
        });
    }

    /// Breaks the connection to a broker. The requests on it get no response.
    pub fn disconnect(&mut self, broker: u32) {
        self.disconnect_on(broker, Channel::MAIN);
    }

    /// Breaks the connection to a broker on one channel. The requests on it get no response.
    pub fn disconnect_on(&mut self, broker: u32, channel: Channel) {
        let peer = NodeId::broker(broker);
        self.questions.retain(|question| (question.to, question.channel) != (peer, channel));
        self.step(Input::Disconnected { peer, channel, why: DisconnectReason::Reset });
    }

    /// Answers a Metadata request with the leader and leader epoch of each partition of `orders`.
    pub fn metadata(&mut self, leaders: &[(u32, u32)]) {
        let question = self.question(ApiKey::Metadata);
        self.answer(&question, metadata(leaders));
    }

    /// Answers a Metadata request: the topic does not exist.
    pub fn no_such_topic(&mut self) {
        let question = self.question(ApiKey::Metadata);
        let mut response = metadata(&[]);
        if let Response::Metadata(response) = &mut response {
            response.topics[0].error = Some(ErrorCode::UnknownTopicOrPartition);
            response.topics[0].id = None;
        }
        self.answer(&question, response);
    }

    /// Takes the events of a kind since the last call.
    pub fn take_events(&mut self, kind: EventKind) -> Vec<Event> {
        let (taken, left) =
            core::mem::take(&mut self.events).into_iter().partition(|event| event.kind() == kind);
        self.events = left;
        taken
    }
}

/// A Metadata response with the leader and leader epoch of each partition of `orders`. Leader 0 means none.
pub fn metadata(leaders: &[(u32, u32)]) -> Response {
    let partitions = (0..).zip(leaders).map(|(partition, (leader, epoch))| PartitionMetadata {
        partition,
        error: (*leader == 0).then_some(ErrorCode::LeaderNotAvailable),
        leader: (*leader != 0).then_some(NodeId::broker(*leader)),
        leader_epoch: LeaderEpoch(*epoch),
        replicas: vec![],
        isr: NodeSet::new(),
        offline: NodeSet::new(),
    });
    Response::Metadata(MetadataResponse {
        fenced: Default::default(),
        brokers: [1, 2, 3].map(NodeId::broker).into_iter().collect(),
        racks: vec![],
        topics: vec![TopicMetadata {
            topic: TopicRef::Name("orders".into()),
            error: None,
            name: Some("orders".into()),
            id: Some(ORDERS),
            partitions: partitions.collect(),
        }],
    })
}
