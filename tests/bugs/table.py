"""The bugs of the benchmark. README.md says how they are chosen."""

import re
from dataclasses import dataclass, replace
from typing import Literal

from evidence import Evidence, Run, happened, member_never_fetches, never, noticed, printed, responded, stuck_in
from install import Program

BugSet = Literal["tuning", "held-out"]


@dataclass(frozen=True)
class Bug:
    name: str
    set: BugSet
    link: str
    about: str
    bad: str
    fixed: str
    program: Program
    failure: str
    """A pattern for a violation, as `check: headline`."""
    evidence: list[Evidence]

    def shown_by(self, run: Run) -> str | None:
        """The violation, if the run has this bug's signature."""
        violation = next((it for it in run.violations if re.search(self.failure, it)), None)
        return violation if violation and all(test(run) for test in self.evidence) else None


AIOKAFKA_READER = Program("aiokafka_reader.py", "aiokafka", "reader")
AIOKAFKA_RELAY = Program("aiokafka_relay.py", "aiokafka", "relay")
CONFLUENT_READER = Program("confluent_reader.py", "confluent-kafka", "reader")
CONFLUENT_WRITER = Program("confluent_writer.py", "confluent-kafka", "writer once")
FRANZ_WRITER = Program("franz_writer.go", "github.com/twmb/franz-go", "writer once")
JAVA_READER = Program("JavaReader.java", "org.apache.kafka:kafka-clients", "reader")
KAFKA_PYTHON_READER = Program("kafka_python_reader.py", "kafka-python", "reader")
KAFKAJS_READER = Program("kafkajs_reader.js", "kafkajs", "reader")
SARAMA_WRITER = Program("sarama_writer.go", "github.com/Shopify/sarama", "writer")
STREAMS_RELAY = Program("StreamsRelay.java", "org.apache.kafka:kafka-streams", "relay once")
COOPERATIVE = "partition.assignment.strategy=cooperative-sticky enable.auto.commit=false"

CRASHES = "programs_do_not_fail"
HANGS = "a writer does not end"
STALLS = "orders are left over|no_stalls"
STARTS_OVER = "partition starts over|no_rewinds"

BUGS = [
    Bug(
        name="sarama-2129",
        set="tuning",
        link="https://github.com/IBM/sarama/issues/2129",
        about="The producer deadlocks when a connection fails with several requests in flight.",
        bad="1.31.1",
        fixed="1.33.0",
        program=SARAMA_WRITER,
        failure=HANGS,
        evidence=[printed(r"\(\*Broker\)\.Close\+.*\n.*\(\*brokerProducer\)\.handleError")],
    ),
    Bug(
        name="sarama-2322",
        set="tuning",
        link="https://github.com/IBM/sarama/pull/2387",
        about="The producer panics if a retry arrives after the search for a leader has failed.",
        bad="1.37.2",
        fixed="1.38.0",
        program=SARAMA_WRITER,
        failure=CRASHES,
        evidence=[printed("nil pointer dereference"), printed(r"\.newHighWatermark\(")],
    ),
    Bug(
        name="sarama-2378",
        set="tuning",
        link="https://github.com/IBM/sarama/pull/2378",
        about="An idempotent batch runs out of retries. Only one of its records gets a result, so Close hangs.",
        bad="1.37.2",
        fixed="1.38.0",
        program=replace(SARAMA_WRITER, arguments="-idempotent"),
        failure=HANGS,
        evidence=[printed("Retrying batch", times=4), printed(r"\(\*asyncProducer\)\.shutdown\+")],
    ),
    Bug(
        name="franz-go-831",
        set="tuning",
        link="https://github.com/twmb/franz-go/issues/831",
        about="Produce deadlocks if its context ends just as the full buffer gets room.",
        bad="1.17.1",
        fixed="1.18.0",
        program=FRANZ_WRITER,
        failure=HANGS,
        evidence=[printed(r"Mutex\)\.Lock\+.*\n.*\(\*Client\)\.produce\.func\d.*\n.*\(\*Client\)\.produce\+")],
    ),
    Bug(
        name="franz-go-1217",
        set="tuning",
        link="https://github.com/twmb/franz-go/issues/1217",
        about="A batch that may be stored is cancelled. The next one reuses its sequence, and is dropped.",
        bad="1.20.6",
        fixed="1.20.7",
        program=FRANZ_WRITER,
        failure="payments are lost|no_loss|no_sequence_reuse",
        evidence=[
            noticed("no_sequence_reuse", "got (REQUEST_TIMED_OUT|NOT_ENOUGH_REPLICAS_AFTER_APPEND)"),
            printed("not sent: context deadline"),
        ],
    ),
    Bug(
        name="java-18641",
        set="tuning",
        link="https://issues.apache.org/jira/browse/KAFKA-18641",
        about="The background thread commits records that the application is still handling. A crash loses them.",
        bad="3.9.0",
        fixed="4.0.0",
        program=replace(JAVA_READER, arguments="group.protocol=consumer"),
        failure="orders are skipped",
        evidence=[happened("node.crash", "^(?!broker|controller)"), never(printed("starting again"))],
    ),
    Bug(
        name="streams-17635",
        set="tuning",
        link="https://issues.apache.org/jira/browse/KAFKA-17635",
        about="Streams purges records of a repartition topic before their transaction is committed.",
        bad="3.7.1",
        fixed="3.7.2",
        program=STREAMS_RELAY,
        failure="orders are (skipped|left over)|no_loss|no_skipped_offsets",
        evidence=[printed(r"out of range for partition \S+-repartition")],
    ),
    Bug(
        name="aiokafka-983",
        set="tuning",
        link="https://github.com/aio-libs/aiokafka/pull/1007",
        about="A rebalance cancels a fetch during its backoff. That ends the fetcher for good.",
        bad="0.10.0",
        fixed="0.11.0",
        program=AIOKAFKA_READER,
        failure=STALLS,
        evidence=[printed("Failed fetch"), member_never_fetches],
    ),
    Bug(
        name="aiokafka-1134",
        set="tuning",
        link="https://github.com/aio-libs/aiokafka/issues/1134",
        about="A transactional producer keeps trying its dead coordinator, although another broker has taken over.",
        bad="0.12.0",
        fixed="0.14.0",
        program=AIOKAFKA_RELAY,
        failure="no_stale_brokers.*coordinator|^lag",
        evidence=[printed("Could not send .*NodeNotReadyError", times=100)],
    ),
    Bug(
        name="aiokafka-1151",
        set="tuning",
        link="https://github.com/aio-libs/aiokafka/issues/1151",
        about="An assertion ends the transactional producer when the coordinator of its group has changed.",
        bad="0.13.0",
        fixed="0.14.0",
        program=AIOKAFKA_RELAY,
        failure=CRASHES,
        evidence=[printed("assert broker is not None")],
    ),
    Bug(
        name="kafka-python-2629",
        set="tuning",
        link="https://github.com/dpkp/kafka-python/pull/2629",
        about="If OffsetFetch outlasts the poll, the consumer resets its position in spite of a committed offset.",
        bad="2.2.8",
        fixed="2.2.9",
        program=KAFKA_PYTHON_READER,
        failure=STARTS_OVER,
        evidence=[printed("Resetting offset for partition"), never(printed("out of range"))],
    ),
    Bug(
        name="kafka-python-2645",
        set="tuning",
        link="https://github.com/dpkp/kafka-python/issues/2645",
        about="The heartbeat thread adds a fetch response to a queue while poll iterates over it.",
        bad="2.2.11",
        fixed="2.2.12",
        program=KAFKA_PYTHON_READER,
        failure=CRASHES,
        evidence=[printed("deque mutated during iteration"), printed("in _fetchable_partitions")],
    ),
    Bug(
        name="kafka-python-3106",
        set="tuning",
        link="https://github.com/dpkp/kafka-python/issues/3106",
        about="A position among the records of a former leader is validated again and again, and never fetched.",
        bad="3.0.5",
        fixed="3.0.6",
        program=KAFKA_PYTHON_READER,
        failure=STALLS,
        evidence=[responded("OFFSET_FOR_LEADER_EPOCH (?!.*error=)", times=50)],
    ),
    Bug(
        name="librdkafka-4059",
        set="tuning",
        link="https://github.com/confluentinc/librdkafka/issues/4059",
        about="A commit during a cooperative rebalance makes the member give up all its partitions.",
        bad="2.8.0",
        fixed="2.10.1",
        program=replace(CONFLUENT_READER, arguments=COOPERATIVE),
        failure="no_duplicate_processing|no_rewinds|^lag",
        evidence=[printed(r"not committed: .*ILLEGAL_GENERATION.*\n(.*\n){0,3}partitions lost")],
    ),
    Bug(
        name="librdkafka-4427",
        set="tuning",
        link="https://github.com/confluentinc/librdkafka/pull/4447",
        about="If a new leader's name does not resolve during offset validation, the consumer resets its position.",
        bad="2.2.0",
        fixed="2.3.0",
        program=CONFLUENT_READER,
        failure=STARTS_OVER,
        evidence=[printed("offset reset .*Unable to validate offset and epoch")],
    ),
    Bug(
        name="librdkafka-4433",
        set="tuning",
        link="https://github.com/confluentinc/librdkafka/pull/4433",
        about="After a second election, offset validation repeats the old leader epoch forever.",
        bad="2.2.0",
        fixed="2.3.0",
        program=CONFLUENT_READER,
        failure=STALLS,
        evidence=[responded("OFFSET_FOR_LEADER_EPOCH .*FENCED_LEADER_EPOCH", times=50)],
    ),
    Bug(
        name="librdkafka-4438",
        set="tuning",
        link="https://github.com/confluentinc/librdkafka/pull/4438",
        about="The idempotent producer takes a batch with an unknown outcome for stored. A fatal error follows.",
        bad="2.2.0",
        fixed="2.3.0",
        program=CONFLUENT_WRITER,
        failure=CRASHES,
        evidence=[printed("sequence desynchronization|rewound sequence number")],
    ),
    Bug(
        name="kafkajs-1299",
        set="tuning",
        link="https://github.com/tulios/kafkajs/issues/1299",
        about="A connection error is wrapped as not retriable, so the consumer does not restart.",
        bad="1.16.0",
        fixed="2.2.4",
        program=KAFKAJS_READER,
        failure=CRASHES,
        evidence=[
            printed("the consumer has stopped: .*(Connection (error|timeout)|Failed to connect|Closed connection)")
        ],
    ),
    Bug(
        name="kafkajs-1402",
        set="tuning",
        link="https://github.com/tulios/kafkajs/pull/1402",
        about="With no broker left, the consumer spins without returning to the event loop.",
        bad="2.0.2",
        fixed="2.2.4",
        program=KAFKAJS_READER,
        failure="has computed for",
        evidence=[stuck_in("kafkajs/src/")],
    ),
    Bug(
        name="kafkajs-1466",
        set="tuning",
        link="https://github.com/tulios/kafkajs/issues/1466",
        about="ILLEGAL_GENERATION stops the consumer, which should join again.",
        bad="2.2.3",
        fixed="2.2.4",
        program=KAFKAJS_READER,
        failure=CRASHES,
        evidence=[printed("the consumer has stopped: Specified group generation id is not valid")],
    ),
]
